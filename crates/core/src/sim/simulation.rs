//! One simulated run. In the fault phase, random faults occur. In some runs, a majority must then serve while
//! the others keep theirs. In the settling phase, all messages arrive and the cluster must finish all work. The
//! checkers check every step.
//!
//! The simulator drives the same [node](epaxos_protocol::node) as a live replica. It stands in for the
//! network, the disks, the clocks and the clients.
//!
//! The order of messages, faults and timers is free. The only clock is a number that timers use. In
//! the fault phase, a timer may fire at any time: the simulator sets the clock of its replica
//! forward, as if that clock were fast. In the settling phase, timers fire in order of time.
//!
//! Besides the safety properties and the invariants of each replica, a run checks:
//!
//! * `durability`: no output leaves before its step is persisted, except an early proposal.
//! * `node`: each input reaches the replica at most once, a client's batch stays together, requests for one key keep
//!   their order, and the right client is answered.
//! * `liveness` under permanent faults: a quarter of the runs without membership changes first repair only a majority.
//!   Its replicas are in server mode, and each must read all keys. The first three exceptions to the documented
//!   guarantees excuse a run.
//! * `liveness` after all faults end: within ten virtual minutes, every instance is executed, every request is
//!   answered, and all stores are equal. If a replica abstains from a recovery, the simulator proposes a command that
//!   depends on the instance. A replica whose memory limit is filled by such instances cannot, and excuses the run.

mod background_work; // Disk writes, batches and releases of a run with disks
mod disks; // The simulated disk of a replica
mod frozen_messages; // Decides which messages in flight are frozen
mod in_flight; // The messages in flight of a simulated run
mod lasting_faults; // The phase in which a majority must make progress although faults last
mod late_rounds; // Plays a `LateRound`: some messages stay frozen while the rest of the cluster runs far ahead
mod machine; // One machine of a simulated cluster: a node, its disk, and what the simulator expects of both
mod member_lists; // The lists of members that a random run has requested, and the states with which they began
mod membership; // Lost disks and changes of the members in a random run
mod outputs; // Drives the nodes, and carries out their actions
mod processes; // What the process of a replica in server mode does besides the steps of the protocol
mod random_actions; // Chooses the next action of a simulated run at random, as its plan specifies
mod server_mode; // Which replicas of a run are in server mode, and the habits of their processes
mod settling; // The settling phase of a run: the faults have ended, and the cluster must finish all work

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use fastrand::Rng;

use crate::script::command::ScriptCommand;
use crate::sim::counter::Counter;
use crate::sim::coverage::Coverage;
use crate::sim::modes::DuringSweep;
use crate::sim::plan::{DiskModel, Plan};
use crate::sim::rule_pairs::{Forgetting, PairTracker};
use crate::sim::schedule::{MessageChoice, ScheduledAction, ScriptWriter};
use crate::sim::simulation::frozen_messages::Freezer;
use crate::sim::simulation::in_flight::Flights;
use crate::sim::simulation::machine::{Habits, Machine, OpenRequest, Ticket};
use crate::sim::simulation::member_lists::Changes;
use crate::sim::simulation::server_mode::ServerMode;
use epaxos_analysis::check::Checker;
use epaxos_observe::control::cluster::{ProposedOperation, Proposer};
use epaxos_protocol::event::Rule;
use epaxos_protocol::host::{Restartable, panic_text};
use epaxos_protocol::node::{Action, Grouping, Request};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, MessageId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A violation in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The name of the violated property: a [`epaxos_analysis::check::Property`], `INVARIANT`,
    /// `DURABILITY`, `NODE`, `UNWATCHED`, `LIVENESS` or `STEADY_LOAD`.
    pub property: &'static str,
    /// The evidence, as a sentence.
    pub sentence: String,
    /// Whether the violation occurred after the end of the faults.
    pub after_faults: bool,
}

/// The name of the property that every replica satisfies its own invariants.
const INVARIANT: &str = "invariant";

/// The name of the property that a replica stores every promise and vote before it sends it.
const DURABILITY: &str = "durability";

/// The name of the property that a node passes each message and request on once, keeps the batches of
/// clients together, and answers the right client.
const NODE: &str = "node";

/// The name of the property that a replica acts in the same way with and without events.
const UNWATCHED: &str = "unwatched";

