//! Links recover soon after packet loss ends and after stopped processes continue.

#![expect(clippy::disallowed_methods, reason = "measures real time")]

use std::path::Path;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::{TIMEOUT, wait_for};
use rustix::process::Signal;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// A virtual network with three hosts for replicas and one for clients, connected by a switch.
/// Dropping it removes the network.
struct Network {
    /// A prefix for the names of its hosts, which are global.
    tag: String,
}

const HOSTS: usize = 3;

/// The number of networks that this process has created.
static NETWORKS: AtomicUsize = AtomicUsize::new(0);

fn ip(words: &str) -> Result<(), String> {
    let output = Command::new("ip").args(words.split(' ')).output();
    let output = output.map_err(|error| format!("ip: {error}"))?;
    let error = || format!("ip {words}: {}", String::from_utf8_lossy(&output.stderr));
    output.status.success().then_some(()).ok_or_else(error)
}

impl Network {
    fn new() -> Result<Self, String> {
        let number = NETWORKS.fetch_add(1, Ordering::Relaxed);
        let network = Self { tag: format!("e{}n{number}", std::process::id()) };
        let (hub, tag) = (network.host(HOSTS), &network.tag);
        ip(&format!("netns add {hub}"))?;
        ip(&format!("-n {hub} link add hub type bridge"))?;
        ip(&format!("-n {hub} addr add 10.77.0.100/24 dev hub"))?;
        ip(&format!("-n {hub} link set hub up"))?;
        for number in 0..HOSTS {
            let host = network.host(number);
            ip(&format!("netns add {host}"))?;
            ip(&format!("-n {hub} link add p{number} type veth peer name {tag}v netns {host}"))?;
            ip(&format!("-n {hub} link set p{number} master hub up"))?;
            ip(&format!("-n {host} addr add 10.77.0.{} dev {tag}v", number + 1))?;
            ip(&format!("-n {host} link set lo up"))?;
            ip(&format!("-n {host} link set {tag}v up"))?;
            ip(&format!("-n {host} route add 10.77.0.0/24 dev {tag}v"))?;
        }
        Ok(network)
    }

    fn host(&self, number: usize) -> String {
        format!("{}h{number}", self.tag)
    }

    fn endpoints() -> Vec<String> {
        (1..=HOSTS).map(|number| format!("10.77.0.{number}:7000")).collect()
    }

    /// Drops all packets from and to the host silently.
    fn cut(&self, host: usize) {
        ip(&format!("-n {} link set p{host} nomaster", self.host(HOSTS))).unwrap();
    }

    fn heal(&self, host: usize) {
        ip(&format!("-n {} link set p{host} master hub", self.host(HOSTS))).unwrap();
    }

    /// Runs a command on a host.
    fn run(&self, host: usize, words: &[&str]) -> Output {
        let host = self.host(host);
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &host]).args(words).output().expect("ip runs")
    }

    /// Starts a replica on the host with the same number.
    fn start(&self, host: usize, config: &Path) -> Process {
        let prefix = ["ip", "netns", "exec", &self.host(host)];
        Process::start_with(&prefix, host, config, &["--insecure".as_ref()])
    }

    fn propose(&self, host: usize, config: &Path, at: usize, operation: &[&str]) -> Output {
        let (at, config) = (at.to_string(), config.to_str().expect("text"));
        let words = [PROGRAM, "propose", "--config", config, "--at", &at];
        self.run(host, &[&words[..], operation].concat())
    }

    /// Returns the number of connections from the host to `other`.
    fn connections(&self, host: usize, other: usize) -> usize {
        // The file contains addresses in reverse byte order. 01 means established.
        let remote = format!("{:02X}004D0A:", other + 1);
        let table = self.run(host, &["cat", "/proc/net/tcp"]).stdout;
        let table = String::from_utf8(table).expect("text");
        let is_open = |line: &&str| {
            let words: Vec<_> = line.split_whitespace().collect();
            words[2].starts_with(&remote) && words[3] == "01"
        };
        table.lines().filter(is_open).count()
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for host in 0..=HOSTS {
            ip(&format!("netns del {}", self.host(host))).ok();
        }
    }
}

