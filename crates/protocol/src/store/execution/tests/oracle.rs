//! Random small logs, plausible or not, compared with an executor that follows the definition
//! literally.

use std::collections::{BTreeMap, BTreeSet};

use petgraph::algo::tarjan_scc;
use petgraph::graph::DiGraph;
use proptest::prelude::*;

use super::Numbered;
use super::{Decision, execution, operation, payload};
use crate::store::execution::{Blocked, Execution};
use crate::terms::attributes::{Attributes, Dependencies};
use crate::terms::command::Listing;
use crate::terms::id::{InstanceId, ReplicaId};

type Log = BTreeMap<InstanceId, Decision>;

/// Returns all instances that must be committed before this decision can be executed.
fn prefix(decision: &Decision) -> impl Iterator<Item = InstanceId> + '_ {
    let rows = decision.attributes.deps.iter();
    rows.flat_map(|last| (0..=last.slot).map(move |slot| InstanceId::new(last.replica, slot)))
        .filter(|instance| *instance != decision.instance)
}

/// Returns all edges of a decision.
fn edges(log: &Log, decision: &Decision) -> Vec<InstanceId> {
    let interferes = |id: &InstanceId| {
        log.get(id).is_some_and(|other| other.payload.interferes_with(&decision.payload))
    };
    prefix(decision).filter(interferes).collect()
}

/// Returns all instances that an instance reaches, including itself.
fn reached(log: &Log, from: InstanceId) -> BTreeSet<InstanceId> {
    let mut reached = BTreeSet::from([from]);
    let mut next = vec![from];
    while let Some(id) = next.pop() {
        next.extend(edges(log, &log[&id]).into_iter().filter(|other| reached.insert(*other)));
    }
    reached
}

/// Returns the uncommitted instances that an instance waits for.
fn blockers_of(log: &Log, instance: InstanceId) -> BTreeSet<InstanceId> {
    let prefixes = reached(log, instance).into_iter().flat_map(|id| prefix(&log[&id]));
    prefixes.filter(|id| !log.contains_key(id)).collect()
}

/// Returns the strongly connected components by definition: sets of instances that reach each
/// other.
fn components(log: &Log) -> BTreeSet<BTreeSet<InstanceId>> {
    let reached: BTreeMap<_, _> = log.keys().map(|id| (*id, reached(log, *id))).collect();
    let both_ways =
        |a: InstanceId| reached[&a].iter().copied().filter(|b| reached[b].contains(&a)).collect();
    log.keys().map(|id| both_ways(*id)).collect()
}

/// Returns the execution order by definition.
fn reference(log: &Log) -> Vec<Vec<InstanceId>> {
    let key = |id: &InstanceId| (log[id].attributes.seq, *id);
    let mut left: Vec<Vec<InstanceId>> = Vec::new();
    for component in components(log) {
        if component.iter().all(|id| blockers_of(log, *id).is_empty()) {
            let mut members: Vec<_> = component.into_iter().collect();
            members.sort_by_key(key);
            left.push(members);
        }
    }
    left.sort_by_key(|members| key(&members[0]));
    let mut done = BTreeSet::new();
    let mut order = Vec::new();
    while !left.is_empty() {
        let is_ready = |members: &Vec<InstanceId>| {
            let mut needs = members.iter().flat_map(|id| reached(log, *id));
            needs.all(|id| done.contains(&id) || members.contains(&id))
        };
        let next = left.remove(left.iter().position(is_ready).unwrap());
        done.extend(next.iter().copied());
        order.push(next);
    }
    order
}

fn executed(decisions: &[Decision]) -> Vec<Vec<InstanceId>> {
    let pass = execution(decisions).advance();
    pass.components.iter().map(<[_]>::to_vec).collect()
}

fn log_of(decisions: &[Decision]) -> Log {
    decisions.iter().map(|decision| (decision.instance, decision.clone())).collect()
}

const OPERATIONS: [&str; 6] = ["put x", "get x", "del x", "put y", "get y", "put z"];

