//! Changes of the members in random runs, their recordings and traces, and the mutations of their rules.

use std::collections::BTreeSet;
use std::panic::catch_unwind;

use epaxos_analysis::check::RunChecker;
use epaxos_analysis::check::recorded::Recording;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::counter::Counter;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation::check_random_run;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_protocol::host::panic_text;
use epaxos_protocol::rules::Rules;
use epaxos_tui::tools::simulate::SimulationSearch;

use crate::images::attached_recording;
use crate::mutation_seeds::with_seeds;
use crate::mutations::play;
use epaxos_testkit::mutations::members::OF_CHANGES;
use epaxos_testkit::size::{sample, scaled};

/// For each mutation without a seed: a scenario, and the beginning of the violation.
const DETECTED_BY_SCENARIOS: &[(&str, &str, &str)] = &[
    (
        "close-below-promise",
        include_str!("../scenarios/members/close_below_a_promise"),
        "agreement: epoch 1 is chosen with",
    ),
    (
        "forget-epoch-vote",
        include_str!("../scenarios/members/vote_survives_a_crash"),
        "agreement: epoch 1 is chosen with",
    ),
    (
        "limit-only-pre-accepts",
        include_str!("../scenarios/members/no_recovery_beyond_the_limit"),
        "epochs: R3.0 commits a command beyond the cut",
    ),
];

/// Scenarios whose change never ends with a mutation.
const STALLED: &[(&str, &str)] = &[
    ("leader-withholds", include_str!("../scenarios/members/leader_does_not_withhold")),
    ("one-of-three-withholds", include_str!("../scenarios/members/one_of_three_does_not_withhold")),
    ("rejection-of-all-senders", include_str!("../scenarios/members/rejection_before_the_seal")),
];

fn mutation(name: &str) -> &'static Rules {
    OF_CHANGES.iter().find(|rules| rules.name == name).expect("a mutation")
}

fn violated(replicas: usize, seed: u64) -> Option<&'static str> {
    let plan = Plan::with_changes(seed, Some(replicas));
    check_random_run(&plan).finding.map(|finding| finding.property)
}

#[test]
#[ignore = "long"]
fn long_random_runs_with_changes_are_sound() {
    for (replicas, runs) in sample([(3, 1500), (5, 1000), (7, 200), (9, 100)]) {
        let runs = scaled(runs);
        let search =
            SimulationSearch { changes: true, ..SimulationSearch::new(0..runs, Some(replicas)) };
        let report = search.run(|_| {});
        assert_eq!(report.failure.map(|it| (it.command(), it.finding)), None);
        let covered = report.coverage;
        assert!(
            covered[Counter::Changed] > runs * 9 / 10
                && covered[Counter::Epochs] > covered[Counter::Changed],
            "{covered:?}"
        );
        assert!(
            (runs / 8..runs / 2).contains(&covered[Counter::ChangedWithLateDisks]),
            "{covered:?}"
        );
        assert!(covered.withheld.is_empty(), "{covered:?}");
        assert!(
            covered[Counter::Voided] > 0
                && covered[Counter::Entered] > 0
                && covered[Counter::Lagging] > 0,
            "{covered:?}"
        );
    }
}

/// In these runs, a sealed replica receives more commands than its peers have room for as instances.
#[test]
fn deferred_commands_stay_within_the_memory_limit() {
    for (replicas, seed) in [(5, 4_475), (3, 3_939)] {
        assert_eq!(violated(replicas, seed), None);
    }
}

/// A crash undoes a decision and the start after it. The epoch then begins with another state.
#[test]
fn a_start_counts_only_on_the_disk() {
    assert_eq!(violated(3, 2_853), None);
}

#[test]
fn a_gap_beyond_the_reach_is_fetched() {
    assert_eq!(violated(3, 293_303), None);
}

#[test]
fn a_stream_reaches_a_member_that_knows_no_living_peer() {
    assert_eq!(violated(3, 307_432), None);
}

#[test]
fn a_read_that_waits_twice_is_proposed_once() {
    assert_eq!(violated(3, 316_880), None);
}

#[test]
fn scenarios_detect_the_mutations_without_a_seed() {
    for (name, scenario, expected) in DETECTED_BY_SCENARIOS {
        let panic = catch_unwind(|| play(scenario, mutation(name))).expect_err(name);
        assert!(panic_text(&*panic).is_some_and(|text| text.starts_with(expected)), "{name}");
    }
    for (name, scenario) in STALLED {
        assert!(play(scenario, &Rules::STANDARD).contains("R0 epoch=1"), "{name}");
        assert!(!play(scenario, mutation(name)).contains("epoch=1"), "{name}");
    }
    let listed = with_seeds(OF_CHANGES).chain(DETECTED_BY_SCENARIOS.iter().map(|it| it.0));
    let listed = listed.chain(STALLED.iter().map(|it| it.0));
    assert_eq!(listed.collect::<BTreeSet<_>>(), OF_CHANGES.iter().map(|it| it.name).collect());
}

fn runs() -> impl Iterator<Item = (u64, RunTree)> {
    (0..std::env::var("RUNS").map_or(30, |runs| runs.parse().unwrap())).map(|seed| {
        let replicas = if seed % 2 == 0 { 3 } else { 5 };
        let search =
            SimulationSearch { changes: true, ..SimulationSearch::new(0..1, Some(replicas)) };
        let mut recorded = Recorded::read(search.recording(seed).unwrap()).unwrap();
        assert_eq!((recorded.damage.clone(), recorded.verify()), (None, Ok(())), "seed {seed}");
        (seed, recorded.run_tree)
    })
}

/// Replays a run. After each step, the view must show the replica as it is, and the checker must be content.
fn replay(seed: u64, run: &RunTree) -> SimulatedCluster {
    let (mut cluster, mut checker) = (run.start(), RunChecker::new(run.config()));
    for at in 0..run.main().len() {
        let step = run.step(BranchId::MAIN, at).unwrap();
        cluster.replay(step).unwrap();
        checker.step(&cluster.view().log.get(at).unwrap().step);
        let (shown, host) = (cluster.view().replica(step.replica), cluster.host(step.replica));
        assert_eq!(*shown.membership, *host.membership(), "seed {seed} #{at}");
        assert_eq!(shown.truncated, host.durable().truncated, "seed {seed} #{at}");
        assert!(host.replica().is_none_or(|it| *it.machine() == shown.store), "seed {seed} #{at}");
    }
    checker.finish();
    assert_eq!(checker.violations(), [], "seed {seed}");
    cluster
}

#[test]
#[ignore = "long"]
fn long_traces_across_epochs_pass_the_check() {
    for (seed, run) in runs() {
        let (cluster, mut trace) = (replay(seed, &run), Recording::default());
        for line in &cluster.view().trace {
            let json = line.to_json(run.config().replicas()).to_string();
            assert_eq!(trace.line(json.as_bytes()), Ok(()), "seed {seed}: {json}");
        }
        assert_eq!(trace.finish().unwrap().checker.violations(), [], "seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn long_images_in_a_change_take_the_same_steps() {
    for (seed, run) in runs() {
        let steps = run.main().len();
        let mut recorded =
            Recorded::read(attached_recording(&run, steps * (seed % 4) / 8, 1 + steps / 100))
                .unwrap();
        assert_eq!((recorded.damage.clone(), recorded.verify()), (None, Ok(())), "seed {seed}");
        replay(seed, &recorded.run_tree);
    }
}
