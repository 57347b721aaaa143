//! Model checking with stateright: explores all possible runs of small clusters, with the replica
//! code of the program.
//!
//! A state consists of the states of all replicas and all messages sent so far. Each message may
//! arrive at any time, several times, or never, so loss, delay, reordering and duplication need no
//! separate actions. The clients propose two interfering commands, one leader may be lost, and
//! recovery timers fire at any time, up to a maximum number.
//!
//! With three replicas, the search covers all runs within these limits. With five replicas, some
//! runs are too numerous, and the number of states is limited.
//!
//! | cluster | possible failures | states |
//! |---|---|---|
//! | three, thrifty or not | none | 167 and 1,800, all |
//! | three | R0 is lost; R1, which leads the other write, recovers once | 34,291, all |
//! | three | R0 is lost; R2 recovers once | 34,598, all |
//! | five | R0 is lost before any of its messages arrives; R1 recovers once | 63,114, all |
//! | five | R0 and R4 are lost; R1 recovers twice | 271,604, all |
//! | five that forget keys | the leaders receive messages about their writes late; R1 recovers once | 93,965, all |
//! | three in server mode | R0 is lost before any of its messages arrives; R2 recovers | 399, all |
//! | three in server mode | R2 is lost; R0 recovers a write of R2 by rule D6 | 2,093, all |
//! | three in server mode | the last two, with the leader lost at any time | 1,500,000 each, with revisits |
//! | three, five | two replicas recover at the same time | 60,000 each |
//!
//! In the model that forgets keys, the clients also write a second key, and all other messages arrive at once. In the
//! first model in server mode, R2 retransmits until it keeps its ballot. In the second, R0 matches the write from
//! before its snapshot.
//!
//! To show its coverage, the search must also reach fast and slow commits, a recovered command, a no-op, and each
//! applicable recovery rule.

mod server_mode;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_protocol::event::{Event, Rule};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::replica::{Deviation, Input, Options, Output, Timeouts};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Instance, Path, Phase};
use epaxos_protocol::terms::message::{Message, MessageKind};
use epaxos_protocol::terms::time::Time;
use epaxos_protocol::util::thresholds::Threshold;
use stateright::{Checker, HasDiscoveries, Model, Property};

use epaxos_testkit::mutations;

/// A cluster and its possible failures.
struct SmallCluster {
    options: Options,
    /// The commands and their leaders. Each may be proposed at any time.
    proposals: Vec<(ReplicaId, Operation)>,
    /// A replica that may be lost permanently after it has proposed a command.
    may_lose: Option<ReplicaId>,
    /// Replicas that are lost after all commands are proposed, before any other step.
    lost: Vec<ReplicaId>,
    /// The number of timers of each replica that may fire.
    wakes: Vec<u8>,
    /// If set, only these replicas receive messages late, and only those about the two writes of one
    /// key. All other messages arrive at once, as a part of the action that sends them.
    late: Option<[ReplicaId; 2]>,
    /// Fixed steps that lead to the first state.
    prelude: fn(&Self, &mut State),
    /// The recovery rules that were applied.
    rules: Mutex<BTreeSet<Rule>>,
    /// The rules of replicas in server mode that have made a difference.
    deviations: Mutex<BTreeSet<Deviation>>,
}

/// The state of all replicas and the sent messages. An action changes little, so a state shares the
/// rest with the one before it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    hosts: Vec<Arc<Restartable<Store>>>,
    clocks: Vec<Time>,
    wakes: Vec<u8>,
    sent: BTreeSet<(ReplicaId, ReplicaId, Arc<Message>)>,
    /// The indices of the commands that are not yet proposed.
    open: Vec<usize>,
    /// The decisions of all replicas, including those that they have truncated since.
    decisions: BTreeSet<(InstanceId, Payload, Attributes)>,
}

#[derive(Clone, Debug, PartialEq)]
enum Action {
    Propose(usize),
    Deliver(ReplicaId, ReplicaId, Message),
    Wake(ReplicaId),
    Lose(ReplicaId),
}

