//! Compare-and-swap, transactions and lists at replica processes that are killed and restarted.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use tokio::runtime::Runtime;
use tokio::time::{sleep, timeout};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};

use crate::deployment::{get, metrics_address};
use crate::released::released;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::Process;
use epaxos_testkit::waiting::{TIMEOUT, wait_for};
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::operation::Kind;
use epaxos_testkit::wire::{self, CompareAndSwapRequest, ListRequest, ListResponse};

/// A named client of all replicas.
struct Client {
    replicas: Vec<KvClient<Channel>>,
    name: String,
    number: u64,
    rng: fastrand::Rng,
}

impl Client {
    fn new(addresses: &[String], seed: u64) -> Self {
        let connect =
            |it| KvClient::new(Endpoint::new(format!("http://{it}")).unwrap().connect_lazy());
        let (name, rng) = (format!("client-{seed}"), fastrand::Rng::with_seed(seed));
        Self { replicas: addresses.iter().map(connect).collect(), name, number: 0, rng }
    }

    /// Repeats a call at random replicas until one answers or refuses it.
    async fn call<T, F: Future<Output = Result<Response<T>, Status>>>(
        &mut self,
        attempt: impl Fn(KvClient<Channel>) -> F,
    ) -> Result<T, Status> {
        let is_final = |code| matches!(code, Code::FailedPrecondition | Code::InvalidArgument);
        let repeat = async {
            loop {
                let replica = self.replicas[self.rng.usize(..self.replicas.len())].clone();
                match timeout(Duration::from_secs(2), attempt(replica)).await {
                    Ok(Ok(answer)) => return Ok(answer.into_inner()),
                    Ok(Err(status)) if is_final(status.code()) => return Err(status),
                    _ => sleep(Duration::from_millis(2)).await,
                }
            }
        };
        timeout(TIMEOUT, repeat).await.expect("a replica answers")
    }

    /// Swaps under the present number.
    async fn swap(
        &mut self,
        key: &str,
        expected: Option<u64>,
        new: Option<u64>,
    ) -> Result<bool, Status> {
        let request = CompareAndSwapRequest {
            key: key.into(),
            expected: expected.map(bytes),
            value: new.map(bytes),
            identity: self.name.clone(),
            number: Some(self.number),
        };
        let swap = |mut kv: KvClient<Channel>| {
            let request = request.clone();
            async move { kv.compare_and_swap(request).await }
        };
        Ok(self.call(swap).await?.succeeded)
    }

    async fn txn(&mut self, transaction: wire::Transaction) -> Result<wire::TxnResponse, Status> {
        self.number += 1;
        let (identity, number) = (self.name.clone(), Some(self.number));
        let request = wire::TxnRequest { transaction: Some(transaction), identity, number };
        self.call(|mut kv| {
            let request = request.clone();
            async move { kv.txn(request).await }
        })
        .await
    }

    async fn list(
        &mut self,
        prefix: &str,
        after: &str,
        limit: u32,
    ) -> Result<ListResponse, Status> {
        self.call(|mut kv| async move {
            kv.list(ListRequest { prefix: prefix.into(), after: after.into(), limit }).await
        })
        .await
    }

    /// Returns the numbers in the keys with a prefix.
    async fn numbers(&mut self, prefix: &str) -> Vec<u64> {
        let entries = self.list(prefix, "", 0).await.unwrap().entries;
        entries.iter().map(|entry| str::from_utf8(&entry.value).unwrap().parse().unwrap()).collect()
    }
}

fn bytes(number: u64) -> Vec<u8> {
    number.to_string().into()
}

fn put(key: &str, value: Vec<u8>) -> wire::Operation {
    wire::Operation { kind: Some(Kind::Put(wire::Put { key: key.into(), value })) }
}

fn always(success: Vec<wire::Operation>) -> wire::Transaction {
    wire::Transaction { success, ..Default::default() }
}

/// The shared state of clients that work until the test stops them.
#[derive(Default)]
struct Progress {
    successes: AtomicU64,
    is_over: AtomicBool,
    /// Each swap in progress has a share of this lock.
    swaps: tokio::sync::RwLock<()>,
}

