//! A cluster of an earlier release is upgraded one replica at a time, while clients write and read.

#![expect(clippy::disallowed_methods, reason = "lets clients work for real times")]

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use epaxos_core::check::linearization::{OrderVerdict, verdict};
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
fn a_rolling_upgrade_keeps_the_history_linearizable() {
    assert!(std::env::var_os("EARLIER").is_some(), "EARLIER must name the program");
    for replicas in [3, 5] {
        upgrade(replicas);
    }
}

/// Returns whether the earlier program has all present features.
fn has_all_features() -> bool {
    let version = Command::new(std::env::var_os("EARLIER").unwrap()).arg("--version").output();
    let version = String::from_utf8(version.unwrap().stdout).unwrap();
    ["51a4c922", "150a180c", "db6a8805"].iter().any(|release| version.contains(release))
}

fn upgrade(replicas: usize) {
    let mut cluster = ProcessCluster::stopped(replicas);
    let (data, earlier) = (cluster.data(), ["sh", "-c", "shift; exec \"$EARLIER\" \"$@\"", "sh"]);
    // Logs are truncated all the time, and a restarted replica may need a snapshot.
    let options = ["--gossip-every", "50", "--retain", "20", "--max-lag", "500"];
    let arguments = [&["--data", data.to_str().unwrap()], &options[..]].concat();
    let arguments: Vec<_> = arguments.iter().map(AsRef::as_ref).collect();
    for id in 0..replicas {
        cluster.processes[id] =
            Some(Process::start_with(&earlier, id, &cluster.config, &arguments));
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
    for id in 0..replicas {
        std::thread::sleep(STAGE);
        stages.push(start.elapsed());
        if id == 1 {
            cluster.kill(id);
        } else {
            cluster.stop(id);
        }
        cluster.processes[id] = Some(Process::durable_with(id, &cluster.config, &data, &options));
    }
    std::thread::sleep(STAGE);
    stages.push(start.elapsed());
    stopped.store(true, Ordering::Relaxed);
    let mut history = History::new();
    for (key, calls) in clients.into_iter().flat_map(|client| runtime.block_on(client).unwrap()) {
        history.entry(key).or_default().extend(calls);
    }
    (0..replicas).for_each(|id| drop(cluster.answer(id, &["get", "key-0"])));
    let log = cluster.processes[0].as_ref().unwrap().stderr();
    assert_eq!(log.contains("R1 runs an earlier release"), !has_all_features(), "{log}");
    assert!(!log.contains("rejects"), "{log}");
    cluster.kill_all();
    assert!(cluster.verify().1);

    let answers = || history.values().flatten().filter_map(|call| call.answer.as_ref());
    for (upgraded, stage) in stages.windows(2).enumerate() {
        let is_within = |time| (stage[0]..stage[1]).contains(&Duration::from_nanos(time));
        let answered = answers().filter(|(time, _)| is_within(*time)).count();
        println!("{upgraded} of {replicas} upgraded: {answered} answers");
        assert!(answered > 20);
    }
    for (key, calls) in &history {
        assert_eq!(verdict(calls), OrderVerdict::Holds, "the history of key-{key}");
    }
}
