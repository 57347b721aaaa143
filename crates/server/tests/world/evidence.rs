//! What the steps of the replicas show. An excuse needs this evidence, and not only a fault that might explain it.

use std::collections::BTreeMap;

use epaxos_protocol::event::{Event, Reason};
use epaxos_protocol::host::step::{Effect, Step};
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::message::MessageKind;
use tokio::time::Instant;

use crate::network::Host;

#[derive(Debug, Default)]
pub struct Evidence {
    /// When the replica of each host has last withheld from a recovery.
    pub withheld: BTreeMap<Host, Instant>,
    /// When it was last told that it lags, or has received a part of a snapshot.
    pub lagged: BTreeMap<Host, Instant>,
    /// Whether a replica with an old copy or an empty folder has passed a handshake, and taken part.
    pub has_impostor: bool,
    pub has_swept: bool,
}

impl Evidence {
    pub fn record(&mut self, host: Host, step: &Step) {
        let kind = step.input.message().map(|envelope| envelope.message.kind());
        if matches!(kind, Some(MessageKind::Truncated | MessageKind::SnapshotPart)) {
            self.lagged.insert(host, Instant::now());
        }
        for event in step.effects.iter().filter_map(Effect::event) {
            match event {
                Event::Ignored { reason: Reason::MayHideConflict, .. } => {
                    self.withheld.insert(host, Instant::now());
                }
                Event::Executed { payload, .. } => {
                    self.has_swept |= payload.commands().iter().any(Command::is_sweep);
                }
                _ => {}
            }
        }
    }
}
