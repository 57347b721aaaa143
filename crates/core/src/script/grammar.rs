//! The commands and their parser. The prompt, `run`, scenarios and lessons all use it.

pub(super) mod errors;
mod print;
#[cfg(test)]
mod tests;

use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;
use std::time::Duration;

use clap::{FromArgMatches, Subcommand};

use crate::control::cluster::ProposedOperation;
use crate::control::pending_input::PendingInput;
use crate::observe::links::Delay;
use crate::observe::slow_motion::SlowMotion;
use crate::script::load::{ConflictWord, LoadWord};
use crate::script::members::ReplaceWord;
use crate::script::operations;
use crate::script::topology;
use crate::script::watch::WatchRequest;
use crate::script::why::TypedQuestion;
use crate::script::words::command_name;
use crate::script::words::{
    At, BreakpointTerm, BurstOption, DupTarget, Duplication, MessageSelector, MessageTerm,
    PartitionWord, ProposalWord, Scope, ScopeWord, StepCount, delay, duration, link, percent,
};
use epaxos_protocol::command::Operation;
use epaxos_protocol::id::{InstanceId, ReplicaId};

/// A command of the script language. The doc comments are the texts of `help`.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
#[command(disable_help_subcommand = true)]
pub enum ScriptCommand {
    /// Set a key to a value
    Put {
        /// Key, any text
        #[arg(allow_hyphen_values = true)]
        key: String,
        /// Value, any text
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<ProposalWord>,
    },
    /// Read a key
    Get {
        /// Key
        #[arg(allow_hyphen_values = true)]
        key: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<ProposalWord>,
    },
    /// Delete a key
    Del {
        /// Key
        #[arg(allow_hyphen_values = true)]
        key: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<ProposalWord>,
    },
    /// Change a key only if it has the expected value
    #[command(override_usage = "cas <KEY> <EXPECTED> <NEW> [@R|as=CLIENT#N]...")]
    Cas {
        /// KEY EXPECTED NEW; --absent KEY NEW creates a key; --delete KEY EXPECTED deletes one
        words: Vec<String>,
    },
    /// Compare keys, and execute one of two branches at once
    #[command(
        override_usage = "txn [if CONDITIONS then] OPERATIONS [else OPERATIONS] [@R|as=CLIENT#N]..."
    )]
    Txn {
        /// Conditions: KEY = VALUE, KEY != VALUE, KEY absent, KEY exists; operations: put, get, del; join several with and
        words: Vec<String>,
    },
    /// Read the keys with a prefix
    #[command(override_usage = "list [PREFIX [after KEY] [limit N]] [@R|as=CLIENT#N]...")]
    List {
        /// Prefix [default: all keys]; last key of the previous page; most keys, 1 to 1000 [default: 1000]
        words: Vec<String>,
    },
    /// Print the keys with a prefix, and from now on their changes
    #[command(override_usage = "watch [PREFIX|off] [@R]")]
    Watch {
        /// Prefix, or off to end the watch; replica, such as @R3 [default: the current one]
        words: Vec<String>,
    },
    /// Propose several operations as one instance
    Batch {
        /// Operations, each in quotation marks; replica, such as @R3 [default: the current one]
        #[arg(required = true, value_name = "OPERATION|@R")]
        parts: Vec<BatchWord>,
    },
    /// Propose many writes at once, spread over all replicas
    Burst {
        /// Number of writes, 1 to 100000
        #[arg(value_parser = burst_size)]
        count: u32,
        /// Number of keys [default: 10]; percentage of the writes to one shared key [default: 0]
        #[arg(value_name = "keys=K|conflict=P")]
        options: Vec<BurstOption>,
    },
    /// Propose commands at random times until load off, or describe the load
    Load {
        /// Commands per second, from 0.01/s to 1000/s; off stops the load
        #[arg(value_name = "RATE|off", allow_hyphen_values = true)]
        rate: Option<LoadWord>,
        /// Percentage of the commands on one shared key [default: 0]
        #[arg(value_name = "conflict=P")]
        conflict: Option<ConflictWord>,
    },
    /// Run in slow motion: every message takes a visible time, and all timers stretch with it
    Slow {
        /// Time of a message, from 1ms to 10s; off returns to full speed [default: 400ms]
        #[arg(value_name = "DURATION|off")]
        duration: Option<SlowMotion>,
    },
    /// Hold every message and stop the replicas' clocks
    Pause,
    /// Resume messages and clocks; messages held by a rule stay held
    Run,
    /// Deliver the oldest held messages, one after another
    Step {
        /// Number of messages, or all [default: 1]
        #[arg(default_value = "1")]
        count: StepCount,
    },
    /// Deliver every message that is held now, but no later ones
    Round,
    /// Pause when an event matches a description, or list the breakpoints
    Break {
        /// Terms; an event must match all of them
        #[arg(value_name = "path=P|kind=K|from=R|to=R|key=K|instance=I|component>N|seq>N|WORD")]
        terms: Vec<BreakpointTerm>,
    },
    /// Remove one breakpoint, or all
    Unbreak {
        /// Description of the breakpoint
        #[arg(value_name = "path=P|kind=K|from=R|to=R|key=K|instance=I|component>N|seq>N|WORD")]
        terms: Vec<BreakpointTerm>,
    },
    /// Show the effect of a message or of a replica's next timer in advance
    Preview {
        /// Message, such as R0-5, or replica, such as R3
        #[arg(value_name = "MESSAGE|REPLICA")]
        next: PendingInput,
    },
    /// Deliver held messages
    Deliver {
        /// Message, such as R0-5, or description of messages, such as kind=Accept to=R1
        #[arg(required = true, value_name = "ID|kind=K|from=R|to=R|instance=I")]
        which: Vec<MessageTerm>,
    },
    /// Discard held messages
    Drop {
        /// Message, such as R0-5, or description of messages, such as kind=Accept to=R1
        #[arg(required = true, value_name = "ID|kind=K|from=R|to=R|instance=I")]
        which: Vec<MessageTerm>,
    },
    /// Duplicate held messages, or a percentage of all future messages
    Dup {
        /// Message, such as R0-5, or description; percentage of future messages, 0 for none
        #[arg(value_name = "MESSAGE|PERCENT")]
        first: DupTarget,
        /// Further terms of the description; link for the percentage [default: all links]
        #[arg(value_name = "MORE|FROM TO")]
        rest: Vec<ScopeWord>,
    },
    /// Hold matching messages at their receivers, or all messages
    Hold {
        /// Description of messages
        #[arg(value_name = "kind=K|from=R|to=R|instance=I")]
        which: Vec<MessageTerm>,
    },
    /// Remove one rule of hold, or all
    Release {
        /// Description of the rule
        #[arg(value_name = "kind=K|from=R|to=R|instance=I")]
        which: Vec<MessageTerm>,
    },
    /// Fire the next timer of a replica now
    Wake {
        /// Replica
        replica: ReplicaId,
    },
    /// Set a replica's clock forward; wake then fires the timers that are due
    Clock {
        /// Replica
        replica: ReplicaId,
        /// Time since the start of the run, such as 350ms; no effect if the clock is past it
        #[arg(value_parser = duration)]
        time: Duration,
    },
    /// Cut all links between sides, such as: partition R0 R1 / R2 R3 R4
    Partition {
        /// Replicas of each side, with / between sides; all others form one more side
        #[arg(required = true, value_name = "R|/")]
        groups: Vec<PartitionWord>,
    },
    /// Cut a link in one direction
    Cut {
        /// Sender
        from: ReplicaId,
        /// Receiver
        to: ReplicaId,
    },
    /// Restore a cut link, without other faults
    Uncut {
        /// Sender
        from: ReplicaId,
        /// Receiver
        to: ReplicaId,
    },
    /// Remove cuts, loss, duplication and delay from one link, or from all
    Heal {
        /// Sender of the link [default: all links]
        #[arg(requires = "to")]
        from: Option<ReplicaId>,
        /// Receiver of the link
        to: Option<ReplicaId>,
    },
    /// Lose a percentage of the messages on one link, or on all
    Loss {
        /// Percentage of messages, 0 for none
        #[arg(value_parser = percent)]
        percent: u32,
        /// Sender of the link [default: all links]
        #[arg(requires = "to")]
        from: Option<ReplicaId>,
        /// Receiver of the link
        to: Option<ReplicaId>,
    },
    /// Delay all messages, those on one link, or matching ones
    Delay {
        /// Time, such as 20ms, or range, such as 5ms..40ms; 0ms removes the delay
        #[arg(value_parser = delay, value_name = "TIME|A..B")]
        delay: Delay,
        /// Link, such as R0 R3, or description of messages [default: all messages]
        #[arg(value_name = "FROM TO|kind=K|from=R|to=R|instance=I")]
        on: Vec<ScopeWord>,
    },
    /// Place the replicas at distant sites, or print the sites with their latencies
    Topology {
        /// Name, such as revisited-5; none; or the round-trip time of each pair, such as VA-CA=64ms
        #[arg(value_name = "NAME|none|A-B=TIME|jitter=TIME")]
        sites: Vec<String>,
    },
    /// Set the random seed for loss, dup, delay and load
    Seed {
        /// Seed, any number
        seed: u64,
    },
    /// Stop a replica; it keeps only its durable state
    Crash {
        /// Replica
        replica: ReplicaId,
    },
    /// Restart a crashed replica from its durable state
    Restart {
        /// Replica
        replica: ReplicaId,
    },
    /// Destroy the disk of a replica; it starts empty, and takes no part
    Wipe {
        /// Replica
        replica: ReplicaId,
    },
    /// Change the members: let empty replicas take over IDs
    Replace {
        /// Replicas, which lose their disks unless they are empty; receiver of the request, such as @R1
        #[arg(required = true, value_name = "REPLICA|@R")]
        words: Vec<ReplaceWord>,
    },
    /// Change the members: add replicas, or remove the last ones
    Resize {
        /// Number of replicas: 3, 5, 7 or 9
        size: usize,
        /// Receiver of the request, such as @R1 [default: the first member that is up]
        #[arg(value_name = "@R")]
        at: Option<At>,
    },
    /// Make a replica ask others for missed decisions
    Reconnect {
        /// Replica
        replica: ReplicaId,
        /// Replicas to ask [default: all others]
        from: Vec<ReplicaId>,
    },
    /// Tell a replica which others it cannot reach
    Unreachable {
        /// Replica
        replica: ReplicaId,
        /// Unreachable replicas [default: none]
        peers: Vec<ReplicaId>,
    },
    /// Wait until all messages are delivered or held, and print the answers
    Settle,
    /// Fail if a proposal has no answer yet
    Answered,
    /// Let time pass
    Sleep {
        /// Time, such as 200ms or 1s
        #[arg(value_parser = duration)]
        duration: Duration,
    },
    /// Print the state of all replicas, or of one instance at each replica
    Status {
        /// Instance, such as R0.1
        instance: Option<InstanceId>,
    },
    /// Print the execution order at each replica, with components in parentheses
    Order,
    /// Explain a part of the run from the log
    Why(TypedQuestion),
    /// List the commands, or explain one
    Help {
        /// Command
        command: Option<String>,
    },
}

