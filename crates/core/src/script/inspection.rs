//! The output of the commands that only print.
//!
//! Stored lessons quote this text, so do not reword it.

use crate::script::command::{Inspection, ScriptCommand};
use crate::script::load;
use crate::script::members;
use crate::script::topology;
use crate::script::typed::unknown_command;
use epaxos_analysis::explain::question::Question;
use epaxos_analysis::explain::{check_instances, explain, sentence, waits_for};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::control::proposals::Proposal;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::events::log::Log;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::text;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

pub(super) fn inspect(cluster: &mut impl Cluster, asked: &Inspection) -> ScriptResult {
    let view = cluster.view();
    match asked {
        Inspection::Status(instance) => Ok(status(view, *instance)),
        Inspection::Order => Ok(order(view)),
        Inspection::Why(question) => why(view, question),
        Inspection::Preview(next) => preview(cluster, *next),
        Inspection::Answered => open_proposals(cluster).next().map_or(Ok(vec![]), Err),
        Inspection::Load => Ok(vec![load::describe(cluster)]),
        Inspection::Topology => Ok(topology::table(view, false)),
        Inspection::Breakpoints => Ok(breakpoints(view)),
        Inspection::Help(command) => help(command.as_deref()),
    }
}

/// Formats the proposals without an answer, each with the reason.
pub(super) fn open_proposals(cluster: &impl Cluster) -> impl Iterator<Item = String> {
    cluster.proposals().open().map(|(request, Proposal { operation, .. })| {
        match waits_for(cluster.view(), request) {
            None => format!("{operation} is open"),
            Some(reason) => format!("{operation} is open: {reason}"),
        }
    })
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

/// Formats a question and its answer.
pub(crate) fn why(view: &View, question: &Question) -> ScriptResult {
    check_instances(view, question)?;
    Ok(explain(view, question).lines())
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
