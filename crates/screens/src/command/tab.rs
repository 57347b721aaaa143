//! What Tab offers for the arguments of each command.

use crate::cells::theme::Theme;
use crate::command::exporting::ExportFormat;
use crate::command::ids::Screen;
use crate::command::rates::rates;
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::lesson::BUILT_IN;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::text;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// The names in the current view that can complete a word.
#[derive(Clone, Debug, Default)]
pub struct KnownNames {
    /// The number of replicas.
    pub replicas: usize,
    /// The keys in the stores and in recent instances.
    pub keys: Vec<String>,
    /// The latest instances of each row, newest first.
    pub instances: Vec<String>,
    /// The held messages, oldest first.
    pub messages: Vec<String>,
    /// The rules of `hold`.
    pub rules: Vec<String>,
    /// The bookmarks, in their order.
    pub bookmarks: Vec<String>,
    /// The branches of the run.
    pub branches: Vec<String>,
    /// The runs that are kept under a name.
    pub runs: Vec<String>,
    /// The commands that the front end cannot execute.
    pub withheld: &'static [&'static str],
}

impl KnownNames {
    /// Collects the names in a view, up to a maximum of each kind.
    pub fn of(view: &View) -> Self {
        let latest = |row: epaxos_protocol::terms::id::ReplicaId| {
            let replica = view.replica(row);
            replica.instances.row(row).rev().take(NAMES_MAX).map(move |(slot, instance)| {
                (epaxos_protocol::terms::id::InstanceId::new(row, slot), instance)
            })
        };
        let rows = view.ids();
        let latest: Vec<_> = rows.flat_map(latest).collect();
        let mut keys: Vec<String> = latest
            .iter()
            .flat_map(|(_, instance)| instance.payload.accesses())
            .map(|(key, _)| key.to_string())
            .filter(|key| !key.is_empty())
            .collect();
        let stores = view.replicas.iter().flat_map(|replica| replica.store.iter().take(NAMES_MAX));
        keys.extend(stores.map(|(key, _)| key.to_string()));
        keys.sort();
        keys.dedup();
        let held = view.in_flight.held().take(4 * NAMES_MAX);
        Self {
            replicas: view.replicas.len(),
            keys,
            instances: latest.iter().map(|(id, _)| id.to_string()).collect(),
            messages: held.map(|flight| flight.envelope.id.to_string()).collect(),
            rules: view.conditions.holds.iter().map(ToString::to_string).collect(),
            ..Self::default()
        }
    }
}

/// The maximum number of names of one kind.
pub(crate) const NAMES_MAX: usize = 50;

/// Returns the words that can stand at the end of a line. The caller keeps those that continue it.
pub(crate) type Completer = fn(&BegunLine) -> Vec<String>;

/// The arguments of a line, up to the cursor.
pub(crate) struct BegunLine<'a> {
    /// The complete arguments.
    pub given: &'a [&'a str],
    /// The start of the next one.
    pub word: &'a str,
    pub known: &'a KnownNames,
}

impl BegunLine<'_> {
    /// Offers these words for the first argument.
    pub(crate) fn first_of(&self, choices: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
        if self.given.is_empty() { words(choices) } else { Vec::new() }
    }

    fn receivers(&self) -> Vec<String> {
        prefixed("@", replicas(self))
    }

    /// Offers the keywords of an operation, after the keys if it `takes_key`.
    fn operands(&self, keywords: &[&str], takes_key: bool) -> Vec<String> {
        if self.word.starts_with('@') {
            return self.receivers();
        }
        let keys = self.known.keys.iter().filter(|_| takes_key).map(|key| text(key.as_bytes()));
        keys.chain(words(keywords)).collect()
    }

    /// Returns the name of the begun term, such as `kind` for `kind=Co`.
    fn term(&self) -> Option<&str> {
        self.word.split_once('=').map(|(name, _)| name)
    }
}

fn words(choices: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    choices.into_iter().map(|choice| choice.to_string()).collect()
}

fn prefixed(prefix: &str, choices: impl IntoIterator<Item = impl ToString>) -> Vec<String> {
    words(choices).iter().map(|choice| format!("{prefix}{choice}")).collect()
}

pub(crate) fn put(line: &BegunLine) -> Vec<String> {
    match line.given {
        [_key, _value] => line.receivers(),
        given => line.operands(&[], given.is_empty()),
    }
}