/// An invalid line, with the reason as one sentence.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(pub(super) String);

/// The syntax of all commands. To build or copy it takes much longer than to parse a line.
static GRAMMAR: LazyLock<clap::Command> =
    LazyLock::new(|| ScriptCommand::augment_subcommands(empty_parser()));

/// Returns a clap parser for the words of a line, without any command.
fn empty_parser() -> clap::Command {
    clap::Command::new("script")
        .multicall(true)
        .subcommand_required(true)
        .disable_help_subcommand(true)
        .disable_help_flag(true)
}

/// Returns the syntax of one command.
fn syntax(name: &str) -> Option<clap::Command> {
    GRAMMAR.find_subcommand(name).cloned()
}

impl ScriptCommand {
    /// Parses a command from its words.
    pub fn from_words(
        words: impl IntoIterator<Item = String>,
    ) -> Result<ScriptCommand, ParseError> {
        let mut words = words.into_iter();
        let name = words.next().map(|name| command_name(&name));
        // These have grammars of their own, in which `--` and `-x` are texts.
        match name.as_deref() {
            Some("cas") => return Self::Cas { words: words.collect() }.checked(),
            Some("txn") => return Self::Txn { words: words.collect() }.checked(),
            Some("list") => return Self::List { words: words.collect() }.checked(),
            Some("watch") => return Self::Watch { words: words.collect() }.checked(),
            _ => {}
        }
        let name = name.unwrap_or_default();
        let Some(command) = GRAMMAR.find_subcommand(&name) else {
            return Err(ParseError(format!("unknown command '{}'", name.escape_debug())));
        };
        empty_parser()
            .subcommand(command.clone())
            .try_get_matches_from(std::iter::once(name).chain(words))
            .and_then(|mut matches| Self::from_arg_matches_mut(&mut matches))
            .map_err(|error| ParseError(errors::sentence(command, &error)))?
            .checked()
    }

