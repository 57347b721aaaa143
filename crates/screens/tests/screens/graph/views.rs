//! The dependency graph, the execution order, and the animated component search.

use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::component_search::{ComponentSearch, MoveKind};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::command::ids::PaneId;
use proptest::prelude::*;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Opens the graph screen of a cluster.
pub fn open(cluster: ScriptedCluster, size: (u16, u16)) -> User {
    let mut user = User::with(cluster, size);
    user.press("3");
    user
}

/// A conflict whose last commit has not reached R3, and a read that waits for this commit at R3.
pub fn blocked() -> ScriptedCluster {
    ScriptedCluster::after(&[
        "pause",
        "put y 9 @R1",
        "step all",
        "put x 1 @R0",
        "put x 2 @R4",
        "deliver R4-1",
        "deliver R0-0",
        "hold kind=Commit to=R3",
        "step all",
        "get x @R2",
        "deliver kind=PreAccept",
        "step all",
        "release kind=Commit to=R3",
        "deliver kind=Commit to=R3 instance=R2.0",
    ])
}

#[test]
fn components_are_bracketed_and_waiting_instances_are_named() {
    for size in [(120, 40), (80, 24)] {
        let user = open(blocked(), size);
        let screen = user.text();
        let row = |id: &str| {
            let listed = |line: &&str| line.contains(&format!(" {id} ")) && line.contains(" slow");
            let found = screen.lines().find(listed);
            found.unwrap_or_else(|| panic!("{id} is not listed:\n{screen}")).to_owned()
        };
        assert!(row("R0.0").contains('┌') && row("R4.0").contains('└'), "{screen}");
        assert!(screen.contains("R3: R2.0 waits for R"), "{screen}");
        assert_eq!(screen.contains("one order everywhere"), size == (120, 40), "{screen}");
    }
}

#[test]
fn the_selection_follows_the_list_and_the_list_follows_the_observer() {
    let mut user = open(blocked(), (120, 40));
    user.press("g");
    assert_eq!(user.app.context().selection.instance, Some(InstanceId::new(ReplicaId(1), 0)));
    user.press("j");
    assert_eq!(
        user.app.context().selection.instance.map(|id| id.to_string()).as_deref(),
        Some("R0.0")
    );
    user.press("o o o o");
    assert!(user.text().contains("Execution order at R3"));
    // R3 has executed one instance, and waits with another.
    assert!(user.text().contains("◄R"), "{}", user.text());
    user.press("Enter");
    assert_eq!(user.focused(), PaneId::Detail);
}

/// Without a selected observer, the list includes instances that only some replicas know.
#[test]
fn the_list_includes_instances_that_the_furthest_replica_does_not_know() {
    let cluster = ScriptedCluster::after(&["pause", "put x 1 @R0", "put x 2 @R4", "deliver R4-1"]);
    let mut user = open(cluster, (120, 40));
    let screen = user.text();
    assert!(
        screen.contains("R0.0 ") && screen.contains("R4.0 ") && screen.contains("elsewhere"),
        "{screen}"
    );
    user.press("g j");
    let selected = user.app.context().selection.instance.map(|id| id.to_string());
    user.press("o");
    assert!(!user.text().contains("elsewhere"), "{selected:?} {}", user.text());
}

#[test]
fn the_matrix_shows_each_dependency_of_a_component() {
    let mut user = open(ScriptedCluster::conflict(), (120, 40));
    user.press("/");
    user.type_in("key:x");
    user.press("Enter g m");
    let screen = user.text();
    assert!(
        screen.contains("R0.0    2  ·    ●") && screen.contains("R4.0    2  ●    ·"),
        "{screen}"
    );
    user.press("m");
    assert!(user.text().contains("cycle"), "m returns to the graph");
}

#[test]
fn waiting_instances_are_listed_for_each_replica() {
    let mut user = open(blocked(), (120, 40));
    user.press("b");
    let screen = user.text();
    assert!(screen.contains("R3: 1 committed, not executed"), "{screen}");
    assert!(screen.contains("R2.0 waits for R0.0:"), "{screen}");
    assert!(screen.contains("R0 waits for nothing"), "{screen}");
}

