//! A fixed subset of the random runs of `epaxos-tui sim`, and the reproduction of failed runs.

use std::ops::Range;

use epaxos_analysis::check::Checker;
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::counter::Counter;
use epaxos_core::sim::plan::{DiskModel, Plan};
use epaxos_core::sim::rule_pairs::Forgetting;
use epaxos_core::sim::simulation::{check_random_run, random_run, replay};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_protocol::event::Rule;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;
use epaxos_tui::tools::check;
use epaxos_tui::tools::simulate::{Failure, SimulationSearch};

use epaxos_testkit::mutations;
use epaxos_testkit::size::{sample, scaled};

/// The number of runs for each cluster size.
const RUNS: u64 = 3_000;

/// So many of them are not among the long tests.
const FIRST_RUNS: u64 = 40;

/// The number of runs for variants.
const FEW_RUNS: u64 = 1_000;

/// Checks these runs of each cluster size.
fn check_runs(seeds: Range<u64>) {
    for replicas in CLUSTER_SIZES {
        let result = SimulationSearch::new(seeds.clone(), Some(replicas)).run(|_| {});
        if let Some(failure) = result.failure {
            panic!("{}", failure.script());
        }
        assert_eq!(result.coverage[Counter::Schedules], seeds.end - seeds.start);
    }
}

#[test]
fn scaled_the_first_random_runs_have_no_violations() {
    check_runs(0..scaled(FIRST_RUNS));
}

#[test]
#[ignore = "long"]
fn long_random_runs_have_no_violations() {
    check_runs(FIRST_RUNS..RUNS);
}

/// A crash loses the changes that a disk has not stored, and nothing that a message has promised.
#[test]
#[ignore = "long"]
fn long_random_runs_with_disks_have_no_violations() {
    for replicas in CLUSTER_SIZES {
        let search = SimulationSearch::new(0..FEW_RUNS, Some(replicas));
        let result = SimulationSearch { disks: DiskModel::Late, ..search }.run(|_| {});
        if let Some(failure) = result.failure {
            panic!("{}", failure.script());
        }
    }
}

/// A host must not send a message before it has stored the changes behind it.
#[test]
fn messages_that_leave_before_the_disk_has_stored_them_cause_violations() {
    // The seeds before this one have no violation.
    let search = SimulationSearch::new(15..FEW_RUNS, Some(5));
    let result = SimulationSearch { disks: DiskModel::NotAwaited, ..search }.run(|_| {});
    let failure = result.failure.expect("a violation");
    assert_eq!(failure.finding.property, "one-proposal", "{:?}", failure.finding);
}

/// Basic runs that once failed, with cluster size and seed. With the rules of unsafe forgetting, these
/// are exactly the same runs.
#[test]
fn fixed_bugs_do_not_return() {
    let runs = [
        // Two lagging replicas truncated the same number of instances, but different ones. So their
        // stores may differ.
        (9, 29_000_688),
        // After a snapshot, a replica left a read to the others. No final request depended on it.
        (5, 71_719),
        // The timer of such an instance used up the time for the final requests.
        (5, 293_078),
    ];
    for (replicas, seed) in runs {
        for rules in [&Rules::STANDARD, &Rules::UNSAFE_FORGETTING] {
            let mut plan =
                Plan { disks: DiskModel::Immediate, ..Plan::basic(seed, Some(replicas)) };
            plan.config.options.rules = rules;
            assert_eq!(random_run(&plan).finding, None, "seed {seed}, {rules:?}");
        }
    }
}

