//! Properties and messages of the terminal itself: its type, size and colours, and its answers to
//! queries.

use std::thread;
use std::time::Duration;

use super::{CYAN, TEAL, Terminal, text_colours};

/// Messages that terminals send, either as answers or unrequested.
const REPORTS: [&str; 14] = [
    "\x1b]10;rgb:ffff/ffff/ffff\x1b\\",
    "\x1b]11;rgb:0000/0000/0000\x07",
    "\x1b]52;c;cHV0IHggMQ==\x1b\\",
    "\x1bP1$r0m\x1b\\",
    "\x1bP>|XTerm(390)\x1b\\",
    "\x1b_Gi=31;OK\x1b\\",
    "\x1b^private\x1b\\",
    "\x1bXstring\x1b\\",
    "\x1b[?62;1;6;22c",
    "\x1b[>41;390;0c",
    "\x1b[12;40R",
    "\x1b[?2026;2$y",
    "\x1b[I\x1b[O",
    "\x1b[48;40;120;800;1200t",
];

#[test]
fn messages_of_the_terminal_are_not_keys() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3 --paused");
    terminal.command("put x 1");
    terminal.wait("1 in flight");
    // Switches to another screen and back, so that only the messages below can change the screen.
    terminal.keys("5");
    terminal.wait("stores");
    // A frame arrives in pieces, and its last line last.
    terminal.wait_gone("Enter deliver");
    terminal.keys("1");
    terminal.wait("Deliverable");
    terminal.wait("Press [:] to type a command");
    terminal.wait("Enter deliver");
    // The replica computes the preview, so it may arrive in a later frame.
    // Whether the blank end of a line was ever written depends on the earlier frames.
    let trimmed = |text: String| text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n");
    terminal.wait_until("the preview", |screen| {
        let text = trimmed(screen.contents());
        text.contains("replies to R0 with unchanged attributes.\n")
            && text.ends_with("\n Tab pane  w why  q quit  [?] help")
    });
    // The sparkline of the counters moves with the clock.
    let still = |text: String| trimmed(text.replace('▇', " "));
    let before = still(terminal.contents());
    for report in REPORTS {
        terminal.keys(report);
        for split in 1..report.len() {
            terminal.keys(&report[..split]);
            thread::sleep(Duration::from_millis(2));
            terminal.keys(&report[split..]);
        }
    }
    terminal.keys("5");
    terminal.wait("stores");
    terminal.keys("1");
    terminal.wait_until(&format!("the earlier screen:\n{before}"), |screen| {
        still(screen.contents()) == before
    });
    // Keys between such messages still arrive.
    terminal.keys(&format!(":pu{}t y{} 2\r", REPORTS[0], REPORTS[8]));
    terminal.wait("2 in flight");
    terminal.keys("\x1bq");
    terminal.check_restored();
}

#[test]
fn a_single_escape_has_an_effect_soon() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3");
    terminal.keys("?");
    terminal.wait("Available commands");
    terminal.keys("\x1b");
    terminal.wait_gone("Available commands");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn the_monitor_uses_the_enhanced_keyboard_protocol() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3");
    let written = |terminal: &Terminal, text: &str| {
        let written = terminal.written.lock().expect("no thread panics with the lock");
        String::from_utf8_lossy(&written).contains(text)
    };
    assert!(written(&terminal, "\x1b[?u"), "the monitor asks for support");
    assert!(!written(&terminal, "\x1b[>5u"), "the monitor waits for the answer");
    terminal.keys("\x1b[?0u");
    // From now on, the terminal sends keys as sequences: Escape, and Ctrl-C on a Russian keyboard.
    terminal.keys("?");
    terminal.wait("Available commands");
    assert!(written(&terminal, "\x1b[>5u"));
    terminal.keys("\x1b[?5u\x1b[27u");
    terminal.wait_gone("Available commands");
    terminal.keys("\x1b[1089::99;5u");
    terminal.check_restored();
    assert!(written(&terminal, "\x1b[<1u"), "the monitor restores the keyboard mode");
}

