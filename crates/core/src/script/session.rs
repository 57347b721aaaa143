//! Executes script commands on a cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::control::cluster::{Cluster, ProposedOperation};
use crate::control::error::ControlError;
use crate::control::pending_input::PendingInput;
use crate::control::request::{Request, ScriptResult};
use crate::explain::question::Question;
use crate::explain::{explain, is_known, sentence, waits_for};
use crate::observe::cluster_event::{Effect, StepInput};
use crate::observe::filter::Filter;
use crate::observe::log::Log;
use crate::observe::network::NetworkConditions;
use crate::observe::query::Query;
use crate::observe::trace::TraceLine;
use crate::observe::view::{BreakpointHit, View};
use crate::script::burst;
use crate::script::command::WatchRequest;
use crate::script::command::{Burst, Inspection, MessageSelector, NetworkChange, ScriptCommand};
use crate::script::faults::{self, check_rule_count};
use crate::script::load;
use crate::script::members;
use crate::script::stepping;
use crate::script::topology;
use crate::script::typed::unknown_command;
use crate::script::watch::Watch;
use epaxos_protocol::command::{self as epaxos, Operation, Outcome, RequestId, text};
use epaxos_protocol::id::{InstanceId, MessageId, ReplicaId};
use epaxos_protocol::instance::Phase;
use epaxos_protocol::quorum::ReplicaSet;
use epaxos_protocol::time::Time;

/// A script command that a user interface sends to a cluster.
pub type ScriptRequest = Request<ScriptCommand>;

/// The state of a user or script between commands.
#[derive(Debug, Default)]
pub struct Session {
    /// The current replica, which receives proposals without `@R`.
    pub at: ReplicaId,
    /// The proposals without an answer.
    open: BTreeMap<RequestId, Operation>,
    /// The proposals that have ended without a known outcome.
    failed: BTreeMap<RequestId, Operation>,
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

/// How often a session that waits looks for answers.
const ANSWER_POLL: Duration = Duration::from_millis(20);

impl Session {
    /// Executes a command. If an event matches a breakpoint in the meantime, pauses the cluster.
    pub fn perform(&mut self, cluster: &mut impl Cluster, command: &ScriptCommand) -> ScriptResult {
        let named = command.replicas(self.at);
        named.into_iter().try_for_each(|replica| cluster.view().check_replica(replica))?;
        // Read-only commands do not continue the run, so the last match stays current.
        if !command.is_read_only() && !cluster.view().conditions.breakpoints.is_empty() {
            cluster.arm_breakpoints();
        }
        let broke = cluster.view().breakpoint_hit.clone();
        let mut output = self.execute(cluster, command)?;
        output.splice(0..0, self.watch.iter_mut().flat_map(|watch| watch.changes(cluster.view())));
        output.extend(pause_at_breakpoint(cluster, broke.as_ref())?);
        Ok(output)
    }

    fn execute(&mut self, cluster: &mut impl Cluster, command: &ScriptCommand) -> ScriptResult {
        match command {
            ScriptCommand::Propose { at, operations } => {
                self.propose(cluster, at.unwrap_or(self.at), operations.clone())
            }
            ScriptCommand::Watch(request) => self.watch(cluster.view(), request),
            ScriptCommand::Burst(burst) => self.burst(cluster, *burst),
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
            ScriptCommand::Inspect(asked) => self.inspect(cluster, asked),
        }
    }

    fn inspect(&self, cluster: &mut impl Cluster, asked: &Inspection) -> ScriptResult {
        let view = cluster.view();
        match asked {
            Inspection::Status(instance) => Ok(status(view, *instance)),
            Inspection::Order => Ok(order(view)),
            Inspection::Why(question) => why(view, question),
            Inspection::Preview(next) => preview(cluster, *next),
            Inspection::Answered => self.open_proposals(view).next().map_or(Ok(vec![]), Err),
            Inspection::Load => Ok(vec![load::describe(cluster)]),
            Inspection::Topology => Ok(topology::table(view, false)),
            Inspection::Breakpoints => Ok(breakpoints(view)),
            Inspection::Help(command) => help(command.as_deref()),
        }
    }

    /// Proposes operations to a replica, as one instance.
    fn propose(
        &mut self,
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
        cluster.propose_commands(at, commands.clone())?;
        self.open.extend(commands.into_iter().map(|it| (it.request, it.operation)));
        Ok(vec![])
    }

    fn watch(&mut self, view: &View, request: &WatchRequest) -> ScriptResult {
        let earlier = self.watch.as_mut().map(|watch| watch.changes(view)).unwrap_or_default();
        let own = request.clone().perform(&mut self.watch, view, self.at)?;
        Ok([earlier, own].concat())
    }

