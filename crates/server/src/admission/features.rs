//! What a replica knows about the features of its peers. It stores them, so that a peer that is down switches
//! none off.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::admission::peers::{Effect, Introduction, Peers};
use crate::net::handshake::history::{PeerFeatures, features};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::time::Time;

impl Peers {
    /// Records the features of an accepted process as those of the member with its ID.
    pub fn learn_features(&mut self, them: &Introduction) {
        let id = them.hello.replica;
        let Some(holder) = self.holder(id) else { return };
        let named = PeerFeatures { holder, names: them.history.supports.clone() };
        let lacking: Vec<_> = features().filter(|name| !named.names.contains(*name)).collect();
        let is_new = self.features.get(&id) != Some(&named);
        if is_new {
            self.features.insert(id, named);
            self.effects.push(Effect::StoreFeatures(self.features.clone()));
        }
        let is_first_meeting = self.met.insert(id);
        if (is_new || is_first_meeting) && !lacking.is_empty() {
            let lacking = lacking.join(", ");
            self.effects.push(Effect::Warn(format!(
                "{id} runs an earlier release, without these features: {lacking}"
            )));
        }
    }

    /// Returns the features that the member with an ID has last named.
    pub fn features_of(&self, id: ReplicaId) -> Option<&BTreeSet<String>> {
        let known = self.features.get(&id)?;
        (self.holder(id) == Some(known.holder)).then_some(&known.names)
    }

    /// Returns whether this replica may use a feature, as far as one peer is concerned.
    pub fn supports(&self, now: Time, id: ReplicaId, feature: &str) -> bool {
        (self.met.contains(id) || now.since(Time::default()) >= MEETING_TIME)
            && self.features_of(id).is_some_and(|names| names.contains(feature))
    }
}

/// How long a replica waits for a handshake after its start, before it relies on stored features. A peer may have
/// been rolled back meanwhile.
const MEETING_TIME: Duration = Duration::from_secs(2);