/// Kills and restarts each replica while six clients work. Returns the number of their successes.
fn with_kills<F: Future<Output = ()> + Send + 'static>(
    (cluster, runtime): (&mut ProcessCluster, &Runtime),
    work: impl Fn(Client, Arc<Progress>) -> F,
) -> u64 {
    let progress = Arc::new(Progress::default());
    let addresses = cluster.ports.endpoints();
    let start = |seed| runtime.spawn(work(Client::new(&addresses, seed), progress.clone()));
    let clients: Vec<_> = (1..=6).map(start).collect();
    let successes = || progress.successes.load(Ordering::Relaxed);
    let advance = || {
        let goal = successes() + 10;
        let has_failed = || clients.iter().any(tokio::task::JoinHandle::is_finished);
        wait_for("more successes", || (successes() >= goal || has_failed()).then_some(()));
    };
    for id in [0, 1, 2, 0] {
        advance();
        cluster.kill(id);
        advance();
        cluster.start_replica(id);
    }
    cluster.kill_all();
    (0..3).for_each(|id| cluster.start_replica(id));
    advance();
    progress.is_over.store(true, Ordering::Relaxed);
    for client in clients {
        runtime.block_on(client).unwrap();
    }
    successes()
}

#[test]
#[ignore = "long"]
fn long_a_counter_equals_the_number_of_successful_swaps() {
    let (mut cluster, runtime) = (ProcessCluster::start(3), Runtime::new().unwrap());
    let _runtime = runtime.enter();
    let successes = with_kills((&mut cluster, &runtime), |mut client, progress| async move {
        while !progress.is_over.load(Ordering::Relaxed) {
            // Replicas remember the results of 100 writes of a key, so no client may get far ahead.
            if client.number % 8 == 7 {
                drop(progress.swaps.write().await);
            }
            let _in_progress = progress.swaps.read().await;
            let seen = client.numbers("counter").await.pop();
            let next = Some(seen.unwrap_or(0) + 1);
            client.number += 1;
            let succeeded = client.swap("counter", seen, next).await.unwrap();
            progress.successes.fetch_add(succeeded.into(), Ordering::Relaxed);
            assert_eq!(
                client.swap("counter", seen, next).await.unwrap(),
                succeeded,
                "a repetition"
            );
        }
    });
    let mut client = Client::new(&cluster.ports.endpoints(), 0);
    assert_eq!(runtime.block_on(client.numbers("counter")), [successes]);
}

#[test]
#[ignore = "long"]
fn long_transfers_keep_their_sum_in_every_list() {
    let (mut cluster, runtime) = (ProcessCluster::start(3), Runtime::new().unwrap());
    let _runtime = runtime.enter();
    let account = |index: usize| format!("account/{index}");
    let mut client = Client::new(&cluster.ports.endpoints(), 0);
    let accounts = (0..8).map(|index| put(&account(index), bytes(100)));
    runtime.block_on(client.txn(always(accounts.collect()))).unwrap();
    with_kills((&mut cluster, &runtime), |mut client, progress| async move {
        while !progress.is_over.load(Ordering::Relaxed) {
            let balances = client.numbers("account/").await;
            assert_eq!((balances.len(), balances.iter().sum()), (8, 800_u64), "{balances:?}");
            let from = client.rng.usize(..8);
            let (to, amount) =
                ((from + client.rng.usize(1..8)) % 8, client.rng.u64(..=balances[from]));
            let is_unchanged = |index| wire::Condition {
                key: account(index),
                value: Some(bytes(balances[index])),
                differs: false,
            };
            let changes = [(from, balances[from] - amount), (to, balances[to] + amount)];
            let changes = changes.map(|(index, balance)| put(&account(index), bytes(balance)));
            let conditions = [from, to].map(is_unchanged).into();
            let answer =
                client.txn(wire::Transaction { conditions, ..always(changes.into()) }).await;
            progress
                .successes
                .fetch_add(answer.is_ok_and(|it| it.succeeded).into(), Ordering::Relaxed);
        }
    });
    assert_ne!(runtime.block_on(client.numbers("account/")), [100; 8]);
}

