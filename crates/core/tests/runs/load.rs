//! The command `load` in the simulator.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, StepInput};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

use epaxos_testkit::scenario::check;

/// Runs a script on a new cluster. Returns the cluster and the output.
fn run(replicas: usize, script: &str) -> (SimulatedCluster, Vec<String>) {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(replicas));
    let (mut session, mut output) = (Session::default(), Vec::new());
    for (_, command) in Script::parse(script).expect("a script").commands {
        output.extend(session.perform(&mut cluster, &command).expect(script));
    }
    (cluster, output)
}

fn proposals(cluster: &SimulatedCluster) -> Vec<(Time, ReplicaId, Operation)> {
    let proposal = |step: &epaxos_observe::events::cluster_event::Step| match &step.input {
        StepInput::Propose(commands) => {
            Some((step.now, step.replica, commands[0].operation.clone()))
        }
        _ => None,
    };
    cluster.view().log.iter().filter_map(|entry| proposal(&entry.step)).collect()
}

#[test]
#[ignore = "long"]
fn long_a_load_has_its_rate_its_conflicts_and_exponential_gaps() {
    let (cluster, output) = run(5, "load 20/s conflict=30\nsleep 50s\nload off\nsleep 5s\nsettle");
    check(&cluster);
    assert_eq!(output, Vec::<String>::new(), "the answers belong to the load");
    let all = proposals(&cluster);
    assert!((900..1100).contains(&all.len()), "{}", all.len());
    assert!(all.iter().all(|(time, ..)| *time <= Time(50_000_000)));
    let percent = |count: usize| 100 * count / all.len();
    let shared = all.iter().filter(|(.., operation)| operation.key().as_bytes() == b"x").count();
    assert!((25..35).contains(&percent(shared)), "{shared}");
    let reads = all.iter().filter(|(.., operation)| !operation.is_write()).count();
    assert!((15..25).contains(&percent(reads)), "{reads}");
    // Of exponential gaps, 63 % are below the mean, and 5 % above three times the mean.
    let gaps = || all.windows(2).map(|pair| pair[1].0.since(pair[0].0).as_millis());
    assert!((58..68).contains(&percent(gaps().filter(|gap| *gap < 50).count())));
    assert!((3..8).contains(&percent(gaps().filter(|gap| *gap >= 150).count())));
    let mut by_replica = BTreeMap::<_, usize>::new();
    for (_, at, operation) in &all {
        *by_replica.entry(*at).or_default() += 1;
        assert!(operation.to_string().len() <= "put a 99".len(), "{operation}");
    }
    assert!(by_replica.values().all(|count| (15..25).contains(&percent(*count))), "{by_replica:?}");
}

#[test]
fn a_rate_can_be_below_one() {
    let count = proposals(&run(3, "load 0.5/s\nsleep 10m").0).len();
    assert!((250..350).contains(&count), "{count}");
}

#[test]
fn the_seed_selects_the_load() {
    let load = |seed| proposals(&run(3, &format!("seed {seed}\nload 5/s\nsleep 3s")).0);
    assert_eq!(load(1), load(1));
    assert_ne!(load(1), load(2));
}

#[test]
fn only_the_shared_key_causes_slow_paths() {
    for replicas in [3, 5, 9] {
        let slow = |conflict| {
            let script = format!("delay 20ms\nload 30/s conflict={conflict}\nsleep 3s\nsettle");
            run(replicas, &script).0.view().total().slows
        };
        assert!(slow(0) == 0 && slow(100) > 0, "{replicas} replicas");
    }
}

#[test]
fn a_pause_and_a_long_settle_leave_no_commands_to_make_up_for() {
    let (cluster, output) = run(3, "pause\nload 10/s\nsleep 1m\nsettle\nload");
    assert_eq!(output, ["load 10/s: 0 commands proposed; it continues after run"]);
    assert_eq!(proposals(&cluster), []);
    let (cluster, _) = run(3, "delay 1m kind=Commit\nput y 1\nload 10/s\nsettle\nsleep 1s");
    assert!((3..25).contains(&proposals(&cluster).len()), "{:?}", proposals(&cluster));
}

#[test]
fn a_cluster_without_a_majority_collects_few_commands() {
    let script = "crash R1\ncrash R2\nload 20/s\nsleep 1m\nload";
    let (cluster, output) = run(3, script);
    let all = proposals(&cluster);
    assert!(all.len() == 10 && all.iter().all(|(_, at, _)| *at == ReplicaId(0)), "{all:?}");
    assert!(output[0].starts_with("load 20/s: 10 commands proposed, 10 without an answer, 1"));
    assert!(output[0].ends_with(" skipped while no replica could take more"), "{output:?}");

    let (cluster, output) = run(3, &format!("{script}\nrestart R1\nsleep 20s\nsettle\nload"));
    assert!(proposals(&cluster).len() > 200 && !output[1].contains("without"), "{output:?}");
    let (_, output) = run(3, &format!("{script}\ncrash R0\nsleep 1s\nsettle\nload"));
    assert!(output[1].ends_with("10 failed (the last: R0 is down)"), "{output:?}");
}

#[test]
fn an_isolated_replica_does_not_stop_the_load_of_the_others() {
    let (cluster, _) = run(5, "partition R0\nload 20/s\nsleep 20s");
    let (isolated, others): (Vec<_>, Vec<_>) =
        proposals(&cluster).into_iter().partition(|(_, at, _)| *at == ReplicaId(0));
    assert!(isolated.len() == 10 && others.len() > 330, "{} {}", isolated.len(), others.len());
    assert_eq!(others.iter().map(|(_, at, _)| at).collect::<BTreeSet<_>>().len(), 4);
}

#[test]
fn a_breakpoint_stops_the_load() {
    let (cluster, output) = run(3, "break key=x\nload 20/s conflict=20\nsleep 1m");
    let shared = proposals(&cluster).iter().position(|(.., it)| it.key().as_bytes() == b"x");
    assert_eq!(shared, Some(proposals(&cluster).len() - 1), "{output:?}");
    assert!(cluster.view().conditions.paused);
}
