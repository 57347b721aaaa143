//! The beginning of an epoch. To its replica, all earlier epochs are a truncated prefix of the log.
//! [`membership`](crate::membership) calls these methods.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::event::HeldFor;
use crate::replica::{DurableStore, Options, Output, Replica};
use crate::state::durable::Durable;
use crate::terms::command::{Command, StateMachine};
use crate::terms::epoch::{Epoch, Incarnation, Membership};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::Commit;
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns a replica with an empty disk. Its first journal entry replaces all that the host has stored.
    pub(crate) fn joining(options: Options, machine: M, incarnation: Incarnation) -> Self {
        let mut replica = Self::new(options, machine);
        *replica.membership_mut() = Membership::joining(incarnation);
        replica.note_installation(Some(Box::default()));
        replica
    }

    /// Becomes the replica of the next epoch, with the same store and the same clients. Returns the
    /// decisions in the old log, and the commands that wait for an instance.
    pub(crate) fn start_epoch(
        &mut self,
        now: Time,
        epoch: &Arc<Epoch>,
    ) -> (Vec<Commit>, Vec<Vec<Command>>) {
        let mut old = std::mem::replace(self, self.learner(now, epoch));
        std::mem::swap(&mut self.store, &mut old.store);
        std::mem::swap(&mut self.orders, &mut old.orders);
        self.store.begin_epoch(&epoch.base(), self.rules);
        (self.durable.truncated, self.durable.fence) = (epoch.base(), epoch.base());
        self.restore_log(true);
        self.snapshots = old.snapshots.after_epoch();
        self.continue_journal(&mut old);

        let decisions =
            old.durable.instances.iter().filter_map(|(id, it)| old.rules.decision(id, it));
        let mut waiting = old.losses.take();
        waiting.extend(old.held.release(now, &HeldFor::Change, 0));
        (decisions.collect(), waiting)
    }

    /// Proposes the commands that have waited for this epoch, or for a retry.
    pub(crate) fn lead_deferred(
        &mut self,
        now: Time,
        mut groups: Vec<Vec<Command>>,
        out: &mut Vec<Output>,
    ) {
        // A read waits twice if its client has repeated it after it was executed and forgotten.
        let mut seen = BTreeSet::new();
        for group in &mut groups {
            group.retain(|command| seen.insert(command.clone()));
        }
        for batch in self.end_hold(now, groups) {
            self.lead(now, batch.into(), None, out);
        }
    }

    /// Returns this replica in a later epoch, without the state with which that begins.
    pub(crate) fn learner(&self, now: Time, epoch: &Arc<Epoch>) -> Self {
        let (id, size, base) = (self.id(), epoch.members.len(), epoch.base());
        let durable = Durable {
            next_slot: base.prefix(id),
            // No member takes part before it has executed the base.
            executed_by: vec![base; size],
            membership: Some(Arc::new(self.durable.membership().starting(id, epoch.clone()))),
            ..Durable::new(size)
        };
        let options = Options { quorums: epoch.quorums(), ..self.options.clone() };
        let mut learner =
            Self::with_state(options, durable, DurableStore::new(id, M::from_contents(Vec::new())));
        learner.peers.set_unreachable(now, self.unreachable() & learner.others());
        learner
    }

    /// Lets a [learner](Self::learner) fetch a snapshot, as any lagging replica does.
    pub(crate) fn fetch_base(&mut self, now: Time, from: ReplicaId, out: &mut Vec<Output>) {
        self.await_decisions(now, from, self.durable.membership().base());
        self.on_snapshot_timer(now, out);
    }

    /// Returns the commands whose clients wait here.
    pub(crate) fn open_commands(&self) -> Vec<Command> {
        self.store.requests.open_images().into_iter().map(|open| open.command).collect()
    }

    /// Returns the commands that have no answer yet, each with the time of its arrival.
    pub fn waiting(&self) -> impl Iterator<Item = (Command, Time)> + use<M> {
        let open = self.store.requests.open_images().into_iter();
        open.filter(|open| open.answered.is_none()).map(|open| (open.command, open.proposed))
    }

    /// Treats the members as silent that have not started the epoch.
    pub(crate) fn avoid_unstarted(&mut self, now: Time) {
        if let Membership { epoch: Some(_), started, .. } = self.durable.membership() {
            self.others()
                .without(*started)
                .iter()
                .for_each(|peer| _ = self.peers.mark_silent(now, peer));
        }
    }

    /// Repeats what these members have ignored before they started the epoch.
    pub(crate) fn welcome(&mut self, peers: ReplicaSet, out: &mut Vec<Output>) {
        for peer in peers.iter() {
            self.peers.mark_responsive(peer);
            let own = self.durable.instances.row(self.id());
            self.send_decisions(
                peer,
                own.map(|(slot, it)| (InstanceId::new(self.id(), slot), it)),
                out,
            );
        }
        for id in self.attempts.instances() {
            if !(self.attempts.unanswered(id, self.others()) & peers).is_empty() {
                self.resend(id, out);
            }
        }
        if self.executed_prefixes() != self.durable.membership().base() {
            self.request_progress(peers, out);
        }
    }
}
