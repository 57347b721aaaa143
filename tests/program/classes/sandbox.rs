//! A submission reaches nothing but its own copy.

#![cfg(target_os = "linux")]

use std::fs;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixListener;
use std::path::Path;

use assert_cmd::Command;
use predicates::str::contains;

use super::packing::{file, zip};
use super::{GRADE, LESSON};
use crate::homework::hand_in;
use crate::support::processes::program_path;

/// Returns a program that prints the name of each action that succeeds.
fn prying(course: &Path) -> String {
    let course = course.display();
    let actions = [
        (
            "own",
            "echo 1 > mine && echo 1 > $HOME/a && mktemp && echo 1 > $3/a && cat $2".to_owned(),
        ),
        ("token", "test -n \"$COURSE_TOKEN$https_proxy\"".to_owned()),
        ("environment", "cat /proc/[0-9]*/environ | grep -a COURSE_TOKEN=".to_owned()),
        ("seed", "cat /proc/[0-9]*/cmdline | grep -a '48[1]516'".to_owned()),
        ("classmate", format!("cat {course}/inbox/ben/run")),
        ("link", "cat link".to_owned()),
        ("unpacked", format!("cat {course}/epaxos-class-*/*/run")),
        ("teacher", format!("cat {course}/put.lesson")),
        ("change", format!("echo >> {course}/inbox/ben/run")),
        (
            "socket",
            format!(
                "perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(\"{course}/agent\") or die'"
            ),
        ),
    ];
    let tries =
        actions.map(|(name, line)| format!("({line}) > /dev/null 2>&1 && printf '{name} ' >&2\n"));
    tries.concat() + "echo end >&2; exit 1"
}

/// Grades a class with a prying student, and returns the report of that student.
fn report(course: &Path, options: &[&str]) -> String {
    fs::write(course.join("put.lesson"), LESSON).unwrap();
    hand_in(course, "ann/run", prying(course));
    hand_in(course, "ben/run", "false");
    hand_in(course, "cy.zip", zip(&[file("run", "false")]));
    symlink(course.join("inbox/ben/run"), course.join("inbox/ann/link")).unwrap();
    let _agent = UnixListener::bind(course.join("agent")).unwrap();
    let mut grade = Command::new(program_path());
    grade.current_dir(course).args(GRADE.split(' ')).args(["--logs", "logs", "--seed", "481516"]);
    grade.env("COURSE_TOKEN", "secret").env("https_proxy", "http://teacher:secret@proxy.invalid");
    // The course folder stays hidden even if it is on the path.
    grade.env("PATH", format!("{}:/usr/bin:/bin", course.display())).env("TMPDIR", course);
    grade.args(options).assert().code(1);
    fs::read_to_string(course.join("logs/ann/report.txt")).unwrap()
}

#[test]
fn a_submission_reaches_only_its_own_copy() {
    let course = tempfile::tempdir().unwrap();
    let report = report(course.path(), &[]);
    assert!(report.contains("its error output:\n    own end\n"), "{report}");
    assert!(!course.path().join("inbox/ann/mine").exists());
    let mut names = fs::read_dir(course.path()).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(!names.any(|name| name.to_string_lossy().starts_with("epaxos-")));
}

#[test]
fn without_the_sandbox_it_reaches_all() {
    let course = tempfile::tempdir().unwrap();
    let report = report(course.path(), &["--no-sandbox"]);
    let all = "token environment seed classmate link unpacked teacher change socket end";
    assert!(report.contains(all), "{report}");
}

#[test]
fn a_command_reaches_what_it_names_but_not_what_another_one_does() {
    let course = tempfile::tempdir().unwrap();
    let course = course.path();
    fs::write(course.join("put.lesson"), LESSON).unwrap();
    hand_in(
        course,
        "ann.sh",
        "(ls . inbox/*.txt; cat inbox/shared.txt inbox/ben.sh put.lesson) >&2 2> /dev/null; exit 1",
    );
    hand_in(course, "ben.sh", "false");
    hand_in(course, "shared.txt", "library\n");
    let mut grade = Command::new(program_path());
    grade.current_dir(course).args(["grade", "put.lesson"]);
    grade.args(["--submission", "ann=sh inbox/ann.sh", "--submission", "ben=sh inbox/ben.sh"]);
    grade
        .assert()
        .code(1)
        .stdout(contains("its error output:\n      inbox/shared.txt\n      library\n\n"));
}

#[test]
fn without_landlock_a_class_is_refused() {
    let course = tempfile::tempdir().unwrap();
    fs::write(course.path().join("put.lesson"), LESSON).unwrap();
    hand_in(course.path(), "ann/run", "false");
    // The filter holds for this thread and its children.
    let filter = seccompiler::SeccompFilter::new(
        [(libc::SYS_landlock_create_ruleset, Vec::new())].into(),
        seccompiler::SeccompAction::Allow,
        seccompiler::SeccompAction::Errno(libc::ENOSYS.cast_unsigned()),
        std::env::consts::ARCH.try_into().unwrap(),
    );
    let filter: seccompiler::BpfProgram = filter.unwrap().try_into().unwrap();
    let grade = move || {
        seccompiler::apply_filter(&filter).unwrap();
        let run = |line: &str| crate::wide_area::run(course.path(), line);
        run(GRADE).code(2).stdout("").stderr(contains("With --no-sandbox"));
        run(&format!("{GRADE} --no-sandbox")).code(1).stdout(contains("has ended"));
    };
    std::thread::spawn(grade).join().unwrap();
}
