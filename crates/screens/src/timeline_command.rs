//! Parses the commands for time travel and branches: going to another step, branching, what-if.

use crate::usage::CommandUsage;
use epaxos_core::control::cluster::ProposedOperation;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::command::Operation;
use epaxos_protocol::id::ReplicaId;

/// A command for time travel or branches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimelineCommand {
    /// Go to another step.
    GoTo(Destination),
    /// Start a branch at this step, with this name or a default one.
    Branch(Option<String>),
    /// List all branches.
    Branches,
    /// Go to the end of a branch.
    Switch(String),
    /// Delete a branch.
    Delete(String),
    /// Rename a branch, or the current one if the first name is missing.
    Rename(Option<String>, String),
    /// Change a step in a new branch. Without a number, this is the selected step. The last field
    /// is the name of the branch.
    WhatIf(Option<u64>, StepChange, Option<String>),
    /// Repeat the current branch on a new cluster.
    RunLive,
    /// Compare two branches. The default of the first is the parent of the current branch, and the
    /// default of the second is the current branch.
    Compare(Option<String>, Option<String>),
    /// Search for a schedule that reaches a goal.
    Find(Goal),
    /// Stop the search, or the run until a condition.
    Cancel,
    /// Copy the current branch as one line.
    Token,
    /// Copy a link to the displayed position.
    Share,
    /// Run until a condition is true.
    Until(String),
    /// Bookmark this step, with this name or a default one.
    Bookmark(Option<String>),
}

/// A destination of `goto` in the current branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Destination {
    /// Before the first step.
    Start,
    /// After the last step.
    End,
    /// The current state of the live cluster.
    Now,
    /// After the step with this number.
    Step(u64),
    /// A bookmark.
    Bookmark(String),
}

/// The usages of the commands. The last one is `what-if`.
pub const USAGES: [CommandUsage; 14] = [
    CommandUsage {
        name: "goto",
        arguments: "#N|start|end|now|BOOKMARK",
        about: "Show another step; the live cluster is not affected",
    },
    CommandUsage {
        name: "bookmark",
        arguments: "[NAME]",
        about: "Bookmark this step, so that goto returns to it",
    },
    CommandUsage {
        name: "branch",
        arguments: "[NAME]",
        about: "Start a branch at this step, in the simulator",
    },
    CommandUsage { name: "branches", arguments: "", about: "List all branches" },
    CommandUsage {
        name: "switch",
        arguments: "NAME",
        about: "Go to the end of a branch; main is the original run",
    },
    CommandUsage {
        name: "delete-branch",
        arguments: "NAME",
        about: "Delete a branch from which no other branch starts",
    },
    CommandUsage {
        name: "rename-branch",
        arguments: "[NAME] NEW",
        about: "Rename a branch, by default the current one",
    },
    CommandUsage {
        name: "compare",
        arguments: "[BRANCH] [BRANCH]",
        about: "Compare two branches, by default this one with its parent",
    },
    CommandUsage {
        name: "find",
        arguments: "path=P|component>N|phase(I)=P|noop|violation|TERM",
        about: "Search for a schedule from here that makes a condition true, as a new branch",
    },
    CommandUsage {
        name: "cancel",
        arguments: "",
        about: "Stop the search of find, or the run of until",
    },
    CommandUsage {
        name: "until",
        arguments: "path=P|component>N|phase(I)=P|noop|violation|TERM",
        about: "Run until a condition is true",
    },
    CommandUsage {
        name: "token",
        arguments: "",
        about: "Show and copy this branch as one line, for replay",
    },
    CommandUsage {
        name: "run-live",
        arguments: "",
        about: "Repeat this branch on a new cluster over gRPC, and compare every state",
    },
    CommandUsage {
        name: "what-if",
        arguments: "[#N] drop|duplicate|delay|swap|crash [R]|change OP|add OP [@R] [as NAME]",
        about: "Change one step in a new branch, repeat the later steps, and run to the end",
    },
];

/// This command is not among [`USAGES`], whose length is part of its released type.
const SHARE: CommandUsage = CommandUsage {
    name: "share",
    arguments: "",
    about: "Copy a link that opens this run at this step, in the web page",
};

