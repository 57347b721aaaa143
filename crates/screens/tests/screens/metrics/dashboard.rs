//! The dashboard of the screen Metrics.

pub mod reading;
mod recount;
mod stalls;
mod tail;

use std::collections::BTreeSet;
use std::time::Duration;

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::RunKind;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;

use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

pub use reading::{Dashboard, assert_shows};

/// Its charts have 72 columns.
const WIDE: (u16, u16) = (95, 24);
const HUGE: (u16, u16) = (200, 55);

fn after(config: ClusterConfig, lines: &[&str], size: (u16, u16)) -> User {
    let mut cluster = ScriptedCluster::with_config(config);
    cluster.run(lines);
    cluster.settles = false;
    let mut user = User::with(cluster, size);
    user.press("4");
    user
}

/// A load from the second 3, a crash at 7, a restart at 12, and the present at 16.
fn with_a_crash(size: (u16, u16)) -> Viewer {
    let mut viewer = Viewer::new(5, size, &["metrics", "delay 20ms"]);
    for (seconds, line) in [(3, "load 4/s conflict=50"), (4, "crash R1"), (5, "restart R1")] {
        viewer.watch(seconds);
        viewer.enter(line);
    }
    viewer.watch(4);
    viewer
}

fn report(user: &mut User, event: ClusterEvent) {
    user.send(ScreenEvent::Reports(vec![Report::Event(event)]));
}

#[test]
fn one_command_shows_its_messages_and_its_latency_and_fills_no_chart() {
    for size in [SMALL, LARGE, HUGE] {
        let mut user = after(ClusterConfig::new(5), &["delay 1ms", "put x 1", "settle"], size);
        user.tick(0);
        assert_shows(&user, &["1.0 answers/s 0 waiting p50 2.0ms p99 2.0ms 8.0 m", " 100% "]);
        user.tick(600);
        assert_shows(
            &user,
            &[" 0 answers/s", "whole run: p50 2.0ms p99 2.0ms 8.0 m", " 100% ", "30s idle"],
        );
        if size == SMALL {
            assert_shows(&user, &["commands led, whole run: R0 1 R1 0 R2 0"]);
        } else {
            assert_shows(&user, &["R0 1 ■ 2/0 0/2 4/0 6/2", "R1 0 0/1 1/0 0/1 1/2"]);
        }
        assert!(!user.text().contains(" Accept"), "{}", user.text());
        let dashboard = Dashboard::of(&user);
        for chart in [&dashboard.commands, &dashboard.latency] {
            let highest = chart.dots(0).iter().map(|(dot, _)| *dot).max();
            assert!(highest > Some(0) && highest <= Some(chart.full() / 2), "{}", user.text());
        }
    }
}

#[test]
fn the_messages_per_command_show_what_thriftiness_and_batches_save() {
    // The messages of an open command must not count yet.
    let load = ["delay 100ms", "load 10/s", "sleep 3s", "put open 1"];
    for (replicas, thrifty, used, other) in
        [(5, true, 8, 12), (5, false, 12, 8), (3, true, 4, 6), (7, true, 14, 18), (9, true, 18, 24)]
    {
        let mut config = ClusterConfig::new(replicas);
        config.options.thrifty = thrifty;
        let user = after(config, &load, LARGE);
        assert!(!user.view().in_flight.is_empty());
        let claim = format!("at best {used} messages, not {other}; 1.0 commands/batch");
        assert_shows(&user, &[&format!(" {used}.0 messages per command"), &claim]);
    }
    let batch = ["batch 'put a 1' 'put b 1' 'put c 1' 'put d 1'", "settle"];
    let mut user = after(ClusterConfig::new(5), &batch, SMALL);
    assert_shows(&user, &[" 2.0 messages per command", "R0 4 "]);
    user.press("Tab");
    assert_shows(&user, &["at best 8 messages, not 12; 4.0 commands/batch"]);
}

