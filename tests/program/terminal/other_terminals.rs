//! The first minute in terminals that differ from the usual one: in size, type, colours or encoding.

use super::{CYAN, TEAL, Terminal};

const THEME_TIP: &str = "if your background is white, type theme light";

impl Terminal {
    /// Types a line into the shell of a new user.
    fn with_line(columns: u16, rows: u16, line: &str) -> Self {
        let mut terminal = Self::without_settings(columns, rows);
        terminal.keys(&format!("cd \"$XDG_STATE_HOME\"; clear; {line}\r"));
        terminal
    }

    /// Proposes a write, and waits for its answer.
    fn write(&mut self, command: &str) {
        self.keys(&format!("{command}\r"));
        self.wait(&format!("{command} = ok"));
    }

    fn has_written_only_ascii(&self) -> bool {
        self.written.lock().expect("the output").is_ascii()
    }

    /// Drags the mouse from the start of a text to the right, and then down to a row.
    fn drag(&mut self, text: &str, last_row: usize) {
        let (x, y) = self.place_of(text);
        let (x, y) = (x + 1, y + 1);
        let end = x + text.len();
        self.keys(&format!("\x1b[<0;{x};{y}M\x1b[<32;{end};{y}M"));
        self.keys(&format!("\x1b[<32;40;{last_row}M\x1b[<0;40;{last_row}m"));
    }
}

#[test]
fn a_small_terminal_waits_and_says_what_is_missing() {
    let mut terminal = Terminal::with_line(150, 12, "epaxos-tui; echo status $?");
    terminal.wait("150x12 is too small; the monitor needs 60x16, only 4 more rows.");
    terminal.wait("press Ctrl-C and start with --plain");
    terminal.resize(59, 40);
    terminal.wait("only 1 more\ncolumn.");
    terminal.resize(150, 16);
    terminal.wait("R0>");
    terminal.write("put x 1");
    terminal.resize(50, 12);
    terminal.wait("more columns and 4 more rows");
    terminal.keys("\x03");
    terminal.wait("status 0");
}

#[test]
fn a_refusal_names_plain_and_that_works() {
    for (before, after) in [("TERM=dumb", ""), ("", "| tee log.txt")] {
        let mut terminal = Terminal::with_line(200, 12, &format!("{before} epaxos-tui {after}"));
        terminal.wait("add --plain to type commands");
        terminal.wait_for_shell();
        terminal.keys(&format!("{before} epaxos-tui --demo {after}\r"));
        terminal.wait("use --plain in place of --demo");
        terminal.wait_for_shell();
        terminal.keys(&format!("{before} epaxos-tui --plain {after}\r"));
        terminal.wait("5 replicas. Type a command");
        terminal.write("put x 1");
    }
}

/// Unlike the demo, `--watch` has a form in lines.
#[test]
fn a_refusal_keeps_an_option_that_works_with_plain() {
    for (before, after) in [("TERM=dumb", ""), ("", "| cat")] {
        let line = format!("{before} epaxos-tui grade part-a --start true --watch {after}");
        Terminal::with_line(200, 12, &line).wait("add --plain to type commands");
    }
}

