//! Small logs, each for one clause of the execution rule.

use super::{Decision, Numbered};
use super::{decision, execution, instance, order, text};
use crate::store::execution::Blocked;
use crate::terms::id::InstanceId;

#[test]
fn dependencies_come_first_regardless_of_seq() {
    let log = [decision("R0.0", 1, "R1.0", ["put x"]), decision("R1.0", 7, "", ["put x"])];
    assert_eq!(order(&log), "R1.0 | R0.0");
}

#[test]
fn ready_components_are_ordered_by_seq_replica_and_slot() {
    let log = [
        decision("R1.0", 2, "", ["put a"]),
        decision("R0.1", 2, "", ["put b"]),
        decision("R0.0", 2, "", ["put c"]),
        decision("R2.0", 1, "", ["put d"]),
    ];
    assert_eq!(order(&log), "R2.0 | R0.0 | R0.1 | R1.0");
}

#[test]
fn a_late_component_can_precede_one_that_was_ready_earlier() {
    // R1.0 depends on R2.0 and has a lower seq than R3.0, which has no dependencies.
    let log = [
        decision("R1.0", 1, "R2.0", ["put x"]),
        decision("R2.0", 2, "", ["put x"]),
        decision("R3.0", 3, "", ["put y"]),
    ];
    assert_eq!(order(&log), "R2.0 | R1.0 | R3.0");
}

#[test]
fn a_cycle_is_executed_in_seq_order() {
    let log = [decision("R0.0", 2, "R1.0", ["put x"]), decision("R1.0", 1, "R0.0", ["put x"])];
    assert_eq!(order(&log), "R1.0 R0.0");
}

#[test]
fn replica_and_slot_break_ties_of_seq() {
    let log = [
        decision("R1.0", 1, "R0.1 R1.0", ["put x"]),
        decision("R0.1", 1, "R1.0", ["put x"]),
        decision("R0.0", 1, "R0.1", ["put x"]),
    ];
    assert_eq!(order(&log), "R0.0 R0.1 R1.0");
}

#[test]
fn two_instances_of_one_replica_can_share_a_component() {
    let log = [
        decision("R0.0", 1, "R1.0", ["put x"]),
        decision("R1.0", 1, "R0.1", ["put x"]),
        decision("R0.1", 1, "R0.0", ["put x"]),
    ];
    assert_eq!(order(&log), "R0.0 R0.1 R1.0");
}

#[test]
fn a_batch_interferes_through_any_of_its_keys() {
    let log = [
        decision("R0.0", 1, "", ["put x"]),
        decision("R1.0", 1, "", ["get y"]),
        decision("R2.0", 0, "R0.0 R1.0", ["get x", "get y", "put z"]),
        decision("R3.0", 0, "R2.0", ["get z"]),
    ];
    // R2.0 need not wait for R1.0, since both only read y.
    assert_eq!(order(&log), "R0.0 | R2.0 | R3.0 | R1.0");
}

#[test]
fn two_reads_do_not_interfere() {
    let log = [decision("R0.0", 2, "", ["get x"]), decision("R1.0", 1, "R0.0", ["get x"])];
    assert_eq!(order(&log), "R1.0 | R0.0");
}

#[test]
fn a_dependency_includes_instances_before_a_no_op() {
    // If R1.0 depended only on R0.1, nothing would order it after R0.0.
    let log = [
        decision("R0.0", 9, "", ["put x"]),
        decision("R0.1", 0, "", []),
        decision("R1.0", 1, "R0.1", ["put x"]),
    ];
    assert_eq!(order(&log), "R0.1 | R0.0 | R1.0");
}

#[test]
fn a_no_op_interferes_with_nothing() {
    let log = [decision("R0.0", 2, "R1.0", []), decision("R1.0", 1, "R0.0", ["put x"])];
    assert_eq!(order(&log), "R1.0 | R0.0");
}

#[test]
fn an_instance_waits_for_its_whole_prefix_even_without_interference() {
    let mut execution = execution(&[
        decision("R0.1", 1, "", ["put x"]),
        decision("R1.0", 2, "R0.1", ["put x"]),
        decision("R2.0", 3, "R1.0", ["put x"]),
    ]);
    let pass = execution.advance();
    assert_eq!(text(&pass), "R0.1");
    let gap = instance("R0.0");
    let blocked = |name| Blocked { instance: instance(name), on: gap, again: false };
    assert_eq!(pass.blocked, [blocked("R1.0"), blocked("R2.0")]);
    assert_eq!(execution.blocker(instance("R2.0")), Some(gap));
    assert_eq!(execution.blockers().collect::<Vec<_>>(), [gap]);
    assert_eq!(execution.pending(), 2);

    let unrelated = decision("R0.0", 9, "", ["put y"]);
    execution.commit(&unrelated);
    assert_eq!(text(&execution.advance()), "R1.0 | R2.0 | R0.0");
    assert_eq!(execution.pending(), 0);
    assert_eq!(execution.blockers().count(), 0);
}

#[test]
fn an_unknown_dependency_blocks_an_instance() {
    let mut execution = execution(&[decision("R0.0", 1, "R4.2", ["put x"])]);
    assert_eq!(text(&execution.advance()), "");
    assert_eq!(execution.blocker(instance("R0.0")), Some(instance("R4.0")));
    assert!(!execution.is_executed(instance("R0.0")) && execution.is_committed(instance("R0.0")));
    assert!(!execution.is_committed(instance("R4.0")));
    assert_eq!(execution.blocker(instance("R4.0")), None);
}

