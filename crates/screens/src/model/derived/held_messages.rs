//! The number of held messages for each replica and link.

use std::collections::BTreeMap;

use epaxos_observe::network::links::LinkId;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

/// The number of held messages.
#[derive(Clone, Debug, Default)]
pub(crate) struct HeldMessages {
    by_receiver: Vec<u64>,
    by_link: BTreeMap<LinkId, u64>,
    /// The version of the view from which the numbers were counted.
    version: Option<u64>,
}

impl HeldMessages {
    /// Counts the messages again if the view has changed.
    pub(crate) fn sync(&mut self, view: &View) {
        if self.version == Some(view.version) {
            return;
        }
        self.version = Some(view.version);
        self.by_receiver = vec![0; view.replicas.len()];
        self.by_link.clear();
        for flight in view.in_flight.held() {
            *self.by_link.entry(LinkId::of(&flight.envelope)).or_default() += 1;
            if let Some(count) = self.by_receiver.get_mut(flight.envelope.to.index()) {
                *count += 1;
            }
        }
    }

    /// Returns the number of held messages to a replica.
    pub(crate) fn to(&self, replica: ReplicaId) -> u64 {
        self.by_receiver.get(replica.index()).copied().unwrap_or(0)
    }

    /// Returns the number of held messages on a link.
    pub(crate) fn on(&self, link: LinkId) -> u64 {
        self.by_link.get(&link).copied().unwrap_or(0)
    }
}
