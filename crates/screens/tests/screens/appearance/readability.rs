//! Readability rules for the text of every pane. They hold whatever the accepted snapshots contain.

use epaxos_screens::action::Action;
use epaxos_screens::action::ScreenAction;
use epaxos_screens::app::App;
use epaxos_screens::cells::area::inner;
use epaxos_screens::cells::area::window;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::keys::KeyContext;
use epaxos_screens::widgets::overlay::Overlay;
use epaxos_screens::widgets::overlay::palette::MARK;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::SIZES;
use crate::appearance::sizes;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

/// Returns the first character of each cell of an area, row by row.
fn cells(buffer: &Buffer, area: Rect) -> Vec<Vec<char>> {
    let row = |y| (area.left()..area.right()).map(move |x| buffer[(x, y)].symbol().chars().next());
    (area.top()..area.bottom()).map(|y| row(y).map(|c| c.unwrap_or(' ')).collect()).collect()
}

fn text(row: &[char]) -> String {
    row.iter().collect()
}

/// Returns the length of the instance name or message name at the start of a text.
fn name_len(text: &[char]) -> Option<usize> {
    let digits = |from: usize| text[from..].iter().take_while(|c| c.is_ascii_digit()).count();
    let replica = text.first().filter(|c| **c == 'R').map(|_| digits(1)).filter(|len| *len > 0)?;
    let dot = 1 + replica;
    text.get(dot).filter(|c| ['.', '-'].contains(c))?;
    Some(digits(dot + 1)).filter(|len| *len > 0).map(|slot| dot + 1 + slot)
}

/// Returns the text from the first place where two columns touch.
fn touching(row: &[char]) -> Option<String> {
    let letter =
        |at: usize| row.get(at).is_some_and(|c| c.is_alphanumeric() || ['{', '#'].contains(c));
    let found = (0..row.len()).find(|at| {
        let after_name = name_len(&row[*at..]).is_some_and(|len| letter(at + len));
        let before_name =
            *at > 0 && name_len(&row[*at..]).is_some() && row[at - 1].is_alphanumeric();
        let after_end = ['…', '}'].contains(&row[*at]) && letter(at + 1);
        after_name || before_name || after_end
    });
    found.map(|at| text(&row[at..]))
}

/// Whether a row contains truncated text. A lone `…` stands for omitted items and does not count.
fn is_cut(row: &[char]) -> bool {
    let ends = |at: usize| row.get(at + 1).is_none_or(|next| *next == ' ');
    (1..row.len()).any(|at| row[at] == '…' && row[at - 1] != ' ' && ends(at))
}

/// Whether a table has more than [`SPARE`] adjacent columns that are blank in every row.
fn has_spare_columns(rows: &[Vec<char>]) -> bool {
    let width = rows.first().map_or(0, Vec::len);
    let blank = |x: usize| rows.iter().all(|row| row[x] == ' ');
    let mut run = 0;
    (0..width).any(|x| {
        run = if blank(x) { run + 1 } else { 0 };
        run > SPARE
    })
}

/// The maximum number of blank columns between two columns of fixed width.
const SPARE: usize = 8;

/// Whether a pane contains prose, which wraps to the next row.
fn is_prose(pane: PaneId) -> bool {
    matches!(pane, PaneId::Detail | PaneId::Event | PaneId::Why | PaneId::Lesson)
}

/// Returns the first count of one with a plural noun, such as `1 timers`.
fn wrong_plural(line: &str) -> Option<String> {
    // Tables separate a number and a name by more than one blank, which yields an empty word.
    let words: Vec<&str> = line.split(' ').collect();
    let found = words.windows(2).find(|pair| {
        let noun = pair[1].trim_matches(|c: char| !c.is_alphanumeric());
        let several =
            noun.len() > 2 && noun.ends_with('s') && noun.chars().all(char::is_alphabetic);
        pair[0].trim_start_matches(['(', '┌']) == "1" && several && !VERBS.contains(&noun)
    });
    found.map(|pair| pair.join(" "))
}

/// Words that can follow a count of one and end like a plural noun.
const VERBS: &[&str] = &["has", "was", "waits", "goes", "loses", "this", "depends"];

/// Checks the text of the whole screen.
fn check(user: &User, context: &str) {
    let buffer = user.buffer();
    let screen = user.text();
    for line in screen.lines() {
        assert_eq!(wrong_plural(line), None, "{context}\n{screen}");
    }
    for (pane, area) in &user.app.layout().panes {
        let rows = cells(&buffer, inner(*area));
        for row in &rows {
            assert_eq!(touching(row), None, "{pane:?}, {context}\n{screen}");
        }
        let cut = rows.iter().any(|row| is_cut(row));
        let below = rows.last().is_some_and(|row| row.iter().all(|c| *c == ' '));
        let room = if is_prose(*pane) { below } else { has_spare_columns(&rows) };
        assert!(!(cut && room), "{pane:?} truncates text but has room, {context}\n{screen}");
    }
}

