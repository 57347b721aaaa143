//! Replicas on hosts of their own: processes, networks and disks fail while clients write and read.
//!
//! `.ci/hosts` starts the cluster in containers and runs this test.

#![expect(clippy::disallowed_methods, reason = "disturbs hosts at real times")]

use std::env;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use epaxos_analysis::check::linearization::{OrderVerdict, verdict};
use epaxos_server::Credentials;
use tokio::runtime::{Handle, Runtime};
use tokio::task::JoinHandle;
use tonic::transport::Channel;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

use crate::durability::{CLIENTS, History, KEYS, TestClient};
use crate::security::connect;
use crate::support::processes::config;
use epaxos_testkit::waiting::wait_for;
use epaxos_testkit::wire::PutRequest;
use epaxos_testkit::wire::kv_client::KvClient;

/// The number of replicas in `assets/deploy/compose.yaml`.
const REPLICAS: usize = 5;

const ALL: [usize; REPLICAS] = [0, 1, 2, 3, 4];

/// A condition of the cluster. Replicas are killed under each of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Condition {
    /// Nothing else happens.
    Healthy,
    /// The process of one replica is stopped, and continues later.
    Paused,
    /// One replica does not reach the others, and they do not reach it.
    CutOff,
    /// All messages between replicas take longer.
    SlowNetwork,
    /// The disk of one replica is full.
    FullDisk,
}

impl Condition {
    const ALL: [Self; 5] =
        [Self::Healthy, Self::Paused, Self::CutOff, Self::SlowNetwork, Self::FullDisk];

    fn name(self) -> &'static str {
        match self {
            Self::Healthy => "no other fault",
            Self::Paused => "one replica paused",
            Self::CutOff => "one replica cut off",
            Self::SlowNetwork => "slow network",
            Self::FullDisk => "one disk full",
        }
    }

    /// Whether one replica does not serve clients under this condition.
    fn has_victim(self) -> bool {
        !matches!(self, Self::Healthy | Self::SlowNetwork)
    }
}

/// The hosts that `.ci/hosts` has started.
struct Hosts {
    /// The name of each container.
    containers: Vec<String>,
    /// The folder with the disk of each replica.
    disks: PathBuf,
    channels: Vec<Channel>,
    runtime: Handle,
}

/// Runs a command, and returns its output. Fails if the command fails.
fn run(words: &[&str]) -> String {
    let output = Command::new(words[0]).args(&words[1..]).output();
    let output = output.unwrap_or_else(|error| panic!("{}: {error}", words[0]));
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{words:?} failed: {text}");
    text
}

impl Hosts {
    fn disk(&self, id: usize) -> PathBuf {
        self.disks.join(id.to_string())
    }

    /// Runs a command in the network of a replica.
    fn in_network(&self, id: usize, words: &[&str]) {
        let process = run(&["docker", "inspect", "-f", "{{.State.Pid}}", &self.containers[id]]);
        run(&[&["nsenter", "--net", "--target", process.trim()], words].concat());
    }

    /// Runs a command of the container engine on some replicas.
    fn docker(&self, command: &str, replicas: &[usize]) {
        let containers = replicas.iter().map(|id| self.containers[*id].as_str());
        run(&["docker", command].into_iter().chain(containers).collect::<Vec<_>>());
    }

    /// Writes a value that needs more space on every disk. A failure has no consequences.
    fn write_large_value(&self, id: usize) {
        let mut client = KvClient::new(self.channels[id].clone());
        let value = vec![b'x'; 100_000];
        let put = PutRequest { key: "large".to_owned(), value, ..PutRequest::default() };
        let put = async { tokio::time::timeout(Duration::from_secs(1), client.put(put)).await };
        self.runtime.block_on(put).ok();
    }

    /// Returns whether a replica reports that it serves clients.
    fn is_ready(&self, id: usize) -> bool {
        let request = HealthCheckRequest { service: "epaxos.v1.Kv".to_owned() };
        let mut health = HealthClient::new(self.channels[id].clone());
        let check =
            async { tokio::time::timeout(Duration::from_secs(2), health.check(request)).await };
        let answer = self.runtime.block_on(check);
        answer.is_ok_and(|answer| {
            answer.is_ok_and(|answer| answer.into_inner().status() == ServingStatus::Serving)
        })
    }

    fn wait_until_ready(&self) {
        for id in 0..REPLICAS {
            wait_for(&format!("R{id} serves clients"), || self.is_ready(id).then_some(()));
        }
    }

