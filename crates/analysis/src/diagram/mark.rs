//! What a step or a message in flight shows. It has few labels, and those that teach.

use crate::difference::Difference;
use crate::text;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId, instance_of, proposed_instance};
use epaxos_observe::events::results::brief;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::{Cause, ChangeEvent, Event};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// What a mark stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Item {
    /// A step.
    Step(EntryId),
    /// A message in flight.
    Flight(MessageId),
}

/// A step, or the place at which a message in flight will arrive.
#[derive(Clone, Debug)]
pub struct Mark {
    /// What it stands for.
    pub item: Item,
    /// The replica on whose line it is.
    pub lane: ReplicaId,
    /// Its column.
    pub column: usize,
    /// The instance whose colour it has.
    pub instance: Option<InstanceId>,
    /// The message that leads here.
    pub arrow: Option<Arrow>,
    /// The phase to which the step brings the instance.
    pub phase: Option<Phase>,
    /// The instances that the step executes, in their order.
    pub executed: Vec<InstanceId>,
    /// What the replica adds to the proposal in this step.
    pub addition: Option<Difference>,
    /// The path on which this step decides the instance.
    pub path: Option<Path>,
    /// A few words for anything unusual, such as a crash or a timer.
    pub remark: Option<String>,
    /// Whether the replica stops here.
    pub is_crash: bool,
    /// The command that a client sends, with its instance.
    pub request: Option<String>,
    /// The answer to a client, and the instance of its command.
    pub answer: Option<(String, Option<InstanceId>)>,
}

/// The message that leads to a mark.
#[derive(Clone, Copy, Debug)]
pub struct Arrow {
    /// The sender.
    pub from: ReplicaId,
    /// The column of the step that has sent it.
    pub sent: usize,
    /// What has become of it.
    pub fate: Fate,
    /// Whether it is a reply that differs from the proposal.
    pub differs: bool,
}

/// What has become of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Its receiver has got it.
    Delivered,
    /// It is dropped, or its sender has given it up.
    Lost,
    /// It is held, or on its way.
    InFlight,
}

impl Mark {
    fn bare(item: Item, lane: ReplicaId, column: usize, instance: Option<InstanceId>) -> Self {
        Self {
            item,
            lane,
            column,
            instance,
            arrow: None,
            phase: None,
            executed: Vec::new(),
            addition: None,
            path: None,
            remark: None,
            is_crash: false,
            request: None,
            answer: None,
        }
    }

    pub(super) fn of_step(view: &View, entry: &Entry, column: usize, sent: usize) -> Self {
        let input = &entry.step.input;
        let has_command = input.message().is_none_or(is_about_a_command);
        let instance = if has_command { instance_of(entry) } else { None };
        let fate = match input {
            StepInput::Deliver(_) => Some(Fate::Delivered),
            StepInput::Drop(_) | StepInput::Lose(_) => Some(Fate::Lost),
            // Both copies are still in flight, and each gets an arrow of its own.
            _ => None,
        };
        let arrow = input.message().zip(fate).map(|(envelope, fate)| {
            let differs = Difference::is_in_reply(view, envelope, entry.cause);
            Arrow { from: envelope.id.sender, sent, fate, differs }
        });
        let phase = instance.and_then(|id| phase_after(entry, id));
        Self {
            arrow,
            phase,
            executed: entry.executions().map(|(id, _)| id).collect(),
            addition: Difference::of_step(entry).filter(|difference| !difference.is_empty()),
            path: decided_path(entry),
            remark: remark(entry)
                .or_else(|| if phase.is_none() { request_kind(entry) } else { None }),
            is_crash: matches!(input, StepInput::Crash | StepInput::Panic(_)),
            request: request(entry),
            answer: answer(entry),
            ..Self::bare(Item::Step(entry.id), entry.lane(), column, instance)
        }
    }

    pub(super) fn of_flight(
        view: &View,
        flight: &Flight,
        sent_in: Option<EntryId>,
        column: usize,
        sent: usize,
    ) -> Self {
        let envelope = &flight.envelope;
        let differs = Difference::is_in_reply(view, envelope, sent_in);
        let instance =
            if is_about_a_command(envelope) { envelope.message.instance().real() } else { None };
        Self {
            arrow: Some(Arrow { from: envelope.id.sender, sent, fate: Fate::InFlight, differs }),
            ..Self::bare(Item::Flight(envelope.id), envelope.to, column, instance)
        }
    }

    /// Whether its message has this fate.
    pub fn has_fate(&self, fate: Fate) -> bool {
        self.arrow.is_some_and(|arrow| arrow.fate == fate)
    }
}

