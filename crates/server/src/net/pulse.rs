//! What a replica answers to the probe of a peer: how far it has come, and whom it reaches.
//!
//! A [probe](crate::net::reachability) is a health check, and the pulse travels in its metadata. An earlier release
//! sends none. A pulse only tells a replica when to ask or to wait, so it may be late or wrong.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};

use tonic::metadata::MetadataMap;

use crate::net::handshake::insert;
use epaxos_protocol::attributes::Dependencies;
use epaxos_protocol::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::quorum::ReplicaSet;

/// Metadata key: in a health check it asks for the pulse, and in the answer it contains it.
pub(super) const KEY: &str = "epaxos-pulse";

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pulse {
    pub role: Role,
    pub epoch: u64,
    /// The peers to which its links work.
    pub reaches: ReplicaSet,
    /// Those of them that [serve](Role::Serves).
    pub vouches: ReplicaSet,
    /// The members of its epoch of which it does not know that they have started it.
    pub awaits: ReplicaSet,
    /// For each row, the slots up to the last decided one.
    pub decided: Dependencies,
}

/// What a replica can do for its cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// Its disk hangs, so it finishes nothing that it has begun.
    Hangs,
    /// It is paused, rejected, lagging, or no member.
    #[default]
    Abstains,
    /// It votes, but reaches no majority.
    Votes,
    Serves,
}

const ROLES: [(Role, &str); 4] = [
    (Role::Hangs, "hangs"),
    (Role::Abstains, "abstains"),
    (Role::Votes, "votes"),
    (Role::Serves, "serves"),
];

impl fmt::Display for Pulse {
    /// Writes words such as `serves 0 6 2 0 17 0 4 0 0 0 0 0 0`. A set is a number with one bit for each replica.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bits = |set: ReplicaSet| set.iter().map(|id| 1_u64 << id.0).sum::<u64>();
        let Self { role, epoch, decided, .. } = *self;
        let [reaches, vouches, awaits] = [self.reaches, self.vouches, self.awaits].map(bits);
        write!(f, "{} {epoch} {reaches} {vouches} {awaits}", ROLES[role as usize].1)?;
        ReplicaId::all(REPLICAS_MAX).try_for_each(|row| write!(f, " {}", decided.prefix(row)))
    }
}

impl Pulse {
    pub fn write(&self, metadata: &mut MetadataMap) {
        insert(metadata, KEY, &self.to_string());
    }

    /// Reads a pulse. A later release may add words.
    pub fn read(metadata: &MetadataMap) -> Option<Self> {
        let (role, numbers) = metadata.get(KEY)?.to_str().ok()?.split_once(' ')?;
        let numbers: Vec<u64> = numbers.split(' ').map_while(|it| it.parse().ok()).collect();
        let (&[epoch, reaches, vouches, awaits], prefixes) = numbers.split_first_chunk()?;
        let prefixes: &[u64; REPLICAS_MAX] = prefixes.first_chunk()?;
        let set =
            |bits: u64| ReplicaId::all(REPLICAS_MAX).filter(|id| bits >> id.0 & 1 == 1).collect();
        Some(Self {
            role: ROLES.iter().find(|it| it.1 == role)?.0,
            epoch,
            reaches: set(reaches),
            vouches: set(vouches),
            awaits: set(awaits),
            decided: Dependencies::from_prefixes(|row| prefixes[row.index()], REPLICAS_MAX),
        })
    }
}

/// The last pulse of one replica. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastPulse(Arc<Mutex<Option<Pulse>>>);

impl LastPulse {
    pub fn get(&self) -> Option<Pulse> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn set(&self, pulse: Option<Pulse>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = pulse;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Option<Pulse> {
        let mut metadata = MetadataMap::new();
        insert(&mut metadata, KEY, text);
        Pulse::read(&metadata)
    }

    #[test]
    fn a_pulse_survives_its_text_and_further_words() {
        let (reaches, vouches) = ([1, 8].map(ReplicaId).into_iter().collect(), ReplicaId(1).into());
        let decided = Dependencies::from_prefixes(|row| 10 * u64::from(row.0), 3);
        for (role, name) in ROLES {
            let pulse =
                Pulse { role, epoch: 4, reaches, vouches, awaits: ReplicaId(2).into(), decided };
            let text = format!("{name} 4 258 2 4 0 10 20 0 0 0 0 0 0");
            assert_eq!(pulse.to_string(), text);
            assert_eq!([read(&text), read(&format!("{text} 7 more"))], [Some(pulse); 2]);
        }
        for damaged in
            ["", "serves", "serves 4 258 2 4 0 10", "flies 4 258 2 4 0 10 20 0 0 0 0 0 0"]
        {
            assert_eq!(read(damaged), None);
        }
    }
}