    /// Checks conditions that involve several arguments.
    fn checked(self) -> Result<ScriptCommand, ParseError> {
        let terms = match &self {
            Self::Hold { which } | Self::Release { which } => {
                let is_id = |term: &&MessageTerm| matches!(term, MessageTerm::Id(_));
                if let Some(MessageTerm::Id(id)) = which.iter().find(is_id) {
                    let advice = "describe future messages, such as kind=Commit";
                    return Err(ParseError(format!("{id} names one message; {advice}")));
                }
                which
            }
            Self::Deliver { which } | Self::Drop { which } => which,
            Self::Dup { first, rest } => {
                Duplication::from_words(*first, rest).map_err(ParseError)?;
                return Ok(self);
            }
            Self::Why(question) => {
                question.question().map_err(ParseError)?;
                return Ok(self);
            }
            Self::Topology { sites } if !sites.is_empty() => {
                return topology::from_words(sites).map(|_| self).map_err(ParseError);
            }
            Self::Load { rate: Some(LoadWord::Off), conflict: Some(_) } => {
                return Err(ParseError("load off takes no further argument".to_owned()));
            }
            Self::Delay { on, .. } => {
                return Scope::from_words(on).map(|_| self).map_err(ParseError);
            }
            Self::Cut { from, to } | Self::Uncut { from, to } => {
                link(Some(*from), Some(*to)).map_err(ParseError)?;
                return Ok(self);
            }
            Self::Loss { from, to, .. } | Self::Heal { from, to } => {
                link(*from, *to).map_err(ParseError)?;
                return Ok(self);
            }
            Self::Reconnect { replica, from } | Self::Unreachable { replica, peers: from } => {
                if from.contains(replica) {
                    return Err(ParseError(format!("{replica} has no link to itself")));
                }
                return Ok(self);
            }
            Self::Put { to, .. } | Self::Get { to, .. } | Self::Del { to, .. } => {
                return operations::check_options(to).map(|()| self).map_err(ParseError);
            }
            Self::Cas { .. } | Self::Txn { .. } | Self::List { .. } => {
                return self.own_operation().transpose().map(|_| self).map_err(ParseError);
            }
            Self::Watch { words } => {
                return WatchRequest::parse(words).map(|_| self).map_err(ParseError);
            }
            Self::Batch { parts } => {
                let ats = parts.iter().filter(|part| matches!(part, BatchWord::At(_))).count();
                return match parts.len() - ats {
                    0 => Err(ParseError("a batch needs at least one operation".to_owned())),
                    _ if ats > 1 => Err(ParseError("a batch goes to one replica only".to_owned())),
                    _ => Ok(self),
                };
            }
            _ => return Ok(self),
        };
        MessageSelector::from_terms(terms).map_err(ParseError)?;
        Ok(self)
    }