#[test]
fn the_component_search_steps_forward_and_back() {
    let mut user = open(ScriptedCluster::conflict(), (120, 40));
    user.press("G t");
    assert!(user.text().contains("move 1 of"), "{}", user.text());
    let first = user.text();
    user.press(". . .");
    assert!(user.text().contains("move 4 of"));
    user.press(", , , ,");
    assert_eq!(user.text(), first);
}

/// Returns the components that a component search finds, in order. Returns None if the search is
/// truncated or blocked.
fn found(
    cluster: &ScriptedCluster,
    replica: ReplicaId,
    root: InstanceId,
) -> Option<Vec<Vec<InstanceId>>> {
    let search = ComponentSearch::from(cluster.view(), replica, root);
    let last = search.moves.last()?;
    (!search.is_cut && !matches!(last.kind, MoveKind::Blocked(_))).then(|| last.found.clone())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// The animated search finds the same components in the same order as execution.
    #[test]
    fn the_component_search_matches_the_execution_order(
        keys in 1u32..4,
        count in 1u32..25,
        conflict in 0u32..100,
    ) {
        let burst = format!("burst {count} keys={keys} conflict={conflict}");
        let cluster = ScriptedCluster::after(&[&burst, "settle"]);
        for replica in ReplicaId::all(5) {
            let instances = &cluster.view().replica(replica).instances;
            for (id, known) in instances.iter() {
                let Some(found) = found(&cluster, replica, id) else { continue };
                let own =
                    found.iter().find(|members| members.contains(&id)).expect("its component");
                prop_assert_eq!(&own[..], known.component.as_deref().expect("executed"));
                let orders: Vec<u64> = found
                    .iter()
                    .flatten()
                    .map(|id| instances.get(*id).unwrap().order.unwrap())
                    .collect();
                prop_assert!(own.is_sorted_by_key(|id| instances.get(*id).unwrap().order));
                let last = orders.last();
                prop_assert_eq!(orders.iter().max(), last, "the last found is executed last");
            }
        }
    }
}

/// Every new instance depends on the truncated ones. They must not hide its conflicts.
#[test]
fn tables_shorten_dependencies_on_truncated_instances() {
    let mut config = ClusterConfig::new(3);
    (config.options.retention.gossip_every, config.options.retention.retain) = (1, 0);
    let mut cluster = ScriptedCluster::with_config(config);
    cluster.run(&["put x 1 @R1", "settle", "pause", "put z 1 @R2", "put y 1 @R0", "put y 2 @R0"]);
    let mut user = open(cluster, (200, 60));
    user.app.selection_mut().follow = false;
    for (row, slot, deps) in [(0, 1, "{R0.0} +truncated"), (2, 0, "{} +truncated")] {
        user.app.selection_mut().instance = Some(InstanceId::new(ReplicaId(row), slot));
        user.press("+");
        let screen = user.text();
        assert!(screen.contains(deps) && !screen.contains("R1.0}"), "{screen}");
    }
    let alone = "R2.0 depends on no conflict in the log";
    assert!(user.text().contains(alone), "{}", user.text());
}

#[test]
fn nine_replicas_leave_room_for_the_commands() {
    for size in [(120, 40), (80, 24)] {
        let mut cluster = ScriptedCluster::new(9);
        cluster.run(&["burst 20 conflict=30", "settle"]);
        let text = open(cluster, size).text();
        let rows: Vec<_> = text.lines().filter(|line| line.contains("XXXXXXXXX")).collect();
        assert!(rows.len() > 3 && text.contains("012345678"), "{text}");
        let is_whole = |row: &&str| {
            row.split_once(" put ").is_some_and(|it| !it.1.chars().take(7).any(|c| c == '…'))
        };
        assert!(rows.iter().all(is_whole), "{text}");
    }
}
