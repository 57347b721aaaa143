//! `members` and `replica --join` with replica processes.

mod kills;
mod mistakes;
mod procedures;
mod refusals;

use std::fs;
use std::time::Duration;

use assert_cmd::assert::Assert;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::client::ClusterClient;
use epaxos_server::live::remote::RemoteCluster;
use epaxos_server::net::client::members::{MemberState, describe};
use predicates::str::contains;
use rustix::process::Signal;
use tokio::runtime::Runtime;

use crate::client::objects;
use crate::deployment::{get, metrics_address};
use crate::released::released;
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config};
use epaxos_testkit::waiting::{TIMEOUT, wait_for};

/// A cluster that begins with three replicas, and has spare ports. A process is known by the index of its port.
struct Changing {
    hosts: ProcessCluster,
    /// Its rules last as long as it is attached.
    monitor: Option<RemoteCluster>,
    runtime: Runtime,
}

impl Changing {
    fn stopped() -> Self {
        let this = Self {
            hosts: ProcessCluster::stopped(7),
            monitor: None,
            runtime: Runtime::new().unwrap(),
        };
        this.configure("config.json", &[0, 1, 2]);
        this.configure("five.json", &[0, 1, 2, 3, 4]);
        this
    }

    /// Starts three replicas that have met, and have the key `x`.
    fn start() -> Self {
        let mut this = Self::stopped();
        (0..3).for_each(|id| this.launch(id, id, "config.json", ""));
        (0..3).for_each(|id| drop(this.hosts.answer(id, &["put", "x", "kept"])));
        this
    }

    fn address(&self, port: usize) -> String {
        self.hosts.ports.endpoints().remove(port)
    }

    fn configure(&self, name: &str, ports: &[usize]) {
        let endpoints: Vec<_> = ports.iter().map(|port| self.address(*port)).collect();
        config(self.hosts.folder.path(), name, &endpoints);
    }

    fn disk(&self, port: usize) -> std::path::PathBuf {
        self.hosts.folder.path().join(format!("disk-{port}"))
    }

    /// Starts a replica with the disk of a port, in the place of the process there.
    fn launch(&mut self, port: usize, id: usize, config: &str, options: &str) {
        self.hosts.kill(port);
        let config = self.hosts.folder.path().join(config);
        let options = format!("--metrics-listen 127.0.0.1:0 {options}");
        let options: Vec<_> = options.split_whitespace().collect();
        self.hosts.processes[port] =
            Some(Process::durable_with(id, &config, &self.disk(port), &options));
    }

    fn lose_disk(&mut self, port: usize) {
        self.hosts.kill(port);
        fs::remove_dir_all(self.disk(port)).unwrap();
    }

    fn process(&mut self, port: usize) -> &mut Process {
        self.hosts.processes[port].as_mut().unwrap()
    }

    fn run(&self, line: &str) -> Assert {
        self.hosts.command(line).timeout(TIMEOUT).assert()
    }

    fn state(&self, port: usize, id: usize) -> Option<MemberState> {
        let (address, id) = (self.address(port), ReplicaId::from_index(id));
        self.runtime.block_on(describe(&address, id, None, Duration::from_secs(5))).ok()
    }

    /// Checks that a member has `x`. The client has the first configuration.
    fn check_store(&self, id: usize) {
        assert_eq!(self.hosts.answer(id, &["list", "x"]), "x\tkept\n");
    }

    fn wait_for_page(&mut self, port: usize, path: &str, status: u16, text: &str) {
        let address = metrics_address(self.process(port));
        wait_for(text, || {
            Some(get(&address, path)).filter(|it| it.0 == status && it.1.contains(text))
        });
    }
}

impl Drop for Changing {
    fn drop(&mut self) {
        for process in self.hosts.processes.iter().flatten().filter(|_| std::thread::panicking()) {
            eprintln!("{}", process.stderr());
        }
    }
}

