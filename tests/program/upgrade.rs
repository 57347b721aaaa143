//! A cluster of an earlier release is upgraded one replica at a time and rolled back, while clients write and read.

#![expect(clippy::disallowed_methods, reason = "lets clients work for real times")]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use epaxos_analysis::check::linearization::{OrderVerdict, verdict};
use tokio::runtime::Runtime;
use tonic::transport::Endpoint;

use crate::durability::{CLIENTS, History, TestClient};
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;

/// How long the clients work with each mixture of releases.
const STAGE: Duration = Duration::from_secs(5);

/// `EARLIER=PROGRAM cargo test --test program -- --ignored --nocapture upgrade`
#[test]
#[ignore = "needs the program of an earlier release"]
fn a_rolling_upgrade_and_its_rollback_keep_the_history_linearizable() {
    assert!(std::env::var_os("EARLIER").is_some(), "EARLIER must name the program");
    for replicas in [3, 5] {
        upgrade(replicas);
    }
}

fn upgrade(replicas: usize) {
    let mut cluster = ProcessCluster::stopped(replicas);
    let (data, earlier) = (cluster.data(), ["sh", "-c", "shift; exec \"$EARLIER\" \"$@\"", "sh"]);
    // Logs are truncated all the time, and a restarted replica may need a snapshot.
    let options = ["--gossip-every", "50", "--retain", "20", "--max-lag", "500"];
    let arguments = [&["--data", data.to_str().unwrap()], &options[..]].concat();
    let arguments: Vec<_> = arguments.iter().map(AsRef::as_ref).collect();
    let config = cluster.config.clone();
    let start_earlier = |id| Process::start_with(&earlier, id, &config, &arguments);
    for id in 0..replicas {
        cluster.processes[id] = Some(start_earlier(id));
    }
    let runtime = Runtime::new().unwrap();
    let _runtime = runtime.enter();
    let (start, stopped) = (Instant::now(), Arc::new(AtomicBool::new(false)));
    let (endpoints, next_value) = (cluster.ports.endpoints(), Arc::default());
    let channel = |it: &String| Endpoint::new(format!("http://{it}")).unwrap().connect_lazy();
    let clients = (0..CLIENTS).map(|seed| {
        let (channels, rng) =
            (endpoints.iter().map(channel).collect(), fastrand::Rng::with_seed(seed));
        let client = TestClient { channels, rng, start, next_value: Arc::clone(&next_value) };
        runtime.spawn(client.run(stopped.clone()))
    });
    let clients: Vec<_> = clients.collect();

    let mut stages = vec![Duration::ZERO];
    for is_rollback in [false, true] {
        for id in 0..replicas {
            std::thread::sleep(STAGE);
            stages.push(start.elapsed());
            let log = cluster.processes[id].as_ref().unwrap().stderr();
            assert!(!log.contains("rejects") && !log.contains("earlier release"), "{log}");
            if id == 1 {
                cluster.kill(id);
            } else {
                cluster.stop(id);
            }
            cluster.processes[id] = Some(if is_rollback {
                start_earlier(id)
            } else {
                Process::durable_with(id, &config, &data, &options)
            });
        }
    }
    std::thread::sleep(STAGE);
    stages.push(start.elapsed());
    stopped.store(true, Ordering::Relaxed);
    let mut history = History::new();
    for (key, calls) in clients.into_iter().flat_map(|client| runtime.block_on(client).unwrap()) {
        history.entry(key).or_default().extend(calls);
    }
    (0..replicas).for_each(|id| drop(cluster.answer(id, &["get", "key-0"])));
    cluster.kill_all();
    assert!(cluster.verify().1);
    check(&history, &stages);
}

/// Checks that clients got answers between any two restarts, and that the history is linearizable.
fn check(history: &History, stages: &[Duration]) {
    let answers = || history.values().flatten().filter_map(|call| call.answer.as_ref());
    for (restarts, stage) in stages.windows(2).enumerate() {
        let is_within = |time| (stage[0]..stage[1]).contains(&Duration::from_nanos(time));
        let answered = answers().filter(|(time, _)| is_within(*time)).count();
        println!("after {restarts} restarts: {answered} answers");
        assert!(answered > 20);
    }
    for (key, calls) in history {
        assert_eq!(verdict(calls), OrderVerdict::Holds, "the history of key-{key}");
    }
}
