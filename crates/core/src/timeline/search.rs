//! Searches the possible schedules of a cluster for one that reaches a goal.
//!
//! The search is breadth first, so that the result is shortest: first with deliveries only, then
//! with timers, losses and crashes. If this fails, it tries random runs, and shortens the one that
//! it finds. A search for a violation starts with random runs. They also contain proposals and,
//! from an empty cluster, all faults of [`simulation`].
//!
//! A state is a copy of all replicas, so the search keeps only the action that leads to each one, and
//! repeats these actions when it examines the state.

mod known_steps;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use fastrand::Rng;

use crate::script::file::Script;
use crate::script::session::Session;
use crate::sim::cluster::SimulatedCluster;
use crate::sim::plan::Plan;
use crate::sim::replicas::Replicas;
use crate::sim::schedule::ScriptWriter;
use crate::sim::schedule::{MessageChoice, ScheduledAction};
use crate::sim::shrink::{fewest, shrink};
use crate::sim::simulation;
use crate::timeline::goal::Goal;
use crate::timeline::search::known_steps::{KnownSteps, content, hash_of};
use epaxos_analysis::check::Checker;
use epaxos_observe::control::cluster::{Cluster, Proposer};
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, Step, StepInput};
use epaxos_observe::events::log::{Entry, Log};
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::InFlight;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

/// An unfinished search. Each call of [`advance`](Self::advance) does a part of the work.
#[derive(Debug)]
pub struct ScheduleSearch {
    goal: Goal,
    /// An empty view of a cluster with the same configuration.
    empty_view: View,
    start: SearchState,
    checker: Checker,
    stage: SearchStage,
    /// The states in the order of their discovery: the index of the state before each, and the action
    /// between the two. The start has none.
    visited: Vec<Option<(usize, ScheduledAction)>>,
    known: BTreeSet<u64>,
    steps: KnownSteps,
    /// How many of the visited states were examined.
    tried: usize,
    /// The state before the last examined one, with its index. The next one often follows it too.
    parent: Option<(usize, SearchState)>,
}

/// The current method.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SearchStage {
    /// Breadth first, with deliveries only.
    Deliveries,
    /// Breadth first, with faults.
    Faults,
    /// Random runs from the current cluster, with their number so far.
    Random(u64),
    /// Random runs of the simulation from an empty cluster, with their number so far.
    Simulated(u64),
}

/// The kind of runs among which the result is shortest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShortestAmong {
    /// Runs that consist of deliveries.
    Deliveries,
    /// Runs that consist of deliveries and faults, without duplicates and proposals.
    Faults,
}

impl fmt::Display for ShortestAmong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Deliveries => "no run of deliveries only is shorter",
            Self::Faults => "no run of deliveries, timers, losses, crashes and restarts is shorter",
        })
    }
}

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SearchOutcome {
    /// A run that reaches the goal.
    Run {
        /// The steps from the start of the search.
        steps: Vec<ReplayStep>,
        /// The kind of runs among which this one is shortest. None if this is unknown.
        shortest: Option<ShortestAmong>,
        /// The violation, if the search was for one.
        wrong: Option<String>,
    },
    /// No run that reaches the goal was found within the limits of the search.
    Nothing,
}

/// A cluster without a view.
#[derive(Clone, Debug)]
struct SearchState {
    replicas: Replicas,
    flights: Vec<Envelope>,
    /// Those of the replicas. Only [`Self::perform_known`] updates them: random runs need none.
    fingerprints: Vec<u64>,
    /// How many duplicates of each message exist.
    copies: BTreeMap<(ReplicaId, u64), u32>,
    proposer: Proposer,
    now: Time,
    /// How many log entries lead to this state.
    entries: u64,
}

impl ScheduleSearch {
    /// Starts a search from the current state of a cluster.
    pub fn new(cluster: &SimulatedCluster, goal: Goal) -> Self {
        let config: ClusterConfig = cluster.view().config.clone();
        let mut checker = Checker::for_options(&config.options);
        if goal.violation {
            cluster.view().log.iter().for_each(|entry| checker.step(&entry.step));
        }
        let start = SearchState::of(cluster);
        let mut search = Self {
            empty_view: View::with_capacity(config, 1, 1),
            checker,
            stage: match (goal.violation, cluster.view().log.is_empty()) {
                (false, _) => SearchStage::Deliveries,
                (true, false) => SearchStage::Random(0),
                (true, true) => SearchStage::Simulated(0),
            },
            goal,
            parent: None,
            visited: Vec::new(),
            known: BTreeSet::new(),
            tried: 0,
            steps: KnownSteps::new(&start.replicas),
            start,
        };
        search.begin();
        search
    }

