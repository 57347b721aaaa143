//! The arguments of `why`: the subject of a question, and the question about it.

use std::fmt;
use std::str::FromStr;

use clap::Args;

use crate::script::words::At;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_observe::events::log::EntryId;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ParseIdError, ReplicaId};

/// The arguments of `why`. Their doc comments are help texts.
#[derive(Clone, Debug, PartialEq, Eq, Args)]
pub(super) struct TypedQuestion {
    /// Instance (R0.1), message (R0-5), step of the log (entry=12) or replica (R2)
    #[arg(value_name = "INSTANCE|MESSAGE|entry=N|REPLICA")]
    what: QuestionSubject,
    /// Question about an instance [default: the most relevant one]; replica that answers
    #[arg(value_name = "path|seq|executed|ballot|noop|dep=I|before=I|@R")]
    words: Vec<Aspect>,
}

impl TypedQuestion {
    /// Combines the arguments to a question.
    pub(super) fn question(&self) -> Result<Question, String> {
        let Self { what: subject, words: aspects } = self;
        let (mut at, mut question) = (None, None);
        for aspect in aspects {
            let twice = match aspect {
                Aspect::At(replica) => at.replace(replica.0).is_some(),
                other => question.replace(*other).is_some(),
            };
            if twice {
                return Err("ask one question at a time, as one replica sees it".to_owned());
            }
        }
        let about = match (*subject, question) {
            (QuestionSubject::Instance(id), None | Some(Aspect::At(_))) => About::Instance(id),
            (QuestionSubject::Instance(id), Some(Aspect::Path)) => About::Path(id),
            (QuestionSubject::Instance(id), Some(Aspect::Seq)) => About::Seq(id),
            (QuestionSubject::Instance(id), Some(Aspect::Executed)) => About::Executed(id),
            (QuestionSubject::Instance(id), Some(Aspect::Ballot)) => About::Ballot(id),
            (QuestionSubject::Instance(id), Some(Aspect::Noop)) => About::Noop(id),
            (QuestionSubject::Instance(id), Some(Aspect::Dependency(on))) => {
                About::Dependency(id, on)
            }
            (QuestionSubject::Instance(id), Some(Aspect::Before(other))) => {
                About::Before(id, other)
            }
            (QuestionSubject::Message(id), None) if at.is_none() => About::Message(id),
            (QuestionSubject::Entry(id), None) if at.is_none() => About::Entry(id),
            (QuestionSubject::Replica(id), None) if at.is_none() => About::Replica(id),
            (other, _) => {
                return Err(format!("{other} is not an instance; remove the other words"));
            }
        };
        Ok(Question { about, observer: at })
    }
}

/// The subject of a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QuestionSubject {
    /// An instance, written `R0.1`.
    Instance(InstanceId),
    /// A message, written `R0-5`.
    Message(MessageId),
    /// A step of the log, written `entry=12`.
    Entry(EntryId),
    /// A replica, written `R2`.
    Replica(ReplicaId),
}

impl FromStr for QuestionSubject {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = text.strip_prefix("entry=").or_else(|| text.strip_prefix('#'));
        if let Some(number) = number {
            let number = number.parse().map(Self::Entry);
            return number
                .map_err(|_| format!("\"{text}\" is not a step of the log, such as entry=12"));
        }
        let instance = text.parse().map(Self::Instance).ok();
        let message = || text.parse().map(Self::Message).ok();
        let replica = || text.parse().map(Self::Replica).ok();
        instance.or_else(message).or_else(replica).ok_or_else(|| {
            format!(
                "\"{text}\" is not an instance, such as R0.1, a message, such as R0-5, a step of \
                 the log, such as entry=12, or a replica, such as R2"
            )
        })
    }
}

impl fmt::Display for QuestionSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Instance(id) => id.fmt(f),
            Self::Message(id) => id.fmt(f),
            Self::Entry(id) => write!(f, "entry={id}"),
            Self::Replica(id) => id.fmt(f),
        }
    }
}

/// A question about an instance, or the replica that answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Aspect {
    /// Why was it committed on this path?
    Path,
    /// Why does it have this sequence number?
    Seq,
    /// Why is it not executed, or when was it executed?
    Executed,
    /// Why is it in this ballot?
    Ballot,
    /// Why is it a no-op?
    Noop,
    /// Why does it depend on this instance, or why not?
    Dependency(InstanceId),
    /// Why is it executed before this instance?
    Before(InstanceId),
    /// The replica whose knowledge the answer uses.
    At(At),
}

impl FromStr for Aspect {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.starts_with('@') || text.starts_with("at=") {
            return text.parse().map(Self::At);
        }
        let instance = |text: &str| text.parse().map_err(|error: ParseIdError| error.to_string());
        match (text, text.split_once('=')) {
            ("path", _) => Ok(Self::Path),
            ("seq", _) => Ok(Self::Seq),
            ("executed", _) => Ok(Self::Executed),
            ("ballot", _) => Ok(Self::Ballot),
            ("noop", _) => Ok(Self::Noop),
            (_, Some(("dep", on))) => instance(on).map(Self::Dependency),
            (_, Some(("before", other))) => instance(other).map(Self::Before),
            _ => {
                Err("expected path, seq, executed, ballot, noop, dep=I, before=I or @R".to_owned())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::script::command::ScriptCommand;

    fn error(line: &str) -> String {
        ScriptCommand::parse(line).expect_err(line).to_string()
    }

    #[test]
    fn a_question_prints_as_it_was_typed() {
        for line in [
            "why R0.1",
            "why R0.1 path",
            "why R0.1 seq @R2",
            "why R0.1 dep=R4.0 @R1",
            "why R0.1 before=R4.0",
            "why R0-5",
            "why R0-5/1",
            "why entry=12",
        ] {
            let command = ScriptCommand::parse(line).expect(line).expect("a command");
            assert_eq!(command.to_string(), line);
        }
    }

    #[test]
    fn an_invalid_question_is_rejected_with_a_reason() {
        assert!(error("why x").contains("\"x\" is not an instance, such as R0.1, a message"));
        assert!(error("why R0.0 fast").contains("expected path, seq, executed, ballot, noop"));
        assert!(error("why R0.0 path seq").contains("ask one question at a time"));
        assert_eq!(error("why R0-5 path"), "R0-5 is not an instance; remove the other words");
        assert!(
            error("why entry=x").contains("\"entry=x\" is not a step of the log, such as entry=12")
        );
    }
}
