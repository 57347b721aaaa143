//! What a seed chooses before the run begins.

use std::time::Duration;

use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::util::thresholds::{Threshold, Thresholds};
use epaxos_server::{ClusterOptions, Limits};
use fastrand::Rng;

use crate::cluster::default_options;

pub fn one_of<T: Clone>(rng: &mut Rng, values: &[T]) -> T {
    values[rng.usize(..values.len())].clone()
}

pub fn millis(rng: &mut Rng, values: &[u64]) -> Duration {
    Duration::from_millis(one_of(rng, values))
}

const TIGHT_QUOTA: u64 = 6000;

/// Returns options with which a few commands reach the limits. Those of batches and messages are constants,
/// so clients fill them instead.
pub fn random_options(rng: &mut Rng) -> ClusterOptions {
    let mut options = default_options(one_of(rng, &[3, 3, 3, 3, 3, 3, 3, 5, 5, 5, 5, 7]));
    options.seed = rng.u64(..);
    options.thrifty = rng.u8(..3) > 0;
    options.batch = rng.u8(..4) > 0;
    options.quorum_order =
        one_of(rng, &[QuorumOrder::Ring, QuorumOrder::Ring, QuorumOrder::Nearest]);
    options.max_store_bytes =
        one_of(rng, &[None, Some(1 << 30), Some(12 << 20), Some(1 << 20), Some(TIGHT_QUOTA)]);
    if rng.bool() {
        options.retention = Retention {
            gossip_every: one_of(rng, &[1, 4, 16]),
            retain: one_of(rng, &[0, 2, 16]),
            max_lag: one_of(rng, &[4, 16, 1000]),
            fetch_after: one_of(rng, &[1, 4, 64]),
            ..Retention::default()
        };
    }
    if rng.bool() {
        options.thresholds = random_thresholds(rng);
    }
    if options.max_store_bytes == Some(TIGHT_QUOTA) {
        // The compactions of these runs then take many slices.
        options.thresholds.set(Threshold::SweptRecords, 2).unwrap();
    }
    if rng.u8(..4) == 0 {
        options.limits = random_limits(rng);
    }
    options
}

fn random_thresholds(rng: &mut Rng) -> Thresholds {
    let low = [
        (Threshold::KeyGrowth, 0),
        (Threshold::TruncationSize, 1),
        (Threshold::ReservedSlots, 1),
        (Threshold::RecoveredAtOnce, 2),
        (Threshold::FetchSize, 4),
        (Threshold::SnapshotWindow, 1),
        (Threshold::BatchCommands, 2),
    ];
    let mut thresholds = Thresholds::default();
    for (threshold, value) in low.into_iter().filter(|_| rng.bool()) {
        thresholds.set(threshold, value).unwrap();
    }
    thresholds
}

fn random_limits(rng: &mut Rng) -> Limits {
    let mut bytes = || one_of(rng, &[256 << 10, 4 << 20, 32 << 20]);
    Limits {
        bytes_per_connection: bytes(),
        arriving_bytes: bytes(),
        request_bytes: bytes(),
        answer_bytes: bytes(),
        window_bytes: one_of(rng, &[256 << 10, 2 << 20]),
        stall: Duration::from_secs(5),
        idle: Duration::from_secs(10),
        ..Limits::default()
    }
}
