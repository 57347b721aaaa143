//! Tests of the whole program in a pseudo-terminal, with keys and commands as a user types them.

mod attach;
mod capabilities;
mod external;
mod first_minute;
mod mouse;
mod other_terminals;
mod state_folder;
mod stored;
mod switching;
mod tour;

use portable_pty::CommandBuilder;

use crate::support::processes::{program_path, search_path};
use crate::support::terminal::{Terminal, cells};

/// The colour of the keys in the dark theme.
const CYAN: vt100::Color = vt100::Color::Idx(80);

/// The colour of the keys in the light theme.
const TEAL: vt100::Color = vt100::Color::Idx(23);

/// Returns the foreground colour of each cell.
fn text_colours(screen: &vt100::Screen) -> impl Iterator<Item = vt100::Color> {
    let (rows, columns) = screen.size();
    let places =
        (0..rows.get()).flat_map(move |row| (0..columns.get()).map(move |column| (row, column)));
    places.filter_map(|(row, column)| screen.cell(row, column)).map(vt100::Cell::fgcolor)
}

/// A terminal with a shell that runs the monitor.
impl Terminal {
    /// Opens a terminal whose user starts with the keys in the panes.
    fn open(columns: u16, rows: u16) -> Self {
        let terminal = Self::without_settings(columns, rows);
        let folder = terminal.home.path().join("epaxos-tui");
        std::fs::create_dir(&folder).expect("a folder");
        std::fs::write(folder.join("config.toml"), "start-in-panes = true\n").expect("a file");
        terminal
    }

    fn without_settings(columns: u16, rows: u16) -> Self {
        let mut shell = CommandBuilder::new("/bin/sh");
        // An interactive shell has job control, which Ctrl-Z needs.
        shell.arg("-i");
        shell.env("PATH", search_path());
        shell.env("PS1", "ready> ");
        for name in ["NO_COLOR", "COLORFGBG", "TMUX"] {
            shell.env_remove(name);
        }
        let mut terminal = Self::start(shell, columns, rows);
        terminal.wait_for_shell();
        terminal
    }

    /// Opens a terminal and starts the monitor.
    fn with_monitor(columns: u16, rows: u16, arguments: &str) -> Self {
        let mut terminal = Self::open(columns, rows);
        terminal.keys(&format!("epaxos-tui --theme dark {arguments}\r"));
        terminal.wait("Overview");
        terminal
    }

    /// Opens a terminal in a folder and starts the monitor with these environment variables.
    fn in_folder(folder: &std::path::Path, variables: &str) -> Self {
        let mut terminal = Self::open(120, 40);
        terminal.keys(&format!(
            "cd {}; env -u WAYLAND_DISPLAY -u DISPLAY {variables} epaxos-tui --theme dark --replicas 3\r",
            folder.display()
        ));
        terminal.wait("Overview");
        terminal
    }

    fn wait_for_colour(&self, colour: vt100::Color) {
        self.wait_until(&format!("the colour {colour:?}"), |screen| {
            text_colours(screen).any(|shown| shown == colour)
        });
    }

    /// Types a command at the monitor's prompt.
    fn command(&mut self, command: &str) {
        self.keys(&format!(":{command}\r\x1b"));
    }

    /// Presses `q` after F12, which has no command. Right after other letters, it would count as text, and a busy
    /// monitor does not notice a pause between them.
    fn quit(&mut self) {
        self.keys("\x1b[24~q");
    }

    /// Quits a monitor whose cluster runs in other processes, and which therefore asks first.
    fn quit_elsewhere(&mut self) {
        self.quit();
        self.wait("quit again to leave");
        self.keys("q");
    }

    /// Waits until the shell is in the foreground and shows its prompt. Keys typed earlier could
    /// reach the program that is about to exit, which may already have uncovered an old prompt.
    fn wait_for_shell(&mut self) {
        let shell = self.child.process_id().map(u32::cast_signed);
        self.wait_until("the shell's prompt", |screen| {
            self.master().process_group_leader() == shell
                && screen.contents().trim_end().ends_with("ready>")
        });
    }

    /// Checks that the terminal is restored: the shell can edit and echo lines, and the main screen
    /// and the cursor are visible.
    fn check_restored(&mut self) {
        self.wait_for_main_screen();
        self.wait_for_shell();
        self.keys("clear; stty -a; echo done-$((40+2))\r");
        self.wait("done-42");
        let settings = self.contents();
        for flag in ["icanon", "echo", "isig", "icrnl", "opost"] {
            let on = settings.split([' ', ';', '\n']).any(|word| word == flag);
            assert!(on, "{flag} is off after the monitor has exited:\n{settings}");
        }
    }
}

