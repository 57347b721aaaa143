//! What a replica answers to the probe of a peer: how far it has come, and whom it reaches.
//!
//! A [probe](crate::net::peers::reachability) is a health check, and the pulse travels in its metadata. A proxy of the
//! grader sends none. A pulse only tells a replica when to ask or to wait, so it may be late or wrong.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tonic::metadata::MetadataMap;

use crate::net::peers::handshake::insert;
use crate::net::service::large_requests::Claims;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Metadata key: in a health check it asks for the pulse, and in the answer it contains it.
pub(crate) const KEY: &str = "epaxos-pulse";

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
    pub flow: Flow,
}

/// The part of a pulse that shows a backlog.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Flow {
    /// The peers to which its large messages are in transit.
    pub sends_to: ReplicaSet,
    /// Those of them for which one is late.
    pub congested: ReplicaSet,
    /// Whether it lacks the `settled` progress of a peer.
    pub is_behind: bool,
    /// What it had executed a few seconds ago.
    pub settled: Progress,
    /// For each peer, one more than the highest number of a message on its present stream.
    pub received: [u64; REPLICAS_MAX],
}

/// What a replica has executed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub epoch: u64,
    pub executed: Dependencies,
}

impl Progress {
    pub(crate) fn covers(&self, other: &Self) -> bool {
        self.epoch > other.epoch
            || self.epoch == other.epoch && self.executed.covers(&other.executed)
    }
}

impl Flow {
    fn read(numbers: &[u64]) -> Option<Self> {
        let (&[sends_to, congested, is_behind, epoch], rest) = numbers.split_first_chunk()?;
        let (executed, rest) = rest.split_first_chunk()?;
        Some(Self {
            sends_to: set(sends_to),
            congested: set(congested),
            is_behind: is_behind != 0,
            settled: Progress { epoch, executed: prefixes(executed) },
            received: *rest.first_chunk()?,
        })
    }
}

fn set(bits: u64) -> ReplicaSet {
    ReplicaId::all(REPLICAS_MAX).filter(|id| bits >> id.0 & 1 == 1).collect()
}

fn prefixes(lengths: &[u64; REPLICAS_MAX]) -> Dependencies {
    Dependencies::from_prefixes(|row| lengths[row.index()], REPLICAS_MAX)
}

fn write_prefixes(f: &mut fmt::Formatter<'_>, prefixes: &Dependencies) -> fmt::Result {
    ReplicaId::all(REPLICAS_MAX).try_for_each(|row| write!(f, " {}", prefixes.prefix(row)))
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
    /// Writes words that begin like `serves 0 6 2 0 17 0 4 0 0 0 0 0 0`. A set is a number with one bit for each replica.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bits = |set: ReplicaSet| set.iter().map(|id| 1_u64 << id.0).sum::<u64>();
        let Self { role, epoch, decided, .. } = *self;
        let [reaches, vouches, awaits] = [self.reaches, self.vouches, self.awaits].map(bits);
        write!(f, "{} {epoch} {reaches} {vouches} {awaits}", ROLES[role as usize].1)?;
        write_prefixes(f, &decided)?;
        let Flow { sends_to, congested, is_behind, settled, received } = self.flow;
        write!(
            f,
            " {} {} {} {}",
            bits(sends_to),
            bits(congested),
            u8::from(is_behind),
            settled.epoch
        )?;
        write_prefixes(f, &settled.executed)?;
        received.iter().try_for_each(|number| write!(f, " {number}"))
    }
}

impl Pulse {
    /// Reads a pulse. A later release may add words.
    fn read(metadata: &MetadataMap) -> Option<Self> {
        let (role, numbers) = metadata.get(KEY)?.to_str().ok()?.split_once(' ')?;
        let numbers: Vec<u64> = numbers.split(' ').map_while(|it| it.parse().ok()).collect();
        let (&[epoch, reaches, vouches, awaits], rest) = numbers.split_first_chunk()?;
        let (decided, rest) = rest.split_first_chunk()?;
        Some(Self {
            role: ROLES.iter().find(|it| it.1 == role)?.0,
            epoch,
            reaches: set(reaches),
            vouches: set(vouches),
            awaits: set(awaits),
            decided: prefixes(decided),
            flow: Flow::read(rest)?,
        })
    }
}

/// The last pulse of one replica, and its claims. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastPulse {
    pulse: Arc<Mutex<Option<Pulse>>>,
    claims: Arc<Mutex<Claims>>,
}

impl LastPulse {
    pub(crate) fn get(&self) -> Option<Pulse> {
        *self.pulse.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, pulse: Option<Pulse>) {
        *self.pulse.lock().unwrap_or_else(PoisonError::into_inner) = pulse;
    }

    pub(crate) fn claims(&self) -> MutexGuard<'_, Claims> {
        self.claims.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes the answer to a probe.
    pub(crate) fn write(&self, metadata: &mut MetadataMap) {
        let Some(pulse) = self.get() else { return };
        insert(metadata, KEY, &pulse.to_string());
        self.claims().write(metadata);
    }

    /// Records the answer to a probe.
    pub(crate) fn record(&self, metadata: &MetadataMap) {
        if self.claims().record(metadata) {
            self.set(Pulse::read(metadata));
        }
    }

    /// Forgets all answers. The next one may come from another process.
    pub(crate) fn clear(&self) {
        self.set(None);
        *self.claims() = Claims::default();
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
            let settled = Progress { epoch: 3, executed: decided };
            let flow = Flow {
                sends_to: reaches,
                congested: vouches,
                is_behind: true,
                settled,
                received: [7; 9],
            };
            let pulse = Pulse {
                role,
                epoch: 4,
                reaches,
                vouches,
                awaits: ReplicaId(2).into(),
                decided,
                flow,
            };
            let text = format!(
                "{name} 4 258 2 4 0 10 20 0 0 0 0 0 0 258 2 1 3 0 10 20 0 0 0 0 0 0 7 7 7 7 7 7 7 7 7"
            );
            assert_eq!(pulse.to_string(), text);
            assert_eq!([read(&text), read(&format!("{text} 7 more"))], [Some(pulse); 2]);
            assert_eq!(read(&text.replace(name, "flies")), None);
        }
        for damaged in
            ["", "serves", "serves 4 258 2 4 0 10", "serves 4 258 2 4 0 10 20 0 0 0 0 0 0"]
        {
            assert_eq!(read(damaged), None);
        }
    }
}
