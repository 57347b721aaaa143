//! Effects of keys, clicks and typed commands.

use epaxos_observe::network::filter::Filter;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::action::Action;
use epaxos_screens::action::PlayerAction;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::effect::UiEffect;
use epaxos_screens::pane_key::PaneKey;
use epaxos_screens::panes::deliverable::DeliverablePane;
use epaxos_screens::panes::deliverable::deliverables::Deliverable;
use epaxos_screens::panes::trace::TracePane;
use epaxos_screens::widgets::overlay::Overlay;
use proptest::prelude::*;

use crate::picture;
use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;
use epaxos_testkit::size::cases;

use crate::{LARGE, SMALL};

/// Returns the name of the selected message.
fn selected(user: &User) -> String {
    match user.panes().of::<DeliverablePane>().list.selected() {
        Some(Deliverable::Message(id)) => id.to_string(),
        other => panic!("no message is selected but {other:?}"),
    }
}

#[test]
fn a_typed_command_is_executed_and_answered() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("put x 1");
    user.press("Enter");
    assert!(user.text().contains("put x 1 = ok"), "{}", user.text());
    user.type_in("@R3");
    user.press("Enter");
    user.type_in("get x");
    user.press("Enter");
    assert!(user.text().contains("get x = 1"), "{}", user.text());
    assert_eq!(user.app.context().selection.target, ReplicaId(3));
    assert!(user.text().contains("R3>"));
}

#[test]
fn enter_delivers_the_selected_duplicate() {
    let mut cluster = ScriptedCluster::new(3);
    cluster.run(&["pause", "put x 1", "dup R0-0"]);
    let mut user = User::with(cluster, LARGE);
    // The duplicate differs from the original only in its name.
    user.press("j");
    assert_eq!(selected(&user), "R0-0/1");
    user.press("Enter");
    let left: Vec<_> =
        user.cluster.view().in_flight.iter().map(|flight| flight.envelope.id).collect();
    assert!(left.iter().any(|id| id.to_string() == "R0-0"));
    assert!(left.iter().all(|id| id.to_string() != "R0-0/1"));
}

#[test]
fn a_row_stays_selected_when_earlier_rows_disappear() {
    let mut user = User::held(LARGE);
    user.press("j");
    let before = selected(&user);
    user.press("n");
    assert_eq!(selected(&user), before);
    user.press("d");
    assert_ne!(selected(&user), before, "it was dropped");
}

#[test]
fn a_timer_selected_by_default_yields_to_messages() {
    let mut cluster = ScriptedCluster::new(3);
    cluster.run(&["pause", "put x 1"]);
    let mut user = User::with(cluster, LARGE);
    user.press("d");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        Some(Deliverable::Timer(ReplicaId(0)))
    );
    user.press("i");
    user.type_in("put y 2 @R1");
    user.press("Enter Esc");
    assert_eq!(selected(&user), "R1-0");
    user.press("G");
    let timer = user.panes().of::<DeliverablePane>().list.selected();
    assert_eq!(timer, Some(Deliverable::Timer(ReplicaId(1))));
    user.press("i");
    user.type_in("put z 3 @R2");
    user.press("Enter Esc");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        timer,
        "the user has selected this timer"
    );
}

#[test]
fn enter_fires_a_timer_of_a_paused_cluster() {
    let mut user = User::held(LARGE);
    user.press("G");
    assert_eq!(
        user.panes().of::<DeliverablePane>().list.selected(),
        Some(Deliverable::Timer(ReplicaId(4)))
    );
    let steps = user.cluster.view().log.len();
    user.press("d");
    assert!(user.text().contains("a timer can only be fired"));
    user.press("Enter");
    assert!(user.cluster.view().log.len() > steps);
}