#[test]
fn every_size_has_the_figures_the_marks_and_each_replica() {
    let run =
        ["delay 5ms", "burst 9 conflict=100", "sleep 8s", "crash R1", "sleep 6s", "restart R1"];
    for replicas in [3, 5, 7, 9] {
        let mut user = after(ClusterConfig::new(replicas), &run, SMALL);
        for (width, height) in [SMALL, LARGE, HUGE] {
            user.resize(width, height);
            let last = format!(" R{} ", replicas - 1);
            assert_shows(&user, &["p99", "▲ crash R1", "▲ restart R1", "slowest tenth", &last]);
            let Dashboard { commands, latency, table, .. } = Dashboard::of(&user);
            assert!(commands.full() >= 3 * 4 && latency.full() >= 5 * 4, "{}", user.text());
            if (width, height) == SMALL {
                continue;
            }
            assert_shows(&user, &["sent/received", "thrifty", "PreAccept", "Commit"]);
            let headings: Vec<_> =
                table[0].split_whitespace().filter(|word| word.len() > 4).collect();
            assert_eq!(
                headings.iter().collect::<BTreeSet<_>>().len(),
                headings.len(),
                "{headings:?}"
            );
        }
    }
}

#[test]
fn kinds_without_room_share_a_column() {
    let run = ["hold kind=PreAcceptReply", "put x 1", "settle", "crash R0", "sleep 5s", "release"];
    let more = ["restart R0", "sleep 2s", "replace R2", "sleep 5s"];
    let user = after(ClusterConfig::new(5), &[&run[..], &more].concat(), (80, 40));
    assert_shows(&user, &[" more ", "recovered"]);
    let (_, cells) = Dashboard::of(&user).work("R1");
    let sent: u64 = cells.iter().map(|[sent, _]| sent).sum();
    assert_eq!(sent, user.view().replica(ReplicaId(1)).counters.sends_total());
}

#[test]
fn each_line_has_its_name_and_its_value_with_colours_and_without() {
    let run = ["delay 1ms", "burst 100", "settle", "put x 1", "put x 2 @R4", "settle"];
    let mut user = after(ClusterConfig::new(5), &run, SMALL);
    let top = Dashboard::of(&user).commands.dots(0).pop().unwrap();
    assert_eq!(top.1.fg, Theme::Dark.good().fg);
    for (theme, is_ascii) in [(Theme::Dark, false), (Theme::Mono, false), (Theme::Dark, true)] {
        user.app.settings_mut().theme = theme;
        user.app.settings_mut().ascii = is_ascii;
        assert_shows(
            &user,
            &["answers 102", "slow path 1.0", "p99 2.0ms ", "commit 2.0ms", "99% fast path"],
        );
    }
}

#[test]
fn a_single_command_shows_in_a_single_column() {
    let user =
        after(ClusterConfig::new(5), &["delay 1ms", "sleep 50s", "put x 1", "settle"], SMALL);
    let Dashboard { commands, latency, .. } = Dashboard::of(&user);
    assert!(commands.passes(1, 50..51) && latency.passes(2_000, 50..51), "{}", user.text());
}

#[test]
fn each_fault_and_each_change_has_its_mark() {
    for (lines, label) in [
        ("partition R0 R1 / R2 R3 R4; heal", "partition, heal"),
        ("cut R0 R1; loss 10; dup 5 R1 R2", "cut, loss 10%, dup 5% R1→R2"),
        ("loss 3; delay 2ms..7ms; heal", "loss 3%, delay 2ms..7ms, no loss, no delay"),
        (
            "delay 9ms; delay 5ms R0 R1; delay 1s kind=Commit",
            "delay 9ms, delay 5ms R0→R1, delay 1s kind=Commit",
        ),
        ("hold kind=Commit; release; pause", "hold, release, pause"),
        ("slow; slow off; topology revisited-5", "slow 400ms, slow off, topology"),
        ("load 2/s conflict=5; load off", "load 2/s conflict=5, load off"),
    ] {
        let lines: Vec<_> = lines.split("; ").collect();
        assert_shows(&after(ClusterConfig::new(5), &lines, SMALL), &[&format!("▲ {label} ")]);
    }
}

