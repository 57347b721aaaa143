//! Identifiers and their notation: `R0` is a replica, `R0.1` an instance, `b3.R2` a ballot, `R0-5`
//! a message. Logs, screens, traces, scripts and panics use the same notation, so an identifier
//! from one place can be searched for in every other.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The maximum number of replicas. Dependencies are arrays of this length, which are copied without
/// an allocation.
pub const REPLICAS_MAX: usize = 9;

/// A replica, numbered from 0. Written `R0`.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct ReplicaId(pub u8);

impl ReplicaId {
    /// Returns the index of the replica in an array with one entry per replica.
    pub fn index(self) -> usize {
        usize::from(self.0)
    }

    /// Returns all replicas of a cluster of `count`, in order.
    pub fn all(count: usize) -> impl DoubleEndedIterator<Item = ReplicaId> + Clone {
        debug_assert!(count <= REPLICAS_MAX, "a cluster has at most {REPLICAS_MAX} replicas");
        (0..count).map(ReplicaId::from_index)
    }

    /// Returns the other replicas of a cluster of `count`, in ring order from the next one: 4, 0,
    /// 1, 2 for replica 3 of 5. A thrifty leader asks the first ones.
    pub fn successors(self, count: usize) -> impl Iterator<Item = ReplicaId> + Clone {
        let wrap = move |index| if index < count { index } else { index - count };
        (self.index() + 1..self.index() + count).map(wrap).map(ReplicaId::from_index)
    }

    /// Returns the replica with this index in an array with one entry per replica.
    pub fn from_index(index: usize) -> ReplicaId {
        ReplicaId(u8::try_from(index).expect("a replica index fits in a byte"))
    }
}

impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "R{}", self.0)
    }
}

/// An instance: one cell of the two-dimensional log. Written `R0.1`. A replica assigns the slots of
/// its row in order from 0, and never assigns one twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct InstanceId {
    /// The command leader, which owns the row.
    pub replica: ReplicaId,
    /// The slot in the row, from 0.
    pub slot: u64,
}

impl InstanceId {
    /// Stands in for the instance of a message or a timer that concerns a whole epoch. No log has it.
    pub const NONE: Self = Self { replica: ReplicaId(0), slot: u64::MAX };

    /// Returns the instance, unless it is [`InstanceId::NONE`].
    pub fn real(self) -> Option<Self> {
        (self != Self::NONE).then_some(self)
    }

    /// Creates the id of the instance at `slot` in the row of `replica`.
    pub fn new(replica: ReplicaId, slot: u64) -> Self {
        Self { replica, slot }
    }
}

impl fmt::Display for InstanceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.replica, self.slot)
    }
}

/// A ballot: the number of one attempt to decide an instance. Ballots are ordered by round, then by
/// owner, so that no two replicas ever own the same one. Written `b3.R2`.
///
/// Round 0 belongs to the command leader, which uses it for PreAccept and for its slow path.
/// Recoveries use rounds from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot {
    /// 0 for the command leader's first attempt, 1 or higher for recoveries.
    pub round: u32,
    /// The owner: the only replica that proposes in this ballot.
    pub replica: ReplicaId,
}

impl Ballot {
    /// The highest valid round. No correct run reaches it. After a false message with this round, a
    /// replica must not send a higher one, which the others would reject.
    pub const ROUND_MAX: u32 = (1 << 31) - 1;

    /// Returns the initial ballot of the command leader `replica`. It needs no promises from the
    /// others.
    pub fn initial(replica: ReplicaId) -> Self {
        Self { round: 0, replica }
    }

    /// Returns whether this is the initial ballot of a command leader.
    pub fn is_initial(self) -> bool {
        self.round == 0
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "b{}.{}", self.round, self.replica)
    }
}

/// A message, identified by its sender and the sender's counter, so that two equal messages remain
/// distinct. Written `R0-5`; the n-th duplicate that the network makes of it is `R0-5/n`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MessageId {
    /// The sender.
    pub sender: ReplicaId,
    /// The number of messages that the sender had sent before this one.
    pub number: u64,
    /// 0 for the original, n for the n-th duplicate.
    pub copy: u32,
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.sender, self.number)?;
        if self.copy > 0 {
            write!(f, "/{}", self.copy)?;
        }
        Ok(())
    }
}

