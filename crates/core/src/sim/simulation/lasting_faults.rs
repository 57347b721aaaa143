//! The phase between the faults and their end: a majority runs and is connected, and all other faults stay.
//!
//! The settling phase heals every link, so it cannot show that a majority waits for a replica that it does not need.

use std::fmt::Write as _;

use fastrand::Rng;

use crate::sim::counter::Counter;
use crate::sim::plan::Plan;
use crate::sim::simulation::{Checked, LIVENESS, SETTLING_MAX, Simulation};
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The faults that stay.
struct LastingFaults {
    majority: ReplicaSet,
    /// For each replica, those to which it cannot send.
    cut: [ReplicaSet; REPLICAS_MAX],
}

impl LastingFaults {
    /// Returns the faults of a plan. A quarter of the seeds have some. In runs with changes, replicas stay down instead.
    fn of(plan: &Plan) -> Option<Self> {
        let replicas = plan.config.replicas();
        let mut rng = Rng::with_seed(plan.seed ^ LASTING);
        let mut ids: Vec<_> = ReplicaId::all(replicas).collect();
        rng.shuffle(&mut ids);
        let majority: ReplicaSet = ids.into_iter().take(replicas / 2 + 1).collect();
        let mut cut = [ReplicaSet::NONE; REPLICAS_MAX];
        for from in ReplicaId::all(replicas) {
            let may_be_cut = |to: &ReplicaId| !(majority.contains(from) && majority.contains(*to));
            cut[from.index()] =
                from.successors(replicas).filter(may_be_cut).filter(|_| rng.bool()).collect();
        }
        (rng.u8(..4) == 0 && plan.lasting && plan.changes == 0).then_some(Self { majority, cut })
    }

    fn is_cut(&self, from: ReplicaId, to: ReplicaId) -> bool {
        self.cut[from.index()].contains(to)
    }
}

impl Plan {
    /// Whether the run has a phase in which faults stay.
    pub fn has_lasting_faults(&self) -> bool {
        LastingFaults::of(self).is_some()
    }
}

impl Simulation<'_> {
    /// Checks that each replica of a majority reads all keys.
    pub(super) fn lasting_phase(&mut self) -> Checked {
        let Some(faults) = LastingFaults::of(self.plan) else { return Ok(()) };
        self.coverage[Counter::Lasting] += 1;
        for id in faults.majority.iter().filter(|id| !self.is_up(*id)).collect::<Vec<_>>() {
            self.restart(id)?;
        }
        // A script cannot repeat the steps of replicas in server mode.
        let script = self.script.take();
        let served = self.serve_despite(&faults).and_then(|()| self.heal(&faults));
        self.script = script;
        served.inspect_err(|_| self.write_faults(&faults))?;
        if let Some(script) = &mut self.script {
            script.gap(
                "Here the run has lasting faults and replicas in server mode, which a script cannot cause.\n\
                 The rest of this script may miss the violation. The seed reproduces it.",
            );
        }
        Ok(())
    }

    /// Ends the script where the faults begin to stay, and says that it cannot show the rest.
    fn write_faults(&mut self, faults: &LastingFaults) {
        let Some(script) = &mut self.script else { return };
        for (from, receivers) in ReplicaId::all(REPLICAS_MAX).zip(faults.cut) {
            receivers.iter().for_each(|to| script.command(format_args!("cut {from} {to}")));
        }
        script.gap(
            "This script ends before the violation. The rest needs server mode and their\n\
             exact timers, which a script cannot cause. Only the seed reproduces it.",
        );
    }

    /// Opens a new stream on each link that was cut. Its receiver then asks for what it has missed.
    fn heal(&mut self, faults: &LastingFaults) -> Checked {
        let all = ReplicaSet::all(self.replica_count());
        for id in all.iter() {
            let senders: ReplicaSet = all.iter().filter(|from| faults.is_cut(*from, id)).collect();
            if self.is_up(id) && !senders.is_empty() {
                let now = self.set_clock(id, self.now);
                self.call(id, |node| node.reconnect(now, senders))?;
                self.end_action(id)?;
            }
        }
        Ok(())
    }

    fn serve_despite(&mut self, faults: &LastingFaults) -> Checked {
        // With a clock of its own, a replica that is seldom woken would win every race of two timers.
        self.now = self.clocks.into_iter().fold(self.now, Ord::max);
        self.probe(faults)?;
        let end = self.now + SETTLING_MAX;
        let mut unasked = faults.majority;
        loop {
            self.deliver_despite(faults)?;
            if let Some(id) = unasked.iter().find(|id| self.leads(*id)) {
                unasked.remove(id);
                self.propose(id, self.keys.iter().map(|key| Operation::get(key).into()).collect())?;
                continue;
            }
            // A replica that begins to lag refuses its requests.
            unasked = unasked | faults.majority.iter().filter(|id| !self.serves(*id)).collect();
            let waits = |id: &ReplicaId| {
                unasked.contains(*id) || self.machines[id.index()].waiting().is_some()
            };
            let Some(waiting) = faults.majority.iter().find(waits) else { return Ok(()) };
            let timers = self.hosts().filter_map(|host| Some((host.next_timer()?.0, host.id())));
            match timers.min().filter(|(due, _)| *due <= end) {
                Some((due, id)) => {
                    self.now = self.now.max(due);
                    self.wake(id)?;
                }
                None => return self.judge_waiting(waiting, faults),
            }
        }
    }

    /// Tells the replicas what their probes would find.
    fn probe(&mut self, faults: &LastingFaults) -> Checked {
        let all = ReplicaSet::all(self.replica_count());
        let up: ReplicaSet = all.iter().filter(|id| self.is_up(*id)).collect();
        let reached = |id: ReplicaId| up.without(faults.cut[id.index()]);
        let serves = |id: &ReplicaId| {
            reached(*id).iter().filter(|peer| !faults.is_cut(*peer, *id)).count() > all.len() / 2
        };
        for id in up.iter() {
            self.machines[id.index()].enter_server_mode();
            let mut failed = all.without(reached(id));
            if failed.len() <= all.len() / 2 {
                // The pulses of the reached peers vouch for those that serve through other links.
                let vouched = reached(id).iter().flat_map(|peer| reached(peer).iter());
                failed = failed.without(vouched.filter(serves).collect());
            }
            if self.plan.suspicions > 0 {
                self.set_unreachable(id, failed)?;
            }
        }
        Ok(())
    }

    /// Delivers or loses all messages, and those that they cause.
    fn deliver_despite(&mut self, faults: &LastingFaults) -> Checked {
        while !self.flights.is_empty() {
            let is_cut = faults.is_cut(self.flights[0].id.sender, self.flights[0].to);
            if is_cut { self.drop(0) } else { self.deliver(0) }?;
        }
        Ok(())
    }

    fn judge_waiting(&mut self, waiting: ReplicaId, faults: &LastingFaults) -> Checked {
        let hosts = || faults.majority.iter().map(|id| self.host(id));
        let replicas = || hosts().filter_map(|it| it.replica().or(it.lagging()));
        let excuses = [
            (
                Counter::ExcusedWithholding,
                hosts().any(|it| it.report().is_some_and(|it| it.withholds)),
            ),
            // With a low limit, the few commands that a leader without a majority proposes again and again fill the
            // memory of its peer.
            (Counter::ExcusedMemoryLimit, !replicas().all(Replica::has_room)),
            // Each may have truncated what the other one lacks, so that only a third has a snapshot for them.
            (Counter::ExcusedTwoLagging, hosts().filter(|it| it.lagging().is_some()).count() > 1),
        ];
        if let Some((excuse, _)) = excuses.into_iter().find(|(_, applies)| *applies) {
            self.coverage[excuse] += 1;
            return Ok(());
        }
        let mut sentence =
            format!("{waiting} does not answer, although {} is connected", faults.majority);
        for (from, to) in ReplicaId::all(REPLICAS_MAX).zip(faults.cut).filter(|it| !it.1.is_empty())
        {
            write!(sentence, "; {from} cannot send to {to}").ok();
        }
        Err(self.finding(LIVENESS, sentence))
    }
}

