//! Timers belong to the player: a wait is visible, and steps lead through it.

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::FrontEnd;
use epaxos_screens::RunKind;
use epaxos_screens::chrome::outline::Outline;
use fastrand::Rng;

use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::scaled;

const ORPHAN: [&str; 5] = ["slow", "pause", "put x 1", "step 2", "crash R0"];

/// The runs in which time can pass.
#[derive(Clone, Copy, Debug)]
enum Run {
    Live,
    Page,
    Past,
    Recording,
    Lesson,
    Demo,
}

const RUNS: [Run; 6] = [Run::Live, Run::Page, Run::Past, Run::Recording, Run::Lesson, Run::Demo];

/// Returns a paused cluster with undecided writes, lost messages and a crashed leader.
fn troubled(run: Run, random: &mut Rng) -> Viewer {
    let lines: &[&str] = match run {
        Run::Live | Run::Page | Run::Recording => &["put y 1"],
        Run::Past => &["put y 1", "back 3"],
        Run::Lesson => &["learn 2", "screen overview", "branch"],
        Run::Demo => &["demo"],
    };
    let mut viewer = Viewer::new(5, SMALL, lines);
    viewer.watch(1);
    match run {
        Run::Page => viewer.user.app.settings_mut().front_end = FrontEnd::Page,
        Run::Recording => {
            viewer.user.open_recording();
            viewer.end_cluster();
        }
        _ => {}
    }
    viewer.enter(random.choice(["slow off", "slow", "slow 2s"]).unwrap());
    viewer.enter("pause");
    let size = viewer.user.view().replicas.len();
    let victim = random.usize(..size);
    for leader in [victim, random.usize(..size), random.usize(..size)] {
        viewer.enter(&format!("put x {leader} @R{leader}"));
        viewer.enter(&format!("step {}", random.u8(1..3)));
    }
    viewer.enter(&format!("drop to=R{}", random.usize(..size)));
    viewer.enter(&format!("crash R{victim}"));
    assert!(has_open_instance(&viewer), "{run:?}\n{}", viewer.user.text());
    viewer
}

fn has_open_instance(viewer: &Viewer) -> bool {
    viewer.user.view().replicas.iter().any(|replica| replica.up && !replica.open.is_empty())
}

#[test]
fn scaled_while_an_instance_is_open_the_picture_changes_each_second() {
    for (index, run) in (0..).zip(RUNS) {
        for seed in 0..scaled(10) {
            let mut random = Rng::with_seed(seed * 10 + index);
            let mut viewer = troubled(run, &mut random);
            viewer.enter(random.choice(["overview", "graph", "store", "stage"]).unwrap());
            viewer.enter(random.choice(["heal", "loss 30", "partition R0 R1 | R2"]).unwrap());
            viewer.enter("run");
            let look = |viewer: &Viewer| (viewer.user.app.context().version(), viewer.user.text());
            let mut before = look(&viewer);
            let mut still = 0;
            for _ in 0..30 {
                (0..5).for_each(|_| viewer.glance());
                if !has_open_instance(&viewer) {
                    break;
                }
                let now = look(&viewer);
                still = if now.0 != before.0 && now.1 != before.1 { 0 } else { still + 1 };
                let says_why = now.1.contains("NO MAJORITY");
                assert!(still < 2 || says_why, "{run:?}, seed {seed}\n{}", now.1);
                before = now;
            }
        }
    }
}

#[test]
fn scaled_with_a_majority_steps_alone_decide_every_instance() {
    for (index, run) in (0..).zip(RUNS) {
        let mut timers = 0;
        for seed in 0..scaled(10) {
            let mut random = Rng::with_seed(seed * 10 + index);
            let mut viewer = troubled(run, &mut random);
            for round in 0.. {
                if !has_open_instance(&viewer) {
                    break;
                }
                assert!(round < 500, "{run:?}, seed {seed}\n{}", viewer.user.text());
                timers += u32::from(viewer.user.view().in_flight.is_empty());
                match random.choice(["Enter", ".", "step"]).unwrap() {
                    "step" => viewer.enter("step"),
                    key => viewer.press(key),
                }
            }
            assert!(viewer.user.app.context().checks().violations().is_empty());
        }
        assert!(timers > 0, "{run:?}");
    }
}

#[test]
fn the_announced_replica_recovers_at_the_announced_time() {
    for size in [SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &ORPHAN);
        viewer.enter("run");
        viewer.watch_for("R1 timeout 3s", 3);
        viewer.watch_for("R1 recovers R0.0 in 3s", 0);
        viewer.watch(2);
        viewer.watch_for("next: R1 in 1s", 0);
        viewer.watch_for("R1 began a recovery", 1);
        assert!(viewer.user.view().in_flight.delayed() > 0, "its messages are slow again");
    }
}