pub(crate) fn key(line: &BegunLine) -> Vec<String> {
    match line.given {
        [_key] => line.receivers(),
        given => line.operands(&[], given.is_empty()),
    }
}

pub(crate) fn cas(line: &BegunLine) -> Vec<String> {
    match line.given {
        [] => line.operands(&["--absent", "--delete"], true),
        given => line.operands(&[], matches!(given, ["--absent" | "--delete"])),
    }
}

pub(crate) fn txn(line: &BegunLine) -> Vec<String> {
    let has = |word| line.given.contains(&word);
    let keywords: &[&str] = match line.given {
        [.., "if" | "put" | "get" | "del"] => return line.operands(&[], true),
        ["if", .., "and"] if !has("then") && !has("else") => return line.operands(&[], true),
        [] => &["if", "put", "get", "del"],
        [.., "then" | "else" | "and"] => &["put", "get", "del"],
        [.., "get" | "del" | "=" | "!=", _] | [.., "put", _, _] | [.., "absent" | "exists"] => {
            if has("then") {
                &["and", "else"]
            } else {
                &["and", "then", "else"]
            }
        }
        [.., "if" | "and", _] => &["=", "!=", "absent", "exists"],
        _ => &[],
    };
    line.operands(keywords, false)
}

pub(crate) fn list(line: &BegunLine) -> Vec<String> {
    match line.given {
        [] | [_, .., "after"] => line.operands(&[], true),
        [_] | [_, _, _] => line.operands(&["after", "limit"], false),
        _ => line.operands(&[], false),
    }
}

pub(crate) fn watch(line: &BegunLine) -> Vec<String> {
    if line.given.is_empty() { line.operands(&["off"], true) } else { line.operands(&[], false) }
}

pub(crate) fn burst(line: &BegunLine) -> Vec<String> {
    if line.given.is_empty() { Vec::new() } else { words(["keys=", "conflict="]) }
}

pub(crate) fn load(line: &BegunLine) -> Vec<String> {
    match line.given {
        [rate] if *rate != "off" => words(["conflict="]),
        _ => line.first_of(["5/s", "1/s", "0.5/s", "off"]),
    }
}

pub(crate) fn replicas(line: &BegunLine) -> Vec<String> {
    prefixed("R", 0..line.known.replicas)
}

pub(crate) fn replica(line: &BegunLine) -> Vec<String> {
    line.first_of(replicas(line))
}

pub(crate) fn link(line: &BegunLine) -> Vec<String> {
    if line.given.len() < 2 { replicas(line) } else { Vec::new() }
}

pub(crate) fn loss(line: &BegunLine) -> Vec<String> {
    match line.given.len() {
        1 | 2 => replicas(line),
        _ => line.first_of(["10", "50", "0"]),
    }
}

pub(crate) fn delay(line: &BegunLine) -> Vec<String> {
    let has_term = line.given.iter().chain([&line.word]).any(|word| word.contains('='));
    match line.given {
        [] => words(["20ms", "5ms..40ms", "0ms"]),
        _ if has_term => conditions(line),
        [_time] => [replicas(line), conditions(line)].concat(),
        _ => replicas(line),
    }
}

pub(crate) fn dup(line: &BegunLine) -> Vec<String> {
    match line.given {
        [percent] | [percent, _] if percent.starts_with(char::is_numeric) => replicas(line),
        _ => messages(line),
    }
}

/// Offers the terms that describe messages.
pub(crate) fn conditions(line: &BegunLine) -> Vec<String> {
    match line.term() {
        None => words(["kind=", "from=", "to=", "instance="]),
        Some("kind") => prefixed("kind=", MessageKind::ALL),
        Some(end @ ("from" | "to")) => prefixed(&format!("{end}="), replicas(line)),
        Some("instance") => prefixed("instance=", &line.known.instances),
        Some(_) => Vec::new(),
    }
}

pub(crate) fn messages(line: &BegunLine) -> Vec<String> {
    [conditions(line), line.first_of(&line.known.messages)].concat()
}

pub(crate) fn release(line: &BegunLine) -> Vec<String> {
    let rules = line.first_of(&line.known.rules);
    if rules.is_empty() || line.term().is_some() { conditions(line) } else { rules }
}

pub(crate) fn preview(line: &BegunLine) -> Vec<String> {
    [line.first_of(&line.known.messages), replica(line)].concat()
}