#[test]
fn crowded_marks_keep_their_labels_nearby() {
    let run = ["slow 50ms", "loss 1", "put x 1", "sleep 4s", "crash R1", "sleep 4s", "crash R2"];
    let user = after(ClusterConfig::new(5), &run, WIDE);
    assert_shows(&user, &["▲ loss +1 ▲ crash R1 ▲ crash R2"]);
    // A shortened label names the mark beside it.
    let run = ["crash R1", "sleep 2s", "restart R1", "sleep 6s", "crash R2"];
    let user = after(ClusterConfig::new(5), &run, WIDE);
    assert_shows(&user, &["▲ ▲ restart R1 +1 ▲ crash R2"]);
}

#[test]
fn a_click_goes_to_its_second_and_the_past_keeps_axis_and_marks() {
    let mut viewer = with_a_crash(WIDE);
    let live = viewer.user.view().series.clone();
    let load = viewer.user.find("▲ load 4/s").unwrap();
    let (crash, row) = viewer.user.find("▲ crash R1").unwrap();
    // The second click leads forward, and is on the other chart.
    for (x, y, second) in [(crash - 1, row - 1, 6), (crash, row - 7, 7)] {
        viewer.click(x, y);
        let view = viewer.user.view();
        assert_eq!(view.replica(ReplicaId(1)).up, second < 7);
        assert!((0..=second).all(|second| view.series.tally(second) == live.tally(second)));
        assert_eq!(view.series.tally(second + 1), None);
        assert_eq!(viewer.user.find("▲ load 4/s"), Some(load));
        assert_shows(&viewer.user, &["BACK", &format!("goto #{}", view.log.len() - 1)]);
    }
    viewer.enter("goto start");
    viewer.press(". .");
    assert_eq!(viewer.user.find("▲ load 4/s"), Some(load));
    viewer.click(75, row);
    assert!(viewer.user.app.context().timeline.replay().is_none());
}

#[test]
fn a_branch_continues_the_charts_without_the_load() {
    let mut viewer = with_a_crash(LARGE);
    let (x, y) = viewer.user.find("▲ restart R1").unwrap();
    viewer.click(x - 1, y);
    viewer.enter("put y 1");
    viewer.watch(4);
    viewer.enter("cut R2 R3");
    viewer.watch(3);
    assert_shows(&viewer.user, &["BRANCH", "▲ crash R1 ▲ load off ▲ cut", "18s here"]);
    let cut = viewer.user.find("▲ cut");
    viewer.enter("now");
    assert_shows(&viewer.user, &["▲ crash R1 ▲ restart R1"]);
    viewer.enter("switch alt1");
    // The sentence about the branch takes a row from the charts.
    viewer.user.clear_message();
    viewer.user.send(ScreenEvent::Frame);
    assert_eq!(viewer.user.find("▲ cut"), cut);
}

