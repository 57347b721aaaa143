//! `grade` runs the submissions of a class, and writes their points. A submission that fails in any
//! way has no effect on the others.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use crate::support::processes::program_path;
use crate::{NO_SANDBOX_OUTSIDE_LINUX, alone};
use tempfile::TempDir;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// Every replica passes this scenario.
const READ: &str = "\
# A read

replicas: 3
points: 2

A read at another replica returns the last write.

## Write and read

At different replicas.

> put x 1 @R0
> get x @R2
> settle
expect said: get x = 1
";

/// Only a thrifty leader passes this scenario.
const THRIFTY: &str = "\
# A thrifty leader

replicas: 3
points: 3

The leader asks one replica.

## A proposal

R0 asks R1.

> pause
> put x 1 @R0
expect 1 trace: PreAccept R0.0
";

struct Classroom(TempDir);

impl Classroom {
    fn new() -> Self {
        let folder = TempDir::new().unwrap();
        fs::write(folder.path().join("read.lesson"), READ).unwrap();
        fs::write(folder.path().join("thrifty.lesson"), THRIFTY).unwrap();
        fs::create_dir(folder.path().join("class")).unwrap();
        Self(folder)
    }

    /// Adds a submission with this program.
    fn submit(&self, name: &str, script: &str) {
        let own = self.0.path().join("class").join(name);
        fs::create_dir(&own).unwrap();
        let program = own.join("run");
        fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn grade(&self, words: &[&str]) -> Output {
        let mut command = Command::new(program_path());
        command.current_dir(self.0.path()).args(["grade", "--idle-timeout", "500ms"]);
        if words.iter().any(|word| word.starts_with("--submission")) {
            command.args(NO_SANDBOX_OUTSIDE_LINUX);
        }
        command.env("TMPDIR", self.0.path()).args(words).output().unwrap()
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }
}

/// Returns the command that starts one of our replicas.
fn replica(id: &str, config: &str, flags: &str) -> String {
    format!("exec '{PROGRAM}' replica --id {id} --config {config} {flags}")
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

#[test]
#[ignore = "long"]
fn long_a_class_has_a_gradebook() {
    let _alone = alone();
    let room = Classroom::new();
    room.submit("ann", &replica("$1", "$2", "--debug 1"));
    room.submit("Ben, \"B\" <b&b>", &replica("$1", "$2", "--no-thrifty"));
    room.submit("exits", "exit 3");
    fs::create_dir(room.0.path().join("class/empty")).unwrap();
    fs::create_dir(room.0.path().join("class/.hidden")).unwrap();
    fs::write(room.0.path().join("class/notes.txt"), "not a submission").unwrap();
    let words = ["read.lesson", "thrifty.lesson", "--submissions", "class", "--jobs", "2"];
    let files = ["--csv", "points.csv", "--junit", "results.xml", "--logs", "logs"];
    let output = room.grade(&[&words[..], &files].concat());
    let (out, errors) = (text(&output.stdout), text(&output.stderr));
    assert_eq!(output.status.code(), Some(1), "{out}{errors}");
    assert!(errors.contains("3 of 4 submissions did not pass every scenario"), "{errors}");

    let table = "\
submission      read  thrifty  points
Ben, \"B\" <b&b>     2        0       2
ann                2        3       5
empty              –        –       0
exits              –        –       0
maximum            2        3       5
";
    assert!(out.starts_with(table), "{out}");
    assert!(out.contains("\nempty\n  the folder has no program \"run\"\n"), "{out}");
    assert!(out.contains("has ended: exit status: 3"), "{out}");

    let csv = room.read("points.csv");
    let lines: Vec<_> = csv::Reader::from_reader(csv.as_bytes()).into_records().collect();
    let cells = |index: usize| {
        let line: &csv::StringRecord = lines[index].as_ref().unwrap();
        line.iter().take(5).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(lines.len(), 4, "{csv}");
    assert_eq!(cells(0), ["Ben, \"B\" <b&b>", "2", "5", "2", "0"]);
    assert_eq!(cells(1), ["ann", "5", "5", "2", "3"]);

    let xml = room.read("results.xml");
    let document = roxmltree::Document::parse(&xml).unwrap();
    let suites = document.descendants().filter(|node| node.has_tag_name("testsuite"));
    let count = |suite: &roxmltree::Node, name| {
        suite.descendants().filter(|node| node.has_tag_name(name)).count()
    };
    let suites: Vec<_> = suites
        .map(|suite| {
            let counts = ["testcase", "failure", "error"].map(|name| count(&suite, name));
            (suite.attribute("name").unwrap(), counts)
        })
        .collect();
    let expected = [
        ("Ben, \"B\" <b&b>", [2, 1, 0]),
        ("ann", [2, 0, 0]),
        ("empty", [2, 0, 2]),
        ("exits", [2, 0, 2]),
    ];
    assert_eq!(suites, expected, "{xml}");
    assert!(!room.read("logs/ann/thrifty/replica-0.log").is_empty());
}

#[test]
#[ignore = "long"]
fn long_names_on_the_command_line_may_repeat_and_contain_slashes() {
    let _alone = alone();
    let room = Classroom::new();
    let submission = |name: &str| format!("{name}={}", replica("{id}", "{config}", ""));
    let (first, second) = (submission("a/b"), submission("a/b"));
    let words = ["read.lesson", "--submission", &first, "--submission", &second, "--logs", "logs"];
    let output = room.grade(&[&words[..], &["--json"]].concat());
    let (out, errors) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{out}{errors}");
    assert!(errors.contains("another submission is called \"a/b\""), "{errors}");
    let lines = out.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let names: Vec<_> = lines
        .map(|line| {
            assert_eq!((&line["points"], &line["passed"]), (&2.into(), &true.into()), "{line}");
            line["submission"].as_str().unwrap().to_owned()
        })
        .collect();
    assert_eq!(names, ["a/b", "a/b-2"]);
    for folder in ["a-b", "a-b-2"] {
        assert!(room.0.path().join("logs").join(folder).join("read/replica-0.log").exists());
    }
}

#[test]
fn invalid_options_are_reported_before_anything_runs() {
    let _alone = alone();
    let room = Classroom::new();
    let absent = Path::new("/nonexistent/points.csv").to_str().unwrap();
    for (words, reason) in [
        (&["--submissions", "absent"][..], "cannot read absent: No such file or directory"),
        (
            &["--submissions", "class"],
            "class contains no submissions; each one needs its own folder",
        ),
        (&["ann.tgz", "--start", "true"], "put --submissions before it"),
        (&["--submission", "ann"], "expected a name and a command"),
        (&["--submission", "=true"], "expected a name and a command"),
        (
            &["--submission", "ann=true", "--start", "true"],
            "--start does not work with --submission",
        ),
        (&["--submission", "ann=true", "--config", "a.json"], "cannot be used with"),
        (&["--config", "a.json", "--csv", "points.csv"], "required arguments were not provided"),
        (&["--submission", "ann=true", "--jobs", "0"], "invalid value '0'"),
        (&["--submission", "ann=true", "--csv", absent], "No such file or directory"),
    ] {
        let output = room.grade(&[&["read.lesson"], words].concat());
        let error = text(&output.stderr);
        assert!(error.contains(reason), "{words:?}: {error}");
        assert!(output.stdout.is_empty(), "{words:?}");
        assert_eq!(
            output.status.code(),
            Some(if words.contains(&absent) { 1 } else { 2 }),
            "{error}"
        );
    }
}

#[test]
fn text_in_the_csv_is_no_formula() {
    let _alone = alone();
    let room = Classroom::new();
    fs::write(room.0.path().join("+read.lesson"), READ).unwrap();
    let names = ["+1", "-1", "=1+1", "@A1"];
    for name in names {
        // Different reasons begin with the names of their scenarios.
        room.submit(name, "echo $$ >&2; exit 1");
    }
    room.grade(&["+read.lesson", "read.lesson", "--submissions", "class", "--csv", "points.csv"]);
    let mut reader = csv::Reader::from_path(room.0.path().join("points.csv")).unwrap();
    assert_eq!(&reader.headers().unwrap()[3], "'+read");
    let rows: Vec<_> = reader.records().map(Result::unwrap).collect();
    let found: Vec<_> = rows.iter().map(|row| &row[0]).collect();
    assert_eq!(found, names.map(|name| format!("'{name}")));
    assert!(rows.iter().all(|row| &row[1] == "0" && row[5].starts_with("'+read: ")), "{rows:?}");
}

#[test]
#[ignore = "long"]
fn long_a_replica_that_ends_shows_the_end_of_its_error_output() {
    let _alone = alone();
    let room = Classroom::new();
    room.submit(
        "early",
        "seq 50000 >&2; printf '\\033[31mno module\\033[0m' >&2; echo out; exit 1",
    );
    let late = format!("'{PROGRAM}' replica --id $1 --config $2 &\nsleep 3; echo late panic >&2");
    room.submit("late", &late);
    fs::write(room.0.path().join("slow.lesson"), READ.replace("> put", "> sleep 4s\n> put"))
        .unwrap();
    for logs in [&[][..], &["--logs", "logs"]] {
        let words = [&["slow.lesson", "--submissions", "class", "--json"], logs].concat();
        let out = text(&room.grade(&words).stdout);
        let start = r"exit status: 1; its error output:\n    1\n    2\n";
        assert!(out.contains(start) && out.contains("50000\\n    no module\""), "{out}");
        assert!(
            out.contains("exited unexpectedly; its error") && out.contains("late panic"),
            "{out}"
        );
    }
    let log = room.read("logs/early/slow/replica-0.log");
    assert!(log.starts_with("1\n2\n") && log.contains("no module") && log.contains("out\n"));
}

#[test]
#[ignore = "long"]
fn long_a_class_works_as_it_was_downloaded() {
    let _alone = alone();
    let room = Classroom::new();
    let script = format!(
        "#!/bin/sh\ncd \"$(dirname \"$0\")\"\ntest -f run &&\n{}\n",
        replica("$1", "$2", "")
    );
    let windows = format!("\u{feff}{}", script.replace('\n', "\r\n"));
    for (path, content, mode) in [
        ("007/go/src/course/007/lab3/part a/run", &script, 0o755),
        ("007/__MACOSX/lab3/part a/run", &script, 0o755),
        ("Zoë/run", &windows, 0o755),
        ("__MACOSX/ann/run", &script, 0o755),
        ("ann/run", &script, 0o644),
        ("ann.zip", &script, 0o644),
        ("ben.TAR.GZ", &script, 0o644),
        ("cleo/new/run", &script, 0o755),
        ("cleo/old/run", &windows, 0o755),
    ] {
        let file = room.0.path().join("class").join(path);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, content).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(mode)).unwrap();
    }
    room.grade(&["read.lesson", "--submissions", "class", "--csv", "points.csv"]);
    let expected = "\u{feff}\
submission,points,maximum,read,reasons
'007,2,2,2,
Zoë,2,2,2,
ann,2,2,2,
ben,,2,,\"in doubt, with 0 points so far; \"\"ben.TAR.GZ\"\" is not in the format tar, tar with gzip, or zip; unpack it into a folder of its own; nothing was graded\"
cleo,,2,,\"in doubt, with 0 points so far; several folders have a program \"\"run\"\"; keep one of \"\"new\"\", \"\"old\"\"; nothing was graded\"
";
    assert_eq!(room.read("points.csv"), expected);
}

#[test]
#[ignore = "long"]
fn long_archives_are_graded_and_each_author_gets_a_report() {
    let _alone = alone();
    let room = Classroom::new();
    let class = room.0.path().join("class");
    fs::create_dir(class.join("ben")).unwrap();
    for (archive, flags) in [("p4Aann.tgz", ""), ("ben/upload.tar.gz", "--no-thrifty")] {
        room.submit("partA", &format!("test ! -e .build && {}", replica("$1", "$2", flags)));
        fs::create_dir(class.join("partA/.build")).unwrap();
        let packed =
            Command::new("tar").current_dir(&class).args(["czf", archive, "partA"]).status();
        assert!(packed.unwrap().success());
        fs::remove_dir_all(class.join("partA")).unwrap();
    }
    fs::write(class.join("cleo.zip"), b"PK\x03\x04").unwrap();
    for start in [&[][..], &["--start", "./run {id} {config}"]] {
        room.grade(
            &[&["thrifty.lesson", "--submissions", "class", "--logs", "logs"], start].concat(),
        );
        let [ann, ben, cleo] =
            ["p4Aann", "ben", "cleo"].map(|name| room.read(&format!("logs/{name}/report.txt")));
        assert!(
            ann.starts_with("p4Aann: ") && ann.ends_with("1 passed, 0 failed: passed\n"),
            "{ann}"
        );
        assert!(
            ben.starts_with("ben: 0 of") && ben.contains(" replay thrifty/failure.run\n"),
            "{ben}"
        );
        assert!(room.0.path().join("logs/ben/thrifty/failure.run").is_file());
        assert!(cleo.contains("\"cleo.zip\" cannot be unpacked: "), "{cleo}");
    }
    let single = room.grade(&["thrifty.lesson", "--submissions", "class/p4Aann.tgz"]);
    assert!(single.status.success() && text(&single.stdout).contains("\np4Aann "), "{single:?}");
    let mut left = fs::read_dir(room.0.path()).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(!left.any(|name| name.to_string_lossy().starts_with("epaxos-")));
}

#[test]
#[ignore = "long"]
fn long_the_log_of_a_replica_is_capped() {
    let _alone = alone();
    let room = Classroom::new();
    room.submit("loud", "seq 500000; seq 500000 >&2; echo the end >&2; exit 1");
    room.grade(&["read.lesson", "--submissions", "class", "--logs", "logs"]);
    let log = room.read("logs/loud/read/replica-0.log");
    assert!(log.starts_with("1\n2\n") && log.ends_with("500000\nthe end\n"));
    assert!(log.contains(" bytes omitted]\n") && log.len() < (1 << 20) + 100, "{}", log.len());
}

#[test]
fn a_suite_gives_a_point_for_each_test() {
    let _alone = alone();
    let room = Classroom::new();
    room.submit("ann", &replica("$1", "$2", "--no-thrifty"));
    let words = ["efficiency", "--submissions", "class", "--logs", "logs", "--seed", "481516"];
    let out = text(&room.grade(&words).stdout);
    let report = room.read("logs/ann/report.txt");
    assert!(report.contains("grade efficiency --test 1") && !report.contains("481516"), "{report}");
    let expected = "\
submission  efficiency  points
ann                  2       2
maximum              3       3

ann
  test 1: a leader asks only a quorum, and sends each Commit once (5 replicas): 20 of 20 instances had a \
PreAccept to all other replicas, such as R0.0
  to see efficiency fail: epaxos-tui replay logs/ann/efficiency/test-1/failure.run
";
    assert_eq!(out, expected);
}