/// With five replicas, the runs apply every recovery rule and cover all other cases.
#[test]
#[ignore = "long"]
fn long_random_runs_cover_the_protocol() {
    let mut coverage = SimulationSearch::new(0..RUNS, Some(5)).run(|_| {}).coverage;
    // The two rarest rules apply once in several thousand runs. These seeds apply them.
    for (rule, seed) in [(Rule::W1, W1_SEED), (Rule::W3, W3_SEED)] {
        let found = SimulationSearch::new(seed..seed + 1, Some(5)).run(|_| {}).coverage;
        assert!(found.rules[rule as usize] > 0, "{rule} no longer applies with seed {seed}");
        coverage.add(&found);
    }
    // The same holds for a late message after rule Q3 and a snapshot, and after V2 or W4 and a restart.
    for seed in [6_311, 3_656, 3_765] {
        coverage.add(&random_run(&Plan::from_seed(seed, Some(5))).coverage);
    }
    let missing: Vec<_> = coverage.missing().collect();
    assert!(missing.is_empty(), "never occurred: {missing:?}");
    assert!(
        coverage[Counter::FastCommits] > 0
            && coverage[Counter::SlowCommits] > 0
            && coverage[Counter::Recovered] > 0
    );
    assert!(
        coverage[Counter::Noops] > 0
            && coverage[Counter::ProposedAgain] > 0
            && coverage[Counter::LargestComponent] > 2
    );
    assert!(
        coverage[Counter::Blips] > 0
            && coverage[Counter::Dropped] > 0
            && coverage[Counter::Duplicated] > 0
    );
    assert!(
        coverage[Counter::Repeated] > 0
            && coverage[Counter::Fetches] > 0
            && coverage[Counter::PartialTruncations] > 0
    );
    assert!(coverage[Counter::Installed] > 0);
    for forgetting in Forgetting::ALL {
        assert!(coverage.pairs.get(Rule::Q3, forgetting) > 0, "{forgetting:?}");
    }
    for rule in [Rule::Q5, Rule::V1, Rule::V2, Rule::V3, Rule::W2, Rule::W4] {
        for forgetting in [Forgetting::Truncation, Forgetting::Keys, Forgetting::Restart] {
            assert!(coverage.pairs.get(rule, forgetting) > 0, "{rule}, {forgetting:?}");
        }
    }
    assert_eq!(coverage[Counter::Undecided], 0, "the search for a linear order stopped early");
    assert!(
        coverage[Counter::Crashes] > coverage[Counter::Restarts]
            && coverage[Counter::Restarts] > 0
            && coverage[Counter::Timers] > 0
    );
}

const W1_SEED: u64 = 246_888;
const W3_SEED: u64 = 266_910;

/// In these runs, a recovering replica learns of a committed conflict while it validates. Only its
/// second look at the log then leads to rule V2.
#[test]
fn random_runs_reach_conflicts_that_arrive_during_a_validation() {
    for seed in [605, 1239, 1846] {
        let applications = |rules| {
            let mut plan = Plan::from_seed(seed, Some(5));
            plan.config.options.rules = rules;
            check_random_run(&plan).coverage.rules[Rule::V2 as usize]
        };
        assert_eq!(applications(&Rules::STANDARD), 1, "seed {seed}");
        assert_eq!(applications(&mutations::NO_LATE_CONFLICTS), 0, "seed {seed}");
    }
}

/// A search records no actions, and repeats a run only if it has a violation.
#[test]
#[ignore = "long"]
fn long_a_run_is_the_same_unrecorded_recorded_and_replayed() {
    for seed in 0..200 {
        let plan = Plan::from_seed(seed, None);
        let recorded = random_run(&plan);
        assert_eq!(check_random_run(&plan).coverage, recorded.coverage, "seed {seed}");
        let replayed = replay(&plan, &recorded.actions, false);
        assert_eq!((replayed.coverage, replayed.actions), (recorded.coverage, recorded.actions));
    }
}

#[test]
fn a_seed_determines_its_run() {
    let search = SimulationSearch::new(7..8, None);
    assert_eq!(search.run(|_| {}).coverage, search.run(|_| {}).coverage);
}

