//! A long command shows its progress, and `pause`, `cancel` and Ctrl-C act on it at once.

use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::model::effect::UiEffect;

use crate::LARGE;
use crate::commands::every_row::{go, person, refusal};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

fn proposals(user: &User) -> u64 {
    user.view().total().proposals
}

#[test]
fn a_pause_suspends_a_sleep_and_run_continues_it() {
    let mut viewer = Viewer::new(3, LARGE, &["sleep 10s"]);
    viewer.watch_for("busy: sleep 10s (20%)", 3);
    viewer.enter("pause");
    viewer.enter("put x 1");
    viewer.enter("step all");
    viewer.watch(20);
    let text = viewer.user.text();
    assert!(text.contains("suspended: sleep 10s (20%)") && proposals(&viewer.user) == 1, "{text}");
    viewer.enter("run");
    viewer.enter("get x");
    viewer.watch_for("busy: sleep 10s (90%), 1 waiting", 8);
    viewer.watch_for("get x = 1", 2);
}

#[test]
fn cancel_and_the_first_ctrl_c_end_a_command() {
    for lines in [&["sleep 1h"][..], &["delay 20s", "put x 1", "settle"], &["burst 2000"]] {
        for is_key in [false, true] {
            let mut viewer = Viewer::new(3, LARGE, lines);
            if is_key {
                viewer.press("C-c");
            } else {
                viewer.enter("cancel");
            }
            let text = viewer.user.text();
            assert!(text.contains(&format!("{} is stopped", lines[lines.len() - 1])), "{text}");
            assert!(proposals(&viewer.user) < 500 && viewer.user.effects.is_empty());
            viewer.press("C-c");
            assert_eq!(viewer.user.effects, [UiEffect::Quit]);
        }
    }
}

#[test]
fn a_paste_keeps_its_order_and_ends_with_cancel() {
    for cancels in [false, true] {
        let mut viewer = Viewer::new(3, LARGE, &[]);
        viewer.enter("sleep 2s\npause");
        viewer.watch(1);
        assert!(!viewer.user.view().conditions.paused);
        if cancels {
            viewer.enter("cancel");
        }
        viewer.watch(2);
        assert_eq!(viewer.user.view().conditions.paused, !cancels);
    }
}

#[test]
fn a_burst_in_a_branch_takes_turns_with_the_keyboard() {
    for stop in ["cancel", "pause"] {
        let mut user = person(ScriptedCluster::new(3));
        user.runs_jobs = false;
        go(&mut user, "branch; burst 10000");
        user.send(ScreenEvent::ContinueJob);
        go(&mut user, stop);
        let before = proposals(&user);
        user.send(ScreenEvent::ContinueJob);
        assert!(user.view().conditions.paused && before <= 300, "{stop}: {before}");
        assert_eq!(proposals(&user), before);
        go(&mut user, "run");
        user.send(ScreenEvent::ContinueJob);
        assert_eq!(proposals(&user) > before, stop == "pause");
    }
}

#[test]
fn cancel_says_that_nothing_is_running() {
    let mut user = person(ScriptedCluster::new(3));
    go(&mut user, "burst 5; cancel");
    assert_eq!(refusal(&user).as_deref(), Some("nothing is running"));
}
