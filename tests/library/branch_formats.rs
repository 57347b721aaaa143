//! A branch can be restored from each of its text formats.

use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::branch_format::{
    BranchFormat, is_token, known, of_token, recording, token,
};
use epaxos_core::timeline::digest::Digests;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_core::timeline::what_if::StepChange;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::events::replay_step::ReplayInput;
use epaxos_protocol::terms::id::ReplicaId;
use proptest::prelude::*;

use epaxos_testkit::actions::{Action, actions, perform};
use epaxos_testkit::size::cases;

/// Runs the actions on three replicas. Returns the run tree and the cluster.
fn run(actions: &[Action]) -> (RunTree, SimulatedCluster) {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let mut run_tree = RunTree::new(ClusterConfig::new(3));
    let mut session = Session::default();
    for action in actions {
        perform(&mut cluster, &mut session, *action);
        run_tree.record_steps(BranchId::MAIN, &cluster.view().log);
    }
    (run_tree, cluster)
}

/// Runs a script on three replicas.
fn play(text: &str) -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let mut session = Session::default();
    for (line, command) in Script::parse(text).expect("a script").commands {
        let result = session.perform(&mut cluster, &command);
        result.unwrap_or_else(|error| panic!("line {line}: {error}\n{text}"));
    }
    cluster
}

/// Checks that the script of a branch reproduces a cluster.
fn check_script(run_tree: &RunTree, branch: BranchId, cluster: &SimulatedCluster) {
    let text =
        BranchFormat::Script.write(run_tree, branch).expect("a script can contain the branch");
    let replayed = play(&text);
    assert_eq!(known(replayed.view()), known(cluster.view()), "{text}");
    for id in ReplicaId::all(3) {
        assert_eq!(replayed.host(id).next_timer(), cluster.host(id).next_timer(), "{id}: {text}");
    }
    let inputs = || run_tree.steps(branch, 0).map(|step| &step.input);
    let proposals = inputs().filter_map(|input| match input {
        ReplayInput::Propose(commands) => Some(commands),
        _ => None,
    });
    let has_consecutive_numbers = proposals
        .flatten()
        .map(|command| command.request.number)
        .eq(1..=replayed.proposer().proposals());
    // The digests can only match if no number belongs to a rejected proposal, and if no sender has
    // lost a message.
    if has_consecutive_numbers && !inputs().any(|input| matches!(input, ReplayInput::Lose(_))) {
        let digests = |cluster: &SimulatedCluster| {
            let mut digests = Digests::new(cluster.view().config.replicas());
            let log = cluster.view().log.iter();
            log.map(|entry| digests.add(&entry.step)).collect::<Vec<_>>()
        };
        assert_eq!(digests(&replayed), digests(cluster), "{text}");
        for id in ReplicaId::all(3) {
            assert_eq!(replayed.host(id).fingerprint(), cluster.host(id).fingerprint(), "{id}");
        }
    }
}

proptest! {
    #![proptest_config(cases(48))]

    #[test]
    fn scaled_a_branch_is_restored_from_a_recording_and_a_token(actions in actions(80)) {
        let (run_tree, cluster) = run(&actions);
        let text = recording(&run_tree, BranchId::MAIN).expect("the branch can be written");
        let mut recorded = Recorded::read(&text).expect("a recording");
        prop_assert_eq!((recorded.verify(), recorded.damage), (Ok(()), None));
        let end = recorded.run_tree.at(BranchId::MAIN, u64::MAX).expect("the run has an end");
        prop_assert_eq!(known(end.view()), known(cluster.view()));
        if let Ok(token) = token(&run_tree, BranchId::MAIN) {
            prop_assert!(is_token(&token) && !token.contains(char::is_whitespace));
            prop_assert_eq!(of_token(&token), Ok(text));
        } else {
            prop_assert!(run_tree.main().len() > 300);
        }
    }

    /// A script has the same messages at the same times, whatever faults the run has.
    #[test]
    fn scaled_a_branch_is_restored_from_a_script(
        actions in actions(80),
        position in any::<prop::sample::Index>(),
        lost in any::<bool>(),
    ) {
        let (mut run_tree, cluster) = run(&actions);
        check_script(&run_tree, BranchId::MAIN, &cluster);
        let at = position.index(usize::try_from(run_tree.main().len()).unwrap() + 1) as u64;
        let change = if lost { StepChange::Drop } else { StepChange::Crash(None) };
        if let Ok((branch, cluster)) = run_tree.what_if(BranchId::MAIN, at, &change, None) {
            check_script(&run_tree, branch, &cluster);
        }
    }

    /// Any text with the prefix of a token is either read or rejected.
    #[test]
    fn scaled_a_damaged_token_is_rejected(token in "epaxos:[A-Za-z0-9_-]{0,80}") {
        if let Ok(text) = of_token(&token) {
            prop_assert!(Recorded::read(&text).is_err());
        }
    }
}

