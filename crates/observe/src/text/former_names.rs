//! The names and phrases in stored files of earlier releases: scripts, key files, traces, recordings and lessons.
//!
//! The lists of phrases are closed. The lines that lessons quote are a stored format, and are no longer reworded; see
//! `docs/reference/formats.md`.

/// The kind of thing that a name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Named {
    /// A command of the script language.
    ScriptCommand,
    /// A command in key files.
    KeyCommand,
    /// An event of the trace.
    Event,
    /// A kind of message.
    Message,
    /// A reason to ignore a message.
    Reason,
    /// A rule of recovery.
    Rule,
    /// A field of the trace.
    Field,
    /// A part of a line that a lesson may quote.
    Phrase,
}

/// Each former name, with the present one.
const RENAMED: &[(Named, &str, &str)] = &[
    (Named::ScriptCommand, "recover", "restart"),
    (Named::KeyCommand, "crash-or-recover", "crash-or-restart"),
    (Named::KeyCommand, "double-more", "duplicate-more"),
    (Named::KeyCommand, "history-forth", "history-forward"),
    (Named::KeyCommand, "mend-all", "heal-all"),
    (Named::KeyCommand, "mend-link", "heal-link"),
    (Named::KeyCommand, "next-decision", "next-action"),
    (Named::KeyCommand, "previous-decision", "previous-action"),
    (Named::KeyCommand, "show-cockpit", "show-overview"),
    (Named::KeyCommand, "until-quiet", "step-all"),
    (Named::KeyCommand, "walk-on", "walk-forward"),
    (Named::Event, "recover", "restart"),
    (Named::Event, "let-go", "truncate"),
    (Named::Event, "left-behind", "lagging"),
    (Named::Message, "Gone", "Truncated"),
    (Named::Reason, "let-go", "truncated"),
    (Named::Reason, "left-behind", "sender-lagging"),
    (Named::Rule, "R1", "Q1"),
    (Named::Rule, "R2", "Q2"),
    (Named::Rule, "R3", "Q3"),
    (Named::Rule, "R4", "Q4"),
    (Named::Rule, "R5", "Q5"),
    (Named::Field, "let_go", "truncated"),
    (Named::Phrase, "crashes, and keeps what is durable", "crashes and keeps its durable state"),
    (Named::Phrase, "comes back with what was durable", "restarts with its durable state"),
    (Named::Phrase, "] given up", "] lost"),
    (Named::Phrase, " lets go of ", " truncates "),
    (Named::Phrase, " without ", " without waiting for "),
    (Named::Phrase, " is left behind: ", " lags too far: "),
    (Named::Phrase, " no longer has ", " has truncated "),
    (Named::Phrase, " Gone ", " Truncated "),
    (Named::Phrase, " let_go=", " truncated="),
    (Named::Phrase, "(let-go)", "(truncated)"),
    (Named::Phrase, "(left-behind)", "(sender-lagging)"),
    (Named::Phrase, "attributes differ", "too few replies for a fast quorum"),
    (Named::Phrase, "one component, of ", "one component of "),
    (Named::Phrase, "R1, somebody knows the decision", "Q1, a replica knows the decision"),
    (Named::Phrase, "R2, somebody voted", "Q2, a replica has voted"),
    (Named::Phrase, "R3, the command leader", "Q3, the command leader"),
    (Named::Phrase, "R4, enough hold", "Q4, enough replicas hold"),
    (Named::Phrase, "R5, too few hold", "Q5, too few replicas hold"),
    (Named::Phrase, "V1, nothing speaks against", "V1, no instance conflicts with"),
    (
        Named::Phrase,
        "a committed instance speaks against it",
        "a conflicting instance is committed",
    ),
    (
        Named::Phrase,
        "the leader of a conflicting instance is missing",
        "the leader of a conflict is outside the quorum",
    ),
    (
        Named::Phrase,
        "undecided instances speak against it",
        "all conflicting instances are undecided",
    ),
    (
        Named::Phrase,
        "one of them was committed without it",
        "a committed conflict does not depend on it",
    ),
    (
        Named::Phrase,
        "all of them were committed after it",
        "all conflicts are no-ops or depend on it",
    ),
    (
        Named::Phrase,
        "one of them had too many holders",
        "too many replicas hold a conflicting proposal",
    ),
    (Named::Phrase, "a late answer made it plain", "a late reply settles the recovery"),
];

impl Named {
    /// Returns each former name of this kind, with the present one.
    pub fn renamed(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        RENAMED.iter().filter(move |(kind, ..)| *kind == self).map(|(_, then, now)| (*then, *now))
    }

    /// Returns the present name for a former one, in any case. Returns all other names unchanged.
    pub fn present(self, name: &str) -> &str {
        let mut renamed = self.renamed();
        renamed.find(|(former, _)| former.eq_ignore_ascii_case(name)).map_or(name, |(_, now)| now)
    }
}

/// Returns a line of the trace, or of the output of a command, as the first release has worded it.
pub fn former_wording(line: &str) -> String {
    let reword = |line: String, (former, present)| line.replace(present, former);
    Named::Phrase.renamed().fold(wording_with_hold(line), reword)
}

/// The phrases in which later releases said "hold" of other things than messages, each with the present one.
const WITH_HOLD: &[(&str, &str)] = &[
    (" hold the proposal", " have the proposal"),
    (" hold its proposal", " have its proposal"),
    (" hold a conflicting", " have a conflicting"),
    (" held the proposal", " had the proposal"),
    (" held attributes", " had attributes"),
    ("replicas held it", "replicas had it"),
    (" held R", " had R"),
    (" holds R", " has R"),
    (" holds its commands back", " defers its commands"),
    ("what it has held", "what it has deferred"),
    ("held back behind", "deferred behind"),
    ("held back for a change of members", "deferred for a membership change"),
    ("the same holds for", "the same is true of"),
];

/// Returns a line as those releases have worded it.
pub fn wording_with_hold(line: &str) -> String {
    let reword = |line: String, (former, present): &(&str, &str)| line.replace(present, former);
    let line = WITH_HOLD.iter().fold(line.to_owned(), reword);
    // In a sentence, "back" follows the commands. In the trace, it precedes them.
    for (former, present, ending) in [
        (" holds ", " defers ", " until the next epoch"),
        (" holds ", " defers ", ", because "),
        (" hold ", " defer ", "?"),
    ] {
        if let Some((subject, rest)) = line.split_once(present)
            && let Some((commands, rest)) = rest.split_once(ending)
        {
            return format!("{subject}{former}{commands} back{ending}{rest}");
        }
    }
    line.replace(" defers ", " holds back ")
}
