//! The load generator counts every command once, and the latencies include waiting time.

use std::sync::Arc;
use std::time::Duration;

use assert_cmd::Command;
use epaxos_server::ClusterOptions;
use epaxos_tui::bench::load::{CallMode, Limit, Load, Progress};
use epaxos_tui::bench::pacing::Pace;
use epaxos_tui::bench::sample::Sample;
use epaxos_tui::bench::workload::Workload;
use epaxos_tui::bench::{BenchmarkPlan, BenchmarkTarget};
use futures::future::join_all;
use predicates::str::contains;
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::alone;
use crate::retry::retry_if_host_stalled;
use crate::support::processes::program_path;
use epaxos_testkit::live::{set_paused, start_embedded};
use epaxos_testkit::waiting::TIMEOUT;

fn load(call: CallMode, pace: Pace, limit: Limit) -> Load {
    let workload = Workload { keys: 100, ..Workload::default() };
    let (credentials, warm_up) = (None, Duration::ZERO);
    Load { clients: 3, call, pace, bare: false, credentials, workload, warm_up, limit }
}

/// A closed loop without pauses between commands.
fn closed(most: u64) -> Pace {
    Pace::InFlight { max: most, think: Duration::ZERO }
}

fn program() -> Command {
    Command::new(program_path())
}

/// Measures a cluster of three replicas once and checks the counts.
async fn count_answers(call: CallMode, batch: bool) {
    let options = ClusterOptions { batch, ..ClusterOptions::embedded(3) };
    let cluster = start_embedded(&options, None).expect("ports are free");
    let load = load(call, closed(30), Limit::Count(500));
    let target = BenchmarkTarget::Embedded(cluster);
    let plan = BenchmarkPlan { load, compare: true, rounds: 1 };
    let rounds = plan.run(&target, None, |_| Ok(())).await.expect("the run succeeds");
    let [round] = &rounds[..] else { panic!("the plan has one round") };
    // The replicas also answer and count the commands that are in flight when the last counted one
    // ends.
    let echo = round.bare.as_ref().expect("the plan compares transports");
    for measured in echo.iter().chain([&round.cluster]) {
        assert!((500..=530).contains(&measured.sample.answered()), "{call:?}");
    }
    let tally = round.cluster.stats.as_ref().expect("the cluster runs in this process");
    assert!((500..=530).contains(&tally.commands()), "{} {call:?}", tally.commands());
    assert_eq!(tally.answered[0], tally.commands(), "without conflicts, every path is fast");
    // Each instance needs a PreAccept, its reply and two Commits. A replica that waits too long
    // would send more.
    assert_eq!(tally.messages, 4 * tally.led, "{call:?}");
    assert!(if batch { tally.led < tally.commands() } else { tally.led == tally.commands() });
}

#[test]
#[ignore = "long"]
fn long_every_answer_is_counted_once_by_clients_and_replicas() {
    let _alone = alone();
    let runtime = Runtime::new().expect("a runtime");
    for (call, batch) in
        [(CallMode::Unary, false), (CallMode::Stream, false), (CallMode::Stream, true)]
    {
        retry_if_host_stalled(|| runtime.block_on(count_answers(call, batch)));
    }
}

#[test]
#[ignore = "long"]
fn long_the_load_does_not_wait_for_commands_due_after_its_end() {
    let _alone = alone();
    Runtime::new().expect("a runtime").block_on(end_slow_loads());
}

async fn end_slow_loads() {
    let cluster = start_embedded(&ClusterOptions::embedded(3), None).expect("ports");
    let hour = Pace::InFlight { max: 3, think: Duration::from_hours(1) };
    // Each client has a command about every half hour.
    let rate = Pace::Rate(3.0 / 1_800.0);
    let loads = [
        (CallMode::Unary, hour),
        (CallMode::Stream, hour),
        (CallMode::Unary, rate),
        (CallMode::Stream, rate),
    ];
    let loads = loads.map(async |(call, pace)| {
        let load = load(call, pace, Limit::Time(Duration::from_secs(5)));
        let endpoints = &cluster.config().endpoints;
        let sample = load.run(endpoints, &Arc::new(Progress::default()), async {}).await;
        let sample = sample.expect("a run without answers is valid");
        assert_eq!(sample.answered(), 0, "{call:?} {pace:?}");
    });
    join_all(loads).await;
}