    /// Begins a condition. `victim` is the replica that it affects, if it affects only one.
    fn begin(&self, condition: Condition, victim: usize) {
        match condition {
            Condition::Healthy => {}
            Condition::Paused => self.docker("pause", &[victim]),
            Condition::CutOff => {
                // The clients come from the address of the gateway.
                let gateway = "{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}";
                let gateway = run(&["docker", "inspect", "-f", gateway, &self.containers[victim]]);
                let gateway = gateway.trim();
                for rule in
                    [["INPUT", "-i", "eth0", "!", "-s"], ["OUTPUT", "-o", "eth0", "!", "-d"]]
                {
                    let words = [&["iptables", "-A"], &rule[..], &[gateway, "-j", "DROP"]].concat();
                    self.in_network(victim, &words);
                }
                wait_for("the replica reports the cut", || (!self.is_ready(victim)).then_some(()));
            }
            Condition::SlowNetwork => {
                let delay = env::var("DELAY").expect("a queueing discipline of tc");
                let words = ["tc", "qdisc", "add", "dev", "eth0", "root"];
                let words: Vec<_> = words.into_iter().chain(delay.split(' ')).collect();
                (0..REPLICAS).for_each(|id| self.in_network(id, &words));
            }
            Condition::FullDisk => {
                let mut ballast = File::create(self.disk(victim).join("ballast")).expect("a file");
                while ballast.write_all(&[1; 4096]).is_ok() {}
                wait_for("the replica stops", || {
                    self.write_large_value((victim + 1) % REPLICAS);
                    (!self.is_ready(victim)).then_some(())
                });
            }
        }
    }

    /// Ends a condition, and starts the replicas that have stopped.
    fn end(&self, condition: Condition, victim: usize) {
        match condition {
            Condition::Paused => self.docker("unpause", &[victim]),
            Condition::FullDisk => {
                fs::remove_file(self.disk(victim).join("ballast")).expect("the file exists");
                // The engine restarts the container less and less often.
                self.docker("restart", &[victim]);
            }
            Condition::CutOff => self.in_network(victim, &["iptables", "-F"]),
            // A restarted container has a new network without the delay. The cluster also survives
            // the end of all its replicas.
            Condition::SlowNetwork => self.docker("kill", &ALL),
            Condition::Healthy => {}
        }
        self.docker("start", &ALL);
        self.wait_until_ready();
    }

    /// Deletes a container and its volume, and lets a new one take its place.
    fn replace(&mut self, id: usize) {
        let words = env::var("COMPOSE").expect("the command that has started the containers");
        let compose = |line: &str| {
            let words =
                ["env", "JOIN=--join"].into_iter().chain(words.lines()).chain(line.split(' '));
            run(&words.collect::<Vec<_>>())
        };
        let old = &self.containers[id];
        let data = r#"{{range .Mounts}}{{if eq .Destination "/data"}}{{.Name}}{{end}}{{end}}"#;
        let volume = run(&["docker", "inspect", "-f", data, old]);
        run(&["docker", "rm", "--force", old]);
        run(&["docker", "volume", "rm", volume.trim()]);
        // The volume only refers to this disk.
        fs::remove_dir_all(self.disk(id).join(format!("replica-{id}"))).expect("the folder exists");
        compose(&format!("up --detach epaxos-{id}"));
        compose(&format!("ps --quiet epaxos-{id}")).trim().clone_into(&mut self.containers[id]);
        let members = compose(&format!("exec -T epaxos-{id} epaxos-operator members replace {id}"));
        print!("{members}");
        assert!(members.starts_with("epoch 1\n"));
        self.wait_until_ready();
    }

    /// Kills and restarts random replicas until `deadline`. Returns the number of kills. With the
    /// victim of the condition, at most two replicas are down at a time.
    fn kill_until(&self, deadline: Instant, victim: Option<usize>, rng: &mut fastrand::Rng) -> u64 {
        let mut kills = 0;
        while Instant::now() < deadline {
            let mut others: Vec<_> = (0..REPLICAS).filter(|id| Some(*id) != victim).collect();
            rng.shuffle(&mut others);
            let killed = &others[..if victim.is_some() { 1 } else { rng.usize(1..=2) }];
            self.docker("kill", killed);
            kills += killed.len() as u64;
            std::thread::sleep(Duration::from_millis(rng.u64(0..1000)));
            self.docker("start", killed);
            std::thread::sleep(Duration::from_millis(rng.u64(200..2000)));
        }
        kills
    }
}

/// Clients that write and read until they must stop.
pub struct Load {
    clients: Vec<JoinHandle<History>>,
    stopped: Arc<AtomicBool>,
}

impl Load {
    pub fn start(client: impl Fn(u64) -> TestClient) -> Self {
        let stopped = Arc::default();
        let clients = (1..=CLIENTS).map(|it| tokio::spawn(client(it).run(Arc::clone(&stopped))));
        Self { clients: clients.collect(), stopped }
    }

    /// Adds the calls of the clients to `history`. Returns the number of answers.
    pub fn stop(self, runtime: &Runtime, history: &mut History) -> usize {
        self.stopped.store(true, Ordering::Relaxed);
        let mut answered = 0;
        for client in self.clients {
            for (key, calls) in runtime.block_on(client).expect("a client does not panic") {
                answered += calls.iter().filter(|call| call.answer.is_some()).count();
                history.entry(key).or_default().extend(calls);
            }
        }
        answered
    }
}

