//! From the tail on the dashboard to its requests, and to the run without its cause.

use std::time::Duration;

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Step};
use epaxos_observe::metrics::series::{Request, Stage};
use epaxos_observe::text::time::short_time;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::RunKind;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::PaneId;

use super::{after, assert_shows, report};
use crate::commands::every_row::go;
use crate::front_ends::plain::pipe;
use crate::{SMALL, assert_screen};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

const LOSSY: [&str; 3] = ["delay 20ms..60ms", "loss 5", "load 20/s conflict=50"];

fn watched(lines: &[&str], seconds: u32) -> Viewer {
    let mut viewer = Viewer::new(5, SMALL, &[lines, &["metrics"]].concat());
    viewer.watch(seconds);
    viewer
}

fn click_on(viewer: &mut Viewer, words: &str) {
    let (x, y) =
        viewer.user.find(words).unwrap_or_else(|| panic!("{words}\n{}", viewer.user.text()));
    viewer.click(x, y);
}

fn finish_jobs(user: &mut User) {
    while user.app.context().has_job() {
        user.send(ScreenEvent::ContinueJob);
    }
}

fn p99(user: &User) -> String {
    short_time(user.view().series.total().percentile(99, Stage::Answer).unwrap())
}

#[test]
fn the_dashboard_names_the_cause_and_a_click_proves_it() {
    let mut viewer = watched(&LOSSY, 5);
    assert_screen!("tail_80x24", viewer.user);
    let before = p99(&viewer.user);
    click_on(&mut viewer, "what-if loss 0");
    finish_jobs(&mut viewer.user);
    let after = p99(&viewer.user);
    assert_shows(
        &viewer.user,
        &[&format!("answer p99 {before} {after}"), "cause of the tail loss conflict"],
    );
    assert_screen!("experiment_80x24", viewer.user);
}

#[test]
fn each_trouble_offers_the_line_that_removes_it() {
    for (lines, cause, line) in [
        ("delay 100ms R0 R1; put x 1", "slow-link R0→R1", "no slow-link"),
        ("crash R1; put x 1", "crash of R1, until resend timer 300ms", "no crash"),
        ("partition R0; put x 1; sleep 2s", "partition, R0 cut off", "no partition"),
        ("hold kind=PreAccept; put x 1; sleep 200ms; release", "hold: a rule holds", "no hold"),
        ("put x 1; put x 2 @R4", "conflict: further round trips", "no conflict"),
        ("hold to=R1; put x 1; drop to=R1; release", "loss, until resend timer 300ms", "loss 0"),
    ] {
        let lines: Vec<_> =
            ["delay 10ms"].into_iter().chain(lines.split("; ")).chain(["sleep 1s"]).collect();
        let mut user = after(ClusterConfig::new(5), &lines, SMALL);
        assert_shows(&user, &[cause, &format!("to prove it, type what-if {line} ")]);
        user.press(":");
        go(&mut user, &format!("what-if {line}"));
        finish_jobs(&mut user);
        let waits: Vec<_> =
            user.view().series.latest_requests().map(Request::answered_after).collect();
        assert!(waits.contains(&Some(Duration::from_millis(20))), "{line}: {waits:?}");
        assert!(
            waits.iter().all(|wait| *wait <= Some(Duration::from_millis(210))),
            "{line}: {waits:?}"
        );
        assert_shows(&user, &["waits that changed most"]);
    }
}

#[test]
fn a_bar_and_a_cause_lead_to_their_requests() {
    let mut viewer = watched(&LOSSY, 5);
    viewer.enter("load off");
    viewer.watch(8);
    let is_in_band =
        |request: &&Request| (200..500).contains(&request.answered_after().unwrap().as_millis());
    let count = viewer.user.view().series.latest_requests().filter(is_in_band).count();
    assert_shows(&viewer.user, &[&format!("■ {count} ")]);
    click_on(&mut viewer, "200ms..500ms");
    assert_eq!(viewer.user.focused(), PaneId::Clients);
    assert_shows(&viewer.user, &["/ answer>=200ms answer<500ms", &format!(" {count} of ")]);

    viewer.enter("metrics");
    viewer.press("Esc g Enter");
    assert_shows(&viewer.user, &["ms loss ", "lost "]);
    let rows = viewer.user.rows_of(PaneId::Clients).unwrap();
    let listed = rows.iter().filter(|row| row.contains(" x ")).count();
    assert!((1..=viewer.user.view().tail().requests).contains(&listed), "{rows:#?}");
}

#[test]
fn the_past_has_the_tail_of_its_time() {
    let lines = ["delay 10ms", "put x 1", "sleep 1s", "crash R1", "put x 2", "sleep 1s"];
    let mut user = after(ClusterConfig::new(5), &lines, SMALL);
    assert_shows(&user, &["crash of R1"]);
    user.go_to(9);
    assert_shows(&user, &["100% ■■■■■■ round-trip"]);
    assert!(!user.text().contains("what-if"), "{}", user.text());
}

