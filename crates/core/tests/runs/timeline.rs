//! Time travel and branches reproduce past states exactly.

use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::branch_format::recording;
use epaxos_core::timeline::digest::Digests;
use epaxos_core::timeline::saved_run::{Bookmarks, SavedRun};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_core::timeline::what_if::StepChange;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use proptest::prelude::*;

use epaxos_testkit::actions::{Action, actions, perform};
use epaxos_testkit::size::cases;

/// A run with the digest after each step.
#[derive(Clone, Debug)]
struct Run {
    cluster: SimulatedCluster,
    tree: RunTree,
    digests: Vec<u64>,
    view: View,
}

impl Run {
    /// Creates an empty cluster.
    fn start(replicas: usize) -> SimulatedCluster {
        SimulatedCluster::new(ClusterConfig::new(replicas))
    }

    /// Executes the actions on a new cluster.
    fn of(replicas: usize, actions: &[Action]) -> Self {
        let mut cluster = Self::start(replicas);
        cluster.record_events();
        let mut run = Self {
            cluster,
            tree: RunTree::new(ClusterConfig::new(replicas)),
            digests: Vec::new(),
            view: View::new(ClusterConfig::new(replicas)),
        };
        let (mut session, mut digests) = (Session::default(), Digests::new(replicas));
        for action in actions {
            perform(&mut run.cluster, &mut session, *action);
            for event in run.cluster.take_events() {
                run.tree.record_event(BranchId::MAIN, &event);
                // A change of the network conditions must be recorded between the steps before and
                // after it.
                run.view.apply(event);
                run.tree.record_steps(BranchId::MAIN, &run.view.log);
            }
        }
        let entries: Vec<_> = run.cluster.view().log.iter().cloned().collect();
        run.digests = entries.iter().map(|entry| digests.add(&entry.step)).collect();
        run
    }
}

/// Returns all replicas of a cluster as text, for comparisons.
fn hosts(cluster: &SimulatedCluster) -> Vec<String> {
    let replicas = ReplicaId::all(cluster.view().config.replicas());
    replicas.map(|id| format!("{:?}", cluster.host(id))).collect()
}

proptest! {
    #![proptest_config(cases(64))]

    /// For random runs with faults, a replay has the same digest at every step, the same replicas
    /// and the same messages in flight.
    #[test]
    fn scaled_a_replay_reproduces_the_run(
        actions in actions(120),
        replicas in prop::sample::select(vec![3, 5]),
    ) {
        let run = Run::of(replicas, &actions);
        let mut run_tree = run.tree.clone();
        let mut replayed = run_tree.at(BranchId::MAIN, 0).expect("the beginning");
        let mut digests = Digests::new(replicas);
        for (at, digest) in (0..).zip(&run.digests) {
            run_tree.replay_step(BranchId::MAIN, at, &mut replayed).expect("the run is valid");
            let entry = replayed.view().log.get(at).expect("the latest").clone();
            prop_assert_eq!(digests.add(&entry.step), *digest, "at #{}", at);
        }
        prop_assert_eq!(hosts(&replayed), hosts(&run.cluster));
        let ids = |cluster: &SimulatedCluster| -> Vec<_> {
            cluster.in_flight().iter().map(|flight| flight.envelope.clone()).collect()
        };
        prop_assert_eq!(ids(&replayed), ids(&run.cluster));
    }

    #[test]
    fn scaled_a_saved_run_has_every_step_of_every_branch(
        actions in actions(120),
        fork in any::<prop::sample::Index>(),
    ) {
        let mut tree = Run::of(3, &actions).tree;
        let at = fork.index(usize::try_from(tree.main().len()).unwrap() + 1) as u64;
        // Not every step has a message to drop.
        tree.what_if(BranchId::MAIN, at, &StepChange::Drop, None).ok();
        let file = serde_json::to_vec(&SavedRun::new(&tree, &Bookmarks::new()).unwrap()).unwrap();
        let (restored, _) = serde_json::from_slice::<SavedRun>(&file).unwrap().restore().unwrap();
        for (id, branch) in tree.iter() {
            let same = restored.named(&branch.name).unwrap();
            prop_assert_eq!(recording(&restored, same), recording(&tree, id));
        }
    }

    /// Each step has the same state, regardless of the steps that were visited before.
    #[test]
    fn scaled_a_step_has_the_same_state_in_any_order_of_visits(
        actions in actions(150),
        positions in prop::collection::vec(any::<prop::sample::Index>(), 1..12),
    ) {
        let run = Run::of(3, &actions);
        let mut run_tree = run.tree.clone();
        let len = run_tree.main().len();
        for position in positions {
            let at = position.index(usize::try_from(len).unwrap() + 1) as u64;
            let visited = run_tree.at(BranchId::MAIN, at).expect("the step exists");
            prop_assert_eq!(visited.view().log.len(), at);
            let mut expected = Run::start(3);
            for step in run.tree.steps(BranchId::MAIN, 0).take(usize::try_from(at).unwrap()) {
                expected.replay(step).expect("the run is valid");
            }
            prop_assert_eq!(hosts(&visited), hosts(&expected));
        }
    }
}

fn change() -> impl Strategy<Value = StepChange> {
    let put = || vec![Operation::put("x", "else")];
    prop_oneof![
        Just(StepChange::Drop),
        Just(StepChange::Duplicate),
        Just(StepChange::Delay),
        Just(StepChange::Swap),
        Just(StepChange::Crash(None)),
        (0..3u8).prop_map(|id| StepChange::Crash(Some(ReplicaId(id)))),
        Just(StepChange::Propose(put())),
        (0..3u8).prop_map(move |id| StepChange::Add(ReplicaId(id), put())),
    ]
}

