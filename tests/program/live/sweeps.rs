//! Replicas that communicate over gRPC propose sweeps, and the monitor follows them.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::timeline::branch_format::BranchFormat;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::util::thresholds::Thresholds;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_tui::tools::check::check;

use epaxos_testkit::live::{record, start_live};

#[test]
fn a_live_cluster_sweeps_and_its_run_is_reproducible() {
    let thresholds = Thresholds::from_named([("swept-records", 4)]).unwrap();
    let options = ClusterOptions { thresholds, ..ClusterOptions::embedded(3) };
    let mut cluster = start_live(&options, false).expect("free ports");
    let run_tree = record(&mut cluster);
    let mut session = Session::default();
    let mut play = |cluster: &mut LiveCluster, line: &str| {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        let output = session.perform(cluster, &command).expect(line);
        session.perform(cluster, &ScriptCommand::parse("settle").unwrap().unwrap()).expect(line);
        format!("{output:?}")
    };
    let sweeps = |cluster: &LiveCluster| -> Vec<_> {
        let instances = cluster.view().replica(ReplicaId(0)).instances.iter();
        instances.filter(|(_, it)| it.payload.has_scan()).map(|(id, _)| id).collect()
    };
    play(&mut cluster, "put x 1 as=ann#1");
    play(&mut cluster, "del x");
    for key in 0..1000 {
        play(&mut cluster, &format!("del k{key}"));
        if sweeps(&cluster).len() >= 6 {
            break;
        }
        play(&mut cluster, "sleep 10ms");
    }
    play(&mut cluster, "put x 1 as=ann#1");
    let last = *sweeps(&cluster).last().expect("a sweep");
    let why = play(&mut cluster, &format!("why {last} dep=R0.0"));
    assert!(why.contains("a sweep interferes with every write"), "{why}");

    let view = cluster.shutdown();
    let text = view.trace.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n");
    assert!(text.contains("reply ann#1: unknown") && !text.contains("del \"\""), "{text}");
    let trace: Vec<_> = view.trace.iter().map(|line| line.to_json(3).to_string()).collect();
    let report = check(trace.join("\n").as_bytes()).unwrap_or_else(|error| panic!("{error}"));
    assert!(report.violations.is_empty(), "{report:?}");
    let run_tree = run_tree.lock().unwrap();
    let recording = BranchFormat::Recording.write(&run_tree, BranchId::MAIN).expect("a run");
    assert_eq!(Recorded::read(recording.as_bytes()).expect("a recording").verify(), Ok(()));
}
