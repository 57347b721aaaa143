//! `reset`, `learn` and `demo` at the prompt, and the way back to the live cluster.

use std::fs;

use super::Terminal;
use crate::released::output;
use crate::support::processes::config;
use epaxos_testkit::ports::Ports;

impl Terminal {
    /// Starts the program in the terminal's own folder, and waits for a text.
    pub(super) fn launch(&mut self, arguments: &str, text: &str) {
        let home = self.home.path().display();
        self.keys(&format!("cd {home}; epaxos-tui {arguments} --theme dark\r"));
        self.wait(text);
    }

    /// Types a line at the prompt, which has the keys, and waits for a text.
    pub(super) fn enter(&mut self, line: &str, text: &str) {
        self.keys(&format!("{line}\r"));
        self.wait(text);
    }

    pub(super) fn exit(&mut self) {
        self.keys("exit\r");
        self.wait_for_shell();
    }
}

#[test]
fn reset_starts_an_empty_cluster_on_the_same_ports_and_completes_the_files() {
    let (mut terminal, ports) = (Terminal::without_settings(120, 40), Ports::reserve(3));
    let home = terminal.home.path().to_owned();
    config(&home, "config.json", &ports.endpoints());
    terminal.launch("--config config.json --record run --trace trace --metrics metrics", "R0>");
    terminal.enter("put old 1", "put old 1 = ok");
    terminal.enter("crash R2\rsleep 1h", "busy: sleep");
    terminal.enter("reset", "reset again");
    terminal.enter("reset", "this is a new, empty cluster; 1 waiting command ended early");
    terminal.wait("3 replicas  ▶ RUN  0 steps");
    assert!(output(&home, &["replay", "run", "--check"]).contains("match the recording"));
    assert!(fs::read_to_string(home.join("trace")).unwrap().contains("put old"));
    assert!(output(&home, &["check", "trace"]).contains("ok   linearizability"));
    assert!(fs::read_to_string(home.join("metrics")).unwrap().contains("\"proposals\": 1"));

    terminal.enter("put new 2 @R2", "put new 2 = ok");
    let read = |key| output(&home, &["propose", "--config", "config.json", "list", key]);
    assert!(read("new").contains('2') && !read("old").contains("old"));
    terminal.enter("reset", "resume opens the previous run");
    terminal.exit();
    assert!(!fs::read_to_string(home.join("trace")).unwrap().contains("put new"));
    terminal.launch("resume", "put new 2");
}

#[test]
fn reset_and_the_demo_leave_stored_data_alone() {
    let mut terminal = Terminal::without_settings(120, 40);
    terminal.launch("--replicas 3 --data data", "R0>");
    terminal.enter("put colour blue", "put colour blue = ok");
    terminal.enter("reset", "reset never deletes stored data");
    terminal.enter("demo", "Any other key returns to your live cluster");
    terminal.wait("R1.0");
    terminal.enter("get colour", "get colour = blue");
    assert!(!terminal.contents().contains("R1.0"), "{}", terminal.contents());
    terminal.exit();
}

#[test]
fn the_live_cluster_waits_behind_a_lesson_and_the_demo() {
    let mut terminal = Terminal::without_settings(120, 40);
    terminal.launch("", "take a lesson");
    terminal.enter("pause\rput x 1", "2 in flight");
    terminal.enter("learn", "┌ Lessons");
    terminal.enter("", "step 1 of");
    terminal.enter("", "step 2 of");
    terminal.wait("[$] back to live");
    terminal.keys("$");
    terminal.wait("this is your live cluster");
    terminal.enter("demo", "Any other key returns");
    terminal.wait("R1.0");
    terminal.keys(" ");
    terminal.wait("[Space] play");
    terminal.wait("DEMO");
    terminal.keys("\r");
    terminal.wait("the demo has ended");
    terminal.wait("PAUSED  1 step  2 in flight");
    terminal.enter("run", "put x 1 = ok");

    // The end of the monitor in a lesson saves both the progress and the run.
    terminal.enter("learn 1", "step 2 of");
    terminal.keys("\x03");
    terminal.wait_for_shell();
    terminal.launch("resume", "RECORDED");
    terminal.wait("R0.0 X put x 1");
    terminal.enter(":learn 1", "step 2 of");
}

#[test]
fn the_command_learn_leads_to_a_live_cluster() {
    let mut terminal = Terminal::without_settings(80, 24);
    terminal.launch("learn 1", "[$] back to live");
    terminal.keys("$");
    terminal.wait("this is a new, empty cluster");
    terminal.enter("put x 1", "put x 1 = ok");
    terminal.keys("9");
    terminal.wait("step 1 of");
    terminal.keys("$");
    terminal.enter("get x", "get x = 1");
    terminal.exit();
}

#[test]
fn the_demo_of_the_first_screen_ends_with_a_takeover() {
    let mut terminal = Terminal::without_settings(80, 24);
    terminal.launch("", "watch a conflict and a crash");
    terminal.enter("demo", "Any other key takes over");
    terminal.wait("R1.0");
    terminal.enter("reset", "this is a new, empty cluster");
    terminal.wait("RUN  0 steps");
    terminal.exit();
}
