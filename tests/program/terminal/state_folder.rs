//! Saved runs and progress, recorded screens, and the simplest terminal.

use std::sync::Arc;
use std::{env, fs};

use epaxos_core::ClusterConfig;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_screens::pane_key::LogKey;
use epaxos_screens::panes::debug_log::{LogPane, ProgramLog};
use epaxos_screens::{Monitor, Theme};
use epaxos_tui::tui::clusters::ClusterLink;
use epaxos_tui::tui::state_folder::StateFolder;
use epaxos_tui::tui::{MonitorOptions, show};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use serde_json::Value;

use super::Terminal;

impl Terminal {
    fn start_at_home(&mut self, arguments: &str) {
        let home = self.home.path().display();
        self.keys(&format!("cd {home}; epaxos-tui {arguments} --theme mono\r"));
        self.wait_until("the monitor", |it| it.alternate_screen() && it.contents().contains('['));
    }

    fn quit_to_shell(&mut self) {
        self.keys("\x03");
        self.wait_for_shell();
    }
}

#[test]
fn resume_opens_the_last_run_with_bookmarks_and_history() {
    let mut terminal = Terminal::open(120, 40);
    fs::write(terminal.home.path().join("c.toml"), "saved-runs = 2").unwrap();
    for value in 1..=3 {
        terminal.start_at_home("--config-file c.toml");
        terminal.keys(&format!(":put x {value}\r"));
        terminal.wait(&format!("put x {value} = ok"));
        terminal.keys("goto #2\r");
        terminal.wait("LOOKING BACK");
        terminal.keys("bookmark early\rquit\r");
        terminal.wait_for_shell();
    }
    assert_eq!(fs::read_dir(terminal.home.path().join("epaxos-tui/runs")).unwrap().count(), 2);
    terminal.start_at_home("resume");
    terminal.wait("put x 3");
    terminal.keys(":\x1b[A\x1b[A");
    terminal.wait("bookmark early");
    terminal.keys("\x15goto early\r");
    terminal.wait_until("step 2", |it| it.contents().lines().next().unwrap().contains("#2"));
}

#[test]
fn the_state_folder_keeps_the_chosen_theme() {
    let mut terminal = Terminal::open(120, 40);
    terminal.start_at_home("");
    terminal.keys("C");
    terminal.wait("theme: ");
    terminal.quit();
    terminal.wait_for_shell();
    let state = fs::read_to_string(terminal.home.path().join("epaxos-tui/state.json")).unwrap();
    let state: Value = serde_json::from_str(&state).unwrap();
    assert!(state["theme"].is_string(), "{state}");
    assert_ne!(state["theme"], "mono");
}

#[test]
fn a_lesson_keeps_its_score() {
    let mut terminal = Terminal::open(120, 40);
    terminal.start_at_home("learn 1");
    terminal.keys("nb");
    terminal.wait("score 1 of 4");
    terminal.quit_to_shell();
    terminal.start_at_home("learn 1");
    terminal.wait("step 2 of 7, score 1 of 4");
}

#[test]
fn a_win_is_handed_in_after_the_next_start() {
    let mut terminal = Terminal::open(120, 40);
    terminal.start_at_home("learn four-deliveries");
    terminal.keys(":step 2\rdeliver to=R0\r");
    terminal.wait("Solved in 4 moves.");
    terminal.keys("quit\r");
    terminal.wait_for_shell();
    terminal.start_at_home("");
    terminal.keys(":hand in\r");
    terminal.wait("four-deliveries, 4 moves:");
    terminal.wait("epaxos-wins-1.txt");
    let text = fs::read_to_string(terminal.home.path().join("epaxos-wins-1.txt")).unwrap();
    assert!(text.starts_with("four-deliveries, 4 moves:\nepaxos:"), "{text}");
}

#[test]
fn an_asciicast_replays_the_screen() {
    let mut terminal = Terminal::open(80, 24);
    terminal.start_at_home("--record-screen a.cast");
    terminal.keys(":put x 1\r");
    terminal.wait("put x 1 = ok");
    terminal.keys("quit\r");
    terminal.wait_for_shell();
    let cast = fs::read_to_string(terminal.home.path().join("a.cast")).unwrap();
    let lines: Vec<Value> = cast.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    assert_eq!(["version", "width", "height"].map(|it| lines[0][it].clone()), [2, 80, 24]);
    let mut player = vt100::Parser::new(super::cells(24), super::cells(80), 0);
    assert!(lines[1..].iter().filter(|it| it[1] == "o").any(|event| {
        player.process(event[2].as_str().unwrap().as_bytes());
        player.screen().contents().contains("put x 1 = ok")
    }));
}