/// Returns the usage of a command of this module.
pub(crate) fn usage(name: &str) -> Option<&'static CommandUsage> {
    USAGES.iter().chain([&SHARE]).find(|usage| usage.name == name)
}

/// Parses a command. Returns `None` for the name of another command.
pub fn parse(name: &str, rest: &str) -> Option<Result<TimelineCommand, String>> {
    let usage = usage(name)?;
    // `shlex` would treat a leading `#` as the start of a comment.
    let escaped = rest.strip_prefix('#').map(|rest| format!("\\#{rest}"));
    let Some(words) = shlex::split(escaped.as_deref().unwrap_or(rest)) else {
        return Some(Err("a quotation mark is not closed".to_owned()));
    };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let parsed = match (name, words.as_slice()) {
        ("goto", [word]) => destination(word).map(TimelineCommand::GoTo),
        ("bookmark", []) => Ok(TimelineCommand::Bookmark(None)),
        ("bookmark", [name]) => bookmark(name).map(TimelineCommand::Bookmark),
        ("branch", []) => Ok(TimelineCommand::Branch(None)),
        ("branch", [name]) => Ok(TimelineCommand::Branch(Some((*name).to_owned()))),
        ("branches", []) => Ok(TimelineCommand::Branches),
        ("compare", []) => Ok(TimelineCommand::Compare(None, None)),
        ("compare", [one]) => Ok(TimelineCommand::Compare(Some((*one).to_owned()), None)),
        ("compare", [one, other]) => {
            Ok(TimelineCommand::Compare(Some((*one).to_owned()), Some((*other).to_owned())))
        }
        ("find", _) => Goal::parse(rest).map(TimelineCommand::Find),
        ("until", _) => Goal::parse(rest).map(|_| TimelineCommand::Until(rest.to_owned())),
        ("token", []) => Ok(TimelineCommand::Token),
        ("share", []) => Ok(TimelineCommand::Share),
        ("cancel", []) => Ok(TimelineCommand::Cancel),
        ("run-live", []) => Ok(TimelineCommand::RunLive),
        ("switch", [name]) => Ok(TimelineCommand::Switch((*name).to_owned())),
        ("delete-branch", [name]) => Ok(TimelineCommand::Delete((*name).to_owned())),
        ("rename-branch", [new]) => Ok(TimelineCommand::Rename(None, (*new).to_owned())),
        ("rename-branch", [old, new]) => {
            Ok(TimelineCommand::Rename(Some((*old).to_owned()), (*new).to_owned()))
        }
        ("what-if", words) => what_if(words),
        _ => Err(usage_error(usage)),
    };
    Some(parsed)
}

fn usage_error(usage: &CommandUsage) -> String {
    format!("usage: {}", usage.line())
}

fn destination(word: &str) -> Result<Destination, String> {
    let number = word.strip_prefix('#').unwrap_or(word);
    Ok(match word {
        "start" => Destination::Start,
        "end" => Destination::End,
        "now" => Destination::Now,
        _ if number.starts_with(|c: char| c.is_ascii_digit()) => Destination::Step(step(number)?),
        name => Destination::Bookmark(name.to_owned()),
    })
}

/// Checks the name of a bookmark. A word with another meaning in `goto` is invalid.
fn bookmark(name: &str) -> Result<Option<String>, String> {
    match destination(name) {
        Ok(Destination::Bookmark(_)) if !name.starts_with('#') => Ok(Some(name.to_owned())),
        _ => Err(format!("\"{name}\" has another meaning in goto; choose another name")),
    }
}

fn step(number: &str) -> Result<u64, String> {
    number.parse().map_err(|_| format!("\"{number}\" is not the number of a step, such as #12"))
}

