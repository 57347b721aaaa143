//! `grade` in the folder of a student.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use assert_cmd::assert::OutputAssertExt;
use predicates::prelude::PredicateBooleanExt;
use predicates::str::contains;
use tempfile::TempDir;

use crate::alone;
use crate::support::processes::program_path;

/// Returns a lab whose program runs a script, and then our replica with the options in `$options`.
fn lab(script: &str) -> TempDir {
    let folder = TempDir::new().unwrap();
    let program = env!("CARGO_BIN_EXE_epaxos-tui");
    let run = format!("{script}\nexec '{program}' replica --id $1 --config $2 $options\n");
    fs::write(folder.path().join("run"), run).unwrap();
    folder
}

fn grade(lab: &TempDir, line: &str) -> Command {
    let mut command = Command::new(program_path());
    command.current_dir(lab).env("TMPDIR", lab.path()).arg("grade").args(line.split(' '));
    command
}

#[test]
#[ignore = "long"]
fn long_the_build_and_each_result_show_as_they_come() {
    let _alone = alone();
    let lab = lab(
        "if [ $1 = 0 ]; then echo compiling >&2; until rm permit 2> /dev/null; do sleep 0.05; done; fi",
    );
    let mut grader =
        grade(&lab, "efficiency").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut notices = BufReader::new(grader.stderr.take().unwrap()).lines();
    let notice = notices.next().unwrap().unwrap();
    assert!(notice.starts_with("R0 is building") && notice.ends_with(": compiling"), "{notice}");
    let mut results = BufReader::new(grader.stdout.take().unwrap()).lines().skip(1);
    for test in 1..=3 {
        fs::write(lab.path().join("permit"), "").unwrap();
        let result = results.next().unwrap().unwrap();
        assert!(result.starts_with(&format!("  passed    test {test}: ")), "{result}");
    }
    assert!(grader.wait().unwrap().success());
}

#[test]
#[ignore = "long"]
fn long_the_worst_run_counts_and_its_command_runs_it_alone() {
    let _alone = alone();
    let lab = lab(
        "if [ $1 = 0 ]; then printf x >> starts; fi\nif [ $(cat starts) = xx ]; then options=--no-thrifty; fi",
    );
    let starts = lab.path().join("starts");
    let line = "efficiency --test 1 --seed 4 --repeat 3";
    let command = format!("Run this test alone:\n              epaxos-tui grade {line}\n");
    grade(&lab, line)
        .assert()
        .code(1)
        .stdout(contains(command).and(contains("0 passed, 1 failed")));
    assert_eq!(fs::read_to_string(&starts).unwrap(), "xx");
    grade(&lab, line).assert().success().stdout(contains("1 passed, 0 failed"));
    assert_eq!(fs::read_to_string(&starts).unwrap(), "xxxxx");

    fs::remove_file(starts).unwrap();
    let lesson = "# A test\n\nreplicas: 3\n\n## A step\n\nText.\n\n> pause\n> put x 1\nexpect 1 trace: PreAccept R0.0\n";
    fs::write(lab.path().join("own.lesson"), lesson).unwrap();
    grade(&lab, "own.lesson --repeat 3 --idle-timeout 500ms")
        .assert()
        .code(1)
        .stdout(contains("FAILED"));
}

#[test]
fn a_wrong_folder_or_test_gets_advice() {
    let _alone = alone();
    grade(&TempDir::new().unwrap(), "part-a")
        .assert()
        .code(2)
        .stderr(contains("change to the folder of your lab"));
    let lab = lab("exit 1");
    grade(&lab, "part-a --test 5").assert().code(2).stderr(contains("its tests are 1 to 4"));
    grade(&lab, "1 --test 1").assert().code(2).stderr(contains("is a lesson"));
    grade(&lab, "--help").assert().stdout(contains("--watch").and(contains("--theme").not()));
}