#[test]
fn a_pass_without_new_commits_does_no_work() {
    let mut execution = execution(&[decision("R0.0", 1, "R4.2", ["put x"])]);
    execution.advance();
    let pass = execution.advance();
    assert_eq!((pass.candidates, pass.edges, pass.blocked.len()), (0, 0, 0));
}

#[test]
fn forward_dependencies_in_the_own_row_are_complete() {
    // R0.1 and R0.2 both cover the whole row. If a walk for one ended at the other, neither would
    // reach R0.0.
    let log = [
        decision("R0.0", 9, "", ["put x"]),
        decision("R0.1", 1, "R0.2", ["put x"]),
        decision("R0.2", 1, "R0.2", ["put x"]),
    ];
    assert_eq!(order(&log), "R0.0 | R0.1 R0.2");
}

#[test]
fn a_write_that_reaches_earlier_ones_only_through_a_later_one_does_not_cover_them() {
    // R1.1 comes last and depends on all others. So does R0.1, including R1.1. If R1.1 relied on
    // R0.1 to reach the rest, and R0.1 relied on R1.1 to reach R1.0, neither would reach R1.0.
    let log = [
        decision("R0.0", 1, "R0.1 R1.1", ["put x"]),
        decision("R1.0", 2, "R0.1 R1.1", ["put x"]),
        decision("R0.1", 3, "R0.1 R1.1", ["put x"]),
        decision("R1.1", 4, "R0.1 R1.1", ["put x"]),
    ];
    assert_eq!(order(&log), "R0.0 R1.0 R0.1 R1.1");
}

#[test]
fn a_log_without_cycles_is_executed_by_seq() {
    let mut log = [
        decision("R0.0", 1, "", ["put x"]),
        decision("R1.0", 2, "R0.0", ["put x"]),
        decision("R0.1", 1, "R0.0", ["get y"]),
        decision("R2.0", 1, "", ["get y"]),
        decision("R0.2", 3, "R0.1 R1.0 R2.0", ["put x", "put y"]),
        decision("R1.1", 0, "", []),
    ];
    // Also row by row, as after a restart, starting with different rows.
    for _ in 0..3 {
        let pass = execution(&log).advance();
        assert_eq!(text(&pass), "R1.1 | R0.0 | R0.1 | R2.0 | R1.0 | R0.2");
        assert_eq!(pass.candidates, 6);
        log.sort_by_key(|decision| decision.instance);
        log.rotate_left(2);
    }
}

#[test]
fn an_instance_follows_its_dependency_despite_a_lower_seq() {
    // The seq of R0.0 may have grown after R1.0 recorded the dependency.
    let log = [
        decision("R0.0", 5, "", ["put x"]),
        decision("R1.0", 2, "R0.0", ["put x"]),
        decision("R2.0", 1, "", ["put y"]),
    ];
    assert_eq!(order(&log), "R2.0 | R0.0 | R1.0");
    let equal = [decision("R1.0", 5, "", ["put x"]), decision("R0.0", 5, "R1.0", ["get x"])];
    assert_eq!(order(&equal), "R1.0 | R0.0");
}

#[test]
fn an_instance_never_waits_for_one_that_is_ready() {
    // While the search frees the dependents of a ready instance, it meets one that waits for such a
    // dependent, and ends at another obstacle.
    let all = "R0.0 R1.0 R2.0 R3.0";
    let log = [
        decision("R2.1", 0, "R0.2 R1.0 R2.0 R3.0", ["put y"]),
        decision("R3.2", 0, all, []),
        decision("R3.0", 0, all, []),
        decision("R1.1", 0, all, []),
        decision("R0.0", 0, "R0.0 R1.0 R2.2 R3.0", ["put y"]),
        decision("R0.1", 0, all, ["put y"]),
        decision("R3.1", 0, all, []),
        decision("R1.0", 0, "R1.2 R2.0 R3.0", ["put y"]),
        decision("R2.0", 0, all, []),
        decision("R2.2", 0, "R0.1 R1.0 R2.1 R3.0", ["get y"]),
        decision("R1.2", 0, all, []),
        decision("R0.2", 0, all, []),
    ];
    for size in 1..=log.len() {
        let mut execution = Numbered::new(4);
        for decisions in log.chunks(size) {
            for decision in decisions {
                execution.commit(decision);
            }
            execution.advance();
        }
        assert_eq!(execution.pending(), 0, "{size} commits at a time");
    }
}

#[test]
#[should_panic(expected = "R0.0 is already committed")]
fn an_instance_cannot_be_committed_twice() {
    execution(&[decision("R0.0", 1, "", []), decision("R0.0", 1, "", [])]);
}

#[test]
fn the_highest_possible_slot_causes_no_overflow() {
    let last = InstanceId { slot: u64::MAX, ..instance("R0.0") };
    let mut execution = Numbered::new(1);
    execution.commit(&Decision { instance: last, ..decision("R0.0", 1, "", ["put x"]) });
    execution.advance();
    assert!(execution.is_executed(last));
}
