//! Counts pairs of a recovery rule and a way to forget.
//!
//! A rule may rely on what some replica will answer later. A run tests this only if three things happen
//! in order: the rule applies to an instance; a replica forgets something; that replica, which has no
//! decision of the instance yet, receives a message about it that was sent before it forgot.

use std::collections::BTreeMap;

use strum::{EnumCount, IntoStaticStr, VariantArray};

use epaxos_protocol::event::Rule;
use epaxos_protocol::terms::id::{InstanceId, MessageId, REPLICAS_MAX, ReplicaId};

/// A way in which a replica forgets.
#[derive(EnumCount, VariantArray, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Forgetting {
    /// It truncates instances that all replicas have executed.
    Truncation,
    /// It truncates instances that a lagging replica has not executed.
    Lagging,
    /// It removes keys from its conflict index.
    Keys,
    /// It restarts, and rebuilds the index from its log.
    Restart,
    /// It installs a snapshot.
    Snapshot,
    /// It loses a proposal in a crash, because the proposal left before it was stored.
    Reserved,
}

impl Forgetting {
    /// All ways to forget.
    pub const ALL: [Self; Self::COUNT] = *Self::VARIANTS.first_chunk().unwrap();

    /// Returns the name used in output.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// For each rule and each way to forget, the number of runs with this pair.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PairCounts([[u64; Forgetting::COUNT]; Rule::ALL.len()]);

impl PairCounts {
    /// Returns the number of runs with a pair.
    pub fn get(&self, rule: Rule, forgetting: Forgetting) -> u64 {
        self.0[rule as usize][forgetting as usize]
    }

    /// Adds the counts of other runs.
    pub(crate) fn add(&mut self, other: &Self) {
        let counts = self.0.as_flattened_mut().iter_mut();
        counts.zip(other.0.as_flattened()).for_each(|(mine, theirs)| *mine += theirs);
    }
}

/// The rules that were applied in one run, and what its replicas have forgotten.
#[derive(Debug, Default)]
pub(super) struct PairTracker {
    /// Each application of a rule, in order.
    applied: Vec<(InstanceId, Rule)>,
    /// For each replica, the last time that it forgot in each way.
    forgotten: [BTreeMap<Forgetting, ForgettingTime>; REPLICAS_MAX],
}

/// A point in a run.
#[derive(Debug)]
struct ForgettingTime {
    /// The number of rules that were applied before.
    applied: usize,
    /// The number of messages that each replica had sent.
    sent: [u64; REPLICAS_MAX],
}

impl PairTracker {
    pub(super) fn record_rule(&mut self, instance: InstanceId, rule: Rule) {
        self.applied.push((instance, rule));
    }

    /// Records that a replica forgets. `sent` has the number of messages that each replica has sent.
    pub(super) fn record_forgetting(
        &mut self,
        replica: ReplicaId,
        forgetting: Forgetting,
        sent: [u64; REPLICAS_MAX],
    ) {
        if !self.applied.is_empty() {
            let time = ForgettingTime { applied: self.applied.len(), sent };
            self.forgotten[replica.index()].insert(forgetting, time);
        }
    }

    /// Marks the pairs that a message completes. Its receiver `to` has no decision of `instance`.
    pub(super) fn record_message(
        &self,
        id: MessageId,
        to: ReplicaId,
        instance: InstanceId,
        pairs: &mut PairCounts,
    ) {
        let forgotten = self.forgotten[to.index()].iter();
        for (forgetting, time) in forgotten.filter(|(_, it)| id.number < it.sent[id.sender.index()])
        {
            for (_, rule) in self.applied[..time.applied].iter().filter(|(of, _)| *of == instance) {
                pairs.0[*rule as usize][*forgetting as usize] = 1;
            }
        }
    }

    /// Returns the last rule that has chosen a new value for an instance.
    pub(super) fn last_choice(&self, instance: InstanceId) -> Option<Rule> {
        let rules = self.applied.iter().filter(|(of, _)| *of == instance).map(|(_, rule)| *rule);
        rules.rev().find(|rule| !matches!(rule, Rule::Q1 | Rule::Q2 | Rule::Q4 | Rule::V4))
    }
}
