//! Counts the runs of each mode, and how often the rules of replicas in server mode have made a difference.

use strum::{EnumCount, IntoStaticStr, VariantArray};

use epaxos_protocol::replica::Deviation;

/// Which replicas are in server mode during the random faults of a run. The JSON of `sim` has these names.
#[derive(EnumCount, VariantArray, IntoStaticStr, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// None, as in the monitor and in scripts.
    #[strum(serialize = "runs attended")]
    Scripted,
    /// All, from their first step.
    #[strum(serialize = "runs unattended")]
    Server,
    /// All that are not paused. Pauses begin and end at random.
    #[strum(serialize = "runs that switch modes")]
    Switching,
    /// Some. Each of the others may become so when it restarts, as in a rolling upgrade.
    #[strum(serialize = "runs that mix modes")]
    Mixed,
}

/// What happens at a replica whose sweep has work left.
#[derive(EnumCount, VariantArray, IntoStaticStr, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DuringSweep {
    #[strum(serialize = "later slices of a sweep")]
    Slice,
    #[strum(serialize = "writes between slices")]
    Write,
    #[strum(serialize = "retries between slices")]
    Retry,
    #[strum(serialize = "crashes between slices")]
    Crash,
    #[strum(serialize = "snapshots between slices")]
    Snapshot,
}

/// The counts of any number of runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ModeCounts {
    pub runs: [u64; Mode::COUNT],
    pub deviations: [u64; Deviation::COUNT],
    pub during_sweeps: [u64; DuringSweep::COUNT],
}

impl ModeCounts {
    pub(crate) fn add(&mut self, other: &Self) {
        let add = |own: &mut [u64], other: &[u64]| {
            own.iter_mut().zip(other).for_each(|(own, other)| *own += other);
        };
        add(&mut self.runs, &other.runs);
        add(&mut self.deviations, &other.deviations);
        add(&mut self.during_sweeps, &other.during_sweeps);
    }

    /// Returns the number of runs of each mode, with its name.
    pub(crate) fn named_runs(&self) -> impl Iterator<Item = (&'static str, u64)> {
        Mode::VARIANTS.iter().map(Into::into).zip(self.runs)
    }

    /// Returns all other counts, with their names.
    pub(crate) fn named_rules(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let deviations = Deviation::VARIANTS.iter().map(Into::into).zip(self.deviations);
        deviations.chain(DuringSweep::VARIANTS.iter().map(Into::into).zip(self.during_sweeps))
    }
}
