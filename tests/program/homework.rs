//! Homework, from a win in plain lines to the marks of a class.

use std::fs;
use std::path::Path;

use assert_cmd::Command;
use base64::prelude::{BASE64_STANDARD, Engine};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use predicates::prelude::*;
use predicates::str::contains;

use crate::support::processes::program_path;
use crate::wide_area::run;

/// A win of `four-deliveries`.
pub const LINK: &str = include_str!("../released/51a4c922/challenge-link.txt").trim_ascii();

/// A win of `stale-read`.
pub const TOKEN: &str = include_str!("../released/next/stale-read.token").trim_ascii();

const CHALLENGE: &str =
    include_str!("../../crates/core/assets/challenges/four-deliveries.challenge");

const EXCUSE: &str = "# Homework\n\n## Week 1\n\nSorry, I had no time.\n";

fn play(home: &Path, challenge: &str, lines: &str) -> String {
    let mut monitor = Command::new(program_path());
    monitor.current_dir(home);
    monitor.env("XDG_STATE_HOME", home).args(["learn", challenge, "--plain"]).write_stdin(lines);
    String::from_utf8(monitor.unwrap().stdout).unwrap()
}

pub fn hand_in(folder: &Path, name: &str, content: impl AsRef<[u8]>) {
    let file = folder.join("inbox").join(name);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, content).unwrap();
}

fn wrapped(text: &str, width: usize, between: &str) -> String {
    text.as_bytes().chunks(width).map(String::from_utf8_lossy).collect::<Vec<_>>().join(between)
}

#[test]
fn two_wins_outlast_the_program_and_get_their_marks() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let first = play(folder, "four-deliveries", "step 2\ndeliver to=R0\n");
    assert!(first.contains("four-deliveries, 4 moves:\nepaxos:"), "{first}");
    let read = "deliver instance=R2.0\n".repeat(2);
    play(folder, "stale-read", &format!("step 2\nget x @R2\n{read}real rule\nquit\n"));
    let text = play(folder, "slow-path", "hand in\n");
    hand_in(folder, "ada.txt", format!("Dear teacher,\n\n{text}\nAda\n"));
    run(folder, "learn --check inbox").success().stdout(
        "submission  four-deliveries  stale-read  points\n\
         ada                       1           1       2\n\
         maximum                   1           1       2\n",
    );
    run(folder, "learn --check stale-read inbox/ada.txt").success();
    run(folder, "learn --check slow-path inbox/ada.txt").code(1);
    run(folder, "learn --check slow-path stale-read inbox/ada.txt")
        .stderr(contains("not checked for slow-path"));
}

#[test]
fn a_damaged_file_of_wins_is_kept_and_reported() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("epaxos-tui/wins.json");
    fs::create_dir(file.parent().unwrap()).unwrap();
    fs::write(&file, "{").unwrap();
    let said = play(folder.path(), "four-deliveries", "step 2\ndeliver to=R0\n");
    assert!(said.contains("your win is not stored") && said.contains("\nepaxos:"), "{said}");
    assert_eq!(fs::read_to_string(file).unwrap(), "{");
}

#[test]
#[ignore = "long"]
fn long_a_link_and_a_token_are_found_in_any_text() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let both = format!("{LINK}\n{TOKEN}\nBest wishes\nAda");
    let html = LINK.replace('&', "&amp;").replace('=', "&#61;");
    let mail = |encoding, body: String| {
        format!(
            "From: {encoding}@example.org\r\nContent-Transfer-Encoding: {encoding}\r\n\r\n{body}\r\n"
        )
    };
    let escaped = |text| utf8_percent_encode(text, NON_ALPHANUMERIC);
    let texts = [
        ("signs.txt", format!("2 < 3 replicas\n{both}\nR2 -> R0")),
        ("named.txt", format!("Ada\n{both}")),
        ("notes.md", format!("# Ada\n## Week 1\n[win]({LINK}), `{}`", TOKEN.replace('_', "\\_"))),
        (
            "Ada_1_/text.html",
            format!("<a href=\"{html}\">win</a><p>{}</p>", wrapped(TOKEN, 30, "<wbr />")),
        ),
        ("quoted.txt", wrapped(&format!("<{LINK}> {TOKEN}"), 51, "\r\n> > ")),
        ("window.txt", wrapped(&both, 78, "│\n│")),
        (
            "printable.eml",
            mail("quoted-printable", wrapped(&both.replace('=', "=3D"), 75, "=\r\n")),
        ),
        ("base64.eml", mail("base64", wrapped(&BASE64_STANDARD.encode(&both), 76, "\r\n"))),
        (
            "scanned.txt",
            format!("https://example.org/?url={}&data=1 {}", escaped(LINK), escaped(TOKEN)),
        ),
        ("export.json", serde_json::json!({ "body": both }).to_string()),
    ];
    let utf_16 = format!("\u{feff}{both}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let encoded = [("utf-16.txt", utf_16), ("latin.txt", [b"Zo\xeb\n", both.as_bytes()].concat())];
    for (name, bytes) in
        texts.map(|(name, text)| (name, text.into_bytes())).into_iter().chain(encoded)
    {
        hand_in(folder, name, bytes);
        run(folder, &format!("learn --check inbox/{name}"))
            .success()
            .stdout(contains("solves four-deliveries").and(contains("solves stale-read")));
    }
    hand_in(folder, "Jo_7_assignsubmission_file_/win.txt", LINK);
    hand_in(folder, "Jo_7_assignsubmission_onlinetext_/text.html", TOKEN.replacen('e', "E", 1));
    run(folder, "learn --check .").code(3).stdout(contains("counts as one student"));
    run(folder, "learn --check four-deliveries stale-read inbox").success();
}

