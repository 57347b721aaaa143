//! The facts that the checker uses: the parts of a run that the properties refer to.

use std::sync::Arc;

use epaxos_observe::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::{ChangeEvent, CommandResult, Event, Reply};
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Command, Outcome, Payload};
use epaxos_protocol::terms::epoch::Incarnation;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase, Proposal};
use epaxos_protocol::terms::message::Message;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// An action or event of one replica, taken from a step or from a line of a trace. A step is one
/// input to a replica, with its effects.
#[derive(Clone, Copy, Debug)]
pub enum Fact<'a> {
    /// The replica crashed and lost everything but its durable state.
    Crashed,
    /// The replica restarted.
    Restarted,
    /// The replica lost its disk, or is new, and has this incarnation.
    Wiped(Incarnation),
    /// The replica took a step in a change of the members.
    Changed(&'a ChangeEvent),
    /// The replica, as command leader, created an instance for commands of clients.
    Proposed {
        /// The instance.
        instance: InstanceId,
        /// The commands.
        commands: &'a Arc<[Command]>,
        /// Whether the instance repeats the commands of one that became a no-op.
        reproposed: bool,
    },
    /// The replica joined a ballot, its own or that of another replica.
    Joined {
        /// The instance.
        instance: InstanceId,
        /// The ballot.
        ballot: Ballot,
    },
    /// The replica recorded a new state of an instance.
    Recorded(Record<'a>),
    /// The replica sent its proposal to others in a PreAccept.
    SentPreAccept {
        /// The instance.
        instance: InstanceId,
        /// The commands.
        payload: &'a Payload,
        /// The leader's attributes (`seq` and dependencies).
        attributes: &'a Attributes,
    },
    /// The replica passed on the leader's initial proposal: in a Validate, if it recovers the
    /// instance, or in its RecoverReply.
    ReportedProposal {
        /// The instance.
        instance: InstanceId,
        /// The leader's proposal.
        proposal: &'a Proposal,
    },
    /// The replica asked others for their vote in an Accept.
    SentAccept {
        /// The instance.
        instance: InstanceId,
        /// The ballot.
        ballot: Ballot,
        /// The proposed commands.
        payload: &'a Payload,
        /// The proposed attributes.
        attributes: &'a Attributes,
    },
    /// The replica executed an instance.
    Executed {
        /// The instance.
        instance: InstanceId,
        /// The commands.
        payload: &'a Payload,
        /// The result of each command.
        results: &'a [CommandResult],
        /// Whether the instance is the last one of its component.
        last_in_component: bool,
    },
    /// The trace is incomplete: it ends during the last step of the replica or just after it.
    TraceCutOff,
    /// The replica reported to another one how far it has executed. From its first such report on,
    /// its store survives crashes: the others may now truncate the log, so the log can no longer
    /// rebuild the store.
    ReportedExecuted,
    /// The replica sent the first part of a snapshot. This is a progress report, too.
    SentSnapshot {
        /// The number of instances that the replica had executed at the time of the snapshot.
        number: u64,
    },
    /// The replica replaced its store and its executed instances by a snapshot.
    Installed {
        /// The replica that sent the snapshot.
        from: ReplicaId,
        /// The number of the snapshot.
        number: u64,
    },
    /// The replica truncated the beginning of each row.
    Truncated {
        /// The last truncated slot of each row.
        up_to: &'a Dependencies,
        /// The lagging replicas, which have not executed all of it.
        lagging: ReplicaSet,
    },
    /// The replica answered a client.
    Replied {
        /// The command.
        command: &'a Command,
        /// The answer.
        outcome: &'a Outcome,
    },
}

/// The new state of an instance at a replica.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    /// The instance.
    pub instance: InstanceId,
    /// Its phase.
    pub phase: Phase,
    /// The ballot that the replica has joined.
    pub ballot: Ballot,
    /// The commands.
    pub payload: &'a Payload,
    /// The attributes.
    pub attributes: &'a Attributes,
    /// The path (fast, slow or recovery) on which the instance was committed, if it was.
    pub path: Option<Path>,
}

