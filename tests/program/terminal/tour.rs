//! Follows `docs/learn/tour.md` key by key.

use super::Terminal;

/// A row of the tour.
struct TourStep {
    /// The keys and commands.
    typed: Vec<String>,
    expected: Vec<String>,
    /// The texts that must have left the screen.
    gone: Vec<String>,
}

fn tour() -> Vec<TourStep> {
    let tour = include_str!("../../../docs/learn/tour.md");
    let between = |text: &str, open: &str, close: &str| {
        let (_, rest) = text.split_once(open)?;
        Some(rest.split_once(close)?.0.to_owned())
    };
    let is_step = |line: &&str| line.starts_with("| ") && !line.starts_with("| do ");
    let cells = |line: &str| -> Vec<String> {
        line.trim_matches('|').split('|').map(|cell| cell.trim().to_owned()).collect()
    };
    let rows = tour.lines().filter(is_step).map(cells);
    let steps = rows.map(|row| {
        // Keys and commands in their order.
        let mut typed = Vec::new();
        let mut rest = row[0].as_str();
        while let Some(at) = rest.find(['<', '`']) {
            let (open, close) =
                if rest[at..].starts_with('<') { ("<kbd>", "</kbd>") } else { ("`", "`") };
            let part = between(&rest[at..], open, close).expect("a key or a line");
            let end = at + open.len() + part.len() + close.len();
            typed.push(if open == "`" { format!("`{part}") } else { part });
            rest = &rest[end..];
        }
        let marked =
            |mark: &str| row[1].split(mark).skip(1).step_by(2).map(str::to_owned).collect();
        TourStep { typed, expected: marked("**"), gone: marked("~~") }
    });
    steps.collect()
}

#[test]
#[ignore = "long"]
fn long_a_new_user_can_follow_the_tour() {
    let mut terminal = Terminal::without_settings(120, 40);
    let steps = tour();
    assert!(steps.len() > 25, "{} steps", steps.len());
    for (index, TourStep { typed, expected, gone }) in steps.iter().enumerate() {
        assert!(!typed.is_empty() && !expected.is_empty(), "step {index}: {typed:?} {expected:?}");
        for part in typed {
            let keys = match part.as_str() {
                "F5" => "\x1b[15~".to_owned(),
                "Space" => " ".to_owned(),
                "Enter" => "\r".to_owned(),
                "Esc" => "\x1b".to_owned(),
                line if line.starts_with("`cargo run ") => {
                    let (_, arguments) = line.split_once(" -- ").expect("arguments");
                    format!("epaxos-tui {arguments} --theme dark\r")
                }
                line if line.starts_with('`') => format!("{}\r", &line[1..]),
                key => {
                    assert_eq!(key.chars().count(), 1, "{key} is not a key");
                    key.to_owned()
                }
            };
            if keys == "[" {
                // Together with the next key, this could be the start of an arrow key.
                terminal.wait("The panes have focus");
            }
            if keys == "q" {
                terminal.quit();
                continue;
            }
            if keys == "\x1b" {
                terminal.escape();
            } else {
                terminal.keys(&keys);
            }
        }
        for text in expected {
            // The shell of this test has a different prompt.
            if text == "$" {
                terminal.wait_for_shell();
                continue;
            }
            terminal.wait_until(&format!("step {index}, {typed:?}: {text}"), |screen| {
                screen.contents().contains(text)
            });
        }
        for text in gone {
            terminal.wait_gone(text);
        }
    }
    terminal.check_restored();
}