    fn burst(&mut self, cluster: &mut impl Cluster, burst: Burst) -> ScriptResult {
        let proposals = burst::proposals(cluster, burst, self.bursts)?;
        let operations: Vec<_> = proposals.iter().map(|(_, operation)| operation.clone()).collect();
        let requests = cluster.propose_all(proposals)?;
        self.bursts += u64::from(burst.count);
        self.open.extend(requests.into_iter().zip(operations));
        Ok(vec![])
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

    fn set_paused(cluster: &mut impl Cluster, paused: bool) -> ScriptResult {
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
            self.close_answered(cluster);
            let is_over = self.open.is_empty() || cluster.view().conditions.paused;
            if is_over || cluster.sleep(ANSWER_POLL).is_err() {
                break;
            }
        }
    }

    /// Ends the session, and returns the proposals without an outcome.
    pub fn into_unanswered(mut self, cluster: &mut impl Cluster) -> Unanswered {
        self.close_answered(cluster);
        // A reply may still be on its way to the client.
        for effect in cluster.view().log.iter().flat_map(|entry| &entry.step.effects) {
            if let Effect::Reply(reply) = effect {
                self.close(&reply.command.request, Some(&reply.outcome));
            }
        }
        let failed = self.failed.into_values().collect();
        Unanswered { open: self.open.into_values().collect(), failed }
    }

    fn close_answered(&mut self, cluster: &mut impl Cluster) {
        for answer in cluster.take_answers() {
            self.close(&answer.request, answer.result.as_ref().ok());
        }
    }

    /// Records the end of a proposal. Returns its operation if it was open.
    fn close(&mut self, request: &RequestId, outcome: Option<&Outcome>) -> Option<Operation> {
        let operation = self.open.remove(request)?;
        if matches!(outcome, None | Some(Outcome::Unknown)) {
            self.failed.insert(request.clone(), operation.clone());
        } else {
            // This may be a retry.
            self.failed.remove(request);
        }
        Some(operation)
    }

    /// Formats the new answers, followed by the open proposals.
    fn answers(&mut self, cluster: &mut impl Cluster) -> Vec<String> {
        let mut lines = Vec::new();
        for answer in cluster.take_answers() {
            let outcome = answer.result.as_ref().ok();
            let Some(operation) = self.close(&answer.request, outcome) else { continue };
            lines.push(match answer.result {
                Ok(outcome) => format!("{operation} = {outcome}"),
                Err(error) if was_received(cluster.view(), &answer.request) => {
                    format!("{operation} failed: {error}; its outcome is unknown")
                }
                Err(error) => format!("{operation} failed: {error}"),
            });
        }
        lines.extend(self.open_proposals(cluster.view()));
        lines
    }

