//! Executes script commands on a cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::script::command::WatchRequest;
use crate::script::command::{Burst, MessageSelector, NetworkChange, ScriptCommand};
use crate::script::faults::{self, check_rule_count};
use crate::script::inspection::{inspect, open_proposals};
use crate::script::members;
use crate::script::stepping;
use crate::script::watch::Watch;
use epaxos_observe::control::burst::Writes;
use epaxos_observe::control::cluster::{Cluster, ProposedOperation};
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::load::LoadGenerator;
use epaxos_observe::control::proposals::{Answer, Proposal, Stage};
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::control::serving::pause_at_breakpoint;
use epaxos_observe::events::cluster_event::Effect;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::{BreakpointHit, View};
use epaxos_protocol::terms::command as epaxos;
use epaxos_protocol::terms::command::{Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// The state of a user or script between commands.
#[derive(Debug, Default)]
pub struct Session {
    /// The current replica, which receives proposals without `@R`.
    pub at: ReplicaId,
    /// The proposals that have ended without a known outcome.
    failed: BTreeMap<RequestId, Operation>,
    /// The first line about a failed proposal since [`Self::take_failure`].
    failure: Option<String>,
    /// The number of writes in all bursts so far. It is the next value, so all values differ.
    bursts: u64,
    watch: Option<Watch>,
}

/// The proposals that have no outcome at the end of a session.
#[derive(Debug)]
pub struct Unanswered {
    /// Those that still wait.
    pub open: Vec<Operation>,
    /// Those that have ended with an error.
    pub failed: Vec<Operation>,
}

/// The word with which the output reports a failed proposal. Lessons quote it.
pub(crate) const FAILED: &str = "failed";

/// How often a session that waits looks for answers.
const ANSWER_POLL: Duration = Duration::from_millis(20);

impl Session {
    /// Executes a command. If an event matches a breakpoint in the meantime, pauses the cluster.
    pub fn perform(&mut self, cluster: &mut impl Cluster, command: &ScriptCommand) -> ScriptResult {
        let last_hit = self.begin(cluster, command)?;
        let output = self.execute(cluster, command)?;
        let output = self.with_changes(cluster.view(), output);
        Ok([output, pause_at_breakpoint(cluster, last_hit.as_ref())?].concat())
    }

    /// Checks a command, and arms the breakpoints for it. Returns the last match before it.
    pub(super) fn begin(
        &self,
        cluster: &mut impl Cluster,
        command: &ScriptCommand,
    ) -> Result<Option<BreakpointHit>, String> {
        let named = command.replicas(self.at);
        named.into_iter().try_for_each(|replica| cluster.view().check_replica(replica))?;
        // Read-only commands do not continue the run, so the last match stays current.
        if !command.is_read_only() && !cluster.view().conditions.breakpoints.is_empty() {
            cluster.arm_breakpoints();
        }
        Ok(cluster.view().breakpoint_hit.clone())
    }

    /// Adds to the output of a command what the watch has found since its beginning.
    pub(super) fn with_changes(&mut self, view: &View, output: Vec<String>) -> Vec<String> {
        let changes = self.watch.as_mut().map(|watch| watch.changes(view));
        [changes.unwrap_or_default(), output].concat()
    }

    pub(super) fn execute(
        &mut self,
        cluster: &mut impl Cluster,
        command: &ScriptCommand,
    ) -> ScriptResult {
        match command {
            ScriptCommand::Propose { at, operations } => {
                propose(cluster, at.unwrap_or(self.at), operations.clone())
            }
            ScriptCommand::Watch(request) => self.watch(cluster.view(), request),
            ScriptCommand::Burst(burst) => {
                let mut writes = self.writes(cluster, *burst);
                while !propose_some(cluster, &mut writes)? {}
                Ok(vec![])
            }
            ScriptCommand::Load(load) => no_output(cluster.set_load(*load)),
            ScriptCommand::Pause => Self::set_paused(cluster, true),
            ScriptCommand::Run => Self::set_paused(cluster, false),
            ScriptCommand::Step(count) => stepping::step(cluster, *count),
            ScriptCommand::Round => stepping::round(cluster),
            ScriptCommand::Break(query) => Self::set_breakpoint(cluster, query),
            ScriptCommand::Unbreak(query) => Self::remove_breakpoint(cluster, query),
            ScriptCommand::Deliver(which) => act_on(cluster, *which, Cluster::deliver),
            ScriptCommand::Drop(which) => act_on(cluster, *which, Cluster::drop),
            ScriptCommand::Dup(which) => act_on(cluster, *which, Cluster::duplicate),
            ScriptCommand::Hold(rule) => Self::hold(cluster, *rule),
            ScriptCommand::Release(rule) => Self::release(cluster, *rule),
            ScriptCommand::Wake { replica } => no_output(cluster.wake(*replica)),
            ScriptCommand::Clock { replica, time } => {
                no_output(cluster.set_clock(*replica, Time::default() + *time))
            }
            ScriptCommand::Network(change) => Self::change_network(cluster, change),
            ScriptCommand::Crash { replica } => no_output(cluster.crash(*replica)),
            ScriptCommand::Restart { replica } => no_output(cluster.restart(*replica)),
            ScriptCommand::Reconnect { replica, from } => reconnect(cluster, *replica, from),
            ScriptCommand::Unreachable { replica, peers } => {
                no_output(cluster.set_unreachable(*replica, peers.iter().copied().collect()))
            }
            ScriptCommand::Wipe { replica } => members::wipe(cluster, *replica),
            ScriptCommand::Members { change, at } => members::perform(cluster, *change, *at),
            ScriptCommand::Settle => {
                cluster.settle()?;
                Ok(self.answers(cluster))
            }
            ScriptCommand::Sleep(duration) => no_output(cluster.sleep(*duration)),
            ScriptCommand::Inspect(asked) => inspect(cluster, asked),
        }
    }

    fn watch(&mut self, view: &View, request: &WatchRequest) -> ScriptResult {
        let earlier = self.watch.as_mut().map(|watch| watch.changes(view)).unwrap_or_default();
        let own = request.clone().perform(&mut self.watch, view, self.at)?;
        Ok([earlier, own].concat())
    }

    /// Returns the writes of a burst.
    pub(super) fn writes(&mut self, cluster: &impl Cluster, burst: Burst) -> Writes {
        let prefix = cluster.load_generator().map_or("", LoadGenerator::prefix);
        let writes = Writes::new(burst, prefix, self.bursts);
        self.bursts += u64::from(burst.count);
        writes
    }

    /// Applies a command for faults. Replicas with healed links fetch missed decisions.
    fn change_network(cluster: &mut impl Cluster, change: &NetworkChange) -> ScriptResult {
        if matches!(change, NetworkChange::Slow(_)) && cluster.view().config.external {
            let advice = "use pause and step";
            return Err(format!(
                "the timers of another implementation cannot be stretched; {advice}"
            ));
        }
        let (before, replicas) = (&cluster.view().conditions, cluster.view().replicas.len());
        let changed = faults::changed(change, before, replicas)?;
        if let NetworkChange::Topology(Some(topology)) = change {
            topology.check_size(cluster.view().quorums().replicas())?;
        }
        let healed = faults::healed(before, &changed, replicas);
        cluster.set_conditions(changed)?;
        for (to, from) in healed {
            if cluster.view().replica(to).up {
                cluster.reconnect(to, from)?;
            }
        }
        Ok(vec![])
    }

    /// Changes the network conditions.
    fn change_conditions(
        cluster: &mut impl Cluster,
        change: impl FnOnce(&mut NetworkConditions),
    ) -> ScriptResult {
        let mut conditions = cluster.view().conditions.clone();
        change(&mut conditions);
        no_output(cluster.set_conditions(conditions))
    }

    pub(super) fn set_paused(cluster: &mut impl Cluster, paused: bool) -> ScriptResult {
        Self::change_conditions(cluster, |conditions| conditions.paused = paused)
    }

    fn hold(cluster: &mut impl Cluster, rule: Filter) -> ScriptResult {
        let holds = &cluster.view().conditions.holds;
        let exists = holds.contains(&rule);
        if !exists {
            check_rule_count(holds.len())?;
        }
        Self::change_conditions(cluster, |conditions| {
            conditions.holds.extend((!exists).then_some(rule));
        })
    }

    fn release(cluster: &mut impl Cluster, rule: Filter) -> ScriptResult {
        let holds = &cluster.view().conditions.holds;
        if !rule.is_any() && !holds.contains(&rule) {
            return Err(format!("no rule \"{rule}\" is set"));
        }
        Self::change_conditions(cluster, |conditions| {
            conditions.holds.retain(|hold| !rule.is_any() && *hold != rule);
        })
    }

    fn set_breakpoint(cluster: &mut impl Cluster, query: &Query) -> ScriptResult {
        if cluster.view().conditions.breakpoints.contains(query) {
            return Ok(vec![]);
        }
        Self::change_conditions(cluster, |conditions| conditions.breakpoints.push(query.clone()))
    }

    /// Removes a breakpoint. Without terms, removes all breakpoints.
    fn remove_breakpoint(cluster: &mut impl Cluster, query: &Query) -> ScriptResult {
        if !query.is_empty() && !cluster.view().conditions.breakpoints.contains(query) {
            return Err(format!("no breakpoint \"{query}\" is set"));
        }
        Self::change_conditions(cluster, |conditions| {
            conditions.breakpoints.retain(|at| !query.is_empty() && at != query);
        })
    }

    /// Lets time pass until no proposal is open, for at most `limit`. A paused cluster stays as it is.
    pub fn await_answers(&mut self, cluster: &mut impl Cluster, limit: Duration) {
        for _ in 0..limit.as_millis() / ANSWER_POLL.as_millis() {
            self.take_answers(cluster);
            let is_over = cluster.proposals().open().len() == 0 || cluster.view().conditions.paused;
            if is_over || cluster.sleep(ANSWER_POLL).is_err() {
                break;
            }
        }
    }

    /// Ends the session, and returns the proposals without an outcome.
    pub fn into_unanswered(mut self, cluster: &mut impl Cluster) -> Unanswered {
        self.take_answers(cluster);
        // A reply may still be on its way to the client.
        let mut open: BTreeMap<_, _> = cluster.proposals().open().collect();
        for effect in cluster.view().log.iter().flat_map(|entry| &entry.step.effects) {
            if let Effect::Reply(reply) = effect
                && open.remove(&reply.command.request).is_some()
            {
                self.note_end(
                    &reply.command.request,
                    &reply.command.operation,
                    reply.outcome == Outcome::Unknown,
                );
            }
        }
        let open = open.into_values().map(|proposal| proposal.operation.clone()).collect();
        Unanswered { open, failed: self.failed.into_values().collect() }
    }

    fn take_answers(&mut self, cluster: &mut impl Cluster) -> Vec<Answer> {
        let answers = cluster.take_answers();
        for answer in &answers {
            self.note_end(&answer.request, &answer.proposal.operation, answer.is_unknown());
        }
        answers
    }

    fn note_end(&mut self, request: &RequestId, operation: &Operation, is_unknown: bool) {
        if is_unknown {
            self.failed.insert(request.clone(), operation.clone());
        } else {
            // This may be a retry.
            self.failed.remove(request);
        }
    }

    /// Returns the line about the first proposal that has failed since the last call.
    pub fn take_failure(&mut self) -> Option<String> {
        self.failure.take()
    }

    /// Formats the new answers, followed by the open proposals.
    fn answers(&mut self, cluster: &mut impl Cluster) -> Vec<String> {
        let answers = self.take_answers(cluster);
        if self.failure.is_none() {
            self.failure = answers.iter().find(|answer| answer.result.is_err()).map(answer_line);
        }
        answers.iter().map(answer_line).chain(open_proposals(cluster)).collect()
    }
}

fn answer_line(
    Answer { proposal: Proposal { operation, stage, .. }, result, .. }: &Answer,
) -> String {
    match result {
        Ok(outcome) => format!("{operation} = {outcome}"),
        Err(error) if *stage == Stage::Sent => format!("{operation} {FAILED}: {error}"),
        Err(error) => format!("{operation} {FAILED}: {error}; its outcome is unknown"),
    }
}

/// Proposes operations to a replica, as one instance.
fn propose(
    cluster: &mut impl Cluster,
    at: ReplicaId,
    proposals: Vec<ProposedOperation>,
) -> ScriptResult {
    let mut command = |proposal: ProposedOperation| match proposal.request {
        Some(request) => {
            vec![epaxos::Command { request, operation: proposal.operation }]
        }
        None => cluster.make_commands(vec![proposal.operation]),
    };
    let commands: Vec<_> = proposals.into_iter().flat_map(&mut command).collect();
    no_output(cluster.propose_commands(at, commands))
}

/// Proposes the next writes of a burst. Returns whether they were the last.
pub(super) fn propose_some(
    cluster: &mut impl Cluster,
    writes: &mut Writes,
) -> Result<bool, String> {
    writes.choose_leaders(cluster.view())?;
    cluster.propose_some(writes)?;
    Ok(writes.sent() == writes.total())
}

/// Makes a replica ask some others, or else all, for missed decisions.
fn reconnect(cluster: &mut impl Cluster, replica: ReplicaId, from: &[ReplicaId]) -> ScriptResult {
    let from: ReplicaSet = match from {
        [] => replica.successors(cluster.view().replicas.len()).collect(),
        named => named.iter().copied().collect(),
    };
    no_output(cluster.reconnect(replica, from))
}

/// Returns the output of a command that prints nothing.
fn no_output(done: Result<(), ControlError>) -> ScriptResult {
    done?;
    Ok(vec![])
}

/// Applies an action to each matching held message, oldest first.
fn act_on<W: Cluster>(
    cluster: &mut W,
    which: MessageSelector,
    mut act: impl FnMut(&mut W, MessageId) -> Result<(), ControlError>,
) -> ScriptResult {
    let ids = match which {
        MessageSelector::Id(id) => vec![id],
        MessageSelector::Filter(filter) => {
            let ids: Vec<_> =
                cluster.in_flight().matching(filter).map(|flight| flight.envelope.id).collect();
            if ids.is_empty() {
                return Err(format!("no held message matches \"{filter}\""));
            }
            ids
        }
    };
    // A refusal must come before the first change.
    for id in &ids {
        if cluster.flight(*id)?.held.is_none() {
            return Err(format!("{id} is not held; use pause or hold first"));
        }
    }
    for id in ids {
        act(cluster, id)?;
    }
    Ok(vec![])
}