#[test]
fn a_session() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 5");

    // All replicas commit and execute a typed command.
    terminal.command("put x 1");
    terminal.wait("put x 1 = ok");
    terminal
        .wait_until("five executions", |it| it.contents().matches("R0.0 X put x 1").count() >= 5);

    // While the cluster is paused, only the user delivers messages.
    terminal.keys(" ");
    terminal.wait("PAUSED");
    terminal.command("put y 2 @R3");
    terminal.wait("PreAccept");
    terminal.wait("2 in flight");
    terminal.keys("n");
    terminal.wait("PreAcceptReply");
    terminal.command("deliver kind=PreAccept");
    terminal.command("drop kind=PreAcceptReply from=R4");
    terminal.wait("1 in flight");

    // The monitor adapts to a smaller and a larger window.
    terminal.resize(80, 24);
    terminal.wait("R3");
    terminal.resize(20, 5);
    terminal.wait_gone("Overview");
    terminal.resize(120, 40);
    terminal.wait("PAUSED");
    terminal.wait("1 in flight");

    // Ctrl-Z returns to the shell. `fg` continues with the same state.
    terminal.keys("\x1a");
    terminal.wait("Stopped");
    terminal.check_restored();
    terminal.keys("fg\r");
    terminal.wait("PAUSED");
    terminal.wait("1 in flight");

    // When R3's timer fires, it asks for the lost reply again.
    terminal.command("wake R3");
    terminal.keys(" ");
    terminal.wait("RUN");
    terminal.wait("put y 2 = ok");

    terminal.quit();
    terminal.check_restored();
}

#[test]
fn every_screen_opens_and_the_palette_runs_commands() {
    let mut terminal = Terminal::with_monitor(100, 30, "--replicas 3 --ascii");
    terminal.command("burst 20 keys=3 conflict=50");
    terminal.wait("fast");
    terminal.keys("4");
    terminal.wait("commands led");
    terminal.keys("\t");
    terminal.wait("messages sent");
    terminal.keys("5");
    terminal.wait("hot");
    terminal.keys("6");
    terminal.wait("INFO");
    terminal.keys("1");
    terminal.wait("Logs");
    // The list of commands can be searched. Enter runs the selected command.
    terminal.keys("?pause");
    terminal.wait("pause");
    terminal.keys("\r");
    terminal.wait("PAUSED");
    terminal.keys("\x03");
    terminal.check_restored();
}

#[test]
fn an_invalid_command_causes_an_error_and_stays_at_the_prompt() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3 --no-mouse");
    terminal.keys(":putt x 1\r");
    terminal.wait("unknown command 'putt'");
    // The line can be edited. It accepts any text, including wide and combining characters.
    terminal.keys("\x15put schlüssel '日本 e\u{301}'\r");
    terminal.wait("put schlüssel");
    terminal.wait("= ok");
    terminal.keys("\x1bq");
    terminal.check_restored();
}

#[test]
fn a_signal_restores_the_terminal_and_writes_the_files() {
    let files = tempfile::tempdir().expect("a folder");
    let metrics = files.path().join("metrics.json");
    let mut terminal = Terminal::open(100, 30);
    let monitor = format!("epaxos-tui --theme dark --replicas 3 --metrics {}", metrics.display());
    let (folder, signal_file) = (files.path().display(), files.path().join("signal"));
    // `exec` keeps the process ID, so `$$` is the ID of the monitor.
    let wait =
        format!("while [ -d {folder} -a ! -e {} ]; do sleep 0.05; done", signal_file.display());
    terminal.keys(&format!("sh -c '({wait}; kill -TERM $$) & exec {monitor}'\r"));
    terminal.wait("Overview");
    terminal.command("put x 1");
    terminal.wait("put x 1 = ok");
    std::fs::write(signal_file, "").expect("a file");
    terminal.wait_gone("Overview");
    terminal.check_restored();
    let counters = std::fs::read_to_string(metrics).expect("the counters were written");
    assert!(counters.contains("\"proposals\": 1"), "{counters}");
}

