//! Whether a replica is current: it has executed and stored what its peers had a few seconds ago.

use std::collections::VecDeque;

use crate::net::peers::heartbeat::{Flow, Progress, Role};
use crate::net::peers::reachability::PROBE_INTERVAL;
use crate::replica::driver::Driver;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::ReplicaId;

/// The progress of a replica in its last rounds, oldest first.
#[derive(Debug, Default)]
pub(super) struct ProgressHistory {
    /// Each with the number of the journal entry that it waits for.
    unstored: VecDeque<(u64, Progress)>,
    /// What the disk had in each round. A watch shows no more.
    stored: VecDeque<Progress>,
    /// For how many more rounds the replica may stay ready although it is behind.
    grace: u32,
}

impl ProgressHistory {
    fn record(&mut self, progress: Progress, (written, stored): (u64, u64)) {
        if self.unstored.back().is_some_and(|(entry, _)| *entry == written) {
            self.unstored.pop_back();
        }
        self.unstored.push_back((written, progress));
        let count = self.unstored.partition_point(|(entry, _)| *entry <= stored);
        let newest = self.unstored.drain(..count).next_back().map(|(_, progress)| progress);
        // In the first round, all progress comes from the disk.
        self.stored.push_back(newest.or(self.stored.back().copied()).unwrap_or(progress));
        if self.stored.len() > LAG_ROUNDS as usize {
            self.stored.pop_front();
        }
    }

    /// Returns what every current replica must have by now.
    pub(crate) fn settled(&self) -> Progress {
        self.stored.front().copied().unwrap_or_default()
    }
}

impl Driver {
    /// Call this once in each round.
    pub(super) fn record_progress(&mut self) {
        let host = self.node.host();
        let executed = host.replica().map_or(Dependencies::NONE, Replica::executed_prefixes);
        let progress = Progress { epoch: host.membership().number(), executed };
        self.rounds.history.record(progress, self.rounds.entries);
        let is_current = self.flows().next().is_some() && self.lag().is_none();
        let grace = &mut self.rounds.history.grace;
        *grace = if is_current { GRACE_ROUNDS } else { grace.saturating_sub(1) };
    }

    /// Returns what the reachable members have last said.
    pub(super) fn flows(&self) -> impl Iterator<Item = (ReplicaId, Role, Flow)> {
        (self.linked() & self.peers()).iter().filter_map(|peer| {
            let pulse = self.contact(peer)?.pulse().get()?;
            Some((peer, pulse.role, pulse.flow))
        })
    }

    /// Returns why the replica is not current.
    pub(super) fn lag(&self) -> Option<String> {
        self.lag_behind(|_, _| true)
    }

    /// Like [`Driver::lag`], if clients would be better served elsewhere. A majority may be behind: under
    /// overload, or if the Commits of one leader leave it slowly.
    pub(super) fn lag_behind_current_peer(&self) -> Option<String> {
        let others_behind = self.flows().filter(|(.., flow)| flow.is_behind).count();
        if self.rounds.history.grace > 0 || others_behind >= self.peers().len() / 2 {
            return None;
        }
        self.lag_behind(|role, flow| role == Role::Serves && !flow.is_behind)
    }

    fn lag_behind(&self, counts: impl Fn(Role, &Flow) -> bool) -> Option<String> {
        let own = self.rounds.history.stored.back()?;
        let (peer, ..) = self
            .flows()
            .find(|(_, role, flow)| counts(*role, flow) && !own.covers(&flow.settled))?;
        let seconds = (PROBE_INTERVAL * LAG_ROUNDS).as_secs();
        Some(format!("{} is more than {seconds} s behind {peer}", self.id()))
    }
}

/// How many rounds a current replica may be behind.
const LAG_ROUNDS: u32 = 20;

/// If all replicas fall behind at once, they learn that of each other within so many rounds.
const GRACE_ROUNDS: u32 = 5;
