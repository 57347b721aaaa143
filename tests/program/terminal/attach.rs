//! The monitor on a cluster whose replicas run in other processes.

use super::Terminal;
use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;

/// Opens a terminal and attaches its monitor to a running cluster.
fn attach(config: &std::path::Path, options: &str) -> Terminal {
    let mut terminal = Terminal::open(160, 40);
    let config = config.display();
    terminal.keys(&format!("epaxos-tui attach --config {config} --theme dark {options}\r"));
    terminal.wait("Overview");
    terminal
}

#[test]
#[ignore = "long"]
fn long_a_monitor_controls_the_replicas_of_other_processes() {
    let folder = tempfile::tempdir().expect("a folder");
    let ports = Ports::reserve(5);
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let data = folder.path().join("data");
    let start = |id| Process::durable(id, &config, &data);
    let mut replicas: Vec<_> = (0..5).map(start).collect();

    let mut monitor = attach(&config, "");
    monitor.wait("ATTACHED");
    monitor.command("put x 1");
    monitor.wait("put x 1 = ok");
    monitor.wait("same decision on 5/5 replicas");

    // Two messages of a paused cluster are held. One is delivered, and answered.
    monitor.command("pause");
    monitor.wait("pause affects all clients of this cluster");
    monitor.command("pause");
    monitor.wait("PAUSED");
    monitor.command("put x 2");
    monitor.wait("2 messages");
    monitor.keys("n");
    monitor.wait("PreAcceptReply");

    // Another monitor sees the pause, and cannot end it.
    let mut reader = attach(&config, "--read-only");
    reader.wait("READ-ONLY");
    reader.wait("PAUSED");
    reader.wait("decisions ok");
    for command in ["run", "put x 7"] {
        reader.command(command);
        reader.wait("this monitor is attached with --read-only");
    }
    monitor.command("run");
    monitor.wait("put x 2 = ok");
    reader.wait("RUN");
    reader.wait("conditions set by");
    monitor.wait("same decision on 5/5 replicas");

    // The commits of the next instance are held, then released.
    monitor.command("hold kind=Commit");
    monitor.wait("holding Commit");
    monitor.command("put x 3");
    monitor.wait("4 messages");
    monitor.command("release");
    monitor.wait_gone("holding Commit");
    monitor.command("cut R0 R4");
    monitor.wait("R0→R4 cut");
    monitor.command("heal");
    monitor.wait_gone("R0→R4 cut");

    // A killed replica catches up after its start.
    replicas[3].kill();
    monitor.wait("R3 UNREACHABLE");
    monitor.command("put y 4");
    monitor.wait("put y 4 = ok");
    replicas[3] = start(3);
    monitor.wait_gone("R3 UNREACHABLE");
    // Later steps may have pushed its report out of the trace and the timeline. The first three puts take 30.
    monitor.keys("/reports since:#30\rb");
    monitor.wait("R3 reports its state");
    monitor.command("put y 5 @R3");
    monitor.wait("put y 5 = ok");
    monitor.wait("same decision on 5/5 replicas");

    // The cluster continues without its monitors.
    reader.quit_elsewhere();
    reader.check_restored();
    monitor.command("pause");
    monitor.wait("PAUSED");
    monitor.quit_elsewhere();
    monitor.check_restored();
    monitor.keys(&format!("epaxos-tui propose --config {} --at 4 get y\r", config.display()));
    monitor.wait("read \"y\": \"5\" from R4");
}

#[test]
fn a_monitor_explains_the_return_of_a_killed_leader() {
    let folder = tempfile::tempdir().expect("a folder");
    let ports = Ports::reserve(3);
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let data = folder.path().join("data");
    let start = |id| Process::durable(id, &config, &data);
    let mut replicas: Vec<_> = (0..3).map(start).collect();
    let mut monitor = attach(&config, "");
    monitor.command("put x 1");
    monitor.wait("put x 1 = ok");

    replicas[0].kill();
    monitor.wait("R0 UNREACHABLE");
    monitor.command("put x 2");
    monitor.wait("; try @R1, which is up");
    replicas[0] = start(0);
    monitor.wait("R0 is up again");
    monitor.wait_gone("Connection refused");
    // The next command of R0 depends on all slots that it had reserved.
    monitor.command("put x 3");
    monitor.wait("put x 3 = ok");
    monitor.wait_until("a header without silent replicas", |screen| {
        screen.contents().lines().next().is_some_and(|header| !header.contains("silent"))
    });
    monitor.keys(":why R0.5\r");
    monitor.wait("R0 had reserved this slot");
}

#[test]
fn a_monitor_explains_why_it_cannot_attach() {
    let folder = tempfile::tempdir().expect("a folder");
    let ports = Ports::reserve(3);
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let mut terminal = Terminal::open(160, 40);
    terminal.keys(&format!("epaxos-tui attach --config {}\r", config.display()));
    terminal.wait("epaxos-tui: no replica answers: R0, R1, R2: ");
}

#[test]
fn a_pause_and_faults_end_with_their_monitor() {
    let folder = tempfile::tempdir().expect("a folder");
    let ports = Ports::reserve(3);
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let _replicas = [0, 1, 2].map(|id| Process::listening(id, &config));
    let mut monitor = attach(&config, "");
    for command in ["hold", "hold", "crash R1", "pause"] {
        monitor.command(command);
    }
    monitor.wait("PAUSED");
    monitor.keys("q");
    monitor.wait("quit again");
    monitor.keys("q");
    monitor.check_restored();
    monitor.keys(&format!("epaxos-tui propose --config {} --at 1 put x 1\r", config.display()));
    monitor.wait("wrote \"x\": \"1\" to R1");
}
