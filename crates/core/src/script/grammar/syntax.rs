//! The arguments of each command, as clap reads them and as `help` explains them.

use std::time::Duration;

use clap::Subcommand;

use crate::script::command::StepCount;
use crate::script::load::{ConflictWord, LoadWord};
use crate::script::why::TypedQuestion;
use crate::script::words::{
    At, BatchWord, BurstOption, DupTarget, MessageTerm, PartitionWord, ReplaceWord, ScopeWord,
    delay, duration, percent,
};
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::links::Delay;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The commands whose arguments are keys and values. Clap only explains them, because any word may be such a text,
/// also `--` and `-h`.
#[derive(Subcommand)]
pub(super) enum TextSyntax {
    /// Set a key to a value
    Put {
        /// Key, any text
        key: String,
        /// Value, any text
        value: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<String>,
    },
    /// Read a key
    Get {
        /// Key
        key: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<String>,
    },
    /// Delete a key
    Del {
        /// Key
        key: String,
        /// Replica, such as @R3 [default: the current one]; name of the request, such as as=alice#7
        #[arg(value_name = "@R|as=CLIENT#N")]
        to: Vec<String>,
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
}

/// The arguments of each command. The doc comments are the texts of `help`.
#[derive(Subcommand)]
#[command(disable_help_subcommand = true)]
pub(super) enum Syntax {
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
        terms: Vec<String>,
    },
    /// Remove one breakpoint, or all
    Unbreak {
        /// Description of the breakpoint
        #[arg(value_name = "path=P|kind=K|from=R|to=R|key=K|instance=I|component>N|seq>N|WORD")]
        terms: Vec<String>,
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

fn burst_size(word: &str) -> Result<u32, &'static str> {
    let size = word.parse().ok().filter(|size| (1..=100_000).contains(size));
    size.ok_or("expected a number from 1 to 100000")
}