/// The name of the property that after the faults all commands are decided, executed and answered.
const LIVENESS: &str = "liveness";

/// The name of the property that under steady load every command is executed within a bounded time.
const STEADY_LOAD: &str = "steady-load";

/// Stands in the place of a property, to end a run early.
const UNWANTED: &str = "unwanted";

/// The result of a run.
#[derive(Clone, Debug)]
pub struct SimulationRun {
    /// The executed actions of the fault phase.
    pub actions: Vec<ScheduledAction>,
    /// The coverage of the run.
    pub coverage: Coverage,
    /// The violation, or `None`.
    pub finding: Option<Finding>,
    /// The last recovery rule that chose a value for the instance of the violation, if any did.
    pub rule: Option<Rule>,
    /// The run as a script, if requested.
    pub script: Option<ScriptWriter>,
}

/// A run in progress.
struct Simulation<'a> {
    plan: &'a Plan,
    /// Says whether the run should go on.
    is_wanted: &'a dyn Fn() -> bool,
    rng: Rng,
    machines: Vec<Machine>,
    server_mode: ServerMode,
    habits: Habits,
    /// The random numbers for the habits.
    surroundings: Rng,
    /// The clock of each replica. It is ahead of `now` after a timer has fired early.
    clocks: [Time; REPLICAS_MAX],
    flights: Flights,
    freezer: Freezer,
    changes: Changes,
    pairs: PairTracker,
    copies: BTreeMap<(ReplicaId, u64), u32>,
    /// With a topology, the earliest arrival of each message that a replica has sent.
    arrivals: BTreeMap<MessageId, Time>,
    now: Time,
    proposer: Proposer,
    /// The proposals of clients that repeat their requests.
    repeatable: Vec<ProposedOperation>,
    /// In a run with sweeps, the proposals that are repeated at its end.
    repeated_at_end: Vec<ProposedOperation>,
    /// The replica that last received a proposal.
    last_leader: Option<ReplicaId>,
    /// Messages that are lost next, because their sender has crashed.
    next_losses: Vec<MessageChoice>,
    /// A reusable buffer.
    node_actions: Vec<Action<Ticket>>,
    /// For each replica, the number of messages that it has created.
    sent: [u64; REPLICAS_MAX],
    checker: Checker,
    coverage: Coverage,
    /// The executed actions. `None` if the run does not record them.
    actions: Option<Vec<ScheduledAction>>,
    script: Option<ScriptWriter>,
    /// The replicas on one side of the current partition.
    partition: ReplicaSet,
    proposals: u8,
    /// The keys of the plan, and then the other keys of all proposals so far.
    keys: Vec<Key>,
    /// The number of requests so far.
    tickets: u64,
    /// The number of the current action. An action that is impossible counts too.
    action_count: u16,
    after_faults: bool,
    /// Whether the next proposal is that of a node which points out a withheld instance.
    points_out: bool,
}

/// Executes the random run of a plan.
pub fn random_run(plan: &Plan) -> SimulationRun {
    Simulation::new(plan, RecordedParts::Actions).run_at_random()
}

/// Like [`random_run`], but returns the actions only of a run with a violation. This is faster: to
/// record a message, the simulator must compare it with all older ones.
pub fn check_random_run(plan: &Plan) -> SimulationRun {
    check_random_run_while(plan, &|| true).expect("the run is wanted")
}

/// Like [`check_random_run`], but returns `None` soon after the run is no longer wanted.
pub fn check_random_run_while(plan: &Plan, is_wanted: &dyn Fn() -> bool) -> Option<SimulationRun> {
    let run = |parts| {
        let run = Simulation { is_wanted, ..Simulation::new(plan, parts) }.run_at_random();
        run.finding.as_ref().is_none_or(|finding| finding.property != UNWANTED).then_some(run)
    };
    let checked = run(RecordedParts::Nothing)?;
    if checked.finding.is_none() {
        return Some(checked);
    }
    let recorded = run(RecordedParts::Actions)?;
    assert_eq!(recorded.finding, checked.finding, "seed {} does not determine its run", plan.seed);
    Some(recorded)
}