#[test]
fn keys_hold_release_pause_and_run() {
    let mut user = User::held(LARGE);
    user.press("r");
    assert!(user.cluster.view().conditions.holds.is_empty());
    user.press("h");
    assert_eq!(user.cluster.view().conditions.holds.len(), 1);
    user.press("r Space");
    assert!(!user.cluster.view().conditions.paused);
    assert!(user.text().contains("RUN"));
    user.press("Space");
    assert!(user.text().contains("PAUSED"));
    user.press("n");
    assert!(user.text().contains("! no message is held"), "{}", user.text());
}

#[test]
fn scrolling_back_stops_following_and_the_end_resumes_it() {
    let mut user = User::conflict(LARGE);
    user.focus(PaneId::Trace);
    assert!(user.panes().of::<TracePane>().list.follow);
    user.press("k k");
    assert!(!user.panes().of::<TracePane>().list.follow);
    let seen = user.panes().of::<TracePane>().list.selected(user.view()).map(|line| line.n);
    user.meanwhile(&["put z 1", "settle"]);
    assert_eq!(user.panes().of::<TracePane>().list.selected(user.view()).map(|line| line.n), seen);
    user.press("G");
    assert!(user.panes().of::<TracePane>().list.follow);
}

#[test]
fn the_filter_applies_while_the_user_types() {
    let mut user = User::conflict(LARGE);
    let all = user.panes().of::<TracePane>().list.len(user.view());
    user.press("Tab /");
    user.type_in("event:status");
    let some = user.panes().of::<TracePane>().list.len(user.view());
    assert!(0 < some && some < all);
    user.press("Enter");
    assert_eq!(
        (user.app.mode(), user.panes().of::<TracePane>().list.len(user.view())),
        (Mode::Normal, some)
    );
    user.press("i");
    user.type_in("put x 3");
    user.press("Enter Esc");
    assert!(
        user.panes().of::<TracePane>().list.len(user.view()) > some,
        "new lines pass the filter too"
    );
    user.press("Esc");
    assert!(!user.panes().of::<TracePane>().list.is_filtered());
}

#[test]
fn the_palette_executes_the_chosen_command() {
    let mut user = User::held(LARGE);
    user.press("?");
    user.type_in("go to the metrics");
    user.press("Enter");
    assert_eq!(user.shown(), Screen::Metrics);
    user.press("?");
    user.type_in(":burst");
    user.press("Enter");
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "burst "));
    for (typed, paused) in [("run", false), ("pause", true), ("hold", true)] {
        user.press("Esc ?");
        user.type_in(typed);
        user.press("Enter");
        assert_eq!(user.cluster.view().conditions.paused, paused, "{typed} needs no arguments");
    }
    assert!(user.cluster.view().conditions.holds.iter().any(Filter::is_any));
    user.press("i F1");
    assert!(matches!(user.app.window(), Some(Overlay::Palette(_))), "F1 works at the prompt");
}

