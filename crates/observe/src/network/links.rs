//! The links between replicas, and their faults.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::text::time::time_word;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::util::rng;

/// One link in one direction, written `R0→R3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LinkId {
    /// The sender.
    pub from: ReplicaId,
    /// The receiver.
    pub to: ReplicaId,
}

impl LinkId {
    /// Returns the link of a message.
    pub fn of(envelope: &Envelope) -> Self {
        Self { from: envelope.id.sender, to: envelope.to }
    }

    /// Returns the link in the other direction.
    #[must_use]
    pub fn reversed(self) -> Self {
        Self { from: self.to, to: self.from }
    }

    /// Returns all links of a cluster of `replicas`, those from R0 first.
    pub fn all(replicas: usize) -> impl Iterator<Item = Self> {
        let pairs = ReplicaId::all(replicas)
            .flat_map(move |from| ReplicaId::all(replicas).map(move |to| Self { from, to }));
        pairs.filter(|link| link.from != link.to)
    }
}

impl fmt::Display for LinkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}→{}", self.from, self.to)
    }
}

/// A setting of all links, with exceptions for some. The last change applies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PerLink<T> {
    all: T,
    exceptions: BTreeMap<LinkId, T>,
}

impl<T: Copy + Default + PartialEq> PerLink<T> {
    /// Returns the value for a link.
    pub fn of(&self, link: LinkId) -> T {
        self.exceptions.get(&link).copied().unwrap_or(self.all)
    }

    /// Returns the value for links without an exception.
    pub fn all(&self) -> T {
        self.all
    }

    /// Returns the exceptions.
    pub fn exceptions(&self) -> impl Iterator<Item = (LinkId, T)> + '_ {
        self.exceptions.iter().map(|(link, value)| (*link, *value))
    }

    /// Sets the value for one link. None sets it for all links, and removes the exceptions.
    pub fn set(&mut self, link: Option<LinkId>, value: T) {
        match link {
            None => *self = Self { all: value, exceptions: BTreeMap::new() },
            Some(link) if value == self.all => drop(self.exceptions.remove(&link)),
            Some(link) => drop(self.exceptions.insert(link, value)),
        }
    }

    /// Returns the value that was set since an earlier state, with its link. `None` stands for all links.
    pub(crate) fn change_since(&self, old: &Self) -> (T, Option<LinkId>) {
        let links: BTreeSet<_> = self.exceptions.keys().chain(old.exceptions.keys()).collect();
        let changed: Vec<_> =
            links.into_iter().filter(|link| self.of(**link) != old.of(**link)).collect();
        let link = match changed[..] {
            [only] if self.all == old.all => Some(*only),
            // A monitor that attaches sees several changes at once.
            _ if self.all == T::default() => self.exceptions.keys().next().copied(),
            _ => None,
        };
        (link.map_or(self.all, |link| self.of(link)), link)
    }

    /// Returns whether all links have the default value.
    pub fn is_default(&self) -> bool {
        self.all == T::default() && self.exceptions.is_empty()
    }
}

/// A delay for messages: a random time from `min` to `max` for each. A maximum of 0 means no delay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delay {
    /// The shortest delay.
    pub min: Duration,
    /// The longest delay.
    pub max: Duration,
}

impl Delay {
    /// Returns the same delay for every message.
    pub fn fixed(time: Duration) -> Self {
        Self { min: time, max: time }
    }

    /// Whether messages are not delayed.
    pub fn is_none(self) -> bool {
        self.max.is_zero()
    }

    /// Maps a random number to a delay, to the microsecond.
    pub(crate) fn sample(self, random: u64) -> Duration {
        let width = self.max.saturating_sub(self.min).as_micros();
        let micros = (u128::from(random).saturating_mul(width + 1)) >> u64::BITS;
        self.min + Duration::from_micros(u64::try_from(micros).unwrap_or(u64::MAX))
    }
}

/// Formats the argument of the command `delay`, such as `20ms..60ms`.
impl fmt::Display for Delay {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.min != self.max {
            write!(f, "{}..", time_word(self.min))?;
        }
        f.write_str(&time_word(self.max))
    }
}

/// A fault that a random number decides. The numbers for different faults are independent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// Whether the message is lost.
    Loss,
    /// Whether the message is duplicated.
    Duplicate,
    /// How long the message is delayed.
    Delay,
}

