//! The tests detect each deliberate protocol bug of [`mutations`]. `mutation_seeds.txt` has the random runs that do.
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

use crate::mutation_seeds::with_seeds;
use std::collections::BTreeSet;
use std::panic::catch_unwind;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation::random_run;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::event::Rule;
use epaxos_protocol::host::panic_text;
use epaxos_protocol::rules::Rules;

use epaxos_testkit::mutations;
use epaxos_testkit::scenario;
use epaxos_testkit::scenario::Scenario;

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
    let others = HARMLESS.iter().chain(DETECTED_BY_SCENARIOS).map(|rules| rules.name);
    let listed: BTreeSet<_> = with_seeds(mutations::ALL).chain(others).collect();
    let all: BTreeSet<_> = mutations::ALL.iter().map(|rules| rules.name).collect();
    assert_eq!(listed, all);
    assert_eq!(all.len(), mutations::ALL.len(), "two mutations have the same name");
}