/// Repeats the given actions under the conditions of a plan. With `write_script`, also writes the
/// run as a script.
pub fn replay(plan: &Plan, actions: &[ScheduledAction], write_script: bool) -> SimulationRun {
    let mut simulation = Simulation::new(
        plan,
        if write_script { RecordedParts::Script } else { RecordedParts::Actions },
    );
    let finding = simulation.catch_panic(|simulation| {
        for action in actions {
            let find = |choice: MessageChoice| choice.find(simulation.flights.iter());
            if let Some(action) = action.clone().with_selector(find) {
                simulation.execute(action)?;
            }
        }
        simulation.settling_phase()
    });
    simulation.end(finding)
}

/// What a run records about itself.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RecordedParts {
    Nothing,
    Actions,
    /// The actions, and a script.
    Script,
}

/// An action that selects its message by the position among those in flight.
type ChosenAction = ScheduledAction<usize>;

type Checked = Result<(), Finding>;

impl<'a> Simulation<'a> {
    fn new(plan: &'a Plan, record: RecordedParts) -> Self {
        let mut config = plan.config.clone();
        config.options.journaled = plan.disks != DiskModel::Immediate;
        let options = &config.options;
        let mut checker = Checker::for_options(options);
        if options.journaled {
            checker.expect_stored_state();
        }
        let script = (record == RecordedParts::Script).then(|| {
            let mut script = ScriptWriter::new();
            script.command("pause");
            script
        });
        let mut surroundings = Rng::with_seed(plan.seed.rotate_left(32));
        let habits =
            if options.journaled { Habits::random(&mut surroundings) } else { Habits::SCRIPTED };
        let server_mode = ServerMode::of(plan);
        let mut coverage = Coverage::default();
        coverage[Counter::Schedules] = 1;
        coverage.modes.runs[server_mode.mode as usize] = 1;
        Self {
            plan,
            is_wanted: &|| true,
            // A different sequence from the one that created the plan.
            rng: Rng::with_seed(!plan.seed),
            machines: ReplicaId::all(config.replicas())
                .map(|id| Machine::planned(plan, habits, &server_mode, id))
                .collect(),
            server_mode,
            habits,
            surroundings,
            clocks: [Time::default(); REPLICAS_MAX],
            flights: Flights::default(),
            freezer: Freezer::default(),
            changes: Changes::new(config.replicas()),
            pairs: PairTracker::default(),
            copies: BTreeMap::new(),
            arrivals: BTreeMap::new(),
            now: Time::default(),
            proposer: Proposer::default(),
            repeatable: Vec::new(),
            repeated_at_end: Vec::new(),
            last_leader: None,
            next_losses: Vec::new(),
            node_actions: Vec::new(),
            sent: [0; REPLICAS_MAX],
            checker,
            coverage,
            actions: (record != RecordedParts::Nothing).then(Vec::new),
            script,
            partition: ReplicaSet::default(),
            proposals: 0,
            keys: (0..plan.keys).map(|number| key(number.into())).collect(),
            tickets: 0,
            action_count: 0,
            after_faults: false,
            points_out: false,
        }
    }

    fn run_at_random(mut self) -> SimulationRun {
        let finding = self.catch_panic(|simulation| {
            simulation.fault_phase()?;
            simulation.settling_phase()
        });
        self.end(finding)
    }

    /// Executes a part of the run. A panic of a replica is an invariant violation.
    fn catch_panic(&mut self, phase: impl FnOnce(&mut Self) -> Checked) -> Option<Finding> {
        let result = catch_unwind(AssertUnwindSafe(|| phase(self)));
        match result {
            Ok(result) => result.err(),
            Err(panic) => {
                let sentence = panic_text(&*panic).unwrap_or("a replica panicked").to_owned();
                Some(Finding { property: INVARIANT, sentence, after_faults: self.after_faults })
            }
        }
    }

    fn end(self, finding: Option<Finding>) -> SimulationRun {
        let Self { actions, coverage, script, checker, pairs, .. } = self;
        let instance = checker.violations().first().and_then(|violation| violation.instance);
        let rule = instance.and_then(|instance| pairs.last_choice(instance));
        SimulationRun { actions: actions.unwrap_or_default(), coverage, finding, rule, script }
    }

    fn replica_count(&self) -> usize {
        self.machines.len()
    }

    fn finding(&self, property: &'static str, sentence: String) -> Finding {
        Finding { property, sentence, after_faults: self.after_faults }
    }

