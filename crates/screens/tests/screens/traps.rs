//! Common defects of terminal programs that this monitor avoids.

use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use ratatui::style::{Color, Modifier};
use std::time::Duration;

use crate::scripted_cluster::ScriptedCluster;
use crate::space_time;
use crate::user::User;

const SIZES: [(u16, u16); 2] = [(120, 40), (80, 24)];

/// Keys that open each screen and its main display modes.
const VIEWS: [&str; 14] =
    ["1", "1 ?", "1 w", "2", "2 -", "2 +", "3", "3 m", "3 t", "4", "5", "7", "7 Right", "8"];

/// Opens a view of a cluster with every outcome of a message.
fn open(keys: &str, size: (u16, u16)) -> User {
    let mut user = User::with(space_time::message_outcomes(), size);
    user.press(keys);
    user
}

/// Duplicates have different names, and the key drops the one that the user clicked.
#[test]
fn the_clicked_duplicate_is_dropped() {
    let mut user =
        User::with(ScriptedCluster::after(&["pause", "put x 1", "dup R0-0", "dup R0-0"]), SIZES[0]);
    let (column, row) = user.find("R0-0/1").expect("a duplicate");
    user.click(column, row);
    user.press("d");
    let left: Vec<String> =
        user.view().in_flight.iter().map(|flight| flight.envelope.id.to_string()).collect();
    assert_eq!(left, ["R0-0", "R0-1", "R0-0/2"]);
}

/// Lists have no fixed limit, such as ten rows.
#[test]
fn lists_scroll_to_their_last_item() {
    let mut user = User::with(ScriptedCluster::after(&["burst 60 keys=30", "settle"]), SIZES[0]);
    user.press("3 G");
    assert!(user.text().contains("59 "), "{}", user.text());
    user.press("5 G");
    assert!(user.text().contains("k9"), "{}", user.text());
    user.press("2 g");
    assert!(user.text().contains("#0 "), "{}", user.text());
}

#[test]
fn opening_help_loses_no_key() {
    let mut user = User::new(SIZES[0]);
    user.press("? p a u s e");
    assert!(user.text().contains("> pause"), "{}", user.text());
}

#[test]
fn keys_and_values_may_use_any_script() {
    for size in SIZES {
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

/// The arrow of a lost message ends with a cross.
#[test]
fn lost_messages_are_in_the_diagram() {
    let user = open("2", SIZES[0]);
    let crosses =
        user.text().lines().filter(|line| line.contains('─') && line.contains("x ")).count();
    assert!(crosses >= 2, "{}", user.text());
}

#[test]
fn every_screen_can_be_read_without_unicode() {
    for size in SIZES {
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
    for size in SIZES {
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
    for size in SIZES {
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

/// The app does not redraw an idle screen.
#[test]
fn an_idle_screen_is_not_redrawn() {
    for keys in ["1", "2", "3", "4", "5", "7", "8"] {
        let mut user = User::conflict(SIZES[0]);
        user.press(keys);
        // The periodic checks complete in the first seconds, and the charts show the last minute.
        let quiet = if keys == "4" { 66 } else { 6 };
        (1..quiet).for_each(|second| user.tick(second));
        let before = (user.app.context().feedback.revision, user.view().version);
        for second in quiet..quiet + 34 {
            user.send(ScreenEvent::Tick(Duration::from_secs(second)));
        }
        assert_eq!((user.app.context().feedback.revision, user.view().version), before, "{keys}");
    }
}

/// The selected row is marked by a character, not by its style alone.
#[test]
fn a_selection_is_marked_and_reversed() {
    for (keys, size) in [("1", SIZES[0]), ("2", SIZES[1]), ("3", SIZES[0]), ("8", SIZES[1])] {
        let mut user = User::held(size);
        user.press(keys);
        let (x, y) = user.find("│►").expect("a mark");
        let buffer = user.buffer();
        let row = (x..buffer.area.width).map(|x| buffer[(x, y)].modifier);
        assert!(row.into_iter().any(|style| style.contains(Modifier::REVERSED)), "{keys}");
    }
}
