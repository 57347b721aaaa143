//! The interface of a cluster that scripts can control, live or simulated.

use std::sync::Arc;
use std::time::Duration;

use crate::control::burst::Writes;
use crate::control::error::ControlError;
use crate::control::load::LoadGenerator;
use crate::control::pending_input::PendingInput;
use crate::control::proposals::{Answer, Proposals};
use crate::events::cluster_event::Step;
use crate::network::conditions::NetworkConditions;
use crate::network::load::LoadSettings;
use crate::view::View;
use crate::view::in_flight::{Flight, InFlight};
use epaxos_protocol::feasibility::MemberReport;
use epaxos_protocol::terms::command::{Client, Command, Operation, RequestId};
use epaxos_protocol::terms::epoch::{ChangeRequest, Incarnation};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// A cluster that scripts can control: live on gRPC, simulated, or another implementation under
/// test.
///
/// Every call returns when its direct effects are complete and visible in [`Cluster::view`]. It
/// does not wait for the effects of messages that move by themselves.
pub trait Cluster {
    /// Returns the current view of the cluster.
    fn view(&self) -> &View;

    /// Returns the messages in flight.
    fn in_flight(&self) -> &InFlight {
        &self.view().in_flight
    }

    /// Returns a message in flight, or [`ControlError::NotInFlight`].
    fn flight(&self, id: MessageId) -> Result<&Flight, ControlError> {
        self.in_flight().get(id).ok_or(ControlError::NotInFlight(id))
    }

    /// Creates commands for operations, with the client name and the next request numbers of this
    /// cluster.
    fn make_commands(&mut self, operations: Vec<Operation>) -> Vec<Command>;

    /// Proposes commands to a replica, as one instance. [`Cluster::take_answers`] returns the
    /// answers.
    fn propose_commands(
        &mut self,
        at: ReplicaId,
        commands: Vec<Command>,
    ) -> Result<(), ControlError>;

    /// Proposes operations to a replica, as one instance. Returns the requests in the order of the
    /// operations.
    fn propose(
        &mut self,
        at: ReplicaId,
        operations: Vec<Operation>,
    ) -> Result<Vec<RequestId>, ControlError> {
        let commands = self.make_commands(operations);
        let requests = requests(&commands);
        self.propose_commands(at, commands)?;
        Ok(requests)
    }

    /// Proposes the next writes of a burst, one instance each: as many as take a moment. On a live cluster, hundreds
    /// are in flight at the same time.
    fn propose_some(&mut self, writes: &mut Writes) -> Result<(), ControlError> {
        let mut some = writes.take(WRITES_AT_ONCE);
        some.try_for_each(|(at, operation)| self.propose(at, vec![operation]).map(|_requests| ()))
    }

    /// Returns the record of the open proposals.
    fn proposals(&self) -> &Proposals;

    /// Starts a load in place of the present one, or stops it. The cluster proposes its commands during
    /// [`Cluster::sleep`] and while it waits for a monitor, so that every other call comes to an end.
    fn set_load(&mut self, _load: Option<LoadSettings>) -> Result<(), ControlError> {
        Err(ControlError::NoLoad)
    }

    /// Returns the generator of the load, if the cluster has one.
    fn load_generator(&self) -> Option<&LoadGenerator> {
        None
    }

    /// Arms the breakpoints: the next matching event stops the cluster. Called before each command
    /// that can advance the cluster.
    fn arm_breakpoints(&mut self);

    /// Delivers a held message.
    fn deliver(&mut self, id: MessageId) -> Result<(), ControlError>;

    /// Discards a held message.
    fn drop(&mut self, id: MessageId) -> Result<(), ControlError>;

    /// Duplicates a held message. The duplicate is held too.
    fn duplicate(&mut self, id: MessageId) -> Result<(), ControlError>;

    /// Fires the next timer of a replica, and sets the replica's clock forward to the time of the
    /// timer.
    fn wake(&mut self, replica: ReplicaId) -> Result<(), ControlError>;

    /// Sets the clock of a replica forward to `time`, unless it is past `time` already. Fires no
    /// timer.
    fn set_clock(&mut self, replica: ReplicaId, time: Time) -> Result<(), ControlError>;

    /// Returns the step that this input would cause now, without taking it.
    fn preview(&mut self, next: PendingInput) -> Result<Step, ControlError>;

    /// Crashes a replica. It keeps its durable state. Messages to it are lost.
    fn crash(&mut self, replica: ReplicaId) -> Result<(), ControlError>;

    /// Restarts a crashed replica from its durable state.
    fn restart(&mut self, replica: ReplicaId) -> Result<(), ControlError>;

    /// Makes a replica ask `peers` for missed decisions, as after the repair of their links.
    fn reconnect(&mut self, replica: ReplicaId, peers: ReplicaSet) -> Result<(), ControlError>;

    /// Tells a replica that it cannot reach exactly these peers, as its probes would.
    fn set_unreachable(
        &mut self,
        replica: ReplicaId,
        _peers: ReplicaSet,
    ) -> Result<(), ControlError> {
        Err(ControlError::NoProbes(replica))
    }

