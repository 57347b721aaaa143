//! Counts what simulated runs have covered. Runs that never apply a rule do not test it.

use std::collections::BTreeSet;
use std::ops::{Index, IndexMut};

use strum::{EnumCount, VariantArray};

use crate::sim::counter::Counter;
use crate::sim::modes::ModeCounts;
use crate::sim::rule_pairs::PairCounts;
use epaxos_protocol::event::{Cause, ChangeEvent, Event, Rule};
use epaxos_protocol::terms::command::Payload;

/// The coverage of any number of runs. A [`Counter`] is an index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage {
    counts: [u64; Counter::COUNT],
    /// How often each recovery rule applied, in the order of [`Rule::ALL`].
    pub rules: [u64; Rule::ALL.len()],
    /// The runs in which a rule was followed by a way to forget, and then by a late message.
    pub pairs: PairCounts,
    pub(super) modes: ModeCounts,
    /// The seeds of runs whose change cannot end, because more than f members have lost their disks or withhold from a recovery.
    pub withheld: BTreeSet<u64>,
    /// The longest time from the end of the faults until a cluster was idle, in microseconds.
    pub longest_settling_us: u64,
}

impl Default for Coverage {
    fn default() -> Self {
        Self {
            counts: [0; Counter::COUNT],
            rules: [0; Rule::ALL.len()],
            pairs: PairCounts::default(),
            modes: ModeCounts::default(),
            withheld: BTreeSet::new(),
            longest_settling_us: 0,
        }
    }
}

impl Index<Counter> for Coverage {
    type Output = u64;

    fn index(&self, counter: Counter) -> &u64 {
        &self.counts[counter as usize]
    }
}

impl IndexMut<Counter> for Coverage {
    fn index_mut(&mut self, counter: Counter) -> &mut u64 {
        &mut self.counts[counter as usize]
    }
}

impl Coverage {
    /// Counts an event of a replica.
    pub(super) fn count_event(&mut self, event: &Event) {
        match event {
            Event::Status(change) => match change.cause {
                Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => {
                    self[Counter::FastCommits] += 1;
                }
                Cause::BeyondCut => self[Counter::Voided] += 1,
                Cause::SlowQuorum { .. } => self[Counter::SlowCommits] += 1,
                Cause::RecoveryQuorum { .. } => self[Counter::Recovered] += 1,
                _ => {}
            },
            Event::Repeated { .. } => self[Counter::Repeated] += 1,
            Event::Executed { instance, payload, component, results, .. } => {
                self[Counter::Repeated] +=
                    results.iter().filter(|result| result.repeated).count() as u64;
                self[Counter::Noops] += u64::from(*payload == Payload::Noop);
                if component.len() > 1 && component.first() == Some(instance) {
                    self[Counter::Components] += 1;
                    self[Counter::LargestComponent] =
                        self[Counter::LargestComponent].max(component.len() as u64);
                }
            }
            Event::Truncated { lagging, .. } => {
                self[Counter::Truncations] += 1;
                self[Counter::PartialTruncations] += u64::from(!lagging.is_empty());
            }
            Event::HeldBack { .. } => self[Counter::HeldBack] += 1,
            Event::Lagging { .. } => self[Counter::Lagging] += 1,
            Event::Change(ChangeEvent::Entered(_)) => self[Counter::Entered] += 1,
            Event::CaughtUp => self[Counter::CaughtUp] += 1,
            Event::SnapshotInstalled { .. } => self[Counter::Installed] += 1,
            Event::Recovering { .. } => self[Counter::Recoveries] += 1,
            Event::RuleApplied { rule, .. } => self.rules[*rule as usize] += 1,
            Event::Proposed { instead_of: Some(_), .. } => self[Counter::ProposedAgain] += 1,
            Event::Blocked { unseen: true, again: false, .. } => self[Counter::Blips] += 1,
            _ => {}
        }
    }

    /// Adds the coverage of other runs.
    pub fn add(&mut self, other: &Coverage) {
        for &counter in Counter::VARIANTS {
            self[counter] = match counter {
                Counter::LargestComponent => self[counter].max(other[counter]),
                _ => self[counter] + other[counter],
            };
        }
        self.rules.iter_mut().zip(other.rules).for_each(|(mine, theirs)| *mine += theirs);
        self.pairs.add(&other.pairs);
        self.modes.add(&other.modes);
        self.withheld.extend(&other.withheld);
        self.longest_settling_us = self.longest_settling_us.max(other.longest_settling_us);
    }

    /// Returns each counter with its name.
    pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        Counter::VARIANTS.iter().map(Into::into).zip(self.counts)
    }

    /// Returns the number of runs of each mode, with its name: attended, unattended, switching and mixed.
    pub fn modes(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.modes.named_runs()
    }

    /// Returns how often each rule of replicas in server mode has made a difference, with its name.
    pub fn server_mode_rules(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.modes.named_rules()
    }

    #[cfg(test)]
    pub(super) fn excused(&self) -> [u64; 3] {
        [Counter::ExcusedWithholding, Counter::ExcusedMemoryLimit, Counter::ExcusedTwoLagging]
            .map(|counter| self[counter])
    }

    /// Returns the rules of EPaxos* that never applied. Rule Q6 belongs to an option.
    pub fn missing(&self) -> impl Iterator<Item = Rule> {
        Rule::ALL.into_iter().filter(|rule| *rule != Rule::Q6 && self.rules[*rule as usize] == 0)
    }
}