#[test]
fn the_theme_follows_a_late_report_of_the_background() {
    let mut terminal = Terminal::open(120, 40);
    terminal.keys("epaxos-tui --replicas 3\r");
    terminal.wait("Overview");
    terminal.wait_for_colour(CYAN);
    terminal.keys("\x1b]11;rgb:ffff/ffff/ffff\x07");
    terminal.wait_for_colour(TEAL);
    terminal.wait_until("no cyan", |screen| text_colours(screen).all(|colour| colour != CYAN));
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn an_explicit_theme_overrides_no_color() {
    for (arguments, expected) in [("", false), ("--theme dark", true), ("--light", true)] {
        let mut terminal = Terminal::open(120, 40);
        terminal.keys(&format!("NO_COLOR=1 epaxos-tui --replicas 3 {arguments}\r"));
        terminal.wait("Overview");
        terminal.wait("The logs are empty");
        let screen = terminal.screen.lock().expect("a screen");
        let colored = text_colours(screen.screen()).any(|colour| colour != vt100::Color::Default);
        assert_eq!(colored, expected, "with '{arguments}'");
    }
}

#[test]
fn a_terminal_type_without_cursor_movement_is_rejected() {
    for (name, arguments) in [("dumb", ""), ("dumb", "learn 1"), ("unknown", "--theme dark")] {
        let mut terminal = Terminal::open(120, 40);
        terminal.keys(&format!("clear; TERM={name} epaxos-tui {arguments}; echo status $?\r"));
        terminal.wait("status 2");
        terminal.wait(&format!("TERM={name} is a terminal type without a movable cursor"));
        terminal.wait("add --plain");
        let written = terminal.written.lock().expect("no thread panics with the lock");
        assert!(!String::from_utf8_lossy(&written).contains("\x1b[?1049h"));
    }
}

#[test]
#[ignore = "long"]
fn long_a_dumb_terminal_shows_no_progress_bar() {
    let mut terminal = Terminal::open(120, 40);
    terminal.keys("TERM=dumb epaxos-tui sim --seeds 0..40; echo status $?\r");
    terminal.wait("status 0");
    let written = terminal.written.lock().expect("no thread panics with the lock");
    let written = String::from_utf8_lossy(&written);
    assert!(!written.contains("of 40 runs"), "{written:?}");
}

#[test]
#[ignore = "long"]
fn long_a_late_or_missing_terminal_size_is_tolerated() {
    // When the program starts, the window is too small for any screen.
    for (rows, columns) in [(0, 0), (0, 120), (1, 1)] {
        let mut terminal = Terminal::open(120, 40);
        // It is part of the foreground job, because macOS stops a background job that sets the size.
        let later = "(sleep 0.3; stty rows 40 cols 120 </dev/tty) &";
        terminal.keys(&format!(
            "stty rows {rows} cols {columns}; sh -c '{later} exec epaxos-tui --theme dark --replicas 3'\r"
        ));
        terminal.wait("Overview");
        terminal.quit();
        terminal.check_restored();
    }
    let mut terminal = Terminal::open(120, 40);
    terminal.keys("stty rows 0 cols 0; epaxos-tui --theme dark --replicas 3\r");
    terminal.wait("Overview");
    // Later changes of the size take effect.
    terminal.resize(100, 30);
    terminal.wait("Overview");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn the_debug_log_has_a_crash_its_recovery_and_the_restart() {
    let mut terminal = Terminal::without_settings(80, 24);
    terminal.launch("--recover-after 200ms", "watch a conflict and a crash");
    terminal.enter("pause", "PAUSED");
    terminal.enter("put x 1 @R1", "2 messages");
    terminal.enter("step", "PreAcceptReply");
    terminal.enter("crash R1", "R1 DOWN");
    terminal.enter("run", "after a recovery");
    terminal.enter("debug", "R1 has crashed");
    terminal.wait("begins to recover R1.0");
    terminal.wait("has recovered R1.0");
    terminal.enter("restart R1", "R1 has restarted");
    terminal.wait("Type trace for each message");
    terminal.exit();
}