    fn fault_phase(&mut self) -> Checked {
        let plan = self.plan;
        if plan.rounds.is_empty() {
            return self.random_actions();
        }
        plan.rounds.iter().try_for_each(|round| self.play_round(round))
    }

    fn random_actions(&mut self) -> Checked {
        self.proposals = self.plan.proposals;
        for action_count in 0..self.plan.actions {
            self.action_count = action_count;
            if let Some(action) = self.next_action() {
                self.execute(action)?;
            }
        }
        Ok(())
    }

    fn host(&self, id: ReplicaId) -> &Restartable<Store> {
        self.machines[id.index()].host()
    }

    fn hosts(&self) -> impl Iterator<Item = &Restartable<Store>> + Clone {
        self.machines.iter().map(Machine::host)
    }

    /// Sets the clock of a replica forward to `time`, unless it is later. Returns its time.
    fn set_clock(&mut self, id: ReplicaId, time: Time) -> Time {
        let clock = &mut self.clocks[id.index()];
        *clock = time.max(*clock);
        *clock
    }

    fn is_up(&self, id: ReplicaId) -> bool {
        self.host(id).is_up()
    }

    fn serves(&self, id: ReplicaId) -> bool {
        self.host(id).check_serves().is_ok()
    }

    fn leads(&self, id: ReplicaId) -> bool {
        id.index() < self.replica_count() && self.host(id).check_leads().is_ok()
    }

    /// Returns the replicas that are up, do not lag, and are not considered lagging by any other
    /// replica.
    fn working_replicas(&self) -> ReplicaSet {
        let is_lagging = |id| {
            let mut replicas = self.hosts().filter_map(Restartable::replica);
            replicas.any(|other| other.id() != id && other.is_lagging(id))
        };
        let replicas = ReplicaId::all(self.replica_count());
        replicas.filter(|id| self.serves(*id) && !is_lagging(*id)).collect()
    }

    /// Returns whether enough replicas are up to decide all commands. Then lagging replicas catch up,
    /// too: one of the others has executed all truncated instances.
    ///
    /// A replica that has installed a snapshot does not count while another one has not executed the
    /// same instances: it takes no part in some recoveries.
    fn has_quorum(&self) -> bool {
        if self.plan.changes > 0 {
            return !self.is_withheld();
        }

        let helps = |host: &&Restartable<Store>| {
            host.is_up() && host.durable().installed == Dependencies::NONE
        };
        let helping = self.hosts().filter(helps);
        helping.count() >= self.plan.config.options.quorums.slow()
    }

    fn random_replica(
        &mut self,
        filter: impl Fn(&Restartable<Store>) -> bool,
    ) -> Option<ReplicaId> {
        let matching = self.machines.iter().map(Machine::host).filter(|host| filter(host));
        let count = matching.clone().count();
        (count > 0).then(|| {
            let nth = self.rng.usize(..count);
            matching.clone().nth(nth).expect("the index is below the count").id()
        })
    }

    /// Executes an action if it is possible.
    fn execute(&mut self, action: ChosenAction) -> Checked {
        let is_possible = match &action {
            // A shortened run may lack the change that adds a replica.
            ChosenAction::Crash(id)
            | ChosenAction::Unreachable(id, _)
            | ChosenAction::Wake(id)
            | ChosenAction::Restart(id)
            | ChosenAction::Wipe(id)
                if id.index() >= self.replica_count() =>
            {
                false
            }
            ChosenAction::Wipe(id) => self.may_lose((*id).into()),
            ChosenAction::Change(at, change) => self.plan_change(*at, *change).is_some(),
            ChosenAction::Propose(id, _) => self.leads(*id),
            ChosenAction::Crash(id) | ChosenAction::Unreachable(id, _) => self.is_up(*id),
            ChosenAction::Deliver(_) | ChosenAction::Duplicate(_) | ChosenAction::Drop(_) => true,
            ChosenAction::Wake(id) => self.host(*id).next_timer().is_some(),
            ChosenAction::Restart(id) => !self.is_up(*id),
        };
        if !is_possible {
            return Ok(());
        }
        if let Some(actions) = &mut self.actions {
            let choice = |index| Some(MessageChoice::of(self.flights.iter(), index));
            actions.extend(action.clone().with_selector(choice));
        }
        match action {
            ChosenAction::Propose(at, proposals) => self.propose(at, proposals),
            ChosenAction::Deliver(index) => self.deliver(index),
            ChosenAction::Duplicate(index) => self.duplicate(index),
            ChosenAction::Drop(index) => self.drop(index),
            ChosenAction::Wake(id) => self.wake(id),
            ChosenAction::Wipe(id) => self.wipe(id),
            ChosenAction::Change(at, change) => self.change(at, change),
            ChosenAction::Crash(id) => self.crash(id),
            ChosenAction::Restart(id) => self.restart(id),
            ChosenAction::Unreachable(id, peers) => self.set_unreachable(id, peers),
        }
    }

