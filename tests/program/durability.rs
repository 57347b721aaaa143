//! Replica processes that store their state: they are killed at any time, and continue from their
//! data folders.

#![expect(clippy::disallowed_methods, reason = "kills processes at real times")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use epaxos_analysis::check::linearization::{Call, OrderVerdict, verdict};
use epaxos_protocol::terms::command::{Operation, Outcome};
use tokio::runtime::Runtime;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};

use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::wait_for;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::{GetRequest, PutRequest};

/// The history of all clients, by key.
pub type History = BTreeMap<usize, Vec<Call>>;

/// A client that repeats a random operation on a random replica until it must stop.
pub struct TestClient {
    pub channels: Vec<Channel>,
    pub rng: fastrand::Rng,
    pub start: Instant,
    /// The number of the next written value. All clients share it, so each value is written once.
    pub next_value: Arc<AtomicU64>,
}

impl TestClient {
    fn now(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_nanos()).expect("the test is short")
    }

    /// Executes an operation, and returns its call.
    pub async fn call(&mut self, key: usize, replica: usize, is_write: bool) -> Call {
        let mut client = KvClient::new(self.channels[replica].clone());
        let (name, asked) = (format!("key-{key}"), self.now());
        let (operation, answer) = if is_write {
            let value = self.next_value.fetch_add(1, Ordering::Relaxed).to_string();
            let operation = Operation::put(&name, &value);
            let request = PutRequest { key: name, value: value.into(), ..PutRequest::default() };
            let answer = tokio::time::timeout(CALL_TIMEOUT, client.put(request)).await;
            (operation, answer.ok().and_then(Result::ok).map(|_| Outcome::Written))
        } else {
            let operation = Operation::get(&name);
            let request = GetRequest { key: name, ..GetRequest::default() };
            let answer = tokio::time::timeout(CALL_TIMEOUT, client.get(request)).await;
            let answer = answer.ok().and_then(|answer| match answer {
                Ok(answer) => Some(Outcome::Found(answer.into_inner().value.into())),
                Err(status) if status.code() == Code::NotFound => Some(Outcome::NotFound),
                Err(_) => None,
            });
            (operation, answer)
        };
        let answer = answer.map(|outcome| (self.now(), outcome));
        let hint = usize::try_from(asked).expect("64 bits");
        Call { operation, asked, answer, hint }
    }

    /// Writes `key-0` at a replica until a write succeeds.
    async fn write_until_answered(&mut self, replica: usize) -> Vec<Call> {
        let mut calls = Vec::new();
        while calls.last().is_none_or(|call: &Call| call.answer.is_none()) {
            calls.push(self.call(0, replica, true).await);
        }
        calls
    }

    pub async fn run(mut self, stopped: Arc<AtomicBool>) -> History {
        let mut history = History::new();
        while !stopped.load(Ordering::Relaxed) {
            let (key, replica) = (self.rng.usize(0..KEYS), self.rng.usize(0..self.channels.len()));
            let is_write = self.rng.bool();
            let call = self.call(key, replica, is_write).await;
            if call.answer.is_none() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            history.entry(key).or_default().push(call);
        }
        history
    }
}

/// The number of keys that the clients use.
pub const KEYS: usize = 8;

/// How long a client waits for an answer.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// The number of clients.
pub const CLIENTS: u64 = 6;

/// The kills of a run.
#[derive(Debug)]
struct Kills {
    /// Kills of one replica, by the number of replicas that were already down.
    single: Vec<u32>,
    /// How often all replicas were killed at once.
    outages: u32,
    /// The longest time from the return of a majority to an answered write.
    longest_wait: Duration,
}

/// Kills and restarts random replicas until `end`, and sometimes all at once. `write` returns after
/// the given replica has answered a write.
fn kill_until(
    cluster: &mut ProcessCluster,
    end: Instant,
    rng: &mut fastrand::Rng,
    mut write: impl FnMut(usize),
) -> Kills {
    let replicas = cluster.processes.len();
    let majority = replicas / 2 + 1;
    let single = vec![0; replicas - majority];
    let mut kills = Kills { single, outages: 0, longest_wait: Duration::ZERO };
    let mut next_outage = Instant::now() + OUTAGE_EVERY;
    while Instant::now() < end {
        std::thread::sleep(Duration::from_millis(rng.u64(20..400)));
        if Instant::now() > next_outage {
            next_outage += OUTAGE_EVERY;
            kills.outages += 1;
            cluster.kill_all();
            (0..majority).for_each(|id| cluster.start_replica(id));
            let returned = Instant::now();
            write(rng.usize(0..majority));
            kills.longest_wait = kills.longest_wait.max(returned.elapsed());
        }
        let id = rng.usize(0..replicas);
        let down = (0..replicas).filter(|id| !cluster.is_up(*id)).count();
        if !cluster.is_up(id) {
            cluster.start_replica(id);
        } else if let Some(count) = kills.single.get_mut(down) {
            cluster.kill(id);
            *count += 1;
        }
    }
    kills
}

