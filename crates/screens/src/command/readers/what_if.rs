//! Reads the arguments of `what-if`: a change of one step, or of a condition of the run.

use crate::command::action::PastAction;
use crate::command::arguments::{ArgumentError, Arguments};
use crate::command::readers::{Read, operations, step};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::run_change::RunChange;
use epaxos_core::timeline::what_if::StepChange;

/// A replica belongs to the cluster at the changed step, so the branch checks it.
pub(crate) fn read(line: &mut Arguments) -> Read {
    let words = line.words()?;
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let (at, words) = match &words[..] {
        [first, rest @ ..] if first.starts_with('#') => (Some(step(&first[1..])?), rest),
        words => (None, words),
    };
    let (name, words) = match words {
        [rest @ .., "as", name] => (Some((*name).to_owned()), rest),
        words => (None, words),
    };
    Ok(match step_change(words)? {
        Some(change) => PastAction::WhatIf(at, change, name).into(),
        None => PastAction::Experiment(at.unwrap_or(0), run_change(words)?, name).into(),
    })
}

fn step_change(words: &[&str]) -> Result<Option<StepChange>, ArgumentError> {
    Ok(Some(match words {
        ["drop"] => StepChange::Drop,
        ["deliver"] => StepChange::Deliver,
        ["duplicate" | "dup"] => StepChange::Duplicate,
        ["delay"] => StepChange::Delay,
        ["swap"] => StepChange::Swap,
        ["crash"] => StepChange::Crash(None),
        ["crash", id] => StepChange::Crash(Some(id.parse()?)),
        ["change", words @ ..] if !words.is_empty() => StepChange::Propose(operations(words)?),
        ["add", words @ .., at] if !words.is_empty() && at.starts_with('@') => {
            let operations = operations(words)?;
            StepChange::Add(at[1..].parse()?, operations)
        }
        ["add", ..] => {
            return Err("add needs operations and a replica: add \"put x 2\" @R1"
                .to_owned()
                .into());
        }
        _ => return Ok(None),
    }))
}

fn run_change(words: &[&str]) -> Result<RunChange, ArgumentError> {
    match words {
        ["no" | "without", "the" | "a", trouble @ ..] | ["no" | "without", trouble @ ..] => {
            without(trouble)
        }
        [command, ..] if NETWORK_COMMANDS.contains(command) => network_change(&words.join(" ")),
        _ => Err(ArgumentError::Missing(
            "a condition such as loss 0, delay 10ms or no crash, \
             or one of drop, deliver, duplicate, delay, swap, crash, change and add",
        )),
    }
}

/// Reads the name of a trouble, as the dashboard has it.
fn without(trouble: &[&str]) -> Result<RunChange, ArgumentError> {
    Ok(match trouble {
        ["crash" | "crashes"] => RunChange::NoCrash(None),
        ["crash", id] | ["crash", "of", id] => RunChange::NoCrash(Some(id.parse()?)),
        ["partition" | "partitions" | "cut" | "cuts"] => RunChange::NoPartition,
        ["slow-link" | "slow-links"] | ["slow", "link" | "links"] => RunChange::NoSlowLink,
        ["hold" | "holds"] => RunChange::NoHold,
        ["conflict" | "conflicts"] => RunChange::NoConflict,
        ["loss" | "losses"] => network_change("loss 0")?,
        ["delay" | "delays"] => network_change("delay 0ms")?,
        ["dup" | "duplicates"] => network_change("dup 0")?,
        _ => {
            return Err(ArgumentError::Missing(
                "one of loss, slow-link, crash, partition, hold, conflict, delay and dup after no",
            ));
        }
    })
}

fn network_change(line: &str) -> Result<RunChange, ArgumentError> {
    match ScriptCommand::parse(line).map_err(|error| error.to_string())? {
        Some(ScriptCommand::Network(change)) => Ok(RunChange::Network(change)),
        _ => Err(format!("{line} changes no condition; try what-if loss 0").into()),
    }
}

const NETWORK_COMMANDS: [&str; 8] =
    ["loss", "delay", "dup", "heal", "cut", "partition", "topology", "seed"];