#[test]
fn colorfgbg_chooses_the_theme_until_the_terminal_reports_its_background() {
    for (colours, colour) in [("15;0", CYAN), ("0;15", TEAL)] {
        let mut terminal =
            Terminal::with_line(80, 24, &format!("COLORFGBG='{colours}' epaxos-tui"));
        terminal.wait("R0>");
        terminal.wait_for_colour(colour);
        assert!(!terminal.contents().contains("theme light"));
        terminal.keys("\x1b]11;rgb:0000/0000/0000\x07");
        terminal.wait_for_colour(CYAN);
        terminal.keys("quit\r");
        terminal.wait_for_shell();
        // A guess must not stay with the user in other terminals.
        let state = std::fs::read_to_string(terminal.home.path().join("epaxos-tui/state.json"));
        assert!(state.unwrap().contains(r#""theme":null"#));
    }
}

#[test]
fn an_unknown_background_gets_one_tip() {
    let mut terminal = Terminal::with_line(80, 24, "epaxos-tui");
    terminal.wait(THEME_TIP);
    terminal.keys("theme li");
    terminal.wait("R0> theme li");
    terminal.wait(THEME_TIP);
    terminal.keys("ght\r");
    terminal.wait_for_colour(TEAL);
    terminal.wait_gone(THEME_TIP);
    terminal.keys("quit\r");
    terminal.wait_for_shell();
    terminal.keys("epaxos-tui\r");
    terminal.wait("R0>");
    terminal.wait_for_colour(TEAL);
    assert!(!terminal.contents().contains(THEME_TIP));

    let mut terminal = Terminal::with_line(80, 24, "epaxos-tui");
    terminal.wait(THEME_TIP);
    terminal.keys("\x1b]11;rgb:0000/0000/0000\x07");
    terminal.wait_gone(THEME_TIP);
}

#[test]
fn a_locale_of_another_encoding_gets_ascii() {
    for (variables, is_ascii) in [
        ("LC_ALL=C", true),
        ("LANG=de_DE.ISO-8859-1", true),
        ("LANG=C LC_CTYPE=en_US.utf8", false),
        ("env -u LANG", false),
    ] {
        let mut terminal = Terminal::with_line(80, 24, &format!("{variables} epaxos-tui"));
        terminal.wait("R0>");
        terminal.write("put x 1");
        assert_eq!(terminal.has_written_only_ascii(), is_ascii, "{variables}");
    }
    let terminal = Terminal::with_line(80, 24, "env -u LANG TMUX=socket epaxos-tui --theme dark");
    terminal.wait("if arrows appear as _, start with --ascii");
}

#[test]
fn lines_follow_the_locale_only_in_a_terminal() {
    for (arguments, arrow) in [("", "<-"), ("run -", "<-"), ("| cat", "←"), ("run - | cat", "←")]
    {
        let last = if arguments.starts_with("run") { "settle" } else { "trace" };
        let line =
            format!("printf 'put x 1\\n{last}\\n' | LC_ALL=C epaxos-tui {arguments}; echo end $?");
        let terminal = Terminal::with_line(200, 80, &line);
        terminal.wait("end 0");
        terminal.wait(&format!("R1 {arrow} R0 PreAccept"));
        assert_eq!(terminal.has_written_only_ascii(), arrow.is_ascii(), "{arguments}");
    }
}

#[test]
fn the_first_drag_says_how_to_select_and_the_advice_works() {
    let mut terminal = Terminal::with_line(80, 24, "epaxos-tui --theme dark");
    terminal.wait("R0>");
    terminal.write("put x 1");
    terminal.wait(" 0 in flight");
    terminal.drag("put x 1 = ok", 24);
    terminal.wait("to select text, hold Shift or type mouse");
    terminal.wait("put x 1 = ok");
    assert!(!terminal.contents().contains("BACK"), "the drag has only crossed the timeline");
    terminal.write("put x 2");
    terminal.drag("put x 2 = ok", 22);
    terminal.keys("get");
    terminal.wait("R0> get");
    assert!(!terminal.contents().contains("to select text"));

    let mut terminal = Terminal::with_line(80, 24, "epaxos-tui --theme dark");
    terminal.wait("R0>");
    terminal.keys("glossary ballot\r");
    terminal.drag("A numbered attempt", 20);
    terminal.wait("type mouse; copy copies the whole answer");
    terminal.keys("mouse\r");
    terminal.wait("the terminal handles the mouse");
    terminal.wait_until("a free mouse", |it| {
        it.mouse_protocol_mode() == vt100::MouseProtocolMode::None
    });
    terminal.wait("A numbered attempt");
}

#[test]
fn piped_runs_never_replace_a_typed_one() {
    let mut terminal = Terminal::with_line(120, 40, "echo 'saved-runs = 2' > c.toml");
    let program = "epaxos-tui --config-file c.toml --theme dark";
    terminal.keys(&format!("{program}\r"));
    terminal.wait("R0>");
    terminal.write("put mine 1");
    terminal.keys("bookmark here\rquit\r");
    terminal.wait_for_shell();
    terminal.keys(&format!(
        "for more in '' '' --plain; do echo put piped 1 | {program} $more; done > /dev/null; echo end $?\r"
    ));
    terminal.wait("end 0");
    let runs = std::fs::read_dir(terminal.home.path().join("epaxos-tui/runs")).unwrap();
    assert_eq!(runs.count(), 3);

    terminal.keys("clear; echo get piped | epaxos-tui resume; echo end $?\r");
    terminal.wait("get piped = 1");
    terminal.wait("Note: this run was piped, and epaxos-tui resume --typed opens");
    terminal.wait("end 0");
    terminal.keys("epaxos-tui resume --typed --theme dark\r");
    terminal.wait("this is your last typed run");
    terminal.keys(":start\rgoto here\rget mine\r");
    terminal.wait("get mine = 1");
    terminal.keys("quit\r");
    terminal.wait_for_shell();
    terminal.keys("echo put piped 2 | epaxos-tui; epaxos-tui resume --theme dark\r");
    terminal.wait("this is your last run");
    terminal.wait("resume --typed");
}

#[test]
fn a_look_at_a_piped_run_does_not_make_it_a_typed_one() {
    let mut terminal = Terminal::with_line(120, 40, "epaxos-tui --theme dark");
    terminal.wait("R0>");
    terminal.write("put mine 1");
    terminal.keys("quit\r");
    terminal.wait_for_shell();
    terminal.keys(
        "printf 'put piped 1\\nback\\nput other 1\\nbookmark b\\n' | epaxos-tui; echo end $?\r",
    );
    terminal.wait("end 0");
    for (arguments, greeting, write) in [
        ("", "resume --typed opens", "put piped 1"),
        ("", "resume --typed opens", "put piped 1"),
        ("--typed", "this is your last typed run", "put mine 1"),
        ("", "this is your last run", "put mine 1"),
    ] {
        terminal.keys(&format!("clear; epaxos-tui resume {arguments} --theme dark\r"));
        terminal.wait(greeting);
        terminal.wait(write);
        terminal.keys(":back\rquit\r");
        terminal.wait("The run is saved");
        terminal.wait_for_shell();
    }
    let runs = std::fs::read_dir(terminal.home.path().join("epaxos-tui/runs")).unwrap();
    assert_eq!(runs.count(), 2);
}
