//! The first minute of a new user.

use super::Terminal;

/// Returns the text within the frame that has this title.
fn pane(screen: &vt100::Screen, title: &str) -> String {
    let contents = screen.rows(0, screen.size().1.get());
    // Frames above each other may share an edge.
    let contents = contents.map(|row| row.replace("├ ", "┌ ").replace('┤', "┐"));
    let rows: Vec<Vec<char>> = contents.map(|row| row.chars().collect()).collect();
    let start: Vec<char> = format!("┌ {title} ").chars().collect();
    let corner = rows.iter().enumerate().find_map(|(y, row)| {
        let left = row.windows(start.len()).position(|cells| cells == start)?;
        Some((y, left, left + row[left..].iter().position(|cell| *cell == '┐')?))
    });
    let Some((top, left, right)) = corner else { return String::new() };
    let inside = rows[top + 1..].iter().take_while(|row| row.get(left) == Some(&'│'));
    inside.flat_map(|row| row.get(left..right).unwrap_or_default()).collect()
}

fn wait_in(terminal: &mut Terminal, title: &str, text: &str) {
    terminal.wait_until(&format!("{text} in {title}"), |screen| pane(screen, title).contains(text));
}

fn start(columns: u16, rows: u16, arguments: &str) -> Terminal {
    let mut terminal = Terminal::without_settings(columns, rows);
    terminal.keys(&format!("epaxos-tui {arguments}\r"));
    terminal.wait("R0>");
    terminal
}

#[test]
fn a_new_user_types_at_once_and_sees_logs_graph_counters_and_trace() {
    for (columns, rows) in [(120, 40), (80, 24)] {
        let mut terminal = start(columns, rows, "--replicas 5");
        terminal.wait("take a lesson");
        terminal.keys("put queue 1\r");
        terminal.wait("put queue 1 = ok");
        terminal.wait_until("five executions", |screen| {
            pane(screen, "Logs").matches(" X").count() == 5
        });
        terminal.keys(" ");
        terminal.wait("PAUSED");
        terminal.keys("put queue 2\r");
        terminal.wait("2 messages");
        terminal.keys("\r");
        wait_in(&mut terminal, "Deliverable", "PreAcceptReply");
        wait_in(&mut terminal, "Logs", "R0.1");
        wait_in(&mut terminal, "Dependencies", "R0.0");
        wait_in(&mut terminal, "Dependencies", "R0.1");
        wait_in(&mut terminal, "Messages", "Commit");
        wait_in(&mut terminal, "Trace", "PreAccept      R0.1");
        terminal.keys("\x04");
        terminal.check_restored();
    }
}

#[test]
#[ignore = "long"]
fn long_the_lines_of_the_readme_work_on_real_replicas() {
    let mut terminal = start(80, 24, "--replicas 5");
    let rows = include_str!("../../../README.md").lines();
    for (line, promise) in rows.filter_map(|row| row.strip_prefix("| `")?.split_once("` | ")) {
        // A reader is slower than the messages of the line before.
        if line == "pause" {
            terminal.wait_until("five executions", |screen| {
                pane(screen, "Logs").matches(" X").count() == 5
            });
        }
        terminal.keys(&format!("{line}\r"));
        terminal.wait(promise.split("**").nth(1).unwrap());
    }
    terminal.wait("[4 Metrics]");
}

#[test]
fn a_new_user_asks_for_help_edits_as_in_a_shell_and_hears_of_resume() {
    let mut terminal = start(80, 24, "--replicas 3");
    terminal.keys("help\r");
    terminal.wait("Topics:");
    terminal.keys("get y\r");
    terminal.wait("get y = ");
    // Alt-Backspace, and then Alt-Left and Shift-Backspace as kitty sends them.
    terminal.keys("put xy red\x1b\x7fblue\x1b[1;3D\x02\x1b[127;2u\r");
    terminal.wait("put x blue = ok");
    terminal.keys("put half\x03get x\r");
    terminal.wait("get x = blue");
    terminal.keys("\x03");
    terminal.wait("epaxos-tui resume opens it");
    terminal.check_restored();
}

#[test]
fn the_prompt_quits_on_a_word() {
    for line in ["q\r", "quit\r", "exit\r"] {
        let mut terminal = start(80, 24, "--replicas 3");
        terminal.keys(line);
        terminal.check_restored();
    }
}

#[test]
fn a_command_that_is_typed_into_the_panes_reaches_the_prompt() {
    let mut terminal = start(120, 40, "--replicas 3");
    terminal.keys("put x 1\r");
    terminal.wait("put x 1 = ok");
    terminal.keys("\x1b");
    terminal.wait("The panes have focus");
    terminal.keys("crash R1\r");
    terminal.wait("Enter runs it");
    terminal.keys("\r");
    terminal.wait("R1 DOWN");
    assert!(!terminal.contents().contains("R0 DOWN"));
}

#[test]
#[ignore = "long"]
fn long_the_demo_runs_until_a_key_takes_over() {
    let mut terminal = start(120, 40, "--demo");
    terminal.wait("Any other key takes over");
    wait_in(&mut terminal, "Cluster", "PreAccept put");
    terminal.wait("write z at once");
    terminal.keys("put mine 1\r");
    terminal.wait("put mine 1 = ok");
    terminal.wait_gone("load 1/s");
    terminal.keys("\x04");
    terminal.check_restored();
}

#[test]
fn a_monitor_that_a_script_has_started_continues_after_a_suspension() {
    let mut terminal = Terminal::without_settings(120, 40);
    let script = terminal.home.path().join("start.sh");
    let text = "epaxos-tui --replicas 3 --theme dark\nexit $?\n";
    std::fs::write(&script, text).unwrap();
    terminal.keys(&format!("sh {}\r", script.display()));
    terminal.wait("R0>");
    for value in 1..=3 {
        terminal.keys("\x1a");
        terminal.wait("Stopped");
        terminal.check_restored();
        terminal.keys("clear; fg\r");
        terminal.wait("R0>");
        terminal.keys(&format!("put x {value}\r"));
        terminal.wait(&format!("put x {value} = ok"));
    }
    terminal.keys("\x03");
    terminal.wait_for_shell();
}

#[test]
#[ignore = "long"]
fn long_slow_motion_does_not_stretch_the_wait_for_a_recovery() {
    let mut terminal = Terminal::without_settings(80, 24);
    terminal.keys("epaxos-tui --theme dark\r");
    terminal.wait("Overview");
    // At this speed, the timer would take more than five minutes.
    terminal.keys("slow 10s\rpause\rput x 1\rcrash R0\rstep all\rrun\r");
    terminal.wait("R1 recovers R0.0 in");
    terminal.wait("R1 began a recovery");
    terminal.keys("pause\rstep all\r");
    terminal.wait("put x 1 was executed");
}
