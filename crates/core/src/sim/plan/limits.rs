//! Limits so low that a run of a few commands reaches them.

use fastrand::Rng;

use crate::sim::plan::choice::one_of;
use epaxos_protocol::state::retention::{
    GOSSIP_BYTES, MAX_LAG, MAX_LAG_BYTES, RETAIN_BYTES, Retention,
};
use epaxos_protocol::util::thresholds::{Threshold, Thresholds};

/// Returns limits with which replicas truncate executed instances early, stop waiting for lagging
/// replicas early, and can fetch only a few missing decisions.
pub(super) fn random_retention(rng: &mut Rng) -> Retention {
    Retention {
        gossip_every: rng.u64(1..=3),
        retain: one_of(rng, [0, 0, 1, 2]),
        max_lag: one_of(rng, [MAX_LAG, 2, 5]),
        fetch_after: rng.u64(1..=4),
        ..Retention::default()
    }
}

/// Like [`random_retention`], with a wider range of lags, and sometimes with low limits in bytes. A command has about three.
pub(super) fn random_retention_in_bytes(rng: &mut Rng) -> Retention {
    Retention {
        gossip_bytes: one_of(rng, [GOSSIP_BYTES, GOSSIP_BYTES, 4]),
        retain_bytes: one_of(rng, [RETAIN_BYTES, RETAIN_BYTES, 4]),
        max_lag_bytes: one_of(rng, [MAX_LAG_BYTES, MAX_LAG_BYTES, MAX_LAG_BYTES, 12]),
        max_lag: one_of(rng, [MAX_LAG, MAX_LAG, MAX_LAG, 0, 1, 2, 5]),
        ..random_retention(rng)
    }
}

/// Lowers each threshold with the same random chance.
pub(super) fn random_thresholds(rng: &mut Rng) -> Thresholds {
    let chance = one_of(rng, [20, 50, 90]);
    let lowered = [(); EARLY].map(|()| rng.u8(..100) < chance);
    let mut thresholds = Thresholds::default();
    for threshold in Threshold::ALL.into_iter().take(EARLY) {
        // A leader must not have more undecided slots than the others accept.
        let is_implied = lowered[Threshold::SlotsAhead as usize]
            && matches!(threshold, Threshold::BacklogBytes | Threshold::ReservedSlots);
        if lowered[threshold as usize] || is_implied {
            let value = one_of(rng, low_values(threshold));
            thresholds.set(threshold, value).expect("the value is in the range");
        }
    }
    thresholds
}

/// Lowers half of the thresholds after the [`EARLY`] ones.
pub(super) fn lower_later_thresholds(thresholds: &mut Thresholds, rng: &mut Rng) {
    for threshold in Threshold::ALL.into_iter().skip(EARLY) {
        if rng.bool() {
            let value = one_of(rng, low_values(threshold));
            thresholds.set(threshold, value).expect("the value is in the range");
        }
    }
}

/// The number of thresholds that a plan draws early. It draws the others last, so that a new threshold
/// does not change the rest of each run, and the seeds in tests stay valid.
const EARLY: usize = 20;

/// Returns whether a run has sweeps, which an eighth do. Lowers their threshold then.
pub(super) fn random_sweeps(seed: u64, thresholds: &mut Thresholds) -> bool {
    let mut rng = Rng::with_seed(seed ^ SWEEPS);
    let has_sweeps = rng.u64(..).is_multiple_of(8);
    if has_sweeps {
        let value = one_of(&mut rng, low_values(Threshold::SweptRecords));
        thresholds.set(Threshold::SweptRecords, value).expect("the value is in the range");
    }
    has_sweeps
}

/// Makes the random numbers of [`random_sweeps`] differ from all others.
const SWEEPS: u64 = 0x7377_6565_77a0_007a;

fn low_values(threshold: Threshold) -> [u64; 3] {
    match threshold {
        Threshold::KeyGrowth | Threshold::SweptRecords => [0, 0, 1],
        Threshold::Postponements | Threshold::ReservedSlots => [0, 1, 2],
        Threshold::TruncationSize
        | Threshold::RememberedWrites
        | Threshold::RememberedClients
        | Threshold::RememberedRanges
        | Threshold::RememberedReads
        | Threshold::Loaded
        | Threshold::RecoveryResends
        | Threshold::RecoveredAtOnce
        | Threshold::FetchSize
        | Threshold::NearSlots
        | Threshold::BatchCommands
        | Threshold::ProbeSlots => [1, 2, 3],
        Threshold::RememberedReadBytes | Threshold::FetchBytes | Threshold::BatchBytes => {
            [1, 4, 12]
        }
        Threshold::SnapshotWindow => [1, 2, 2],
        Threshold::SnapshotResends => [1; 3],
        // One, two or four items.
        Threshold::SnapshotPartBytes => [1, 250, 500],
        Threshold::SlotsAhead => [10, 12, 16],
        // Two, four or eight instances.
        Threshold::BacklogBytes | Threshold::LaggingBytes => [1500, 3000, 6000],
    }
}
