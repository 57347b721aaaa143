//! No sequence of random keys, clicks and sizes makes the monitor panic.

use epaxos_screens::app::screen_event::ScreenEvent;
use proptest::prelude::*;

use epaxos_testkit::monitor::picture;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::cases;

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