    /// Returns the goal.
    pub fn goal(&self) -> &Goal {
        &self.goal
    }

    /// Describes the progress.
    pub fn progress(&self) -> String {
        let states = || counted(self.tried, "state");
        match self.stage {
            SearchStage::Deliveries => format!("{}, deliveries only", states()),
            SearchStage::Faults => format!("{}, with faults", states()),
            SearchStage::Random(runs) | SearchStage::Simulated(runs) => counted(runs, "random run"),
        }
    }

    fn begin(&mut self) {
        self.known = BTreeSet::from([self.start.hash()]);
        self.visited = vec![None];
        self.parent = None;
        self.tried = 0;
    }

    /// Examines up to `states` states or random runs. Returns the result once the search is over.
    pub fn advance(&mut self, states: u64) -> Option<SearchOutcome> {
        for _ in 0..states {
            if let SearchStage::Simulated(seed) = self.stage {
                if seed >= RUNS_MAX {
                    return Some(SearchOutcome::Nothing);
                }
                self.stage = SearchStage::Simulated(seed + 1);
                if let Some(found) = self.simulate(seed) {
                    return Some(found);
                }
                continue;
            }
            if let SearchStage::Random(runs) = self.stage {
                if runs >= RUNS_MAX {
                    return Some(SearchOutcome::Nothing);
                }
                self.stage = SearchStage::Random(runs + 1);
                if let Some(found) = self.random_run(runs) {
                    return Some(found);
                }
                continue;
            }
            if self.tried == self.visited.len() {
                self.stage = match self.stage {
                    SearchStage::Deliveries => SearchStage::Faults,
                    _ => SearchStage::Random(0),
                };
                self.begin();
                continue;
            }
            self.tried += 1;
            if let Some(found) = self.expand(self.tried - 1) {
                return Some(found);
            }
        }
        None
    }

    /// Examines all successors of a state.
    fn expand(&mut self, index: usize) -> Option<SearchOutcome> {
        let state = self.state(index);
        for action in state.actions(self.stage == SearchStage::Faults) {
            let mut next = state.clone();
            let Some(step) = next.perform_known(&action, &mut self.steps) else { continue };
            if self.goal.is_met(&entry(step, &next), &next.replicas, &self.empty_view) {
                let mut actions = self.actions_to(index);
                actions.push(action);
                let (_, steps) = self.play(&actions)?;
                let among = match self.stage {
                    SearchStage::Deliveries => ShortestAmong::Deliveries,
                    _ => ShortestAmong::Faults,
                };
                return Some(SearchOutcome::Run { steps, shortest: Some(among), wrong: None });
            }
            if self.visited.len() < STATES_MAX && self.known.insert(next.hash()) {
                self.visited.push(Some((index, action)));
            }
        }
        None
    }

    /// Builds a visited state again.
    fn state(&mut self, index: usize) -> SearchState {
        let Some((before, action)) = &self.visited[index] else { return self.start.clone() };
        let parent = match self.parent.take() {
            Some((kept, parent)) if kept == *before => parent,
            _ => self.start.after(&self.actions_to(*before), &mut self.steps),
        };
        let state = parent.after(std::slice::from_ref(action), &mut self.steps);
        self.parent = Some((*before, parent));
        state
    }

    /// Returns the actions that lead to a visited state.
    fn actions_to(&self, mut index: usize) -> Vec<ScheduledAction> {
        let mut actions = Vec::new();
        while let Some((before, action)) = &self.visited[index] {
            actions.push(action.clone());
            index = *before;
        }
        actions.reverse();
        actions
    }