    fn write_command(&mut self, command: impl std::fmt::Display) {
        if let Some(script) = &mut self.script {
            script.command(command);
        }
    }

    /// Sets the clock for the next step of a replica, also in the script. Whether a step asks for a decision depends on
    /// its time.
    fn begin_step(&mut self, id: ReplicaId, time: Time) {
        if time > self.clocks[id.index()] {
            self.write_command(format_args!("clock {id} {}us", time.0));
            self.set_clock(id, time);
        }
    }

    fn propose(&mut self, at: ReplicaId, proposals: Vec<ProposedOperation>) -> Checked {
        self.begin_step(at, self.now);
        if let Some(script) = &mut self.script {
            script.propose(at, &proposals);
        }
        for (key, _) in proposals.iter().flat_map(|it| it.operation.tracked_accesses()) {
            if !self.keys.contains(key) {
                self.keys.push(key.clone());
            }
        }
        let named = proposals.iter().filter(|it| self.plan.sweeps && it.request.is_some());
        self.repeated_at_end.extend(named.cloned());
        let is_independent = self.habits.busy > 0 && !self.after_faults && self.happens(50);
        let mut requests = Vec::with_capacity(proposals.len());
        for ProposedOperation { operation, request } in proposals {
            let is_anonymous = self.plan.anonymous || matches!(operation, Operation::Sweep(_));
            let id = request.or_else(|| (!is_anonymous).then(|| self.proposer.next_request()));
            let has_left = !self.after_faults && self.server_mode.departs();
            let ticket = Ticket { number: self.tickets, has_left };
            self.tickets += 1;
            let is_bound = !is_independent && !requests.is_empty();
            let open =
                OpenRequest { ticket, operation: operation.clone(), is_bound, is_proposed: false };
            self.machines[at.index()].open.push(open);
            requests.push(Request { id, operation, client: ticket });
        }
        let grouping = if is_independent { Grouping::Independent } else { Grouping::Together };
        self.call(at, |node| node.request(requests, grouping))?;
        self.end_action(at)
    }

    fn deliver(&mut self, index: usize) -> Checked {
        let Envelope { id, to, .. } = self.flights[index];
        let arrival = self.arrivals.remove(&id).filter(|_| !self.after_faults);
        self.begin_step(to, arrival.unwrap_or_default().max(self.now));
        self.write_command(format_args!("deliver {id}"));
        let envelope = self.flights.remove(index);
        let instance = envelope.message.instance();
        let is_own = instance.real().is_some()
            && self.host(to).membership().is_member()
            && envelope.epoch == self.host(to).membership().number();
        if is_own && self.is_up(to) && !self.is_decided(to, instance) {
            self.pairs.record_message(id, to, instance, &mut self.coverage.pairs);
        }
        self.machines[to.index()].at_gate.insert(id);
        self.call(to, |node| node.receive(envelope))?;
        self.step_through_pause(to, id)?;
        self.end_action(to)
    }

    fn is_decided(&self, at: ReplicaId, id: InstanceId) -> bool {
        let durable = self.host(at).durable();
        durable.truncated.contains(id)
            || durable.instances.get(id).is_some_and(|known| known.phase.is_committed())
    }

    fn drop(&mut self, index: usize) -> Checked {
        let Envelope { id, to, .. } = self.flights.remove(index);
        self.write_command(format_args!("drop {id}"));
        self.coverage[Counter::Dropped] += 1;
        self.end_network_step(to)
    }