#[test]
#[ignore = "long"]
fn long_an_empty_replica_returns_only_by_joining() {
    let mut cluster = Changing::start();
    for epoch in 1..=2 {
        cluster.lose_disk(2);
        cluster.launch(2, 2, "config.json", "");
        assert_eq!(cluster.process(2).wait_for_end().code(), Some(1));
        cluster.process(2).wait_for_line("'epaxos-tui members replace R2'");
        // The folder of the rejected start counts as empty, and then keeps the option.
        cluster.launch(2, 2, "config.json", "--join");
        cluster.launch(2, 2, "config.json", "");
        cluster.wait_for_page(2, "/readyz", 503, "waits to become a member");
        cluster.wait_for_page(0, "/metrics", 200, "epaxos_connected_peers 1\n");
        cluster.run("members").success().stdout(contains("an empty replica waits"));
        for _ in 0..2 {
            let listed = objects(&cluster.run("members replace R2 --json").success());
            assert!(listed.iter().all(|it| it["epoch"] == epoch), "{listed:?}");
            assert!(listed[0]["incarnation"].is_null() && listed[2]["incarnation"].is_string());
        }
        cluster.check_store(2);
        cluster.wait_for_page(2, "/metrics", 200, &format!("epaxos_epoch {epoch}\n"));
        cluster.wait_for_page(0, "/metrics", 200, "epaxos_connected_peers 2\n");
    }
    (0..3).for_each(|id| cluster.launch(id, id, "config.json", "--join"));
    (0..3).for_each(|id| cluster.check_store(id));

    cluster.hosts.kill(2);
    let file = fs::read_dir(cluster.disk(2).join("replica-2")).unwrap().next().unwrap();
    fs::remove_file(file.unwrap().path()).unwrap();
    let damaged = cluster.run("replica --id 2 --config config.json --data disk-2 --join");
    damaged.code(1).stderr(contains("To replace R2, start it with --join and an empty directory"));
}

#[test]
#[ignore = "long"]
fn long_a_replaced_process_learns_it_while_it_runs_and_after_a_restart() {
    let mut cluster = Changing::start();
    cluster.configure("new.json", &[0, 1, 5]);
    // This one keeps its state in memory.
    let config = cluster.hosts.folder.path().join("new.json");
    cluster.hosts.processes[5] = Some(Process::start_with(&[], 2, &config, &["--join".as_ref()]));
    cluster.process(5).wait_for_line("R2 waits to join");
    cluster
        .run("members replace 2 --config new.json")
        .success()
        .stdout(contains(cluster.address(5)));
    for _ in 0..2 {
        cluster.process(2).wait_for_line("R2 is no longer a member: epoch 1");
        cluster.wait_for_page(2, "/readyz", 503, "R2 is no longer a member");
        (0..3).for_each(|id| cluster.check_store(id));
        cluster.launch(2, 2, "config.json", "");
    }
    let status = wait_for("all are ready", || cluster.hosts.command("status").ok().ok());
    Assert::new(status).stdout(contains(cluster.address(5))).stderr(contains("have changed"));
}

#[test]
#[ignore = "long"]
fn long_a_replica_and_a_client_follow_although_all_their_peers_are_replaced() {
    let mut cluster = Changing::start();
    (3..5).for_each(|id| cluster.launch(id, id, "five.json", "--join"));
    cluster.hosts.kill(0);
    // Two of three cannot grow, so R0 sleeps from epoch 1 on.
    cluster
        .run("members apply five.json --timeout 1s")
        .failure()
        .stderr(contains("needs 3 working"));
    cluster.launch(0, 0, "config.json", "");
    cluster.run("members apply five.json").success();
    cluster.hosts.kill(0);
    for (id, port, ports) in [(1, 5, [0, 5, 2, 3, 4]), (2, 6, [0, 5, 6, 3, 4])] {
        cluster.configure("new.json", &ports);
        cluster.lose_disk(id);
        cluster.launch(port, id, "new.json", "--join");
        cluster.run("members apply new.json").success();
    }
    cluster.run("members apply new.json --replicas 3").success().stdout(contains("epoch 4"));
    (3..5).for_each(|port| cluster.hosts.kill(port));
    cluster.launch(0, 0, "config.json", "");
    (0..3).for_each(|id| cluster.check_store(id));

    let known = [0, 1, 2].map(|port| cluster.address(port));
    let _runtime = cluster.runtime.enter();
    let mut client = ClusterClient::connect(&known, None, TIMEOUT).unwrap();
    let read = Command { request: RequestId::named("ann", 1), operation: Operation::get("x") };
    wait_for("the client knows the members", || {
        cluster.runtime.block_on(client.propose(None, &read)).unwrap();
        (client.endpoints()[2] == cluster.address(6)).then_some(())
    });
    cluster.hosts.kill(0);
    cluster.runtime.block_on(client.propose(None, &read)).unwrap();
}