#[test]
#[ignore = "needs root and ip"]
fn a_link_recovers_soon_after_packet_loss() {
    let network = Network::new().expect("a virtual network");
    let folder = TempDir::new().unwrap();
    let config = config(folder.path(), "config.json", &Network::endpoints());
    let start = |host: usize| {
        let process = network.start(host, &config);
        process.wait_for_line(" listens at ");
        process
    };
    let mut all: Vec<_> = (0..HOSTS).map(start).collect();
    let put = |host: usize, at: usize, value: &str| {
        network.propose(host, &config, at, &["put", "x", value])
    };
    let put_until_accepted = |what: &str, host: usize, at: usize, value: &str| {
        wait_for(what, || put(host, at, value).status.success().then_some(()));
    };
    (0..HOSTS).for_each(|at| put_until_accepted("a put before the cut", HOSTS, at, "1"));
    assert!(network.connections(0, 2) >= 2, "one link in each direction");

    network.cut(2);
    let cut = Instant::now();
    // Messages are in flight in both directions when the packet loss starts.
    put_until_accepted("a put of the majority", HOSTS, 0, "2");
    // This put gets no answer, so it may take effect even after a later one. It therefore has its own key.
    let isolated = network.propose(2, &config, 2, &["put", "y", "3"]);
    assert!(!isolated.status.success(), "R2 is isolated");
    // Each side closes its outgoing connections first, then the accepted ones.
    wait_for("R0 to close its connections to R2", || {
        (network.connections(0, 2) == 0).then_some(())
    });
    wait_for("R2 to close its connections to R0", || {
        (network.connections(2, 0) == 0).then_some(())
    });
    println!("all connections were closed {:?} after the cut", cut.elapsed());

    // By now, TCP would pause between two attempts for much longer than this test allows.
    std::thread::sleep(Duration::from_secs(25).saturating_sub(cut.elapsed()));
    network.heal(2);
    let healed = Instant::now();
    wait_for("a link from R0", || (network.connections(0, 2) >= 2).then_some(()));
    println!("the links recovered {:?} after the network had healed", healed.elapsed());
    put_until_accepted("a put at R2", HOSTS, 2, "4");
    println!("R2 decided a command {:?} after the network had healed", healed.elapsed());
    let after = healed.elapsed();
    assert!(after < Duration::from_secs(12), "the recovery took {after:?}");
    let read = network.propose(HOSTS, &config, 0, &["get", "x"]);
    assert!(String::from_utf8_lossy(&read.stdout).contains('4'), "{read:?}");
    assert!(all.iter_mut().all(Process::is_running));
    assert!(all.iter().all(|process| !process.stderr().contains("rejects")));
}

/// A call of a client also ends if the host of its replica disappears.
#[test]
#[ignore = "needs root and ip"]
fn a_call_ends_when_the_host_of_its_replica_disappears() {
    let network = Network::new().expect("a virtual network");
    let folder = TempDir::new().unwrap();
    let config = config(folder.path(), "config.json", &Network::endpoints());
    let _all: Vec<_> = (0..HOSTS).map(|host| network.start(host, &config)).collect();
    wait_for("a put", || {
        network.propose(HOSTS, &config, 2, &["put", "x", "1"]).status.success().then_some(())
    });
    // First the majority disappears, so the call waits. Then its replica disappears.
    network.cut(0);
    network.cut(1);
    let mut waiting = Command::new("ip");
    waiting.args(["netns", "exec", &network.host(HOSTS), PROGRAM, "propose", "--at", "2"]);
    waiting.arg("--config").arg(&config).args(["put", "x", "2"]);
    let mut waiting = waiting.stderr(std::process::Stdio::null()).spawn().expect("ip runs");
    wait_for("the call", || (network.connections(2, 99) == 1).then_some(()));
    network.cut(2);
    wait_for("R2 to close the connection to its client", || {
        (network.connections(2, 99) == 0).then_some(())
    });
    wait_for("the client to exit", || {
        waiting.try_wait().expect("the status is available").filter(|status| !status.success())
    });
}