/// The error for text that is not an identifier of the expected kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseIdError {
    /// The expected kind of identifier, with an example.
    expected: &'static str,
    /// The text.
    found: String,
}

impl fmt::Display for ParseIdError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "\"{}\" is not {}", self.found, self.expected)
    }
}

impl std::error::Error for ParseIdError {}

/// Parses `text` with `parse`. The error names the `expected` kind of identifier.
fn parse_as<T>(
    text: &str,
    expected: &'static str,
    parse: impl FnOnce(&str) -> Option<T>,
) -> Result<T, ParseIdError> {
    parse(text).ok_or_else(|| ParseIdError { expected, found: text.to_owned() })
}

/// Parses a decimal number without a sign or leading zeros.
fn digits<T: FromStr>(text: &str) -> Option<T> {
    let plain = text.bytes().all(|byte| byte.is_ascii_digit());
    (plain && (text == "0" || !text.starts_with('0'))).then(|| text.parse().ok()).flatten()
}

impl FromStr for ReplicaId {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse_as(text, "a replica, such as R0", |text| {
            let text = text.strip_prefix(['R', 'r']).unwrap_or(text);
            digits(text).filter(|id| usize::from(*id) < REPLICAS_MAX).map(ReplicaId)
        })
    }
}

impl FromStr for InstanceId {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse_as(text, "an instance, such as R0.1", |text| {
            let (replica, slot) = text.split_once('.')?;
            Some(Self { replica: replica.parse().ok()?, slot: digits(slot)? })
        })
    }
}

impl FromStr for Ballot {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse_as(text, "a ballot, such as b3.R2", |text| {
            let (round, replica) = text.strip_prefix('b')?.split_once('.')?;
            Some(Self { round: digits(round)?, replica: replica.parse().ok()? })
        })
    }
}

impl FromStr for MessageId {
    type Err = ParseIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        parse_as(text, "a message, such as R0-5", |text| {
            let (sender, rest) = text.split_once('-')?;
            let (number, copy) = rest.split_once('/').unwrap_or((rest, "0"));
            Some(Self {
                sender: sender.parse().ok()?,
                number: digits(number)?,
                copy: digits(copy)?,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_parse_back_as_written() {
        for text in ["R0", "R8"] {
            assert_eq!(text.parse::<ReplicaId>().unwrap().to_string(), text);
        }
        for text in ["R0.0", "R4.18446744073709551615"] {
            assert_eq!(text.parse::<InstanceId>().unwrap().to_string(), text);
        }
        for text in ["R0-5", "R3-0/2"] {
            assert_eq!(text.parse::<MessageId>().unwrap().to_string(), text);
        }
        for text in ["b0.R0", "b3.R2"] {
            assert_eq!(text.parse::<Ballot>().unwrap().to_string(), text);
        }
    }

    #[test]
    fn invalid_identifiers_are_rejected_with_an_example() {
        for text in ["", "R", "R9", "R-1", "R01", "x", "R256", "R+1"] {
            assert!(text.parse::<ReplicaId>().is_err(), "{text:?}");
        }
        let error = "R0-1".parse::<InstanceId>().unwrap_err();
        assert_eq!(error.to_string(), "\"R0-1\" is not an instance, such as R0.1");
    }

    #[test]
    fn ring_order_starts_after_the_replica() {
        let next: Vec<_> = ReplicaId(3).successors(5).map(|replica| replica.0).collect();
        assert_eq!(next, [4, 0, 1, 2]);
    }

    #[test]
    fn ballots_order_by_round_then_replica() {
        let ballot = |round, replica| Ballot { round, replica: ReplicaId(replica) };
        assert!(ballot(0, 4) < ballot(1, 0));
        assert!(ballot(1, 0) < ballot(1, 1));
    }
}
