//! Enter at the empty prompt does what the line above it says.

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
use epaxos_screens::app::screen_event::ScreenEvent;

use crate::LARGE;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const TWO_WRITES: [&str; 3] = ["pause", "put x 1", "put x 2 @R4"];

/// Returns what the line above the prompt announces, as `last_input` would write it.
pub fn announced(user: &User) -> Option<String> {
    let text = user.text();
    text.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["if", id, "is", "delivered:", ..] => Some(format!("deliver {id}")),
        ["if", id, "timer", "fires:", ..] => Some(format!("wake {}", id.strip_suffix("'s")?)),
        [id, "is", "next,", ..] => Some(format!("drop {id}")),
        _ => None,
    })
}

/// Returns the input of the last step.
pub fn last_input(user: &User) -> String {
    let step = &user.view().log.iter().next_back().unwrap().step;
    match &step.input {
        StepInput::Deliver(message) => format!("deliver {}", message.id),
        StepInput::Drop(message) => format!("drop {}", message.id),
        StepInput::Wake => format!("wake {}", step.replica),
        other => format!("{other:?}"),
    }
}

#[track_caller]
fn assert_enter(user: &mut User, expected: &str) {
    assert_eq!(announced(user).as_deref(), Some(expected), "{}", user.text());
    user.press("Enter");
    assert_eq!(last_input(user), expected);
}

#[test]
fn enter_triggers_the_row_that_the_user_has_chosen() {
    let mut user = User::with(ScriptedCluster::after(&TWO_WRITES), LARGE);
    user.press("Down Down :");
    assert!(user.text().contains("Enter deliver"));
    assert_enter(&mut user, "deliver R4-0");
    user.press("Esc G :");
    assert_enter(&mut user, "wake R4");
}

#[test]
fn the_oldest_message_is_next_in_whichever_order_they_reach_their_gates() {
    let mut cluster = ScriptedCluster::after(&TWO_WRITES);
    let is_held = |it: &Report| matches!(it, Report::Event(ClusterEvent::Held(..)));
    let (held, steps): (Vec<_>, Vec<_>) = cluster.take_reports().into_iter().partition(is_held);
    let mut user = User::with(cluster, LARGE);
    for report in steps.into_iter().chain(held.into_iter().rev()) {
        user.send(ScreenEvent::Reports(vec![report]));
    }
    user.press(":");
    assert_enter(&mut user, "deliver R0-0");
    assert_enter(&mut user, "deliver R0-1");
}

#[test]
fn the_preview_knows_of_rules_cuts_and_slow_motion() {
    for (first, expected) in
        [("hold to=R1", "deliver R0-1"), ("cut R0 R1", "drop R0-0"), ("slow", "deliver R0-0")]
    {
        let mut user = User::with(ScriptedCluster::after(&[first, "pause", "put x 1"]), LARGE);
        user.press(":");
        assert_enter(&mut user, expected);
    }
}

#[test]
fn in_the_past_enter_continues_the_run_and_nothing_else_is_announced() {
    let script = ["pause", "put x 1", "deliver R0-1", "deliver R0-0"];
    let mut user = User::with(ScriptedCluster::after(&script), LARGE);
    user.press("p p :");
    assert_eq!(announced(&user), None, "{}", user.text());
    user.press("Enter");
    assert_eq!(last_input(&user), "deliver R0-1");
}
