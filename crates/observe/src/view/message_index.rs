//! An index of messages by their instance.
//!
//! An answer searches the log and the messages in flight. The monitor needs one answer for each frame,
//! and has no index. An export needs answers for every step, and would take quadratic time without one.

use std::collections::{BTreeMap, BTreeSet};

use crate::events::cluster_event::{Effect, StepInput};
use crate::events::log::{Entry, EntryId};
use crate::view::in_flight::{Flight, InFlight};
use epaxos_protocol::terms::id::{InstanceId, MessageId};
use epaxos_protocol::terms::message::Envelope;

/// The index. It grows with the log, and is never truncated.
#[derive(Clone, Debug, Default)]
pub struct MessageIndex {
    /// The entries whose input is a message, by its instance; the restarts, by `None`.
    entries: BTreeSet<(Option<InstanceId>, EntryId)>,
    /// The messages that may be in flight.
    sent: BTreeMap<InstanceId, BTreeSet<MessageId>>,
}

impl MessageIndex {
    /// Adds the next entry of the log.
    pub fn add(&mut self, entry: &Entry) {
        let input = &entry.step.input;
        let instance = input.message().map(|envelope| envelope.message.instance());
        if instance.is_some() || *input == StepInput::Restart {
            self.entries.insert((instance, entry.id));
        }
        match (input, input.message()) {
            (StepInput::Duplicate(envelope, copy), _) => _ = self.like(envelope).insert(*copy),
            (StepInput::Show(snapshot), _) => {
                snapshot.held.iter().for_each(|(held, _)| _ = self.like(held).insert(held.id));
            }
            (_, Some(ended)) => _ = self.like(ended).remove(&ended.id),
            (_, None) => {}
        }
        for effect in &entry.step.effects {
            if let Effect::Send(envelope) = effect {
                self.like(envelope).insert(envelope.id);
            }
        }
    }

    /// Returns the messages about the same instance.
    fn like(&mut self, envelope: &Envelope) -> &mut BTreeSet<MessageId> {
        self.sent.entry(envelope.message.instance()).or_default()
    }

    /// Returns the entries after one that are restarts or have a message about an instance, in order.
    pub fn after(&self, entry: EntryId, id: InstanceId) -> Vec<EntryId> {
        let later = |key| self.entries.range((key, entry + 1)..=(key, EntryId::MAX));
        let mut found: Vec<_> = later(Some(id)).chain(later(None)).map(|(_, it)| *it).collect();
        found.sort_unstable();
        found
    }

    /// Returns the messages in flight about an instance, the oldest first.
    pub fn flights<'a>(&self, all: &'a InFlight, id: InstanceId) -> Vec<&'a Flight> {
        let sent = self.sent.get(&id).into_iter().flatten();
        let mut found: Vec<_> = sent.filter_map(|message| all.get(*message)).collect();
        found.sort_unstable_by_key(|flight| flight.sent);
        found
    }
}
