//! Snapshots: a lagging replica fetches the state of another replica, and continues from there.
//!
//! The lagging replica first waits: another one may still have the decisions that it lacks. If it
//! executes nothing more, it asks for a snapshot, part by part. `outgoing.rs` creates the
//! snapshot, and `install.rs` installs it.
//!
//! 1. The receiver sends `FetchSnapshot` for part 0 to the replica that has reported the truncation, with the number of
//!    instances that it has executed.
//! 2. If the sender has executed more, it copies its state. Otherwise it answers with `Executed`, and the receiver
//!    sends it the decisions that it has not reported as executed.
//! 3. The sender answers each `FetchSnapshot` with one part of at most 1 MiB, or `--retain-bytes` if that is less. If a
//!    part does not arrive, the receiver asks once more, and then begins again with the next replica in ring order.
//!
//! # Resumable transfers
//!
//! Asking for one part at a time suits small snapshots in the monitor. With `--resume-snapshots`, and in a replica
//! process, a snapshot of several parts gets more time and a longer log. The conditions for its installation stay the
//! same.
//!
//! * The first part is empty. The receiver then asks for four parts at a time, and keeps what it has.
//! * It changes the sender only after 35 s without a part, or 5 s if the sender is unreachable.
//! * The sender exceeds `--max-lag` by as much as it has sent, until the receiver has installed the snapshot and
//!   fetched most of the rest.
//! * After the installation, the receiver has the usual memory limit while it catches up. It fetches 1 MiB for each row
//!   in one round trip. If the writes are faster than that, it needs another snapshot.

mod install;
mod outgoing;
#[cfg(test)]
mod tests;

use crate::event::Reason;
use crate::replica::state::SnapshotStep;
use crate::replica::{Output, Replica};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{Executed, Message, SnapshotPart};
use crate::terms::time::Time;

use self::install::Unusable;

impl<M: StateMachine> Replica<M> {
    /// Returns the number of snapshots that this replica has installed since it last started.
    pub fn installed_snapshots(&self) -> u64 {
        self.snapshots.installed()
    }

    /// Returns the sender of the snapshot that this replica fetches, the number of parts that have arrived,
    /// and the number of all. `None` before the first part.
    pub fn snapshot_progress(&self) -> Option<(ReplicaId, u32, u32)> {
        self.snapshots.progress()
    }

    /// Whether a sender reads the parts only as they are needed, and so estimates their number. In epoch 0, the
    /// steps of stored recordings depend on the exact number.
    fn drafts_snapshots(&self) -> bool {
        self.options.resumes_snapshots && self.durable.membership().number() > 0
    }

    /// D7: whether only the sender of a rejected snapshot must exceed its number.
    fn rejects_by_sender(&self) -> bool {
        self.durable.membership.is_some() && self.rules.membership.rejects_by_sender()
    }

    /// Whether this replica can expect the sender of its last snapshot to retain what it lacks.
    pub(super) fn follows_snapshot(&self) -> bool {
        self.options.resumes_snapshots && self.snapshots.follows_one()
    }

    /// Whether this replica still lags after a snapshot, and fetches the decisions that follow it.
    pub(super) fn closes_gap(&self) -> bool {
        self.follows_snapshot() && self.missing().is_some()
    }

    /// Ends the catching up after a snapshot if the report of a peer shows that little is missing.
    pub(super) fn check_caught_up(&mut self, report: &Executed) {
        if self.snapshots.follows_one() && self.missing().is_none() {
            let own = self.executed_prefixes();
            let is_near = report.executed.slots_beyond(&own) < self.options.retention.fetch_after;
            if is_near && own.covers(&report.truncated) {
                self.snapshots.stop_following();
            }
        }
    }

    /// Prepares the request for a snapshot, because this replica lags. `from` has reported that. The
    /// replica first waits for decisions.
    pub(super) fn await_decisions(&mut self, now: Time, from: ReplicaId, missing: Dependencies) {
        let timer = self.snapshot_timer(now, &missing);
        self.snapshots.begin_lag(from, missing, self.executed(), timer);
    }

    /// Asks for a snapshot if no decisions arrive, or repeats the request if no part arrives.
    pub(super) fn on_snapshot_timer(&mut self, now: Time, out: &mut Vec<Output>) {
        let (executed, by_sender) = (self.executed(), self.rejects_by_sender());
        match self.snapshots.on_timer(executed, by_sender, self.unreachable(), &self.options) {
            SnapshotStep::Wait => self.set_snapshot_timer(now),
            SnapshotStep::Refetch => {
                self.set_snapshot_timer(now);
                self.request_progress(self.others(), out);
            }
            SnapshotStep::Request => self.request_part(now, out),
            SnapshotStep::Skip(peer) => {
                self.request_part(now, out);
                self.send_unreported(peer, out);
            }
        }
    }

    /// Handles a part of a snapshot. Requests the next one, or installs the snapshot.
    pub(super) fn on_snapshot_part(
        &mut self,
        now: Time,
        from: ReplicaId,
        mut message: SnapshotPart,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        self.store.machine.share_values(&mut message.content.values);
        let number = message.number;
        if self.options.resumes_snapshots && self.snapshots.is_repeated(from, &message) {
            // The link is slow, and the next part is behind this one.
            self.set_snapshot_timer(now);
        }
        let Some(content) = self.snapshots.add_part(from, message, self.drafts_snapshots())? else {
            self.request_part(now, out);
            return Ok(());
        };
        if let Err(unusable) = self.install(now, from, number, content, out) {
            let above = match unusable {
                // Later snapshots contain more.
                Unusable::TooOld => number,
                Unusable::Inconsistent => self.executed(),
            };
            self.snapshots.start_again(from, above);
            if self.rejects_by_sender() {
                self.snapshots.note_rejection(from, above);
            }
            self.set_snapshot_timer(now);
        }
        Ok(())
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

    /// Requests the next parts.
    fn request_part(&mut self, now: Time, out: &mut Vec<Output>) {
        self.set_snapshot_timer(now);
        let (to, requests) = self.snapshots.request(self.executed(), &self.options);
        out.extend(requests.into_iter().map(|it| Output::send(to, Message::FetchSnapshot(it))));
    }

    fn set_snapshot_timer(&mut self, now: Time) {
        let timer = self.snapshot_timer(now, self.missing().expect("the replica lags"));
        self.snapshots.set_timer(timer);
    }

    /// Returns when the timer of a lagging replica is next due, and the instance that it names.
    fn snapshot_timer(&self, now: Time, missing: &Dependencies) -> (Time, InstanceId) {
        let first = missing.first_beyond(&self.executed_prefixes());
        let resends = self.snapshots.resends();
        // Large messages are on their way then. Asking again would only put more of them on a slow link.
        let is_receiving = self.options.resumes_snapshots && self.snapshots.progress().is_some();
        let due = if is_receiving || self.follows_snapshot() {
            now + self.timeouts().resend_max.saturating_mul(1 << resends.min(2))
        } else {
            self.resend_time(now, resends)
        };
        (due, first.expect("a lagging replica lacks an instance"))
    }
}
