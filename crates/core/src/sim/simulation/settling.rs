//! The settling phase of a run: the faults have ended, and the cluster must finish all work.

use crate::sim::counter::Counter;
use crate::sim::simulation::{Checked, LIVENESS, NODE, SETTLING_MAX, STEADY_LOAD, Simulation};
use crate::sim::steady_load::check_steady_load;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::event::{Timer, TimerKind};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::rules::membership::could_hide_conflict;
use epaxos_protocol::state::durable::Durable;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::{Operation, Payload, Sweep};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

impl Simulation<'_> {
    pub(super) fn settling_phase(&mut self) -> Checked {
        self.after_faults = true;
        for id in ReplicaId::all(self.replica_count()) {
            self.set_conditions(id, &NetworkConditions::default())?;
            self.call(id, |node| node.set_congested(ReplicaSet::NONE))?;
            self.end_action(id)?;
        }
        self.lasting_phase()?;
        for id in ReplicaId::all(self.replica_count()) {
            if !self.is_up(id) && self.plan.all_restart {
                self.restart(id)?;
            }
        }
        if self.plan.changes > 0 {
            self.restore_majorities()?;
        }
        if self.plan.suspicions > 0 {
            // The probes find the truth.
            let all = ReplicaSet::all(self.replica_count());
            let down: ReplicaSet = all.iter().filter(|id| !self.is_up(*id)).collect();
            all.without(down).iter().try_for_each(|id| self.set_unreachable(id, down))?;
        }
        let start = self.clocks.into_iter().max().unwrap_or_default();
        self.write_command("run");
        let settled =
            if self.plan.changes > 0 { self.settle_changes(start) } else { self.settle(start) };
        if let Err(finding) = settled {
            // If too many replicas are down, the cluster need not finish its work.
            return if finding.property == LIVENESS && !self.has_quorum() {
                self.coverage.withheld.extend(self.open_change().map(|_| self.plan.seed));
                Ok(())
            } else {
                Err(finding)
            };
        }
        // An instance that is left to others has kept its timer running until the end of the time
        // limit. The following requests then need a limit of their own.
        let is_idle = self.hosts().all(|host| host.next_timer().is_none());
        let start = if is_idle && self.plan.changes == 0 { start } else { start.max(self.now) };
        // A replica that has received no message about an instance learns of it only when it
        // executes something that depends on it. These reads depend on every write.
        for id in
            ReplicaId::all(self.replica_count()).filter(|id| self.leads(*id)).collect::<Vec<_>>()
        {
            self.propose(id, self.keys.iter().map(|key| Operation::get(key).into()).collect())?;
        }
        let settled = self
            .settle(start)
            .and_then(|()| self.overwrite_left_reads(start))
            .and_then(|()| self.repeat_after_sweeps(start))
            .and_then(|()| self.check_end());
        match settled {
            Err(finding) if finding.property == LIVENESS && !self.has_quorum() => {}
            Err(finding) if finding.property == LIVENESS && self.is_full_of_withheld() => {
                self.coverage[Counter::ExcusedMemoryLimit] += 1;
            }
            settled => settled?,
        }
        for id in ReplicaId::all(self.replica_count()) {
            self.check_invariants(id);
            self.check_copies(id)?;
            if let Some(message) = self.machines[id.index()].at_gate.first() {
                return Err(self.finding(NODE, format!("the gate of {id} has lost {message}")));
            }
        }
        self.checker.finish();
        self.coverage[Counter::Undecided] += self.checker.undecided().len() as u64;
        self.check()?;
        if !self.plan.steady_load {
            return Ok(());
        }
        self.coverage[Counter::SteadyLoads] += 1;
        check_steady_load(&self.plan.config.options, self.plan.seed)
            .map_err(|sentence| self.finding(STEADY_LOAD, sentence))
    }

    fn settle_changes(&mut self, start: Time) -> Checked {
        match self.settle(start) {
            // Members that withhold from a recovery wait for those that are down.
            Err(finding) if finding.property == LIVENESS && !self.has_quorum() => {
                let down: Vec<_> =
                    self.hosts().filter(|host| !host.is_up()).map(Restartable::id).collect();
                down.into_iter().try_for_each(|id| self.restart(id))?;
                self.settle(self.now)?;
            }
            Err(finding) if finding.property == LIVENESS && self.has_orphan() => {
                self.open_streams()?;
                self.settle(self.now)?;
            }
            settled => settled?,
        }
        self.end_changes()?;
        self.settle(start.max(self.now))
    }

    /// Writes the keys of reads that a replica [leaves to others](Self::is_left_to_others). The
    /// protocol decides such an instance only if a command depends on it, and no read does.
    fn overwrite_left_reads(&mut self, start: Time) -> Checked {
        for id in ReplicaId::all(self.replica_count()) {
            let known = self.host(id).durable().instances.iter();
            let left = known.filter(|(instance, state)| {
                let timer = Timer { instance: *instance, kind: TimerKind::Recover };
                !state.phase.is_committed() && self.is_left_to_others(id, timer)
            });
            let operations =
                left.flat_map(|(_, state)| &state.payload).flat_map(Payload::operations);
            let reads = operations.filter(|operation| !operation.is_write());
            // Every write depends on a list.
            let key =
                |read: &Operation| if read.is_list() { "x".into() } else { read.key().clone() };
            let writes: Vec<_> = reads.map(|read| Operation::Delete(key(read)).into()).collect();
            if !writes.is_empty() && self.leads(id) {
                self.propose(id, writes)?;
                self.settle(start.max(self.now))?;
            }
        }
        Ok(())
    }

    /// In a run with sweeps, proposes two more, and repeats the requests whose records these may have dropped.
    fn repeat_after_sweeps(&mut self, start: Time) -> Checked {
        if !self.plan.sweeps {
            return Ok(());
        }
        let sweep = vec![Operation::Sweep(Sweep::Ordinary).into()];
        for proposals in [sweep.clone(), sweep, self.repeated_at_end.clone()] {
            let leader = ReplicaId::all(self.replica_count()).find(|id| self.leads(*id));
            if let Some(id) = leader.filter(|_| !proposals.is_empty()) {
                self.propose(id, proposals)?;
                self.settle(start.max(self.now))?;
            }
        }
        Ok(())
    }

    /// Delivers all messages and fires all timers in order of time, until the cluster is idle.
    fn settle(&mut self, start: Time) -> Checked {
        // In the script, two commands stand for the whole phase.
        self.write_command("settle");
        self.write_command(format_args!("sleep {}s", SETTLING_MAX.as_secs()));
        let script = self.script.take();
        let settled = self.settle_without_script(start);
        self.script = script;
        settled
    }

    fn settle_without_script(&mut self, start: Time) -> Checked {
        let mut end = self.now;
        loop {
            while !self.flights.is_empty() {
                self.deliver(0)?;
            }
            // The checker learns of postponed changes only when they are stored.
            let mut nodes = self.machines.iter().map(|machine| &machine.node);
            if let Some((id, due)) = nodes.find_map(|node| Some((node.id(), node.store_due()?))) {
                self.set_clock(id, due);
                self.end_action(id)?;
                continue;
            }
            let timers = || self.hosts().filter_map(|host| Some((host.next_timer()?, host.id())));
            let next = timers().min_by_key(|((time, _), id)| (*time, *id));
            let Some(((time, timer), id)) = next else { break };
            if time > start + SETTLING_MAX {
                let waiting =
                    timers().find(|((_, timer), id)| !self.is_left_to_others(*id, *timer));
                let Some(((_, timer), id)) = waiting else { break };
                let sentence = format!(
                    "{id} still waits to {timer}, {} s after the faults",
                    SETTLING_MAX.as_secs()
                );
                return Err(self.finding(LIVENESS, sentence));
            }
            self.now = self.now.max(time);
            // The timer of an instance that is left to others repeats until the time limit, and is no work.
            if !self.is_left_to_others(id, timer) {
                end = self.now;
            }
            self.wake(id)?;
        }
        let took = u64::try_from(end.max(start).since(start).as_micros()).unwrap_or(u64::MAX);
        self.coverage.longest_settling_us = self.coverage.longest_settling_us.max(took);
        Ok(())
    }

    /// Whether a replica cannot recover an instance because it has installed a snapshot, and a
    /// replica that is down has not executed the same instances. If any command depends on the
    /// instance, the other replicas learn about it and recover it.
    fn is_left_to_others(&self, id: ReplicaId, timer: Timer) -> bool {
        let Durable { instances, installed, membership, executed_by, .. } = self.host(id).durable();
        let may_hide_conflict = self.plan.config.options.rules.may_hide_conflict;
        let follows_d6 = membership.is_some() || self.host(id).options().is_in_server_mode;
        timer.kind == TimerKind::Recover
            && (!follows_d6 || could_hide_conflict(id, timer.instance, executed_by.len()))
            && *installed != Dependencies::NONE
            && instances
                .get(timer.instance)
                .is_some_and(|known| may_hide_conflict(installed, known))
    }

    /// Whether a replica is at its memory limit, and [leaves to others](Self::is_left_to_others) all that it has not
    /// executed. It then cannot propose the command that would point these instances out.
    fn is_full_of_withheld(&self) -> bool {
        let is_down = |host: &Restartable<Store>| !host.is_up();
        let mut full =
            self.hosts().filter_map(Restartable::replica).filter(|replica| !replica.has_room());
        let holds_only_withheld = |replica: &Replica<Store>| {
            let instances = replica.durable().instances.iter();
            let mut open = instances.filter(|(_, known)| known.phase != Phase::Executed).peekable();
            let is_left = |(instance, _)| {
                self.is_left_to_others(replica.id(), Timer { instance, kind: TimerKind::Recover })
            };
            open.peek().is_some() && open.all(is_left)
        };
        self.hosts().any(is_down) && full.any(holds_only_withheld)
    }

    fn check_end(&self) -> Checked {
        let mut machines = self.machines.iter();
        if let Some((at, open)) =
            machines.find_map(|machine| Some((machine.node.id(), machine.waiting()?)))
        {
            return Err(self.finding(LIVENESS, format!("{at} does not answer {}", open.operation)));
        }
        let mut up = self.final_members().map(Restartable::id);
        if let Some(lagging) = up.find(|id| !self.serves(*id)) {
            return Err(self.finding(LIVENESS, format!("{lagging} still lags at the end")));
        }
        let mut stores = self.final_members().filter_map(|host| Some((host.id(), host.replica()?)));
        let Some((first, one)) = stores.next() else { return Ok(()) };
        for (id, replica) in stores {
            if replica.machine() != one.machine() {
                let sentence = format!("{first} and {id} have different stores at the end");
                return Err(self.finding(LIVENESS, sentence));
            }
            let writes = |it: &Replica<Store>| it.image().store.map(|store| store.contents.writes);
            if (self.plan.sweeps || self.plan.transactions) && writes(replica) != writes(one) {
                let sentence = format!("{first} and {id} remember different writes at the end");
                return Err(self.finding(LIVENESS, sentence));
            }
        }
        for host in self.final_members() {
            for (instance, state) in host.durable().instances.iter() {
                if state.phase != Phase::Executed {
                    let sentence =
                        format!("{instance} is {} at {} at the end", state.phase, host.id());
                    return Err(self.finding(LIVENESS, sentence));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::plan::Plan;
    use crate::sim::simulation::RecordedParts;
    use epaxos_protocol::util::thresholds::Threshold;

    /// Only R3 holds two writes of R0. It then lags, and withholds from their recovery after its snapshot. Returns the
    /// excuses of this run.
    fn excuses(backlog_bytes: u64, all_restart: bool) -> [u64; 3] {
        let [leader, peer, holder] = [0, 1, 3].map(ReplicaId);
        let mut plan = Plan { all_restart, ..Plan::basic(2, Some(5)) };
        let options = &mut plan.config.options;
        options.thrifty = false;
        options.thresholds.set(Threshold::BacklogBytes, backlog_bytes).unwrap();
        let retention = &mut options.retention;
        retention.gossip_every = 1;
        retention.retain = 0;
        retention.max_lag = 0;
        let mut run = Simulation::new(&plan, RecordedParts::Nothing);
        for (at, key) in [(leader, "a"), (leader, "b"), (peer, "c")] {
            run.propose(at, vec![Operation::put(key, "1").into()]).unwrap();
            while !run.flights.is_empty() {
                let to = run.flights[0].to;
                let arrives =
                    if at == leader { to == holder } else { to != holder && to != leader };
                if arrives { run.deliver(0) } else { run.drop(0) }.unwrap();
            }
        }
        run.crash(leader).unwrap();
        run.settling_phase().unwrap();
        assert_eq!(run.coverage[Counter::Lasting], 0);
        run.coverage.excused()
    }

    #[test]
    fn a_replica_that_is_full_of_withheld_instances_waits_only_while_a_peer_is_down() {
        assert_eq!(excuses(1500, false), [0, 1, 0]);
        assert_eq!(excuses(1500, true), [0; 3]);
        assert_eq!(excuses(6000, false), [0; 3]);
    }
}
