//! Replaces a replica of three, grows the cluster to five, shrinks it and takes a backup, while clients of the
//! continuing members put. Prints their longest wait in each step. The replicas are processes with data folders.
//!
//! `cargo bench --bench members -- [--named] [KEYS [PROGRAM]]`
//!
//! With `--named`, a named client fills the store, so that each key also has a record of its write.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{self, Child, Stdio};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, ensure};
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::client::Connection;
use epaxos_server::net::formats::limits::BATCH_MAX;
use serde_json::json;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The number of clients. Each has one put in flight.
const CLIENTS: u64 = 12;

/// How long the clients work before and after a change.
const MARGIN: Duration = Duration::from_secs(1);

fn main() -> anyhow::Result<()> {
    let mut words = std::env::args().skip(1).filter(|word| !word.starts_with('-'));
    let keys: u32 =
        words.next().map_or(Ok(1_000_000), |it| it.parse()).context("the number of keys")?;
    let program = words.next().unwrap_or(env!("CARGO_BIN_EXE_epaxos-tui").to_owned());
    let mut cluster = Cluster::new(fs::canonicalize(&program).context(program)?, keys.max(1))?;
    (0..3).try_for_each(|id| cluster.start(id, "--replicas 3"))?;
    cluster.fill(std::env::args().any(|word| word == "--named"))?;
    println!("| change | keys | duration | puts meanwhile | longest wait |");
    println!("|---|---:|---:|---:|---:|");
    // The first row also measures the start of the cluster.
    cluster.measure("warm-up", "members", 3)?;
    cluster.measure("none", "members", 3)?;
    cluster.replicas.pop();
    fs::remove_dir_all(cluster.folder.path().join("data/replica-2"))?;
    cluster.start(2, "--replicas 3 --join")?;
    cluster.measure("replace", "members replace R2", 2)?;
    (3..5).try_for_each(|id| cluster.start(id, "--join"))?;
    cluster.measure("3 to 5", "members apply config.json", 3)?;
    cluster.measure("5 to 3", "members apply config.json --replicas 3", 3)?;
    cluster.measure("backup", "backup store.backup --config config.json", 3)
}

struct Replica(Child);

impl Drop for Replica {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).ok();
    }
}

struct Cluster {
    replicas: Vec<Replica>,
    connections: Vec<Connection>,
    program: PathBuf,
    keys: u32,
    folder: TempDir,
    runtime: Runtime,
}

impl Cluster {
    fn new(program: PathBuf, keys: u32) -> anyhow::Result<Self> {
        let (folder, runtime) = (TempDir::new()?, Runtime::new()?);
        let (mut listed, mut connections) = (Vec::new(), Vec::new());
        for listener in [(); 5].map(|()| TcpListener::bind("127.0.0.1:0")) {
            let (address, _runtime) = (listener?.local_addr()?, runtime.enter());
            listed.push(json!({"Host": address.ip(), "Port": address.port()}));
            connections.push(Connection::new(&address.to_string(), None).context("an endpoint")?);
        }
        fs::write(folder.path().join("config.json"), json!({"Replicas": listed}).to_string())?;
        Ok(Self { replicas: Vec::new(), connections, program, keys, folder, runtime })
    }

    fn command(&self, line: &str) -> process::Command {
        let mut command = process::Command::new(&self.program);
        command.current_dir(self.folder.path()).args(line.split(' ')).stdout(Stdio::null());
        command
    }

    fn run(&self, line: &str) -> anyhow::Result<()> {
        let output = self.command(line).output()?;
        ensure!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    fn start(&mut self, id: usize, options: &str) -> anyhow::Result<()> {
        let line = format!("replica --id {id} --config config.json --data data {options}");
        self.replicas.push(Replica(self.command(&line).stderr(Stdio::null()).spawn()?));
        Ok(())
    }

    /// Waits until the first members have executed all earlier puts.
    fn settle(&self, members: usize) -> anyhow::Result<()> {
        (0..members)
            .try_for_each(|id| self.run(&format!("propose --at {id} --timeout 5m list --limit 1")))
    }

    fn fill(&self, is_named: bool) -> anyhow::Result<()> {
        self.settle(3)?;
        let put = |key: u32| match put(key) {
            command if is_named => {
                Command { request: RequestId::named("filler", key.into()), ..command }
            }
            command => command,
        };
        for first in (0..self.keys).step_by(BATCH_MAX) {
            let batch: Vec<_> = (first..self.keys).take(BATCH_MAX).map(put).collect();
            self.runtime.block_on(self.connections[0].propose_batch(&batch))?;
        }
        Ok(())
    }

    /// Runs a command while the first members have clients, and prints a row. A failed put is an error.
    fn measure(&self, name: &str, line: &str, members: usize) -> anyhow::Result<()> {
        self.settle(members)?;
        let end = CancellationToken::new();
        let clients = (0..CLIENTS).zip(self.connections[..members].iter().cycle());
        let clients = clients.map(|(seed, at)| put_until(at.clone(), seed, self.keys, end.clone()));
        let clients: Vec<_> = clients.map(|client| self.runtime.spawn(client)).collect();
        sleep(MARGIN);
        let start = Instant::now();
        self.run(line)?;
        let duration = start.elapsed();
        sleep(MARGIN);
        end.cancel();
        let (mut puts, mut longest) = (0, Duration::ZERO);
        for client in clients {
            let (count, wait) = self.runtime.block_on(client)??;
            (puts, longest) = (puts + count, longest.max(wait));
        }
        println!("| {name} | {} | {duration:.2?} | {puts} | {longest:.1?} |", self.keys);
        Ok(())
    }
}

/// Puts one random key after another. Returns the number of puts, and the time of the longest.
async fn put_until(
    at: Connection,
    seed: u64,
    keys: u32,
    end: CancellationToken,
) -> anyhow::Result<(u64, Duration)> {
    let (mut rng, mut puts, mut longest) = (fastrand::Rng::with_seed(seed), 0, Duration::ZERO);
    while !end.is_cancelled() {
        let start = Instant::now();
        at.propose(&put(rng.u32(..keys))).await?;
        (puts, longest) = (puts + 1, longest.max(start.elapsed()));
    }
    Ok((puts, longest))
}

/// The replica numbers such a command itself.
fn put(key: u32) -> Command {
    let operation = Operation::put(&format!("key/{key:09}"), "0123456789abcdef");
    Command { request: RequestId::anonymous(ReplicaId(0), 0), operation }
}