/// Whether a message belongs to its instance. A report or a snapshot names one only for the trace.
fn is_about_a_command(envelope: &Envelope) -> bool {
    use MessageKind::{Executed, FetchSnapshot, SnapshotPart, Truncated};
    !matches!(envelope.message.kind(), Executed | Truncated | FetchSnapshot | SnapshotPart)
}

/// Returns the last phase to which a step brings an instance.
fn phase_after(entry: &Entry, id: InstanceId) -> Option<Phase> {
    let phase = |event: &Event| match event {
        Event::Status(change) if change.instance == id => Some(change.to),
        Event::Executed { instance, .. } if *instance == id => Some(Phase::Executed),
        _ => None,
    };
    entry.events().filter_map(phase).last()
}

/// Returns the path of a decision that the replica takes itself.
fn decided_path(entry: &Entry) -> Option<Path> {
    entry.events().find_map(|event| match event {
        Event::Status(change) if !matches!(change.cause, Cause::Committed { .. }) => change.path(),
        _ => None,
    })
}

fn remark(entry: &Entry) -> Option<String> {
    if let Some(change) = entry.changes().filter_map(boundary).last() {
        return Some(change);
    }
    let of_event = entry.events().find_map(|event| match event {
        Event::Recovering { instance, .. } => Some(format!("recovers {instance}")),
        Event::SnapshotInstalled { .. } => Some("snapshot".to_owned()),
        Event::Status(change) if change.payload == Payload::Noop && change.path().is_none() => {
            matches!(change.cause, Cause::Recovery(_)).then(|| "no-op".to_owned())
        }
        _ => None,
    });
    let of_input = match &entry.step.input {
        StepInput::Deliver(envelope) => (envelope.id.copy > 0).then_some("duplicate"),
        StepInput::Propose(_) | StepInput::Drop(_) | StepInput::Lose(_) => None,
        StepInput::Duplicate(..) => Some("duplicated"),
        StepInput::Wake => entry.unprompted().is_none().then_some("timer"),
        StepInput::Crash | StepInput::Panic(_) => Some("crash"),
        StepInput::Show(_) => Some("unseen steps"),
        input => Some(input.name()),
    };
    of_event.or(of_input.map(str::to_owned))
}

/// Names the request that a step receives, or sends without a visible cause. No letter of a phase may tell it.
fn request_kind(entry: &Entry) -> Option<String> {
    use MessageKind::{Accept, Commit, Fetch, Nack, PreAccept, Recover, Validate, Waiting};
    let (verb, envelope) = match &entry.step.input {
        StepInput::Deliver(envelope) => ("", envelope),
        _ if entry.unprompted().is_some() => ("sends ", entry.sent().next()?),
        _ => return None,
    };
    let kind = envelope.message.kind();
    let is_told =
        matches!(kind, PreAccept | Accept | Commit | Recover | Validate | Waiting | Nack | Fetch);
    is_told.then(|| format!("{verb}{kind}"))
}

/// Returns a word for an event that begins or ends a part of a replica's life.
fn boundary(event: &ChangeEvent) -> Option<String> {
    match event {
        ChangeEvent::Sealed(_) => Some("sealed".to_owned()),
        ChangeEvent::Closed(_) => Some("cut".to_owned()),
        ChangeEvent::Started(epoch) | ChangeEvent::Entered(epoch) => {
            Some(format!("epoch {}", epoch.number))
        }
        ChangeEvent::Removed(_) => Some("removed".to_owned()),
        ChangeEvent::Voted(..) | ChangeEvent::Fetching(..) | ChangeEvent::Established(_) => None,
    }
}

fn request(entry: &Entry) -> Option<String> {
    let StepInput::Propose(_) = entry.step.input else { return None };
    let command = text::label(entry);
    Some(proposed_instance(entry).map_or_else(|| command.clone(), |id| format!("{command} ({id})")))
}

fn answer(entry: &Entry) -> Option<(String, Option<InstanceId>)> {
    let mut replies = entry.replies();
    let first = replies.next()?;
    // The message of one command may let another one execute.
    let own = entry.executions().filter(|(_, payload)| payload.commands().contains(&first.command));
    // Two clients may send the same command. A replica answers the one that it leads.
    let executed = own.map(|(id, _)| id).min_by_key(|id| id.replica != entry.lane());
    let words = match replies.count() {
        0 => text::one_line(&brief(&first.outcome), ANSWER_MAX),
        more => format!("{} answers", more + 1),
    };
    Some((words, executed.or_else(|| instance_of(entry))))
}

/// The most characters of an answer.
const ANSWER_MAX: usize = 12;