    /// Tries one random run.
    fn random_run(&self, seed: u64) -> Option<SearchOutcome> {
        let mut rng = Rng::with_seed(seed);
        let mix = FaultMix::random(&mut rng, self.goal.violation);
        let mut state = self.start.clone();
        let mut checker = self.goal.violation.then(|| self.checker.clone());
        let mut actions = Vec::new();
        for _ in 0..mix.actions {
            let Some(action) = state.random_action(&mix, &mut rng) else { continue };
            // A replica that detects a contradiction panics. The run ends there.
            let step = catch_unwind(AssertUnwindSafe(|| state.perform(&action))).ok()?;
            let Some(step) = step else { continue };
            actions.push(action);
            if self.is_met(step, &state, checker.as_mut()) {
                let wrong = checker.and_then(|it| it.violations().first().map(ToString::to_string));
                let actions = fewest(actions, |actions| self.play(actions).map(|(done, _)| done));
                let (_, steps) = self.play(&actions)?;
                return Some(SearchOutcome::Run { steps, shortest: None, wrong });
            }
        }
        None
    }

    /// Tries one random run of the simulation, with this cluster configuration.
    fn simulate(&self, seed: u64) -> Option<SearchOutcome> {
        let config = &self.empty_view.config;
        let random = Plan::basic(seed, Some(config.replicas()));
        let plan = Plan { config: config.clone(), ..random };
        let run = simulation::check_random_run(&plan);
        let finding = run.finding?;
        let run = shrink(&plan, &run.actions, &finding, || true);
        let finding = run.finding.unwrap_or(finding);
        let wrong = format!("{}: {}", finding.property, finding.sentence);
        // The user must get a branch that shows the violation.
        let script = run.script.filter(ScriptWriter::is_whole)?;
        let steps = steps_of(config, &script.to_string());
        Some(SearchOutcome::Run { steps, shortest: None, wrong: Some(wrong) })
    }

    fn is_met(&self, step: Step, state: &SearchState, checker: Option<&mut Checker>) -> bool {
        let wrong = checker.is_none_or(|checker| {
            checker.step(&step);
            !checker.violations().is_empty()
        });
        wrong && self.goal.is_met(&entry(step, state), &state.replicas, &self.empty_view)
    }

    /// Performs all actions that are possible. If they reach the goal, returns these actions and
    /// their steps.
    fn play(&self, actions: &[ScheduledAction]) -> Option<(Vec<ScheduledAction>, Vec<ReplayStep>)> {
        let mut state = self.start.clone();
        let mut checker = self.goal.violation.then(|| self.checker.clone());
        let (mut done, mut steps) = (Vec::new(), Vec::new());
        for action in actions {
            let Some(step) = state.perform(action) else { continue };
            done.push(action.clone());
            steps.push(ReplayStep::of(&step));
            if self.is_met(step, &state, checker.as_mut()) {
                return Some((done, steps));
            }
        }
        None
    }
}

/// The probabilities, in thousandths, and the limits of one random run. Each run lacks some kinds
/// of faults.
struct FaultMix {
    actions: u32,
    loss: u32,
    duplicates: u32,
    timers: u32,
    crashes: u32,
    restarts: u32,
    proposals: u32,
    /// The largest number of proposals.
    proposals_max: u32,
    newest: bool,
}

impl FaultMix {
    fn random(rng: &mut Rng, proposes: bool) -> Self {
        let mut one_of = |values: &[u32]| values[rng.usize(..values.len())];
        Self {
            actions: one_of(&[40, 80, 160]),
            loss: one_of(&[0, 0, 20, 50, 150]),
            duplicates: one_of(&[0, 0, 50]),
            timers: one_of(&[10, 30, 80, 200]),
            crashes: one_of(&[0, 5, 15, 40]),
            restarts: one_of(&[0, 10, 30]),
            proposals: if proposes { one_of(&[0, 50, 150]) } else { 0 },
            proposals_max: one_of(&[2, 3, 4, 6]),
            newest: one_of(&[0, 0, 1]) == 1,
        }
    }
}

impl SearchState {
    fn of(cluster: &SimulatedCluster) -> Self {
        let replicas = cluster.replicas().clone();
        let flights: Vec<_> = cluster.in_flight().iter().map(|it| it.envelope.clone()).collect();
        let copies = |id: MessageId, in_flight: &InFlight| in_flight.next_copy_id(id).copy - 1;
        let copies = flights
            .iter()
            .map(|it| ((it.id.sender, it.id.number), copies(it.id, cluster.in_flight())));
        Self {
            fingerprints: replicas.hosts().map(Restartable::fingerprint).collect(),
            copies: copies.collect(),
            proposer: cluster.proposer().clone(),
            now: cluster.now(),
            entries: cluster.view().log.len(),
            replicas,
            flights,
        }
    }

