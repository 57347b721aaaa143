//! The rules of a [node](crate::node): when outputs leave, which requests share an instance, how a gate
//! names duplicates, and what keeps a majority serving.

use crate::state::durable::Durable;
use crate::state::journal::EarlyProposals;
use crate::terms::message::Message;

/// The rules of a node. Tests replace single ones, like those of the replica.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the rules are independent")]
pub struct NodeRules {
    /// A message waits for the disk, unless the stored state permits it as an early proposal.
    pub leaves_early: fn(stored: &EarlyProposals, &Message, &Durable) -> bool,
    /// An answer waits for the disk.
    pub answer_waits: bool,
    /// An output leaves when the entry with this number, counted from 1, is among the stored ones.
    pub is_stored: fn(entry: u64, stored: u64) -> bool,
    /// The same condition holds before an entry permits early proposals.
    pub permits_early: fn(entry: u64, stored: u64) -> bool,
    /// The requests that a client has sent as one batch become one instance, even a full one.
    pub keeps_batches: bool,
    /// In a split batch, no request passes an earlier one with which it shares a key.
    pub split_keeps_order: bool,
    /// A duplicate has the next unused copy number.
    pub next_copy: fn(last: u32) -> u32,
    /// A replica in its own process is in [server mode](crate::replica::Options::is_in_server_mode), unless it is
    /// paused.
    pub is_in_server_mode: fn(is_paused: bool) -> bool,
    /// A replica makes its peers recover an instance from which it withholds.
    pub points_out_withheld: bool,
}

impl NodeRules {
    /// The correct rules.
    pub const STANDARD: Self = Self {
        leaves_early: EarlyProposals::permit,
        answer_waits: true,
        is_stored: |entry, stored| entry <= stored,
        permits_early: |entry, stored| entry <= stored,
        keeps_batches: true,
        split_keeps_order: true,
        next_copy: |last| last + 1,
        is_in_server_mode: |is_paused| !is_paused,
        points_out_withheld: true,
    };

    /// Returns the copy number of the duplicate after the one with the number `last`.
    pub fn next_copy(&self, last: u32) -> u32 {
        (self.next_copy)(last)
    }
}
