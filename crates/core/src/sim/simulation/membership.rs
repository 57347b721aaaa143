//! Lost disks and changes of the members in a random run.
//!
//! The run may crash any minority, but destroys no more than f members of any list that is still needed.
//! At its end it restarts only as many replicas as these lists need. Every change must then finish.
//!
//! Three properties cover more than in other runs:
//!
//! * `agreement`: the choice of the next epoch.
//! * `convergence`: its initial store and deduplication records, and the consistency of snapshots.
//! * `epochs`: the cut, the incarnations, and when a removed replica stops.
//!
//! `tests/library/membership.rs` detects the mutations of these rules.

use crate::sim::counter::Counter;
use crate::sim::simulation::machine::Machine;
use crate::sim::simulation::{Checked, ChosenAction, LIVENESS, Simulation};
use epaxos_analysis::check::Property;
use epaxos_observe::control::members::{MemberChange, PlannedChange, fresh_incarnation};
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::state::journal::StoredContents;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::epoch::{Incarnation, Member};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::SnapshotPart;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, ReplicaSet};

/// The fault phase.
impl Simulation<'_> {
    /// Returns a change or the loss of a disk, if one is due.
    pub(super) fn random_change(&mut self) -> Option<ChosenAction> {
        let is_overdue = self.changes.requests == 0 && self.action_count > self.plan.actions / 2;
        if self.plan.changes == 0 || self.rng.u32(..1000) >= self.plan.changes.into() && !is_overdue
        {
            return None;
        }
        let at = self.random_replica(|host| host.is_up() && host.membership().is_member())?;
        let members = self.members_at(at);
        let any = ReplicaId::from_index(self.rng.usize(..members.len()));
        let lost = self.failed(&members, |_| false);
        let size = CLUSTER_SIZES[self.rng.usize(..4).min(self.rng.usize(..4))];
        let change = match self.rng.u8(..6) {
            0 => return Some(ChosenAction::Wipe(any)),
            // A topology has no sites for further replicas.
            1..4 if size != members.len() && self.plan.topology.is_none() => {
                MemberChange::Resize(size)
            }
            _ if !lost.is_empty() && self.percent(80) => MemberChange::Replace(lost),
            _ => MemberChange::Replace(any.into()),
        };
        (self.changes.requests < REQUESTS_MAX && self.plan_change(at, change).is_some())
            .then_some(ChosenAction::Change(at, change))
    }

    /// Returns the steps of a change, if it is admitted.
    pub(super) fn plan_change(&self, at: ReplicaId, change: MemberChange) -> Option<PlannedChange> {
        let host = self.machines.get(at.index())?.host();
        let report = |id: ReplicaId| self.machines.get(id.index())?.host().report();
        let planned = change.plan(host.options(), host.membership(), self.fresh(), report).ok()?;
        let is_change = planned.request.members != self.members_at(at);
        (host.is_up() && is_change && self.may_lose(planned.wipes.iter().map(|it| it.0).collect()))
            .then_some(planned)
    }

    /// Whether each needed list keeps a majority without these disks.
    pub(super) fn may_lose(&self, disks: ReplicaSet) -> bool {
        let mut lists = self.changes.lists.iter();
        lists.all(|(_, list)| self.failed(list, |id| disks.contains(id)).len() <= list.len() / 2)
    }

    /// Returns the members that have lost their disks, or that satisfy `also`.
    fn failed(&self, members: &[Member], also: impl Fn(ReplicaId) -> bool) -> ReplicaSet {
        let is_lost = |id: ReplicaId| {
            self.host(id).membership().incarnation != members[id.index()].incarnation
        };
        ReplicaId::all(members.len()).filter(|id| is_lost(*id) || also(*id)).collect()
    }

    fn members_at(&self, id: ReplicaId) -> Vec<Member> {
        self.host(id).membership().members(self.plan.config.replicas())
    }

    fn fresh(&self) -> Incarnation {
        fresh_incarnation(self.hosts().map(Restartable::membership))
    }

    pub(super) fn change(&mut self, at: ReplicaId, change: MemberChange) -> Checked {
        let PlannedChange { wipes, request } =
            self.plan_change(at, change).expect("it is admitted");
        wipes.into_iter().try_for_each(|(id, _)| self.wipe(id))?;
        self.begin_step(at, self.now);
        match change {
            MemberChange::Resize(size) => self.write_command(format_args!("resize {size} @{at}")),
            MemberChange::Replace(ids) => {
                let ids: Vec<_> = ids.iter().map(|id| id.to_string()).collect();
                self.write_command(format_args!("replace {} @{at}", ids.join(" ")));
            }
        }
        self.changes.requests += 1;
        self.changes.lists.push((request.epoch + 1, request.members.clone()));
        let now = self.set_clock(at, self.now);
        self.call(at, |node| node.change(now, request.into()))?.expect("it is admitted");
        self.end_action(at)
    }

    /// Replaces the process and the disk of a replica, or adds the next replica.
    pub(super) fn wipe(&mut self, id: ReplicaId) -> Checked {
        self.write_command(format_args!("wipe {id}"));
        let (now, incarnation) = (self.set_clock(id, self.now), self.fresh());
        if id.index() == self.machines.len() {
            self.machines.push(Machine::planned(self.plan, self.habits, &self.server_mode, id));
        } else {
            self.coverage[Counter::Wipes] += 1;
        }
        let has_disk = self.machines[id.index()].disk.is_some();
        if has_disk {
            self.kill(id)?;
        }
        self.call(id, |node| node.wipe(now, incarnation))?;
        if has_disk {
            let waiting = self.disk(id).unstored();
            self.store(id, waiting)?;
        }
        Ok(())
    }

    /// Copies the state with which a replica has just started an epoch.
    pub(super) fn copy_start(&mut self, id: ReplicaId, number: u64) {
        self.changes.starts.insert((id, number), self.contents(id));
    }

    /// Checks that a part shows the store at the moment of its snapshot, although the sender reads it later.
    pub(super) fn check_part(&mut self, id: ReplicaId, part: &SnapshotPart) -> Checked {
        let (host, SnapshotPart { number, content, .. }) = (self.host(id), part);
        if host.membership().number() > 0
            && host.replica().is_some_and(|it| it.executed() == *number)
        {
            self.changes.snapshots.insert((id, *number), self.contents(id));
        }
        if let Some(StoredContents { values, writes, .. }) =
            self.changes.snapshots.get(&(id, *number))
            && !(content.values.iter().all(|it| values.contains(it))
                && content.writes.iter().all(|it| writes.contains(it)))
        {
            let sentence = format!("{id} sends a later state in snapshot {number}");
            return Err(self.finding(Property::Convergence.name(), sentence));
        }
        Ok(())
    }

    fn contents(&self, id: ReplicaId) -> StoredContents {
        self.host(id).image().store.expect("the replica is up").contents
    }

    /// Follows an event that is on the disk of its replica. Checks that all replicas start an epoch with the
    /// same store and the same records of writes.
    pub(super) fn follow_change(&mut self, id: ReplicaId, event: &ChangeEvent) -> Checked {
        if let ChangeEvent::Started(epoch) = event
            && let Some(own) = self.changes.starts.remove(&(id, epoch.number))
            && *self.changes.states.entry(epoch.number).or_insert_with(|| own.clone()) != own
        {
            return Err(self.finding(
                Property::Convergence.name(),
                format!("{id} {event} with another state"),
            ));
        }
        if let ChangeEvent::Established(epoch) = event {
            let is_needed =
                |(number, list): &(u64, _)| *number > epoch.number || *list == epoch.members;
            if epoch.number > self.coverage[Counter::Epochs] {
                self.changes.lists.retain(is_needed);
                (self.coverage[Counter::Epochs], self.coverage[Counter::Changed]) =
                    (epoch.number, 1);
                self.coverage[Counter::ChangedWithLateDisks] =
                    u64::from(self.machines[id.index()].disk.is_some());
            }
        }
        Ok(())
    }
}

