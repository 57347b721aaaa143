//! Formats a command as the line that parses to it.

use std::borrow::Cow;
use std::fmt;

use crate::script::grammar::ScriptCommand;
use crate::script::words::{StepCount, delay_word, time_word};
use epaxos_protocol::id::ReplicaId;

impl fmt::Display for ScriptCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, arguments) = self.words();
        f.write_str(name)?;
        arguments.iter().try_for_each(|word| write!(f, " {}", quoted(word)))
    }
}

/// Quotes a word if necessary, so that it parses as one word.
fn quoted(word: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-./@=%:+,<>!#".contains(c);
    // An unquoted word that starts with # is a comment.
    if !word.is_empty() && !word.starts_with('#') && word.chars().all(plain) {
        return word.to_owned();
    }
    // shlex cannot quote a NUL. A parsed line contains none.
    shlex::try_quote(word).map_or_else(|_| word.replace('\0', ""), Cow::into_owned)
}

impl ScriptCommand {
    /// Returns the first word of the command.
    pub fn name(&self) -> &'static str {
        self.words().0
    }

    /// Returns the name and the arguments of the command. They parse to the same command.
    fn words(&self) -> (&'static str, Vec<String>) {
        let ends = |from: &Option<ReplicaId>, to: &Option<ReplicaId>| {
            from.iter().chain(to).map(ToString::to_string).collect::<Vec<_>>()
        };
        match self {
            Self::Put { key, value, to } => {
                ("put", [key.clone(), value.clone()].into_iter().chain(strings(to)).collect())
            }
            Self::Get { key, to } => ("get", [vec![key.clone()], strings(to)].concat()),
            Self::Del { key, to } => ("del", [vec![key.clone()], strings(to)].concat()),
            Self::Cas { words } => ("cas", words.clone()),
            Self::Txn { words } => ("txn", words.clone()),
            Self::List { words } => ("list", words.clone()),
            Self::Watch { words } => ("watch", words.clone()),
            Self::Batch { parts } => ("batch", parts.iter().map(ToString::to_string).collect()),
            Self::Burst { count, options } => {
                let options = options.iter().map(ToString::to_string);
                ("burst", std::iter::once(count.to_string()).chain(options).collect())
            }
            Self::Load { rate, conflict } => {
                ("load", [strings(rate.as_slice()), strings(conflict.as_slice())].concat())
            }
            Self::Slow { duration } => ("slow", strings(duration.as_slice())),
            Self::Pause => ("pause", vec![]),
            Self::Run => ("run", vec![]),
            Self::Step { count: StepCount::All } => ("step", vec!["all".to_owned()]),
            Self::Step { count: StepCount::Some(count) } => ("step", vec![count.to_string()]),
            Self::Round => ("round", vec![]),
            Self::Break { terms } => ("break", strings(terms)),
            Self::Unbreak { terms } => ("unbreak", strings(terms)),
            Self::Preview { next } => ("preview", vec![next.to_string()]),
            Self::Deliver { which } => ("deliver", strings(which)),
            Self::Drop { which } => ("drop", strings(which)),
            Self::Dup { first, rest } => {
                ("dup", std::iter::once(first.to_string()).chain(strings(rest)).collect())
            }
            Self::Hold { which } => ("hold", strings(which)),
            Self::Release { which } => ("release", strings(which)),
            Self::Wake { replica } => ("wake", vec![replica.to_string()]),
            Self::Clock { replica, time } => ("clock", vec![replica.to_string(), time_word(*time)]),
            Self::Partition { groups } => ("partition", strings(groups)),
            Self::Cut { from, to } => ("cut", vec![from.to_string(), to.to_string()]),
            Self::Uncut { from, to } => ("uncut", vec![from.to_string(), to.to_string()]),
            Self::Heal { from, to } => ("heal", ends(from, to)),
            Self::Loss { percent, from, to } => {
                ("loss", std::iter::once(percent.to_string()).chain(ends(from, to)).collect())
            }
            Self::Delay { delay, on } => {
                ("delay", std::iter::once(delay_word(*delay)).chain(strings(on)).collect())
            }
            Self::Topology { sites } => ("topology", sites.clone()),
            Self::Seed { seed } => ("seed", vec![seed.to_string()]),
            Self::Crash { replica } => ("crash", vec![replica.to_string()]),
            Self::Restart { replica } => ("restart", vec![replica.to_string()]),
            Self::Reconnect { replica, from } => ("reconnect", replicas(*replica, from)),
            Self::Unreachable { replica, peers } => ("unreachable", replicas(*replica, peers)),
            Self::Wipe { replica } => ("wipe", vec![replica.to_string()]),
            Self::Replace { words } => ("replace", strings(words)),
            Self::Resize { size, at } => (
                "resize",
                [size.to_string()].into_iter().chain(at.map(|at| format!("@{}", at.0))).collect(),
            ),
            Self::Settle => ("settle", vec![]),
            Self::Answered => ("answered", vec![]),
            Self::Sleep { duration } => ("sleep", vec![time_word(*duration)]),
            Self::Status { instance } => ("status", strings(instance.as_slice())),
            Self::Order => ("order", vec![]),
            Self::Why(question) => ("why", question.written()),
            Self::Help { command } => ("help", command.iter().cloned().collect()),
        }
    }
}

/// Formats each item.
fn strings<T: ToString>(items: &[T]) -> Vec<String> {
    items.iter().map(ToString::to_string).collect()
}

fn replicas(first: ReplicaId, others: &[ReplicaId]) -> Vec<String> {
    std::iter::once(&first).chain(others).map(ToString::to_string).collect()
}
