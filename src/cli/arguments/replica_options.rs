//! The options of a replica, which all commands with a cluster share. `docs/reference/options.md` lists the hidden ones.

use std::num::NonZeroU64;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::PathBufValueParser;
use clap::{Args, ValueEnum, ValueHint};

use crate::cli::arguments::known_values::KnownValues;
use crate::cli::arguments::size::Size;
use epaxos_core::script::topology;
use epaxos_protocol::replica::{HOLD_AFTER_MAX, ReplyOn};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::state::retention::{
    FETCH_AFTER, GOSSIP_BYTES, GOSSIP_EVERY, MAX_LAG, MAX_LAG_BYTES, RETAIN, RETAIN_BYTES,
};
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::{ParseIdError, ReplicaId};

/// The options of a replica.
#[derive(Clone, Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "each one is a switch")]
pub(crate) struct Behaviour {
    /// Send each request to all replicas, not only to as many as a quorum needs
    #[arg(long, help_heading = "Cluster")]
    pub no_thrifty: bool,
    /// Choose the peers that a leader asks first [default: ring; nearest with --topology, except in scripts]
    #[arg(long, value_name = "ring|nearest", value_parser = KnownValues::new(parse_quorum, ["ring", "nearest"]), hide_possible_values = true, help_heading = "Cluster")]
    pub quorum: Option<QuorumOrder>,
    /// Commit conflicting commands in one round trip; for three replicas in memory
    #[arg(long, conflicts_with_all = ["data", "no_thrifty"], hide = true)]
    pub single_acceptor: bool,
    /// Combine waiting proposals into batches [default for clients; not for typed commands and scripts]
    #[arg(long, overrides_with = "no_batch", help_heading = "Cluster")]
    pub batch: bool,
    /// Give each proposal its own instance, unless it was deferred
    #[arg(long, help_heading = "Cluster")]
    pub no_batch: bool,
    /// Defer new commands for a key while COUNT of the leader's instances for it wait in a conflict [default: 12 for replica and bench, else never]
    #[arg(long, value_name = "COUNT|never", value_parser = KnownValues::new(parse_hold_after, ["never"]), hide_possible_values = true, hide = true)]
    pub hold_after: Option<HoldAfter>,
    /// Choose when clients receive their answer
    #[arg(long, value_name = "WHEN", value_enum, default_value_t = ReplyOnArgument::Execute, help_heading = "Cluster")]
    pub reply_on: ReplyOnArgument,
    /// Recover an instance of another replica if it is undecided after TIME, at least 600ms
    #[arg(long, value_name = "TIME|never", value_parser = KnownValues::new(parse_timeout, ["never"]), hide_possible_values = true, default_value = "3s", help_heading = "Cluster")]
    pub recover_after: Timeout,
    /// Ask a peer for a decision that has blocked the execution for TIME, at least 300ms
    #[arg(long, value_name = "TIME|never", value_parser = KnownValues::new(parse_timeout, ["never"]), hide_possible_values = true, default_value = "300ms", hide = true)]
    pub ask_after: Timeout,
    /// Set the random seed for recovery timeouts and simulated message loss
    #[arg(long, value_name = "S", default_value_t = 0, help_heading = "Cluster")]
    pub seed: u64,
    /// Place the replicas at distant sites: revisited-5, sosp-5, sosp-3, fantoch-aws-5, or a file
    #[arg(long, value_name = "NAME|FILE", value_parser = KnownValues::new(PathBufValueParser::new(), topology::NAMES), hide_possible_values = true, value_hint = ValueHint::AnyPath, help_heading = "Network")]
    pub topology: Option<PathBuf>,
    /// Take only these sites of --topology, for R0, R1 and so on
    #[arg(
        long,
        value_name = "NAME,...",
        value_delimiter = ',',
        requires = "topology",
        help_heading = "Network"
    )]
    pub sites: Vec<String>,
    /// Delay every Commit by TIME, such as 10s, so that conflicts are easy to produce
    #[arg(long, value_name = "TIME", value_parser = humantime::parse_duration, help_heading = "Network")]
    pub commit_delay: Option<Duration>,
    /// Retain the last COUNT commands of each leader, if every replica has executed them
    #[arg(long, value_name = "COUNT", default_value_t = RETAIN, help_heading = "Log retention")]
    pub retain: u64,
    /// Retain at most SIZE of executed commands of each leader, such as 4MiB
    #[arg(long, value_name = "SIZE", default_value_t = Size(RETAIN_BYTES), hide = true)]
    pub retain_bytes: Size,
    /// Retain at most COUNT commands for a lagging replica, then truncate without it
    #[arg(long, value_name = "COUNT", default_value_t = MAX_LAG, help_heading = "Log retention")]
    pub max_lag: u64,
    /// Retain at most SIZE of commands for a lagging replica, then truncate without it
    #[arg(long, value_name = "SIZE", default_value_t = Size(MAX_LAG_BYTES), hide = true)]
    pub max_lag_bytes: Size,
    /// Report the execution progress to the other replicas after every COUNT commands
    #[arg(long, value_name = "COUNT", default_value_t = GOSSIP_EVERY, value_parser = clap::value_parser!(u64).range(1..), hide = true)]
    pub gossip_every: u64,
    /// Report the execution progress also after every SIZE of commands
    #[arg(long, value_name = "SIZE", default_value_t = Size(GOSSIP_BYTES), hide = true)]
    pub gossip_bytes: Size,
    /// Fetch missed decisions when at least COUNT are missing
    #[arg(long, value_name = "COUNT", default_value_t = FETCH_AFTER, value_parser = clap::value_parser!(u64).range(1..), hide = true)]
    pub fetch_after: u64,
    /// Let the transfer of a snapshot outlast late parts, and the writes during it [default for replica]
    #[arg(long, hide = true)]
    pub resume_snapshots: bool,
    /// Lower a built-in threshold, such as fetch-size=2, as the scripts of 'sim' require; for replicas in memory
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_threshold, conflicts_with = "data", hide = true)]
    pub threshold: Vec<(String, u64)>,
    /// Let replicas forget conflicts without a fence, which can decide an instance twice; for replicas in memory
    #[arg(long, conflicts_with = "data", hide = true)]
    pub unsafe_forgetting: bool,
    /// Make a replica panic once, when a command names this key, such as R2=boom
    #[arg(long, value_name = "R=KEY", value_parser = parse_panic_at, hide = true)]
    pub panic_at: Option<(ReplicaId, Key)>,
}

