//! Finds the messages that were lost together with a connection between two replicas.
//!
//! Neither replica can report them: the sender does not know what has arrived, and the receiver does not know what
//! was sent. They would stay in flight, and the cluster would never settle.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::view::in_flight::{Flight, InFlight};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

use crate::live::remote::merge::message_of;

/// Follows the messages in transit. It counts checks instead of time, since the monitor itself may have stood still.
#[derive(Debug, Default)]
pub(super) struct Overdue {
    in_flight: InFlight,
    next_check: Option<Instant>,
    /// How many checks have found a message in transit, by its position in the order of sending.
    ages: BTreeMap<u64, u32>,
    /// For each sender and receiver, the position of the latest message that has arrived.
    arrived: BTreeMap<(ReplicaId, ReplicaId), u64>,
    /// The replicas that have reported a step since the last check.
    busy: ReplicaSet,
    /// The number of steps since the last check.
    steps: usize,
    /// The number of checks since the last flood of steps.
    calm_checks: u32,
}

impl Overdue {
    /// Records an event that the monitor receives.
    pub(crate) fn record(&mut self, event: &ClusterEvent, now: Instant) {
        if let Some(Flight { envelope, sent, .. }) =
            message_of(event).and_then(|it| self.in_flight.get(it.id))
        {
            let latest = self.arrived.entry((envelope.id.sender, envelope.to)).or_default();
            *latest = (*sent).max(*latest);
        }
        if let ClusterEvent::Step(step) = event {
            self.busy.insert(step.replica);
            self.steps += 1;
        }
        self.in_flight.apply(event);
        if self.in_flight.in_transit() > 0 {
            self.next_check.get_or_insert(now + CHECK_INTERVAL);
        }
    }

    /// Returns when to call [`Overdue::check`].
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.next_check
    }

    /// Returns the old messages whose arrival can no longer be among the unread reports: a later message has
    /// overtaken them, or their receiver has nothing to report. `current` has the replicas that report every step.
    pub(crate) fn check(&mut self, current: ReplicaSet, now: Instant) -> Vec<MessageId> {
        if self.next_check.take_if(|due| *due <= now).is_none() {
            return Vec::new();
        }
        let (before, busy) = (std::mem::take(&mut self.ages), std::mem::take(&mut self.busy));
        let is_flood = std::mem::take(&mut self.steps) >= FLOOD_STEPS;
        self.calm_checks = if is_flood { 0 } else { self.calm_checks.saturating_add(1) };
        let mut lost = Vec::new();
        for Flight { envelope, sent, .. } in self.in_flight.iter().filter(|it| it.held.is_none()) {
            let (age, to) = (before.get(sent).map_or(1, |age| age + 1), envelope.to);
            let is_overtaken = self.arrived.get(&(envelope.id.sender, to)) > Some(sent);
            let is_idle = !busy.contains(to) && self.calm_checks >= CHECKS;
            if age >= CHECKS && current.contains(to) && (is_overtaken || is_idle) {
                lost.push(envelope.id);
            }
            self.ages.insert(*sent, age);
            self.next_check = Some(now + CHECK_INTERVAL);
        }
        lost
    }
}

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The number of checks for which a message may be in transit.
const CHECKS: u32 = 5;

/// So many steps between two checks are more than a few timers cause. On a busy machine, the sessions then take turns
/// for seconds, and a silent replica may still have much to report.
const FLOOD_STEPS: usize = 50;

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::{Effect, Step, StepInput};
    use epaxos_observe::network::conditions::HeldBy;
    use epaxos_protocol::terms::message::{ChangeMessage, Envelope, Message};
    use epaxos_protocol::terms::time::Time;

    fn message(number: u64) -> Envelope {
        let id = MessageId { sender: ReplicaId(0), number, copy: 0 };
        Envelope {
            id,
            to: ReplicaId(1),
            message: Message::Change(ChangeMessage::FetchEpoch.into()),
            epoch: 0,
        }
    }

    fn step(replica: u8, input: StepInput, sent: &[u64]) -> ClusterEvent {
        let effects = sent.iter().map(|number| Effect::Send(message(*number))).collect();
        let step = Step { replica: ReplicaId(replica), now: Time(0), input, effects, timer: None };
        ClusterEvent::Step(step.into())
    }

    /// Lets R0 send two messages to R1, and repeats `events` before each of ten checks. Returns the checks that
    /// find a loss, each with the number of the message.
    fn losses(events: &[ClusterEvent], current: ReplicaSet) -> Vec<(u32, u64)> {
        let (mut overdue, mut now, mut found) = (Overdue::default(), Instant::now(), Vec::new());
        overdue.record(&step(0, StepInput::Wake, &[0, 1]), now);
        for check in 1..=10 {
            for event in events {
                overdue.record(event, now);
            }
            assert_eq!(overdue.check(current, now), [], "no check is due");
            // A monitor that has stood still makes only one check.
            now += CHECK_INTERVAL * 100;
            for id in overdue.check(current, now) {
                overdue.record(&ClusterEvent::Lost(id), now);
                found.push((check, id.number));
            }
        }
        assert_eq!(overdue.deadline().is_some(), overdue.in_flight.in_transit() > 0);
        found
    }

    #[test]
    fn silence_proves_no_loss_while_other_sessions_flood_the_monitor() {
        let mut flood = vec![step(2, StepInput::Wake, &[]); FLOOD_STEPS];
        assert_eq!(losses(&flood, ReplicaSet::all(3)), []);
        assert_eq!(losses(&flood[..1], ReplicaSet::all(3)), [(CHECKS, 0), (CHECKS, 1)]);
        flood.push(step(1, StepInput::Deliver(message(1)), &[]));
        assert_eq!(losses(&flood, ReplicaSet::all(3)), [(CHECKS, 0)], "it was overtaken");
    }

    #[test]
    fn a_message_is_lost_if_its_receiver_has_nothing_to_report() {
        assert_eq!(losses(&[], ReplicaSet::all(3)), [(CHECKS, 0), (CHECKS, 1)]);
        let held = ClusterEvent::Held(message(0), HeldBy::Pause);
        assert_eq!(losses(&[held], ReplicaSet::all(3)), [(CHECKS, 1)]);
        assert_eq!(losses(&[], ReplicaId(0).into()), [], "R1 skips its steps");
    }

    #[test]
    fn a_message_to_a_busy_receiver_is_lost_only_if_another_has_overtaken_it() {
        let deliver = |number| [step(1, StepInput::Deliver(message(number)), &[])];
        assert_eq!(losses(&deliver(0), ReplicaSet::all(3)), []);
        assert_eq!(losses(&deliver(1), ReplicaSet::all(3)), [(CHECKS, 0)]);
    }
}
