//! Counts what simulated runs have covered. Runs that never apply a rule do not test it.

use std::collections::BTreeSet;

use crate::sim::modes::ModeCounts;
use crate::sim::pairs::PairCounts;
use epaxos_protocol::command::Payload;
use epaxos_protocol::event::{Cause, ChangeEvent, Event, Rule};

/// The coverage of any number of runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Completed runs.
    pub schedules: u64,
    /// Steps of all replicas.
    pub steps: u64,
    /// Instances committed on the fast path.
    pub fasts: u64,
    /// Instances committed on the slow path.
    pub slows: u64,
    /// Recoveries started.
    pub recoveries: u64,
    /// Instances that a recovery committed.
    pub recovered: u64,
    /// How often each recovery rule applied, in the order of [`Rule::ALL`].
    pub rules: [u64; Rule::ALL.len()],
    /// The runs in which a rule was followed by a way to forget, and then by a late message.
    pub pairs: PairCounts,
    /// Executions of no-ops, at any replica.
    pub noops: u64,
    /// Instances that repeat commands whose first instance was committed as a no-op.
    pub led_again: u64,
    /// Executions of components with more than one instance, at any replica.
    pub components: u64,
    /// The size of the largest component.
    pub largest_component: u64,
    /// Times that an instance waited for another one of which the replica had received no message.
    pub blips: u64,
    /// Lost messages.
    pub dropped: u64,
    /// Duplicated messages.
    pub duplicated: u64,
    /// Crashes.
    pub crashes: u64,
    /// Restarts.
    pub restarts: u64,
    /// Fired timers.
    pub timers: u64,
    /// Truncations.
    pub truncations: u64,
    /// Truncations that did not wait for all replicas.
    pub partial_truncations: u64,
    /// Times that a replica discovered that it lags.
    pub lagging: u64,
    /// Times that such a replica caught up.
    pub caught_up: u64,
    /// Snapshots that lagging replicas installed.
    pub installed: u64,
    /// Requests that a replica received again.
    pub repeated: u64,
    /// Fetch messages for missing decisions.
    pub fetches: u64,
    /// Times that a leader held commands back.
    pub held_back: u64,
    /// Batches that a node has split.
    pub splits: u64,
    /// Reports of unreachable replicas.
    pub suspicions: u64,
    /// Runs with a steady load.
    pub steady_loads: u64,
    /// Runs in which a majority had to serve while the other faults stayed.
    pub lasting: u64,
    /// Those of them in which it did not, because a replica withholds, because one has reached its memory limit, and
    /// because two lag. The second also counts runs that end with a replica full of withheld instances.
    pub excused: [u64; 3],
    /// Withheld instances that a replica has pointed out to its peers.
    pub pointed_out: u64,
    /// Runs that have established a new epoch.
    pub changed: u64,
    /// Those of them whose disks store changes late, and lose the rest in a crash.
    pub changed_with_late_disks: u64,
    /// Established epochs after the first one of a run.
    pub epochs: u64,
    /// Lost disks.
    pub wipes: u64,
    /// No-ops beyond a cut, at any replica.
    pub voided: u64,
    /// Starts of an epoch with a snapshot.
    pub entered: u64,
    /// The seeds of runs whose change cannot end, because more than f members have lost their disks or withhold from a recovery.
    pub withheld: BTreeSet<u64>,
    /// Histories of a key for which the linearizability check reached no verdict.
    pub undecided: u64,
    /// The longest time from the end of the faults until a cluster was idle, in microseconds.
    pub longest_settling_us: u64,
}