/// The table of an instance and the start of its dependency picture are visible immediately.
#[test]
fn an_instance_is_explained_without_scrolling() {
    let mut user = User::conflict(LARGE);
    user.press("g j Enter");
    let text = user.text();
    for part in ["┌ Instance R0.0", "DIFFERENT", "same decision on 5/5 replicas", "R0.0 put x 1"]
    {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn the_palette_offers_only_available_commands() {
    let offers = |user: &User, command: Action| user.app.allows(&command);
    let user = User::new(LARGE);
    assert!(
        !offers(&user, Action::Pane(PaneKey::Drop))
            && !offers(&user, Action::Player(PlayerAction::Step))
    );
    let user = User::held(LARGE);
    assert!(
        offers(&user, Action::Pane(PaneKey::Drop))
            && offers(&user, Action::Player(PlayerAction::Step))
    );
}

#[test]
fn long_output_can_be_scrolled() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("help all");
    user.press("Enter");
    assert!(matches!(user.app.window(), Some(Overlay::Output(_))));
    let first = user.text();
    user.press("PgDn");
    assert_ne!(user.text(), first);
    user.press("PgUp");
    assert_eq!(user.text(), first);
    user.press("Esc");
    assert!(user.app.window().is_none());
    assert_eq!(user.app.mode(), Mode::Prompt, "Esc closes only the output");
}

#[test]
fn escape_never_quits_and_control_c_does() {
    let mut user = User::conflict(SMALL);
    user.press("6 f i Esc Esc Esc Esc Esc Esc");
    assert_eq!(user.effects, []);
    user.press("i ? C-c");
    assert_eq!(user.effects, [UiEffect::Quit]);
    user.press("Esc Esc q C-z C-l");
    assert_eq!(user.effects[1..], [UiEffect::Quit, UiEffect::Suspend, UiEffect::Redraw]);
}

/// Terminals report Esc and an immediately following key as Alt with that key.
#[test]
fn alt_with_a_key_acts_as_escape_and_the_key() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.press("A-q");
    assert_eq!((user.app.mode(), &user.effects[..]), (Mode::Normal, &[UiEffect::Quit][..]));
    user.press("i A-C-z");
    assert_eq!((user.app.mode(), &user.effects[1..]), (Mode::Normal, &[UiEffect::Suspend][..]));
    user.press("i");
    user.type_in("put x");
    // In a line, such keys edit it or do nothing, as in a shell.
    user.press("A-q A-b A-d");
    assert_eq!(user.effects.len(), 2);
    assert_eq!((user.app.mode(), user.app.prompt().text()), (Mode::Prompt, "put "));
}

#[test]
fn pasted_commands_are_executed_together_or_not_at_all() {
    let mut user = User::new(SMALL);
    user.send(ScreenEvent::Paste("put x 1\rput y 2\r".to_owned()));
    assert_eq!(user.cluster.view().total().proposals, 2);
    user.send(ScreenEvent::Paste("put x 3\nputt x 4\n".to_owned()));
    assert_eq!(user.cluster.view().total().proposals, 2);
    assert_eq!(user.app.prompt().text(), "putt x 4");
    assert!(user.text().contains("pasted line 2 of 2"), "{}", user.text());
}

#[test]
fn a_rejected_line_stays_at_the_prompt() {
    let mut user = User::new(SMALL);
    user.press("i");
    user.type_in("put ключ");
    user.press("Enter");
    assert_eq!(user.app.prompt().text(), "put ключ");
    assert!(user.text().contains("put needs the value"));
    user.type_in(" ценность");
    user.press("Enter");
    assert_eq!(user.app.prompt().text(), "");
    assert_eq!(user.cluster.view().total().proposals, 1);
}

#[test]
fn a_click_selects_and_a_second_click_delivers() {
    let mut user = User::held(LARGE);
    let (column, row) = user.find("R2-0").expect("it is held");
    let steps = user.cluster.view().log.len();
    user.click(column, row);
    assert_eq!((selected(&user).as_str(), user.cluster.view().log.len()), ("R2-0", steps));
    user.click(column, row);
    assert_eq!(user.cluster.view().log.len(), steps + 1);
    let (column, row) = user.find("5 Store").expect("a tab");
    user.click(column, row);
    assert_eq!(user.shown(), Screen::Store);
    user.press("1");
    user.focus(PaneId::Instances);
    let (column, row) = user.find("PP").expect("an instance's cell");
    user.click(column, row);
    assert_eq!(user.focused(), PaneId::Instances);
    assert_eq!(
        user.app.context().selection.instance.map(|selected| selected.to_string()).as_deref(),
        Some("R0.0")
    );
}

#[test]
fn the_selection_survives_other_screens_and_sizes() {
    let mut user = User::held(LARGE);
    user.press("j j");
    let (before, text) = (selected(&user), user.text());
    user.press("2 3 4 5 6 7 8 1");
    user.resize(1, 1);
    user.text();
    user.resize(LARGE.0, LARGE.1);
    assert_eq!((selected(&user), user.text()), (before, text));
}

