//! A mark in doubt is empty. A teacher who reads only the CSV file sees each file that has made a mark, or could have.

use std::fs;
use std::process::Command;

use predicates::prelude::*;
use predicates::str::contains;
use rustix::process::Signal;

use super::packing::{File, docx, file, gzip, mail, tar, zip};
use super::{EMPTY, GRADE, LESSON, LINK, MARK, Marks, TOKEN, check, lab, telling_program};
use crate::homework::hand_in;
use crate::support::processes::{Process, in_shell, program_path};
use crate::wide_area::run;
use epaxos_testkit::waiting::wait_for;

impl Marks {
    /// Checks both the CSV file and the table.
    #[track_caller]
    fn assert_told(&self, name: &str, sentence: &str) {
        self.assert_reason(name, sentence);
        assert!(self.table.contains(sentence), "{}", self.table);
    }
}

#[test]
fn a_full_mark_names_its_files_unless_it_has_only_one() {
    let both = format!("{LINK}\n{TOKEN}");
    let wins = [file("cleo.txt", TOKEN), file("dan.docx", docx(LINK))];
    let marks = check(
        MARK,
        &[
            file("ann/wins.txt", &both),
            file("late/cleo.txt", TOKEN),
            file("late/more/dan.txt", LINK),
            file("packed.zip", zip(&wins)),
            file("sent.eml", mail("a@example.org", &wins)),
            file("sick/eve.txt", &both),
            file("sick/fay.pdf", "%PDF"),
            file("sick/gus.txt", "Sorry"),
        ],
    );
    let in_doubt = ["late", "packed", "sent", "sick"].map(|name| (name, EMPTY));
    assert_eq!(marks.points(), [&[("ann", 2)], &in_doubt[..]].concat());
    assert_eq!(marks.rows["ann"].1, "");
    marks.assert_told("late", r#""late/cleo.txt" and "late/more/dan.txt" count together"#);
    for (name, whole) in [("packed", "packed.zip"), ("sent", "sent.eml")] {
        marks.assert_told(name, &format!(r#""{whole}/cleo.txt" and "{whole}/dan.docx" count"#));
    }
    for sentence in [r#"only "sick/eve.txt" counts"#, "sick/fay.pdf", "sick/gus.txt"] {
        marks.assert_told("sick", sentence);
    }
}

#[test]
fn the_files_of_one_student_keep_their_mark() {
    let marks = check(
        MARK,
        &[
            file("ann/four-deliveries.txt", LINK),
            file("ann/Ann - stale read (2).txt", TOKEN),
            file("ann/report.pdf", "%PDF"),
            file("ben.zip", zip(&[file("hw1/wins.txt", TOKEN), file("hw1/README.md", "Hello")])),
            file("cy/mine.txt", TOKEN),
        ],
    );
    assert_eq!(marks.points(), [("ann", 2), ("ben", 1), ("cy", 1)]);
}

#[test]
fn a_late_folder_takes_the_marks_that_it_could_change() {
    let homework = [file("ann.txt", TOKEN), file("ben.txt", TOKEN), file("Late/ann.txt", LINK)];
    assert_eq!(check(MARK, &homework).points(), [("Late", EMPTY), ("ann", EMPTY), ("ben", 1)]);
    let labs = [file("ann/run", "false"), file("late 2/ben/run", "false")];
    assert_eq!(check(GRADE, &labs).points(), [("ann", 0), ("late 2", EMPTY)]);
}

#[test]
fn a_folder_replaces_only_an_archive_that_is_damaged_or_the_same() {
    let mut files = Vec::new();
    for (name, archive) in
        [("ann", zip(&lab("one"))), ("ben", b"PK\x03\x04".into()), ("cy", zip(&lab("two")))]
    {
        files.extend([
            file(&format!("{name}/lab/run"), telling_program("one")),
            file(&format!("{name}.zip"), archive),
        ]);
    }
    assert_eq!(check(GRADE, &files).points(), [("ann", 0), ("ben", 0), ("cy", EMPTY)]);
}

#[test]
fn a_tool_that_the_machine_lacks_costs_no_points() {
    let labs = [
        file("ann/run", "no-such-compiler"),
        file("ben/run", "false"),
        file("cy/run", "echo \"ModuleNotFoundError: No module named 'grpc'\" >&2; exit 1"),
    ];
    assert_eq!(check(GRADE, &labs).points(), [("ann", EMPTY), ("ben", 0), ("cy", EMPTY)]);
}

#[test]
fn a_scenario_with_a_near_miss_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    hand_in(folder, "ann/run", "false");
    for line in ["Expect said: put x 1 = no", "expect no trace: R0 -> R1", ">put y 1"] {
        fs::write(folder.join("put.lesson"), format!("{LESSON}{line}\n")).unwrap();
        run(folder, GRADE).code(2).stdout("").stderr(contains("put.lesson: line 12: "));
        run(folder, "learn --check put.lesson").code(1).stdout("");
    }
}

#[test]
fn an_interrupted_grading_replaces_no_results() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("put.lesson"), LESSON).unwrap();
    hand_in(folder, "ann/run", "echo started; sleep 60");
    hand_in(folder, "../logs/ann/report.txt", "complete");
    fs::write(folder.join("points.csv"), "complete").unwrap();
    let mut command = Command::new(program_path());
    let line = format!("{GRADE} --csv points.csv --junit new.xml --logs logs");
    let grading = Process::spawn(command.current_dir(folder).args(line.split(' ')));
    wait_for("the start", || folder.join("logs/ann/put/replica-0.log").exists().then_some(()));
    grading.signal(Signal::INT);
    let (status, table, errors) = grading.end();
    assert_eq!(in_shell(status), Some(130));
    assert!(
        table.contains("ann           ?       ?") && errors.contains("points.csv is unchanged")
    );
    let read = |file| fs::read_to_string(folder.join(file)).unwrap();
    assert_eq!([read("points.csv"), read("logs/ann/report.txt")], ["complete"; 2]);
    assert!(!read("new.xml").contains("\"points\""));
}

