//! Repeats an attempt with the rule that its challenge has removed, to find where that rule acts.

use crate::challenge::attempt::Attempt;
use crate::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::ReplayStep;
use epaxos_observe::events::trace::TraceLine;
use epaxos_protocol::rules::Rules;

/// The first step of an attempt that has other effects under the real rule.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Rescue {
    /// The cluster with all rules.
    pub config: ClusterConfig,
    /// The steps up to and including that one.
    pub steps: Vec<ReplayStep>,
    /// The first line of its trace that differs, with the rule off.
    pub broken: String,
    /// The same line with the real rule.
    pub real: String,
}

impl Attempt {
    /// Returns the step at which the real rule changes this run. None if it changes nothing.
    pub fn rescue(&self) -> Option<Rescue> {
        let mut config = self.view().config.clone();
        config.options.rules = &Rules::STANDARD;
        let mut cluster = SimulatedCluster::new(config.clone());
        let mut steps = Vec::new();
        for entry in self.view().log.iter() {
            steps.push(ReplayStep::of_entry(entry));
            cluster.replay(steps.last()?).ok()?;
            let [broken, real] = [entry, cluster.view().log.get(entry.id)?].map(|entry| {
                TraceLine::of(entry, 0).iter().map(|line| format!("{line:#}")).collect::<Vec<_>>()
            });
            let mut lines = 0..broken.len().max(real.len());
            if let Some(index) = lines.find(|index| broken.get(*index) != real.get(*index)) {
                let [broken, real] = [broken, real].map(|lines| {
                    lines.get(index).map_or("nothing more", String::as_str).to_owned()
                });
                return Some(Rescue { config, steps, broken, real });
            }
        }
        None
    }
}