/// Longer than the maximum time for the acknowledgement of a sent packet.
const STOPPED: Duration = Duration::from_secs(8);

#[test]
#[ignore = "long"]
fn long_a_cluster_continues_after_one_process_was_stopped() {
    let (ports, folder) = (Ports::reserve(3), TempDir::new().unwrap());
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let mut all: Vec<_> = (0..3).map(|id| Process::listening(id, &config)).collect();
    let propose = |at: usize, words: &[&str]| {
        let mut command = Command::new(PROGRAM);
        command.args(["propose", "--at", &at.to_string(), "--config"]).arg(&config).args(words);
        command.output().expect("the program starts")
    };
    let put_until_accepted = |at: usize, words: &[&str]| {
        wait_for("an answer", || Some(propose(at, words)).filter(|out| out.status.success()));
    };
    put_until_accepted(2, &["put", "x", "1"]);
    all[2].signal(Signal::STOP);
    // This is more than the system buffers for a process that does not read. So the sender must
    // wait.
    let (large, stopped) = ("v".repeat(100_000), Instant::now());
    for number in 0..150 {
        put_until_accepted(number % 2, &["put", &format!("large-{number}"), &large]);
    }
    std::thread::sleep(STOPPED.saturating_sub(stopped.elapsed()));
    all[2].signal(Signal::CONT);
    let continued = Instant::now();
    put_until_accepted(2, &["put", "x", "2"]);
    println!("R2 decided a command {:?} after it continued", continued.elapsed());
    let read = propose(0, &["get", "x"]);
    assert!(String::from_utf8_lossy(&read.stdout).contains('2'), "{read:?}");
    assert!(all.iter_mut().all(Process::is_running));
    assert!(all.iter().all(|process| !process.stderr().contains("rejects")));
}

#[test]
#[ignore = "long"]
fn long_a_whole_cluster_continues_after_it_was_stopped() {
    let folder = TempDir::new().unwrap();
    let script = folder.path().join("script");
    // The signal stops the cluster during `sleep`. Afterwards every replica must still reach all
    // others.
    let after =
        (0..3).map(|id| format!("put after-{id} 1 @R{id}\nsettle\n")).collect::<Vec<_>>().concat();
    let before = "put before 1 @R0\nsettle\n";
    std::fs::write(&script, format!("{before}sleep 3s\n{after}")).unwrap();
    let mut command = Command::new(PROGRAM);
    command.arg("run").arg(&script).args(["--replicas", "3", "--json"]);
    let mut child =
        command.stdout(std::process::Stdio::piped()).spawn().expect("the program starts");
    std::thread::sleep(Duration::from_secs(2));
    let signal = |name: &str| {
        let sent = Command::new("kill").args([name, &child.id().to_string()]).status();
        assert!(sent.expect("kill runs").success());
    };
    signal("-STOP");
    std::thread::sleep(STOPPED);
    signal("-CONT");
    let deadline = Instant::now() + TIMEOUT;
    while child.try_wait().unwrap().is_none() {
        assert!(Instant::now() < deadline, "the cluster does not continue");
        std::thread::sleep(Duration::from_millis(50));
    }
    let output = child.wait_with_output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{printed}");
    for id in 0..3 {
        assert!(printed.contains(&format!("put after-{id} 1 = ok")), "{printed}");
    }
    assert!(!printed.contains("\"event\":\"drop\"") && !printed.contains("lost"), "{printed}");
}
