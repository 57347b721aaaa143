//! The charts and the tables of the metrics show one set of samples, and agree with the trace.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use epaxos_observe::events::cluster_event::Effect;
use epaxos_observe::metrics::series::Stage;
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, Event};
use epaxos_screens::command::ids::PaneId;

use crate::metrics::dashboard::assert_shows;
use crate::random_runs::generator::RandomRun;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::seeds_from;

const ROOMY: (u16, u16) = (150, 60);

/// Returns the numbers in the row of the table that begins with this name.
pub fn numbers(user: &User, name: &str) -> Vec<u64> {
    let text = user.text();
    let row =
        text.lines().find_map(|line| line.trim_start_matches(['│', '┃', ' ']).strip_prefix(name));
    row.unwrap_or_default().split_whitespace().filter_map(|word| word.parse().ok()).collect()
}

#[test]
fn commands_that_were_open_during_a_pause_are_left_out_everywhere() {
    let mut cluster = ScriptedCluster::slow(Duration::from_millis(1));
    cluster.run(&["put a 1", "sleep 10ms", "pause", "burst 10 conflict=100", "run", "sleep 50ms"]);
    let mut user = User::with(cluster, ROOMY);
    user.press("4");
    assert!(user.view().total().slows > 0);
    assert_shows(&user, &["11.0 answers/s", "p99 2.0ms", "commit p50: fast 2.0ms ┤"]);
    user.press("Tab f");
    assert_eq!((numbers(&user, "commit latency")[0], numbers(&user, "untimed")[0]), (11, 10));
}

#[test]
fn a_read_that_was_committed_during_a_pause_has_no_latency() {
    let mut cluster = ScriptedCluster::slow(Duration::from_millis(1));
    cluster.run(&["hold kind=Commit", "put x 1 @R1", "sleep 10ms", "get x @R2", "sleep 1ms"]);
    cluster.run(&["pause", "run", "sleep 20ms", "release", "sleep 10ms"]);
    assert_eq!(cluster.view().total().commit_latency.len(), 1);
    let total = cluster.view().series.total();
    assert_eq!(total.committed() - total.timed(Stage::Commit(None)), 1);
}

/// What the steps of a run say.
#[derive(Default)]
struct Traced {
    /// The fast, the slow and the recovered instances.
    instances: [u64; 3],
    /// The commands that were first committed on each path.
    commands: [u64; 3],
    answers: u64,
    counters: BTreeMap<&'static str, u64>,
}

fn traced(view: &View) -> Traced {
    let (mut traced, mut decided) = (Traced::default(), BTreeSet::new());
    let mut committed = BTreeSet::new();
    for effect in view.log.iter().flat_map(|entry| &entry.step.effects) {
        let name = match (effect, effect.event()) {
            (Effect::Send(_), _) => "total",
            (_, Some(Event::Recovering { .. })) => "recoveries",
            (_, Some(Event::TimerFired(_))) => "timers",
            (Effect::Reply(_), _) => {
                traced.answers += 1;
                continue;
            }
            (_, Some(Event::Status(change))) if change.to.is_committed() => {
                let is_first = decided.insert(change.instance);
                let path = match change.cause {
                    Cause::FastQuorum { .. } | Cause::SingleAcceptor { .. } => 0,
                    Cause::SlowQuorum { .. } => 1,
                    Cause::RecoveryQuorum { .. } if is_first => 2,
                    _ => continue,
                };
                traced.instances[path] += 1;
                // A later epoch may use the slot again.
                for command in change.payload.commands() {
                    traced.commands[path] +=
                        u64::from(committed.insert((change.instance, &command.request)));
                }
                continue;
            }
            _ => continue,
        };
        *traced.counters.entry(name).or_default() += 1;
    }
    traced
}

/// Returns the trace, after it has compared the screens with it.
fn check(run: &mut RandomRun) -> Traced {
    let traced = traced(run.user.cluster.view());
    run.user.app.set_window(None);
    run.user.resize(ROOMY.0, ROOMY.1);
    run.user.press("4");
    run.user.focus(PaneId::Charts);
    assert_eq!(run.user.view().series.total().commands, traced.commands, "{run}");
    run.user.resize(90, 140);
    run.user.focus(PaneId::Metrics);
    let first = |name| numbers(&run.user, name).first().copied().unwrap_or(0);
    assert_eq!(first("answer latency"), traced.answers, "{run}");
    assert_eq!(first("commit latency"), traced.answers, "{run}");
    assert_eq!(["fast path", "slow path", "recovered"].map(first), traced.commands, "{run}");
    let text = run.user.text();
    let led = text.split_once("instances led").map_or("", |(_, rows)| rows);
    let [fast, slow] = ["fast path", "slow path"].map(|name| {
        led.split_once(name)
            .map_or(0, |(_, row)| row.split_whitespace().next().unwrap().parse().unwrap())
    });
    assert_eq!([fast, slow, run.user.view().recovered], traced.instances, "{run}");
    for (name, count) in &traced.counters {
        assert_eq!(first(name), *count, "{name}: {run}");
    }
    traced
}

#[test]
fn scaled_the_metrics_agree_with_the_trace() {
    let (mut recovered, mut timed) = (0, 0);
    for seed in seeds_from(&[10], 16) {
        let mut run = RandomRun::new(seed);
        run.user.cluster.run(&["delay 2ms"]);
        for _ in 0..4 {
            (0..10).for_each(|_| run.advance());
            recovered += check(&mut run).instances[2];
        }
        timed += run.user.view().total().commit_latency.len();
    }
    assert!(recovered > 0 && timed > 0);
}

/// Clocks stop while the cluster is paused.
#[test]
fn decisions_while_paused_have_no_latency() {
    let mut user = User::conflict((120, 40));
    assert!(user.text().contains("commit -  exec -"), "{}", user.text());
    user.press("4 Tab f");
    let row = |user: &User, name: &str| {
        let screen = user.text();
        let row = screen.lines().find(|line| line.contains(name)).expect(name).to_owned();
        row.split_whitespace().take(5).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(row(&user, "commit latency"), "│commit latency 3 commands -");
    assert_eq!(row(&user, "answer latency"), "│answer latency 3 commands -");
    assert_eq!(row(&user, "execute latency"), "│execute latency 3 commands -");
    let mut cluster = ScriptedCluster::slow(Duration::from_millis(2));
    cluster.run(&["put x 1", "settle", "pause", "put x 2", "step all", "run", "settle"]);
    let mut user = User::with(cluster, (120, 40));
    user.press("4 Tab f");
    assert_eq!(row(&user, "commit latency"), "│commit latency 2 commands 4.0ms");
    assert_eq!(row(&user, "untimed"), "│untimed 1 commit open in");
}