#[test]
fn a_later_comparison_covers_the_span_that_both_branches_have() {
    let mut viewer = watched(&["delay 20ms", "load 20/s"], 3);
    viewer.enter("what-if delay 10ms");
    finish_jobs(&mut viewer.user);
    viewer.watch(3);
    viewer.enter("compare");
    finish_jobs(&mut viewer.user);
    let text = viewer.user.text();
    let row = text.lines().find_map(|line| line.strip_prefix("│answers/s")).expect(&text);
    let rates: Vec<f64> = row.split_whitespace().filter_map(|word| word.parse().ok()).collect();
    assert!((rates[0] - rates[1]).abs() < 1.0, "{text}");
    assert_shows(&viewer.user, &["first 2.", "answer p50 40ms 20ms"]);
}

#[test]
fn a_second_experiment_is_compared_with_the_first() {
    let lines = ["delay 10ms", "put y 1", "sleep 1s", "crash R1", "put x 1", "sleep 1s"];
    let mut user = after(ClusterConfig::new(5), &lines, SMALL);
    user.press(":");
    go(&mut user, "what-if no crash; what-if delay 5ms");
    assert_shows(&user, &["what-if delay 5ms, on top of alt1", "answer p99 20ms 10ms"]);
    go(&mut user, "compare");
    assert_shows(&user, &["compare alt1 alt2", "answer p99 20ms 10ms"]);
}

#[test]
fn a_pipe_has_the_tail_and_the_experiment() {
    let mut user = pipe();
    user.enter("delay 10ms; loss 100 R0 R1; put x 1; put y 1 @R2");
    let tail = "2 answers: 1 under 50ms, 0 50ms..100ms, 0 100ms..200ms, 1 200ms..500ms\n\
                where the slowest tenth waited, from 320ms:\n  94% loss, until resend timer 300ms\n  \
                6% round-trip: every command needs one\nto prove it, type what-if loss 0\n";
    let said = user.enter("metrics");
    assert!(said.contains(tail), "{said}");
    let said =
        user.enter("what-if without the losses").split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains("put x 1 (script#1) 320ms 20ms lost PreAccept to R1"), "{said}");
}

#[test]
fn an_experiment_on_processes_keeps_their_clocks_apart() {
    let lines = [
        "delay 10ms",
        "burst 10",
        "sleep 1s",
        "crash R1",
        "put x 1",
        "sleep 1s",
        "put y 1 @R3",
        "sleep 1s",
    ];
    let mut cluster = ScriptedCluster::after(&lines);
    let mut user = after(ClusterConfig::new(5), &[], SMALL);
    user.reopen_as(RunKind::Attached);
    user.tick(0);
    for mut report in cluster.take_reports() {
        if let Report::Event(ClusterEvent::Step(step)) = &mut report {
            user.set_clock(Duration::from_micros(step.now.0));
            let uptime = Duration::from_mins(1 + u64::from(step.replica.0));
            let timer = step.timer.map(|(due, timer)| (due + uptime, timer));
            *step = Step { now: step.now + uptime, timer, ..(**step).clone() }.into();
        }
        user.send(ScreenEvent::Reports(vec![report]));
    }
    user.press(":");
    go(&mut user, "what-if no crash R1");
    finish_jobs(&mut user);
    assert_shows(&user, &["answer p99 320ms 20ms", "answers 12 12"]);
}

#[test]
fn a_sleep_that_a_pause_cuts_short_does_not_age_the_requests() {
    let mut user = after(ClusterConfig::new(5), &["delay 100ms", "put x 1", "settle"], SMALL);
    user.tick(0);
    user.press(":");
    go(&mut user, "branch; load 50/s");
    user.runs_jobs = false;
    go(&mut user, "sleep 100s");
    user.set_clock(Duration::from_secs(2));
    user.send(ScreenEvent::ContinueJob);
    go(&mut user, "pause");
    finish_jobs(&mut user);
    let view = user.view();
    let last_step = view.log.iter().next_back().unwrap().time;
    assert!(view.conditions.paused && last_step < Duration::from_secs(99), "{}", user.text());
    assert!(view.series.present().abs_diff(last_step) < Duration::from_millis(50), "{last_step:?}");
}

#[test]
fn a_killed_process_stays_down_in_an_experiment_unless_that_spares_it() {
    for (line, is_up) in [("what-if loss 0", false), ("what-if no crash", true)] {
        let mut user = after(ClusterConfig::new(5), &["delay 10ms", "put x 1", "sleep 1s"], SMALL);
        let failure = Some("refused".into());
        report(&mut user, ClusterEvent::Reachability { replica: ReplicaId(4), failure });
        user.meanwhile(&["put y 1", "sleep 1s", "loss 1", "put z 1", "sleep 1s"]);
        user.press(":");
        go(&mut user, line);
        finish_jobs(&mut user);
        assert_shows(&user, &["answers 3 3"]);
        assert_eq!(user.view().replica(ReplicaId(4)).up, is_up, "{line}");
    }
}
