//! The actions of a simulated run. A run can be repeated, shortened and written as a script.

use std::fmt::{self, Write};

use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_observe::control::members::MemberChange;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::text::time::time_word;
use epaxos_protocol::replica::{ASK_AFTER, ReplyOn};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// An external action on the cluster. It has no effect if it is impossible, for example because an
/// earlier action was removed. `M` selects a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduledAction<M = MessageChoice> {
    /// A client proposes operations, which become one instance. A proposal with a request id may
    /// repeat an earlier one.
    Propose(ReplicaId, Vec<ProposedOperation>),
    /// Deliver a message. If the receiver is down, the message is lost.
    Deliver(M),
    /// Duplicate a message.
    Duplicate(M),
    /// Drop a message.
    Drop(M),
    /// Fire a replica's next timer, and set its clock forward to it.
    Wake(ReplicaId),
    /// Stop a replica. It keeps its durable state.
    Crash(ReplicaId),
    /// Restart a replica.
    Restart(ReplicaId),
    /// Tell a replica which others it cannot reach.
    Unreachable(ReplicaId, ReplicaSet),
    /// Destroy the disk of a replica.
    Wipe(ReplicaId),
    /// Ask a replica to change the members.
    Change(ReplicaId, MemberChange),
}

impl<M> ScheduledAction<M> {
    /// Returns the same action with another selector of its message. `None` if `select` finds none.
    pub(crate) fn with_selector<N>(
        self,
        select: impl FnOnce(M) -> Option<N>,
    ) -> Option<ScheduledAction<N>> {
        Some(match self {
            Self::Propose(id, proposals) => ScheduledAction::Propose(id, proposals),
            Self::Deliver(message) => ScheduledAction::Deliver(select(message)?),
            Self::Duplicate(message) => ScheduledAction::Duplicate(select(message)?),
            Self::Drop(message) => ScheduledAction::Drop(select(message)?),
            Self::Wipe(id) => ScheduledAction::Wipe(id),
            Self::Change(id, change) => ScheduledAction::Change(id, change),
            Self::Wake(id) => ScheduledAction::Wake(id),
            Self::Crash(id) => ScheduledAction::Crash(id),
            Self::Restart(id) => ScheduledAction::Restart(id),
            Self::Unreachable(id, peers) => ScheduledAction::Unreachable(id, peers),
        })
    }
}

/// Selects a message by its properties, so that it still selects the same message after other
/// actions were removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageChoice {
    /// The sender.
    pub from: ReplicaId,
    /// The receiver.
    pub to: ReplicaId,
    /// The kind of message.
    pub kind: MessageKind,
    /// The instance that the message is about.
    pub instance: InstanceId,
    /// The position among all such messages in flight. The oldest has position 0.
    pub nth: usize,
}

impl MessageChoice {
    /// Returns the selector of the message at `index` of the messages in flight.
    pub(crate) fn of<'a>(
        flights: impl Iterator<Item = &'a Envelope> + Clone,
        index: usize,
    ) -> Self {
        let envelope = flights.clone().nth(index).expect("the message is on its way");
        let mut selector = Self::oldest(envelope);
        selector.nth = flights.take(index).filter(|other| selector.matches(other)).count();
        selector
    }

    /// Returns the selector of the oldest message in flight that has the same properties.
    pub(crate) fn oldest(envelope: &Envelope) -> Self {
        Self {
            from: envelope.id.sender,
            to: envelope.to,
            kind: envelope.message.kind(),
            instance: envelope.message.instance(),
            nth: 0,
        }
    }

    /// Returns the index of the message among those in flight.
    pub(crate) fn find<'a>(&self, flights: impl Iterator<Item = &'a Envelope>) -> Option<usize> {
        let matching = flights.enumerate().filter(|(_, other)| self.matches(other));
        matching.map(|(index, _)| index).nth(self.nth)
    }

    /// Returns whether a message has these properties, at any position.
    fn matches(&self, envelope: &Envelope) -> bool {
        envelope.id.sender == self.from
            && envelope.to == self.to
            && envelope.message.instance() == self.instance
            && envelope.message.kind() == self.kind
    }
}

