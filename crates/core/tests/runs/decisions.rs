//! The checks of decisions work on a part of a run.

use std::sync::Arc;

use epaxos_analysis::check::{DecisionChecker, Property, RunChecker};
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, Step};
use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::Quorums;

/// Returns the steps of a run with conflicts, truncations, a crash and recoveries.
fn steps(rules: &'static Rules) -> Vec<Arc<Step>> {
    let mut config = ClusterConfig::new(5);
    config.options.rules = rules;
    (config.options.retention.retain, config.options.retention.gossip_every) = (2, 4);
    let (mut cluster, mut session) = (SimulatedCluster::new(config), Session::default());
    let script = "burst 15 conflict=50\nsettle\nburst 5 conflict=100\nstep 12\ncrash R0\nsleep 30s\n\
                  restart R0\nsettle\nburst 10 conflict=50\nsettle";
    for (_, command) in Script::parse(script).unwrap().commands {
        session.perform(&mut cluster, &command).unwrap();
    }
    cluster.view().log.iter().map(|entry| entry.step.clone()).collect()
}

fn violated<'a>(steps: impl Iterator<Item = &'a Arc<Step>>) -> Vec<Property> {
    let mut checker = DecisionChecker::after_gap(Quorums::new(5), 0, &[]);
    steps.for_each(|step| checker.step(step));
    checker.violations().iter().map(|violation| violation.property).collect()
}

#[test]
fn a_correct_run_passes_from_any_step_and_without_any_replica() {
    let steps = steps(&Rules::STANDARD);
    for first in 0..steps.len() {
        // R5 does not exist, so one round sees all replicas.
        for unseen in ReplicaId::all(6) {
            let seen = steps[first..].iter().filter(|step| step.replica != unseen);
            assert_eq!(violated(seen), [], "from #{first}, without {unseen}");
        }
    }
}

/// The monitor connects to a restarted process only after it has sent its first messages.
#[test]
fn a_message_from_an_unseen_step_is_a_gap_and_no_violation() {
    let steps = steps(&Rules::STANDARD);
    let mut config = ClusterConfig::new(5);
    (config.options.retention.retain, config.options.retention.gossip_every) = (2, 4);
    for unseen in ReplicaId::all(6) {
        let mut checker = RunChecker::new(&config);
        steps.iter().filter(|step| step.replica != unseen).for_each(|step| checker.step(step));
        assert_eq!(checker.violations(), [], "without {unseen}");
        assert_eq!(checker.decisions().is_some(), unseen.index() < 5, "without {unseen}");
    }
}

#[test]
fn a_violation_after_a_gap_is_found() {
    const BLIND: Rules =
        Rules { name: "blind", attributes: |_, _, _| Attributes::FIRST, ..Rules::STANDARD };
    assert!(violated(steps(&BLIND)[100..].iter()).contains(&Property::Visibility));
}
