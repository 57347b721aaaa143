//! One machine of a simulated cluster: a node, its disk, and what the simulator expects of both.

use std::collections::BTreeSet;

use fastrand::Rng;

use crate::sim::plan::{DiskModel, Plan};
use crate::sim::simulation::disks::Disk;
use crate::sim::simulation::server_mode::ServerMode;
use epaxos_observe::control::node_gate::NodeGate;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::node::{Action, BatchLimits, Node, NodeOptions, NodeReport, Requester};
use epaxos_protocol::replica::{Options, Replica};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Operation};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// The node of the live replicas, with simulated clients.
pub(super) type SimulatedNode = Node<Ticket, NodeGate>;

/// Identifies a client's request within a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ticket {
    pub number: u64,
    /// Whether the client does not wait for its answer.
    pub has_left: bool,
}

impl Requester for Ticket {
    fn has_left(&self) -> bool {
        self.has_left
    }
}

/// A request without an answer.
#[derive(Debug)]
pub(super) struct OpenRequest {
    pub ticket: Ticket,
    pub operation: Operation,
    /// Whether it must be in the same instance as the request before it.
    pub is_bound: bool,
    pub is_proposed: bool,
}

/// How a run with disks drives its nodes. All numbers are percentages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Habits {
    /// The chance that a disk stores its waiting entries during an action.
    pub promptness: u8,
    /// Inputs that wait for the next one, as at a busy replica.
    pub busy: u8,
    /// Actions that change a gate.
    pub gate_changes: u8,
    /// Crashes that spare the process and its disk.
    pub mild_crashes: u8,
    pub batch: BatchLimits,
}

impl Habits {
    /// Each input is processed at once and alone, as in a script.
    pub(crate) const SCRIPTED: Self = Self {
        promptness: 100,
        busy: 0,
        gate_changes: 0,
        mild_crashes: 0,
        batch: BatchLimits::NONE,
    };

    pub(crate) fn random(rng: &mut Rng) -> Self {
        let mut one_of = |values: [u8; 4]| values[rng.usize(..4)];
        let (commands, bytes) = (one_of([0, 2, 3, 200]).into(), one_of([4, 8, 200, 200]).into());
        Self {
            promptness: one_of([5, 20, 60, 100]),
            busy: one_of([0, 0, 20, 60]),
            gate_changes: one_of([0, 0, 2, 10]),
            mild_crashes: one_of([0, 0, 0, 50]),
            batch: BatchLimits { commands, bytes },
        }
    }
}

/// A node with its disk.
#[derive(Debug)]
pub(super) struct Machine {
    pub node: SimulatedNode,
    /// A copy of the node that is not observed, and receives the same inputs. The checkers need the
    /// events, so only such a copy can show that a replica without a monitor acts in the same way.
    unwatched: Option<SimulatedNode>,
    /// `None` if each step is stored at once.
    pub disk: Option<Disk>,
    /// The messages that have arrived, and are neither delivered nor dropped.
    pub at_gate: BTreeSet<MessageId>,
    /// The requests without an answer, oldest first.
    pub open: Vec<OpenRequest>,
    /// The commands whose replies have just been confirmed.
    pub answerable: Vec<Command>,
    /// The number of keys that the replica knew after its last step.
    pub known_keys: usize,
    /// Whether its process puts the replica into server mode.
    is_server: bool,
}

impl Machine {
    /// Returns the machine with which a replica begins.
    pub(crate) fn planned(
        plan: &Plan,
        habits: Habits,
        server_mode: &ServerMode,
        id: ReplicaId,
    ) -> Self {
        let journaled = plan.disks != DiskModel::Immediate;
        let options = Options { journaled, ..plan.config.options.of_replica(id) };
        let host = Restartable::new(options);
        let options = node_options(plan, habits);
        let mut machine = Self::new(host, options, plan.unwatched.contains(id));
        if server_mode.from_start.contains(id) {
            machine.enter_server_mode();
        }
        machine
    }

    fn new(host: Restartable<Store>, options: NodeOptions, is_unwatched: bool) -> Self {
        let disk = host.options().journaled.then(|| Disk::new(host.options().clone()));
        let gate = NodeGate::new(NetworkConditions::default(), host.options().rules);
        let node = Node::new(host, gate, options);
        let unwatched = is_unwatched.then(|| {
            let mut copy = node.clone();
            copy.observe(false);
            copy
        });
        let (at_gate, open, answerable) = Default::default();
        Self { node, unwatched, disk, at_gate, open, answerable, known_keys: 0, is_server: false }
    }

    /// Puts the replica into server mode, also in its later processes.
    pub(crate) fn enter_server_mode(&mut self) {
        self.is_server = true;
        self.node.enter_server_mode();
        self.unwatched.iter_mut().for_each(SimulatedNode::enter_server_mode);
    }

