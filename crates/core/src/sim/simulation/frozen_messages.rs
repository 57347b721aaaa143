//! Decides which messages in flight are frozen.

use epaxos_observe::network::filter::Filter;
use epaxos_protocol::terms::id::REPLICAS_MAX;
use epaxos_protocol::terms::message::Envelope;

/// The messages that are frozen now.
#[derive(Debug, Default)]
pub(super) struct Freezer {
    pub filters: Vec<Filter>,
    /// For each sender, the number of the first message that is too new to be frozen. `None` while new
    /// messages freeze, too.
    pub until: Option<[u64; REPLICAS_MAX]>,
}

impl Freezer {
    pub(super) fn is_empty(&self) -> bool {
        self.filters.is_empty()
    }

    pub(super) fn holds(&self, envelope: &Envelope) -> bool {
        self.filters.iter().any(|filter| filter.matches(envelope))
            && self.until.is_none_or(|until| envelope.id.number < until[envelope.id.sender.index()])
    }
}
