//! What the dashboard says while clients wait, and afterwards.

use std::num::NonZeroU64;

use epaxos_analysis::explain::Obstacle;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, ShownState, Step, StepInput,
};
use epaxos_observe::metrics::series::Stage;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::PaneId;

use super::{Dashboard, after, assert_shows, report};
use crate::random_runs::generator::RandomRun;
use crate::{LARGE, SMALL};
use epaxos_screens::RunKind;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::seeds_from;

/// R1 crashes with an open instance, on which all later writes depend.
fn after_a_crash(replicas: usize, size: (u16, u16)) -> Viewer {
    let mut viewer =
        Viewer::new(replicas, size, &["delay 100ms", "load 5/s conflict=100", "metrics"]);
    viewer.watch(2);
    viewer.enter("put x 1 @R1");
    viewer.glance();
    viewer.enter("crash R1");
    viewer
}

fn first_line(user: &User) -> String {
    let text = user.text();
    let line = text.lines().find(|line| line.contains("answers/s")).expect(&text);
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_stall_shows_while_it_lasts_and_stays_in_the_charts() {
    for (replicas, size) in [(5, SMALL), (9, SMALL), (5, LARGE)] {
        let mut viewer = after_a_crash(replicas, size);
        viewer.watch(3);
        let line = first_line(&viewer.user);
        for part in [" 0 answers/s ", " waiting up to ", " (R1 is down) why R1."] {
            assert!(line.contains(part), "{part}\n{}", viewer.user.text());
        }
        assert_shows(&viewer.user, &["no answer for 2.", "p99 ", "crash R1"]);

        viewer.watch(5);
        assert!(!viewer.user.text().contains("why R"), "{}", viewer.user.text());
        assert_shows(&viewer.user, &["no answer for 3.", "p99 3.", "crash of R1"]);
        let Dashboard { commands, .. } = Dashboard::of(&viewer.user);
        let each = commands.width() / 20;
        let is_zero = |column| commands.dots(column).iter().any(|(dot, _)| *dot == 0);
        assert!((4 * each..5 * each).any(is_zero), "{}", viewer.user.text());
    }
}

#[test]
fn the_answers_after_a_stall_do_not_flatten_the_other_seconds() {
    let run = [
        "delay 1ms",
        "hold kind=Commit",
        "load 9/s conflict=100",
        "sleep 5s",
        "release",
        "sleep 2s",
    ];
    let user = after(ClusterConfig::new(5), &run, SMALL);
    let commands = Dashboard::of(&user).commands;
    let shown = (0..commands.width()).find_map(|column| commands.overflow(column));
    let most = (0..8)
        .filter_map(|second| user.view().series.tally(second))
        .map(|tally| tally.reached(Stage::Answer))
        .max();
    assert_eq!(shown, most.map(|count| count.to_string()), "{}", user.text());
    assert!(commands.ends().unwrap()[1] <= 20.0, "{}", user.text());
}

#[test]
fn a_click_asks_the_offered_question() {
    let mut viewer = after_a_crash(5, SMALL);
    viewer.watch(2);
    let (x, y) = viewer.user.find("why R1.").unwrap();
    viewer.click(x, y);
    assert_shows(&viewer.user, &["Why is R1.", "R1 is down."]);
}

#[test]
fn the_first_line_names_each_obstacle() {
    for (lines, expected) in [
        ("crash R1; crash R2; crash R3; put x 1", "for R0.0 (no majority) why R0.0"),
        ("partition R0 R1; put x 1", "for R0.0 (no majority) why R0.0"),
        ("hold kind=PreAccept; put x 1", "for R0.0 (a hold rule) why R0.0"),
        ("delay 3s; put x 1", "for R0.0 (late messages) why R0.0"),
        ("loss 100; put x 1", "for R0.0 (lost PreAccept) why R0.0"),
        ("pause; put x 1 @R1; step; crash R1; run; put x 2 @R2", "for R1.0 (R1 is down) why R1.0"),
        (
            "pause; put x 1 @R1; step; partition R1; run; put x 2 @R2; crash R1; restart R1",
            "for R1.0 (R1 is cut off) why R1.0",
        ),
        ("delay 10s kind=Commit; put x 1 @R1; put x 2 @R2", "for R1.0 (late Commit) why R1.0 @R2"),
        (
            "pause; put x 1 @R1; round; round; drop kind=Commit; run; put x 2 @R2",
            "(lost Commit) why R1.0 @R2",
        ),
        ("hold kind=SealReply; replace R4; put x 1", "for R0, which is sealed why R0"),
    ] {
        let mut viewer = Viewer::new(5, LARGE, &["metrics"]);
        lines.split("; ").for_each(|line| viewer.enter(line));
        assert!(!first_line(&viewer.user).contains("why"), "{}", viewer.user.text());
        viewer.watch(2);
        let line = first_line(&viewer.user);
        assert!(line.contains("0 answers/s 1 waiting up to 2."), "{lines}\n{}", viewer.user.text());
        assert!(line.contains(expected), "{lines}\n{}", viewer.user.text());
        viewer.enter("pause");
        assert!(first_line(&viewer.user).contains(expected), "{lines}\n{}", viewer.user.text());
    }
}

#[test]
fn a_long_chain_always_has_its_obstacle() {
    let mut viewer =
        Viewer::new(3, LARGE, &["delay 4s kind=Commit", "load 6/s conflict=100", "metrics"]);
    viewer.watch(2);
    for _ in 0..12 {
        viewer.watch(1);
        assert!(first_line(&viewer.user).contains("(late Commit)"), "{}", viewer.user.text());
    }
}

#[test]
fn commands_that_a_leader_holds_back_have_an_obstacle() {
    let mut config = ClusterConfig::new(3);
    config.options.hold_after = NonZeroU64::new(2);
    let mut cluster = ScriptedCluster::with_config(config);
    cluster.run(&["delay 600ms", "load 10/s conflict=100"]);
    for _ in 0..100 {
        cluster.run(&["sleep 100ms"]);
        let view = cluster.view();
        assert_eq!(Obstacle::of(view).is_some(), view.series.waiting() > Some(0));
    }
    assert!(cluster.view().trace.iter().any(|line| line.to_string().contains("defers")));
}

#[test]
fn a_pause_is_named_at_once_because_it_stops_the_clock() {
    let user = after(ClusterConfig::new(5), &["put x 1", "settle", "pause", "put x 2 @R1"], SMALL);
    assert_shows(&user, &[" 0 answers/s 1 waiting for R1.0 (paused) why R1.0"]);
}

#[test]
fn slow_motion_alone_is_no_stall() {
    let mut viewer = Viewer::new(5, LARGE, &["slow 1s", "metrics", "put x 1", "put x 2 @R4"]);
    for _ in 0..6 {
        viewer.watch(1);
        let text = viewer.user.text();
        assert!(!text.contains("why R") && !text.contains("no answer"), "{text}");
    }
    assert_shows(&viewer.user, &["0 waiting p50 2.0s p99 4.0s"]);
}

#[test]
fn the_axis_goes_on_while_a_client_waits_without_a_step() {
    let mut user = after(ClusterConfig::new(5), &["hold kind=PreAccept", "put x 1"], SMALL);
    user.tick(0);
    user.tick(200);
    assert_shows(&user, &["1 waiting up to 200s", "no answer for 200s", "200s now"]);
    assert_eq!(Dashboard::of(&user).latency.ends(), Some([0.0, 200e6]), "the waits fill the chart");
}

#[test]
fn a_frame_does_not_visit_each_second_of_a_long_stall() {
    let recovery = ["pause", "put x 1 @R1", "step", "crash R1", "run", "sleep 9s"];
    let lines = [&recovery[..], &["hold kind=PreAccept", "put y 1"]].concat();
    let mut user = after(ClusterConfig::new(5), &lines, SMALL);
    user.tick(0);
    user.tick(1_000_000_000_000);
    assert_shows(&user, &["no answer for 1000000000000s"]);
    user.press("1");
    assert_shows(&user, &[" more "]);
}

#[test]
fn few_commands_count_the_whole_run() {
    let mut viewer = Viewer::new(5, SMALL, &["delay 1ms", "put x 1"]);
    viewer.watch(12);
    for line in ["pause", "put x 2 @R1", "step", "crash R1", "run", "metrics"] {
        viewer.enter(line);
    }
    viewer.watch(5);
    assert_shows(&viewer.user, &["whole run: p50 2.0ms p99 2.0ms 1 failed", "50% fast path"]);
}

#[test]
fn the_past_has_its_own_rates_in_every_pane() {
    let mut viewer = Viewer::new(5, LARGE, &["delay 1ms", "load 10/s"]);
    viewer.watch(4);
    viewer.enter("back");
    let bars = viewer.user.rows_of(PaneId::Counters).unwrap();
    assert!(bars[0].chars().filter(|sign| !sign.is_ascii()).count() >= 3, "{bars:?}");
    viewer.enter("metrics");
    let answers =
        viewer.user.view().total().proposals - viewer.user.view().series.waiting().unwrap();
    viewer.user.send(ScreenEvent::Execute(ScreenAction::FocusNext.into()));
    assert_shows(&viewer.user, &[&format!("answer latency {answers} commands")]);
    assert!(!viewer.user.text().contains("0/s "), "{}", viewer.user.text());
}

/// A monitor that attaches while a write has waited for five seconds.
fn attached(is_excerpt: bool) -> User {
    let cluster = ScriptedCluster::after(&["hold kind=PreAccept", "put x 1", "sleep 5s"]);
    let mut user = after(ClusterConfig::new(5), &[], SMALL);
    user.reopen_as(RunKind::Attached);
    let replica = ReplicaId(0);
    let host = cluster.simulated.host(replica);
    let shown = if is_excerpt {
        ShownState { excerpt: Some(host.excerpt(100_000).into()), ..ShownState::of(host.blank()) }
    } else {
        ShownState::of(host.clone())
    };
    let input = StepInput::Show(shown.into());
    let now = Time(5_000_000);
    let step = Step { replica, now, input, effects: Vec::new(), timer: None };
    report(&mut user, ClusterEvent::Step(step.into()));
    user
}

#[test]
fn clients_from_before_the_attach_count_or_are_unknown() {
    assert_shows(&attached(false), &["1 waiting up to 5.0s for R0.0"]);
    assert_shows(&attached(true), &["? waiting"]);
}

#[test]
fn the_clients_of_an_unreachable_replica_wait_no_longer() {
    let mut user = attached(false);
    let failure = Some("refused".into());
    report(&mut user, ClusterEvent::Reachability { replica: ReplicaId(0), failure });
    user.tick(0);
    user.tick(9);
    assert_shows(&user, &[" 0 waiting"]);
    assert!(!user.text().contains("no answer"), "{}", user.text());
}

/// Includes lagging replicas and changes of the members.
#[test]
fn scaled_the_waiting_clients_are_those_of_the_replicas_and_have_an_obstacle() {
    let mut most = 0;
    for seed in seeds_from(&[1, 2, 3], 200) {
        let mut run = RandomRun::new(seed);
        for _ in 0..40 {
            run.advance();
            let view = run.user.view();
            let hosts = view
                .ids()
                .filter(|id| view.replica(*id).up)
                .map(|id| run.user.cluster.simulated.host(id));
            let own = hosts.filter_map(|host| host.replica()).flat_map(Replica::waiting);
            let own = own.count() as u64;
            assert_eq!(view.series.waiting(), Some(own), "{run}");
            let is_slow = !view.conditions.slow.is_off();
            assert!(is_slow || Obstacle::of(view).is_some() == (own > 0), "{run}");
            most = most.max(own);
        }
    }
    assert!(most > 0);
}
