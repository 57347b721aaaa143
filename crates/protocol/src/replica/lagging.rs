//! Lagging replicas: those that have not executed instances that others have truncated.
//!
//! Retaining all commands for a replica that may never come back would take more and more memory.
//! If a replica lags too far, the others truncate without it, as long as they are a majority. From
//! then on they ignore its requests and report the truncation. The instances that they lead or
//! pre-accept depend on all truncated ones, so the lagging replica cannot execute past its gap. It
//! fetches a snapshot (`snapshot.rs`).
//!
//! A truncation must not hide a conflict from a recovery. A replica therefore extends its *fence* before it truncates
//! without a lagging one: every instance that it leads or pre-accepts from then on depends on the instances to
//! truncate. It truncates them only after all instances that it knew at that time are decided. Until then it can still
//! report conflicts with those. Later proposals that it matches depend on the truncated instances.
//!
//! One truncation excludes at most f replicas. Different replicas may exclude different ones, and a snapshot passes on
//! the lagging replicas of its sender. A replica may then count more than f, but still truncates only what a majority
//! has executed.

use crate::event::{Event, Reason};
use crate::replica::state::{Attempts, Held};
use crate::replica::{Output, Replica};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{Message, Truncated};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Whether another replica has not executed instances that this one has truncated.
    pub fn is_lagging(&self, id: ReplicaId) -> bool {
        self.truncation.lagging().contains(id)
    }

    /// Returns the prefixes that other replicas have truncated and this replica has not executed.
    /// `None` unless this replica is lagging. A lagging replica leads no instances and answers no
    /// clients.
    pub fn missing(&self) -> Option<&Dependencies> {
        self.snapshots.missing()
    }

    /// Truncates what a majority has executed, if the other replicas lag too far. `own` are the
    /// executed prefixes of this replica.
    pub(super) fn truncate_without_lagging(&mut self, own: &Dependencies, out: &mut Vec<Output>) {
        let excluded = self.excluded_peers(own);
        if excluded.is_empty() {
            return self.truncation.cancel_plan(&mut self.durable, &self.options);
        }
        if self.truncation.planned().is_none() {
            let by_majority = self.others().without(excluded).iter().fold(*own, |by_all, peer| {
                by_all.intersection(&self.durable.executed_by[peer.index()])
            });
            let Some(up_to) = self.excess(&by_majority) else { return };
            let undecided = self.undecided().collect();
            self.truncation.plan(up_to, undecided, &mut self.durable);
        }
        let is_recovering = self.attempts.is_recovering();
        if let Some(up_to) = self.truncation.take_plan(is_recovering, &self.durable, &self.options)
        {
            self.truncate(&up_to, out);
        }
    }

    /// Returns the undecided instances that this replica knows or whose ballot it has joined.
    pub(super) fn undecided(&self) -> impl Iterator<Item = InstanceId> {
        ReplicaId::all(self.options.quorums.replicas()).flat_map(|row| {
            let open = self.durable.instances.row_from(row, self.execution.executed(row));
            let open = open.filter(|(_, instance)| !instance.phase.is_committed());
            open.map(move |(slot, _)| InstanceId::new(row, slot))
        })
    }

    /// Reports the truncated prefixes to a replica that has not executed them.
    pub(super) fn send_truncated(&self, to: ReplicaId, out: &mut Vec<Output>) {
        let truncated = self.durable.truncated;
        let instance = truncated.first_beyond(&self.durable.executed_by[to.index()]);
        let instance = instance.expect("the receiver is lagging");
        out.push(Output::send(to, Message::Truncated(Truncated { instance, truncated })));
    }

    /// Handles the report that another replica has truncated instances. If this replica has not
    /// executed them, it is lagging, and stops leading instances and answering clients.
    pub(super) fn on_truncated(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Truncated,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let Truncated { instance, truncated } = *message;
        if self.executed_prefixes().covers(&truncated) {
            // The sender does not know the progress of this replica.
            out.push(Output::send(from, self.progress_report(instance, false)));
            return Err(Reason::NotWaiting);
        }
        if self.follows_snapshot() {
            self.fetches.cancel(from);
        }
        if self.missing().is_some() {
            self.snapshots.extend_lag(&truncated);
            return Ok(());
        }
        self.abandon_work();
        self.await_decisions(now, from, truncated);
        self.emit(out, || Event::Lagging { by: from, instance });
        Ok(())
    }

    /// Ends all attempts, and forgets the waiting clients.
    pub(crate) fn abandon_work(&mut self) {
        self.attempts = Attempts::new(self.options.quorums.replicas());
        self.recoveries.cancel_all();
        self.store.requests.close_all();
        self.held = Held::default();
        self.losses.take();
    }

    /// Resumes normal operation after this replica has executed all missing instances.
    pub(super) fn rejoin(&mut self, now: Time, last: InstanceId, out: &mut Vec<Output>) {
        if self.missing().is_none_or(|missing| !self.executed_prefixes().covers(missing)) {
            return;
        }
        self.snapshots.end_lag();
        self.emit(out, || Event::CaughtUp);
        self.broadcast_progress(last, out);
        for id in self.undecided().collect::<Vec<_>>() {
            self.resume(now, id);
        }
        for id in self.execution.blockers().collect::<Vec<_>>() {
            self.schedule_recovery(now, id);
        }
    }
}