/// Makes the random numbers of [`LastingFaults`] differ from all others.
const LASTING: u64 = 0x6c61_7374_696e_6721;

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;
    use crate::sim::simulation::{RecordedParts, check_random_run, check_random_run_while};
    use epaxos_protocol::rules::Rules;
    use epaxos_protocol::rules::node::NodeRules;

    /// In the first run, an isolated replica has the highest ballot, and another one needs its vote. In the second,
    /// a replica misses so much that it ignores a Commit. In the third, the clocks differ widely. In the last two,
    /// a recovery with a quorum waits for one whose messages it cannot hear.
    #[test]
    fn runs_with_rare_lasting_faults_end() {
        for (replicas, seed) in [(7, 652), (9, 6202), (3, 25_561), (5, 2_470_122), (5, 5_009_184)] {
            let mut plan = Plan::from_seed(seed, Some(replicas));
            plan.config.options.single_acceptor = replicas == 3;
            let run = check_random_run(&plan);
            assert_eq!(
                (run.finding, run.coverage[Counter::Lasting], run.coverage.excused()),
                (None, 1, [0; 3])
            );
        }
    }

    /// R1 is loaded, and postpones its retransmissions until R3 has recovered the instance.
    #[test]
    #[ignore = "long"]
    fn long_a_leader_that_loses_each_instance_changes_its_quorum() {
        let mut plan = Plan::from_seed(9_052_645, Some(5));
        let run = check_random_run(&plan);
        assert_eq!(
            (run.finding, run.coverage[Counter::Lasting], run.coverage.excused()),
            (None, 1, [0; 3])
        );

        let node = NodeRules { is_in_server_mode: |_| false, ..NodeRules::STANDARD };
        plan.config.options.rules = Box::leak(Rules { node, ..Rules::STANDARD }.into());
        let finding = check_random_run(&plan).finding.unwrap();
        assert!(finding.sentence.contains(" does not answer"), "{finding:?}");
    }

    #[test]
    fn a_run_that_is_no_longer_wanted_ends_at_its_next_timer() {
        let asked = Cell::new(0);
        let is_wanted = || asked.replace(asked.get() + 1) < 3;
        assert!(check_random_run_while(&Plan::from_seed(652, Some(7)), &is_wanted).is_none());
        assert_eq!(asked.get(), 4);
    }

    #[test]
    fn a_majority_must_answer_without_the_others() {
        let (plan, all) = (Plan::basic(0, Some(3)), ReplicaSet::all(3));
        let serve = |majority: ReplicaSet| {
            let mut cut = [ReplicaSet::NONE; REPLICAS_MAX];
            cut[..2].fill(ReplicaId(2).into());
            let mut simulation = Simulation::new(&plan, RecordedParts::Nothing);
            simulation.serve_despite(&LastingFaults { majority, cut }).map_err(|it| it.sentence)
        };
        assert_eq!(serve(all.without(ReplicaId(2).into())), Ok(()));
        let sentence = serve(all).unwrap_err();
        assert!(
            sentence.contains(" does not answer") && sentence.ends_with("R1 cannot send to {R2}"),
            "{sentence}"
        );
    }
}