    /// Formats the proposals without an answer, each with the reason.
    fn open_proposals(&self, view: &View) -> impl Iterator<Item = String> {
        self.open.iter().map(|(request, operation)| match waits_for(view, request) {
            None => format!("{operation} is open"),
            Some(reason) => format!("{operation} is open: {reason}"),
        })
    }
}

/// Pauses the cluster if an event has matched a breakpoint since `before`. Returns the match.
pub fn pause_at_breakpoint(
    cluster: &mut impl Cluster,
    before: Option<&BreakpointHit>,
) -> ScriptResult {
    let broke = cluster.view().breakpoint_hit.clone();
    match broke.filter(|broke| Some(broke) != before) {
        None => Ok(vec![]),
        Some(broke) => {
            if !cluster.view().conditions.paused {
                Session::set_paused(cluster, true)?;
            }
            Ok(vec![broke.to_string()])
        }
    }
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

/// Describes the effect of an input without applying it.
fn preview(cluster: &mut impl Cluster, next: PendingInput) -> ScriptResult {
    let named = match next {
        PendingInput::Deliver(id) => cluster.flight(id)?.envelope.to,
        PendingInput::Wake(replica) => replica,
    };
    let instances = cluster.view().replica(named).instances.len();
    if instances > PREVIEW_INSTANCES_MAX {
        return Err(format!(
            "{named} has {instances} instances; a preview is limited to {PREVIEW_INSTANCES_MAX}"
        ));
    }
    let step = cluster.preview(next)?;
    let mut log = Log::new(1);
    let entry = log.append(step);
    let lines = TraceLine::of(&entry, 0);
    let summary = std::iter::once(sentence(cluster.view(), &entry));
    Ok(summary.chain(lines.iter().map(ToString::to_string)).collect())
}

/// The maximum number of instances for a preview. It copies the replica, which takes too long
/// beyond this.
const PREVIEW_INSTANCES_MAX: usize = 50_000;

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

fn breakpoints(view: &View) -> Vec<String> {
    match &view.conditions.breakpoints[..] {
        [] => vec!["no breakpoint is set".to_owned()],
        all => all.iter().map(|query| format!("break {query}")).collect(),
    }
}

/// Formats the state of each replica, or of one instance at each replica.
fn status(view: &View, instance: Option<InstanceId>) -> Vec<String> {
    let replicas = view.ids();
    let Some(id) = instance else {
        return replicas.map(|id| replica_status(view, id)).collect();
    };
    let known = replicas.zip(view.instance(id)).map(|(replica, instance)| match instance {
        None if view.replica(replica).truncated.contains(id) => {
            format!("{replica} {id} executed and truncated")
        }
        None => format!("{replica} {id} unknown"),
        Some(instance) => {
            let path = instance.path.map(|path| format!(" {path}")).unwrap_or_default();
            let blocked = view
                .replica(replica)
                .waits_for(id)
                .map(|on| format!(" waits for {on}"))
                .unwrap_or_default();
            let (phase, attributes) = (instance.phase, instance.attributes);
            format!("{replica} {id} {phase} {attributes}{path} {}{blocked}", instance.payload)
        }
    });
    known.collect()
}

fn replica_status(view: &View, id: ReplicaId) -> String {
    let replica = view.replica(id);
    let phases = [Phase::PreAccepted, Phase::Accepted, Phase::Committed, Phase::Executed];
    let phases = phases.map(|phase| format!("{phase}={}", replica.in_phase(phase)));
    if view.config.external {
        return format!("{id} {} executed=? store=? [inferred]", phases[..3].join(" "));
    }
    let phases = phases.join(" ");
    let store = replica.store.iter();
    let store: Vec<_> =
        store.map(|(key, value)| format!("{}={}", text(key.as_bytes()), text(value))).collect();
    let truncated = match replica.instances_truncated() {
        0 => String::new(),
        count => format!(" truncated={count}"),
    };
    let lagging = replica.lagging.map(|(by, _)| {
        format!(" lagging: {by} has truncated instances that it lacks; it fetches a snapshot")
    });
    let lagging = lagging.unwrap_or_default();
    let silent = match replica.silent {
        silent if silent.is_empty() => String::new(),
        silent => format!(" silent={silent}"),
    };
    let omitted = match replica.omitted.keys {
        0 => String::new(),
        keys => format!(" keys-not-shown={keys}"),
    };
    let id = format!("{id}{}", members::status(view, id));
    format!("{id} {phases}{truncated}{silent} store={{{}}}{omitted}{lagging}", store.join(" "))
}

/// Formats the execution order at each replica.
fn order(view: &View) -> Vec<String> {
    if view.config.external {
        return vec!["unknown: the executions of these replicas are not visible".to_owned()];
    }
    let line = |id: ReplicaId| {
        let instances = view.replica(id).instances.iter();
        let mut executed: Vec<_> =
            instances.filter_map(|(id, instance)| Some((instance.order?, id, instance))).collect();
        executed.sort_by_key(|(order, ..)| *order);
        let names = executed.into_iter().map(|(_, id, instance)| {
            let component = instance.component.as_deref().unwrap_or_default();
            let open = if component.len() > 1 && component.first() == Some(&id) { "(" } else { "" };
            let close = if component.len() > 1 && component.last() == Some(&id) { ")" } else { "" };
            format!(" {open}{id}{close}")
        });
        format!("{id}:{}", names.collect::<String>())
    };
    view.ids().map(line).collect()
}

/// Whether one of the latest steps has given a request to a replica, which may then still execute it.
fn was_received(view: &View, request: &RequestId) -> bool {
    view.log.iter().rev().take(SEARCHED_STEPS).any(|entry| match &entry.step.input {
        StepInput::Propose(commands) => commands.iter().any(|it| it.request == *request),
        _ => false,
    })
}

/// The longest search for a request, in steps.
const SEARCHED_STEPS: usize = 10_000;

/// Formats a question and its answer.
pub(crate) fn why(view: &View, question: &Question) -> ScriptResult {
    if let Some(id) = question.instances().into_iter().find(|id| !is_known(view, *id)) {
        return Err(format!("no replica knows {id}"));
    }
    let answer = explain(view, question);
    Ok(vec![answer.question.clone(), answer.paragraph()])
}

/// Lists the commands, or explains one.
pub fn help(command: Option<&str>) -> ScriptResult {
    match command {
        None => Ok(ScriptCommand::list()
            .into_iter()
            .map(|(name, about)| format!("{name:8} {about}"))
            .collect()),
        Some(name) => ScriptCommand::explain(name).ok_or_else(|| unknown_command(name)),
    }
}