    fn duplicate(&mut self, index: usize) -> Checked {
        let Envelope { id, to, message, epoch } = self.flights[index].clone();
        self.write_command(format_args!("dup {id}"));
        // The first copy number belongs to the duplicate that a gate may make.
        let reserved = u32::from(self.habits.gate_changes > 0);
        let copies = self.copies.entry((id.sender, id.number)).or_insert(reserved);
        *copies += 1;
        self.flights.push(Envelope { id: MessageId { copy: *copies, ..id }, to, message, epoch });
        self.coverage[Counter::Duplicated] += 1;
        self.end_network_step(to)
    }

    fn wake(&mut self, id: ReplicaId) -> Checked {
        // Only timers can keep a run going for long.
        if !(self.is_wanted)() {
            return Err(self.finding(UNWANTED, String::new()));
        }
        let due = self.host(id).due().expect("the replica has a timer");
        // The command wake sets the clock up to the timer by itself.
        if self.now > due {
            self.begin_step(id, self.now);
        }
        self.write_command(format_args!("wake {id}"));
        self.coverage[Counter::Timers] += 1;
        let now = self.set_clock(id, due);
        self.call(id, |node| node.wake(now))?;
        self.end_action(id)
    }

    fn crash(&mut self, id: ReplicaId) -> Checked {
        self.write_command(format_args!("crash {id}"));
        self.check_copies(id)?;
        self.coverage[Counter::Crashes] += 1;
        if self.machines[id.index()].node.is_sweeping() {
            self.count_during_sweep(DuringSweep::Crash);
        }
        let now = self.set_clock(id, self.now);
        // The checker expects that the store of a replica with a disk survives every crash.
        let keeps_store = self.host(id).durable().keeps_store();
        let has_disk = self.machines[id.index()].disk.is_some();
        if !has_disk || keeps_store && self.happens(self.habits.mild_crashes) {
            self.call(id, |node| node.crash(now))?;
        } else {
            self.kill(id)?;
        }
        self.end_action(id)
    }

    fn restart(&mut self, id: ReplicaId) -> Checked {
        self.begin_step(id, self.now);
        self.write_command(format_args!("restart {id}"));
        self.coverage[Counter::Restarts] += 1;
        self.upgrade(id);
        let now = self.set_clock(id, self.now);
        self.pairs.record_forgetting(id, Forgetting::Restart, self.sent);
        let restarted = self.call(id, |node| node.restart(now))?;
        restarted.map_err(|sentence| self.finding(INVARIANT, sentence))?;
        self.end_action(id)
    }

    fn set_unreachable(&mut self, id: ReplicaId, peers: ReplicaSet) -> Checked {
        self.begin_step(id, self.now);
        self.write_command(ScriptCommand::Unreachable {
            replica: id,
            peers: peers.iter().collect(),
        });
        self.coverage[Counter::Suspicions] += 1;
        let now = self.set_clock(id, self.now);
        self.call(id, |node| node.set_unreachable(now, peers))?;
        self.end_action(id)
    }

    /// Ends a step in which the network has lost or duplicated a message to a replica.
    fn end_network_step(&mut self, to: ReplicaId) -> Checked {
        self.coverage[Counter::Steps] += 1;
        self.end_action(to)
    }

    fn check_invariants(&self, id: ReplicaId) {
        if let Some(replica) = self.host(id).replica() {
            replica.check_invariants();
        }
    }

    /// Checks that the journal of a replica rebuilds its state, and that its unwatched copy has this state.
    fn check_copies(&self, id: ReplicaId) -> Checked {
        let machine = &self.machines[id.index()];
        let compared = machine.disk.iter().try_for_each(|disk| disk.compare(machine.host()));
        compared.map_err(|sentence| self.finding(DURABILITY, sentence))?;
        if machine.equals_unwatched() {
            return Ok(());
        }
        Err(self.finding(UNWATCHED, format!("{id} has another state without its events")))
    }

    fn check(&self) -> Checked {
        match self.checker.violations().first() {
            Some(violation) => {
                Err(self.finding(violation.property.name(), violation.sentence.clone()))
            }
            None => Ok(()),
        }
    }
}

fn key(number: usize) -> Key {
    let letter = ["x", "y", "z", "a", "b", "c", "d", "e"].get(number);
    letter.map_or_else(|| format!("k{number}").as_str().into(), |letter| (*letter).into())
}

/// The time limit for the settling phase, by the replicas' clocks.
const SETTLING_MAX: Duration = Duration::from_mins(10);