/// Decisions with arbitrary dependencies: on themselves, on later slots, on nothing; if `gaps` is
/// set, also on missing instances.
fn decisions(rows: usize, slots: u64, gaps: bool) -> impl Strategy<Value = Vec<Decision>> {
    let cells = ReplicaId::all(rows)
        .flat_map(|row| (0..slots).map(move |slot| InstanceId::new(row, slot)))
        .collect::<Vec<_>>();
    let lowest = if gaps { 1 } else { cells.len() };
    let one = (
        0..4_u64,
        proptest::collection::vec(-1..i64::try_from(slots).unwrap(), rows),
        proptest::collection::vec(proptest::sample::select(&OPERATIONS[..]), 0..3),
    );
    let all = proptest::collection::vec(one, cells.len());
    let chosen = proptest::sample::subsequence(cells.clone(), lowest..=cells.len()).prop_shuffle();
    (chosen, all).prop_map(|(chosen, all)| {
        let decisions = chosen.into_iter().zip(all);
        let decision = |(instance, (seq, deps, operations)): (_, (_, Vec<i64>, Vec<&str>))| {
            let deps = Dependencies::from_vector(&deps).unwrap();
            let payload = payload(operations.into_iter().map(operation));
            Decision { instance, attributes: Attributes { seq, deps }, payload }
        };
        decisions.map(decision).collect()
    })
}

/// Logs that the protocol can produce: of two decisions that interfere, one depends on the other.
fn agreed() -> impl Strategy<Value = Vec<Decision>> {
    let any = prop_oneof![decisions(3, 2, false), decisions(2, 5, false), decisions(4, 3, false)];
    any.prop_map(|mut decisions| {
        for later in 1..decisions.len() {
            for earlier in 0..later {
                let (a, b) = (&decisions[earlier], &decisions[later]);
                let related = a.attributes.deps.contains(b.instance)
                    || b.attributes.deps.contains(a.instance);
                if a.payload.interferes_with(&b.payload) && !related {
                    let dependency = a.instance;
                    decisions[later].attributes.deps.add(dependency);
                }
            }
        }
        decisions
    })
}

/// Logs as the protocol commits them without failures, with few deviations. Each decision depends
/// on all earlier ones that access its key; some depend on more or less.
fn in_commit_order() -> impl Strategy<Value = Vec<Decision>> {
    let one = (
        0..3_usize,
        proptest::sample::select(&["put x", "put x", "put x", "get x", "put y"][..]),
        proptest::option::weighted(0.4, [-1..4_i64, -1..4_i64, -1..4_i64])
            .prop_map(Option::unwrap_or_default),
        0..3_u64,
    );
    proptest::collection::vec(one, 1..12).prop_map(|all| {
        let mut ends = [0_i64; 3];
        for (row, ..) in &all {
            ends[*row] += 1;
        }
        let (mut next, mut last) = ([0_i64; 3], BTreeMap::new());
        let decision =
            |(number, (row, text, change, more)): (u64, (usize, &str, [i64; 3], u64))| {
                let known =
                    last.entry(text.split_once(' ').unwrap().1.to_owned()).or_insert([-1; 3]);
                let mut deps = *known;
                for (row, by) in change.into_iter().enumerate() {
                    deps[row] = i64::clamp(deps[row] + by, -1, ends[row] - 1);
                }
                let instance =
                    InstanceId::new(ReplicaId::from_index(row), next[row].try_into().unwrap());
                known[row] = next[row];
                next[row] += 1;
                let attributes = Attributes {
                    seq: number + more,
                    deps: Dependencies::from_vector(&deps).unwrap(),
                };
                Decision { instance, attributes, payload: payload([operation(text)].into_iter()) }
            };
        (1..).zip(all).map(decision).collect()
    })
}

/// Replaces some payloads by scans.
fn with_scans(logs: impl Strategy<Value = Vec<Decision>>) -> impl Strategy<Value = Vec<Decision>> {
    (logs, any::<[u16; 2]>()).prop_map(|(mut decisions, [one, other])| {
        let chosen =
            decisions.iter_mut().enumerate().filter(|(at, _)| (one & other) >> at & 1 == 1);
        for (at, decision) in chosen {
            let scan = if at % 3 == 0 { operation("del ") } else { Listing::of("x").into() };
            decision.payload = payload([scan].into_iter());
        }
        decisions
    })
}

fn any_log() -> impl Strategy<Value = Vec<Decision>> {
    prop_oneof![
        with_scans(decisions(4, 3, true)),
        with_scans(in_commit_order()),
        decisions(3, 2, false),
        decisions(3, 2, true),
        decisions(1, 6, true),
        decisions(2, 5, false),
        decisions(4, 3, true),
        agreed(),
        in_commit_order(),
        in_commit_order(),
    ]
}

