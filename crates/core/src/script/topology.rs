//! Topologies as text. A script, a recording and a file use the same words:
//! `CA-VA=85ms CA-EU=156ms VA-EU=90ms jitter=2ms`, or the name of a built-in topology.

mod builder;
mod matrix;
mod measure;
mod pairs;
#[cfg(test)]
mod tests;

use std::fmt::Write;
use std::sync::LazyLock;
use std::time::Duration;

use self::builder::Builder;
use epaxos_observe::metrics::series::Stage;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::network::topology::{ClosedForm, Topology};
use epaxos_observe::text::time::time_word;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// The names of the built-in topologies.
pub const NAMES: [&str; 4] = ["revisited-5", "sosp-5", "sosp-3", "fantoch-aws-5"];

const TEXTS: [&str; NAMES.len()] = [
    include_str!("../../assets/topologies/revisited-5.topology"),
    include_str!("../../assets/topologies/sosp-5.topology"),
    include_str!("../../assets/topologies/sosp-3.topology"),
    include_str!("../../assets/topologies/fantoch-aws-5.topology"),
];

static BUILT_IN: LazyLock<[Topology; NAMES.len()]> =
    LazyLock::new(|| TEXTS.map(|text| parse(text).expect("a test reads the built-in topologies")));

/// Returns the file of the built-in topology with this name.
pub fn text_of(name: &str) -> Option<&'static str> {
    NAMES.iter().position(|own| *own == name).map(|index| TEXTS[index])
}

/// Returns the built-in topology with this name.
pub fn named(name: &str) -> Option<Topology> {
    NAMES.iter().position(|own| *own == name).map(|index| BUILT_IN[index].clone())
}

/// Returns the name of a topology, if it is a built-in one.
pub fn name_of(topology: &Topology) -> Option<&'static str> {
    BUILT_IN.iter().position(|own| own == topology).map(|index| NAMES[index])
}

/// Parses the text of a file: pairs of sites, or a table. `#` begins a comment. An error names its
/// line.
pub fn parse(text: &str) -> Result<Topology, String> {
    parse_sites(text, &[])
}

/// Like [`parse`], for the `chosen` sites in their order. Without any, takes all.
pub fn parse_sites(text: &str, chosen: &[String]) -> Result<Topology, String> {
    let empty = Builder::of_sites(chosen)?;
    let lines = text.lines().map(|line| line.split('#').next().unwrap_or_default());
    let lines: Vec<_> = (1..).zip(lines).collect();
    let table = || {
        let mut builder = empty.clone();
        matrix::add(&mut builder, text).and_then(|()| complete(builder.finish()?))
    };
    if !lines.iter().any(|(_, line)| line.contains('=') && !line.starts_with("sep=")) {
        return table();
    }
    let words = lines.iter().flat_map(|(number, line)| {
        pairs::words(line).into_iter().map(move |word| (format!("line {number}: "), word))
    });
    let mut builder = empty.clone();
    match pairs::add(&mut builder, &words.collect::<Vec<_>>()) {
        Ok(()) => complete(builder.finish()?),
        // The sign may be part of a remark.
        Err(reason) => table().or(Err(reason)),
    }
}

/// Parses the arguments of the command `topology`. Returns `None` for the word `none`.
pub(super) fn from_words(words: &[String]) -> Result<Option<Topology>, String> {
    match words {
        [none] if none == "none" => Ok(None),
        [name] if !name.contains('=') => named(name).map(Some).ok_or_else(|| {
            format!("unknown topology \"{name}\"; use {} or none", NAMES.join(", "))
        }),
        words => {
            let words =
                pairs::words(&words.join(" ")).into_iter().map(|word| (String::new(), word));
            let mut builder = Builder::default();
            pairs::add(&mut builder, &words.collect::<Vec<_>>())?;
            complete(builder.topology).map(Some)
        }
    }
}

/// Returns the arguments of the command `topology` for a topology.
pub fn to_words(topology: &Topology) -> String {
    if let Some(name) = name_of(topology) {
        return name.to_owned();
    }
    let pairs = LinkId::all(topology.sites.len()).filter(|link| link.from < link.to);
    let pairs = pairs.map(|LinkId { from, to }| {
        let time = time_word(topology.round_trip(from, to));
        format!("{}={time}", pair(topology, from, to))
    });
    let jitter = Some(topology.jitter).filter(|jitter| !jitter.is_zero());
    let jitter = jitter.map(|jitter| format!("jitter={}", time_word(jitter)));
    pairs.chain(jitter).collect::<Vec<_>>().join(" ")
}

/// Returns the names of two sites as one word.
fn pair(topology: &Topology, from: ReplicaId, to: ReplicaId) -> String {
    let sign = if topology.sites.iter().any(|site| site.contains('-')) { '/' } else { '-' };
    format!("{}{sign}{}", topology.site(from), topology.site(to))
}

fn complete(topology: Topology) -> Result<Topology, String> {
    let sites = topology.sites.len();
    if !CLUSTER_SIZES.contains(&sites) {
        return Err(format!("a topology has 3, 5, 7 or 9 sites, not {sites}"));
    }
    match LinkId::all(sites).find(|link| topology.round_trips.of(*link).is_zero()) {
        Some(LinkId { from, to }) => {
            Err(format!("the round-trip time {} is missing", pair(&topology, from, to)))
        }
        None => Ok(topology),
    }
}

/// Returns a table of the sites, in milliseconds: the median commit latency on each path with its
/// closed form, and the round-trip times. The first line has the headings.
/// With `has_answers`, it also has the median time to the answer.
pub fn table(view: &View, has_answers: bool) -> Vec<String> {
    let Some(topology) = &view.conditions.topology else {
        return vec!["no topology is set".to_owned()];
    };
    let replicas = || ReplicaId::all(view.quorums().replicas());
    let width = topology.sites.iter().map(|site| site.chars().count()).fold(4, usize::max);
    let answer = if has_answers { " answer" } else { "" };
    let mut heading = format!("ms {:width$}  fast  best  slow  best{answer} ", "site");
    let column = width.min(COLUMN_MAX);
    for id in replicas() {
        let name = if width > column { &id.to_string() } else { topology.site(id) };
        write!(heading, " {name:>column$}").expect("infallible");
    }
    let rows = replicas().map(|id| {
        let ClosedForm { fast, slow } = topology.closed_form(id, view.quorums());
        let mut row = format!("{id} {:width$}", topology.site(id));
        let median = |stage| {
            millis(Duration::from_micros(
                view.series.at_site(id).percentile(50, stage).unwrap_or(0),
            ))
        };
        for (path, best) in [(Path::Fast, fast), (Path::Slow, slow)] {
            let commit = median(Stage::Commit(Some(path)));
            write!(row, " {commit:>5} {:>5}", millis(best)).expect("infallible");
        }
        row.extend(has_answers.then(|| format!(" {:>6}", median(Stage::Answer))));
        row.push(' ');
        for to in replicas() {
            write!(row, " {:>column$}", millis(topology.round_trip(id, to))).expect("infallible");
        }
        row
    });
    std::iter::once(heading).chain(rows).collect()
}

fn millis(time: Duration) -> String {
    if time.is_zero() { "-".to_owned() } else { ((time.as_micros() + 500) / 1000).to_string() }
}

/// The widest column of times. With longer names of sites, the columns have those of the replicas.
const COLUMN_MAX: usize = 5;
