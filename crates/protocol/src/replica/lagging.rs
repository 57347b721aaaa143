//! Lagging replicas: those that have not executed instances that others have truncated.
//!
//! Retaining all commands for a replica that may never come back would take more and more memory.
//! If a replica lags too far, the others truncate without it, as long as they are a majority. From
//! then on they ignore its requests and report the truncation. The instances that they lead or
//! pre-accept depend on all truncated ones, so the lagging replica cannot execute past its gap. It
//! fetches a snapshot (`snapshot.rs`).
//!
//! A truncation must not hide a conflict from a recovery. A replica therefore extends its *fence* before
//! it truncates without a lagging one: every instance that it leads or pre-accepts from then on
//! depends on the instances to truncate. It truncates them only after all instances that it knew at
//! that time are decided. Until then it can still report conflicts with those. Later proposals that
//! it holds unchanged depend on the truncated instances.

use std::collections::BTreeSet;

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::durable::Durable;
use crate::event::{Event, Reason};
use crate::id::{InstanceId, ReplicaId};
use crate::log_size::LogSize;
use crate::message::{Message, Truncated};
use crate::quorum::ReplicaSet;
use crate::replica::{Output, Replica, Stage};
use crate::retention::Retention;
use crate::time::Time;

/// A planned truncation that does not wait for lagging replicas.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PendingTruncation {
    /// For each row, the prefix to truncate.
    pub(super) up_to: Dependencies,
    /// The instances that were undecided when this replica set the fence. They must be decided
    /// first.
    pub(super) undecided: BTreeSet<InstanceId>,
}

impl<M: StateMachine> Replica<M> {
    /// Whether another replica has not executed instances that this one has truncated.
    pub fn is_lagging(&self, id: ReplicaId) -> bool {
        self.lagging.contains(id)
    }

    /// Returns the replicas that [lag](Self::is_lagging), as the durable state implies.
    pub(super) fn find_lagging(&self) -> ReplicaSet {
        let Durable { executed_by, truncated, .. } = &self.durable;
        self.peers().filter(|peer| !executed_by[peer.index()].covers(truncated)).collect()
    }

    /// Truncates what a majority has executed, if the other replicas lag too far. `own` are the
    /// executed prefixes of this replica.
    pub(super) fn truncate_without_lagging(&mut self, own: &Dependencies, out: &mut Vec<Output>) {
        let excluded = self.excluded_peers(own);
        if excluded.is_empty() {
            self.pending_truncation = None;
            return self.maybe_end_fence();
        }
        if self.pending_truncation.is_none() {
            let mut up_to = *own;
            for peer in self.peers().filter(|peer| !excluded.contains(*peer)) {
                up_to = up_to.intersection(&self.durable.executed_by[peer.index()]);
            }
            let up_to = self.without_retained(&up_to);
            if !self.is_worth_truncating(&up_to) {
                return;
            }
            self.durable.fence.merge(&up_to);
            let undecided = self.undecided().collect();
            self.pending_truncation = Some(PendingTruncation { up_to, undecided });
        }
        let recovers = self.attempts.iter().any(|(_, attempt)| {
            matches!(attempt.stage, Stage::Recovering(_) | Stage::Validating(_) | Stage::Waiting(_))
        });
        let instances = &self.durable.instances;
        let is_open =
            |id: &InstanceId| instances.get(*id).is_some_and(|it| !it.phase.is_committed());
        let pending = self.pending_truncation.as_mut().expect("the fence is set");
        pending.undecided.retain(is_open);
        if pending.undecided.is_empty() && !recovers {
            let up_to = pending.up_to;
            self.pending_truncation = None;
            if self.is_worth_truncating(&up_to) {
                self.truncate(&up_to, out);
            }
        }
    }

    /// Removes the fence, if the rules permit it. The standard rules never do.
    fn maybe_end_fence(&mut self) {
        let Durable { fence, executed_by, .. } = &self.durable;
        let has_truncated = |peer: ReplicaId| {
            (self.truncated_by[peer.index()].covers(fence) || self.options.rules.is_first_release)
                && executed_by[peer.index()].covers(fence)
        };
        if *fence != Dependencies::NONE
            && (self.options.rules.ends_fence)(self.peers().all(has_truncated))
        {
            self.durable.fence = Dependencies::NONE;
        }
    }