fn clusters() -> Vec<(&'static str, ScriptedCluster)> {
    let many = ["burst 60 keys=5 conflict=40", "settle", "pause", "burst 60 conflict=100"];
    vec![
        ("a conflict", ScriptedCluster::conflict()),
        ("a new cluster", ScriptedCluster::new(5)),
        ("messages are held", ScriptedCluster::held()),
        ("long names", ScriptedCluster::after(&many)),
        ("one of each", ScriptedCluster::after(&["hold", "put x 1"])),
        ("one key", ScriptedCluster::after(&["put x 1"])),
        ("nine replicas", {
            let mut cluster = ScriptedCluster::new(9);
            cluster.run(&many);
            cluster
        }),
        (
            "a long key",
            ScriptedCluster::after(&[
                "put a-key-that-is-rather-long 'and its value is longer than that'",
            ]),
        ),
    ]
}

#[test]
fn scaled_every_pane_is_readable() {
    for (size, _) in SIZES {
        for (situation, cluster) in sample(clusters()) {
            let mut user = User::with(cluster, size);
            for keys in sizes::view_keys() {
                user.press(keys);
                check(&user, &format!("{situation}, {keys}, {size:?}"));
                // Return to the full layout.
                user.press("Esc Esc Esc Esc");
            }
        }
    }
}

#[test]
fn the_rules_of_this_file_detect_errors() {
    let row = |text: &str| text.chars().collect::<Vec<char>>();
    for wrong in ["R0.10seq=1", "PreAcceptReplyR0.1", "2 {R4.0}rule", "Del…50", "R0-100R1"] {
        assert!(touching(&row(wrong)).is_some(), "{wrong}");
    }
    for right in ["R0.10 1 {} rule", "R0-5→R1 PreAccept", "(put x aaa…)", "{R4.0}, and"] {
        assert_eq!(touching(&row(right)), None);
    }
    assert_eq!(wrong_plural("5 messages, 1 timers ┐"), Some("1 timers".to_owned()));
    assert_eq!(wrong_plural("21 timers, 1 waits, 1 key"), None);
}

/// Moves the selection through the palette and returns the text of its last column.
fn palette_descriptions(user: &mut User) -> String {
    let mut descriptions = String::new();
    let Some(Overlay::Palette(palette)) = &user.app.window() else { panic!("it is open") };
    let count = palette.len();
    for _ in 0..count {
        let area = inner(window(user.app.area()));
        let Some(Overlay::Palette(palette)) = &user.app.window() else { panic!("it is open") };
        let columns = palette.columns(usize::from(area.width));
        let left = MARK + columns.keys + columns.name;
        let rows = cells(&user.buffer(), area);
        for row in &rows[2..] {
            descriptions.push_str(text(&row[left..]).trim());
            descriptions.push(' ');
        }
        user.press("Down");
    }
    descriptions
}

/// Returns the descriptions of the key bindings that the palette lists.
fn bindings(app: &App) -> Vec<&'static str> {
    let contexts = app.key_contexts_below().into_iter().chain([KeyContext::Always]);
    let bindings = contexts.flat_map(|context| app.context().settings.keys.of(context));
    let offered = bindings.filter(|binding| app.allows(&binding.action));
    // The palette describes what the key for pause and run does now.
    let own = offered.filter(|binding| binding.name != "pause-or-run");
    // For several bindings of one command, the palette uses the one with the narrowest context.
    let mut described = vec![Action::Screen(ScreenAction::OpenPalette)];
    let first = own.filter(|binding| {
        let new = !described.contains(&binding.action);
        described.push(binding.action.clone());
        new
    });
    first.map(|binding| binding.about).collect()
}

#[test]
fn scaled_the_palette_describes_every_key_binding() {
    for (size, _) in sample(SIZES) {
        for keys in sample(["1", "2", "7"]) {
            let mut user = User::held(size);
            user.press(keys);
            let bindings = bindings(&user.app);
            assert!(bindings.len() > 40);
            user.press("?");
            let descriptions = palette_descriptions(&mut user);
            for about in bindings {
                assert!(
                    descriptions.contains(about),
                    "{about:?} is missing at {size:?}: {descriptions}"
                );
            }
            assert!(!descriptions.contains('…'), "{descriptions}");
        }
    }
}

/// Control characters are escaped on every screen, so that keys with and without them look
/// different.
#[test]
fn keys_and_values_are_quoted_everywhere() {
    let odd = "bel\u{7}";
    let lines = ["pause", "put bel 1", &format!("put '{odd}' 'a\u{1b}b'")];
    for (size, _) in SIZES {
        let mut cluster = ScriptedCluster::after(&lines);
        cluster.run(&["step all", "run"]);
        let mut user = User::with(cluster, size);
        for keys in ["1", "2 g j", "3 f", "5"] {
            user.press("Esc Esc Esc Esc");
            user.press(keys);
            let screen = user.text();
            // A narrow column may truncate the end.
            assert!(screen.contains(r#""bel\u{7"#), "{keys} at {size:?}\n{screen}");
        }
        user.press("Esc");
        for (command, expected) in [
            ("status", r#""bel\u{7}"="a\u{1b}b""#),
            (r#"get "bel\u{7}""#, r#"get "bel\u{7}" = "a\u{1b}b""#),
        ] {
            user.press("Esc :");
            user.app.edit(command, command.chars().count());
            user.press("Enter");
            let screen = user.text().replace("│\n│", "");
            assert!(screen.contains(expected), "{command} at {size:?}\n{screen}");
        }
    }
}
