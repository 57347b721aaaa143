//! Clusters in one process that continue from the state of an earlier one.

use std::path::Path;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::timeline::branch_format::{BranchFormat, known};
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Value;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::live::cluster::{LiveCluster, RerunError};
use epaxos_server::storage::replica_storage::replica_folder;
use epaxos_server::{ClusterOptions, StartError};
use epaxos_tui::tools::check::check;
use tempfile::TempDir;

use epaxos_testkit::live::{record, start_live};

fn start(folder: &Path, replicas: usize) -> Result<LiveCluster, StartError> {
    let data = Some(folder.to_owned());
    // Leaders ask all replicas, because one of them may be down.
    let options = ClusterOptions { data, thrifty: false, ..ClusterOptions::embedded(replicas) };
    start_live(&options, false)
}

/// Runs a script on a cluster that stores its state in `folder`. Returns its last view and its run.
fn play(folder: &Path, script: &str) -> (View, RunTree) {
    let mut cluster = start(folder, 3).expect("the folder is valid");
    let run_tree = record(&mut cluster);
    let mut session = Session::default();
    for line in script.lines() {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        session.perform(&mut cluster, &command).expect(line);
    }
    let view = cluster.shutdown();
    let run_tree = run_tree.lock().unwrap().clone();
    (view, run_tree)
}

/// Returns the value of a key at each replica.
fn values(view: &View, key: &str) -> Vec<Option<String>> {
    let text = |value: &Value| String::from_utf8_lossy(value).into_owned();
    view.replicas.iter().map(|replica| replica.store.get(key).map(text)).collect()
}

/// Every session shows the state that the last one has left, and its own commands take effect. The
/// simulator reproduces it, so time travel works.
#[test]
fn a_cluster_continues_from_the_state_of_the_last_one() {
    let folder = TempDir::new().expect("a folder");
    let data = folder.path().join("data");
    let (first, _) =
        play(&data, "put x 1\nput y 1 @R1\nsettle\ncrash R1\nput x 2\nsettle\nrestart R1\nsettle");
    for (round, last) in ["2", "3", "4"].into_iter().enumerate() {
        let new = (round + 3).to_string();
        let script = format!(
            "get x\nput x {new}\nsettle\ncrash R2\nput z {new}\nsettle\nrestart R2\nsettle"
        );
        let (view, mut run_tree) = play(&data, &script);
        let text = view.trace.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
        assert_eq!(text.matches("loads its stored state").count(), 3, "{text}");
        assert!(text.contains(&format!("get x = {last}")), "{text}");
        assert_eq!(values(&view, "x"), vec![Some(new); 3]);
        assert_eq!(values(&view, "y"), values(&first, "y"));

        let main = run_tree.main();
        assert_eq!((main.ended, main.len()), (None, view.log.len()));
        let replayed = run_tree.at(BranchId::MAIN, u64::MAX).expect("the run is reproducible");
        assert_eq!(known(replayed.view()), known(&view));
        let loaded = run_tree.at(BranchId::MAIN, 3).expect("the start is reproducible");
        assert!(values(loaded.view(), "y").iter().any(Option::is_some), "the first steps load");

        let recording = BranchFormat::Recording.write(&run_tree, BranchId::MAIN).expect("a run");
        let mut recorded = Recorded::read(recording.as_bytes()).expect("a recording");
        assert_eq!(recorded.damage, None);
        assert_eq!(recorded.verify(), Ok(()));
        let error = BranchFormat::Script.write(&run_tree, BranchId::MAIN).expect_err("no script");
        assert!(error.contains("this run continues from an earlier state"), "{error}");
        let expected = run_tree.expected(BranchId::MAIN).expect("the run is reproducible");
        let rerun = LiveCluster::rerun(run_tree.config(), &expected, |_| ()).expect("it starts");
        assert_eq!(rerun.error, Some(RerunError::Stored { at: 0 }));
    }
}

#[test]
fn the_check_of_a_continued_run_names_the_earlier_one() {
    let folder = TempDir::new().expect("a folder");
    play(folder.path(), "put x 1\nsettle");
    let (view, _) = play(folder.path(), "get x\nsettle");
    let trace: Vec<_> = view.trace.iter().map(|line| line.to_json(3).to_string()).collect();
    let report = check(trace.join("\n").as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    let reason = "a replica loads the state of an earlier run in event 0";
    assert!(report.unchecked[0].ends_with(reason), "{:?}", report.unchecked);
}

#[test]
fn an_unsuitable_folder_is_rejected_with_a_reason() {
    let folder = TempDir::new().expect("a folder");
    play(folder.path(), "put x 1\nsettle");
    let error = |replicas| match start(folder.path(), replicas) {
        Ok(_) => panic!("the folder does not fit"),
        Err(error) => error.to_string(),
    };
    assert!(error(5).contains("belongs to R0 of 3 replicas, not to R0 of 5 replicas"));

    let running = start(folder.path(), 3).expect("the folder is valid");
    assert!(error(3).contains("another process uses this directory"), "{}", error(3));
    running.shutdown();

    let lost = replica_folder(folder.path(), ReplicaId(1));
    std::fs::remove_dir_all(&lost).expect("a folder");
    assert!(error(3).contains("does not contain the state of R1"), "{}", error(3));
    assert!(!lost.exists(), "a rejected folder stays unchanged");
}