impl<'a> Fact<'a> {
    /// Returns the instance if the fact concerns its decision, and `None` for all other facts.
    pub(crate) fn consensus_instance(&self) -> Option<InstanceId> {
        match self {
            Fact::Proposed { instance, .. }
            | Fact::Joined { instance, .. }
            | Fact::SentPreAccept { instance, .. }
            | Fact::ReportedProposal { instance, .. }
            | Fact::SentAccept { instance, .. } => Some(*instance),
            Fact::Recorded(record) => Some(record.instance),
            Fact::Crashed
            | Fact::Restarted
            | Fact::Wiped(_)
            | Fact::Changed(_)
            | Fact::Executed { .. }
            | Fact::TraceCutOff
            | Fact::ReportedExecuted
            | Fact::SentSnapshot { .. }
            | Fact::Installed { .. }
            | Fact::Truncated { .. }
            | Fact::Replied { .. } => None,
        }
    }

    /// Returns the facts of a step, in order.
    pub fn of(step: &'a Step) -> impl Iterator<Item = Fact<'a>> {
        let input = match step.input {
            StepInput::Crash | StepInput::Panic(_) => Some(Fact::Crashed),
            StepInput::Restart => Some(Fact::Restarted),
            StepInput::Wipe(incarnation) => Some(Fact::Wiped(incarnation)),
            _ => None,
        };
        input.into_iter().chain(step.effects.iter().filter_map(Fact::of_effect))
    }

    fn of_effect(effect: &'a Effect) -> Option<Fact<'a>> {
        match effect {
            Effect::Send(envelope) => Fact::of_message(&envelope.message),
            Effect::Reply(reply) => Some(Fact::of_reply(reply)),
            Effect::Event(event) => Fact::of_event(event),
        }
    }

    /// Returns the fact that a replica has given this answer.
    fn of_reply(reply: &'a Reply) -> Fact<'a> {
        Fact::Replied { command: &reply.command, outcome: &reply.outcome }
    }

    /// Returns the fact that a sent message reveals, if any.
    #[inline]
    fn of_message(message: &'a Message) -> Option<Fact<'a>> {
        match message {
            Message::PreAccept(message) => Some(Fact::SentPreAccept {
                instance: message.instance,
                payload: &message.payload,
                attributes: &message.attributes,
            }),
            Message::Accept(message) => Some(Fact::SentAccept {
                instance: message.instance,
                ballot: message.ballot,
                payload: &message.payload,
                attributes: &message.attributes,
            }),
            Message::Validate(message) => {
                let (instance, proposal) = (message.instance, &message.proposal);
                Some(Fact::ReportedProposal { instance, proposal })
            }
            Message::RecoverReply(message) => {
                let instance = message.instance;
                let initial = message.initial.as_ref();
                initial.map(|proposal| Fact::ReportedProposal { instance, proposal })
            }
            Message::Executed(_) => Some(Fact::ReportedExecuted),
            Message::SnapshotPart(part) if part.part == 0 => {
                Some(Fact::SentSnapshot { number: part.number })
            }
            _ => None,
        }
    }

    /// Returns the fact that an event reveals, if any.
    #[inline]
    fn of_event(event: &'a Event) -> Option<Fact<'a>> {
        match event {
            Event::Status(change) => Some(Fact::Recorded(Record {
                instance: change.instance,
                phase: change.to,
                ballot: change.ballot,
                payload: &change.payload,
                attributes: &change.after,
                path: change.path(),
            })),
            Event::Executed { instance, payload, results, component, .. } => {
                let last_in_component = component.is_last();
                Some(Fact::Executed { instance: *instance, payload, results, last_in_component })
            }
            Event::Proposed { instance, commands, instead_of, .. } => {
                let reproposed = instead_of.is_some();
                Some(Fact::Proposed { instance: *instance, commands, reproposed })
            }
            Event::Change(event) => Some(Fact::Changed(event)),
            Event::Truncated { up_to, lagging } => {
                Some(Fact::Truncated { up_to, lagging: *lagging })
            }
            Event::SnapshotInstalled { from, number, .. } => {
                Some(Fact::Installed { from: *from, number: *number })
            }
            Event::Recovering { instance, ballot } | Event::Joined { instance, ballot } => {
                Some(Fact::Joined { instance: *instance, ballot: *ballot })
            }
            _ => None,
        }
    }
}