/// Returns a uniformly distributed random number for a fault of a message. It depends only on the
/// seed, the fault and the id of the message, so that runs are reproducible.
pub(crate) fn sample(seed: u64, fault: Fault, id: MessageId) -> u64 {
    // The leading 0 keeps the seed and the small value of `fault` from cancelling out.
    let parts = [0, fault as u64, u64::from(id.sender.0), id.number, u64::from(id.copy)];
    rng::random_number(seed, parts)
}

/// Whether an event with a probability of `percent` occurs for this random number.
pub(crate) fn happens(percent: u32, random: u64) -> bool {
    (u128::from(random) * 100) >> u64::BITS < u128::from(percent)
}

#[cfg(test)]
mod tests {
    use super::*;

    const FAULTS: [Fault; 3] = [Fault::Loss, Fault::Duplicate, Fault::Delay];

    fn id(sender: u8, number: u64, copy: u32) -> MessageId {
        MessageId { sender: ReplicaId(sender), number, copy }
    }

    /// Counts how many of the first thousand messages of a replica a fault affects.
    fn hits(seed: u64, fault: Fault, sender: u8, percent: u32) -> usize {
        let random = (0..1_000).map(|number| sample(seed, fault, id(sender, number, 0)));
        random.filter(|random| happens(percent, *random)).count()
    }

    #[test]
    fn the_share_of_affected_messages_is_the_percentage() {
        for sender in 0..9 {
            for fault in FAULTS {
                for percent in [1, 10, 20, 50, 90] {
                    let expected = percent as usize * 10;
                    let hits = hits(7, fault, sender, percent);
                    // Four standard deviations of a thousand independent samples.
                    let width = (expected * (1_000 - expected) / 1_000).isqrt() * 4 + 4;
                    assert!(hits.abs_diff(expected) <= width, "{hits} of 1000 at {percent}%");
                }
                assert_eq!([hits(7, fault, sender, 0), hits(7, fault, sender, 100)], [0, 1_000]);
            }
        }
    }

    /// The samples of two sequences agree as often as independent ones would: for neighbouring
    /// messages, other senders, duplicates, faults and seeds.
    #[test]
    fn samples_are_independent() {
        let half = |random: u64| happens(50, random);
        let base = |number| half(sample(0, Fault::Loss, id(0, number, 0)));
        let others: [&dyn Fn(u64) -> bool; 6] = [
            &|number| half(sample(0, Fault::Loss, id(0, number + 1, 0))),
            &|number| half(sample(0, Fault::Loss, id(1, number, 0))),
            &|number| half(sample(0, Fault::Loss, id(0, number, 1))),
            &|number| half(sample(0, Fault::Duplicate, id(0, number, 0))),
            &|number| half(sample(1, Fault::Loss, id(0, number, 0))),
            &|number| half(sample(0, Fault::Loss, id(0, number << 32, 0))),
        ];
        for (index, other) in others.iter().enumerate() {
            let alike = (0..2_000).filter(|number| base(*number) == other(*number)).count();
            assert!(alike.abs_diff(1_000) < 120, "{index}: {alike} of 2000 alike");
        }
    }

    #[test]
    fn delays_cover_their_whole_range() {
        let delay = Delay { min: Duration::from_millis(5), max: Duration::from_millis(40) };
        let random = |number| sample(0, Fault::Delay, id(2, number, 0));
        let delays: Vec<_> = (0..2_000).map(|number| delay.sample(random(number))).collect();
        assert!(delays.iter().all(|time| (delay.min..=delay.max).contains(time)));
        assert!(delays.iter().min() < Some(&Duration::from_micros(5_200)));
        assert!(delays.iter().max() > Some(&Duration::from_micros(39_800)));
        assert_eq!([delay.sample(0), delay.sample(u64::MAX)], [delay.min, delay.max]);
        assert_eq!(Delay::fixed(delay.min).sample(u64::MAX), delay.min);
    }

    #[test]
    fn the_last_setting_of_a_link_applies() {
        let link = |from, to| LinkId { from: ReplicaId(from), to: ReplicaId(to) };
        let mut loss = PerLink::default();
        loss.set(Some(link(0, 1)), 50);
        assert_eq!([loss.of(link(0, 1)), loss.of(link(1, 0))], [50, 0]);
        loss.set(None, 20);
        assert_eq!([loss.of(link(0, 1)), loss.of(link(1, 0))], [20, 20]);
        loss.set(Some(link(0, 1)), 0);
        assert_eq!(loss.exceptions().collect::<Vec<_>>(), [(link(0, 1), 0)]);
        loss.set(Some(link(0, 1)), 20);
        assert_eq!(loss.exceptions().count(), 0);
        loss.set(None, 0);
        assert!(loss.is_default());
    }
}
