//! All text has a contrast of at least 4.5 to 1, as WCAG 2 defines it, in every theme.

use epaxos_screens::cells::theme::{Theme, fixed_color};
use ratatui::buffer::Cell;
use ratatui::style::{Color, Modifier};

use crate::LARGE;
use crate::appearance::sizes;
use crate::course::lessons;
use crate::panes::space_time;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

/// The text and the background of common terminals.
const DARK: [(u32, u32); 4] =
    [(0xcc_cccc, 0), (0xcc_cccc, 0x1e_1e1e), (0xff_ffff, 0x30_0a24), (0xab_b2bf, 0x28_2c34)];
const LIGHT: [(u32, u32); 2] = [(0, 0xff_ffff), (0x33_3333, 0xfd_f6e3)];

fn luminance(color: Color, default: u32) -> f64 {
    let [_, red, green, blue] = default.to_be_bytes();
    let parts = match color {
        Color::Reset => [red, green, blue],
        Color::Indexed(index) => fixed_color(index).expect("a fixed colour"),
        other => panic!("terminals disagree about {other}"),
    };
    let linear = |part: u8| match f64::from(part) / 255.0 {
        part @ ..=0.04045 => part / 12.92,
        part => ((part + 0.055) / 1.055).powf(2.4),
    };
    let [red, green, blue] = parts.map(linear);
    0.2126 * red + 0.7152 * green + 0.0722 * blue
}

fn contrast(cell: &Cell, (text, background): (u32, u32)) -> f64 {
    let (one, other) = (luminance(cell.fg, text) + 0.05, luminance(cell.bg, background) + 0.05);
    one.max(other) / one.min(other)
}

fn check(user: &mut User, keys: &str) {
    for theme in Theme::ALL {
        user.app.settings_mut().theme = theme;
        let terminals = match theme {
            Theme::Light => LIGHT.to_vec(),
            Theme::Mono => [&DARK[..], &LIGHT].concat(),
            Theme::Dark | Theme::Contrast => DARK.to_vec(),
        };
        let buffer = user.buffer();
        let is_text = |cell: &Cell| cell.symbol().chars().any(char::is_alphanumeric);
        for at in buffer.area.positions().filter(|at| is_text(&buffer[*at])) {
            let cell = &buffer[at];
            let is_readable = !cell.modifier.contains(Modifier::DIM)
                && terminals.iter().all(|terminal| contrast(cell, *terminal) >= 4.5);
            assert!(is_readable, "{theme:?}, {keys}, {at}: {cell:?}\n{}", user.text());
        }
    }
}

#[test]
fn scaled_every_letter_of_every_screen_is_readable() {
    for keys in
        sample(sizes::view_keys().into_iter().chain(["1 ?", "1 w", "1 : x", "1 p p", "1 K"]))
    {
        for cluster in [ScriptedCluster::conflict, space_time::message_outcomes] {
            let mut user = User::with(cluster(), LARGE);
            user.press(keys);
            check(&mut user, keys);
        }
    }
    let mut user = lessons::open(Some(1), LARGE);
    user.press("b");
    check(&mut user, "a lesson");
}

#[test]
fn the_measure_agrees_with_known_values() {
    let grey = |index| Cell::default().set_fg(Color::Indexed(index)).clone();
    assert!((contrast(&Cell::default(), LIGHT[0]) - 21.0).abs() < 0.01);
    // #767676 is the palest grey that is readable on white.
    assert!(contrast(&grey(243), LIGHT[0]) >= 4.5 && contrast(&grey(244), LIGHT[0]) < 4.5);
}