proptest! {
    #![proptest_config(cases(64))]

    /// Each branch can be replayed, and a new branch does not change the existing ones.
    #[test]
    fn scaled_a_replay_reproduces_a_branch(
        actions in actions(100),
        changes in prop::collection::vec((any::<prop::sample::Index>(), change()), 1..8),
    ) {
        let mut run_tree = Run::of(3, &actions).tree;
        let mut created = Vec::new();
        for (position, change) in changes {
            let branches: Vec<_> = run_tree.iter().map(|(id, branch)| (id, branch.len())).collect();
            let (of, len) = branches[position.index(branches.len())];
            let at = position.index(usize::try_from(len).unwrap() + 1) as u64;
            if let Ok((branch, cluster)) = run_tree.what_if(of, at, &change, None) {
                prop_assert_eq!(run_tree.get(branch).unwrap().len(), cluster.view().log.len());
                created.push((branch, cluster));
            } else {
                prop_assert_eq!(run_tree.iter().count(), branches.len());
            }
        }
        for (branch, cluster) in created {
            let replayed = run_tree.at(branch, u64::MAX).expect("the branch is valid");
            prop_assert_eq!(hosts(&replayed), hosts(&cluster));
            prop_assert_eq!(&replayed.view().conditions, &cluster.view().conditions);
        }
    }
}

#[test]
fn a_branch_of_a_branch_shares_common_steps() {
    let actions: Vec<Action> =
        (0..40).map(|number| Action::Put(number % 3, number % 3)).chain([Action::Settle]).collect();
    let mut run_tree = Run::of(3, &actions).tree;
    let len = run_tree.main().len();
    let visited = run_tree.at(BranchId::MAIN, len / 2).expect("the middle");
    let conditions = visited.view().conditions.clone();
    let first = run_tree.branch(BranchId::MAIN, len / 2, &conditions, Some("first")).unwrap();
    let second = run_tree.branch(first, len / 4, &conditions, None).unwrap();
    // The second branch forks before the first one differs from the main run, so it is a branch of
    // the main run.
    assert_eq!(run_tree.get(second).unwrap().fork, Some((BranchId::MAIN, len / 4)));
    assert_eq!(run_tree.forks(BranchId::MAIN), [len / 4, len / 2]);
    assert_eq!(hosts(&run_tree.at(first, len / 2).unwrap()), hosts(&visited));
    assert!(run_tree.delete(BranchId::MAIN).is_err());
    assert!(run_tree.branch(first, 0, &conditions, Some("first")).is_err());
    run_tree.delete(second).unwrap();
    run_tree.rename(first, "other").unwrap();
    assert!(run_tree.rename(BranchId::MAIN, "trunk").is_err());
    for name in ["now", "start", "end", "other", "a b"] {
        assert!(run_tree.rename(first, name).is_err(), "{name}");
        assert!(run_tree.branch(BranchId::MAIN, 0, &conditions, Some(name)).is_err(), "{name}");
    }
    assert_eq!(run_tree.named("other"), Ok(first));
}

/// Step 0 is before the first checkpoint.
#[test]
fn the_start_of_a_long_run_can_be_visited() {
    let actions: Vec<Action> =
        (0..100).flat_map(|number| [Action::Put(number % 3, 0), Action::Settle]).collect();
    let mut run_tree = Run::of(3, &actions).tree;
    assert!(run_tree.main().len() > 300);
    run_tree.at(BranchId::MAIN, u64::MAX).expect("the run has an end");
    let visited = run_tree.at(BranchId::MAIN, 0).expect("the run has a start");
    assert!(visited.view().log.is_empty());
    run_tree
        .what_if(BranchId::MAIN, 0, &StepChange::Crash(Some(ReplicaId(2))), None)
        .expect("a crash");
    let conditions = visited.view().conditions.clone();
    let branch = run_tree.branch(BranchId::MAIN, 0, &conditions, None).expect("a branch");
    run_tree.delete(branch).expect("no other branch depends on it");
    assert!(run_tree.branch(branch, 0, &conditions, None).is_err());
}

/// If a what-if drops a message, the leader repeats it when its timer fires, before later steps of
/// the original run.
#[test]
fn a_message_dropped_by_a_what_if_is_repeated_in_time() {
    let actions = [
        Action::Put(0, 0),
        Action::Settle,
        Action::Sleep(3_000),
        Action::Put(1, 0),
        Action::Settle,
    ];
    let mut run_tree = Run::of(3, &actions).tree;
    let (_, cluster) =
        run_tree.what_if(BranchId::MAIN, 1, &StepChange::Drop, None).expect("a branch");
    let [first, second] = [0, 1].map(|leader| InstanceId::new(ReplicaId(leader), 0));
    let log = &cluster.view().log;
    let fired = log.iter().position(|entry| entry.step.input == StepInput::Wake);
    let first_event =
        |id| log.iter().position(|entry| entry.events().any(|it| it.instance() == Some(id)));
    assert!(first_event(first) < fired && fired < first_event(second), "{fired:?}");
    for replica in &cluster.view().replicas {
        assert_eq!(Vec::from(replica.executed.clone()), [first, second]);
    }
}