#[test]
fn a_cell_has_as_many_files_as_a_spreadsheet_takes() {
    let reports = |count| (0..count).map(move |n| file(&format!("of{count}/{n}.pdf"), "%PDF"));
    let marks = check(MARK, &reports(50).chain(reports(500)).collect::<Vec<_>>());
    (0..50).for_each(|number| marks.assert_told("of50", &format!("of50/{number}.pdf")));
    marks.assert_reason("of500", "the table has the rest");
    assert!(marks.rows["of500"].1.len() < 32_767);
}

#[test]
fn a_starter_does_not_hide_a_second_lab() {
    let starter = || file("run", telling_program("starter"));
    let solution = || file("lab/run", telling_program("solution"));
    let edited = |path| [file("replica/replica.go", "TODO"), file(path, "done")].to_vec();
    let cases: [(&str, Vec<File>, &str); 6] = [
        ("ann", vec![solution()], "lab"),
        ("ben", vec![file("old/final.tgz", gzip(&tar(&[solution()])))], "old/final.tgz/lab"),
        ("cy", vec![file("a", zip(&[file("b", zip(&[starter(), solution()]))]))], "a/b/lab"),
        ("di", edited("mine/replica/replica.go"), "mine"),
        ("ed", edited("replica.go"), "replica.go"),
        ("fay", vec![file(".hidden/run", "")], ".hidden"),
    ];
    let mut files = Vec::new();
    for (name, own, _) in &cases {
        let own = [&[starter()], &own[..]].concat();
        files.extend(own.iter().map(|(path, content)| file(&format!("{name}/{path}"), content)));
        files.push(file(&format!("packed-{name}.zip"), zip(&own)));
    }
    files.extend([file("gus/run", telling_program("starter")), file("gus/a.7z", b"7z\xbc\xaf")]);
    for command in [GRADE, &format!("{GRADE} --start sh\trun")] {
        let marks = check(command, &files);
        for (name, _, path) in &cases {
            assert_eq!(marks.rows[*name].0, EMPTY);
            marks.assert_reason(name, "output: starter");
            marks.assert_told(name, &format!("graded: \"{name}\""));
            marks.assert_told(name, &format!("a second lab lies in \"{name}/{path}\""));
            let packed = format!("packed-{name}");
            marks.assert_told(&packed, &format!("a second lab lies in \"{packed}.zip/{path}\""));
        }
        marks.assert_told("gus", "not read: \"gus/a.7z\"");
    }
}