#[test]
#[ignore = "long"]
fn long_a_busy_cluster_is_shown() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3");
    terminal.command("sleep 8s");
    terminal.wait("busy: sleep 8s");
    terminal.command("put x 1");
    terminal.wait("1 waiting");
    terminal.wait("put x 1 = ok");
    terminal.wait_gone("busy");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn a_key_cuts_and_heals_a_link() {
    let mut terminal = Terminal::with_monitor(80, 24, "--replicas 3");
    terminal.keys("7");
    terminal.wait("links from row to column");
    terminal.wait("R0→R1: no faults.");
    terminal.keys("x");
    terminal.wait("R0→R1: cut.");
    terminal.wait("1 link faulty");
    // R1 does not receive R0's request, so R0 asks R2.
    terminal.command("put x 1 @R0");
    terminal.wait("put x 1 = ok");
    terminal.wait("R0→R1 cut");
    terminal.keys("7H");
    terminal.wait("no faults");
    terminal.wait_gone("R0→R1 cut");
    // The arrow keys select another link, and L adds 10 % loss there.
    terminal.keys("\x1b[B\x1b[CL");
    terminal.wait("R1→R2: loses 10%.");
    terminal.quit();
    terminal.check_restored();
}

#[test]
#[ignore = "long"]
fn long_a_replica_that_panics_is_shown_and_can_restart() {
    let mut terminal = Terminal::with_monitor(120, 80, "--replicas 5 --panic-at R2=boom");
    terminal.command("put x 1");
    terminal.wait("put x 1 = ok");
    terminal.command("put boom 1");
    terminal.wait("R2 DOWN");
    terminal.wait("put boom 1 = ok");
    // R0 has asked other replicas meanwhile, so the line of the failure has left the pane.
    terminal.keys("/fails\rb");
    terminal.wait("R2 fails: injected panic at key boom");
    // The screen is intact, and the other replicas continue.
    terminal.command("put y 2 @R3");
    terminal.wait("put y 2 = ok");
    terminal.keys("7jj");
    terminal.wait("DOWN, failed");
    terminal.wait("R2 is down, its program failed: injected panic at key boom");
    terminal.keys("c");
    terminal.wait_gone("DOWN");
    terminal.keys("6");
    terminal.wait("R2 has failed");
    terminal.quit();
    terminal.check_restored();
}

#[test]
#[ignore = "long"]
fn long_copying_uses_the_system_tool_or_the_terminal() {
    let folder = tempfile::tempdir().expect("a folder");
    let name = if cfg!(target_os = "macos") { "pbcopy" } else { "xclip" };
    let tool = folder.path().join(name);
    std::fs::write(&tool, "#!/bin/sh\ncat > copied.txt\n").expect("a tool");
    let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(&tool, executable).expect("a tool");
    let variables = format!("DISPLAY=:7 PATH={}:\"$PATH\"", folder.path().display());
    let mut terminal = Terminal::in_folder(folder.path(), &variables);
    terminal.command("put x 1 @R1");
    terminal.wait("put x 1 = ok");
    terminal
        .wait_until("three executions", |it| it.contents().matches("R1.0 X put x 1").count() >= 3);
    terminal.keys("5y");
    terminal.wait(&format!("copied 4 lines with {name}"));
    let copied = std::fs::read_to_string(folder.path().join("copied.txt")).expect("a copy");
    assert_eq!(copied, "x\n  R0 1\n  R1 1\n  R2 1");
    // A tool that hangs does not block the monitor. After a timeout, the monitor uses the terminal
    // instead.
    std::fs::write(&tool, "#!/bin/sh\nexec sleep 600\n").expect("a tool");
    terminal.keys("y1");
    terminal.wait("Logs");
    terminal.wait("asked the terminal to copy 4 lines");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn screens_are_saved_without_overwriting_files() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut terminal = Terminal::in_folder(folder.path(), "");
    terminal.keys("\x13");
    terminal.wait("saved the screen to epaxos-1.svg");
    terminal.keys("4\x13");
    terminal.wait("saved the screen to epaxos-2.svg");
    terminal.keys("1:save mine.txt\r");
    terminal.wait("saved the screen to mine.txt");
    let file = folder.path().join("mine.txt");
    let text = std::fs::read_to_string(&file).expect("a picture");
    assert!(text.contains("Logs") && text.contains("R0>"), "{text}");
    std::fs::write(&file, "precious").expect("a file");
    terminal.keys(":save mine.txt\r");
    terminal.wait("the file mine.txt already exists; use save! mine.txt to replace it");
    assert_eq!(std::fs::read_to_string(&file).expect("a file"), "precious");
    terminal.keys(":save! mine.txt\r");
    terminal.wait("saved the screen to mine.txt");
    assert_ne!(std::fs::read_to_string(&file).expect("a file"), "precious");
    terminal.keys(":save nowhere/mine.svg\r");
    terminal.wait("cannot write nowhere/mine.svg: No such file");
    terminal.keys("\x1bq");
    terminal.check_restored();
}

