//! The names and phrases in stored files of earlier releases: scripts, key files, traces, recordings and lessons.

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
    (Named::Phrase, "R4, enough hold", "Q4, enough replicas have"),
    (Named::Phrase, "R5, too few hold", "Q5, too few replicas have"),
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
        "too many replicas have a conflicting proposal",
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
    Named::Phrase.renamed().fold(line.to_owned(), reword)
}

/// Returns what a quotation in a stored lesson or answer may read like today. Such files say "hold" for a
/// replica that has a proposal, and "hold back" for a leader that defers a command.
pub fn present_wordings(quotation: &str) -> [String; 2] {
    let has = quotation.replace("holds", "has").replace("hold", "have").replace("held", "had");
    let defers =
        quotation.replace(" back", "").replace("hold", "defer").replace("held", "deferred");
    [has, defers]
}