impl SmallCluster {
    fn new(replicas: usize, proposals: Vec<(u8, Operation)>) -> Self {
        let never = Duration::from_hours(1000);
        let timeouts = Timeouts {
            fast_path: never,
            resend: never,
            resend_max: never,
            recover: Some(Duration::from_secs(1)),
        };
        let proposals = proposals.into_iter().map(|(at, operation)| (ReplicaId(at), operation));
        Self {
            // A fetched Commit is one that a late recovery would bring too, and its times would multiply the states.
            options: Options {
                timeouts,
                ask_after: None,
                ..Options::textbook(ReplicaId(0), replicas)
            },
            proposals: proposals.collect(),
            may_lose: None,
            lost: Vec::new(),
            wakes: vec![0; replicas],
            late: None,
            prelude: |_, _| {},
            rules: Mutex::default(),
            deviations: Mutex::default(),
        }
    }

    fn propose(&self, state: &mut State, index: usize) {
        let (at, operation) = self.proposals[index].clone();
        state.open.retain(|open| *open != index);
        let request = RequestId::named("model", index as u64);
        self.step(state, at, Input::Propose(vec![Command { request, operation }]));
    }

    fn wake(&self, state: &mut State, id: ReplicaId) {
        let (due, _) = state.hosts[id.index()].next_timer().expect("the host has a timer");
        state.clocks[id.index()] = due;
        self.step(state, id, Input::Wake);
    }

    fn step(&self, state: &mut State, at: ReplicaId, input: Input) {
        let mut inputs = VecDeque::from([(at, input)]);
        while let Some((at, input)) = inputs.pop_front() {
            let mut out = Vec::new();
            let host = Arc::make_mut(&mut state.hosts[at.index()]);
            host.step(state.clocks[at.index()], input, &mut out);
            host.replica().expect("the replica is up").check_invariants();
            for output in out {
                match output {
                    Output::Send { to, message, .. } if self.is_prompt(to, &message) => {
                        inputs.push_back((to, Input::Receive { from: at, message }));
                    }
                    Output::Send { to, message, .. } => {
                        state.sent.insert((at, to, Arc::new(message)));
                    }
                    Output::Observe(event) => self.observe(state, *event),
                    Output::Deviate(deviation) => {
                        self.deviations
                            .lock()
                            .expect("no thread panics with the lock")
                            .insert(deviation);
                    }
                    Output::Reply(_) => {}
                }
            }
        }
    }

    fn is_prompt(&self, to: ReplicaId, message: &Message) -> bool {
        let is_write = message.instance().slot == 0 && message.instance().replica != R3;
        let may_be_late = is_write && message.kind() != MessageKind::Executed;
        self.late.is_some_and(|late| !(may_be_late && late.contains(&to)))
    }

    fn observe(&self, state: &mut State, event: Event) {
        match event {
            Event::RuleApplied { rule, .. } => {
                self.rules.lock().expect("no thread panics with the lock").insert(rule);
            }
            Event::Status(change) if change.to.is_committed() => {
                state.decisions.insert((change.instance, change.payload, change.after));
            }
            _ => {}
        }
    }
}

impl State {
    fn up(&self, id: ReplicaId) -> bool {
        self.hosts[id.index()].is_up()
    }

    /// Removes messages that can have no effect any more, so that states that differ only in these
    /// messages are equal.
    fn remove_ineffective_messages(&mut self) {
        let Self { hosts, sent, .. } = self;
        let instance = |at: ReplicaId, id| hosts[at.index()].durable().instances.get(id);
        sent.retain(|(from, to, message)| {
            if !hosts[to.index()].is_up() {
                return false;
            }
            let id = message.instance();
            if hosts[to.index()].durable().truncated.contains(id) {
                return false;
            }
            let committed = |at| instance(at, id).is_some_and(|it| it.phase.is_committed());
            let outdated = instance(*to, id).is_some_and(|it| message.ballot() < Some(it.ballot));
            match **message {
                // Replies to a count that has ended.
                Message::PreAcceptReply(_) => instance(*to, id)
                    .is_some_and(|it| it.phase == Phase::PreAccepted && it.ballot.is_initial()),
                Message::AcceptReply(_)
                | Message::RecoverReply(_)
                | Message::ValidateReply(_)
                | Message::Nack(_) => !outdated && !committed(*to),
                Message::Commit(_) => !committed(*to),
                Message::Waiting(_) => true,
                // The reply is a decision that the sender already has, or the sender is down.
                _ => !committed(*to) || (hosts[from.index()].is_up() && !committed(*from)),
            }
        });
    }

    /// Returns all committed instances of all replicas.
    fn committed(&self) -> impl Iterator<Item = (InstanceId, &Instance)> {
        let instances = self.hosts.iter().flat_map(|host| host.durable().instances.iter());
        instances.filter(|(_, instance)| instance.phase.is_committed())
    }
}