#[test]
fn only_a_win_of_the_teachers_challenge_gets_its_points() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let token = |lines: &str| play(folder, "four-deliveries", &format!("{lines}\ntoken\n"));
    let lost = token("step all");
    hand_in(folder, "week.challenge", CHALLENGE.replace("limit: 4", "limit: 4\npoints: 3"));
    hand_in(folder, "=1+1.txt", format!("{lost}{LINK}"));
    hand_in(folder, "cut.txt", &LINK[..300]);
    hand_in(folder, "easy/week.challenge", CHALLENGE.replace("=committed", "=pre-accepted"));
    hand_in(folder, "easy/win.txt", lost);
    hand_in(folder, "excuse.md", EXCUSE);
    hand_in(folder, "other.txt", TOKEN);
    hand_in(folder, "watched.txt", token("hint\nhint\nsolution\ngoto end"));
    hand_in(folder, ".DS_Store", "");
    // The second time, the marks lie among the homework.
    for _ in 0..2 {
        run(folder, "learn --check inbox/week.challenge inbox --csv inbox/marks.csv")
            .code(3)
            .stderr(contains("1 mark left empty"));
    }
    let expected = [
        "submission,points,maximum,week,reasons",
        "'=1+1,3,3,3,",
        "cut,,3,,\"in doubt, with 0 points so far; no valid link or token; cut.txt: the link is damaged",
        "easy,0,3,0,\"week: after 4 moves",
        "excuse,0,3,0,no valid link or token",
        "other,0,3,0,week: not handed in; a run belongs to none of these",
        "watched,0,3,0,week: the run follows the solution",
    ];
    let csv = fs::read_to_string(folder.join("inbox/marks.csv")).unwrap();
    assert_eq!(csv.lines().count(), expected.len());
    assert!(csv.lines().zip(expected).all(|(line, start)| line.starts_with(start)), "{csv}");
    fs::remove_file(folder.join("inbox/cut.txt")).unwrap();
    run(folder, "learn --check inbox/week.challenge inbox --csv inbox/marks.csv")
        .code(1)
        .stderr(contains("4 of 5 students did not solve every challenge"));
    run(folder, "learn --check inbox/excuse.md").code(1).stderr(contains("has no link"));
    fs::write(folder.join("text.lesson"), EXCUSE).unwrap();
    run(folder, "learn --check text.lesson").success();
    run(folder, "learn --check text.lesson inbox").code(2).stderr(contains("is no challenge"));
}

#[test]
fn a_failed_paste_is_no_broken_lesson() {
    let folder = tempfile::tempdir().unwrap();
    for text in ["", "Dear teacher,\n\nAda\n"] {
        hand_in(folder.path(), "ada.txt", text);
        let checked = run(folder.path(), "learn --check inbox/ada.txt");
        checked.code(1).stderr(contains("has no link or token"));
    }
}

#[test]
fn a_run_of_an_unnamed_challenge_is_noted_beside_full_marks() {
    let folder = tempfile::tempdir().unwrap();
    let other = include_str!("../released/51a4c922/link.txt");
    hand_in(folder.path(), "ada.txt", format!("{LINK}\n\n{other}"));
    run(folder.path(), "learn --check inbox").success().stdout(contains("belongs to none"));
    run(folder.path(), "learn --check four-deliveries inbox")
        .stdout(contains("belongs to none").not());
}

#[test]
fn the_win_of_one_challenge_is_no_attempt_at_another_with_its_start() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let longer = CHALLENGE
        .replace("moves: deliver\nlimit: 4", "moves: deliver, drop")
        .replace("find phase(R0.0)=committed", "find event=drop")
        + "> drop kind=Commit to=R4\n";
    fs::write(folder.join("week.challenge"), longer).unwrap();
    hand_in(folder, "ada.txt", LINK);
    run(folder, "learn --check four-deliveries week.challenge inbox")
        .stdout(contains("week: not handed in"));
    run(folder, "learn --check week inbox").code(1).stderr(contains("needs its extension"));
}
