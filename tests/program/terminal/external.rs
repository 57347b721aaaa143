//! The monitor on replicas of another implementation: those in `assets/grading/python`.

use std::net::TcpStream;

use super::Terminal;
use crate::support::processes::config;
use epaxos_testkit::ports::Ports;

/// Runs a command of the program on replicas of a Python program, and lets `test` use the terminal.
fn with_python(replicas: usize, command: &str, python: &str, test: impl FnOnce(&mut Terminal)) {
    let folder = tempfile::tempdir().expect("a folder");
    let ports = Ports::reserve(replicas);
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let mut terminal = Terminal::open(159, 40);
    terminal.keys(&format!(
        "cd {}/assets/grading; RECOVER_AFTER=600 epaxos-tui {command} --config {} --theme dark \
         --idle-timeout 500ms --start 'exec python3 python/{python} {{id}} {{config}}'\r",
        shlex::try_quote(env!("CARGO_MANIFEST_DIR")).expect("a path"),
        config.display(),
    ));
    terminal.wait("INFERRED");
    test(&mut terminal);
    terminal.check_restored();
    terminal.wait_until("the end of the replicas", |_| {
        ports.endpoints().iter().all(|endpoint| TcpStream::connect(endpoint).is_err())
    });
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn a_user_steps_replicas_in_python() {
    with_python(3, "attach", "replica.py", |monitor| {
        monitor.command("pause");
        monitor.wait("PAUSED");
        monitor.command("put x 1");
        monitor.wait("proposes, asks R1");
        monitor.wait("1 step, effects inferred");
        monitor.command("dup kind=PreAccept to=R1");
        monitor.wait("duplicated as");
        monitor.keys("n");
        monitor.wait("PreAcceptReply");
        monitor.command("drop kind=PreAccept");
        monitor.wait("dropped");
        monitor.keys("n");
        monitor.wait("put x 1 = ok");
        monitor.wait("decisions ok");
        monitor.keys("5");
        monitor.wait("not their stores");
        monitor.keys("1");

        // The past is visible, but no branch can begin there.
        monitor.command("goto #0");
        monitor.wait("LOOKING BACK after #0");
        monitor.wait("R0 receives put x 1");
        monitor.command("put x 9");
        monitor.wait("the simulator cannot run replicas of another implementation");
        monitor.command("goto now");
        monitor.wait("this is the live cluster");

        // Messages also move between commands.
        monitor.command("run");
        monitor.command("crash R2");
        monitor.wait("R2 DOWN");
        monitor.command("get x @R1");
        monitor.wait("get x = 1");
        monitor.command("restart R2");
        monitor.wait_gone("R2 DOWN");
        monitor.quit_elsewhere();
    });
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn a_load_runs_on_replicas_in_python() {
    with_python(3, "attach", "replica.py", |monitor| {
        monitor.command("load 10/s");
        // A certain answer may pass between two frames.
        monitor.wait_until("an answer after the fifth commit", |screen| {
            let text = screen.contents();
            text.contains("answers ok")
                && (5..600).any(|count| text.contains(&format!("fast {count} slow")))
        });
        monitor.command("load off");
        monitor.command("get nothing");
        monitor.wait("get nothing = not found");
        monitor.quit_elsewhere();
    });
}

#[test]
#[ignore = "needs Python with grpcio-tools"]
fn grade_opens_the_monitor_at_the_step_that_fails() {
    with_python(5, "grade 1-fast-path.lesson --watch", "flawed.py CommitsTooEarly", |monitor| {
        monitor.wait("failed: ");
        monitor.wait("expect");
        monitor.keys("\x1b");
        monitor.wait_gone("failed: ");
        // The leader has asked only one peer: the later steps of the scenario have not run.
        monitor.wait("PAUSED");
        monitor.wait("1 step  1 in flight");
        monitor.command("step all");
        monitor.wait("R0 → R3 Commit");
        monitor.wait("R3  C committed");
        monitor.quit_elsewhere();
        monitor.wait("1-fast-path.lesson failed");
    });
}

/// Opens a saved failure of `tests/released`.
fn replay(file: &str) -> Terminal {
    let file = crate::released::released().join(file);
    let mut monitor = Terminal::open(159, 40);
    let file = shlex::try_quote(file.to_str().expect("a path")).expect("a path");
    monitor.keys(&format!("epaxos-tui replay {file} --theme dark\r"));
    monitor
}

#[test]
fn a_failure_opens_on_its_cause() {
    let mut monitor = replay("next/cause.run");
    for text in
        ["LOOKING BACK after #266", "FAILED: linearizability", "Instance R2.0", "cycle of 2"]
    {
        monitor.wait(text);
    }
    monitor.wait("R5.0  put k1 2  committed with seq=2 deps={R2.0}");
    // This follower has received only the Commit.
    monitor.wait("R0  C committed");
    monitor.keys("\x1b");
    monitor.wait_gone("instances at fault");
    monitor.keys("8");
    monitor.wait("BROKEN linearizability");
    assert!(!monitor.contents().contains("no violations"));
}

#[test]
fn a_failure_without_a_saved_cause_opens_on_its_last_instance() {
    let monitor = replay("next/failure.run");
    monitor.wait("TEST FAILED");
    monitor.wait("Instance R4.0");
}

#[test]
fn a_failure_of_part_a_claims_only_what_its_messages_show() {
    let mut monitor = replay("next/part-a.run");
    monitor.wait("FAILED: quorum");
    monitor.wait("These messages lack the fields");
    monitor.keys("\x1b");
    monitor.wait_gone("failed: a leader");
    monitor.keys(":");
    monitor.wait("type space-time");
    monitor.keys("space-time\r");
    monitor.wait("• sends Commit");
    monitor.keys("checks\r");
    monitor.wait("-      agreement");
    monitor.keys("why R3.0\r");
    monitor.wait("Messages name R3.0");
}