impl Model for SmallCluster {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        let replicas = self.options.quorums.replicas();
        let mut state = State {
            hosts: ReplicaId::all(replicas)
                .map(|id| Arc::new(Restartable::new(Options { id, ..self.options.clone() })))
                .collect(),
            clocks: vec![Time::default(); replicas],
            wakes: self.wakes.clone(),
            sent: BTreeSet::new(),
            open: (0..self.proposals.len()).collect(),
            decisions: BTreeSet::new(),
        };
        (self.prelude)(self, &mut state);
        for id in &self.lost {
            let led = |index: &usize| self.proposals[*index].0 == *id;
            for index in state.open.clone().into_iter().filter(led) {
                self.propose(&mut state, index);
            }
        }
        for id in &self.lost {
            Arc::make_mut(&mut state.hosts[id.index()]).crash();
        }
        state.remove_ineffective_messages();
        vec![state]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let open = state.open.iter().copied();
        actions.extend(open.filter(|it| state.up(self.proposals[*it].0)).map(Action::Propose));
        for (from, to, message) in &state.sent {
            if state.up(*to) {
                actions.push(Action::Deliver(*from, *to, Message::clone(message)));
            }
        }
        for host in &state.hosts {
            // The timers that a model leaves out fire hours later.
            let next = host.next_timer().filter(|(time, _)| *time < Time::default() + HOUR);
            if next.is_some() && state.wakes[host.id().index()] > 0 {
                actions.push(Action::Wake(host.id()));
            }
        }
        let has_led = |id: &ReplicaId| state.hosts[id.index()].durable().next_slot > 0;
        let lost = self.may_lose.filter(|id| state.up(*id) && has_led(id));
        actions.extend(lost.map(Action::Lose));
    }

    fn next_state(&self, last: &State, action: Action) -> Option<State> {
        let mut state = last.clone();
        match action {
            Action::Propose(index) => self.propose(&mut state, index),
            Action::Deliver(from, to, message) => {
                self.step(&mut state, to, Input::Receive { from, message });
            }
            Action::Wake(id) => {
                state.wakes[id.index()] -= 1;
                self.wake(&mut state, id);
            }
            Action::Lose(id) => {
                Arc::make_mut(&mut state.hosts[id.index()]).crash();
            }
        }
        state.remove_ineffective_messages();
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("agreement", |_, state| agreement(state)),
            Property::always("visibility", |_, state| visibility(state)),
            Property::always("nontriviality", nontriviality),
            Property::always("one order", |_, state| one_order(state)),
            Property::sometimes("a fast commit", |_, state| has_committed_by(state, Path::Fast)),
            Property::sometimes("a slow commit", |_, state| has_committed_by(state, Path::Slow)),
            Property::sometimes("a recovered command", |_, state: &State| {
                let mut committed = state.committed();
                committed.any(|(_, it)| {
                    it.path == Some(Path::Recovery) && it.payload != Some(Payload::Noop)
                })
            }),
            Property::sometimes("a no-op", |_, state: &State| {
                state.committed().any(|(_, it)| it.payload == Some(Payload::Noop))
            }),
            Property::sometimes("a cycle", |_, state: &State| {
                let decided: BTreeMap<_, _> = state.committed().collect();
                decided.iter().any(|(id, it)| {
                    let mut deps = it.attributes.deps.iter();
                    deps.any(|dep| {
                        let other = decided.get(&dep);
                        dep != *id && other.is_some_and(|it| it.attributes.deps.contains(*id))
                    })
                })
            }),
        ]
    }
}

const HOUR: Duration = Duration::from_hours(1);

fn agreement(state: &State) -> bool {
    let mut decided = BTreeSet::new();
    state.decisions.iter().all(|(id, ..)| decided.insert(id))
}

fn visibility(state: &State) -> bool {
    let decided: BTreeMap<_, _> = state.committed().collect();
    let knows = |one: &Instance, other: InstanceId| one.attributes.deps.contains(other);
    decided.iter().all(|(x, one)| {
        !knows(one, *x)
            && decided.range(..x).all(|(y, other)| {
                let (Some(mine), Some(theirs)) = (&one.payload, &other.payload) else {
                    return true;
                };
                !mine.interferes_with(theirs) || knows(one, *y) || knows(other, *x)
            })
    })
}

