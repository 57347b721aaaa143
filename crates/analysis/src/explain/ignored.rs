//! Explains why a replica ignored a message.

use crate::explain::evidence::Evidence;
use crate::explain::membership_step;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_protocol::event::{Event, Reason};
use epaxos_protocol::terms::id::{Ballot, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// Returns why a replica ignored the message that an entry delivered, as the end of a sentence.
pub(super) fn why_ignored(evidence: Evidence<'_>, entry: &Entry, reason: Reason) -> String {
    let StepInput::Deliver(envelope) = &entry.step.input else {
        return reason.name().to_owned();
    };
    if let Some(why) = membership_step::why_ignored(entry, envelope, reason) {
        return why;
    }
    let (at, id) = (entry.step.replica, envelope.message.instance());
    let kind = envelope.message.kind();
    let answers = entry.sent().next().is_some();
    let earlier = evidence.changes(at, id).filter(|change| change.id() < entry.id);
    let last = earlier.last();
    match reason {
        Reason::StaleBallot => {
            let theirs = envelope.message.ballot().map(|ballot| ballot.to_string());
            let theirs = theirs.unwrap_or_else(|| "its ballot".to_owned());
            let nacks = if answers { ", and replies with a nack" } else { "" };
            match highest_ballot(evidence, entry) {
                Some(ballot) if is_request(kind) => {
                    format!("{at} has joined {ballot}, which is higher than {theirs}{nacks}")
                }
                Some(ballot) if kind == MessageKind::Nack => {
                    format!("{theirs} is not higher than {at}'s own ballot {ballot}")
                }
                Some(ballot) => {
                    format!("it belongs to {theirs}, and {at} has moved on to {ballot}")
                }
                None => format!("{theirs} has ended"),
            }
        }
        Reason::Repeated if is_request(kind) => {
            format!("{at} has already processed it and repeats its reply")
        }
        Reason::Repeated => format!("{at} has already counted {}'s reply", envelope.id.sender),
        Reason::AlreadyCommitted => {
            let since = evidence.change(at, id, |change| change.to == Phase::Committed);
            let since = since.filter(|since| since.id() < entry.id);
            let since = since.map(|since| format!(" at #{}", since.id())).unwrap_or_default();
            let sends = if answers { " and sends the decision" } else { "" };
            format!("{at} has already committed {id}{since}{sends}")
        }
        Reason::AlreadyAccepted => {
            let since = last.map(|last| format!(" at #{}", last.id())).unwrap_or_default();
            format!("{at} has already accepted {id}{since}")
        }
        Reason::NotWaiting => match (last, highest_ballot(evidence, entry)) {
            (Some(last), _) if last.fact.to.is_committed() => {
                format!("{id} was committed without it at #{}", last.id())
            }
            (_, Some(ballot)) if ballot.replica != at => {
                format!("{at} has joined {ballot} and no longer tries to decide {id} itself")
            }
            (Some(last), _) if last.fact.to == Phase::Accepted => {
                format!("{at} had enough replies and moved on at #{}", last.id())
            }
            _ if kind == MessageKind::Nack => format!("{at} is not trying to decide {id}"),
            _ => format!("{at} is not waiting for it"),
        },
        _ => why_rejected(at, envelope, reason),
    }
}

/// Returns why a replica ignores a message regardless of the state of its instance, as the end of a
/// sentence.
fn why_rejected(at: ReplicaId, envelope: &Envelope, reason: Reason) -> String {
    let (from, id) = (envelope.id.sender, envelope.message.instance());
    let asks_for_snapshot = envelope.message.kind() == MessageKind::FetchSnapshot;
    match reason {
        Reason::NotTheLeader => {
            format!("only the owner of its ballot may send it, and {from} is not")
        }

        Reason::NotJoined => format!("{at} has not joined that ballot"),
        Reason::NeverLed => format!("{at} never proposed {id}"),
        Reason::Truncated => format!("{at} has executed and truncated {id}"),
        Reason::SenderLagging => {
            format!("{from} lags behind the truncation at {at}, and {at} reports that to it")
        }
        Reason::TooFarAhead => {
            format!(
                "it names slots that {at} never led, or slots too far beyond {at}'s last commit"
            )
        }
        Reason::NoRoom => {
            format!("the unexecuted instances at {at} have reached their memory limit")
        }
        Reason::Lagging | Reason::OtherSnapshot if asks_for_snapshot => {
            format!("{at} has no snapshot that {from} can use")
        }
        Reason::Lagging => {
            format!("{at} lags and records nothing that it cannot execute")
        }
        Reason::OtherSnapshot => {
            format!("{at} does not wait for this part of a snapshot")
        }
        Reason::MayHideConflict => format!(
            "{at} has installed a snapshot, which may hide an instance that conflicts with {id}"
        ),
        // [`why_ignored`] explains these from the state of the instance, or of the change.
        Reason::StaleBallot
        | Reason::Repeated
        | Reason::AlreadyCommitted
        | Reason::AlreadyAccepted
        | Reason::Sealed
        | Reason::OtherEpoch
        | Reason::NotAMember
        | Reason::NotWaiting => reason.name().to_owned(),
    }
}

/// Returns whether a message is a request, not a reply.
fn is_request(kind: MessageKind) -> bool {
    matches!(
        kind,
        MessageKind::PreAccept | MessageKind::Accept | MessageKind::Recover | MessageKind::Validate
    )
}

/// Returns the highest ballot that a replica had joined before an entry.
fn highest_ballot(evidence: Evidence<'_>, entry: &Entry) -> Option<Ballot> {
    let StepInput::Deliver(envelope) = &entry.step.input else { return None };
    let id = envelope.message.instance();
    let events = evidence.events(entry.step.replica, id).filter(|event| event.id() < entry.id);
    let ballots = events.filter_map(|event| match event.fact {
        Event::Status(change) => Some(change.ballot),
        Event::Recovering { ballot, .. } | Event::Joined { ballot, .. } => Some(*ballot),
        _ => None,
    });
    ballots.max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::{InstanceId, MessageId};
    use epaxos_protocol::terms::message::{FetchSnapshot, Message};

    #[test]
    fn an_ignored_request_for_a_snapshot_is_explained() {
        let instance = InstanceId::new(ReplicaId(0), 3);
        let message = Message::FetchSnapshot(FetchSnapshot { instance, number: 7, part: 0 });
        let id = MessageId { sender: ReplicaId(2), number: 0, copy: 0 };
        let envelope = Envelope { id, to: ReplicaId(1), message, epoch: 0 };
        for reason in [Reason::Lagging, Reason::OtherSnapshot] {
            let why = why_rejected(ReplicaId(1), &envelope, reason);
            assert_eq!(why, "R1 has no snapshot that R2 can use");
        }
    }
}