    /// Returns an incarnation from which on none was used. That is `counted` if the view has seen every wipe.
    fn fresh_incarnation(&self, counted: Incarnation) -> Result<Incarnation, String> {
        Ok(counted)
    }

    /// Fails, with a sentence for the user, if the host cannot run this many replicas.
    fn check_room(&self, _replicas: usize) -> Result<(), String> {
        Ok(())
    }

    /// Whether the store outlasts this run: it has a data folder, or other processes keep it.
    fn has_lasting_data(&self) -> bool {
        false
    }

    /// Replaces a replica, up or down, by an empty one that waits to join. A new ID adds a replica.
    fn wipe(&mut self, _replica: ReplicaId, _incarnation: Incarnation) -> Result<(), ControlError> {
        Err(ControlError::FixedMembers)
    }

    /// Returns what the admission of a change needs to know about a replica. `None` if it does not answer.
    fn member_report(&self, replica: ReplicaId) -> Option<MemberReport> {
        let known = self.view().replicas.get(replica.index()).filter(|it| it.is_available())?;
        let is_lagging = known.lagging.is_some() || known.fetching.is_some();
        Some(MemberReport { membership: known.membership.clone(), is_lagging, withholds: false })
    }

    /// Asks a replica to begin an admitted change of the members.
    fn change_members(
        &mut self,
        _at: ReplicaId,
        _request: ChangeRequest,
    ) -> Result<(), ControlError> {
        Err(ControlError::FixedMembers)
    }

    /// Sets the network conditions.
    fn set_conditions(&mut self, conditions: NetworkConditions) -> Result<(), ControlError>;

    /// Waits until the cluster is idle: every message in flight is held, no proposal is queued, and
    /// all executable instances are executed.
    fn settle(&mut self) -> Result<(), ControlError>;

    /// Whether a cluster that runs by itself has yet to [settle](Cluster::settle). Fails if a user who has `waited`
    /// this long should give up.
    fn is_settling(&self, _waited: Duration) -> Result<bool, ControlError> {
        Ok(false)
    }

    /// Lets time pass, with messages and timers.
    fn sleep(&mut self, duration: Duration) -> Result<(), ControlError>;

    /// Returns the answers since the last call, in order of arrival, except those of the load.
    fn take_answers(&mut self) -> Vec<Answer>;
}

/// The writes of a burst between which a cluster without a clock does nothing else.
pub const WRITES_AT_ONCE: usize = 100;

/// An operation to propose, with an optional request name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposedOperation {
    /// The operation.
    pub operation: Operation,
    /// The name of the request; `None` uses the next one of the script.
    pub request: Option<RequestId>,
}

impl From<Operation> for ProposedOperation {
    fn from(operation: Operation) -> Self {
        Self { operation, request: None }
    }
}

/// Creates the commands that scripts propose, with one client name and consecutive request numbers.
/// All kinds of clusters use it, so a script prints the same requests on each.
#[derive(Clone, Debug)]
pub struct Proposer {
    name: Arc<str>,
    proposals: u64,
}

impl Default for Proposer {
    fn default() -> Self {
        Self::with_name(PROPOSER)
    }
}

impl Proposer {
    /// Creates a proposer with another client name, for a cluster that may know the default one
    /// already.
    pub fn with_name(name: &str) -> Self {
        Self { name: name.into(), proposals: 0 }
    }

    /// Creates commands for operations.
    pub fn commands(&mut self, operations: Vec<Operation>) -> Vec<Command> {
        let command = |operation| Command { request: self.next_request(), operation };
        operations.into_iter().map(command).collect()
    }

    /// Returns the name of the next request.
    pub fn next_request(&mut self) -> RequestId {
        self.proposals += 1;
        RequestId { client: Client::Named(self.name.clone()), number: self.proposals }
    }

    /// Creates commands for proposals. A proposal without a request name gets the next one.
    pub fn name(&mut self, proposals: Vec<ProposedOperation>) -> Vec<Command> {
        let name = |ProposedOperation { operation, request }| Command {
            request: request.unwrap_or_else(|| self.next_request()),
            operation,
        };
        proposals.into_iter().map(name).collect()
    }

    /// Returns whether a request has the client name of this proposer.
    pub fn is_own(&self, request: &RequestId) -> bool {
        request.client == Client::Named(self.name.clone())
    }

    /// Returns the number of the last request.
    pub fn proposals(&self) -> u64 {
        self.proposals
    }

    /// Records commands from another source, so that their request numbers are not used again.
    pub fn note(&mut self, commands: &[Command]) {
        let own = |it: &&Command| self.is_own(&it.request);
        let last = commands.iter().filter(own).map(|command| command.request.number).max();
        self.proposals = self.proposals.max(last.unwrap_or(0));
    }
}

/// Returns the requests of commands.
pub fn requests(commands: &[Command]) -> Vec<RequestId> {
    commands.iter().map(|command| command.request.clone()).collect()
}

/// The default client name of scripts.
const PROPOSER: &str = "script";