pub(crate) fn why(line: &BegunLine) -> Vec<String> {
    let KnownNames { instances, messages, .. } = line.known;
    match (line.given.first(), line.term()) {
        (None, _) => [instances.clone(), messages.clone(), words(["entry="])].concat(),
        (Some(subject), _) if !subject.contains('.') => Vec::new(),
        (_, Some(name @ ("dep" | "before"))) => prefixed(&format!("{name}="), instances),
        _ => {
            line.operands(&["path", "seq", "executed", "ballot", "noop", "dep=", "before="], false)
        }
    }
}

/// Offers the terms that describe an event.
pub(crate) fn event(line: &BegunLine) -> Vec<String> {
    match line.term() {
        None => words([
            "path=",
            "kind=",
            "from=",
            "to=",
            "key=",
            "instance=",
            "component>",
            "seq>",
            "answer>",
        ]),
        Some("path") => prefixed("path=", Path::ALL),
        Some("key") => prefixed("key=", line.known.keys.iter().map(|key| text(key.as_bytes()))),
        Some(_) => conditions(line),
    }
}

pub(crate) fn goal(line: &BegunLine) -> Vec<String> {
    let mut terms = event(line);
    // A search chooses the order of the steps, and not their times.
    terms.retain(|term| term != "answer>");
    [terms, words(["violation", "noop", "phase(R0.0)=noop"])].concat()
}

pub(crate) fn what_if(line: &BegunLine) -> Vec<String> {
    if line.given.last().is_some_and(|last| *last == "no") {
        return words(["loss", "slow-link", "crash", "partition", "hold", "conflict"]);
    }
    words(["no", "loss", "drop", "deliver", "duplicate", "delay", "swap", "crash", "change", "add"])
}

pub(crate) fn filter(line: &BegunLine) -> Vec<String> {
    [event(line), words(["leader=", "replica=", "event="])].concat()
}

pub(crate) fn size(line: &BegunLine) -> Vec<String> {
    line.first_of(CLUSTER_SIZES)
}

pub(crate) fn topology(line: &BegunLine) -> Vec<String> {
    line.first_of(epaxos_core::script::topology::NAMES.into_iter().chain(["none"]))
}

pub(crate) fn screen(line: &BegunLine) -> Vec<String> {
    let names = Screen::TABS.into_iter().map(|screen| screen.name().to_lowercase());
    line.first_of(names.filter(|name| !line.known.withheld.contains(&name.as_str())))
}

pub(crate) fn observer(line: &BegunLine) -> Vec<String> {
    [replica(line), line.first_of(["all"])].concat()
}

pub(crate) fn export(line: &BegunLine) -> Vec<String> {
    match (line.given, line.word.split_once("..")) {
        ([_format], Some((from, _))) => {
            prefixed(&format!("{from}.."), quoted(&line.known.bookmarks))
        }
        ([_format], None) => quoted(&line.known.bookmarks),
        _ => line.first_of(ExportFormat::names()),
    }
}

pub(crate) fn bookmark(line: &BegunLine) -> Vec<String> {
    line.first_of(quoted(&line.known.bookmarks))
}

pub(crate) fn destination(line: &BegunLine) -> Vec<String> {
    [bookmark(line), line.first_of(["start", "end", "now"])].concat()
}

pub(crate) fn branch(line: &BegunLine) -> Vec<String> {
    line.first_of(&line.known.branches)
}

pub(crate) fn two_branches(line: &BegunLine) -> Vec<String> {
    if line.given.len() < 2 { line.known.branches.clone() } else { Vec::new() }
}

pub(crate) fn run(line: &BegunLine) -> Vec<String> {
    line.first_of(quoted(&line.known.runs))
}

/// Returns names as words of a line.
fn quoted(names: &[String]) -> Vec<String> {
    names.iter().map(|name| text(name.as_bytes())).collect()
}

pub(crate) fn theme(line: &BegunLine) -> Vec<String> {
    line.first_of(Theme::ALL.map(Theme::name))
}

pub(crate) fn speed(line: &BegunLine) -> Vec<String> {
    line.first_of(["faster", "slower"].into_iter().chain(rates()))
}

pub(crate) fn lesson(line: &BegunLine) -> Vec<String> {
    let lessons = BUILT_IN.iter().map(|lesson| lesson.name);
    let names = lessons.chain(CHALLENGES.iter().map(|challenge| challenge.name));
    [line.first_of(names), line.first_of(1..=BUILT_IN.len())].concat()
}
