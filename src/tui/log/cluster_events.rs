//! Logs the rare events of a cluster: crashes, restarts, recoveries, snapshots and membership changes.

use tracing::{info, warn};

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::events::trace::reach;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::ReplicaId;

const LOG_TARGET: &str = "epaxos_tui::cluster";

/// Logs the turning points among the reports of a cluster.
pub(crate) fn log_turning_points(reports: &[Report]) {
    for report in reports {
        match report {
            Report::Event(ClusterEvent::Step(step)) => {
                log_input(step);
                for event in step.effects.iter().filter_map(Effect::event) {
                    log_event(step.replica, event);
                }
            }
            Report::Event(ClusterEvent::Reachability { replica, failure: Some(reason) }) => {
                warn!(target: LOG_TARGET, "{replica} is unreachable: {reason}");
            }
            _ => {}
        }
    }
}

fn log_input(step: &Step) {
    let replica = step.replica;
    match &step.input {
        StepInput::Crash => warn!(target: LOG_TARGET, "{replica} has crashed"),
        StepInput::Panic(reason) => warn!(target: LOG_TARGET, "{replica} has failed: {reason}"),
        StepInput::Unreachable(peers) if peers.is_empty() => {
            info!(target: LOG_TARGET, "{replica} {}", reach(*peers));
        }
        StepInput::Unreachable(peers) => warn!(target: LOG_TARGET, "{replica} {}", reach(*peers)),
        StepInput::Restart => info!(target: LOG_TARGET, "{replica} has restarted"),
        StepInput::Wipe(_) => warn!(target: LOG_TARGET, "{replica} starts with an empty disk"),
        StepInput::Change(request) => {
            info!(target: LOG_TARGET, "{replica} is asked to end epoch {}", request.epoch);
        }
        _ => {}
    }
}

fn log_event(replica: ReplicaId, event: &Event) {
    match event {
        Event::Recovering { instance, .. } => {
            info!(target: LOG_TARGET, "{replica} begins to recover {instance}");
        }
        Event::Status(change) if matches!(change.cause, Cause::RecoveryQuorum { .. }) => {
            let result = if change.payload == Payload::Noop { " as a no-op" } else { "" };
            info!(target: LOG_TARGET, "{replica} has recovered {}{result}", change.instance);
        }
        Event::Lagging { .. } => warn!(target: LOG_TARGET, "{replica} lags, and needs a snapshot"),
        Event::CaughtUp => info!(target: LOG_TARGET, "{replica} has caught up"),
        _ => {}
    }
}