    /// Returns a hash that is equal for states with the same possible futures. Messages count by
    /// their content, not by their names.
    fn hash(&self) -> u64 {
        let flights = self.flights.iter().map(content).fold(0, u64::wrapping_add);
        hash_of((&self.fingerprints, flights))
    }

    fn all(&self) -> impl Iterator<Item = ReplicaId> + use<> {
        ReplicaId::all(self.fingerprints.len())
    }

    fn failures(&self) -> usize {
        let latest = self
            .replicas
            .hosts()
            .max_by_key(|host| (host.membership().is_member(), host.membership().number()));
        latest.map_or(0, |host| host.options().quorums.failures())
    }

    fn down(&self) -> usize {
        self.replicas.hosts().filter(|host| !host.is_up()).count()
    }

    /// Returns all possible actions.
    fn actions(&self, faults: bool) -> Vec<ScheduledAction> {
        let addresses =
            (0..self.flights.len()).map(|index| MessageChoice::of(self.flights.iter(), index));
        // Of equal messages, only the first matters.
        let addresses: Vec<_> = addresses.filter(|address| address.nth == 0).collect();
        let deliveries = addresses.iter().copied().map(ScheduledAction::Deliver);
        let mut actions: Vec<ScheduledAction> = deliveries.collect();
        if faults {
            let host = |id: &ReplicaId| self.replicas.host(*id);
            let waiting = self.all().filter(|id| host(id).next_timer().is_some());
            actions.extend(waiting.map(ScheduledAction::Wake));
            actions.extend(addresses.into_iter().map(ScheduledAction::Drop));
            actions.extend(self.all().filter(|id| !host(id).is_up()).map(ScheduledAction::Restart));
            if self.down() < self.failures() {
                let up = self.all().filter(|id| host(id).is_up());
                actions.extend(up.map(ScheduledAction::Crash));
            }
        }
        actions
    }

    fn random_action(&self, mix: &FaultMix, rng: &mut Rng) -> Option<ScheduledAction> {
        let any =
            |rng: &mut Rng,
             want: &dyn Fn(&Restartable<epaxos_protocol::store::kv::Store>) -> bool| {
                let fitting: Vec<_> =
                    self.replicas.hosts().filter(|host| want(host)).map(Restartable::id).collect();
                (!fitting.is_empty()).then(|| fitting[rng.usize(..fitting.len())])
            };
        let mut random = rng.u32(..1_000);
        let mut is = |chance: u32| {
            let hit = random < chance;
            random = random.saturating_sub(chance);
            hit
        };
        if is(mix.crashes) {
            return any(rng, &Restartable::is_up)
                .filter(|_| self.down() < self.failures())
                .map(ScheduledAction::Crash);
        }
        if is(mix.restarts) {
            return any(rng, &|host| !host.is_up()).map(ScheduledAction::Restart);
        }
        if is(mix.timers) {
            return any(rng, &|host| host.next_timer().is_some()).map(ScheduledAction::Wake);
        }
        let proposed = self.proposer.proposals();
        if is(mix.proposals) && proposed < u64::from(mix.proposals_max) {
            let operation = Operation::put("x", &(proposed + 1).to_string());
            return any(rng, &|host| host.check_serves().is_ok())
                .map(|id| ScheduledAction::Propose(id, vec![operation.into()]));
        }
        let last = self.flights.len().checked_sub(1)?;
        let index = if mix.newest && rng.u8(..4) > 0 {
            last - rng.usize(..=last.min(2))
        } else {
            rng.usize(..=last)
        };
        let address = MessageChoice::of(self.flights.iter(), index);
        Some(match rng.u32(..1_000) {
            random if random < mix.loss => ScheduledAction::Drop(address),
            random if random < mix.loss + mix.duplicates => ScheduledAction::Duplicate(address),
            _ => ScheduledAction::Deliver(address),
        })
    }

