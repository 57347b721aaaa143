//! Random runs test the replica as servers run it: in server mode from its first step.

use std::collections::BTreeMap;

use epaxos_core::sim::counter::Counter;
use epaxos_core::sim::coverage::Coverage;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::shrink::shrink;
use epaxos_core::sim::simulation::{check_random_run, random_run};
use epaxos_protocol::rules::Rules;
use epaxos_tui::tools::simulate::SimulationSearch;

use epaxos_testkit::mutations;

/// Returns the plan of a seed with wrong rules for the slices of a sweep.
fn with_slice_rules(seed: u64, rules: &'static Rules) -> Plan {
    let mut plan = Plan::from_seed(seed, Some(5));
    plan.config.options.rules = rules;
    plan
}

#[test]
fn half_of_the_plans_have_replicas_in_server_mode() {
    let is_in_server_mode = |seed: &u64| Plan::from_seed(*seed, None).server_mode;
    assert!((450..550).contains(&(0..1000).filter(is_in_server_mode).count()));
    assert!(!(0..100).any(|seed| Plan::from_seed(seed, None).scriptable().server_mode));
}

#[test]
#[ignore = "long"]
fn long_random_runs_have_each_mode_and_reach_each_rule() {
    let mut coverage = SimulationSearch::new(0..400, Some(5)).run(|_| {}).coverage;
    let modes: Vec<_> = coverage.modes().map(|(_, runs)| runs).collect();
    assert_eq!(modes.iter().sum::<u64>(), 400);
    for (runs, expected) in modes.into_iter().zip([200, 100, 50, 50]) {
        assert!(runs.abs_diff(expected) < 25, "{coverage:?}");
    }
    // Rule D6 matters too rarely for so few runs.
    coverage.add(&check_random_run(&Plan::from_seed(4612, Some(5))).coverage);
    let counts: BTreeMap<_, _> = coverage.server_mode_rules().collect();
    assert!(counts.values().all(|count| *count > 0), "{counts:#?}");
}

#[test]
fn no_rule_of_the_mode_applies_while_no_replica_is_in_it() {
    let mut coverage = Coverage::default();
    for seed in [137, 401, 716, 64_763] {
        let mut plan = Plan::from_seed(seed, Some(5));
        plan.server_mode = false;
        coverage.add(&check_random_run(&plan).coverage);
    }
    assert!(coverage[Counter::Recoveries] > 0 && coverage[Counter::Lasting] == 0, "{coverage:?}");
    assert_eq!(coverage.server_mode_rules().find(|(_, count)| *count > 0), None);
}

#[test]
fn only_runs_in_server_mode_detect_the_mutations_of_their_rules() {
    let mut without_d6 = Plan::from_seed(64_763, Some(5));
    without_d6.config.options.rules = &mutations::D6_AMONG_FIVE;
    for (mut plan, expected) in [
        (without_d6, "both access"),
        (with_slice_rules(137, &mutations::LATE_VISIT), "remember different writes"),
        (with_slice_rules(716, &mutations::NO_CEILINGS), "takes effect in both"),
    ] {
        assert_eq!(random_run(&Plan::from_seed(plan.seed, Some(5))).finding, None);
        let finding = random_run(&plan).finding.expect(expected);
        assert!(finding.sentence.contains(expected), "{finding:?}");
        plan.server_mode = false;
        assert_eq!(random_run(&plan).finding, None, "{expected}");
    }
}

#[test]
#[ignore = "long"]
fn long_a_failure_is_shrunk_and_says_that_a_script_cannot_show_it() {
    let search = SimulationSearch::new(64_763..64_764, Some(5));
    let search = SimulationSearch { rules: &mutations::D6_AMONG_FIVE, ..search };
    let failure = search.run(|_| {}).failure.unwrap();
    assert!(!failure.is_scriptable && failure.shrunken.actions.len() < failure.original_acts);
    assert_eq!(failure.shrunken.finding.as_ref().unwrap().property, "visibility");
    let script = failure.script();
    assert!(
        script.contains("# The run has replicas in server mode, which a script cannot"),
        "{script}"
    );
    assert!(script.contains("# Reproduce: epaxos-tui sim --replicas 5 --seed 64763\n"), "{script}");
    assert_eq!(search.run(|_| {}).failure.unwrap().script(), script);
}

/// The replicas of this run switch their mode.
#[test]
#[ignore = "long"]
fn long_a_failure_between_slices_is_shrunk() {
    let plan = with_slice_rules(1853, &mutations::NO_CEILINGS);
    let run = check_random_run(&plan);
    let shrunk = shrink(&plan, &run.actions, &run.finding.unwrap(), || true);
    assert_eq!(shrunk.finding.unwrap().property, "once");
    assert!(shrunk.actions.len() < run.actions.len() / 2, "{}", shrunk.actions.len());
}

/// The permanent faults put replicas into server mode in every plan, and the script omits them.
#[test]
#[ignore = "long"]
fn long_a_script_says_that_it_omits_the_permanent_faults() {
    let plan = with_slice_rules(336, &mutations::NO_CEILINGS);
    let run = random_run(&plan);
    let script = shrink(&plan, &run.actions, &run.finding.unwrap(), || false).script.unwrap();
    assert!(script.to_string().contains("may miss the violation"), "{script}");
}
