//! Faults of links and replicas in a live cluster: the cluster tolerates them, shows them, and
//! recovers after they are removed.

use std::time::Duration;

use epaxos_core::script::session::Session;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::metrics::counters::Counters;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::LiveCluster;

use epaxos_testkit::live::{perform_in, start_live, without_recovery};

/// A live cluster and a script session.
struct LiveSession {
    cluster: LiveCluster,
    session: Session,
}

impl LiveSession {
    fn start(options: &ClusterOptions) -> Self {
        let cluster = start_live(options, false).expect("a cluster");
        Self { cluster, session: Session::default() }
    }

    /// Runs commands. Returns their output, or the first error.
    fn try_run(&mut self, script: &str) -> ScriptResult {
        perform_in(&mut self.session, &mut self.cluster, script)
    }

    fn run(&mut self, script: &str) -> Vec<String> {
        self.try_run(script).expect(script)
    }

    fn total(&self) -> Counters {
        self.cluster.view().total()
    }

    /// Whether all replicas have the same store.
    fn has_equal_stores(&self) -> bool {
        let replicas = &self.cluster.view().replicas;
        replicas.iter().all(|replica| replica.store == replicas[0].store)
    }
}

#[test]
#[ignore = "long"]
fn long_stores_are_equal_after_loss_duplicates_and_delays() {
    // A short recovery delay, so that the test ends soon.
    let recover_after = Some(Duration::from_millis(300));
    let mut live =
        LiveSession::start(&ClusterOptions { recover_after, ..ClusterOptions::embedded(5) });
    live.run("loss 10\ndup 30\ndelay 0ms..4ms\nburst 100 keys=5 conflict=30\nsleep 2s\nheal");
    // No client sends further commands. A replica that has missed a Commit asks the other replicas
    // for it.
    let mut output = Vec::new();
    for _ in 0..60 {
        output = live.run("sleep 1s\nsettle");
        let open = output.iter().filter(|line| line.contains(" is open")).count();
        assert!(
            output.iter().filter(|line| line.ends_with(" = ok")).count() == output.len() - open
        );
        if open == 0 && live.has_equal_stores() {
            break;
        }
    }
    assert!(
        live.has_equal_stores() && !output.iter().any(|line| line.contains(" is open")),
        "{output:?}"
    );
    assert_eq!(live.cluster.view().replicas[4].store.len(), 6);
    let total = live.total();
    assert!(total.dropped > 0 && total.duplicated > 0, "{total:?}");
    // A rule never duplicates a duplicate.
    let log = &live.cluster.view().log;
    let duplicated = log.iter().filter_map(|entry| match &entry.step.input {
        StepInput::Duplicate(envelope, copy) => Some((envelope.id.copy, copy.copy)),
        _ => None,
    });
    assert!(duplicated.into_iter().all(|copies| copies == (0, 1)));
}

#[test]
fn the_rate_of_duplicates_is_correct_under_load() {
    let mut live = LiveSession::start(&without_recovery(3));
    live.run("dup 20\nburst 400 keys=400\nsettle");
    let total = live.total();
    let expected = (total.receives.iter().sum::<u64>() - total.duplicated) / 5;
    let tolerance = expected / 4;
    assert!(total.duplicated.abs_diff(expected) < tolerance, "{} of {expected}", total.duplicated);
}

#[test]
fn duplicates_made_by_a_command_and_by_a_rule_have_different_names() {
    let mut live = LiveSession::start(&ClusterOptions::embedded(3));
    live.run("pause\nput x 1\ndup kind=PreAccept\ndup 100\nrun\nsettle");
    let log = &live.cluster.view().log;
    let duplicates = log.iter().filter_map(|entry| match &entry.step.input {
        StepInput::Duplicate(envelope, copy) if envelope.id.number == 0 => Some(copy.to_string()),
        _ => None,
    });
    let duplicates: Vec<_> = duplicates.filter(|name| name.starts_with("R0")).collect();
    assert_eq!(duplicates, ["R0-0/1", "R0-0/2"]);
}

/// Starts five replicas. R2 panics when it processes the key `boom`.
fn start_with_panic(recover_after: Option<Duration>) -> LiveSession {
    let panic_at = Some((ReplicaId(2), "boom".into()));
    LiveSession::start(&ClusterOptions { recover_after, panic_at, ..ClusterOptions::embedded(5) })
}