    /// Returns whether the command only prints, and cannot change the cluster.
    pub fn is_read_only(&self) -> bool {
        matches!(
            self,
            Self::Status { .. }
                | Self::Order
                | Self::Watch { .. }
                | Self::Load { rate: None, .. }
                | Self::Help { .. }
                | Self::Why(_)
                | Self::Preview { .. }
        ) || matches!(self, Self::Topology { sites } if sites.is_empty())
    }

    /// Returns the proposed operation and its replica, for a command that proposes one operation.
    pub fn proposal(&self) -> Option<(ProposedOperation, Option<ReplicaId>)> {
        let (operation, to) = match self {
            Self::Put { key, value, to } => (Operation::put(key, value), to.clone()),
            Self::Get { key, to } => (Operation::get(key), to.clone()),
            Self::Del { key, to } => (Operation::delete(key), to.clone()),
            _ => self.own_operation()?.ok()?,
        };
        let request = to.iter().find_map(ProposalWord::request).cloned();
        Some((ProposedOperation { operation, request }, to.iter().find_map(ProposalWord::replica)))
    }

    /// Parses the words of a `cas`, `txn` or `list`.
    fn own_operation(&self) -> Option<Result<(Operation, Vec<ProposalWord>), String>> {
        let (name, words) = match self {
            Self::Cas { words } => ("cas", words),
            Self::Txn { words } => ("txn", words),
            Self::List { words } => ("list", words),
            _ => return None,
        };
        Some(operations::parse(name, words).map_err(|error| errors::with_example(&error, name)))
    }