/// The settling phase.
impl Simulation<'_> {
    /// Restarts replicas until each needed list has a majority.
    pub(super) fn restore_majorities(&mut self) -> Checked {
        for (_, list) in self.changes.lists.clone() {
            let (lost, failed) =
                (self.failed(&list, |_| false), self.failed(&list, |id| !self.is_up(id)));
            let excess = failed.len().saturating_sub(list.len() / 2);
            failed.without(lost).iter().take(excess).try_for_each(|id| self.restart(id))?;
        }
        Ok(())
    }

    /// Returns a replica that waits for the end of a change.
    pub(super) fn open_change(&self) -> Option<ReplicaId> {
        let is_open = |host: &&Restartable<Store>| {
            let own = host.membership();
            host.is_up() && own.is_member() && (own.seal.is_some() || !own.is_established())
        };
        self.hosts().find(is_open).map(Restartable::id)
    }

    /// Checks that every change has ended. Then opens new streams, as hosts do, so that replicas which
    /// have missed all of it learn of the last epoch.
    pub(super) fn end_changes(&mut self) -> Checked {
        if let Some(id) = self.open_change() {
            return Err(self.finding(LIVENESS, format!("the change never ends at {id}")));
        }
        self.open_streams()
    }

    /// Whether a member has outlived all peers that it knows. Only a stream from a later member can reach it.
    pub(super) fn has_orphan(&self) -> bool {
        let works = |id: ReplicaId| self.is_up(id) && self.host(id).membership().is_member();
        let is_alone = |id: ReplicaId| !id.successors(self.members_at(id).len()).any(works);
        ReplicaId::all(self.replica_count()).any(|id| works(id) && is_alone(id))
    }

    pub(super) fn open_streams(&mut self) -> Checked {
        let all = ReplicaSet::all(self.replica_count());
        for id in all.iter() {
            if self.is_up(id) {
                self.write_command(format_args!("reconnect {id}"));
                let now = self.set_clock(id, self.now);
                self.call(id, |node| node.reconnect(now, all.without(id.into())))?;
                self.end_action(id)?;
            }
        }
        Ok(())
    }

    /// Returns the members of the latest epoch that are up.
    pub(super) fn final_members(&self) -> impl Iterator<Item = &Restartable<Store>> {
        let up = self.hosts().filter(|host| host.is_up());
        let members = up
            .max_by_key(|host| host.membership().number())
            .map(|it| self.members_at(it.id()))
            .unwrap_or_default();
        let failed = self.failed(&members, |id| !self.is_up(id));
        ReplicaSet::all(members.len()).without(failed).iter().map(|id| self.host(id))
    }

    /// Whether a list lacks a majority only because members withhold from a recovery.
    pub(super) fn is_withheld(&self) -> bool {
        let is_absent = |id| {
            // The report assumes rule D6, which holds only from the first seal on.
            let durable = self.host(id).durable();
            let hides = |(_, it)| {
                (self.plan.config.options.rules.may_hide_conflict)(&durable.installed, it)
            };
            self.host(id).report().is_none_or(|it| it.withholds)
                || durable.membership.is_none() && durable.instances.iter().any(hides)
        };
        self.changes.lists.iter().any(|(_, list)| {
            let most = list.len() / 2;
            self.failed(list, |id| !self.is_up(id)).len() <= most
                && self.failed(list, is_absent).len() > most
        })
    }
}

/// The most changes that one run requests.
const REQUESTS_MAX: u8 = 6;
