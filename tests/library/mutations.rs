//! The tests detect each deliberate protocol bug of [`mutations`].
//!
//! Some bugs need a large cluster. With three replicas, no validation rejects a proposal, and the first vote completes
//! a majority. `small-fast-quorum` needs seven, since a majority of three or five is a fast quorum. Three mutations
//! need server mode, and `server_mode.rs` detects them: two break a sweep between its slices, and one applies rule D6
//! among five replicas.
//!
//! These mutations survive the deterministic simulation:
//!
//! * `count-twice`, `no-late-conflicts` and `forget-replaced-proposals` do harm too rarely. `forget-keys-early` and
//!   `bare-proposals` only cost the fast path. Scenarios detect these five.
//! * `withhold-quietly` needs two lost disks, and has a scene in `crates/server/tests/world/failover.rs`: a replica
//!   abstains from a recovery, and does not point out the instance.
//! * `noops-do-not-interfere` is harmless here. The TLA+ model of `EPaxos*` finds conflicts only among the last
//!   recorded payloads. A no-op may replace a command that is still chosen in the end, so there it must interfere with
//!   everything. Our conflict index also keeps the leader's proposal, so the quorum intersection reports the conflict
//!   anyway.

use std::collections::BTreeSet;
use std::io::Write;
use std::panic::catch_unwind;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::plan::{DiskModel, Plan};
use epaxos_core::sim::simulation::random_run;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::event::Rule;
use epaxos_protocol::host::panic_text;
use epaxos_protocol::rules::Rules;
use epaxos_tui::tools::simulate::SimulationSearch;

use epaxos_testkit::mutations;
use epaxos_testkit::scenario;
use epaxos_testkit::scenario::Scenario;
use epaxos_testkit::size::sample;