/// The value of `--hold-after`. `None` stands for `never`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HoldAfter(Option<NonZeroU64>);

impl Behaviour {
    /// Returns the limit of `--hold-after`, or else `default`.
    pub(crate) fn hold_after(&self, default: Option<NonZeroU64>) -> Option<NonZeroU64> {
        self.hold_after.map_or(default, |HoldAfter(limit)| limit)
    }
}

fn parse_hold_after(text: &str) -> Result<HoldAfter, String> {
    let limit = text.parse().ok().filter(|limit: &NonZeroU64| limit.get() <= HOLD_AFTER_MAX);
    let expected = || format!("expected a number from 1 to {HOLD_AFTER_MAX}, or never");
    (limit.is_some() || text == "never").then_some(HoldAfter(limit)).ok_or_else(expected)
}

fn parse_quorum(text: &str) -> Result<QuorumOrder, String> {
    text.parse().map_err(|_| "expected ring or nearest".to_owned())
}

fn parse_threshold(text: &str) -> Result<(String, u64), String> {
    let parts = text.split_once('=').and_then(|(name, value)| Some((name, value.parse().ok()?)));
    let (name, value) = parts.ok_or("expected a name and a number, such as fetch-size=2")?;
    Ok((name.to_owned(), value))
}

fn parse_panic_at(text: &str) -> Result<(ReplicaId, Key), String> {
    let (replica, key) =
        text.split_once('=').ok_or("expected a replica and a key, such as R2=boom")?;
    let replica = replica.parse().map_err(|error: ParseIdError| error.to_string())?;
    Ok((replica, key.into()))
}

/// The time after which a replica acts, unless it never does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timeout(pub Option<Duration>);

fn parse_timeout(text: &str) -> Result<Timeout, String> {
    match text {
        "never" => Ok(Timeout(None)),
        text => humantime::parse_duration(text)
            .map(|time| Timeout(Some(time)))
            .map_err(|error| format!("{error}; expected a time, such as 3s, or never")),
    }
}

/// The moment at which clients receive their answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum ReplyOnArgument {
    /// After the execution of the command
    Execute,
    /// Writes after their commit; conflicting commands are then not linearizable
    Commit,
}

impl ReplyOnArgument {
    /// Returns the value as typed on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Execute => "execute",
            Self::Commit => "commit",
        }
    }
}

impl From<ReplyOnArgument> for ReplyOn {
    fn from(argument: ReplyOnArgument) -> Self {
        match argument {
            ReplyOnArgument::Execute => Self::Execute,
            ReplyOnArgument::Commit => Self::Commit,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Command;

    use super::*;

    #[test]
    fn the_reference_lists_each_hidden_option_with_its_default() {
        let page = include_str!("../../../docs/reference/options.md");
        let options = Behaviour::augment_args(Command::new("replica"));
        // `--panic-at` only serves the tests.
        let hidden =
            options.get_arguments().filter(|it| it.is_hide_set() && it.get_id() != "panic_at");
        for option in hidden {
            let name = format!("| `--{}", option.get_long().unwrap());
            let row = page.lines().find(|row| row.starts_with(&name)).expect(&name);
            for default in option.get_default_values() {
                assert!(row.contains(&format!("| {} |", default.display())), "{row}: {default:?}");
            }
        }
    }
}