/// How often [`kill_until`] kills all replicas at once.
const OUTAGE_EVERY: Duration = Duration::from_secs(15);

/// Kills and restarts random replicas while clients write and read. Then checks the stored files and the
/// history of the clients.
fn kill_at_random(replicas: usize, duration: Duration, seed: u64) {
    let mut cluster = ProcessCluster::start(replicas);
    let runtime = Runtime::new().expect("a runtime");
    let endpoints = cluster.ports.endpoints();
    let channel = |it: &String| {
        Endpoint::new(format!("http://{it}")).expect("a valid address").connect_lazy()
    };
    let (start, stopped, next_value) = (Instant::now(), Arc::default(), Arc::default());
    let client = |number| {
        let rng = fastrand::Rng::with_seed(seed ^ number << 32);
        TestClient {
            channels: endpoints.iter().map(channel).collect(),
            rng,
            start,
            next_value: Arc::clone(&next_value),
        }
    };
    let clients: Vec<_> = {
        let _runtime = runtime.enter();
        (1..=CLIENTS).map(|it| runtime.spawn(client(it).run(Arc::clone(&stopped)))).collect()
    };

    let mut reader = {
        let _runtime = runtime.enter();
        client(0)
    };
    let mut history = History::new();
    println!("seed {seed}");
    let mut rng = fastrand::Rng::with_seed(seed);
    let kills = kill_until(&mut cluster, start + duration, &mut rng, |replica| {
        let calls = runtime.block_on(reader.write_until_answered(replica));
        history.entry(0).or_default().extend(calls);
    });
    cluster.kill_all();
    stopped.store(true, Ordering::Relaxed);
    for client in clients {
        for (key, calls) in runtime.block_on(client).expect("a client does not panic") {
            history.entry(key).or_default().extend(calls);
        }
    }
    let (summary, valid) = cluster.verify();
    assert!(valid, "{summary}");
    assert_eq!(summary.matches(", valid, ").count(), replicas, "{summary}");

    (0..replicas).for_each(|id| cluster.start_replica(id));
    for (key, replica) in (0..KEYS).flat_map(|key| (0..replicas).map(move |id| (key, id))) {
        let read = wait_for("a read after the restart", || {
            let call = runtime.block_on(reader.call(key, replica, false));
            call.answer.is_some().then_some(call)
        });
        history.entry(key).or_default().push(read);
    }
    let answered = history.values().flatten().filter(|call| call.answer.is_some()).count();
    println!("{kills:?}, {answered} answers");
    assert!(answered > 100, "the cluster answered only {answered} calls");
    for (key, calls) in &history {
        assert_eq!(verdict(calls), OrderVerdict::Holds, "the history of key-{key}, seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn long_killed_replicas_lose_nothing_that_they_have_answered() {
    kill_at_random(3, Duration::from_secs(8), 1);
}

/// `SECONDS=600 cargo test --test program -- --ignored --nocapture kills_of_five_replicas`
#[test]
#[ignore = "takes minutes"]
fn kills_of_five_replicas_lose_nothing() {
    let seconds = std::env::var("SECONDS").map_or(60, |text| text.parse().expect("a number"));
    kill_at_random(5, Duration::from_secs(seconds), fastrand::u64(..));
}

/// The others truncate commands that R2 has missed. R2 also continues from its file afterwards.
#[test]
#[ignore = "long"]
fn long_a_replica_that_missed_too_many_commands_installs_a_snapshot() {
    let options = &["--max-lag", "100", "--retain", "10", "--gossip-every", "10"];
    let mut cluster = ProcessCluster::start_with(3, options);
    let runtime = Runtime::new().expect("a runtime");
    let endpoints = cluster.ports.endpoints();
    let client = |id: usize| {
        let endpoint = Endpoint::new(format!("http://{}", endpoints[id])).expect("an address");
        let _runtime = runtime.enter();
        KvClient::new(endpoint.connect_lazy())
    };
    let put = |mut client: KvClient<Channel>, key: &str| {
        let put = PutRequest { key: key.to_owned(), value: b"1".into(), ..PutRequest::default() };
        runtime.block_on(client.put(put)).expect("a majority is up");
    };
    put(client(2), "first");
    cluster.kill(2);
    let leader = client(0);
    (0..500).for_each(|number| put(leader.clone(), &format!("key-{number}")));
    cluster.start_replica(2);

    let mut reasons = BTreeSet::new();
    let mut read = |key: &str| {
        wait_for("a read from R2", || {
            let get = GetRequest { key: key.to_owned(), ..GetRequest::default() };
            let answer = runtime.block_on(client(2).get(get));
            answer.map_err(|status| reasons.insert(status.message().to_owned())).ok()
        });
    };
    ["first", "key-0", "key-499"].into_iter().for_each(&mut read);
    cluster.kill(2);
    cluster.start_replica(2);
    read("key-250");
    assert!(reasons.iter().any(|it| it.contains("and fetches a snapshot")), "{reasons:?}");
    put(client(2), "last");
    cluster.kill_all();
    let (summary, valid) = cluster.verify();
    assert!(valid && summary.matches(", valid, ").count() == 3, "{summary}");
}

/// A limit of the file size has the same effect as a full disk.
#[test]
fn a_replica_that_cannot_store_its_state_stops_and_loses_nothing() {
    let mut cluster = ProcessCluster::start(3);
    cluster.kill(0);
    let limited = ["sh", "-c", "trap '' XFSZ; ulimit -f 1000; exec \"$@\"", "sh"];
    let data = cluster.data();
    let arguments = ["--data".as_ref(), data.as_os_str()];
    let mut replica = Process::start_with(&limited, 0, &cluster.config, &arguments);
    replica.wait_for_line(" listens at ");

    let runtime = Runtime::new().expect("a runtime");
    let endpoints = cluster.ports.endpoints();
    let client = |id: usize| {
        let endpoint = format!("http://{}", endpoints[id]);
        runtime.block_on(KvClient::connect(endpoint)).expect("the replica listens")
    };
    let mut first = client(0);
    let mut answered = Vec::new();
    for number in 0..1000 {
        let (key, value) = (format!("key-{number}"), vec![b'x'; 20_000]);
        let put = PutRequest { key: key.clone(), value, ..PutRequest::default() };
        match runtime.block_on(first.put(put)) {
            Ok(_) => answered.push(key),
            Err(_) => break,
        }
    }
    assert_eq!(replica.wait_for_end().code(), Some(1));
    let stderr = replica.stderr();
    assert!(
        stderr.contains("epaxos-tui: R0 cannot store its state: ")
            && stderr.contains("File too large"),
        "{stderr}"
    );

    assert!(!answered.is_empty() && answered.len() < 1000, "{} writes", answered.len());
    cluster.start_replica(0);
    for id in 0..3 {
        let mut client = client(id);
        for key in &answered {
            wait_for("a read", || {
                let get = GetRequest { key: key.clone(), ..GetRequest::default() };
                runtime.block_on(client.get(get)).ok()
            });
        }
    }
}

#[test]
fn a_folder_belongs_to_one_replica_and_one_process() {
    let mut cluster = ProcessCluster::start(3);
    let file = |id: usize| cluster.data().join(format!("replica-{id}"));
    let (first, second) = (file(0), file(1));
    let data = cluster.data();
    let arguments = ["--data".as_ref(), data.as_os_str()];
    let elsewhere = Ports::reserve(3);
    let elsewhere = config(cluster.folder.path(), "elsewhere.json", &elsewhere.endpoints());
    let mut second_process = Process::start_with(&[], 0, &elsewhere, &arguments);
    assert_eq!(second_process.wait_for_end().code(), Some(1));
    let reason = "another process uses this directory";
    assert!(second_process.stderr().contains(reason), "{}", second_process.stderr());

    cluster.kill_all();
    fs::remove_dir_all(&second).expect("the folder exists");
    fs::rename(&first, &second).expect("the folder exists");
    let mut other = Process::start_with(&[], 1, &cluster.config, &arguments);
    assert_eq!(other.wait_for_end().code(), Some(1));
    let reason = "the data belongs to R0 of 3 replicas, not to R1 of 3 replicas";
    assert!(other.stderr().contains(reason), "{}", other.stderr());

    fs::write(second.join("journal-0"), "not a journal").expect("the file is writable");
    let mut other = Process::start_with(&[], 1, &cluster.config, &arguments);
    assert_eq!(other.wait_for_end().code(), Some(1));
    assert!(other.stderr().contains("replica-1: "), "{}", other.stderr());
    let (summary, valid) = cluster.verify();
    assert!(!valid && summary.contains("R2 of 3 replicas, valid"), "{summary}");
}
