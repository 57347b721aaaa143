//! The sizes and counts at which a replica changes what it does.
//!
//! A real cluster needs thousands of commands to reach most defaults. Random runs lower them, so that
//! a few commands reach the same code. The limits of the log are in
//! [`retention`](crate::state::retention).
//!
//! A test rejects any other numeric constant in the protocol that has no listed reason.
//!
//! The script of a failed run names its values, such as `--threshold fetch-size=2`. That option only lowers a
//! threshold, and only for an in-process, in-memory cluster. `check` assumes the default of `remembered-writes`;
//! otherwise use `run --check`.

use std::ops::Index;

use strum::{Display, EnumCount, EnumString, IntoStaticStr, VariantArray};

/// A size or a count at which a replica changes what it does.
#[derive(EnumCount, VariantArray, IntoStaticStr, Display, EnumString)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Threshold {
    /// A replica looks for keys to forget when it knows this many times the keys that the last search
    /// left, plus `retain`.
    KeyGrowth,
    /// The minimum number of instances in one truncation, unless `retain` is small or the instances
    /// are large.
    TruncationSize,
    /// The slots that an entry of the journal reserves. A leader with more undecided instances waits
    /// for the disk. After a crash, the replica recovers as many instances.
    ReservedSlots,
    /// For how many later writes of its key, by named clients, a replica knows whether a write has
    /// taken effect.
    RememberedWrites,
    /// The clients with a set of used numbers, per key.
    RememberedClients,
    /// The ranges in all these sets, per key. Each client may have one more.
    RememberedRanges,
    /// The reads whose outcomes a replica remembers.
    RememberedReads,
    /// The bytes of the keys and values of these reads.
    RememberedReadBytes,
    /// The number of undecided instances from which a replica counts as loaded.
    Loaded,
    /// How often a loaded replica postpones one request or one recovery.
    Postponements,
    /// How often a recovery repeats a request before it starts again in a higher ballot.
    RecoveryResends,
    /// The missed instances of a row that a replica recovers at a time.
    RecoveredAtOnce,
    /// The decisions in one Fetch, and in its reply.
    FetchSize,
    /// The bytes of keys and values after which the reply ends. The last instance may exceed them.
    FetchBytes,
    /// The bytes in a part of a snapshot. A single larger item may exceed them.
    SnapshotPartBytes,
    /// How many slots beyond the committed prefix of a row a message may name. This must exceed the
    /// number of instances that fit into [`Threshold::BacklogBytes`], or replicas block each other.
    SlotsAhead,
    /// The memory for instances that are not executed, in bytes.
    BacklogBytes,
    /// The same for a lagging replica.
    LaggingBytes,
    /// How many slots beyond the committed prefix of a row a replica at its memory limit still records.
    /// Without the next slot, the replica could never make progress.
    NearSlots,
    /// A busy leader probes a distant peer once in this many instances, if the estimate is not fresh.
    ProbeSlots,
    /// The commands up to which a leader combines those that it has held back.
    BatchCommands,
    /// The same in bytes of keys and values.
    BatchBytes,
    /// The parts of a resumable snapshot that may be on their way.
    SnapshotWindow,
    /// How often the receiver of a resumable snapshot repeats a request before it asks another replica.
    SnapshotResends,
    /// The new records of deleted keys that a sweep needs to have an effect.
    SweptRecords,
}

impl Threshold {
    /// All thresholds.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the value of a real cluster, which is also the highest one.
    #[expect(clippy::match_same_arms, reason = "equal values are unrelated")]
    pub const fn default_value(self) -> u64 {
        match self {
            Self::KeyGrowth => 2,
            Self::TruncationSize => 16,
            Self::ReservedSlots => 16,
            Self::RememberedWrites => 100,
            Self::RememberedClients => 1000,
            Self::RememberedRanges => 1000,
            Self::RememberedReads => 1000,
            Self::RememberedReadBytes => 4 << 20,
            Self::Loaded => 1024,
            Self::Postponements => 3,
            Self::RecoveryResends => 3,
            Self::RecoveredAtOnce => 256,
            Self::FetchSize => 256,
            Self::FetchBytes => 1 << 20,
            Self::SnapshotPartBytes => 1 << 20,
            Self::SlotsAhead => 1 << 20,
            Self::BacklogBytes => 256 << 20,
            Self::LaggingBytes => 4 << 20,
            Self::NearSlots => 64,
            Self::ProbeSlots => 256,
            Self::BatchCommands => 1024,
            Self::BatchBytes => 8 << 20,
            Self::SnapshotWindow => 4,
            Self::SnapshotResends => 2,
            Self::SweptRecords => 20_000,
        }
    }

    /// Returns the lowest value with which a replica works.
    const fn min_value(self) -> u64 {
        match self {
            Self::KeyGrowth | Self::ReservedSlots | Self::Postponements | Self::SweptRecords => 0,
            _ => 1,
        }
    }
}

/// A value for each [`Threshold`]. All replicas of a cluster must have the same ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Thresholds([u64; Threshold::COUNT]);

/// Why a threshold cannot have a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ThresholdError {
    /// No threshold has this name.
    #[error("unknown threshold \"{0}\"; expected one of {all}", all = Threshold::ALL.map(<&str>::from).join(", "))]
    Name(String),
    /// The value is too low or too high.
    #[error("{0} must be between {min} and {max}, not {1}", min = .0.min_value(), max = .0.default_value())]
    Value(Threshold, u64),
}

impl Thresholds {
    /// Sets a threshold.
    pub fn set(&mut self, threshold: Threshold, value: u64) -> Result<(), ThresholdError> {
        if !(threshold.min_value()..=threshold.default_value()).contains(&value) {
            return Err(ThresholdError::Value(threshold, value));
        }
        self.0[threshold as usize] = value;
        Ok(())
    }

    /// Returns the defaults, with these values for the thresholds of these names.
    pub fn from_named<'a>(
        values: impl IntoIterator<Item = (&'a str, u64)>,
    ) -> Result<Self, ThresholdError> {
        let mut thresholds = Self::default();
        for (name, value) in values {
            let threshold = name.parse().map_err(|_| ThresholdError::Name(name.to_owned()))?;
            thresholds.set(threshold, value)?;
        }
        Ok(thresholds)
    }

    /// Returns the thresholds that are below their defaults, with their values.
    pub fn lowered(&self) -> impl Iterator<Item = (Threshold, u64)> {
        let all = Threshold::ALL.into_iter().zip(self.0);
        all.filter(|(threshold, value)| *value != threshold.default_value())
    }
}

impl Default for Thresholds {
    fn default() -> Self {
        Self(Threshold::ALL.map(Threshold::default_value))
    }
}

impl Index<Threshold> for Thresholds {
    type Output = u64;

    fn index(&self, threshold: Threshold) -> &u64 {
        &self.0[threshold as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_threshold_can_only_be_lowered() {
        let lowered = Thresholds::from_named([("fetch-size", 2), ("loaded", 1024)]).unwrap();
        assert_eq!(lowered.lowered().collect::<Vec<_>>(), [(Threshold::FetchSize, 2)]);
        let error = |name, value| Thresholds::from_named([(name, value)]).unwrap_err().to_string();
        assert_eq!(error("fetch-size", 0), "fetch-size must be between 1 and 256, not 0");
        assert_eq!(error("fetch-size", 257), "fetch-size must be between 1 and 256, not 257");
        let unknown = "unknown threshold \"fetch\"; expected one of key-growth, truncation-size, ";
        assert!(error("fetch", 1).starts_with(unknown));
    }
}
