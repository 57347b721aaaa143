//! The exported runs.

use std::fs;
use std::path::{Path, PathBuf};

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;

use epaxos_testkit::scenario::Scenario;

/// Returns the final view of every scenario, with its name.
pub fn scenarios() -> Vec<(String, View)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scenarios");
    let mut files = Vec::new();
    collect(&root, &mut files);
    files.sort();
    let play = |file: PathBuf| {
        let mut scenario =
            Scenario::new(|config: ClusterConfig| Ok(SimulatedCluster::new(config)), |_| {});
        goldenscript::run(&mut scenario, &file).expect("the scenario runs");
        let name = file.strip_prefix(&root).expect("below the root").display().to_string();
        Some((name, scenario.cluster()?.view().clone()))
    };
    files.into_iter().filter_map(play).collect()
}

fn collect(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder of scenarios") {
        let path = entry.expect("an entry").path();
        if path.is_dir() { collect(&path, files) } else { files.push(path) }
    }
}

/// Runs commands of the script language.
pub fn run(cluster: &mut impl Cluster, lines: &[&str]) {
    let mut session = Session::default();
    for line in lines {
        let command =
            ScriptCommand::parse(line).expect("a command").expect("the line has a command");
        session.perform(cluster, &command).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
}

/// Returns the view after some commands.
pub fn after(replicas: usize, lines: &[&str]) -> View {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(replicas));
    run(&mut cluster, lines);
    cluster.view().clone()
}

/// A write by a replica that is then removed, and a read in the next epoch.
pub const ACROSS_EPOCHS: [&str; 6] =
    ["put x 9 @R4", "settle", "resize 3", "settle", "get x", "settle"];

/// Strings with a special meaning for at least one reader.
const SPECIAL: [&str; 24] = [
    ";",
    "#",
    "\"",
    "'",
    "\\",
    "\n",
    "a\r\nb",
    "end",
    "-->",
    "->>",
    "%%",
    "%%{init: {}}%%",
    "style:#1;",
    "classDef:x#;",
    "<b>&amp;</b>",
    "]]>",
    "{\"R0\":1}",
    "R0 {\"R0\":1}",
    "ключ",
    "漢字",
    "a\u{2028}b\u{0}c\u{fffe}",
    "wrap:$$x$$",
    "a,b",
    "👩‍👩‍👧 e\u{301}",
];

/// Returns a run for each special string. The string is the key and the value of commands in a
/// cycle and in a batch.
pub fn special() -> Vec<View> {
    SPECIAL.iter().map(|word| special_run(word)).collect()
}

fn special_run(word: &str) -> View {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    run(&mut cluster, &["pause"]);
    let proposals = [
        vec![Operation::put(word, word)],
        vec![Operation::put(word, &word.repeat(200)), Operation::get(word)],
        vec![Operation::Put(word.into(), [0xff, 0xfe][..].into())],
        vec![Operation::delete(word)],
    ];
    for (at, operations) in ReplicaId::all(5).zip(proposals) {
        cluster.propose(at, operations).expect("the replica is up");
    }
    run(&mut cluster, &["step all", "run", "settle"]);
    cluster.view().clone()
}

/// Returns a run with lost, dropped, duplicated and delayed messages, and with replicas that crash
/// and restart.
pub fn lossy() -> View {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    run(&mut cluster, &["put x 0", "settle", "dup 30", "burst 10 conflict=60", "settle"]);
    // A message that its sender drops. Links of the simulator never do this.
    run(&mut cluster, &["pause", "put x 1 @R2"]);
    let dropped: Vec<_> = cluster.in_flight().iter().map(|flight| flight.envelope.id).collect();
    dropped.iter().take(2).for_each(|id| cluster.lose(*id));
    run(&mut cluster, &["run", "loss 20", "burst 20 conflict=50", "sleep 5s", "crash R3"]);
    run(
        &mut cluster,
        &["put x 5 @R0", "put x 6 @R4", "sleep 5s", "restart R3", "put y 2 @R3", "pause"],
    );
    run(&mut cluster, &["put y 3 @R1", "put y 4 @R4"]);
    cluster.view().clone()
}

/// Returns a run whose log has dropped most of its steps.
pub fn truncated() -> View {
    let config = ClusterConfig::new(5);
    let mut cluster = SimulatedCluster::new(config.clone());
    cluster.record_events();
    run(&mut cluster, &["burst 30 conflict=50", "settle", "loss 10", "burst 10", "sleep 4s"]);
    run(&mut cluster, &["pause", "put x 1", "put x 2 @R3"]);
    let mut view = View::with_capacity(config, 60, 100);
    for event in cluster.take_events() {
        view.apply(event);
    }
    view
}

/// Returns a run that is too long for some formats.
pub fn long() -> View {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    run(&mut cluster, &["burst 600 conflict=20", "settle", "put x 1"]);
    cluster.view().clone()
}

/// Returns a run in which each write adds a key. If it truncates its log, a replica also restarts often.
pub fn growing(writes: usize, truncates: bool) -> View {
    let mut config = ClusterConfig::new(3);
    if truncates {
        (config.options.retention.retain, config.options.retention.gossip_every) = (0, 4);
    }
    let mut cluster = SimulatedCluster::new(config);
    for write in 0..writes {
        run(&mut cluster, &[&format!("put k{write} 1 @R{}", write % 3), "settle"]);
        if truncates && write % 10 == 9 {
            run(&mut cluster, &["crash R2", "restart R2", "settle"]);
        }
    }
    assert_eq!(cluster.view().replicas[0].instances_truncated() > 0, truncates);
    cluster.view().clone()
}