#[test]
fn the_page_has_the_countdown() {
    let mut viewer = Viewer::new(5, LARGE, &ORPHAN);
    viewer.user.app.settings_mut().front_end = FrontEnd::Page;
    viewer.enter("run");
    viewer.watch_for("R1 timeout 3s", 3);
    assert!(format!("{:?}", Outline::of(&viewer.user.app)).contains("recovers R0.0 in 3s"));
}

#[test]
fn a_step_previews_its_timer_and_lets_the_time_pass_for_all() {
    let mut viewer = Viewer::new(5, SMALL, &ORPHAN);
    viewer.enter("kill R1");
    viewer.press(".");
    viewer.watch_for("R0 is down, so the message is lost", 0);
    viewer.watch_for("in 4242ms", 0);
    viewer.press("Enter");
    viewer.watch_for("if R1's timer fires", 1);
    viewer.watch_for("in 4242ms", 0);
    viewer.press("Enter Enter");
    let [first, second] = [1, 2].map(|id| viewer.user.view().replica(ReplicaId(id)).now);
    assert!(first == second && first.0 >= 3_000_000, "{first:?} {second:?}");
}

#[test]
fn keys_that_are_ahead_of_the_cluster_take_the_same_steps() {
    let keys = ["Enter"; 8].join(" ");
    let [mut patient, mut hasty] = [(); 2].map(|()| Viewer::new(5, SMALL, &ORPHAN));
    patient.press(&keys);
    hasty.press_at_once(&keys);
    patient.watch(1);
    hasty.watch(1);
    assert_eq!(hasty.user.text(), patient.user.text());
}

fn attached_orphan() -> Viewer {
    let mut viewer = Viewer::new(5, SMALL, &[]);
    viewer.user.reopen_as(RunKind::Attached);
    for line in ORPHAN {
        viewer.enter(line);
    }
    viewer
}

#[test]
fn scripts_challenges_and_other_processes_fire_no_timer_with_a_step() {
    let mut film = Viewer::new(5, SMALL, &ORPHAN);
    film.user.app.settings_mut().front_end = FrontEnd::Film;
    let mut attached = attached_orphan();
    let mut challenge = Viewer::new(5, SMALL, &["learn decide-twice"]);
    for viewer in [&mut film, &mut attached, &mut challenge] {
        viewer.enter("step all");
        let steps = viewer.user.view().log.len();
        viewer.enter("step");
        viewer.press(".");
        assert_eq!(viewer.user.view().log.len(), steps);
    }
}

#[test]
fn a_later_answer_does_not_bring_an_unknown_outcome_back() {
    let mut viewer = Viewer::new(5, SMALL, &["slow", "put x 1", "put x 2 @R4", "crash R0"]);
    viewer.watch_for("outcome unknown", 0);
    viewer.watch(15);
    viewer.watch_for("put x 2 = ok", 0);
    assert!(!viewer.user.text().contains("outcome unknown"), "{}", viewer.user.text());
}

#[test]
fn a_countdown_promises_no_recovery_without_a_majority() {
    let mut viewer = Viewer::new(5, SMALL, &["partition R0 R1", "put x 1", "crash R0"]);
    viewer.watch_for("R1 tries a recovery in 3s, but reaches no majority.", 3);
}

#[test]
fn an_attached_monitor_still_leads_to_wake() {
    let mut viewer = attached_orphan();
    viewer.enter("step all");
    viewer.watch_for("Type wake R1 to go on", 0);
    viewer.enter("step");
    viewer.watch_for("wake R1 fires the next timer", 0);
}

#[test]
fn a_countdown_stands_under_the_command_that_waits_and_not_under_a_finished_one() {
    for (size, screen) in [(SMALL, "overview"), (SMALL, "stage"), (LARGE, "overview")] {
        let mut viewer =
            Viewer::new(5, size, &[screen, "partition R0 R1", "put x 1", "put y 2 @R3"]);
        viewer.watch_for("put y 2 = ok", 2);
        let subject =
            |viewer: &Viewer| viewer.user.app.context().selection.instance.unwrap().to_string();
        for _ in 0..25 {
            let text = viewer.user.text();
            let has_countdown = text.contains("lacks replies") || text.contains("tries a recovery");
            assert!(!has_countdown || subject(&viewer) == "R0.0", "{text}");
            viewer.glance();
        }
        assert_eq!(subject(&viewer), "R0.0");
        viewer.watch_for("► R", 0);
    }
    let mut viewer = Viewer::new(5, SMALL, &["partition R0 R1", "put x 1"]);
    viewer.watch_for("put x 1    ► R0 lacks replies", 2);
}
