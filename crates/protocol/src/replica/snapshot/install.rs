//! The installation of a snapshot: the store and the executed instances of another replica replace
//! those of this one. Its votes, its promises and its own next slot stay, so that it contradicts
//! nothing that it has said.
//!
//! The snapshot must contain every instance that this replica has executed. Otherwise this replica
//! would have to execute some of them again, and could no longer determine their order: others may
//! have recovered them after the truncation of the earlier ones.

use std::sync::Arc;

use crate::event::Event;
use crate::replica::{Deviation, DurableStore, Output, Replica};
use crate::state::durable::Durable;
use crate::state::journal::StoredContents;
use crate::state::snapshot::{InstalledState, Omitted};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::{Instance, Phase};
use crate::terms::message::{Commit, SnapshotContent, SnapshotProgress};
use crate::terms::time::Time;

/// Why a replica cannot install a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unusable {
    /// This replica has executed an instance that the snapshot does not contain.
    TooOld,
    /// The parts do not fit together: the sender has restarted between them.
    Inconsistent,
}

impl<M: StateMachine> Replica<M> {
    /// Replaces the state of this replica by a snapshot of `from`, and resumes normal operation if it
    /// contains all missing instances. On an error, nothing changes.
    pub(super) fn install(
        &mut self,
        now: Time,
        from: ReplicaId,
        number: u64,
        content: SnapshotContent,
        out: &mut Vec<Output>,
    ) -> Result<(), Unusable> {
        let executed = executed_prefixes(&content, number).ok_or(Unusable::Inconsistent)?;
        let unknown = self.executed_beyond(&executed, &content.executed);
        if !unknown.is_empty() || !executed.covers(&self.durable.truncated) {
            // The sender may be unable to decide them alone, and then its snapshots never contain them.
            self.send_decisions(from, unknown.into_iter(), out);
            return Err(Unusable::TooOld);
        }
        let content = self.rules.takes_over(content);
        let SnapshotContent { progress, executed: decisions, values, writes } = content;
        let progress = progress.ok_or(Unusable::Inconsistent)?;
        self.take_over_log(from, &executed, &progress, decisions);

        let durable = std::mem::replace(&mut self.durable, Durable::new(0));
        let retained = durable.instances.iter().filter(|(_, it)| it.phase == Phase::Executed);
        let truncated = durable.truncated.slots_beyond(&Dependencies::NONE);
        let executed = truncated + retained.count() as u64;
        // The memory of the old store serves the new one.
        self.store = DurableStore::new(self.options.id, M::from_contents(Vec::new()));
        let contents = StoredContents { executed, values: values.clone(), writes };
        let journaled = self.options.journaled.then(|| Box::new(contents.clone()));
        let store = DurableStore::from_contents(self.options.id, contents);
        let store = store.expect("the network rejects invalid records");

        let mut replica = Self::rebuild(self.options.clone(), durable, store, true);
        replica.truncation.inherit(&self.truncation, from, &progress.truncated);
        replica.peers = self.peers.after_snapshot();
        replica.snapshots = self.snapshots.after_snapshot();
        replica.note_installation(journaled);
        let missing = *self.missing().expect("only a lagging replica installs a snapshot");
        *self = replica;
        self.emit(out, || {
            let Durable { instances, truncated, .. } = &self.durable;
            let instances = instances.iter().map(|(id, it)| (id, it.clone())).collect();
            let (truncated, omitted) = (*truncated, Omitted::default());
            let state = InstalledState { truncated, instances, values, executed, omitted };
            Event::SnapshotInstalled { from, number, state: Arc::new(state) }
        });
        if self.executed_prefixes().covers(&missing) {
            self.emit(out, || Event::CaughtUp);
            self.start(now, out);
        } else {
            // Others have truncated even more.
            self.await_decisions(now, from, missing);
            let pass = self.execution.advance();
            self.execute(now, &pass, out);
            self.request_progress(self.others(), out);
        }
        Ok(())
    }

    /// Returns the instances in the log that this replica has executed and a snapshot does not contain.
    /// `decisions` are those of the snapshot beyond its truncated prefixes, in order.
    fn executed_beyond(
        &self,
        executed: &Dependencies,
        decisions: &[Commit],
    ) -> Vec<(InstanceId, &Instance)> {
        let is_in_snapshot = |id| {
            executed.contains(id) || decisions.binary_search_by_key(&id, |it| it.instance).is_ok()
        };
        let own = self.durable.instances.iter().filter(|(_, it)| it.phase == Phase::Executed);
        own.filter(|(id, _)| !is_in_snapshot(*id)).collect()
    }

