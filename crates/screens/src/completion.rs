//! Completes words at the prompt.

use crate::command::UiCommand;
use crate::context::Context;
use crate::context::playback::rates;
use crate::exporting::ExportFormat;
use crate::ids::Screen;
use crate::prompt_command;
use crate::theme::Theme;
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::observe::view::View;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::topology;
use epaxos_protocol::instance::Path;
use epaxos_protocol::message::MessageKind;
use epaxos_protocol::quorum::CLUSTER_SIZES;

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
    /// The commands that the front end cannot execute.
    pub withheld: &'static [&'static str],
}

impl KnownNames {
    /// Collects the names in a view, up to a maximum of each kind.
    pub fn of(view: &View) -> Self {
        let latest = |row: epaxos_protocol::id::ReplicaId| {
            let replica = view.replica(row);
            replica.instances.row(row).rev().take(NAMES_MAX).map(move |(slot, instance)| {
                (epaxos_protocol::id::InstanceId::new(row, slot), instance)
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
            withheld: &[],
        }
    }

    /// Collects the names for the prompt of a monitor.
    pub(crate) fn at(cx: &Context) -> Self {
        Self { withheld: cx.settings.withheld(), ..Self::of(&cx.view) }
    }
}

/// Returns the byte at which the last word of `line` starts, and the possible completions of that
/// word.
pub fn candidates(line: &str, known: &KnownNames) -> (usize, Vec<String>) {
    let start = line
        .rfind(char::is_whitespace)
        .map_or(0, |space| space + line[space..].chars().next().map_or(0, char::len_utf8));
    let word = &line[start..];
    let before: Vec<&str> = line[..start].split_whitespace().collect();
    let mut candidates = match before.as_slice() {
        [] => command_names(known),
        [command, given @ ..] => arguments(command, given, word, known),
    };
    candidates.retain(|candidate| candidate.starts_with(word) && candidate != word);
    candidates.truncate(NAMES_MAX);
    (start, candidates)
}

/// Returns the names of all commands, each once: first those of the script language, then those of
/// the screen.
fn command_names(known: &KnownNames) -> Vec<String> {
    let mut names: Vec<String> = ScriptCommand::list().into_iter().map(|(name, _)| name).collect();
    for name in prompt_command::names() {
        if !names.iter().any(|other| other == name) && !known.withheld.contains(&name) {
            names.push(name.to_owned());
        }
    }
    names
}

fn screen_names(known: &KnownNames) -> Vec<String> {
    let is_offered = |screen: &Screen| !known.withheld.contains(&UiCommand::Show(*screen).name());
    Screen::ALL.into_iter().filter(is_offered).map(|screen| screen.name().to_lowercase()).collect()
}

/// Returns the possible next arguments of a command after the arguments `given`. `word` is the
/// start of the argument.
fn arguments(command: &str, given: &[&str], word: &str, known: &KnownNames) -> Vec<String> {
    let index = given.len();
    if let Some(words) = fixed_words(command, index) {
        return words.iter().copied().map(str::to_owned).collect();
    }
    let has_condition = given.iter().any(|word| word.contains('='));
    let has_percent =
        given.first().is_some_and(|word| word.starts_with(|c: char| c.is_ascii_digit()));
    let replicas = |prefix: &str| {
        (0..known.replicas).map(|index| format!("{prefix}R{index}")).collect::<Vec<_>>()
    };
    match (command, index) {
        ("put" | "get" | "del" | "cas" | "txn" | "list" | "watch", _) if word.starts_with('@') => {
            replicas("@")
        }
        ("put" | "get" | "del", 0) => known.keys.clone(),
        ("put", 2) | ("get" | "del", 1) => replicas("@"),
        ("cas" | "txn" | "list" | "watch", _) => operation_words(command, given, known),
        ("load", 1) if given[0] != "off" => vec!["conflict=".to_owned()],
        ("topology", 0) => topology::NAMES.into_iter().chain(["none"]).map(str::to_owned).collect(),
        ("resize", 0) => CLUSTER_SIZES.iter().map(ToString::to_string).collect(),
        ("wake" | "clock" | "crash" | "restart" | "wipe" | "replace", 0)
        | ("cut" | "uncut" | "heal", 0 | 1)
        | ("loss", 1 | 2)
        | ("partition", _) => replicas(""),
        ("delay", 1) if !word.contains('=') => {
            replicas("").into_iter().chain(conditions(word, known)).collect()
        }
        ("delay", _) if !word.contains('=') && !has_condition => replicas(""),
        ("dup", 1 | 2) if has_percent => replicas(""),
        ("status", 0) => known.instances.clone(),
        ("why", 0) => {
            let entry = "entry=".to_owned();
            known.instances.iter().chain(&known.messages).cloned().chain([entry]).collect()
        }
        ("why", _) if given[0].contains('.') => question_terms(word, known),
        ("preview", 0) => known.messages.iter().cloned().chain(replicas("")).collect(),
        ("break" | "unbreak", _) => event_terms(word, known),
        ("find" | "until", _) => {
            let others = ["violation", "noop", "phase(R0.0)=noop"].map(str::to_owned);
            event_terms(word, known).into_iter().chain(others).collect()
        }
        ("screen" | "show", 0) => screen_names(known),
        ("observer", 0) => replicas("").into_iter().chain(["all".to_owned()]).collect(),
        ("export" | "export!", 0) => ExportFormat::names(),
        ("theme", 0) => Theme::ALL.map(|theme| theme.name().to_owned()).to_vec(),
        ("speed", 0) => {
            ["faster", "slower"].into_iter().chain(rates()).map(str::to_owned).collect()
        }
        ("learn", 0) => {
            let numbers = (1..=BUILT_IN.len()).map(|number| number.to_string());
            let lessons = BUILT_IN.iter().map(|lesson| lesson.name);
            let names = lessons.chain(CHALLENGES.iter().map(|challenge| challenge.name));
            names.map(str::to_owned).chain(numbers).collect()
        }
        ("help", 0) => command_names(known),
        ("deliver" | "drop" | "dup", 0) if !word.contains('=') => {
            conditions(word, known).into_iter().chain(known.messages.iter().cloned()).collect()
        }
        ("release", 0) if !word.contains('=') && !known.rules.is_empty() => known.rules.clone(),
        ("deliver" | "drop" | "dup" | "hold" | "release" | "delay", _) => conditions(word, known),
        _ => Vec::new(),
    }
}

/// Returns the suggestions for an argument, if they are the same in every cluster.
fn fixed_words(command: &str, index: usize) -> Option<&'static [&'static str]> {
    Some(match (command, index) {
        ("burst", 1..) => &["keys=", "conflict="],
        ("slow", 0) => &["400ms", "1s", "off"],
        ("load", 0) => &["5/s", "1/s", "0.5/s", "off"],
        ("step", 0) => &["all"],
        ("sleep", 0) => &["100ms", "1s"],
        ("loss", 0) => &["10", "50", "0"],
        ("delay", 0) => &["20ms", "5ms..40ms", "0ms"],
        ("goto", 0) => &["start", "end", "now"],
        ("what-if", _) => &["drop", "duplicate", "delay", "swap", "crash", "change", "add"],
        ("filter", _) => &["key:", "leader:", "kind:", "path:", "replica:", "instance:", "event:"],
        _ => return None,
    })
}

/// Returns the keys and the keywords that can follow in a `cas`, `txn`, `list` or `watch`.
fn operation_words(command: &str, given: &[&str], known: &KnownNames) -> Vec<String> {
    let (keywords, takes_key): (&[&str], bool) = match (command, given) {
        ("cas", []) => (&["--absent", "--delete"], true),
        ("watch", []) => (&["off"], true),
        ("cas", ["--absent" | "--delete"])
        | ("list", [] | [_, .., "after"])
        | ("txn", [.., "if" | "put" | "get" | "del"]) => (&[], true),
        ("list", [_] | [_, _, _]) => (&["after", "limit"], false),
        ("txn", []) => (&["if", "put", "get", "del"], false),
        ("txn", ["if", .., "and"]) if !given.contains(&"then") && !given.contains(&"else") => {
            (&[], true)
        }
        ("txn", [.., "then" | "else" | "and"]) => (&["put", "get", "del"], false),
        (
            "txn",
            [.., "get" | "del" | "=" | "!=", _] | [.., "put", _, _] | [.., "absent" | "exists"],
        ) => (
            if given.contains(&"then") { &["and", "else"] } else { &["and", "then", "else"] },
            false,
        ),
        ("txn", [.., "if" | "and", _]) => (&["=", "!=", "absent", "exists"], false),
        _ => (&[], false),
    };
    let keys = known.keys.iter().filter(|_| takes_key).cloned();
    keys.chain(keywords.iter().map(ToString::to_string)).collect()
}

/// Returns the terms of a question about an instance.
fn question_terms(word: &str, known: &KnownNames) -> Vec<String> {
    let of = |name: &str| known.instances.iter().map(|id| format!("{name}={id}")).collect();
    match word.split_once('=') {
        Some((name @ ("dep" | "before"), _)) => of(name),
        Some(_) => Vec::new(),
        None if word.starts_with('@') => {
            (0..known.replicas).map(|index| format!("@R{index}")).collect()
        }
        None => ["path", "seq", "executed", "ballot", "noop", "dep=", "before="]
            .map(str::to_owned)
            .to_vec(),
    }
}

/// Returns the terms that describe an event, for breakpoints and searches.
fn event_terms(word: &str, known: &KnownNames) -> Vec<String> {
    match word.split_once('=') {
        None => ["path=", "kind=", "key=", "instance=", "component>", "seq>"]
            .map(str::to_owned)
            .to_vec(),
        Some(("path", _)) => Path::ALL.map(|path| format!("path={path}")).to_vec(),
        Some(("key", _)) => known.keys.iter().map(|key| format!("key={key}")).collect(),
        Some(_) => conditions(word, known),
    }
}

/// Returns the terms that describe messages.
fn conditions(word: &str, known: &KnownNames) -> Vec<String> {
    let values: Vec<String> = match word.split_once('=') {
        None => {
            return ["kind=", "from=", "to=", "instance="].map(str::to_owned).to_vec();
        }
        Some(("kind", _)) => MessageKind::ALL.map(|kind| kind.to_string()).to_vec(),
        Some(("from" | "to", _)) => (0..known.replicas).map(|index| format!("R{index}")).collect(),
        Some(("instance", _)) => known.instances.clone(),
        Some(_) => Vec::new(),
    };
    let name = word.split_once('=').map_or("", |(name, _)| name);
    values.into_iter().map(|value| format!("{name}={value}")).collect()
}

/// Returns the longest common prefix.
pub fn common_prefix(candidates: &[String]) -> String {
    let Some(first) = candidates.first() else { return String::new() };
    let mut common = first.as_str();
    for candidate in candidates {
        let shared = common.char_indices().zip(candidate.chars());
        let differs = shared.clone().find(|((_, mine), theirs)| mine != theirs);
        let end = match differs {
            Some(((byte, _), _)) => byte,
            None => common.len().min(candidate.len()),
        };
        common = &common[..end];
    }
    common.to_owned()
}

/// The maximum number of names of one kind.
const NAMES_MAX: usize = 50;

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(line: &str) -> Vec<String> {
        let known = KnownNames {
            withheld: &[],
            replicas: 3,
            keys: vec!["x".to_owned(), "xylophone".to_owned(), "ключ".to_owned()],
            instances: vec!["R0.1".to_owned(), "R0.0".to_owned()],
            messages: vec!["R0-5".to_owned()],
            rules: vec!["kind=Commit to=R1".to_owned()],
        };
        candidates(line, &known).1
    }