/// Pauses a cluster for 700 ms during a load. The load ends after this many further answers.
async fn sample_with_a_pause(pace: Pace, answers: u64) -> Sample {
    let cluster = start_embedded(&ClusterOptions::embedded(3), None).expect("ports");
    let endpoints = cluster.config().endpoints.clone();
    let load = load(CallMode::Stream, pace, Limit::Time(TIMEOUT));
    let progress = Arc::new(Progress::default());
    let await_answers = async |count: u64| {
        let goal = progress.answered() + count;
        while progress.answered() < goal {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    let pause = tokio::time::timeout(TIMEOUT, async {
        await_answers(30).await;
        set_paused(&cluster, true).await;
        tokio::time::sleep(Duration::from_millis(700)).await;
        set_paused(&cluster, false).await;
        await_answers(answers).await;
        progress.stop();
    });
    let loaded = load.run(&endpoints, &progress, async {});
    let (sample, paused) = tokio::join!(loaded, pause);
    paused.expect("the answers arrive");
    cluster.shutdown().await;
    sample.expect("the run succeeds")
}

#[test]
fn an_open_loop_counts_waiting_commands_during_a_pause() {
    let _alone = alone();
    // On a busy host, a command takes 100 ms without any pause.
    let late = |sample: &Sample| sample.answered() - sample.latency.count_between(0, 400_000_000);
    let runtime = Runtime::new().expect("a runtime");
    retry_if_host_stalled(|| {
        // During the pause, 700 commands are due. 300 of them wait for more than 400 ms.
        let open = runtime.block_on(sample_with_a_pause(Pace::Rate(1_000.0), 400));
        assert!(late(&open) >= 200, "only {} of {} were late", late(&open), open.answered());
        // A closed loop sends no commands beyond those in flight.
        let closed = runtime.block_on(sample_with_a_pause(closed(6), 60));
        assert!(late(&closed) <= 12, "{} of {} were late", late(&closed), closed.answered());
    });
}

#[test]
fn the_program_prints_a_table_or_json() {
    let _alone = alone();
    let arguments = ["bench", "--count", "200", "--warm-up", "0s", "--in-flight", "20"];
    let options = ["--batch", "--compare-transport", "--rounds", "1"];
    let table = program().args(arguments).args(options).assert().success().stderr("");
    let table = String::from_utf8(table.get_output().stdout.clone()).expect("it is text");
    for part in [
        "3 replicas in this process",
        "bare unary",
        "bare stream",
        "of bare streams",
        "to execute",
        "fast 100.0 %",
    ] {
        assert!(table.contains(part), "{part} is missing in\n{table}");
    }
    retry_if_host_stalled(|| check_json(&arguments));
}

fn check_json(arguments: &[&str]) {
    let json = program().args(arguments).args(["--json", "--no-batch"]).assert().success();
    let json: Value = serde_json::from_slice(&json.get_output().stdout).expect("it is JSON");
    assert_eq!(json["fast"], 1.0);
    assert_eq!(json["messages_per_command"], 4.0);
    assert!(json["measured"]["throughput"].as_f64().expect("a number") > 0.0);
    assert!(json["measured"]["latency"]["p99.9"].as_f64().expect("a number") > 0.0);
    assert_eq!(json["ratio_to_bare_stream"], Value::Null);
}

#[test]
fn invalid_options_cause_an_error_with_a_reason() {
    let _alone = alone();
    for (arguments, reason) in [
        (vec!["--in-flight", "2", "--clients", "3"], "3 clients need --in-flight 3 or more"),
        (vec!["--conflict", "101"], "expected a number from 0 to 100"),
        (vec!["--rate", "0"], "expected a number from 0.1 to 100000000"),
        (vec!["--rate", "10", "--in-flight", "3"], "cannot be used with"),
        (vec!["--rate", "10", "--think", "1ms"], "cannot be used with"),
        (
            vec!["--value-size", "2000000"],
            "--value-size 2000000 exceeds the maximum of 1048576 bytes",
        ),
        (vec!["--config", "/nowhere.json"], "cannot read /nowhere.json"),
    ] {
        let failed = program().arg("bench").args(&arguments).assert().code(2);
        failed.stderr(contains(reason));
    }
}