/// For each mutation that random runs detect: the number of replicas, a seed that detects
/// it, and the violated property. [`print_first_seeds`] finds new seeds after random runs have
/// changed.
const DETECTED: &[(Rules, usize, u64, &str)] = &[
    (mutations::SINGLE_BALLOT, 5, 8_360, "choice"),
    (mutations::SKIP_VALIDATE, 5, 47, "visibility"),
    (mutations::HOLDERS_THRESHOLD, 5, 60, "choice"),
    (mutations::EQUAL_TO_EACH_OTHER, 5, 0, "choice"),
    (mutations::SEQ_NOT_COMPARED, 5, 2_126, "agreement"),
    (mutations::SMALL_FAST_QUORUM, 7, 1_651, "choice"),
    (mutations::VALIDATE_AFTER_VOTE, 5, 5_292, "choice"),
    (mutations::PRE_ACCEPT_AFTER_JOIN, 5, 2, "ballots"),
    (mutations::VOTE_BELOW_PROMISE, 5, 2, "one-proposal"),
    (mutations::VOTE_AFTER_COMMIT, 5, 0, "stability"),
    (mutations::NO_PROMISE, 5, 0, "durability"),
    (mutations::SHARED_BALLOTS, 5, 0, "ballots"),
    (mutations::ANY_BALLOT, 3, 2_286, "choice"),
    (mutations::OLDEST_VOTE, 5, 3_918, "choice"),
    (mutations::DROP_Q3, 5, 156, "liveness"),
    (mutations::COUNT_CHANGED, 5, 632, "agreement"),
    (mutations::DROP_V3, 5, 426, "liveness"),
    (mutations::DO_NOT_WAIT, 5, 238, "visibility"),
    (mutations::FIRST_KEY_ONLY, 5, 0, "visibility"),
    (mutations::FREE_READS, 5, 1, "visibility"),
    (mutations::SKIP_OWN_ROW, 5, 2, "visibility"),
    (mutations::NO_UNION, 5, 2, "visibility"),
    (mutations::RECOMPUTE_REPLY, 5, 542, "agreement"),
    (mutations::UNRECORDED_PROPOSAL, 5, 0, "durability"),
    (mutations::LATEST_ONLY, 5, 2, "closure"),
    (mutations::OWN_FIRST, 5, 6, "order"),
    (mutations::BY_ARRIVAL, 5, 6, "order"),
    (mutations::ABANDON_NOOPS, 5, 2, "liveness"),
    (mutations::ABANDON_HELD, 5, 141, "liveness"),
    (mutations::ENDLESS_BACKOFF, 5, 58, "liveness"),
    (mutations::EXECUTE_REPEATED, 5, 7, "once"),
    (mutations::FORGET_PROMISES, 5, 2, "ballots"),
    (mutations::FORGET_PRE_ACCEPTS, 5, 2_697, "agreement"),
    (mutations::FORGET_NEXT_SLOT, 5, 2, "invariant"),
    (mutations::FORGET_REQUESTS, 5, 106, "once"),
    (mutations::FORGET_STORE, 5, 2, "once"),
    (mutations::FETCH_UNDECIDED, 5, 5, "visibility"),
    (mutations::ASK_ONLY, 5, 58, "liveness"),
    (mutations::TRUNCATE_EARLY, 5, 0, "truncation"),
    (mutations::NO_FENCE, 5, 4_554, "agreement"),
    (mutations::SHORT_FENCE, 5, 4_554, "agreement"),
    (mutations::SNAPSHOT_WITHOUT_REQUESTS, 3, 24, "once"),
    (mutations::SNAPSHOT_WITHOUT_LOG, 5, 6, "once"),
    (mutations::W3_AT_BOUND, 5, 632, "agreement"),
    (mutations::HIDE_CONFLICT, 5, 18_355, "visibility"),
    (mutations::D6_AMONG_FIVE, 5, 64_763, "visibility"),
    (mutations::UNFENCED_KEYS, 5, 4_554, "agreement"),
    (mutations::FENCE_ENDS, 5, 4_554, "agreement"),
    (Rules::UNSAFE_FORGETTING, 5, 4_554, "agreement"),
    (mutations::UNORDERED_SWEEPS, 5, 32, "visibility"),
    (mutations::SWEEP_FORGETS, 5, 114, "once"),
    (mutations::FORCED_SWEEP_FORGETS, 5, 123, "once"),
    // This run has compactions, and no forced sweep.
    (mutations::FORCED_SWEEP_FORGETS, 3, 8717, "once"),
    (mutations::FORGET_FAILED_SWAP, 5, 79, "once"),
    (mutations::OMIT_OTHER_BRANCH, 5, 34, "invariant"),
    (mutations::LIST_MISSES_NEW_KEY, 5, 606, "visibility"),
    (mutations::RESTLESS_RECOVERY, 5, 68, "liveness"),
];

/// Mutations that only runs with disks reveal, with the same columns.
const DETECTED_WITH_DISKS: &[(Rules, usize, u64, &str)] = &[
    (mutations::REUSE_RESERVED, 3, 95, "one-proposal"),
    (mutations::OMIT_RESERVED, 3, 24_320, "visibility"),
    (mutations::RELEASE_DURING_WRITE, 3, 0, "durability"),
    (mutations::ANSWER_EARLY, 3, 0, "durability"),
    (mutations::ALL_PROPOSALS_EARLY, 3, 0, "durability"),
    (mutations::RESERVE_BEFORE_WRITE, 3, 0, "durability"),
    (mutations::SPLIT_BATCHES, 3, 1, "node"),
    (mutations::SPLIT_REORDERS, 7, 2_298, "node"),
    (mutations::SAME_NAME, 3, 6, "node"),
];

/// Harmless mutations. The top of this file explains why.
const HARMLESS: &[Rules] = &[mutations::NOOPS_DO_NOT_INTERFERE];

/// Mutations that fewer than one in 20,000 random runs detect. A scenario detects each of them.
const DETECTED_BY_SCENARIOS: &[Rules] = &[
    mutations::COUNT_TWICE,
    mutations::FORGET_KEYS_EARLY,
    mutations::BARE_PROPOSALS,
    mutations::NO_LATE_CONFLICTS,
    mutations::FORGET_REPLACED_PROPOSALS,
];