fn what_if(words: &[&str]) -> Result<TimelineCommand, String> {
    let (at, words) = match words {
        [first, rest @ ..] if first.starts_with('#') => (Some(step(&first[1..])?), rest),
        words => (None, words),
    };
    let (name, words) = match words {
        [rest @ .., "as", name] => (Some((*name).to_owned()), rest),
        words => (None, words),
    };
    let change = match words {
        ["drop"] => StepChange::Drop,
        ["duplicate" | "dup"] => StepChange::Duplicate,
        ["delay"] => StepChange::Delay,
        ["swap"] => StepChange::Swap,
        ["crash"] => StepChange::Crash(None),
        ["crash", id] => StepChange::Crash(Some(replica(id)?)),
        ["change", words @ ..] if !words.is_empty() => StepChange::Propose(operations(words)?),
        ["add", words @ .., at] if !words.is_empty() && at.starts_with('@') => {
            let operations = operations(words)?;
            StepChange::Add(replica(&at[1..])?, operations)
        }
        ["add", ..] => {
            return Err("add needs operations and a replica: add \"put x 2\" @R1".to_owned());
        }
        _ => return Err(usage_error(USAGES.last().expect("the list is not empty"))),
    };
    Ok(TimelineCommand::WhatIf(at, change, name))
}

fn replica(word: &str) -> Result<ReplicaId, String> {
    word.parse().map_err(|error: epaxos_protocol::id::ParseIdError| error.to_string())
}

fn operations(words: &[&str]) -> Result<Vec<Operation>, String> {
    words.iter().map(|word| operation(word)).collect()
}

fn operation(word: &str) -> Result<Operation, String> {
    let command = ScriptCommand::parse(word).map_err(|error| error.to_string())?;
    let proposal = command.as_ref().and_then(ScriptCommand::proposal);
    if let Some((_, Some(at))) = proposal {
        return Err(format!(
            "remove \"@{at}\"; change keeps the replica, and add needs it as the last word"
        ));
    }
    if let Some((ProposedOperation { request: Some(request), .. }, _)) = &proposal {
        return Err(format!("remove \"as={request}\"; the request gets a new name"));
    }
    let none = || format!("\"{word}\" is not an operation, such as \"put x 2\"");
    proposal.map(|(proposal, _)| proposal.operation).ok_or_else(none)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> TimelineCommand {
        let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
        parse(name, rest).expect("a command of this module").expect(line)
    }

    fn error(line: &str) -> String {
        let (name, rest) = line.split_once(' ').unwrap_or((line, ""));
        parse(name, rest).expect("a command of this module").expect_err(line)
    }

    #[test]
    fn arguments_are_parsed() {
        assert_eq!(parsed("goto #12"), TimelineCommand::GoTo(Destination::Step(12)));
        assert_eq!(parsed("goto 12"), TimelineCommand::GoTo(Destination::Step(12)));
        assert_eq!(
            parsed("goto slow"),
            TimelineCommand::GoTo(Destination::Bookmark("slow".to_owned()))
        );
        assert_eq!(parsed("branch"), TimelineCommand::Branch(None));
        let put = vec![Operation::put("x", "2")];
        assert_eq!(
            parsed("what-if #3 change \"put x 2\" as other"),
            TimelineCommand::WhatIf(
                Some(3),
                StepChange::Propose(put.clone()),
                Some("other".to_owned())
            )
        );
        assert_eq!(
            parsed("what-if add 'put x 2' @R1"),
            TimelineCommand::WhatIf(None, StepChange::Add(ReplicaId(1), put), None)
        );
        assert_eq!(
            parsed("what-if crash R2"),
            TimelineCommand::WhatIf(None, StepChange::Crash(Some(ReplicaId(2))), None)
        );
        assert!(parse("step", "").is_none());
    }

    #[test]
    fn errors_name_the_problem() {
        assert_eq!(error("goto"), "usage: goto #N|start|end|now|BOOKMARK");
        assert!(error("what-if explode").starts_with("usage: what-if"));
        assert!(error("what-if add 'put x 2'").contains("@R1"));
        assert!(error("what-if change nonsense").contains("nonsense"));
        assert!(error("what-if #many drop").contains("many"));
        for name in ["start", "now", "end", "12abc", "7", "'#3'"] {
            let error = error(&format!("bookmark {name}"));
            assert!(error.contains("another meaning in goto"), "{error}");
        }
        assert_eq!(parsed("bookmark slow"), TimelineCommand::Bookmark(Some("slow".to_owned())));
        assert!(error("what-if #0 change 'put x 1 @R3'").starts_with("remove \"@R3\""));
        assert!(error("what-if add 'put x 1 @R3' @R1").starts_with("remove \"@R3\""));
    }
}