    #[test]
    fn the_candidates_depend_on_the_command_and_the_position() {
        assert_eq!(offered("st"), ["step", "status", "step-back", "start", "step-all"]);
        assert_eq!(offered("get x"), ["xylophone"]);
        assert_eq!(offered("get кл"), ["ключ"]);
        assert_eq!(offered("put x 1 "), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("put x 1 @R2"), Vec::<String>::new());
        assert_eq!(offered("cas --a"), ["--absent"]);
        assert_eq!(offered("cas x 1 2 @"), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("txn if x "), ["=", "!=", "absent", "exists"]);
        assert_eq!(offered("txn if x = 1 and xy"), ["xylophone"]);
        assert_eq!(offered("txn if x = 1 then put x 2 and "), ["put", "get", "del"]);
        assert_eq!(offered("list x "), ["after", "limit"]);
        assert_eq!(offered("watch o"), ["off"]);
        assert_eq!(offered("deliver R"), ["R0-5"]);
        assert_eq!(
            offered("drop kind=C"),
            ["kind=Commit", "kind=Close", "kind=CloseReply", "kind=Closed"]
        );
        assert_eq!(offered("replace "), ["R0", "R1", "R2"]);
        assert_eq!(offered("resize "), ["3", "5", "7", "9"]);
        assert_eq!(offered("hold to=R1 ins"), ["instance="]);
        assert_eq!(offered("release "), ["kind=Commit to=R1"]);
        assert_eq!(offered("wake "), ["R0", "R1", "R2"]);
        assert_eq!(offered("status "), ["R0.1", "R0.0"]);
        assert_eq!(offered("load o"), ["off"]);
        assert_eq!(offered("load 5/s "), ["conflict="]);
        assert_eq!(offered("load off "), Vec::<String>::new());
        assert_eq!(offered("loss "), ["10", "50", "0"]);
        assert_eq!(offered("loss 5 R0 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("dup 5 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("dup R0-5 "), ["kind=", "from=", "to=", "instance="]);
        assert_eq!(offered("delay 20ms R0 "), ["R0", "R1", "R2"]);
        assert_eq!(offered("delay 20ms f"), ["from="]);
        assert_eq!(offered("delay 20ms to=R1 ins"), ["instance="]);
        assert_eq!(offered("heal "), ["R0", "R1", "R2"]);
        assert_eq!(offered("wal"), ["walk", "walk-forward", "walk-back"]);
        assert_eq!(offered("why "), ["R0.1", "R0.0", "R0-5", "entry="]);
        assert_eq!(offered("why R0.1 be"), ["before="]);
        assert_eq!(offered("why R0.1 dep="), ["dep=R0.1", "dep=R0.0"]);
        assert_eq!(offered("why R0.1 @"), ["@R0", "@R1", "@R2"]);
        assert_eq!(offered("why R0-5 "), Vec::<String>::new());
        assert_eq!(offered("preview R0"), ["R0-5"]);
        assert_eq!(offered("break pa"), ["path="]);
        assert_eq!(offered("break path=s"), ["path=slow"]);
        assert_eq!(offered("break seq>3 key="), ["key=x", "key=xylophone", "key=ключ"]);
        assert_eq!(offered("observer "), ["R0", "R1", "R2", "all"]);
        assert_eq!(offered("export s"), ["shiviz", "svg", "space-time", "script"]);
        assert_eq!(offered("theme c"), ["contrast"]);
        assert_eq!(offered("screen s"), ["space-time", "store"]);
        assert_eq!(offered("lea"), ["learn"]);
        assert_eq!(offered("learn cy"), ["cycle", "cycle-of-three"]);
        assert_eq!(offered("nonsense "), Vec::<String>::new());
    }

    #[test]
    fn a_common_prefix_ends_between_characters() {
        let common = |words: [&str; 2]| common_prefix(&words.map(str::to_owned));
        assert_eq!(common(["ключ", "клад"]), "кл");
        assert_eq!(common(["step", "step"]), "step");
        assert_eq!(common(["é", "e"]), "");
    }
}