    /// Adds the executed instances of a snapshot to the log, and what its sender knows about the
    /// progress of the others.
    fn take_over_log(
        &mut self,
        from: ReplicaId,
        executed: &Dependencies,
        progress: &SnapshotProgress,
        decisions: Vec<Commit>,
    ) {
        let own = self.options.id;
        let Durable { instances, truncated, executed_by, has_reported, installed, .. } =
            &mut self.durable;
        truncated.merge(&progress.truncated);
        for row in ReplicaId::all(executed_by.len()) {
            instances.remove_before(row, truncated.prefix(row));
            if row != own {
                executed_by[row.index()].merge(&progress.executed_by[row.index()]);
            }
        }
        executed_by[from.index()].merge(executed);
        *has_reported = true;
        installed.merge(truncated);
        for Commit { instance: id, payload, attributes, path } in decisions {
            if truncated.contains(id) {
                continue;
            }
            let instance = instances.get_or_insert_with(id, || Instance::new(id));
            if !instance.phase.is_committed() {
                instance.commit(payload, attributes, path);
            }
            if instance.phase == Phase::Committed {
                instance.execute();
            }
        }
        self.forget_installed();
    }

    /// Whether a recovery of an instance could miss a conflict because this replica has installed a
    /// snapshot. Suppose that this replica holds a proposal unchanged from before its gap, and that a
    /// truncated instance conflicts with the proposal. This replica cannot report the conflict, so the
    /// recovery could decide the proposal. That is harmless only if all replicas have executed the
    /// truncated instance: they then execute the recovered one after it.
    pub(in crate::replica) fn may_hide_conflict(&self, id: InstanceId) -> bool {
        let replicas = self.options.quorums.replicas();
        let follows_d6 = self.durable.membership.is_some() || self.options.is_in_server_mode;
        self.holds_from_before_gap(id)
            && (!follows_d6 || self.rules.membership.may_withhold(self.id(), id, replicas))
    }

    fn holds_from_before_gap(&self, id: InstanceId) -> bool {
        let Durable { instances, installed, .. } = &self.durable;
        *installed != Dependencies::NONE
            && instances.get(id).is_some_and(|known| self.rules.may_hide_conflict(installed, known))
    }

    /// Notes if a replica outside server mode would withhold from a recovery in which this one takes part.
    pub(in crate::replica) fn note_d6(&self, id: InstanceId, out: &mut Vec<Output>) {
        if self.durable.membership.is_none() && self.holds_from_before_gap(id) {
            out.push(Output::Deviate(Deviation::FollowedD6));
        }
    }

    /// Returns the undecided instances from whose recovery this replica withholds.
    pub(crate) fn withheld(&self) -> impl Iterator<Item = InstanceId> {
        let may_withhold = self.durable.installed != Dependencies::NONE;
        let undecided = may_withhold.then(|| self.undecided()).into_iter().flatten();
        undecided.filter(|id| self.may_hide_conflict(*id))
    }

    /// Asks the replicas that may not have executed all installed instances for their progress. They
    /// reply with a report, or learn that they lag.
    pub(in crate::replica) fn ask_for_installed(&self, out: &mut Vec<Output>) {
        for peer in self.options.others().filter(|peer| self.is_lagging(*peer)) {
            self.send_truncated(peer, out);
        }
    }

    /// Forgets which instances this replica has taken over with a snapshot, if all replicas have
    /// executed them.
    pub(in crate::replica) fn forget_installed(&mut self) {
        let Durable { installed, executed_by, .. } = &self.durable;
        let has_executed = |peer: ReplicaId| executed_by[peer.index()].covers(installed);
        if *installed != Dependencies::NONE && self.options.others().all(has_executed) {
            self.durable.installed = Dependencies::NONE;
        }
    }
}

/// Returns the executed prefixes of a snapshot. `None` if its parts do not fit together.
fn executed_prefixes(content: &SnapshotContent, number: u64) -> Option<Dependencies> {
    let SnapshotContent { progress, executed, .. } = content;
    let truncated = progress.as_ref()?.truncated;
    let count = truncated.slots_beyond(&Dependencies::NONE) + executed.len() as u64;
    let is_in_order = executed.is_sorted_by(|one, next| one.instance < next.instance);
    if !is_in_order || count != number || executed.iter().any(|it| truncated.contains(it.instance))
    {
        return None;
    }
    let mut prefixes = truncated;
    for Commit { instance, .. } in executed {
        if instance.slot == prefixes.prefix(instance.replica) {
            prefixes.add(*instance);
        }
    }
    Some(prefixes)
}
