//! Where the slowest tenth of the recent requests has waited: their critical paths, summed by root.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::network::links::LinkId;
use crate::view::View;
use crate::view::wait::{Repair, Root, WaitCause, WaitPart, sums};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The [slowest tenth](crate::metrics::series::Series::slowest_tenth) of the recent requests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tail {
    /// The number of its requests.
    pub requests: usize,
    /// The shortest of their waits.
    pub least: Duration,
    /// The sum of their waits.
    pub whole: Duration,
    /// The parts of that sum, the largest first. The round trip that every command needs makes no tail, and is last.
    pub shares: Vec<Share>,
}

/// The time that the requests of a tail have waited because of one root.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Share {
    /// The root.
    pub root: Root,
    /// The sum of its parts.
    pub took: Duration,
    /// The replicas that were down or cut off.
    pub replicas: ReplicaSet,
    /// The links that were slow.
    pub links: BTreeSet<LinkId>,
    /// What has ended a good part of them, by that part, the largest first.
    pub repairs: Vec<Repair>,
}

impl View {
    /// Sums the critical paths of the slowest tenth.
    pub fn tail(&self) -> Tail {
        let requests = self.series.slowest_tenth();
        let paths: Vec<_> = requests.iter().map(|request| self.critical_path(request)).collect();
        let parts = || paths.iter().flat_map(|path| path.iter());
        let share = |(root, took)| Share::of(root, took, parts().filter(|part| part.root == root));
        let mut sums = sums(parts());
        sums.retain(|(_, took)| !took.is_zero());
        sums.sort_by_key(|(root, _)| *root == Root::RoundTrip);
        let waits = requests.iter().filter_map(|request| request.wait(self.series.present()));
        Tail {
            requests: requests.len(),
            least: waits.min().unwrap_or_default(),
            whole: parts().map(|part| part.took).sum(),
            shares: sums.into_iter().map(share).collect(),
        }
    }
}

impl Tail {
    /// Returns the share to look into first: the largest notable one of a fault, or else of another trouble, or else
    /// the largest. A fault that hits few requests hard sets the p99, although conflicts may have the larger sum.
    pub fn main_share(&self) -> Option<&Share> {
        let troubles = || self.shares.iter().filter(|share| share.root != Root::RoundTrip);
        let of_troubles: Duration = troubles().map(|share| share.took).sum();
        let fault = troubles()
            .find(|share| share.root.is_fault() && share.took >= of_troubles / NOTABLE_PART);
        let other = troubles()
            .find(|share| share.root != Root::Unknown && share.took >= self.whole / NOTABLE_PART);
        fault.or(other).or(self.shares.iter().max_by_key(|share| share.took))
    }

    /// Returns a share in percent.
    pub fn percent(&self, share: &Share) -> u64 {
        let whole = self.whole.as_micros().max(1);
        u64::try_from((100 * share.took.as_micros() + whole / 2) / whole).unwrap_or(100)
    }
}

impl Share {
    fn of<'a>(root: Root, took: Duration, parts: impl Iterator<Item = &'a WaitPart>) -> Self {
        let mut replicas = ReplicaSet::NONE;
        let mut links = BTreeSet::new();
        let mut repairs: BTreeMap<Repair, Duration> = BTreeMap::new();
        for part in parts {
            match part.cause {
                WaitCause::Down(id) => _ = replicas.insert(id),
                // Without a majority because of crashes, this replica is not the one to blame.
                WaitCause::CutOff(id) | WaitCause::NoMajority(id) if root == Root::Partition => {
                    replicas.insert(id);
                }
                WaitCause::Delayed(_, link) => _ = links.insert(link),
                _ => {}
            }
            if let Some(repair) = part.repair {
                *repairs.entry(repair).or_default() += part.took;
            }
        }
        repairs.retain(|_, sum| *sum >= took / REPAIRED_PART);
        let mut by_time: Vec<_> = repairs.keys().copied().collect();
        by_time.sort_by_key(|repair| std::cmp::Reverse(repairs[repair]));
        Self { root, took, replicas, links, repairs: by_time }
    }
}

/// A trouble with less than this part of a sum does not explain a tail.
const NOTABLE_PART: u32 = 10;

/// A timer that has ended less than this part of a share is not what makes it expensive.
const REPAIRED_PART: u32 = 5;