/// Two concurrent writes, with one delayed reply.
fn conflict() -> (RunTree, BranchId) {
    let actions =
        [Action::Pause, Action::Put(0, 0), Action::Put(2, 0), Action::Run, Action::Settle];
    let (mut run_tree, _) = run(&actions);
    let (branch, _) =
        run_tree.what_if(BranchId::MAIN, 3, &StepChange::Delay, None).expect("a delivery");
    (run_tree, branch)
}

/// A leader receives no replies, repeats its request when its timer fires, and crashes. Another
/// replica completes the instance after a timeout, and the leader restarts.
fn timers_and_a_crash() -> (RunTree, BranchId) {
    let actions = [
        Action::Pause,
        Action::Put(0, 0),
        Action::Drop(0),
        Action::Wake(0),
        Action::Deliver(0),
        Action::Crash(0),
        Action::Run,
        Action::Sleep(3_900),
        Action::Sleep(3_900),
        Action::Restart(0),
        Action::Settle,
    ];
    (run(&actions).0, BranchId::MAIN)
}

/// `exported_test.rs` is the output of `export rust`. Cargo also runs it as a test.
/// `UPDATE_GOLDENFILES=1 cargo test --test library branch_formats` updates it.
#[test]
fn an_exported_test_is_a_test() {
    let (run_tree, branch) = conflict();
    compare_with_file(BranchFormat::Rust, &run_tree, branch, "exported_test.rs");
}

/// The text of a new recording changes only on purpose. `released.rs` opens old ones.
#[test]
fn a_new_recording_has_the_stored_text() {
    let (run_tree, branch) = timers_and_a_crash();
    compare_with_file(BranchFormat::Recording, &run_tree, branch, "recordings/crash.jsonl");
}

/// Compares an exported branch with a stored file. Checks that a script of it leads to the same end.
fn compare_with_file(format: BranchFormat, run_tree: &RunTree, branch: BranchId, file: &str) {
    let text = format.write(run_tree, branch).expect("the branch can be written");
    let file = format!("{}/tests/library/{file}", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        std::fs::write(&file, &text).expect("the file can be written");
    }
    assert_eq!(std::fs::read_to_string(file).expect("the file exists"), text);
    let end = run_tree.clone().at(branch, u64::MAX).expect("the run has an end");
    check_script(run_tree, branch, &end);
}

#[test]
fn a_script_restores_transactions_and_lists() {
    let cluster = play(
        "cas --absent x 'a b' as=alice#7\ncas x '' @R2 @R1\nlist @R2\nlist '' after and limit 1\n\
         batch 'txn if x != 1 then get x else del if' 'cas --delete x 1' list\nsettle",
    );
    let mut run_tree = RunTree::new(ClusterConfig::new(3));
    run_tree.record_steps(BranchId::MAIN, &cluster.view().log);
    check_script(&run_tree, BranchId::MAIN, &cluster);
}

#[test]
fn a_script_can_contain_any_value() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let mut run_tree = RunTree::new(ClusterConfig::new(3));
    let odd =
        epaxos_protocol::terms::command::Operation::Put("x".into(), b"two\nlines\xff"[..].into());
    cluster
        .propose(epaxos_protocol::terms::id::ReplicaId(0), vec![odd])
        .expect("the replica is up");
    run_tree.record_steps(BranchId::MAIN, &cluster.view().log);
    check_script(&run_tree, BranchId::MAIN, &cluster);
    let text = recording(&run_tree, BranchId::MAIN).expect("the branch can be written");
    assert_eq!(Recorded::read(&text).expect("a recording").verify(), Ok(()));
}