    fn after(&self, actions: &[ScheduledAction], steps: &mut KnownSteps) -> Self {
        let mut state = self.clone();
        for action in actions {
            state.perform_known(action, steps);
        }
        state
    }

    /// Performs an action, if it is possible.
    fn perform(&mut self, action: &ScheduledAction) -> Option<Step> {
        let (id, input) = self.take_input(action)?;
        let step = self.replicas.apply(id, input, self.now);
        self.follow(&step);
        Some(step)
    }

    /// The same for one of [`Self::actions`].
    fn perform_known(&mut self, action: &ScheduledAction, steps: &mut KnownSteps) -> Option<Step> {
        let (id, input) = self.take_input(action)?;
        let fingerprint = &mut self.fingerprints[id.index()];
        let step = steps.apply(&mut self.replicas, (id, input), fingerprint, self.now);
        self.follow(&step);
        Some(step)
    }

    fn follow(&mut self, step: &Step) {
        self.entries += 1;
        for effect in &step.effects {
            if let Effect::Send(envelope) = effect {
                self.flights.push(envelope.clone());
            }
        }
    }

    /// Returns the input of an action if it is possible, and takes its message from the network.
    fn take_input(&mut self, action: &ScheduledAction) -> Option<(ReplicaId, StepInput)> {
        let host = |id: ReplicaId| self.replicas.host(id);
        Some(match action {
            ScheduledAction::Propose(id, proposals) => {
                host(*id).check_serves().ok()?;
                (*id, StepInput::Propose(self.proposer.name(proposals.clone())))
            }
            ScheduledAction::Wipe(_) | ScheduledAction::Change(..) => return None,
            ScheduledAction::Unreachable(id, peers) => {
                host(*id).check_up().ok()?;
                (*id, StepInput::Unreachable(*peers))
            }
            ScheduledAction::Deliver(address) => {
                let envelope = self.flights.remove(address.find(self.flights.iter())?);
                let up = host(envelope.to).is_up();
                let input = if up { StepInput::Deliver } else { StepInput::Drop };
                (envelope.to, input(envelope))
            }
            ScheduledAction::Drop(address) => {
                let envelope = self.flights.remove(address.find(self.flights.iter())?);
                (envelope.to, StepInput::Drop(envelope))
            }
            ScheduledAction::Duplicate(address) => {
                let envelope = self.flights[address.find(self.flights.iter())?].clone();
                let made = self.copies.entry((envelope.id.sender, envelope.id.number)).or_default();
                *made += 1;
                let copy = MessageId { copy: *made, ..envelope.id };
                self.flights.push(Envelope { id: copy, ..envelope.clone() });
                (envelope.to, StepInput::Duplicate(envelope, copy))
            }
            ScheduledAction::Wake(id) => {
                host(*id).due().ok()?;
                (*id, StepInput::Wake)
            }
            ScheduledAction::Crash(id) => {
                host(*id).check_up().ok()?;
                (*id, StepInput::Crash)
            }
            ScheduledAction::Restart(id) => {
                host(*id).check_down().ok()?;
                (*id, StepInput::Restart)
            }
        })
    }
}

/// Returns the steps of a script in a cluster with this configuration, up to the first panic.
fn steps_of(config: &ClusterConfig, script: &str) -> Vec<ReplayStep> {
    let mut cluster = SimulatedCluster::new(config.clone());
    let mut session = Session::default();
    let commands = Script::parse(script).map(|script| script.commands).unwrap_or_default();
    for (_, command) in commands {
        let mut next = cluster.clone();
        let perform = || session.perform(&mut next, &command).is_ok();
        match catch_unwind(AssertUnwindSafe(perform)) {
            Ok(_) => cluster = next,
            Err(_) => break,
        }
    }
    cluster.view().log.iter().map(|entry| ReplayStep::of_entry(entry)).collect()
}

/// Returns a step as the log entry that led to a state.
fn entry(step: Step, state: &SearchState) -> Arc<Entry> {
    let mut entry = Log::new(1).append(step);
    Arc::make_mut(&mut entry).id = state.entries - 1;
    entry
}

/// How many states each breadth-first stage examines.
const STATES_MAX: usize = 100_000;

/// How many random runs are tried.
const RUNS_MAX: u64 = 200_000;
