//! Wins and progress on the side of the student: in a file, in a pipe, and with two monitors at once.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use assert_cmd::assert::Assert;
use predicates::prelude::*;
use predicates::str::contains;
use serde_json::Value;

use crate::support::processes::program_path;
use crate::wide_area::run;

const FOUR_DELIVERIES: &str = "step 2\ndeliver to=R0\n";

const STALE_READ: &str = "step 2\nget x @R2\ndeliver instance=R2.0\ndeliver instance=R2.0\n";

fn monitor(home: &Path, words: &str) -> Command {
    let mut monitor = Command::new(program_path());
    monitor.current_dir(home).env("XDG_STATE_HOME", home).args(words.split_whitespace());
    monitor
}

fn play(home: &Path, words: &str, lines: &str) -> Assert {
    assert_cmd::Command::from(monitor(home, words)).write_stdin(lines).assert()
}

/// Starts a monitor, and types its lines only after something else has happened.
fn play_after(home: &Path, words: &str, lines: &str, meanwhile: impl FnOnce()) {
    let mut child = monitor(home, words)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    BufReader::new(child.stdout.as_mut().unwrap()).fill_buf().unwrap();
    meanwhile();
    child.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    assert!(child.wait_with_output().unwrap().status.success());
}

#[test]
fn hand_in_writes_the_wins_of_all_monitors_to_a_new_file() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    play(home, "learn four-deliveries --plain", FOUR_DELIVERIES).success();
    play_after(home, "learn slow-path --plain", "hand in\n", || {
        play(home, "learn stale-read --plain", STALE_READ).success();
    });
    run(home, "learn --check epaxos-wins-1.txt")
        .stdout(contains("solves four-deliveries").and(contains("solves stale-read")));
    let text = fs::read_to_string(home.join("epaxos-wins-1.txt")).unwrap();
    play(home, "", "hand in\n").success().stdout(text).stderr(contains("/epaxos-wins-2.txt"));
}

#[test]
fn the_reason_for_no_wins_stays_out_of_the_output() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    play(home, "", "hand in\n").code(1).stdout("").stderr(contains("you have not won"));
    play(home, "--plain", "hand in\n")
        .stdout(contains("won").not())
        .stderr(contains("you have not won"));
    fs::write(home.join("epaxos-tui/wins.json"), "{").unwrap();
    play(home, "", "hand in\n")
        .code(1)
        .stderr(contains("wins.json").and(contains("not won").not()));
    assert!(!home.join("epaxos-wins-1.txt").exists());
    play(home, "learn four-deliveries --plain", &format!("{FOUR_DELIVERIES}hand in\n"))
        .stderr(contains("epaxos-wins-1.txt").and(contains("stored wins are missing")));
}

#[test]
fn an_untouched_lesson_keeps_the_progress_of_another_monitor() {
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let progress = || {
        let state: Value =
            serde_json::from_slice(&fs::read(home.join("epaxos-tui/state.json")).unwrap()).unwrap();
        let lesson = state["lessons"].as_object().unwrap().values().next().unwrap();
        (lesson["score"].as_u64().unwrap(), lesson["answers"].clone())
    };
    // The second time, both begin with a finished lesson.
    for answers in ["b\nb\nb\nb\nb\nb\n", "b\nquit\n"] {
        let mut stored = None;
        play_after(home, "learn 2 --plain", "quit\n", || {
            play(home, "learn 2 --plain", answers).success();
            stored = Some(progress());
        });
        assert_eq!(Some(progress()), stored);
    }
}