#[test]
fn a_search_that_keeps_going_plays_the_seeds_after_a_violation() {
    let search = SimulationSearch {
        rules: &mutations::ANSWER_EARLY,
        disks: DiskModel::Late,
        keeps_going: true,
        ..SimulationSearch::new(0..4, Some(3))
    };
    let report = search.run(|_| {});
    let [kind] = &report.kinds[..] else { panic!("{:?}", report.kinds) };
    assert_eq!((&*kind.property, kind.seed), ("durability", 0));
    assert!(kind.runs > 1 && report.coverage[Counter::Schedules] == 4, "{kind:?}");
}

/// Returns a failed run of a mutation.
fn failed_run(rules: &'static Rules, seed: u64) -> Failure {
    let search = SimulationSearch { rules, ..SimulationSearch::new(seed..seed + 1, Some(5)) };
    search
        .run(|_| {})
        .failure
        .unwrap_or_else(|| panic!("{rules:?} is not detected with seed {seed}"))
}

/// Plays the script of a failed run. Returns the checker and the trace.
fn play(failure: &Failure, rules: &'static Rules) -> (Checker, String) {
    let mut config = failure.plan.config.clone();
    config.options.rules = rules;
    let replicas = config.replicas();
    let mut checker = Checker::for_options(&config.options);
    let mut cluster = SimulatedCluster::new(config);
    cluster.record_events();
    let mut session = Session::default();
    for (line, command) in Script::parse(&failure.script()).expect("the script is valid").commands {
        // With the correct rules, the run differs, and a command may name a missing message.
        if let Err(error) = session.perform(&mut cluster, &command) {
            assert!(*rules == Rules::STANDARD, "line {line}: {error}");
            break;
        }
    }
    for event in cluster.take_events() {
        if let ClusterEvent::Step(step) = event {
            checker.step(&step);
        }
    }
    let trace = cluster.view().trace.iter();
    let lines: Vec<_> = trace.map(|line| line.to_json(replicas).to_string()).collect();
    (checker, lines.join("\n"))
}

#[test]
#[ignore = "long"]
fn long_a_script_says_when_it_ends_before_the_violation() {
    let failure = failed_run(&mutations::RESTLESS_RECOVERY, 68);
    let script = failure.script();
    assert!(script.contains("\ncut R") && script.contains("ends before the violation"), "{script}");
    play(&failure, &mutations::RESTLESS_RECOVERY);
}

/// Seed 124 has a list of the empty prefix in a batch.
#[test]
fn scaled_runs_whose_batches_have_quoted_words_can_be_recorded() {
    let search = SimulationSearch::new(0..1, None);
    for seed in sample((124..160).chain(100..124).filter(|seed| search.plan(*seed).transactions)) {
        assert_eq!(search.recording(seed).err(), None, "seed {seed}");
    }
}

/// The script of a failed run causes the same violation in the simulator, and `check` finds it in
/// the trace. Without the mutation, the script causes no violation.
#[test]
#[ignore = "long"]
fn long_a_violation_is_reproducible() {
    for (mutation, seed) in
        sample([(&mutations::SKIP_VALIDATE, 181), (&mutations::SINGLE_BALLOT, 8360)])
    {
        let failure = failed_run(mutation, seed);
        assert!(
            failure.shrunken.actions.len() < failure.original_acts,
            "{mutation:?} is not reduced"
        );
        let found = failure.shrunken.finding.as_ref().expect("the reduced run still fails");

        let (checker, trace) = play(&failure, mutation);
        let violation = checker.violations().first().expect("the script fails too");
        assert_eq!(violation.property.name(), found.property);
        assert_eq!(violation.sentence, found.sentence);

        let recorded = check::check(trace.as_bytes()).expect("the trace is valid");
        let read = recorded.violations.first().expect("the trace contains the violation");
        assert_eq!((read.property, &read.sentence), (violation.property, &violation.sentence));

        let (correct, trace) = play(&failure, &Rules::STANDARD);
        assert_eq!(correct.violations(), []);
        assert_eq!(check::check(trace.as_bytes()).expect("the trace is valid").violations, []);
    }
}
