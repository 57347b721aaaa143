//! `learn` lists, checks and opens challenges, and checks the runs that learners hand in.

use std::fs;

use assert_cmd::Command;
use predicates::prelude::*;
use predicates::str::contains;

use crate::support::processes::program_path;
use crate::wide_area::run;

const SOLVED: &str = include_str!("../released/next/stale-read.token");

const TEXT: &str = include_str!("../../crates/core/assets/challenges/stale-read.challenge");

#[test]
fn a_challenge_is_listed_and_checked_and_is_no_lesson() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("mine"), format!("\u{feff}{}", TEXT.replace('\n', "\r\n"))).unwrap();
    fs::write(folder.join("wrong"), TEXT.replace("> get x @R2", "> get x @R1")).unwrap();
    run(folder, "learn --list").success().stdout(contains("Challenge stale-read: A stale read"));
    run(folder, "learn --check mine 1 slow-path").success().stdout(
        contains("mine: the solution wins in 5 moves, and a cluster that just runs does not\n")
            .and(contains("1: 7 steps"))
            .and(contains("slow-path: the solution wins")),
    );
    fs::write(folder.join("both-fast"), "# Mine\n## One\nText.").unwrap();
    run(folder, "learn --check both-fast").success().stdout(contains("both-fast: 1 step"));
    for arguments in ["learn --check wrong", "learn wrong"] {
        run(folder, arguments).code(1).stderr(contains("get x @R1 is not allowed here"));
    }
    for arguments in ["learn --export html=site mine", "grade stale-read --start true"] {
        run(folder, arguments).code(2).stderr(contains("is a challenge"));
    }
}

#[test]
fn a_run_is_held_against_the_challenge_before_it() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let token = SOLVED.trim();
    fs::write(folder.join("ada.txt"), SOLVED).unwrap();
    fs::write(folder.join("mine"), TEXT).unwrap();
    run(folder, &format!("learn --check {token} mine ada.txt")).success().stdout(
        contains("run 1: solves stale-read in 5 moves\n")
            .and(contains("ada.txt: solves mine in 5 moves\n")),
    );
    run(folder, "learn --check slow-path ada.txt").code(1).stdout(contains(
        "ada.txt: slow-path is not solved: the run lacks the start of the challenge",
    ));
    run(folder, &format!("learn --check {}", &token[..200])).code(1).stderr(contains("run 1: "));
}

#[test]
fn a_run_with_a_rule_off_replays_but_not_on_grpc() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("run"), SOLVED).unwrap();
    run(folder.path(), "replay run --check").success().stdout(contains("RULE OFF: free-reads"));
    run(folder.path(), "replay run --live")
        .code(1)
        .stderr(contains("only the simulator runs replicas with a rule off (free-reads)"));
}

#[test]
fn a_challenge_is_played_in_plain_lines() {
    let home = tempfile::tempdir().unwrap();
    let mut monitor = Command::new(program_path());
    monitor.env("XDG_STATE_HOME", home.path());
    monitor.args(["learn", "four-deliveries", "--plain"]);
    monitor.write_stdin("hint\nstep all\nundo\ndeliver to=R1\ndeliver to=R2\ndeliver to=R0\n");
    let said = contains("Goal, open: R0 commits put x 1.").and(contains("Hint: The fast quorum"));
    monitor.assert().success().stdout(said.and(contains("Solved in 4 moves.")));
}

/// Returns what `learn NAME --plain` prints for an input.
fn plain(name: &str, input: &[u8]) -> String {
    let home = tempfile::tempdir().unwrap();
    let mut monitor = Command::new(program_path());
    monitor.env("XDG_STATE_HOME", home.path());
    monitor.args(["learn", name, "--plain"]).write_stdin(input);
    String::from_utf8(monitor.unwrap().stdout).unwrap()
}

#[test]
fn a_plain_challenge_starts_again_and_gives_the_token_of_its_win() {
    let input = b"deliver all\nagain\ndeliver to=R1\ndeliver to=R2\ndeliver to=R0\ntoken\n";
    let said = plain("four-deliveries", input);
    assert!(!said.contains("Error"), "{said}");
    let folder = tempfile::tempdir().unwrap();
    run(folder.path(), &format!("learn --check {}", said.lines().last().unwrap()))
        .success()
        .stdout(contains("solves four-deliveries in 4 moves"));
}

#[test]
fn a_plain_lesson_takes_commands_and_quits() {
    let said = plain("2", b"\xef\xbb\xbfglossary deps\r\n\xff\ncrash R1\nB\nquit\nc\n");
    for part in ["deps: The", "Error: the line is not UTF-8", "R1 crashes", "Right."] {
        assert_eq!(said.matches(part).count(), 1, "{part}: {said}");
    }
    assert!(!said.contains("Score"), "{said}");
}