#[test]
fn a_key_file_changes_the_keys() {
    let folder = tempfile::tempdir().expect("a folder");
    let keys = folder.path().join("keys.txt");
    std::fs::write(&keys, "normal P pause-or-run\nnormal none mouse\n").expect("a file");
    let arguments = format!("--replicas 3 --keys {}", keys.display());
    let mut terminal = Terminal::with_monitor(100, 30, &arguments);
    terminal.wait("[P] pause");
    terminal.keys("P");
    terminal.wait("PAUSED");
    terminal.quit();
    terminal.check_restored();
}

#[test]
#[ignore = "long"]
fn long_a_whole_lesson_with_a_step_back() {
    let mut terminal = Terminal::open(80, 24);
    terminal.keys("epaxos-tui learn 1 --theme dark\r");
    terminal.wait("step 1 of 7, score 0 of 4");
    terminal.keys("\r");
    terminal.wait("step 2 of 7");
    // Without an answer, the first attempt to continue shows a reminder.
    terminal.keys("n");
    terminal.wait("answer with a, b or c, or continue without an answer");
    terminal.keys("a");
    terminal.wait("Not quite.");
    terminal.keys("n");
    terminal.wait("step 3 of 7");
    terminal.keys("a");
    terminal.wait("score 1 of 4");
    // Going back keeps the answer and the score.
    terminal.keys("p");
    terminal.wait("step 2 of 7");
    terminal.keys("G");
    terminal.wait("Not quite.");
    terminal.keys("n");
    terminal.wait("step 3 of 7, score 1 of 4");
    // The other screens show the run of the lesson. Experiments there do not change the lesson.
    terminal.keys("2");
    terminal.wait("Space-time]");
    terminal.command("put x 7 @R4");
    terminal.wait("R4.0");
    terminal.keys("9");
    terminal.wait("step 3 of 7, score 1 of 4");
    terminal.keys("n");
    terminal.wait("step 4 of 7");
    terminal.keys("cn");
    terminal.wait("step 5 of 7");
    terminal.keys("bn");
    terminal.wait("step 6 of 7");
    terminal.keys("n");
    terminal.wait("step 7 of 7");
    terminal.keys("n");
    terminal.wait("Your score: 3 of 4");
    terminal.keys("l");
    terminal.wait("3 of 4");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn find_what_if_and_run_live() {
    let mut terminal = Terminal::with_monitor(120, 40, "--replicas 3");
    terminal.keys(" ");
    terminal.wait("PAUSED");
    terminal.command("put x 1 @R0");
    terminal.command("put x 2 @R2");
    terminal.wait("2 in flight");
    // The prompt stays open, so the next input is a command and not a key.
    terminal.keys(":find path=slow\r");
    terminal.wait("path=slow: found in");
    terminal.wait("BRANCH alt1");
    terminal.keys("run-live\r");
    terminal.wait("steps had the same result on gRPC");
    terminal.keys("goto now\r");
    terminal.wait("PAUSED");
    terminal.keys("what-if #0 drop\r");
    terminal.wait("#0 delivers no message");
    terminal.keys("\x15what-if #0 change 'put x 7' as other\r");
    terminal.wait("other is the run with this change");
    terminal.escape();
    terminal.keys("=");
    terminal.wait("compare main other");
    terminal.escape();
    terminal.keys("$");
    terminal.wait("2 in flight");
    terminal.quit();
    terminal.check_restored();
}

#[test]
fn a_damaged_recording_opens_up_to_the_damage() {
    let folder = tempfile::tempdir().expect("a folder");
    let (script, file) = (folder.path().join("run.script"), folder.path().join("run.jsonl"));
    std::fs::write(&script, "put x 1\nsettle\nput y 2 @R1\nsettle\n").expect("a file");
    let recorded = std::process::Command::new(program_path())
        .args(["run", &script.display().to_string(), "--replicas", "3", "--record"])
        .arg(&file)
        .output()
        .expect("the program runs");
    assert!(recorded.status.success(), "{recorded:?}");
    let mut bytes = std::fs::read(&file).expect("the recording");
    let fifth = bytes.iter().enumerate().filter(|(_, byte)| **byte == b'\n').nth(4);
    let position = fifth.expect("lines").0 + 3;
    bytes[position] = 0xff;
    std::fs::write(&file, bytes).expect("a file");
    let mut terminal = Terminal::open(120, 40);
    terminal.keys(&format!(
        "cd {}; epaxos-tui replay run.jsonl --theme dark\r",
        folder.path().display()
    ));
    terminal.wait("RECORDED after #3");
    terminal.wait("4 steps; p and n step back and forth; line 6: the line is not text");
    terminal.keys("p");
    terminal.wait("RECORDED after #2");
    terminal.keys("nn");
    terminal.wait("this is the end of the recording");
    terminal.quit();
    terminal.check_restored();
}