/// Waits until `count` answers have arrived, and returns them.
fn wait_for_answers(live: &mut LiveSession, count: usize) -> Vec<String> {
    let mut answers = Vec::new();
    for _ in 0..300 {
        let output = live.run("sleep 100ms\nsettle");
        answers.extend(output.into_iter().filter(|line| !line.contains(" is open")));
        if answers.len() >= count {
            break;
        }
    }
    answers
}

/// Waits until the trace contains this line.
fn wait_for_line(live: &mut LiveSession, expected: &str) {
    for _ in 0..300 {
        live.run("sleep 20ms");
        if live.cluster.view().trace.iter().any(|line| line.to_string() == expected) {
            return;
        }
    }
    let lines: Vec<_> = live.cluster.view().trace.iter().map(ToString::to_string).collect();
    panic!("missing in the trace: {expected}\n{}", lines.join("\n"));
}

const FAILED: &str = "R2 fails: injected panic at key boom";

#[test]
fn the_cluster_continues_after_a_replica_panics() {
    let mut live = start_with_panic(Some(Duration::from_millis(300)));
    // R2 panics while it processes the PreAccept from R0.
    assert_eq!(live.run("put x 1 @R0\nsettle\nput boom 1 @R0"), ["put x 1 = ok"]);
    wait_for_line(&mut live, FAILED);
    let failed = live.cluster.view().replica(ReplicaId(2)).clone();
    assert!(!failed.up && failed.timer.is_none());
    assert_eq!(failed.panic.as_deref(), Some("injected panic at key boom"));
    assert_eq!(live.try_run("put y 1 @R2"), Err("R2 is down".to_owned()));
    assert_eq!(live.try_run("wake R2"), Err("R2 is down".to_owned()));

    // The other replicas decide without R2, including the command that caused the panic.
    assert_eq!(wait_for_answers(&mut live, 1), ["put boom 1 = ok"]);
    live.run("put y 2 @R4");
    assert_eq!(wait_for_answers(&mut live, 1), ["put y 2 = ok"]);
    assert_eq!(live.cluster.view().replica(ReplicaId(2)).store.len(), 1);

    // R2 restarts with its durable votes. It learns the missed decisions when later commands need
    // them.
    live.run("restart R2\nput boom 3 @R2");
    assert_eq!(wait_for_answers(&mut live, 1), ["put boom 3 = ok"]);
    live.run("put y 3 @R2");
    assert_eq!(wait_for_answers(&mut live, 1), ["put y 3 = ok"]);
    wait_for_line(&mut live, "R4 R2.1 executed put y 3 = ok");
    let restarted = live.cluster.view().replica(ReplicaId(2)).clone();
    assert!(restarted.up && restarted.panic.is_none());
    assert_eq!(restarted.store, live.cluster.view().replica(ReplicaId(4)).store);
}

#[test]
fn clients_of_a_replica_that_panics_receive_an_error() {
    let mut live = start_with_panic(None);
    live.run("put boom 1 @R2");
    wait_for_line(&mut live, FAILED);
    assert_eq!(
        wait_for_answers(&mut live, 1),
        ["put boom 1 failed: R2 is down; its outcome is unknown"]
    );
    let lines: Vec<_> = live.cluster.view().trace.iter().map(ToString::to_string).collect();
    assert_eq!(lines, [FAILED], "the interrupted step sends nothing");

    // If `deliver` causes the panic, the command itself fails.
    let mut live = start_with_panic(None);
    live.run("pause\nput boom 1 @R1");
    let error = live.try_run("deliver to=R2").unwrap_err();
    assert_eq!(error, "R2 has failed: injected panic at key boom");
    live.run("restart R2\nrun\nsleep 1s");
    assert_eq!(wait_for_answers(&mut live, 1), ["put boom 1 = ok"]);
    wait_for_line(&mut live, "R0 R1.0 executed put boom 1 = ok");
    live.run("settle");
    let order = ReplicaId::all(5).map(|id| format!("{id}: R1.0")).collect::<Vec<_>>();
    assert_eq!(live.run("order"), order);
}