fn client_credentials(folder: &Path) -> Credentials {
    let read = |name| fs::read(folder.join(name)).expect("a certificate or a key");
    Credentials::from_pem(&read("ca.pem"), &read("client.pem"), &read("client.key")).expect("valid")
}

/// Checks that a host without a certificate can neither read, back up nor pause the cluster.
fn check_strangers_stay_out(address: &str) {
    let folder = tempfile::tempdir().expect("a folder");
    let endpoints: Vec<_> =
        (9001..9001 + REPLICAS).map(|port| format!("{address}:{port}")).collect();
    config(folder.path(), "config.json", &endpoints);
    fs::write(folder.path().join("script"), "pause").expect("a file");
    for line in [
        "propose --timeout 2s list",
        "backup stolen --timeout 2s",
        "run script --attach config.json",
    ] {
        let mut command = assert_cmd::Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
        let refused = command.current_dir(&folder).args(line.split(' ')).assert().failure();
        refused.stderr(predicates::str::contains("accepts only TLS connections"));
    }
}

/// Verifies the files of the stopped replicas.
fn verify(disks: &Path) {
    for id in 0..REPLICAS {
        let disk = disks.join(id.to_string());
        let disk = disk.to_str().expect("a path of ASCII characters");
        let summary = run(&[env!("CARGO_BIN_EXE_epaxos-tui"), "data", disk]);
        let (first, _) = summary.split_once('\n').expect("a line for the replica");
        println!("{first}");
        assert!(first.contains(&format!("R{id} of {REPLICAS} replicas, valid, ")), "{summary}");
    }
}

#[test]
#[ignore = "needs the containers that .ci/hosts starts"]
fn replicas_on_failing_hosts_lose_nothing() {
    let variable = |name: &str| env::var(name).unwrap_or_else(|_| panic!("{name} is not set"));
    let address = variable("ADDRESS");
    let seconds: u64 = variable("SECONDS_OF_FAULTS").parse().expect("a number of seconds");
    let seed = env::var("SEED").map_or(1, |it| it.parse().expect("a number"));
    println!("seed {seed}");
    let runtime = Runtime::new().expect("a runtime");
    let _entered = runtime.enter();
    let tls = client_credentials(variable("CERTS").as_ref()).client;
    let channel = |port: usize| connect(&format!("{address}:{port}"), tls.clone());
    let channels = || (9001..9001 + REPLICAS).map(channel).collect::<Vec<_>>();
    let mut hosts = Hosts {
        containers: variable("CONTAINERS").split_whitespace().map(str::to_owned).collect(),
        disks: variable("DISKS").into(),
        channels: channels(),
        runtime: runtime.handle().clone(),
    };
    hosts.wait_until_ready();
    check_strangers_stay_out(&address);

    let (start, next_value) = (Instant::now(), Arc::default());
    let client = |number: u64| {
        let rng = fastrand::Rng::with_seed(seed ^ number << 32);
        TestClient { channels: channels(), rng, start, next_value: Arc::clone(&next_value) }
    };
    let (mut rng, mut history) = (fastrand::Rng::with_seed(seed), History::new());
    let part = Duration::from_secs(seconds) / u32::try_from(Condition::ALL.len()).expect("few");
    let mut table =
        format!("{:<22}{:>6}{:>10}{:>12}\n", "condition", "kills", "answers", "recovery");
    for condition in Condition::ALL {
        let victim = rng.usize(0..REPLICAS);
        let load = Load::start(client);
        hosts.begin(condition, victim);
        let killable = condition.has_victim().then_some(victim);
        let kills = hosts.kill_until(Instant::now() + part, killable, &mut rng);
        let ended = Instant::now();
        hosts.end(condition, victim);
        let recovery = ended.elapsed().as_secs();
        let answers = load.stop(&runtime, &mut history);
        writeln!(table, "{:<22}{kills:>6}{answers:>10}{recovery:>10} s", condition.name())
            .expect("infallible");
        assert!(kills > 0 && answers > 0, "{table}");
    }
    print!("{table}");
    let load = Load::start(client);
    hosts.replace(rng.usize(0..REPLICAS));
    assert!(load.stop(&runtime, &mut history) > 0);

    hosts.docker("kill", &ALL);
    verify(&hosts.disks);
    hosts.docker("start", &ALL);
    let mut reader = client(0);
    for key in 0..KEYS {
        for replica in 0..REPLICAS {
            let read = wait_for("a read after the restart", || {
                let call = runtime.block_on(reader.call(key, replica, false));
                call.answer.is_some().then_some(call)
            });
            history.entry(key).or_default().push(read);
        }
    }
    for (key, calls) in &history {
        assert_eq!(verdict(calls), OrderVerdict::Holds, "the history of key-{key}, seed {seed}");
    }
}