#[test]
fn the_parts_of_one_lab_are_no_second_lab() {
    let parts = [
        file("ann/run", telling_program("ann")),
        file("ann/replica/replica.py", ""),
        file("ann/lib/tool.jar", zip(&[file("Tool.class", "")])),
        file("ann/env/pyvenv.cfg", ""),
        file("ann/env/bin/run", ""),
        file("ben/run", telling_program("ben")),
        file("ben/src/replica.py", ""),
        file("ben/scripts/run", ""),
    ];
    let marks = check(GRADE, &parts);
    for name in ["ann", "ben"] {
        assert!(marks.rows[name].1.ends_with(&format!("output: {name}")), "{}", marks.table);
    }
}

#[test]
fn a_plain_archive_of_the_class_is_its_folder() {
    let homework = [file("Homework/ann.txt", TOKEN), file("Homework/ben.txt", LINK)];
    for packed in [zip(&homework), gzip(&tar(&homework))] {
        let marks = check(&format!("{MARK}/all"), &[file("all", packed)]);
        assert_eq!(marks.table, check(&format!("{MARK}/Homework"), &homework).table);
        assert_eq!(marks.points(), [("ann", 1), ("ben", 1)]);
    }
    let advice = "unpack an archive first";
    check(MARK, &[file("all.zip", zip(&homework))]).assert_told("all", advice);
    let labs = [file("Labs/ann.zip", zip(&lab("ann"))), file("Labs/ben.zip", zip(&lab("ben")))];
    check(&format!("{GRADE}/all.zip"), &[file("all.zip", zip(&labs))]).assert_told("all", advice);
}

#[test]
fn an_archive_without_csv_says_which_of_its_files_has_won() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    hand_in(folder, "all.zip", zip(&[file("HW/ann.txt", TOKEN), file("HW/ben.txt", "Sorry")]));
    hand_in(folder, "ann.zip", zip(&[file("wins.txt", TOKEN)]));
    hand_in(folder, "ann.docx", docx(TOKEN));
    run(folder, "learn --check inbox/all.zip")
        .stdout(contains("inbox/all.zip/HW/ann.txt: solves"))
        .stderr(contains("unpack an archive first").and(contains("ben.txt: no link")));
    run(folder, "learn --check inbox/ann.zip").stdout(contains("ann.zip: solves")).stderr("");
    run(folder, "learn --check inbox/ann.docx --csv marks.csv")
        .code(2)
        .stderr(contains("ann.docx is no challenge"));
}

#[test]
fn a_download_that_is_too_large_gets_advice_and_no_row() {
    let mut download = tar(&[file("cy_101_5001_a.txt", TOKEN), file("di_102_5002_a.txt", LINK)]);
    let mut video = ::tar::Header::new_gnu();
    video.set_path("ed_103_5003_a.mp4").unwrap();
    video.set_size(1 << 30);
    video.set_cksum();
    download.truncate(download.len() - 2 * size_of_val(&video));
    download.extend(video.as_bytes());

    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("put.lesson"), LESSON).unwrap();
    hand_in(folder, "all.tgz", gzip(&download));
    hand_in(folder, "ann.txt", TOKEN);
    let advice = "\"all.tgz\" unpacks to more than 256 MiB, which is the limit for a student or a packed class; unpack it";
    for command in [GRADE, &format!("{MARK}/all.tgz")] {
        run(folder, command).code(1).stdout("").stderr(contains(advice));
    }
    run(folder, "learn --check inbox")
        .code(3)
        .stdout(contains(advice).and(contains("\nann ")).and(contains("\nall").not()))
        .stderr(contains("several students was not read"));
}

#[test]
fn a_name_is_written_as_it_is() {
    let names = ["Robert \"Bob\" Lee", "a\\b", "山田\u{3000}太郎"];
    let mut files = vec![file("=\"1\".txt", ""), file("tab\tbell\u{7}.txt", "")];
    files.extend(names.map(|name| file(&format!("{name}.pdf"), "%PDF")));
    let marks = check(MARK, &files);
    for name in names {
        marks.assert_told(name, &format!("not read: \"{name}.pdf\""));
    }
    marks.assert_reason("'=\"1\"", "=\"1\".txt: no link");
    marks.assert_told("tab\u{fffd}bell\u{fffd}", "tab\u{fffd}bell\u{fffd}.txt");
}