/// Writes a run as a script, which has the same effect on every cluster.
#[derive(Clone, Debug, Default)]
pub struct ScriptWriter {
    lines: Vec<String>,
    /// Whether the run has steps that a script cannot cause.
    has_gap: bool,
}

impl ScriptWriter {
    /// Creates an empty script.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a comment.
    pub fn remark(&mut self, remark: &str) {
        self.lines.extend(remark.lines().map(|line| format!("# {line}")));
    }

    /// Explains that steps of the run are missing here.
    pub(crate) fn gap(&mut self, remark: &str) {
        self.has_gap = true;
        self.remark(remark);
    }

    /// Whether the script repeats the whole run.
    pub(crate) fn is_whole(&self) -> bool {
        !self.has_gap
    }

    /// Adds a command.
    pub(crate) fn command(&mut self, command: impl fmt::Display) {
        self.lines.push(command.to_string());
    }

    /// Adds proposals to a replica, as one instance.
    pub(crate) fn propose(&mut self, at: ReplicaId, proposals: &[ProposedOperation]) {
        let words = |ProposedOperation { operation, request }: &ProposedOperation| match request {
            Some(request) => format!("{operation} as={request:#}"),
            None => operation.to_string(),
        };
        match proposals {
            [proposal] => self.command(format_args!("{} @{at}", words(proposal))),
            proposals => {
                let escaped = |proposal| words(proposal).replace('\\', "\\\\").replace('"', "\\\"");
                let quoted = proposals.iter().map(|proposal| format!("\"{}\"", escaped(proposal)));
                let quoted: Vec<_> = quoted.collect();
                self.command(format_args!("batch {} @{at}", quoted.join(" ")));
            }
        }
    }
}

impl fmt::Display for ScriptWriter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines.iter().try_for_each(|line| writeln!(f, "{line}"))
    }
}

/// Returns the command-line options that start a cluster with this configuration.
pub fn flags(config: &ClusterConfig) -> String {
    let mut flags = format!("--replicas {}", config.replicas());
    if !config.options.thrifty {
        flags.push_str(" --no-thrifty");
    }
    if config.options.quorum_order == QuorumOrder::Nearest {
        flags.push_str(" --quorum nearest");
    }
    if config.options.single_acceptor {
        flags.push_str(" --single-acceptor");
    }
    if *config.options.rules == Rules::UNSAFE_FORGETTING {
        flags.push_str(" --unsafe-forgetting");
    }
    if config.options.reply_on == ReplyOn::Commit {
        flags.push_str(" --reply-on commit");
    }
    match config.options.timeouts.recover {
        None => flags.push_str(" --recover-after never"),
        Some(after) => {
            write!(flags, " --recover-after {}ms", after.as_millis())
                .expect("writing to a string succeeds");
        }
    }
    match config.options.ask_after {
        None => flags.push_str(" --ask-after never"),
        Some(ASK_AFTER) => {}
        Some(after) => {
            write!(flags, " --ask-after {}", time_word(after))
                .expect("writing to a string succeeds");
        }
    }
    if let Some(limit) = config.options.hold_after {
        write!(flags, " --hold-after {limit}").expect("writing to a string succeeds");
    }
    if config.options.resumes_snapshots {
        flags.push_str(" --resume-snapshots");
    }
    let (retention, default) = (&config.options.retention, Retention::default());
    for (flag, value, default) in [
        ("gossip-every", retention.gossip_every, default.gossip_every),
        ("retain", retention.retain, default.retain),
        ("max-lag", retention.max_lag, default.max_lag),
        ("gossip-bytes", retention.gossip_bytes, default.gossip_bytes),
        ("retain-bytes", retention.retain_bytes, default.retain_bytes),
        ("max-lag-bytes", retention.max_lag_bytes, default.max_lag_bytes),
        ("fetch-after", retention.fetch_after, default.fetch_after),
    ] {
        if value != default {
            write!(flags, " --{flag} {value}").expect("writing to a string succeeds");
        }
    }
    for (threshold, value) in config.options.thresholds.lowered() {
        write!(flags, " --threshold {threshold}={value}").expect("writing to a string succeeds");
    }
    write!(flags, " --seed {}", config.options.seed).expect("writing to a string succeeds");
    flags
}