#[test]
fn an_exported_diagram_has_the_zoom_of_the_screen() {
    let mut terminal = Terminal::open(120, 40);
    terminal.start_at_home("");
    terminal.keys("2-:put x 1\r");
    terminal.wait("fast 1");
    // A later answer would replace the name of the file.
    terminal.wait("put x 1 = ok");
    terminal.keys("export space-time\r");
    terminal.wait("epaxos-1.svg");
    let svg = fs::read_to_string(terminal.home.path().join("epaxos-1.svg")).unwrap();
    assert!(svg.contains("R1: PreAccept R0.0") && !svg.contains("seq=1"), "{svg}");
}

#[test]
fn check_opens_a_violation() {
    let mut terminal = Terminal::open(120, 40);
    fs::write(terminal.home.path().join("h.edn"), crate::histories::STALE_READ).unwrap();
    terminal.start_at_home("check h.edn --open");
    terminal.wait("no order explains the next answer");
}

#[test]
fn a_tour_needs_no_mouse_no_colour_no_unicode_and_only_80_columns() {
    let mut terminal = Terminal::open(80, 24);
    terminal.start_at_home("--ascii --no-mouse");
    let tour = [
        (" ", "PAUSED"),
        (":put x 1 @R0\rput x 2 @R4\r", "R4.0"),
        ("\x1b", "[n] step"),
        ("T", "0 in flight"),
        ("2", "v put x 1 (R0.0)"),
        ("3", "Execution order"),
        ("w", "path?"),
        ("4", "answers/s"),
        ("\t", "p99"),
        ("5", "+ Store"),
        ("6", "Targets"),
        ("7", "links"),
        ("8", "agreement"),
        ("1[", "BACK #1"),
        ("?", "Available commands"),
    ];
    for (keys, text) in tour {
        terminal.keys(keys);
        terminal.wait(text);
    }
    assert!(terminal.written.lock().unwrap().is_ascii());
}

#[test]
fn a_panic_of_the_screen_keeps_the_run_and_the_history() {
    let mut terminal = Terminal::open(120, 40);
    let folder = terminal.home.path().join("epaxos-tui");
    terminal.keys(&format!(
        "PANIC_STATE={} '{}' --exact terminal::state_folder::panicking_monitor --ignored --nocapture\r",
        folder.display(),
        env::current_exe().unwrap().display()
    ));
    terminal.wait("RECORDED");
    terminal.keys(":bookmark mine\rscreen debug\r");
    terminal.wait("test result: FAILED");
    terminal.start_at_home("resume");
    terminal.wait("R0 DOWN");
    terminal.keys(":\x1b[A");
    terminal.wait("screen debug");
    terminal.keys("\x15start\rgoto mine\r");
    terminal.wait("after #0");
    assert!(!terminal.contents().contains("unknown bookmark"));
}

#[test]
#[ignore = "the process of the test above"]
fn panicking_monitor() {
    struct Broken;

    impl ProgramLog for Broken {
        fn press(&self, _key: LogKey) {}

        fn render(&self, _buffer: &mut Buffer, _area: Rect, _theme: Theme) {
            panic!("a fault of the program")
        }
    }

    let Some(path) = env::var_os("PANIC_STATE") else { return };
    let state = Some(StateFolder { path: path.into(), saved_runs: 1 });
    let mut run = RunTree::new(ClusterConfig::new(3));
    let crash =
        ReplayStep { replica: ReplicaId(0), now: Time(0), input: ReplayInput::Crash, unseen: None };
    run.add_step(BranchId::MAIN, crash);
    let setup = |monitor: Monitor| monitor.with_recording(run);
    let log = Some(LogPane::new(Arc::new(Broken)));
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _entered = runtime.enter();
    let options = MonitorOptions { state, log, ..MonitorOptions::default() };
    show(options, ClusterLink::closed(ClusterConfig::new(3)), setup, None).unwrap();
}
