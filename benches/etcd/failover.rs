//! How long the clients of the surviving replicas wait when one of three fails. All clients write one key,
//! at all three. In etcd the leader fails, since nobody would notice another member.

use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::Context;
use epaxos_protocol::terms::command::{Command as Request, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::Connection;
use futures::future::join_all;
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::transport::Channel;

use super::{Etcd, put};

const ROUNDS: usize = 5;

/// The clients at each replica.
const CLIENTS: usize = 4;

/// A client of etcd repeats its request after this time. etcd loses requests with its leader, and would
/// say so only after 7 s. The clients of the replicas need no repetition.
const ETCD_PATIENCE: Duration = Duration::from_millis(100);

pub fn compare() -> anyhow::Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    println!("The longest wait of a client in ms: median and maximum of {ROUNDS} rounds\n");
    println!("| failure | etcd | epaxos-tui |\n|---|---:|---:|");
    for (name, signal) in [
        ("kill -9", Signal::KILL),
        ("freeze", Signal::STOP),
        ("SIGTERM", Signal::TERM),
        ("none", Signal::CONT),
    ] {
        let mut waits = [Vec::new(), Vec::new()];
        for _ in 0..ROUNDS {
            let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
            waits[0].push(runtime.block_on(of_etcd(folder.path(), signal))?.as_millis());
            waits[1].push(runtime.block_on(of_replicas(folder.path(), signal))?.as_millis());
        }
        let [etcd, own] = waits.map(|mut waits| {
            waits.sort_unstable();
            format!("{} ({})", waits[ROUNDS / 2], waits[ROUNDS - 1])
        });
        println!("| {name} | {etcd} | {own} |");
    }
    Ok(())
}

async fn of_etcd(folder: &Path, signal: Signal) -> anyhow::Result<Duration> {
    let etcd = Etcd::start(folder)?;
    let channels =
        etcd.client_urls.iter().map(|url| Ok(Channel::from_shared(url.clone())?.connect_lazy()));
    let channels = channels.collect::<anyhow::Result<Vec<_>>>()?;
    let write = async |at: usize| {
        matches!(timeout(ETCD_PATIENCE, put(channels[at].clone(), 0)).await, Ok(Ok(())))
    };
    wait_until_ready(&write).await?;
    let mut leader = None;
    for (index, url) in etcd.client_urls.iter().enumerate() {
        let mut stream = tokio::net::TcpStream::connect(url.trim_start_matches("http://")).await?;
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await?;
        let mut page = String::new();
        stream.read_to_string(&mut page).await?;
        leader = leader.or(page.contains("\netcd_server_is_leader 1").then_some(index));
    }
    longest_wait(&write, &etcd.members, leader.context("etcd has no leader")?, signal).await
}

async fn of_replicas(folder: &Path, signal: Signal) -> anyhow::Result<Duration> {
    let free = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0"));
    let ports = free.into_iter().map(|port| Ok(port?.local_addr()?.port()));
    let ports = ports.collect::<anyhow::Result<Vec<_>>>()?;
    let listed: Vec<_> =
        ports.iter().map(|port| json!({"Host": "127.0.0.1", "Port": port})).collect();
    std::fs::write(folder.join("config.json"), json!({"Replicas": listed}).to_string())?;
    let mut replicas = Replicas(Vec::new());
    for id in ["0", "1", "2"] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
        command.current_dir(folder).args([
            "replica",
            "--id",
            id,
            "--config=config.json",
            "--data=data",
        ]);
        replicas.0.push(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?);
    }
    let connections = ports.iter().map(|port| Connection::new(&format!("127.0.0.1:{port}"), None));
    let connections = connections.collect::<Option<Vec<_>>>().context("an address is invalid")?;
    let request = Request {
        request: RequestId::anonymous(ReplicaId(0), 0),
        operation: Operation::put("x", "1"),
    };
    let write = async |at: usize| connections[at].propose(&request).await.is_ok();
    wait_until_ready(&write).await?;
    longest_wait(&write, &replicas.0, 0, signal).await
}

async fn wait_until_ready(write: &impl AsyncFn(usize) -> bool) -> anyhow::Result<()> {
    let all = join_all((0..3).map(|at| keep_trying(write, at)));
    timeout(Duration::from_secs(30), all).await.map(drop).context("the cluster accepts no writes")
}

async fn keep_trying(write: &impl AsyncFn(usize) -> bool, at: usize) {
    while !write(at).await {
        sleep(Duration::from_millis(5)).await;
    }
}

/// Sends a signal to one process under load. Returns the longest write at the others from then on.
async fn longest_wait(
    write: &impl AsyncFn(usize) -> bool,
    processes: &[Child],
    victim: usize,
    signal: Signal,
) -> anyhow::Result<Duration> {
    let failure = Instant::now() + Duration::from_secs(1);
    let client = async |at| {
        let mut longest = Duration::ZERO;
        while failure.elapsed() < Duration::from_secs(2) {
            let begin = Instant::now();
            keep_trying(write, at).await;
            longest = longest.max(begin.max(failure).elapsed());
        }
        longest
    };
    let clients = |at| join_all((0..CLIENTS).map(move |_| client(at)));
    let failing = async {
        // Its clients have open requests at that moment.
        let mut load = std::pin::pin!(clients(victim));
        timeout_at(failure, &mut load).await.ok();
        kill_process(Pid::from_child(&processes[victim]), signal)
    };
    let others = join_all((0..3).filter(|at| *at != victim).map(clients));
    let (sent, waits) = tokio::join!(failing, timeout(Duration::from_mins(1), others));
    sent?;
    Ok(waits
        .context("the cluster does not continue")?
        .into_iter()
        .flatten()
        .max()
        .unwrap_or_default())
}

/// Dropping this kills the processes.
struct Replicas(Vec<Child>);

impl Drop for Replicas {
    fn drop(&mut self) {
        for replica in &mut self.0 {
            replica.kill().and_then(|()| replica.wait()).ok();
        }
    }
}
