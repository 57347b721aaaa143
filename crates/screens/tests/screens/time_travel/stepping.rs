//! Stepping through a run: playback, marks of changes, previews and breakpoints.

use std::time::Duration;

use epaxos_observe::control::pending_input::PendingInput;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::panes::space_time::SpaceTimePane;
use ratatui::style::Modifier;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const LARGE: (u16, u16) = (120, 40);

fn steps(user: &User) -> u64 {
    user.cluster.view().log.len()
}

fn tick(user: &mut User, milliseconds: u64) {
    user.send(ScreenEvent::Tick(Duration::from_millis(milliseconds)));
}

#[test]
fn playback_steps_at_the_chosen_rate_until_the_cluster_is_idle() {
    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1"]), LARGE);
    user.press("s");
    let at_first = steps(&user);
    tick(&mut user, 1_000);
    assert_eq!(steps(&user), at_first + 1, "playback takes the first step immediately");
    tick(&mut user, 1_200);
    assert_eq!(steps(&user), at_first + 1);
    tick(&mut user, 1_500);
    assert_eq!(steps(&user), at_first + 2);
    user.press("> >");
    assert!(user.text().contains("playing at 10 steps/s"));
    tick(&mut user, 1_600);
    tick(&mut user, 1_700);
    assert_eq!(steps(&user), at_first + 4);
    for tick_number in 0..30 {
        tick(&mut user, 2_000 + 100 * tick_number);
    }
    assert!(user.text().contains("no message is left to deliver"));
    assert!(!user.app.context().playback.is_on());
}

#[test]
fn the_playback_key_pauses_a_running_cluster_and_stops_playback() {
    let mut user = User::new(LARGE);
    user.press("s");
    assert!(user.view().conditions.paused && user.app.context().playback.is_on());
    user.press("s");
    assert!(!user.app.context().playback.is_on());
    user.press("< < < < < < <");
    assert!(user.text().contains("playback rate: 1 step in 4s"));
}

#[test]
fn a_round_delivers_the_held_messages_and_settling_delivers_all() {
    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1", "put y 2 @R3"]), LARGE);
    let before = steps(&user);
    user.press("N");
    assert_eq!(steps(&user), before + 4, "two PreAccepts for each command");
    user.press("T");
    assert!(user.view().in_flight.is_empty());
    assert!(user.text().contains("fast 2"));
}

#[test]
fn changes_are_marked_until_the_next_step() {
    let mut user = User::held((200, 60));
    let marked = |user: &User, text: &str, offset: u16| {
        let (x, y) = user.find(text).expect(text);
        user.buffer()[(x + offset, y)].modifier.contains(Modifier::UNDERLINED)
    };
    user.press("Enter");
    let first = user.view().log.iter().next_back().unwrap().step.replica;
    assert!(marked(&user, &format!("{first}*"), 0), "{}", user.text());
    user.press("Enter");
    let second = user.view().log.iter().next_back().unwrap().step.replica;
    assert_ne!(first, second);
    assert!(marked(&user, &format!("{second}*"), 0));
    assert!(user.find(&format!("{first}*")).is_none(), "{}", user.text());
    // A running cluster has no marks.
    user.press("Space");
    assert!(user.find(&format!("{second}*")).is_none());
}

#[test]
fn the_preview_of_a_message_matches_its_delivery() {
    let mut user = User::held(LARGE);
    for _ in 0..12 {
        let Some(next) = user.app.context().selection.input else { break };
        let preview = user.app.context().requests().preview().of(next).expect("a preview").to_vec();
        let before = user.view().trace_len;
        user.press("Enter");
        let view = user.view();
        let lines: Vec<String> =
            view.trace.iter().filter(|line| line.n >= before).map(ToString::to_string).collect();
        // Messages that no rule holds any longer are delivered automatically, in separate steps.
        assert_eq!(preview[preview.len() - lines.len()..], lines[..], "{preview:#?}");
    }
}

#[test]
fn previews_take_no_steps() {
    let mut user = User::held(LARGE);
    let before = steps(&user);
    user.press("j j j k G g j");
    assert_eq!(steps(&user), before);
    user.press("2 j j j j j j");
    assert!(matches!(user.app.context().selection.input, Some(PendingInput::Deliver(_))));
    assert_eq!(steps(&user), before);
}

#[test]
fn a_breakpoint_pauses_the_cluster_and_shows_the_step() {
    let mut user = User::new(LARGE);
    for line in ["break kind=Commit", "break key=z path=slow", "put x 1 @R1"] {
        user.press("i");
        user.type_in(line);
        user.press("Enter Esc");
    }
    assert!(user.view().conditions.paused);
    assert!(user.text().contains("break kind=commit at #"), "{}", user.text());
    user.press("2");
    assert_eq!(user.shown(), Screen::SpaceTime);
    let hit = user.view().breakpoint_hit.clone().expect("a breakpoint hit");
    assert_eq!(
        user.panes().of::<SpaceTimePane>().cursor.steps.selected_step(user.view()).unwrap().id,
        hit.entry
    );
    assert!(user.text().contains("Commit"));
}

#[test]
fn presentation_mode_plays_slowly_and_explains_each_step() {
    for size in [LARGE, (80, 24)] {
        let mut user = User::with(ScriptedCluster::held(), size);
        user.press("2 V Enter");
        let rate = user.app.context().playback.rate();
        assert_eq!(rate, "1 step in 2s");
        user.press("n");
        let entry = user.view().log.iter().next_back().unwrap().clone();
        let sentence = epaxos_analysis::explain::sentence(user.view(), &entry);
        let first: Vec<&str> = sentence.split(' ').take(3).collect();
        assert!(user.text().contains(&first.join(" ")), "{sentence}\n{}", user.text());
        // Playback also explains each step.
        user.press("s");
        tick(&mut user, 10_000);
        assert!(user.text().contains("PLAY"), "{}", user.text());
        let entry = user.view().log.iter().next_back().unwrap().clone();
        let sentence = epaxos_analysis::explain::sentence(user.view(), &entry);
        let first: Vec<&str> = sentence.split(' ').take(3).collect();
        assert!(user.text().contains(&first.join(" ")), "{sentence}\n{}", user.text());
        user.press("s V");
        assert!(!user.app.context().settings.presenting);
    }
}

#[test]
fn the_step_key_delivers_messages_between_distant_sites() {
    let script = ["topology revisited-5", "pause", "put x 1"];
    let mut user = User::with(ScriptedCluster::after(&script), LARGE);
    user.press("n n : Enter Enter");
    assert_eq!(user.view().log.len(), 5, "{}", user.text());
    assert!(user.text().contains("fast path, answers ok"), "{}", user.text());
}