fn nontriviality(model: &SmallCluster, state: &State) -> bool {
    state.committed().all(|(id, instance)| {
        let payload = instance.payload.as_ref().expect("a decision has a payload");
        let is_proposed = |operation: &Operation| {
            model.proposals.iter().any(|(at, proposed)| *at == id.replica && proposed == operation)
        };
        payload.operations().all(is_proposed)
    })
}

/// Replicas that have executed the same instances have the same store, since the two writes differ.
fn one_order(state: &State) -> bool {
    let mut stores: BTreeMap<(Dependencies, Vec<InstanceId>), &Store> = BTreeMap::new();
    state.hosts.iter().filter_map(|host| host.replica()).all(|replica| {
        let instances = replica.durable().instances.iter();
        let executed = instances.filter(|(_, instance)| instance.phase == Phase::Executed);
        let executed: Vec<_> = executed.map(|(id, _)| id).collect();
        *stores.entry((replica.durable().truncated, executed)).or_insert(replica.machine())
            == replica.machine()
    })
}

fn has_committed_by(state: &State, path: Path) -> bool {
    state.committed().any(|(_, instance)| instance.path == Some(path))
}

/// Returns two writes of one key.
fn two_writes(one: u8, other: u8) -> Vec<(u8, Operation)> {
    vec![(one, Operation::put("x", "1")), (other, Operation::put("x", "2"))]
}

const R0: ReplicaId = ReplicaId(0);
const R2: ReplicaId = ReplicaId(2);
const R3: ReplicaId = ReplicaId(3);
const R4: ReplicaId = ReplicaId(4);

const ALWAYS: [&str; 4] = ["agreement", "visibility", "nontriviality", "one order"];

/// Explores all runs. Compares the number of states and the applied rules with the expected ones.
fn check_all_runs(model: SmallCluster, states: usize, rules: &[Rule]) {
    let checker = model.checker().threads(2).spawn_dfs().join();
    for property in ALWAYS {
        checker.assert_no_discovery(property);
    }
    for property in ["a recovered command", "a no-op"] {
        checker.assert_any_discovery(property);
    }
    let found = checker.model().rules.lock().expect("no thread panics with the lock").clone();
    assert_eq!(found.into_iter().collect::<Vec<_>>(), rules);
    assert_eq!(checker.unique_state_count(), states);
}

#[test]
fn three_replicas_without_failures() {
    for (thrifty, states) in [(true, 167), (false, 1800)] {
        let mut model = SmallCluster::new(3, two_writes(0, 1));
        model.options.thrifty = thrifty;
        let checker = model.checker().spawn_dfs().join();
        for property in ALWAYS {
            checker.assert_no_discovery(property);
        }
        checker.assert_any_discovery("a fast commit");
        checker.assert_any_discovery("a slow commit");
        assert_eq!(checker.unique_state_count(), states, "thrifty: {thrifty}");
    }
}

/// The leader of one command may be lost at any time. The leader of the other one recovers the
/// command.
#[test]
#[ignore = "long"]
fn long_three_replicas_with_recovery_by_a_leader() {
    use Rule::{Q1, Q2, Q3, Q4, Q5, V1};

    let mut model = SmallCluster::new(3, two_writes(0, 1));
    (model.may_lose, model.wakes) = (Some(R0), vec![0, 1, 0]);
    check_all_runs(model, 34_291, &[Q1, Q2, Q3, Q4, Q5, V1]);
}

/// The same, but the third replica recovers one of the commands.
#[test]
#[ignore = "long"]
fn long_three_replicas_with_recovery_by_an_acceptor() {
    use Rule::{Q1, Q2, Q3, Q4, Q5, V1, V4, W2, W4};

    let mut model = SmallCluster::new(3, two_writes(0, 1));
    (model.may_lose, model.wakes) = (Some(R0), vec![0, 0, 1]);
    check_all_runs(model, 34_598, &[Q1, Q2, Q3, Q4, Q5, V1, V4, W2, W4]);
}

/// Leaders commit the reply of their only acceptor. Either other replica recovers.
#[test]
#[ignore = "long"]
fn long_three_replicas_with_a_single_acceptor() {
    for wakes in [[0, 1, 0], [0, 0, 1]] {
        let mut model = SmallCluster::new(3, two_writes(0, 1));
        (model.may_lose, model.wakes) = (Some(R0), wakes.into());
        model.options.single_acceptor = true;
        let checker = model.checker().threads(2).spawn_dfs().join();
        for property in ALWAYS.into_iter().chain(["a slow commit"]) {
            checker.assert_no_discovery(property);
        }
        assert!(checker.model().rules.lock().unwrap().contains(&Rule::Q6));
    }
}

