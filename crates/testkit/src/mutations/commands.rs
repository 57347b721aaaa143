//! Mutations of sweeps, transactions and lists.

use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::command::{Operation, Payload};

use super::STANDARD;

/// Sweeps and writes do not depend on each other.
pub const UNORDERED_SWEEPS: Rules =
    Rules { name: "unordered-sweeps", orders_scans: |_, _| {}, ..STANDARD };

/// A sweep drops records without keeping their numbers.
pub const SWEEP_FORGETS: Rules =
    Rules { name: "sweep-forgets", keeps_swept_numbers: || false, ..STANDARD };

/// Only a forced sweep or a compaction does so.
pub const FORCED_SWEEP_FORGETS: Rules =
    Rules { name: "forced-sweep-forgets", keeps_forced_numbers: || false, ..STANDARD };

/// A write changes a record that the sweep has not reached, so that the sweep also affects the write.
pub const LATE_VISIT: Rules = Rules { name: "late-visit", visits_ahead: || false, ..STANDARD };

/// A retry counts as new while its number is on the way from its record to the swept ones.
pub const NO_CEILINGS: Rules = Rules { name: "no-ceilings", heeds_ceilings: || false, ..STANDARD };

/// A failed transaction leaves no record, so its repetition may succeed.
pub const FORGET_FAILED_SWAP: Rules =
    Rules { name: "forget-failed-swap", remembers_result: |result| result.succeeded, ..STANDARD };

/// A transaction declares only the keys of its conditions and of its first branch.
pub const OMIT_OTHER_BRANCH: Rules =
    Rules { name: "omit-other-branch", declares_branch: |succeeded| succeeded, ..STANDARD };

/// A list does not depend on a swap that creates its key.
pub const LIST_MISSES_NEW_KEY: Rules = Rules {
    name: "list-misses-new-key",
    precedes_scan: |known: &Payload| known.affects_scans() && !known.operations().all(creates_key),
    ..STANDARD
};

fn creates_key(operation: &Operation) -> bool {
    matches!(operation, Operation::Transaction(it) if matches!(it.as_swap(), Some((_, None, Some(_)))))
}
