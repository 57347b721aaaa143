//! Proposes the commands again that a leader has lost to a no-op.
//!
//! Suppose that R0 of five reaches only R1. Each of its proposals blocks the conflicting commands of the majority,
//! until a recovery turns it into a no-op. A new instance has no backoff of its own, so in server mode the leader keeps
//! one for all its instances. A *loss* is the first no-op among the instances that it has led since the loss before.
//!
//! * After one loss, it proposes the commands at once, if it reaches a majority.
//! * After each further one it waits, from the `resend` delay up to the maximum of that delay.
//! * Without a majority it waits until the host reports one. The report may be wrong, so it waits at most a minute.
//! * The commit of any own command ends the wait, and the count of the losses.
//!
//! No rule of safety is involved. A no-op excludes the commands from their instance, and each instance is decided here
//! only once, so a waiting command is in no undecided instance: its client might have sent it as late.

use crate::replica::{Deviation, Output, Replica};
use crate::terms::command::{Command, StateMachine};
use crate::terms::id::InstanceId;
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Proposes the commands of an own instance again after it was decided as a no-op, now or after a backoff.
    pub(super) fn propose_again(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let Some(proposal) = &self.durable.instances[id].initial else { return };
        let commands = proposal.payload.commands().iter();
        let open: Vec<_> =
            commands.filter(|command| self.store.requests.is_open(command)).cloned().collect();
        // The loss counts although its clients have left: the next ones would fare no better.
        let due = self.count_loss(now, id);
        if open.is_empty() {
            return;
        }
        match due {
            None => self.lead(now, open.into(), Some(id), out),
            Some(due) => {
                self.losses.put_off(open, due, id);
                out.push(Output::Deviate(Deviation::BackedOff));
            }
        }
    }

    /// Counts a lost instance. Returns when to propose its commands, unless that is now.
    fn count_loss(&mut self, now: Time, id: InstanceId) -> Option<Time> {
        // A sealed replica proposes nothing before the next epoch anyway.
        if !self.options.is_in_server_mode || self.is_sealed() {
            return None;
        }
        let losses = self.losses.count(id.slot, self.durable.next_slot);
        if self.reaches_majority() {
            Some(self.resend_time(now, losses.checked_sub(2)?))
        } else {
            Some(now + self.timeouts().congestion_max())
        }
    }

    /// Proposes the commands whose backoff has ended.
    pub(super) fn on_retry_timer(&mut self, now: Time, out: &mut Vec<Output>) {
        let groups = self.losses.take();
        if self.rules.proposes_after_backoff() {
            self.lead_deferred(now, groups, out);
        }
    }

    /// Returns the lost commands that the next [wake](super::Input::Wake) would propose.
    pub(crate) fn due_retries(&self, now: Time) -> Vec<Command> {
        let is_due = self.losses.next_timer().is_some_and(|(due, _)| due <= now);
        if is_due { self.losses.commands().cloned().collect() } else { Vec::new() }
    }

    /// Returns the approximate size of the lost commands that wait.
    #[doc(hidden)]
    pub fn lost_bytes(&self) -> u64 {
        self.losses.bytes()
    }

    /// Whether new proposals would only delay a majority elsewhere, as a lost one has shown.
    #[doc(hidden)]
    pub fn is_cut_off(&self) -> bool {
        self.losses.has_any() && !self.reaches_majority()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::replica::{Input, Options};
    use crate::store::kv::Store;
    use crate::terms::attributes::Attributes;
    use crate::terms::command::{Operation, Payload, RequestId};
    use crate::terms::id::ReplicaId;
    use crate::terms::instance::Path;
    use crate::terms::message::{Commit, Message};
    use crate::terms::quorum::ReplicaSet;

    /// R0 of five, with a put in each of its first slots.
    struct Leader {
        replica: Replica<Store>,
        now: Time,
    }

    impl Leader {
        fn new(is_in_server_mode: bool, puts: u64) -> Self {
            let mut replica = Replica::new(Options::textbook(ReplicaId(0), 5), Store::default());
            replica.set_server_mode(is_in_server_mode);
            let mut leader = Self { replica, now: Time(1) };
            for number in 0..puts {
                let request = RequestId::named("ann", number);
                let operation = Operation::put(&format!("key-{number}"), "1");
                leader.step(Input::Propose(vec![Command { request, operation }]));
            }
            leader
        }

        fn step(&mut self, input: Input) {
            self.replica.step(self.now, input, &mut Vec::new());
            self.replica.check_invariants();
        }

        fn slots(&self) -> u64 {
            self.replica.durable.next_slot
        }

        fn decide(&mut self, slot: u64, payload: Payload) {
            let instance = InstanceId::new(ReplicaId(0), slot);
            let attributes = Attributes::NONE;
            let commit = Commit { instance, payload, attributes, path: Path::Recovery };
            self.step(Input::Receive { from: ReplicaId(1), message: Message::Commit(commit) });
        }

        /// Loses its last instance. Returns how many milliseconds pass until the next proposal.
        fn lose_last(&mut self) -> u128 {
            let slots = self.slots();
            self.decide(slots - 1, Payload::Noop);
            self.wait_for_slot(slots)
        }

        fn wait_for_slot(&mut self, slot: u64) -> u128 {
            let start = self.now;
            while self.slots() <= slot {
                self.now = self.replica.next_wake().unwrap().max(self.now);
                self.step(Input::Wake);
            }
            self.now.since(start).as_millis()
        }

        fn reach_only_r1(&mut self) {
            self.step(Input::Unreachable([2, 3, 4].map(ReplicaId).into_iter().collect()));
        }
    }

    #[test]
    fn the_backoff_grows_from_instance_to_instance_in_server_mode() {
        let waits = |is_in_server_mode| {
            let mut leader = Leader::new(is_in_server_mode, 1);
            [(); 8].map(|()| leader.lose_last())
        };
        assert_eq!(waits(true), [0, 300, 600, 1200, 2400, 4800, 5000, 5000]);
        assert_eq!(waits(false), [0; 8]);
    }

    #[test]
    fn instances_that_were_open_together_are_one_loss_and_return_as_one_batch() {
        let mut leader = Leader::new(true, 3);
        (0..3).for_each(|slot| leader.decide(slot, Payload::Noop));
        assert_eq!(leader.slots(), 6);
        // A repeated decision must not put a command off twice.
        for slot in [3, 4, 5, 5] {
            leader.decide(slot, Payload::Noop);
        }
        assert_eq!(leader.wait_for_slot(6), 300);
        let batch = &leader.replica.durable.instances[InstanceId::new(ReplicaId(0), 6)];
        assert_eq!(batch.payload.as_ref().unwrap().commands().len(), 3);
    }

    #[test]
    fn a_leader_without_a_majority_waits_for_one_but_only_for_a_minute() {
        let mut leader = Leader::new(true, 1);
        leader.reach_only_r1();
        assert!(!leader.replica.is_cut_off());
        assert_eq!(leader.lose_last(), 60_000);
        leader.decide(1, Payload::Noop);
        assert!(leader.replica.is_cut_off());
        leader.now = leader.now + Duration::from_secs(10);
        leader.step(Input::Unreachable(ReplicaSet::NONE));
        assert_eq!(leader.wait_for_slot(2), 0);
    }

    #[test]
    fn the_commit_of_an_own_command_ends_the_backoff() {
        let mut leader = Leader::new(true, 2);
        leader.lose_last();
        leader.decide(2, Payload::Noop);
        let image = leader.replica.image();
        leader.replica = Replica::from_image(leader.replica.options.clone(), image).unwrap();
        let first = &leader.replica.durable.instances[InstanceId::new(ReplicaId(0), 0)];
        leader.decide(0, first.payload.clone().unwrap());
        assert_eq!(leader.wait_for_slot(3), 0);
        assert_eq!(leader.lose_last(), 0);
    }
}