/// One of five replicas is lost before any of its messages arrives.
#[test]
#[ignore = "long"]
fn long_five_replicas_with_recovery_by_an_acceptor() {
    use Rule::{Q3, Q4, Q5, V1, V3, V4};

    let mut model = SmallCluster::new(5, two_writes(0, 4));
    (model.lost, model.wakes) = (vec![R0], vec![0, 1, 0, 0, 0]);
    check_all_runs(model, 63_114, &[Q3, Q4, Q5, V1, V3, V4]);
}

/// Both leaders are lost, and the other replicas recover both commands.
#[test]
#[ignore = "takes about a minute"]
fn five_replicas_without_both_leaders() {
    use Rule::{Q4, Q5, V1, V3, V4, W2};

    let mut model = SmallCluster::new(5, two_writes(0, 4));
    (model.lost, model.wakes) = (vec![R0, R4], vec![0, 2, 0, 0, 0]);
    check_all_runs(model, 271_604, &[Q4, Q5, V1, V3, V4, W2]);
}

/// Two replicas recover at the same time. The number of states is limited, with three and with five
/// replicas.
#[test]
#[ignore = "long"]
fn long_two_concurrent_recoveries_within_a_limit() {
    let mut three = SmallCluster::new(3, two_writes(0, 1));
    (three.may_lose, three.wakes) = (Some(R0), vec![0, 1, 1]);
    let mut five = SmallCluster::new(5, two_writes(0, 4));
    (five.lost, five.wakes) = (vec![R0], vec![0, 1, 1, 0, 0]);
    for model in [three, five] {
        let checker = model.checker().threads(2).target_state_count(60_000).spawn_dfs().join();
        for property in ALWAYS {
            checker.assert_no_discovery(property);
        }
    }
}

/// R0 and R2 write one key, and R3 writes another one, so that the replicas truncate again and forget
/// the first key. R1 recovers once. Both leaders may receive any message about their writes late.
fn forgetting() -> SmallCluster {
    let mut proposals = two_writes(0, 2);
    proposals.push((3, Operation::put("y", "3")));
    let mut model = SmallCluster::new(5, proposals);
    (model.late, model.wakes) = (Some([R0, R2]), vec![0, 1, 0, 0, 0]);
    let Options { retention, thresholds, .. } = &mut model.options;
    (retention.gossip_every, retention.retain) = (1, 0);
    thresholds.set(Threshold::KeyGrowth, 0).unwrap();
    model
}

#[test]
#[ignore = "long"]
fn long_five_replicas_that_forget() {
    use Rule::{Q2, Q4, Q5, V1, V2, V3};

    check_all_runs(forgetting(), 93_965, &[Q2, Q4, Q5, V1, V2, V3]);
}

#[test]
#[ignore = "long"]
fn long_five_replicas_that_forget_without_a_fence_decide_twice() {
    let mut model = forgetting();
    model.options.rules = &Rules::UNSAFE_FORGETTING;
    let checker = model.checker().threads(2).finish_when(HasDiscoveries::AnyFailures);
    checker.spawn_dfs().join().assert_any_discovery("agreement");
}

/// The search detects broken protocols, so the properties above can fail.
#[test]
#[ignore = "long"]
fn long_mutations_violate_the_properties() {
    let assert_violation = |mut model: SmallCluster, rules, property| {
        model.options.rules = rules;
        let checker = model.checker().threads(2).finish_when(HasDiscoveries::AnyFailures);
        checker.spawn_dfs().join().assert_any_discovery(property);
    };
    let mut model = SmallCluster::new(3, two_writes(0, 1));
    (model.may_lose, model.wakes) = (Some(R0), vec![0, 1, 0]);
    model.options.thrifty = false;
    assert_violation(model, &mutations::EQUAL_TO_EACH_OTHER, "agreement");

    let mut model = SmallCluster::new(5, two_writes(0, 2));
    (model.lost, model.wakes) = (vec![R0], vec![0, 1, 0, 0, 0]);
    assert_violation(model, &mutations::SKIP_VALIDATE, "visibility");
}