/// Checks the state between two commits.
fn check_state(execution: &Execution, log: &Log) {
    let mut pending = 0;
    let mut blockers = BTreeSet::new();
    for id in log.keys() {
        let blocking = blockers_of(log, *id);
        assert_eq!(execution.is_executed(*id), blocking.is_empty(), "{id}");
        let blocker = execution.blocker(*id);
        assert_eq!(blocker.is_some(), !blocking.is_empty(), "{id}");
        pending += usize::from(blocker.is_some());
        if let Some(blocker) = blocker {
            assert!(blocking.contains(&blocker), "{id} does not wait for {blocker}");
            blockers.insert(blocker);
        }
    }
    assert_eq!(execution.pending(), pending);
    assert!(execution.blockers().eq(blockers));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(600))]

    #[test]
    fn instances_of_a_component_reach_each_other(decisions in decisions(3, 2, false)) {
        let found = executed(&decisions);
        let found: BTreeSet<BTreeSet<_>> =
            found.into_iter().map(|members| members.into_iter().collect()).collect();
        prop_assert_eq!(found, components(&log_of(&decisions)));
    }

    #[test]
    fn components_match_those_of_petgraph(decisions in decisions(3, 4, false)) {
        let log = log_of(&decisions);
        let mut graph = DiGraph::<InstanceId, ()>::new();
        let nodes: BTreeMap<_, _> = log.keys().map(|id| (*id, graph.add_node(*id))).collect();
        for decision in log.values() {
            for target in edges(&log, decision) {
                graph.add_edge(nodes[&decision.instance], nodes[&target], ());
            }
        }
        let theirs: BTreeSet<BTreeSet<_>> = tarjan_scc(&graph)
            .into_iter()
            .map(|members| members.into_iter().map(|node| graph[node]).collect())
            .collect();
        let ours: BTreeSet<BTreeSet<_>> =
            executed(&decisions).into_iter().map(|members| members.into_iter().collect()).collect();
        prop_assert_eq!(ours, theirs);
    }

    #[test]
    fn an_instance_that_skips_the_graph_changes_no_pass(decisions in any_log()) {
        let (mut short, mut long) = (execution(&[]), execution(&[]));
        for decision in &decisions {
            let accesses = short.keys.accesses(&decision.payload);
            let pass = short.commit_and_advance(decision.instance, &decision.attributes, accesses);
            long.commit(decision);
            prop_assert_eq!(pass, long.advance());
            prop_assert_eq!(&short.execution, &long.execution);
        }
    }

    #[test]
    fn the_order_matches_the_definition(decisions in any_log()) {
        prop_assert_eq!(executed(&decisions), reference(&log_of(&decisions)));
    }

    #[test]
    fn a_blocked_instance_waits_for_one_of_its_blockers(decisions in any_log()) {
        let mut execution = execution(&decisions);
        let pass = execution.advance();
        let log = log_of(&decisions);
        check_state(&execution, &log);
        prop_assert_eq!(pass.blocked.len(), execution.pending());
        for Blocked { instance, on: blocker, .. } in pass.blocked {
            prop_assert_eq!(execution.blocker(instance), Some(blocker));
        }
    }

    #[test]
    #[ignore = "long"]
    fn long_the_order_does_not_depend_on_how_commits_arrive(
        decisions in any_log(),
        agreed_log in agreed(),
    ) {
        for decisions in [decisions, agreed_log] {
            check_in_pieces(&decisions, 1);
            check_in_pieces(&decisions, 3);
        }
    }
}

/// Commits the decisions in the given order, `size` at a time. After each piece the state must be
/// consistent. Each executed component must be a component of the final graph, and interfering
/// instances must have the same order as in a single pass.
fn check_in_pieces(decisions: &[Decision], size: usize) {
    let mut execution = Numbered::new(5);
    let mut log = Log::new();
    let mut order = Vec::new();
    for piece in decisions.chunks(size) {
        for decision in piece {
            execution.commit(decision);
            log.insert(decision.instance, decision.clone());
        }
        let pass = execution.advance();
        order.extend(pass.components.iter().map(<[_]>::to_vec));
        check_state(&execution, &log);
    }
    let at_once = executed(decisions);
    let as_sets = |order: &[Vec<InstanceId>]| order.iter().cloned().collect::<BTreeSet<_>>();
    assert_eq!(as_sets(&order), as_sets(&at_once));

    let place = |order: &[Vec<InstanceId>], id| order.iter().flatten().position(|x| *x == id);
    for a in log.values() {
        let reached = reached(&log, a.instance);
        for b in reached.iter().filter(|b| **b != a.instance) {
            let is_after =
                |order: &[Vec<InstanceId>]| Some(place(order, a.instance)? > place(order, *b)?);
            assert_eq!(is_after(&order), is_after(&at_once), "{} and {b}", a.instance);
        }
    }
}