#[test]
#[ignore = "long"]
fn long_a_client_waits_for_slow_replicas_to_name_a_new_member() {
    let mut cluster = Changing::start();
    (3..5).for_each(|id| cluster.launch(id, id, "five.json", "--join"));
    cluster.run("members apply five.json").success();
    (0..3).for_each(|id| cluster.hosts.signal(id, Signal::STOP));
    std::thread::scope(|scope| {
        let mut command = cluster.hosts.command("propose --at R4 --timeout 2m list");
        let patient = scope.spawn(move || command.assert());
        // This one waits twice as long as the first lookup of the other.
        let impatient = cluster.run("propose --at R4 --timeout 1s list");
        (0..3).for_each(|id| cluster.hosts.signal(id, Signal::CONT));
        impatient.code(1).stderr(contains("cannot find R4: no member has answered"));
        patient.join().unwrap().success().stdout("x\tkept\n");
    });
    cluster.run("propose --at R5 list").code(2).stderr(contains("unknown replica 5"));
}

#[test]
#[ignore = "long"]
fn long_replicas_with_outdated_configurations_follow_their_stored_members() {
    let mut cluster = Changing::start();
    cluster.configure("seven.json", &[0, 1, 2, 3, 4, 5, 6]);
    (3..7).for_each(|id| cluster.launch(id, id, "seven.json", "--join"));
    cluster.run("members apply seven.json").success().stdout(contains("epoch 2"));
    cluster.hosts.kill_all();
    (0..6).for_each(|id| cluster.launch(id, id, "config.json", ""));
    (0..6).for_each(|id| cluster.check_store(id));

    cluster.run("members apply config.json").success().stdout(contains("epoch 3"));
    cluster.launch(6, 6, "seven.json", "");
    for id in 3..7 {
        cluster.process(id).wait_for_line(&format!("R{id} is no longer a member: epoch 3"));
        cluster.wait_for_page(id, "/readyz", 503, &format!("R{id} is "));
    }
    (0..3).for_each(|id| cluster.launch(id, id, "seven.json", ""));
    (0..3).for_each(|id| cluster.check_store(id));
    let status = wait_for("all are ready", || {
        cluster.hosts.command("status --config seven.json --json").ok().ok()
    });
    assert_eq!(objects(&Assert::new(status)).len(), 3);
}

#[test]
#[ignore = "long"]
fn long_a_replica_moves_with_its_folder() {
    let mut cluster = Changing::start();
    for (from, to) in [(2, 5), (5, 6)] {
        cluster.configure("new.json", &[0, 1, to]);
        cluster
            .run("members apply new.json --timeout 1s")
            .failure()
            .stderr(contains("R2 does not run at"));
        cluster.hosts.stop(from);
        fs::rename(cluster.disk(from), cluster.disk(to)).unwrap();
        cluster.launch(to, 2, "new.json", &format!("--listen {}", cluster.address(to)));
        if from == 2 {
            cluster.process(to).wait_for_line("to move it, run 'epaxos-tui members apply'");
        }
        cluster.run("members apply new.json").success();
        cluster.check_store(2);
    }
    cluster.launch(6, 2, "config.json", "");
    cluster.hosts.kill(1);
    cluster.check_store(0);
}

#[test]
#[ignore = "long"]
fn long_a_restored_cluster_replaces_a_replica_and_is_backed_up_again() {
    let mut cluster = Changing::stopped();
    for id in 0..3 {
        let restore = format!("restore --config config.json --id {id} --data disk-{id}");
        cluster
            .hosts
            .command(&restore)
            .arg(released().join("next/store.backup"))
            .assert()
            .success();
        cluster.launch(id, id, "config.json", "");
    }
    cluster.hosts.answer(0, &["get", "x"]);
    cluster.lose_disk(0);
    cluster.launch(0, 0, "config.json", "--join");
    cluster.run("members replace R0").success();
    cluster.launch(0, 0, "config.json", "");
    cluster.hosts.kill(1);
    cluster.hosts.answer(0, &["get", "x"]);
    cluster.run("backup copy").success();
    crate::backup::check_backup(&cluster.hosts.folder.path().join("copy"), 3);
}
