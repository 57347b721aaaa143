//! The encoding of reports, which contains each batch of commands once.
//!
//! The steps of an instance mention its commands up to a dozen times, in messages and events. At the
//! replica, these share one allocation. Without this module, a monitor would decode and keep each copy.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::replica::sessions::messages::MonitorReport;
use epaxos_observe::events::cluster_event::{ClusterEvent, Effect, StepInput};
use epaxos_observe::events::encoding::{decode, encode};
use epaxos_protocol::event::{Event, StatusChange};
use epaxos_protocol::terms::command::{Command, Payload};
use epaxos_protocol::terms::message::{Accept, Commit, Message, PreAccept};

/// Reports whose batches are stored separately.
#[derive(Serialize, Deserialize)]
struct PackedReports {
    /// The reports, with empty batches.
    reports: Vec<MonitorReport>,
    batches: Vec<Arc<[Command]>>,
    /// For each of the [`mentions`], its index in `batches`.
    indices: Vec<usize>,
}

/// Encodes reports.
pub(crate) fn pack(mut reports: Vec<MonitorReport>) -> Vec<u8> {
    let (mut batches, mut by_address) = (Vec::new(), BTreeMap::new());
    let indices = mentions(&mut reports).map(std::mem::take).map(|batch| {
        *by_address.entry(batch.as_ptr()).or_insert_with(|| {
            batches.push(batch);
            batches.len() - 1
        })
    });
    let indices = indices.collect();
    encode(&PackedReports { reports, batches, indices })
}

/// Decodes the result of [`pack`]. Returns `None` for invalid bytes.
pub(crate) fn unpack(bytes: &[u8]) -> Option<Vec<MonitorReport>> {
    let PackedReports { mut reports, batches, indices } = decode(bytes)?;
    let mut indices = indices.into_iter();
    for mention in mentions(&mut reports) {
        mention.clone_from(batches.get(indices.next()?)?);
    }
    Some(reports)
}

/// Encodes events as a session of a monitor carries them.
pub fn pack_events(events: impl Iterator<Item = ClusterEvent>) -> Vec<u8> {
    pack(events.map(MonitorReport::Event).collect())
}

/// Decodes the result of [`pack_events`]. Returns `None` for invalid bytes.
pub fn unpack_events(bytes: &[u8]) -> Option<Vec<ClusterEvent>> {
    let event = |report| if let MonitorReport::Event(event) = report { Some(event) } else { None };
    unpack(bytes)?.into_iter().map(event).collect()
}

/// Returns the batches in the steps, except in the rare messages of a recovery.
fn mentions(reports: &mut [MonitorReport]) -> impl Iterator<Item = &mut Arc<[Command]>> {
    let steps = reports.iter_mut().filter_map(|report| match report {
        MonitorReport::Event(ClusterEvent::Step(step)) => Some(Arc::make_mut(step)),
        _ => None,
    });
    steps.flat_map(|step| {
        let delivered = match &mut step.input {
            StepInput::Deliver(envelope) => in_message(&mut envelope.message),
            _ => None,
        };
        delivered.into_iter().chain(step.effects.iter_mut().filter_map(in_effect))
    })
}

fn in_effect(effect: &mut Effect) -> Option<&mut Arc<[Command]>> {
    match effect {
        Effect::Send(envelope) => in_message(&mut envelope.message),
        Effect::Reply(_) => None,
        Effect::Event(event) => match &mut **event {
            Event::Proposed { commands, .. }
            | Event::Executed { payload: Payload::Commands(commands), .. }
            | Event::Status(StatusChange { payload: Payload::Commands(commands), .. }) => {
                Some(commands)
            }
            _ => None,
        },
    }
}

fn in_message(message: &mut Message) -> Option<&mut Arc<[Command]>> {
    match message {
        Message::PreAccept(PreAccept { payload: Payload::Commands(commands), .. })
        | Message::Accept(Accept { payload: Payload::Commands(commands), .. })
        | Message::Commit(Commit { payload: Payload::Commands(commands), .. }) => Some(commands),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_core::sim::cluster::SimulatedCluster;
    use epaxos_observe::control::cluster::Cluster;
    use epaxos_observe::events::cluster_event::ClusterConfig;
    use epaxos_protocol::terms::command::Operation;
    use epaxos_protocol::terms::id::ReplicaId;

    /// Returns the steps of two conflicting commands with 100 kB each.
    fn reports() -> Vec<MonitorReport> {
        let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
        cluster.record_events();
        for (leader, letter) in [(0, "a"), (1, "b")] {
            let commands =
                cluster.make_commands(vec![Operation::put("x", &letter.repeat(100_000))]);
            cluster.propose_commands(ReplicaId(leader), commands).unwrap();
        }
        cluster.settle().unwrap();
        let events = cluster.take_events().into_iter();
        events.filter(|it| matches!(it, ClusterEvent::Step(_))).map(MonitorReport::Event).collect()
    }

    #[test]
    fn the_monitor_receives_each_batch_once() {
        let bytes = pack(reports());
        assert_eq!(bytes.len() / 100_000, 2 * 3, "the request, the batch and the answer");
        let mut unpacked = unpack(&bytes).unwrap();
        assert!(unpacked == reports());
        assert!(mentions(&mut unpacked).all(|batch| Arc::strong_count(batch) > 10));
    }

    #[test]
    fn reports_without_their_batches_are_invalid() {
        let valid = || decode::<PackedReports>(&pack(reports())).unwrap();
        assert!(unpack(&encode(&PackedReports { batches: Vec::new(), ..valid() })).is_none());
        assert!(unpack(&encode(&PackedReports { indices: vec![0], ..valid() })).is_none());
    }
}
