//! Every screen can be read without Unicode, without colours, on a light terminal, and with text of any script.

use crate::LARGE;
use crate::SMALL;
use crate::panes::space_time;
use epaxos_screens::cells::theme::Theme;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use ratatui::style::Color;
use ratatui::style::Modifier;

/// Keys that open each screen and its main display modes.
const VIEWS: [&str; 14] =
    ["1", "1 ?", "1 w", "2", "2 -", "2 +", "3", "3 m", "3 t", "4", "5", "7", "7 Right", "8"];

/// Opens a view of a cluster with every outcome of a message.
fn open(keys: &str, size: (u16, u16)) -> User {
    let mut user = User::with(space_time::message_outcomes(), size);
    user.press(keys);
    user
}

#[test]
fn every_screen_can_be_read_without_unicode() {
    for size in [LARGE, SMALL] {
        for keys in VIEWS {
            let mut user = open(keys, size);
            user.app.settings_mut().ascii = true;
            let text = user.text();
            assert!(text.is_ascii(), "{keys}: {text}");
            assert!(!text.contains('?') || text.matches('?').count() < 8, "{keys}: {text}");
        }
    }
}

/// Colour never carries information alone. Without colour the characters, including the selection
/// mark, are the same.
#[test]
fn every_screen_can_be_read_without_colour() {
    for size in [LARGE, SMALL] {
        for keys in VIEWS {
            let coloured = open(keys, size);
            let mut plain = open(keys, size);
            plain.app.settings_mut().theme = Theme::Mono;
            assert_eq!(coloured.text(), plain.text(), "{keys}");
            let buffer = plain.buffer();
            let colours = buffer.content.iter().filter(|cell| {
                // The overview draws lanes in the terminal's own grey.
                let plain = [Color::Reset, Color::DarkGray];
                !plain.contains(&cell.fg) || cell.bg != Color::Reset
            });
            assert_eq!(colours.count(), 0, "{keys}");
        }
    }
}

/// The light theme uses no light text colours and no background but that of a component.
#[test]
fn every_screen_can_be_read_on_a_light_terminal() {
    for size in [LARGE, SMALL] {
        for keys in VIEWS {
            let mut user = open(keys, size);
            user.app.settings_mut().theme = Theme::Light;
            let buffer = user.buffer();
            let light = [Color::White, Color::LightYellow, Color::Yellow, Color::LightCyan];
            let unreadable = buffer
                .content
                .iter()
                .filter(|cell| {
                    light.contains(&cell.fg)
                        || ![Some(Color::Reset), Theme::Light.band().bg].contains(&Some(cell.bg))
                })
                .count();
            assert_eq!(unreadable, 0, "{keys}");
        }
    }
}

/// The selected row is marked by a character, not by its style alone.
#[test]
fn a_selection_is_marked_and_reversed() {
    for (keys, size) in [("1", LARGE), ("2", SMALL), ("3", LARGE), ("8", SMALL)] {
        let mut user = User::held(size);
        user.press(keys);
        let (x, y) = user.find(if keys == "2" { "►•" } else { "│►" }).expect("a mark");
        let buffer = user.buffer();
        let row = (x..buffer.area.width).map(|x| buffer[(x, y)].modifier);
        assert!(row.into_iter().any(|style| style.contains(Modifier::REVERSED)), "{keys}");
    }
}

#[test]
fn keys_and_values_may_use_any_script() {
    for size in [LARGE, SMALL] {
        for text in ["größe 漢字", "ключ значение", "🦀 e\u{301}\u{301}", "مفتاح قيمة"]
        {
            let mut user = User::with(ScriptedCluster::after(&["pause"]), size);
            user.press("i");
            user.type_in(&format!("put {text}"));
            user.press("Left Left Enter Esc n n n n n");
            for keys in VIEWS {
                user.press("Esc Esc Esc");
                user.press(keys);
                user.buffer();
            }
            assert_eq!(user.view().total().proposals, 1, "{text}");
        }
    }
}