#[test]
fn skipped_seconds_are_unknown_and_cannot_be_visited() {
    let mut user = after(ClusterConfig::new(5), &["delay 1ms", "put x 1", "settle"], SMALL);
    user.tick(0);
    report(&mut user, ClusterEvent::Throttled { replica: ReplicaId(4), skipped: 9 });
    user.tick(2);
    user.cluster.run(&["sleep 2s", "put x 2", "settle"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert_shows(&user, &["? answers/s ? waiting", "? msgs/command", "0 ? ? ? ", "seen steps"]);
    let (x, y) = user.find("? ? ?").unwrap();
    user.click(x + 4, y);
    assert_shows(&user, &["the replay ends before that moment: the monitor skipped"]);
}

#[test]
fn a_replica_that_was_never_reached_has_no_zeros() {
    let mut user = after(ClusterConfig::new(5), &["pause", "put x 1"], LARGE);
    let failure = Some("refused".into());
    report(&mut user, ClusterEvent::Reachability { replica: ReplicaId(4), failure });
    assert_shows(&user, &["R3 0 0/0 0/0", "R4 ? ?/? ?/?", "R4 unreachable"]);
}

#[test]
fn an_empty_chart_says_why() {
    for (lines, reason) in [
        (&[][..], "To see both paths, type"),
        (&["put x 1", "settle"], "Simulated messages take no time"),
        (&["pause", "put x 1", "step all"], "Unknown: the commands were open in a pause"),
    ] {
        assert_shows(&after(ClusterConfig::new(5), lines, SMALL), &[reason]);
    }
}

#[test]
fn a_clock_that_is_set_ahead_does_not_stop_the_axis() {
    let ahead = ["clock R4 20s", "crash R4", "put x 1", "settle", "sleep 5s", "put x 2", "settle"];
    let user = after(ClusterConfig::new(5), &ahead, LARGE);
    let series = &user.view().series;
    assert_eq!([20, 25].map(|second| series.tally(second).unwrap().committed()), [1, 1]);
}

#[test]
fn attached_replicas_share_one_axis_whenever_their_processes_began() {
    let cluster = ScriptedCluster::after(&["delay 1ms", "put x 1", "settle"]);
    let mut user = after(ClusterConfig::new(5), &[], SMALL);
    user.reopen_as(RunKind::Attached);
    user.tick(0);
    user.tick(4);
    for entry in cluster.view().log.iter() {
        let uptime = Duration::from_mins(1 + u64::from(entry.step.replica.0));
        let step = Step { now: entry.step.now + uptime, ..(*entry.step).clone() };
        report(&mut user, ClusterEvent::Step(step.into()));
    }
    assert_shows(&user, &["4s now", "p50 2.0ms", "since attach"]);
    user.press("p");
    assert_shows(&user, &["4s here", "p50 2.0ms"]);
}

#[test]
fn the_smallest_terminal_keeps_the_figures_and_both_charts() {
    let mut user = after(ClusterConfig::new(5), &["delay 1ms", "put x 1", "settle"], (60, 16));
    for second in [0, 20] {
        user.tick(second);
        assert_shows(&user, &["p99 2.0ms", "100% fast path", "8.0 msgs/cmd", "run: R0 1 R1 0"]);
        let Dashboard { commands, latency, .. } = Dashboard::of(&user);
        assert!(!commands.dots(0).is_empty() && !latency.dots(0).is_empty(), "{}", user.text());
    }
}

#[test]
fn messages_that_show_no_instance_give_no_zeros() {
    let cluster = ScriptedCluster::after(&["put x 1", "settle"]);
    // The first message that lacks a field is the PreAccept, or its reply.
    for first_bare in [0, 1] {
        let mut user = after(ClusterConfig { external: true, ..ClusterConfig::new(5) }, &[], SMALL);
        for entry in cluster.view().log.iter() {
            let mut step = (*entry.step).clone();
            step.effects.retain(|effect| entry.id < first_bare || effect.event().is_none());
            report(&mut user, ClusterEvent::Step(step.into()));
        }
        assert_shows(&user, &["? answers/s ? waiting p50 ? p99 ? ? m", "0 ? ", "run: R0 ? R1 ?"]);
    }
}

#[test]
fn an_absurd_speed_from_another_process_overflows_nothing() {
    let cluster = ScriptedCluster::after(&["delay 100ms", "put x 1", "settle"]);
    let mut user = after(ClusterConfig::new(5), &[], SMALL);
    let mut conditions = user.view().conditions.clone();
    conditions.slow = SlowMotion::new(Duration::MAX);
    report(&mut user, ClusterEvent::Conditions(conditions));
    for entry in cluster.view().log.iter() {
        report(&mut user, ClusterEvent::Step(entry.step.clone()));
    }
    assert_shows(&user, &["100% fast path", "8.0 m"]);
}

#[test]
fn the_last_frame_of_an_idle_axis_says_that_it_waits() {
    let mut user = after(ClusterConfig::new(5), &["put x 1", "settle"], SMALL);
    (0..=30).for_each(|second| user.tick(second));
    assert_shows(&user, &["30s now"]);
    let drawn = user.app.context().feedback.revision;
    user.tick(31);
    assert!(user.app.context().feedback.revision > drawn);
    assert_shows(&user, &["30s idle"]);
}

#[test]
fn a_page_of_any_tiny_size_draws_the_dashboard() {
    let run = ["delay 1ms", "burst 4 conflict=100", "sleep 3s", "crash R1"];
    let mut user = after(ClusterConfig::new(5), &run, SMALL);
    user.app.settings_mut().front_end = epaxos_screens::FrontEnd::Page;
    for width in (0..14).chain([30]) {
        for height in (0..14).chain([20, 35]) {
            user.resize(width, height);
            assert_eq!(user.buffer().area.width, width);
        }
    }
    assert_shows(&user, &["crash R1", "latency"]);
}
