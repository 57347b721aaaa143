//! The end of an epoch: a sealed replica leads nothing, and decides what remains inside the cut.
//! [`membership`](crate::membership) calls these methods.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::event::{Cause, HeldFor};
use crate::replica::{Output, Replica};
use crate::rules::membership::could_hide_conflict;
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::{Command, Payload, StateMachine};
use crate::terms::epoch::Membership;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Path;
use crate::terms::message::{Commit, MessageKind};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    pub(crate) fn membership_mut(&mut self) -> &mut Membership {
        Arc::make_mut(self.durable.membership.get_or_insert_with(|| Arc::new(Membership::FOUNDER)))
    }

    /// Whether the seal, if any, lets this replica act on such a message about an instance.
    pub(crate) fn votes_in(&self, kind: MessageKind, id: InstanceId) -> bool {
        let seal = self.durable.membership().seal.as_ref();
        seal.is_none_or(|seal| seal.limit.contains(id) || !self.rules.membership.is_limited(kind))
    }

    /// Whether new instances must wait for the next epoch.
    pub(super) fn is_sealed(&self) -> bool {
        self.durable.membership().seal.iter().any(|seal| self.rules.membership.stops_leading(seal))
    }

    /// Holds the commands of a new instance back until the next epoch.
    pub(super) fn defer(
        &mut self,
        commands: &[Command],
        instead_of: Option<InstanceId>,
        out: &mut Vec<Output>,
    ) {
        if self.rules.membership.defers(instead_of) {
            self.emit(out, || self.held_event(&HeldFor::Change, commands));
            self.held.hold(HeldFor::Change, commands.to_vec());
        }
    }

    /// Whether this replica would take no part in the recovery of some instance during a drain.
    pub(crate) fn withholds(&self) -> bool {
        let (own, replicas) = (self.id(), self.options.quorums.replicas());
        self.withheld().any(|id| could_hide_conflict(own, id, replicas))
    }

    /// D3, D4: works on every undecided slot inside the cut, if the cut is known.
    pub(crate) fn begin_drain(&mut self, now: Time, out: &mut Vec<Output>) {
        let Some(next) = self.durable.membership().decision().cloned() else { return };
        let (cut, present) = (next.cut(), self.durable.membership().members(next.previous_size));
        for peer in self.options.others().filter(|peer| peer.index() < next.members.len()) {
            if !next.names(peer, present[peer.index()].incarnation) {
                self.peers.mark_silent(now, peer);
            }
        }
        self.void_beyond(now, &cut, out);
        for id in self.attempts.instances() {
            self.resend(id, out);
        }
        self.recoveries.hurry(now, &self.options);
        ReplicaId::all(next.previous_size).for_each(|row| self.schedule_row(now, row, &cut));
        self.hurry_takeovers(now);
        if !self.executed_prefixes().covers(&cut) {
            self.request_progress(self.others(), out);
        }
    }

    /// Continues the drain after a step. Returns whether it is complete (D5).
    pub(crate) fn drain(&mut self, now: Time, cut: &Dependencies, out: &mut Vec<Output>) -> bool {
        self.void_beyond(now, cut, out);
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            let first = InstanceId::new(row, self.execution.committed(row));
            if !self.recoveries.is_scheduled(first) && self.attempts.stage(first).is_none() {
                self.schedule_row(now, row, cut);
            }
        }
        self.rules.membership.is_complete(self.id(), &self.executed_prefixes(), cut)
    }

    /// Asks a replica that has completed the epoch for the missing decisions.
    pub(crate) fn fetch_cut(&mut self, from: ReplicaId, cut: &Dependencies, out: &mut Vec<Output>) {
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            if self.others().contains(from) && self.execution.committed(row) < cut.prefix(row) {
                self.fetch(row, from, cut.prefix(row), out);
            }
        }
    }

    /// Sets the recovery timers for the next undecided slots of a row, known or not.
    fn schedule_row(&mut self, now: Time, row: ReplicaId, cut: &Dependencies) {
        let first = self.execution.committed(row);
        let end = cut.prefix(row).min(first + self.options.thresholds[Threshold::RecoveredAtOnce]);
        (first..end).for_each(|slot| self.schedule_recovery(now, InstanceId::new(row, slot)));
    }

    /// D2: records a no-op in each slot beyond the cut that this replica holds or waits for. It needs no
    /// votes, since no command can have a majority there.
    fn void_beyond(&mut self, now: Time, cut: &Dependencies, out: &mut Vec<Output>) {
        loop {
            let mut awaited: BTreeSet<_> = self.execution.blockers().collect();
            for row in ReplicaId::all(self.options.quorums.replicas()) {
                let first = cut.prefix(row).max(self.execution.committed(row));
                let held = self.durable.instances.row_from(row, first);
                awaited.extend(held.map(|(slot, _)| InstanceId::new(row, slot)));
            }
            for id in self.attempts.validating().clone() {
                awaited
                    .extend(self.attempts.validation(id).iter().flat_map(|it| it.conflicts.keys()));
            }
            awaited.retain(|id| {
                self.rules.membership.is_void(*id, cut) && !self.execution.is_committed(*id)
            });
            if awaited.is_empty() {
                return;
            }
            for instance in awaited {
                let path = Path::Recovery;
                let noop =
                    Commit { instance, payload: Payload::Noop, attributes: Attributes::NONE, path };
                let pass = self.record_decision(noop, Cause::BeyondCut, out);
                self.act_on_decision(now, instance, path, &pass, out);
            }
        }
    }
}