#[test]
#[ignore = "long"]
fn long_a_failed_swap_stays_failed_after_a_restart_and_a_checkpoint() {
    let (mut cluster, runtime) = (ProcessCluster::start(3), Runtime::new().unwrap());
    let _runtime = runtime.enter();
    let addresses = cluster.ports.endpoints();
    let [mut ann, mut bob] = [1, 2].map(|seed| Client::new(&addresses[..1], seed));
    let mut repeat = || runtime.block_on(ann.swap("x", Some(1), Some(2))).unwrap();
    assert!(!repeat());
    assert!(runtime.block_on(bob.swap("x", None, Some(1))).unwrap());
    assert!(!repeat());

    cluster.kill_all();
    let options = ["--metrics-listen", "127.0.0.1:0"];
    let first = Process::durable_with(0, &cluster.config, &cluster.data(), &options);
    cluster.start_replica(1);
    assert!(!repeat(), "from the journal");
    for _ in 0..66 {
        runtime.block_on(bob.txn(always(vec![put("filler", vec![7; 1 << 20])]))).unwrap();
    }
    wait_for("a checkpoint", || {
        let (_, page) = get(&metrics_address(&first), "/metrics");
        let line = page.lines().find(|line| line.starts_with("epaxos_journal_bytes"))?;
        (line.rsplit(' ').next()?.parse::<u64>().ok()? < 32 << 20).then_some(())
    });
    drop(first);
    cluster.start_replica(0);
    assert!(!repeat(), "from the checkpoint");
    assert_eq!(runtime.block_on(bob.numbers("x")), [1]);
}

#[test]
#[ignore = "long"]
fn long_a_majority_serves_transactions_and_pages() {
    let (mut cluster, runtime) = (ProcessCluster::start(3), Runtime::new().unwrap());
    cluster.stop(2);
    runtime.block_on(async {
        let mut client = Client::new(&cluster.ports.endpoints(), 0);
        let keys = ["a", "b/1", "b/2", "b/3", "c"];
        client.txn(always(keys.map(|key| put(key, bytes(1))).into())).await.unwrap();
        for (after, count, next) in [("", 2, "b/2"), ("b/2", 1, ""), ("b/1", 2, "")] {
            let page = client.list("b/", after, 2).await.unwrap();
            assert_eq!((page.entries.len(), &*page.next_after), (count, next));
        }
        assert!(client.swap("a", Some(1), None).await.unwrap());
        let get =
            |key: &str| wire::Operation { kind: Some(Kind::Get(wire::Get { key: key.into() })) };
        let conditions = vec![wire::Condition { key: "a".into(), value: None, differs: true }];
        let read =
            wire::Transaction { conditions, success: vec![], failure: vec![get("a"), get("c")] };
        let answer = client.txn(read).await.unwrap();
        let values: Vec<_> = answer.reads.into_iter().map(|read| read.value).collect();
        assert_eq!((answer.succeeded, values), (false, vec![None, Some(bytes(1))]));
        for (parts, why) in
            [(0, "needs a condition"), (129, "limit is 128"), (500_000, "more than 128")]
        {
            let status = client.txn(always(vec![get("a"); parts])).await.unwrap_err();
            assert!(status.message().contains(why), "{status}");
        }
    });
}

#[test]
fn a_majority_with_migrated_folders_serves_transactions() {
    let (mut cluster, runtime) = (ProcessCluster::stopped(3), Runtime::new().unwrap());
    let _runtime = runtime.enter();
    let archive = released().join("e2cf38e/data.tar.gz");
    let unpacked =
        Command::new("tar").arg("-xf").arg(archive).current_dir(&cluster.folder).status();
    assert!(unpacked.unwrap().success());
    (0..2).for_each(|id| cluster.start_replica(id));
    let mut client = Client::new(&cluster.ports.endpoints()[..1], 0);
    assert!(runtime.block_on(client.swap("new", None, Some(1))).unwrap());
    cluster.start_replica(2);
    assert!(cluster.answer(2, &["get", "new"]).contains("\"1\""));
}