#[test]
fn scaled_random_runs_detect_mutations() {
    let mut wrong = Vec::new();
    let immediate = DETECTED.iter().map(|detected| (DiskModel::Immediate, detected));
    let late = DETECTED_WITH_DISKS.iter().map(|detected| (DiskModel::Late, detected));
    for (disks, (rules, replicas, seed, expected)) in sample(immediate.chain(late)) {
        let seeds = *seed..seed + 1;
        let correct = SimulationSearch { disks, ..SimulationSearch::new(seeds, Some(*replicas)) };
        let property = |search: &SimulationSearch| {
            random_run(&search.plan(*seed)).finding.map_or("nothing", |finding| finding.property)
        };
        assert_eq!(property(&correct), "nothing", "seed {seed} fails without {rules:?}");
        let found = property(&SimulationSearch { rules, ..correct });
        if found != *expected {
            wrong.push(format!("{rules:?}: seed {seed} violates {found}, not {expected}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Prints the first seed with a violation, for clusters of 3, 5 and 7, for each mutation whose name
/// contains `MUTATION`. Each one can take minutes.
#[test]
#[ignore = "finds the seeds of the test above"]
fn print_first_seeds() {
    let part = std::env::var("MUTATION").unwrap_or_default();
    for rules in mutations::ALL.iter().filter(|rules| rules.name.contains(&part)) {
        let is_late = DETECTED_WITH_DISKS.iter().any(|(listed, ..)| listed.name == rules.name);
        let disks = if is_late { DiskModel::Late } else { DiskModel::Immediate };
        let found = [3, 5, 7].map(|replicas| {
            let search = SimulationSearch::new(0..20_000, Some(replicas));
            let search = SimulationSearch { rules, disks, ..search };
            let failure = search.run(|_| {}).failure;
            failure.map_or("–".to_owned(), |failure| {
                format!("{}: `{}`", failure.plan.seed, failure.finding.property)
            })
        });
        // Writes directly to standard error, since the output of a passing test is hidden.
        writeln!(std::io::stderr(), "| `{rules:?}` | {} |", found.join(" | ")).ok();
    }
}

/// Demonstrates the bug in the code of 2013: with one ballot for promise and vote, a choice is lost.
#[test]
#[should_panic(
    expected = "choice: R3 proposes put x 2 seq=2 deps={R4.0} in b2.R3 of R0.0, after no-op"
)]
fn a_single_ballot_loses_a_choice() {
    play(
        include_str!("../scenarios/recovery/separate_ballots_for_promise_and_vote"),
        &mutations::SINGLE_BALLOT,
    );
}

#[test]
#[should_panic(expected = "choice: R2 proposes no-op")]
fn forgetting_a_key_too_early_without_a_fence_loses_a_choice() {
    const RULES: Rules = Rules {
        name: "forget-keys-early-without-fence",
        forgets_keys: mutations::FORGET_KEYS_EARLY.forgets_keys,
        ..Rules::UNSAFE_FORGETTING
    };
    play(include_str!("../scenarios/truncation/forgotten_keys_and_recovery"), &RULES);
}

/// The fence keeps these mutations safe, but commands without conflicts leave the fast path.
#[test]
fn proposals_that_miss_a_fence_take_the_slow_path() {
    let scenario = include_str!("../scenarios/truncation/proposal_covers_the_fence");
    let slow_paths = |rules| play(scenario, rules).matches("slow path: attributes differ").count();
    assert_eq!(slow_paths(&Rules::STANDARD), 0);
    assert_eq!(slow_paths(&mutations::BARE_PROPOSALS), 1);
    assert_eq!(slow_paths(&mutations::FORGET_KEYS_EARLY), 1);
}

/// Each rule that relies on a later reply fails if a replica forgets without a lasting fence.
#[test]
fn a_late_proposal_is_decided_twice_without_the_fence() {
    for (scenario, mutation) in [
        (include_str!("../scenarios/truncation/late_proposal_after_v2"), &mutations::UNFENCED_KEYS),
        (include_str!("../scenarios/truncation/late_proposal_after_v3"), &mutations::FENCE_ENDS),
        (include_str!("../scenarios/truncation/late_proposal_after_w1"), &mutations::UNFENCED_KEYS),
        (include_str!("../scenarios/truncation/late_proposal_after_w3"), &mutations::UNFENCED_KEYS),
    ] {
        for rules in [mutation, &Rules::UNSAFE_FORGETTING] {
            let panic = catch_unwind(|| play(scenario, rules)).expect_err("a violation");
            let expected = "agreement: R1 decides R0.0 as no-op seq=0 deps={}, but R0 as put k a seq=1 deps={}";
            assert_eq!(panic_text(&*panic), Some(expected), "{rules:?}");
        }
    }
}

/// The search knows none of these scenarios. `sim --replicas 5 --unsafe-forgetting --keep-going` prints
/// the seeds.
#[test]
fn random_runs_find_a_late_proposal_after_each_rule() {
    for (rule, seed) in
        [(Rule::V2, 4_554), (Rule::V3, 16_760), (Rule::W1, 246_888), (Rule::W3, 266_910)]
    {
        let mut plan = Plan::from_seed(seed, Some(5));
        assert_eq!(random_run(&plan).finding, None, "seed {seed}");
        plan.config.options.rules = &Rules::UNSAFE_FORGETTING;
        let run = random_run(&plan);
        let found = (run.finding.map(|finding| finding.property), run.rule);
        assert_eq!(found, (Some("agreement"), Some(rule)), "seed {seed}");
    }
}

#[test]
#[should_panic(expected = "choice: del x seq=1 deps={} is chosen in b0.R2 of R2.0")]
fn w3_at_the_bound_loses_a_fast_commit() {
    play(
        include_str!("../scenarios/recovery/w3_needs_more_than_the_bound"),
        &mutations::W3_AT_BOUND,
    );
}

#[test]
#[should_panic(expected = "agreement: R0 decides R0.0")]
fn a_vote_that_counts_twice_leads_to_two_decisions() {
    play(include_str!("../scenarios/slow_path/a_vote_counts_once"), &mutations::COUNT_TWICE);
}

#[test]
#[should_panic(expected = "visibility: ")]
fn a_hidden_conflict_leads_to_two_orders() {
    play(
        include_str!("../scenarios/truncation/hidden_conflict_blocks_recovery"),
        &mutations::HIDE_CONFLICT,
    );
}

#[test]
#[should_panic(expected = "visibility: R0.0 and R2.0 both access k")]
fn a_conflict_that_is_truncated_during_a_validation_leads_to_two_orders() {
    play(
        include_str!("../scenarios/truncation/conflict_truncated_during_validation"),
        &mutations::NO_LATE_CONFLICTS,
    );
}

#[test]
#[should_panic(expected = "agreement: R1 decides R0.0 as no-op seq=0 deps={}, but R0 as put k a")]
fn forgetting_the_proposal_of_a_no_op_leads_to_two_decisions() {
    play(
        include_str!("../scenarios/recovery/proposal_stays_a_conflict_after_its_no_op"),
        &mutations::FORGET_REPLACED_PROPOSALS,
    );
}

/// Plays a scenario with replicas that follow these rules. Returns it with its output.
pub fn play(script: &str, rules: &'static Rules) -> String {
    let make = |mut config: ClusterConfig| {
        config.options.rules = rules;
        Ok(SimulatedCluster::new(config))
    };
    let mut scenario = Scenario::new(make, scenario::check);
    goldenscript::generate(&mut scenario, script).expect("the scenario runs")
}

#[test]
fn the_lists_contain_every_mutation() {
    let detected = DETECTED.iter().chain(DETECTED_WITH_DISKS).map(|(rules, ..)| rules);
    let listed: BTreeSet<_> =
        detected.chain(HARMLESS).chain(DETECTED_BY_SCENARIOS).map(|rules| rules.name).collect();
    let all: BTreeSet<_> = mutations::ALL.iter().map(|rules| rules.name).collect();
    assert_eq!(listed, all);
    assert_eq!(all.len(), mutations::ALL.len(), "two mutations have the same name");
}
