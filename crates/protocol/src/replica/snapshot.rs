//! Snapshots: a lagging replica fetches the state of another replica, and continues from there.
//!
//! The lagging replica first waits: another one may still have the decisions that it lacks. If it
//! executes nothing more, it asks for a snapshot, one part at a time. `outgoing.rs` creates the
//! snapshot, and `install.rs` installs it.

mod install;
mod outgoing;
#[cfg(test)]
mod tests;

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::event::{Reason, Timer};
use crate::id::ReplicaId;
use crate::message::{FetchSnapshot, Message, SnapshotContent, SnapshotPart};
use crate::replica::{Output, Replica};
use crate::time::Time;

use self::install::Unusable;

pub(super) use self::outgoing::OutgoingSnapshot;

/// The snapshot that a lagging replica fetches. A crash loses it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct IncomingSnapshot {
    /// Prefixes that another replica has truncated and this replica has not executed.
    pub(super) missing: Dependencies,
    /// The replica to ask, or that was asked last.
    pub(super) from: ReplicaId,
    /// Whether this replica has asked for a snapshot.
    pub(super) is_requested: bool,
    /// The number of the snapshot whose parts arrive. The replica cannot use one with this number
    /// or a lower one if no part has arrived.
    pub(super) number: u64,
    /// The number of its parts.
    pub(super) parts: u32,
    /// The number of the parts that have arrived.
    pub(super) received: u32,
    /// The content of these parts.
    pub(super) content: SnapshotContent,
    /// How often this replica has repeated its request since the last part.
    pub(super) resends: u32,
    /// The number of executed instances when the timer was set.
    pub(super) executed: u64,
    /// The only timer of a lagging replica.
    pub(super) timer: (Time, Timer),
}

impl<M: StateMachine> Replica<M> {
    /// Prepares the request for a snapshot, because this replica lags. `from` has reported that. The
    /// replica first waits for decisions.
    pub(super) fn await_decisions(&mut self, now: Time, from: ReplicaId, missing: Dependencies) {
        let timer = self.snapshot_timer(now, &missing, 0);
        self.timers.insert(timer);
        self.incoming = Some(Box::new(IncomingSnapshot {
            missing,
            from,
            is_requested: false,
            number: self.executed,
            parts: 0,
            received: 0,
            content: SnapshotContent::default(),
            resends: 0,
            executed: self.executed,
            timer,
        }));
    }

    /// Asks for a snapshot if no decisions arrive, or repeats the request if no part arrives.
    pub(super) fn on_snapshot_timer(&mut self, now: Time, out: &mut Vec<Output>) {
        let (executed, replicas) = (self.executed, self.options.quorums.replicas());
        let incoming = self.incoming.as_mut().expect("a lagging replica fetches a snapshot");
        if !incoming.is_requested {
            if incoming.executed < executed {
                incoming.executed = executed;
                return self.set_snapshot_timer(now);
            }
            incoming.is_requested = true;
            return self.request_part(now, out);
        }
        incoming.resends += 1;
        let unanswered = (incoming.received == 0).then_some(incoming.from);
        // If only one message was lost, the parts that have arrived remain useful.
        if incoming.received == 0 || incoming.resends > 1 {
            let above = if incoming.received == 0 { incoming.number } else { executed };
            let own = self.options.id;
            let next = incoming.from.successors(replicas).find(|next| *next != own);
            incoming.start_again(next.expect("a cluster has other replicas"), above);
        }
        self.request_part(now, out);
        if let Some(peer) = unanswered {
            self.send_unreported(peer, out);
        }
    }

    /// Sends the decisions that a peer has not reported as executed. It creates no snapshot until it
    /// has executed more than this replica, and only this replica may know what it lacks.
    fn send_unreported(&self, peer: ReplicaId, out: &mut Vec<Output>) {
        let reported = &self.durable.executed_by[peer.index()];
        let instances = self.durable.instances.iter();
        let unreported =
            instances.filter(|(id, it)| it.phase.is_committed() && !reported.contains(*id));
        self.send_decisions(peer, unreported, out);
    }