impl Coverage {
    /// Counts an event of a replica.
    pub(super) fn count_event(&mut self, event: &Event) {
        match event {
            Event::Status(change) => match change.cause {
                Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => self.fasts += 1,
                Cause::BeyondCut => self.voided += 1,
                Cause::SlowQuorum { .. } => self.slows += 1,
                Cause::RecoveryQuorum { .. } => self.recovered += 1,
                _ => {}
            },
            Event::Repeated { .. } => self.repeated += 1,
            Event::Executed { instance, payload, component, results, .. } => {
                self.repeated += results.iter().filter(|result| result.repeated).count() as u64;
                self.noops += u64::from(*payload == Payload::Noop);
                if component.len() > 1 && component.first() == Some(instance) {
                    self.components += 1;
                    self.largest_component = self.largest_component.max(component.len() as u64);
                }
            }
            Event::Truncated { lagging, .. } => {
                self.truncations += 1;
                self.partial_truncations += u64::from(!lagging.is_empty());
            }
            Event::HeldBack { .. } => self.held_back += 1,
            Event::Lagging { .. } => self.lagging += 1,
            Event::Change(ChangeEvent::Entered(_)) => self.entered += 1,
            Event::CaughtUp => self.caught_up += 1,
            Event::SnapshotInstalled { .. } => self.installed += 1,
            Event::Recovering { .. } => self.recoveries += 1,
            Event::RuleApplied { rule, .. } => self.rules[*rule as usize] += 1,
            Event::Proposed { instead_of: Some(_), .. } => self.led_again += 1,
            Event::Blocked { unseen: true, again: false, .. } => self.blips += 1,
            _ => {}
        }
    }

    /// Adds the coverage of other runs.
    pub fn add(&mut self, other: &Coverage) {
        let Self { schedules, steps, fasts, slows, recoveries, recovered, rules, .. } = self;
        *schedules += other.schedules;
        *steps += other.steps;
        *fasts += other.fasts;
        *slows += other.slows;
        *recoveries += other.recoveries;
        *recovered += other.recovered;
        rules.iter_mut().zip(other.rules).for_each(|(mine, theirs)| *mine += theirs);
        self.pairs.add(&other.pairs);
        self.noops += other.noops;
        self.led_again += other.led_again;
        self.components += other.components;
        self.largest_component = self.largest_component.max(other.largest_component);
        self.blips += other.blips;
        self.dropped += other.dropped;
        self.duplicated += other.duplicated;
        self.crashes += other.crashes;
        self.restarts += other.restarts;
        self.timers += other.timers;
        self.truncations += other.truncations;
        self.partial_truncations += other.partial_truncations;
        self.lagging += other.lagging;
        self.caught_up += other.caught_up;
        self.installed += other.installed;
        self.repeated += other.repeated;
        self.fetches += other.fetches;
        self.held_back += other.held_back;
        self.splits += other.splits;
        self.suspicions += other.suspicions;
        self.steady_loads += other.steady_loads;
        self.lasting += other.lasting;
        self.excused.iter_mut().zip(other.excused).for_each(|(mine, theirs)| *mine += theirs);
        self.pointed_out += other.pointed_out;
        self.changed += other.changed;
        self.changed_with_late_disks += other.changed_with_late_disks;
        self.epochs += other.epochs;
        self.wipes += other.wipes;
        self.voided += other.voided;
        self.entered += other.entered;
        self.withheld.extend(&other.withheld);
        self.undecided += other.undecided;
        self.longest_settling_us = self.longest_settling_us.max(other.longest_settling_us);
    }

    /// Returns the number of runs of each mode, with its name: attended, unattended, switching and mixed.
    pub fn modes(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.mode_counts().named_runs()
    }

    /// Returns how often each rule of unattended replicas has made a difference, with its name.
    pub fn unattended_rules(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.mode_counts().named_rules()
    }

    fn mode_counts(&self) -> &ModeCounts {
        &self.pairs.1
    }

    pub(super) fn mode_counts_mut(&mut self) -> &mut ModeCounts {
        &mut self.pairs.1
    }

    /// Returns the rules of EPaxos* that never applied. Rule Q6 belongs to an option.
    pub fn missing(&self) -> impl Iterator<Item = Rule> {
        Rule::ALL.into_iter().filter(|rule| *rule != Rule::Q6 && self.rules[*rule as usize] == 0)
    }
}
