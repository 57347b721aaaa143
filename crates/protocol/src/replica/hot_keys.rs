//! Defers the commands of a hot key, so that a chain of dependencies ends.
//!
//! Under steady conflicts, each instance depends on a later one of another leader. None is ready before the last one is
//! committed, and there is no last one. A leader therefore stops adding to a chain: it defers new commands until its
//! own instances in the chain are executed. No rule of safety is involved, since a client might have sent these
//! commands as late.
//!
//! An own instance is *chained* from when it depends on an unexecuted instance of another leader until its execution. A
//! chain stays within one key, unless a batch connects two. So there are two [causes](HeldFor) to defer a command:
//!
//! 1. As many chained instances as `--hold-after` permits access one of its keys. All lists count as accesses of one
//!    key. The chain stays unexecuted while it grows, so each leader adds only a few instances for one key.
//! 2. It has several keys, as a batch or a transaction, and such an instance has been chained for a `resend` delay.
//!    These instances could otherwise lead the chain to another key.
//!
//! When a cause ends, the leader proposes its commands in as few batches as the size limits permit. If the conflict has
//! continued, this batch alone reaches the limit. A command waits at most for the instances that were chained when it
//! arrived. Commands that arrive together stay together, and a crash loses them like any open request.

use std::collections::BTreeMap;

use crate::event::{Event, HeldFor};
use crate::replica::{Output, Replica};
use crate::store::execution::Pass;
use crate::terms::command::{Command, Operation, StateMachine};
use crate::terms::id::InstanceId;
use crate::terms::time::Time;
use crate::util::thresholds::{Threshold, Thresholds};

impl<M: StateMachine> Replica<M> {
    /// Returns why new commands must wait, if they must.
    #[doc(hidden)]
    pub fn cause_to_hold<'a>(
        &self,
        now: Time,
        operations: impl Iterator<Item = &'a Operation> + Clone,
    ) -> Option<HeldFor> {
        self.held.cause(now, operations, self.options.hold_after?.get())
    }

    /// Holds new commands back. They stay together.
    pub(super) fn hold(&mut self, cause: HeldFor, commands: Vec<Command>, out: &mut Vec<Output>) {
        self.emit(out, || self.held_event(&cause, &commands));
        self.held.hold(cause, commands);
    }

    /// Returns the commands that this replica holds back, as an [`Event::HeldBack`] for each group.
    pub fn held_back(&self) -> impl Iterator<Item = Event> {
        self.held.groups().map(|(cause, commands)| self.held_event(cause, commands))
    }

    /// Returns the approximate size of the commands that this replica holds back.
    pub(crate) fn held_bytes(&self) -> u64 {
        self.held.bytes()
    }

    pub(super) fn held_event(&self, cause: &HeldFor, commands: &[Command]) -> Event {
        let behind = self.held.behind(cause).map(|slot| InstanceId::new(self.id(), slot)).collect();
        Event::HeldBack { commands: commands.into(), cause: cause.clone(), behind }
    }

    /// Counts an own instance against the limit if it depends on an unexecuted one of another leader.
    /// Without conflicts, no instance counts.
    pub(super) fn note_conflict(&mut self, now: Time, id: InstanceId) {
        if self.options.hold_after.is_none() || id.replica != self.id() {
            return;
        }
        let instance = &self.durable.instances[id];
        let is_open = |on: InstanceId| on.replica != id.replica && !self.execution.is_executed(on);
        if let Some(payload) = &instance.payload
            && instance.attributes.deps.iter().any(is_open)
        {
            self.held.count_conflict(id.slot, payload, now + self.timeouts().resend);
        }
    }

    /// Returns the batches in which to propose commands that were held.
    pub(super) fn end_hold(
        &mut self,
        now: Time,
        mut groups: Vec<Vec<Command>>,
    ) -> Vec<Vec<Command>> {
        // A repetition at another replica may have been executed meanwhile.
        for group in &mut groups {
            group.retain(|command| {
                self.rules.proposes_held(self.store.requests.end_hold(command, now))
            });
        }
        batches(groups, &self.options.thresholds)
    }

    /// Proposes the commands that were held behind the instances which a pass has executed.
    pub(super) fn release_held(&mut self, now: Time, pass: &Pass, out: &mut Vec<Output>) {
        let Some(limit) = self.options.hold_after else { return };
        let (own, mut freed) = (self.id(), BTreeMap::new());
        for id in pass.components.iter().flatten().filter(|id| id.replica == own) {
            self.held.uncount(id.slot, limit.get(), &mut freed);
        }
        for (cause, had_conflict) in freed {
            let groups = self.held.release(now, &cause, limit.get());
            for batch in self.end_hold(now, groups) {
                let id = InstanceId::new(own, self.durable.next_slot);
                self.lead(now, batch.into(), None, out);
                // The other leaders release their commands now too. Waiting for news of these conflicts
                // would let the chain grow for another round trip.
                if had_conflict
                    && !self.is_sealed()
                    && let Some(payload) = &self.durable.instances[id].payload
                {
                    self.held.fill(id.slot, payload, &cause, limit.get(), now);
                }
            }
        }
    }
}

/// Combines groups of commands, in order, into as few instances as the limits permit.
fn batches(groups: Vec<Vec<Command>>, thresholds: &Thresholds) -> Vec<Vec<Command>> {
    let (mut batches, mut bytes) = (Vec::<Vec<Command>>::new(), 0);
    for group in groups.into_iter().filter(|group| !group.is_empty()) {
        let size: u64 = group.iter().map(|command| command.operation.size() as u64).sum();
        let fits = |last: &&mut Vec<_>| {
            (last.len() + group.len()) as u64 <= thresholds[Threshold::BatchCommands]
                && bytes + size <= thresholds[Threshold::BatchBytes]
        };
        if let Some(last) = batches.last_mut().filter(fits) {
            last.extend(group);
            bytes += size;
        } else {
            batches.push(group);
            bytes = size;
        }
    }
    batches
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::command::RequestId;

    #[test]
    fn released_groups_stay_whole_and_within_the_limits() {
        let sizes = |groups: &[&[usize]]| -> Vec<Vec<usize>> {
            let command = |size: &usize| Command {
                request: RequestId::named("ann", 1),
                operation: Operation::get(&"k".repeat(*size)),
            };
            let groups = groups.iter().map(|group| group.iter().map(command).collect()).collect();
            let limits = Thresholds::from_named([("batch-commands", 3), ("batch-bytes", 10)]);
            let batches = batches(groups, &limits.unwrap());
            batches.iter().map(|it| it.iter().map(|it| it.operation.size()).collect()).collect()
        };
        assert_eq!(sizes(&[&[1], &[], &[2], &[3, 4], &[1]]), [vec![1, 2], vec![3, 4, 1]]);
        assert_eq!(sizes(&[&[6], &[4], &[1], &[11]]), [vec![6, 4], vec![1], vec![11]]);
    }
}