    /// Requests the next part.
    fn request_part(&mut self, now: Time, out: &mut Vec<Output>) {
        self.set_snapshot_timer(now);
        let incoming = self.incoming.as_ref().expect("a lagging replica fetches a snapshot");
        let (to, part) = (incoming.from, incoming.received);
        let number = if part == 0 { incoming.number.max(self.executed) } else { incoming.number };
        let instance = incoming.timer.1.instance;
        let message = Message::FetchSnapshot(FetchSnapshot { instance, number, part });
        out.push(Output::Send { to, message });
    }

    fn set_snapshot_timer(&mut self, now: Time) {
        let incoming = self.incoming.as_ref().expect("a lagging replica fetches a snapshot");
        let timer = self.snapshot_timer(now, &incoming.missing, incoming.resends);
        let incoming = self.incoming.as_mut().expect("a lagging replica fetches a snapshot");
        self.timers.remove(&std::mem::replace(&mut incoming.timer, timer));
        self.timers.insert(timer);
    }

    fn snapshot_timer(&self, now: Time, missing: &Dependencies, resends: u32) -> (Time, Timer) {
        let first = missing.first_beyond(&self.executed_prefixes());
        self.resend_timer(now, first.expect("a lagging replica lacks an instance"), resends)
    }

    /// Handles a part of a snapshot. Requests the next one, or installs the snapshot.
    pub(super) fn on_snapshot_part(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: SnapshotPart,
        out: &mut Vec<Output>,
    ) {
        let expected = self.incoming.as_mut().filter(|incoming| incoming.expects(from, &message));
        let Some(incoming) = expected else {
            let message = Message::SnapshotPart(Box::new(message));
            return self.ignore(from, &message, Reason::OtherSnapshot, out);
        };
        let SnapshotPart { instance: _, number, part, parts, content } = message;
        if part == 0 {
            (incoming.from, incoming.number, incoming.parts) = (from, number, parts);
            incoming.content = SnapshotContent::default();
            incoming.is_requested = true;
        }
        incoming.content.append(content);
        incoming.received = part + 1;
        incoming.resends = 0;
        if incoming.received < incoming.parts {
            return self.request_part(now, out);
        }
        let content = std::mem::take(&mut incoming.content);
        if let Err(reason) = self.install(now, from, number, content, out) {
            let above = match reason {
                // Later snapshots contain more.
                Unusable::TooOld => number,
                Unusable::Inconsistent => self.executed,
            };
            self.incoming.iter_mut().for_each(|incoming| incoming.start_again(from, above));
            self.set_snapshot_timer(now);
        }
    }
}

impl IncomingSnapshot {
    /// Whether a part continues the snapshot, or begins one that this replica can use.
    fn expects(&self, from: ReplicaId, message: &SnapshotPart) -> bool {
        let SnapshotPart { number, part, parts, .. } = *message;
        let begun = self.received > 0;
        if part > 0 {
            return begun
                && (from, number) == (self.from, self.number)
                && (part, parts) == (self.received, self.parts);
        }
        // The sender may have replaced its snapshot by a newer one. An earlier request to another
        // replica may be answered late.
        number > self.number && (!begun || from == self.from)
    }

    /// Discards all parts, and expects the first part of a snapshot with a higher number than
    /// `above`.
    fn start_again(&mut self, from: ReplicaId, above: u64) {
        (self.from, self.number, self.received) = (from, above, 0);
        self.content = SnapshotContent::default();
    }
}

impl SnapshotContent {
    /// Adds the content of the next part.
    fn append(&mut self, next: SnapshotContent) {
        let SnapshotContent { progress, executed, values, writes } = next;
        self.progress = self.progress.take().or(progress);
        self.executed.extend(executed);
        self.values.extend(values);
        self.writes.extend(writes);
    }
}