    /// Returns the command that proposes an operation to the current replica.
    pub(super) fn proposing(proposal: &ProposedOperation) -> ScriptCommand {
        let ProposedOperation { operation, request } = proposal;
        let key = operation.key().to_string();
        let to: Vec<_> = request.iter().cloned().map(ProposalWord::As).collect();
        match operation {
            Operation::Put(_, value) => {
                let value = String::from_utf8_lossy(value).into_owned();
                Self::Put { key, value, to }
            }
            Operation::Get(_) => Self::Get { key, to },
            Operation::Delete(_) => Self::Del { key, to },
            Operation::Transaction(_) | Operation::List(_) | Operation::Sweep(_) => {
                let words = operation.words();
                let rest = words[1..].iter().map(|word| String::from_utf8_lossy(word).into_owned());
                let words_after = rest.chain(to.iter().map(ToString::to_string)).collect();
                match &*words[0] {
                    b"cas" => Self::Cas { words: words_after },
                    b"txn" => Self::Txn { words: words_after },
                    _ => Self::List { words: words_after },
                }
            }
        }
    }

    /// Returns the names of all commands, each with its description.
    pub fn list() -> Vec<(String, String)> {
        GRAMMAR
            .get_subcommands()
            .map(|command| (command.get_name().to_owned(), about(command)))
            .collect()
    }

    /// Returns a valid line for the command with this name, if it takes arguments.
    pub fn example(name: &str) -> Option<&'static str> {
        errors::example(name)
    }

    /// Returns the syntax of a command and an explanation of its arguments, or `None` for an
    /// unknown command.
    pub fn explain(name: &str) -> Option<Vec<String>> {
        let command = &mut syntax(&command_name(name))?;
        let mut lines = vec![format!("{}: {}", usage(command), about(command))];
        let own =
            |argument: &&clap::Arg| !["help", "version"].contains(&argument.get_id().as_str());
        for argument in command.get_arguments().filter(own) {
            let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
            lines.push(format!("  {}: {help}", argument.get_id().as_str().to_uppercase()));
        }
        Some(lines)
    }
}

fn burst_size(word: &str) -> Result<u32, &'static str> {
    let size = word.parse().ok().filter(|size| (1..=100_000).contains(size));
    size.ok_or("expected a number from 1 to 100000")
}

fn about(command: &clap::Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

/// Returns the syntax of a command, without clap's heading.
fn usage(command: &mut clap::Command) -> String {
    let usage = command.render_usage().to_string();
    usage.trim_start_matches("Usage: ").trim().to_owned()
}

/// An argument of `batch`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BatchWord {
    /// An operation.
    Operation(ProposedOperation),
    /// The replica that receives the proposal.
    At(At),
}

impl FromStr for BatchWord {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.starts_with('@') || text.starts_with("at=") {
            return text.parse().map(Self::At);
        }
        let command = ScriptCommand::parse(text).map_err(|error| error.to_string())?;
        match command.as_ref().and_then(ScriptCommand::proposal) {
            Some((proposal, None)) => Ok(Self::Operation(proposal)),
            _ => Err("expected a put, get or del in quotation marks, without a replica".to_owned()),
        }
    }
}

impl fmt::Display for BatchWord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Operation(proposal) => ScriptCommand::proposing(proposal).fmt(f),
            Self::At(At(replica)) => write!(f, "@{replica}"),
        }
    }
}
