//! A replica asks for a decision that has blocked its execution for long.

use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::metrics::series::Stage;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;

use epaxos_testkit::scenario::check;

fn run(asks: bool, script: &str) -> SimulatedCluster {
    let mut config = ClusterConfig::new(5);
    config.options.ask_after.take_if(|_| !asks);
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    for (_, command) in Script::parse(script).expect("a script").commands {
        session.perform(&mut cluster, &command).expect(script);
    }
    check(&cluster);
    cluster
}

fn sent(cluster: &SimulatedCluster, kind: MessageKind) -> u64 {
    cluster.view().series.total().sent(kind)
}

fn executed_at_r4(cluster: &SimulatedCluster) -> u64 {
    cluster.view().replica(ReplicaId(4)).executed_total()
}

/// R4 misses the Commit of R0.0, and then commits R1.0, which depends on it.
const BLOCKED: &str = "loss 100 R0 R4\nput x 1\nsleep 1ms\nput x 2 @R1\nsleep 1ms";

#[test]
fn the_first_step_after_a_retransmission_delay_asks() {
    let blocked = "hold kind=Commit to=R4\nput x 1\nsleep 1ms\ndrop kind=Commit\nrelease\nput x 2 @R1\nsleep 1ms";
    let early = run(true, &format!("{blocked}\nsleep 290ms\nput y 1 @R2\nsleep 1s"));
    assert_eq!((sent(&early, MessageKind::Fetch), executed_at_r4(&early)), (0, 1));

    let late = format!("{blocked}\nsleep 300ms\nput y 1 @R2\nsleep 1ms");
    let asking = run(true, &late);
    assert_eq!((sent(&asking, MessageKind::Fetch), executed_at_r4(&asking)), (1, 3));
    assert_eq!(sent(&asking, MessageKind::Recover), 0);
    assert_eq!(executed_at_r4(&run(false, &late)), 1);
}

#[test]
fn the_second_request_goes_to_another_peer() {
    let steps = "sleep 310ms\nput y 1 @R2\nsleep 1ms";
    assert_eq!(executed_at_r4(&run(true, &format!("{BLOCKED}\n{steps}"))), 1);
    let twice = run(true, &format!("{BLOCKED}\n{steps}\n{steps}"));
    assert_eq!((sent(&twice, MessageKind::Fetch), executed_at_r4(&twice)), (2, 4));
}

#[test]
fn a_rule_that_holds_commits_also_holds_the_fetched_ones() {
    let script = "hold kind=Commit to=R4 instance=R0.0\nput x 1\nsleep 1ms\nput x 2 @R1\nsleep 310ms\n\
                  put y 1 @R2\nsleep 1s";
    let cluster = run(true, script);
    assert_eq!((sent(&cluster, MessageKind::Fetch), executed_at_r4(&cluster)), (1, 1));
}

fn loaded(asks: bool, seed: u64, loss: u32, seconds: u32) -> SimulatedCluster {
    let faults = format!("seed {seed}\ndelay 20ms..60ms\nloss {loss}");
    run(asks, &format!("{faults}\nload 20/s conflict=50\nsleep {seconds}s"))
}

#[test]
fn without_loss_no_replica_asks() {
    let [asking, silent] = [true, false].map(|asks| loaded(asks, 1, 0, 5));
    assert_eq!(asking.view().series.total(), silent.view().series.total());
}

#[test]
#[ignore = "long"]
fn long_a_lost_commit_costs_less_than_a_recovery() {
    for (loss, aim_ms) in [(1, 1_000), (5, 2_500)] {
        let p99_ms = |asks| {
            let cluster = loaded(asks, 0, loss, 60);
            cluster.view().series.total().percentile(99, Stage::Answer).unwrap() / 1000
        };
        let (asking, silent) = (p99_ms(true), p99_ms(false));
        println!("loss {loss} %: p99 {silent} ms without asking, {asking} ms with it");
        assert!(asking <= aim_ms && silent > 3_000, "{asking} ms, {silent} ms");
    }
}