#[test]
fn a_small_terminal_shows_one_pane_and_a_tiny_one_shows_the_minimum_size() {
    let mut user = User::held((60, 16));
    assert!(user.text().contains("Deliverable"));
    user.press("Tab");
    assert!(user.text().contains("Trace"));
    user.resize(59, 16);
    assert!(user.text().contains("59x16 is too small; the monitor needs 60x16"));
}

/// The app draws only visible rows. `benches/frame.rs` of the program measures the time.
#[test]
#[ignore = "long"]
fn long_a_frame_of_a_long_run_allocates_as_much_as_one_of_a_short_run() {
    let [short, long] = [200, 2_000].map(|count| {
        let burst = format!("burst {count} conflict=10");
        let mut user = User::with(ScriptedCluster::after(&[&burst, "settle"]), LARGE);
        assert!(user.view().trace.len() > 25 * count);
        user.text();
        allocation_counter::measure(|| {
            for _ in 0..10 {
                user.press("k");
                user.text();
            }
        })
    });
    assert!(long.count_total < short.count_total * 5 / 4, "{long:?} against {short:?}");
    assert!(long.bytes_total < short.bytes_total * 5 / 4, "{long:?} against {short:?}");
}

#[derive(Clone, Debug)]
enum Input {
    Keys(String),
    Type(String),
    Line(&'static str),
    Paste(String),
    Resize(u16, u16),
    Click(u16, u16),
    Tick(u64),
}

const NAMED: &str = "Enter Esc Tab BackTab Up Down Left Right PgUp PgDn Space F1 C-d C-u C-l";

fn action() -> impl Strategy<Value = Input> {
    let named: Vec<&str> = NAMED.split(' ').collect();
    let lines = [
        "put x 1",
        "put x 2 @R4",
        "get x @R2",
        "burst 7 conflict=50",
        "pause",
        "run",
        "step",
        "step all",
        "hold kind=Commit",
        "release",
        "wake R1",
        "status",
        "order",
        "help",
        "oops",
    ];
    prop_oneof![
        4 => proptest::sample::select(named).prop_map(|key| Input::Keys(key.to_owned())),
        4 => "[1-4nduhrwofimgGjkl/?: ]".prop_map(|key| Input::Keys(key.replace(' ', "Space"))),
        2 => proptest::sample::select(lines.to_vec()).prop_map(Input::Line),
        1 => "\\PC{0,8}".prop_map(Input::Type),
        1 => "\\PC{0,8}(\n\\PC{0,8})?".prop_map(Input::Paste),
        2 => (0u16..200, 0u16..60).prop_map(|(width, height)| Input::Resize(width, height)),
        1 => (0u16..200, 0u16..60).prop_map(|(column, row)| Input::Click(column, row)),
        1 => (0u64..9).prop_map(Input::Tick),
    ]
}

proptest! {
    #![proptest_config(cases(48))]

    /// After any input and at any size, the screen can be drawn.
    #[test]
    fn scaled_no_input_panics(
        replicas in proptest::sample::select(vec![3usize, 5, 7, 9]),
        actions in proptest::collection::vec(action(), 0..40),
        ascii in any::<bool>(),
    ) {
        let mut user = User::with(ScriptedCluster::new(replicas), (100, 30));
        user.app.settings_mut().ascii = ascii;
        for action in actions {
            match action {
                Input::Keys(keys) => user.press(&keys),
                Input::Type(text) => user.type_in(&text),
                Input::Line(line) => {
                    user.press("Esc Esc i C-u");
                    user.type_in(line);
                    user.press("Enter Esc");
                }
                Input::Paste(text) => user.send(ScreenEvent::Paste(text)),
                Input::Resize(width, height) => user.resize(width, height),
                Input::Click(column, row) => user.click(column, row),
                Input::Tick(seconds) => user.tick(seconds),
            }
            let buffer = user.buffer();
            prop_assert!(!ascii || picture::text(&buffer).is_ascii());
        }
    }
}