    /// Returns the replicas for which a truncation does not wait: lagging ones first, then those
    /// that exceed the limits, furthest behind first. Never so many that the others are no
    /// majority.
    fn excluded_peers(&self, own: &Dependencies) -> ReplicaSet {
        if self.options.rules.is_first_release {
            return self.peers_far_behind(own);
        }
        let executed_by = |peer: ReplicaId| &self.durable.executed_by[peer.index()];
        let mut excluded = self.lagging;
        if self.exceeds_max_lag(self.retained()) {
            for peer in self.peers() {
                if !excluded.contains(peer) && self.retains_too_much(executed_by(peer), own) {
                    excluded.insert(peer);
                }
            }
        }
        for _ in self.options.quorums.failures()..excluded.len() {
            let rank = |peer: &ReplicaId| {
                (self.is_lagging(*peer), own.slots_beyond(executed_by(*peer)), *peer)
            };
            excluded.remove(excluded.iter().min_by_key(rank).expect("there are too many"));
        }
        excluded
    }

    /// Whether [`Retention`] forbids to retain this amount for a replica.
    fn exceeds_max_lag(&self, amount: LogSize) -> bool {
        let Retention { max_lag, max_lag_bytes, .. } = self.options.retention;
        amount.commands > max_lag || amount.bytes > max_lag_bytes
    }

    /// Whether the log retains more for a replica that has executed these prefixes than
    /// [`Retention`] allows. Reads the retained instances only if their total exceeds a limit, which
    /// is rare.
    pub(super) fn retains_too_much(&self, executed: &Dependencies, own: &Dependencies) -> bool {
        let mut rows = ReplicaId::all(self.options.quorums.replicas());
        let slots =
            |row| executed.prefix(row).max(self.durable.truncated.prefix(row))..own.prefix(row);
        // Each instance counts as at least one command.
        let count = rows.clone().map(slots).map(|slots| slots.end.saturating_sub(slots.start));
        if count.sum::<u64>() > self.options.retention.max_lag {
            return true;
        }
        let mut amount = LogSize::NONE;
        self.exceeds_max_lag(self.retained())
            && rows.any(|row| {
                slots(row).any(|slot| {
                    amount += LogSize::of(&self.durable.instances[InstanceId::new(row, slot)]);
                    self.exceeds_max_lag(amount)
                })
            })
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
        out.push(Output::Send {
            to,
            message: Message::Truncated(Truncated { instance, truncated }),
        });
    }

    /// Handles the report that another replica has truncated instances. If this replica has not
    /// executed them, it is lagging, and stops leading instances and answering clients.
    pub(super) fn on_truncated(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: Truncated,
        out: &mut Vec<Output>,
    ) {
        if self.executed_prefixes().covers(&message.truncated) {
            // The sender does not know the progress of this replica.
            let report = self.progress_report(message.instance, false);
            out.push(Output::Send { to: from, message: report });
            return self.ignore(from, &Message::Truncated(message), Reason::NotWaiting, out);
        }
        let Truncated { instance, truncated } = message;
        if let Some(incoming) = &mut self.incoming {
            return incoming.missing.merge(&truncated);
        }
        self.attempts.clear();
        self.validating.clear();
        self.recovery_timers.clear();
        self.timers.clear();
        self.requests.close_all();
        self.await_decisions(now, from, truncated);
        self.emit(out, || Event::Lagging { by: from, instance });
    }

    /// Resumes normal operation after this replica has executed all missing instances.
    pub(super) fn rejoin(&mut self, now: Time, last: InstanceId, out: &mut Vec<Output>) {
        if self.incoming.is_none() {
            return;
        }
        let executed = self.executed_prefixes();
        let Some(incoming) = self.incoming.take_if(|it| executed.covers(&it.missing)) else {
            return;
        };
        self.timers.remove(&incoming.timer);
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