    /// Replaces the process by one whose replica is down, with the state on the disk.
    pub(crate) fn kill(&mut self, options: NodeOptions) {
        let mut disk = self.disk.take().expect("the replica has a disk");
        let host = disk.crash();
        let mut new = Self::new(host, options, self.unwatched.is_some());
        if self.is_server {
            new.enter_server_mode();
        }
        *self = Self { disk: Some(disk), ..new };
    }

    pub(crate) fn host(&self) -> &Restartable<Store> {
        self.node.host()
    }

    /// Returns the oldest request whose client waits for an answer.
    pub(crate) fn waiting(&self) -> Option<&OpenRequest> {
        self.open.iter().find(|request| !request.ticket.has_left)
    }

    pub(crate) fn count_keys(&self) -> usize {
        self.host().replica().map_or(0, Replica::known_keys)
    }

    /// Records that the requests of these commands are proposed as one instance. An error says what the
    /// node should not have proposed.
    pub(crate) fn mark_proposed(&mut self, commands: &[Command]) -> Result<(), String> {
        // The request that must be the next command.
        let mut bound = None;
        for command in commands {
            let operation = &command.operation;
            let mut waiting = self.open.iter().enumerate().filter(|(_, it)| !it.is_proposed);
            let first = waiting
                .find(|(index, it)| bound == Some(*index) || must_follow(operation, &it.operation));
            let is_next = |(index, it): &(usize, &OpenRequest)| {
                it.operation == *operation && bound == it.is_bound.then_some(*index)
            };
            let Some((index, _)) = first.filter(is_next) else {
                return Err(format!("{command}, which is not the next request"));
            };
            self.open[index].is_proposed = true;
            bound = Some(index + 1).filter(|it| self.open.get(*it).is_some_and(|it| it.is_bound));
        }
        bound.map_or(Ok(()), |it| Err(format!("a batch without its {}", self.open[it].operation)))
    }

    /// Calls a method of the node and of its copy, and appends the node's actions. Returns `None` if the
    /// copy acts differently.
    pub(crate) fn call<T>(
        &mut self,
        method: impl FnOnce(&mut SimulatedNode) -> T + Clone,
        actions: &mut Vec<Action<Ticket>>,
    ) -> Option<T> {
        self.unwatched.iter_mut().for_each(|copy| _ = method.clone()(copy));
        let result = method(&mut self.node);
        actions.extend(std::iter::from_fn(|| self.node.next_action()));
        let Some(copy) = &mut self.unwatched else { return Some(result) };
        let is_outward = |action: &Action<_>| {
            !matches!(action, Action::Report(NodeReport::Step(_) | NodeReport::Skipped))
        };
        let mut of_copy = std::iter::from_fn(|| copy.next_action()).filter(is_outward);
        let mut own = actions.iter().filter(|action| is_outward(action));
        let are_same = own.all(|own| of_copy.next().is_some_and(|other| is_same(own, &other)));
        (are_same && of_copy.next().is_none()).then_some(result)
    }

    /// Returns whether the copy, if there is one, has the same state.
    pub(crate) fn equals_unwatched(&self) -> bool {
        self.unwatched.iter().all(|copy| {
            let mut host = copy.host().clone();
            host.observe(true);
            host == *self.host()
        })
    }
}

/// Returns the options of a first process. The run decides when it is in server mode, and when it continues a sweep.
pub(super) fn node_options(plan: &Plan, habits: Habits) -> NodeOptions {
    NodeOptions {
        batch: habits.batch,
        server_mode: false,
        proposes_sweeps: plan.sweeps,
        paces_sweeps: true,
        ..NodeOptions::default()
    }
}

/// Returns whether a node must propose two requests in the order of their arrival.
fn must_follow(later: &Operation, earlier: &Operation) -> bool {
    // A sweep has no client for which its order with a write could matter.
    if [later, earlier].iter().any(|operation| matches!(operation, Operation::Sweep(_))) {
        return later.is_scan() && earlier.is_scan();
    }
    let is_shared = |(key, _)| earlier.accesses().any(|(other, _)| other == key);
    later.interferes_with(earlier) || later.accesses().any(is_shared)
}

/// Compares the actions of a node and its copy. Whether an entry repeats the commands of an instance
/// depends on their address in memory, so the instances are compared only as part of the state.
fn is_same(one: &Action<Ticket>, other: &Action<Ticket>) -> bool {
    match (one, other) {
        (Action::Store(one), Action::Store(other)) => {
            (&one.executed, &one.progress) == (&other.executed, &other.progress)
        }
        _ => one == other,
    }
}
