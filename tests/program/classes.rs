//! `grade` and `learn --check` read a class as it arrives, and account for every file.

mod packing;
mod random;
mod sandbox;
mod uncertain_marks;

use std::collections::BTreeMap;
use std::fs;

use self::packing::{File, docx, file, gzip, in_mailbox, mail, tar, zip};
use crate::homework::{LINK, TOKEN, hand_in};
use crate::wide_area::run;

const MARK: &str = "learn --check four-deliveries stale-read inbox";

const GRADE: &str = if cfg!(target_os = "linux") {
    "grade put.lesson --submissions inbox"
} else {
    "grade put.lesson --no-sandbox --submissions inbox"
};

const LESSON: &str = "# Put\n\nreplicas: 3\n\n## Put\n\nA write.\n\n> put x 1\n> settle\nexpect said: put x 1 = ok\n";

/// Stands for a mark in doubt.
const EMPTY: u32 = u32::MAX;

struct Marks {
    table: String,
    /// The points and the reasons in the CSV file, by name. The points may be [`EMPTY`].
    rows: BTreeMap<String, (u32, String)>,
}

impl Marks {
    fn points(&self) -> Vec<(&str, u32)> {
        self.rows.iter().map(|(name, (points, _))| (name.as_str(), *points)).collect()
    }

    #[track_caller]
    fn assert_reason(&self, name: &str, reason: &str) {
        assert!(self.rows.get(name).is_some_and(|row| row.1.contains(reason)), "{}", self.table);
    }
}

fn check(command: &str, files: &[File]) -> Marks {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    fs::write(folder.join("put.lesson"), LESSON).unwrap();
    for (name, content) in files {
        hand_in(folder, name, content);
    }
    let output = run(folder, &format!("{command} --csv marks.csv")).get_output().clone();
    let csv =
        csv::Reader::from_path(folder.join("marks.csv")).unwrap_or_else(|_| panic!("{output:?}"));
    let mut rows = BTreeMap::new();
    for row in csv.into_records().map(Result::unwrap) {
        let points = if row[1].is_empty() { EMPTY } else { row[1].parse().unwrap() };
        let mark = (points, row[row.len() - 1].to_owned());
        assert_eq!(rows.insert(row[0].to_owned(), mark), None, "{row:?}");
    }
    let has_doubt = rows.values().any(|(points, _)| *points == EMPTY);
    assert_eq!(output.status.code() == Some(3), has_doubt, "{output:?}");
    Marks { table: String::from_utf8(output.stdout).unwrap(), rows }
}

fn telling_program(words: &str) -> String {
    format!("echo {words} >&2; exit 1")
}

fn lab(words: &str) -> [File; 1] {
    [file("lab/run", telling_program(words))]
}

#[test]
fn a_file_that_is_no_lab_is_named() {
    let marks = check(
        GRADE,
        &[
            file("replica.py", "import grpc"),
            file("notes.txt", ""),
            file("ann", b"7z\xbc\xaf"),
            file("ben_101_5001_report.pdf", "%PDF"),
            file("cleo", (0..8).fold(zip(&lab("deep")), |inner, _| zip(&[file("a", inner)]))),
        ],
    );
    assert_eq!(marks.rows.len(), 4);
    marks.assert_reason("replica", "hand in the whole lab; not graded: \"replica.py\"");
    marks.assert_reason("ann", "is not in the format tar");
    marks.assert_reason("ben_101", "not graded: \"ben_101_5001_report.pdf\"");
    marks.assert_reason("cleo", "lies inside 8 other archives");
    assert!(marks.table.contains("\nNot read\n  \"notes.txt\""), "{}", marks.table);
}

#[test]
fn of_several_labs_only_a_later_or_an_equal_one_is_chosen() {
    let marks = check(
        GRADE,
        &[
            file("ann_101_999_lab.zip", zip(&lab("first"))),
            file("ann_LATE_101_1000_lab-1.zip", zip(&lab("second"))),
            file("ben.zip", zip(&lab("same"))),
            file("ben.tar", tar(&lab("same"))),
            file("cleo.zip", zip(&lab("one"))),
            file("cleo.tar", tar(&lab("other"))),
            file("dan_104_2001_run", ". ./replica.sh"),
            file("dan_104_2002_replica.sh", telling_program("single")),
        ],
    );
    marks.assert_reason("ann_101", "output: second");
    marks.assert_reason("ann_101", "\"ann_101_999_lab.zip\" is older");
    marks.assert_reason("ben", "output: same");
    marks.assert_reason("cleo", "keep one of \"cleo.tar/lab\", \"cleo.zip/lab\"");
    marks.assert_reason("dan_104", "output: single");
    assert_eq!(marks.points(), [("ann_101", 0), ("ben", 0), ("cleo", EMPTY), ("dan_104", 0)]);
}

#[test]
fn a_group_of_canvas_keeps_its_number() {
    let marks = check(
        GRADE,
        &[
            file("team_12_4567_890123_run", telling_program("twelve")),
            file("team_13_4568_890124_run", telling_program("old")),
            file("team_13_LATE_4568_890130_run-1", telling_program("thirteen")),
            file("team_13_4568_text.html", ""),
            file("group_1001_4569_890125_run", telling_program("large")),
            file("leeann_4570_890126_20261234_lab.zip", zip(&lab("ann"))),
        ],
    );
    let rows = ["group_1001_4569", "leeann_4570", "team_12_4567", "team_13_4568"];
    assert_eq!(marks.points(), rows.map(|row| (row, 0)));
    for (row, words) in rows.iter().zip(["large", "ann", "twelve", "thirteen"]) {
        marks.assert_reason(row, &format!("output: {words}"));
    }
}

#[test]
fn similar_names_merge_no_students() {
    let rows = [
        "cs_425_2026_ann",
        "cs_425_2026_ben",
        "hw_1_20261_cy",
        "hw_1_20262_di",
        "j.li",
        "j.wu",
        "team-1",
        "team-2",
        "wins",
        "wins (1)",
    ];
    let marks = check(MARK, &rows.map(|name| file(&format!("{name}.txt"), TOKEN)));
    assert_eq!(
        marks.points(),
        rows.map(|name| (name, if name.starts_with("wins") { EMPTY } else { 1 }))
    );
    marks.assert_reason("wins (1)", "several files were called \"wins.txt\"");
    let numbered = [1, 2, 3, 4].map(|number| file(&format!("hw_2026_700{number}_wins.txt"), TOKEN));
    assert_eq!(check(MARK, &numbered).rows.len(), 4);
    check(MARK, &numbered[..2]).assert_reason("hw_2026", "may not be of one student of Canvas");
}

#[test]
fn a_mail_keeps_the_name_that_the_teacher_gave_it() {
    let from =
        |name: &str, win| mail(&format!("{name}@example.org"), &[file("../../wins.txt", win)]);
    let marks = check(
        MARK,
        &[
            file("ann.eml", from("s1", TOKEN)),
            file("Week 1.eml", from("S1", LINK)),
            file("saved/1.eml", from("s2", TOKEN)),
            file("saved/2.eml", from("s3", LINK)),
            file("dan.txt", format!("From: dan@example.org\nSubject: my win\n{TOKEN}")),
        ],
    );
    assert_eq!(marks.points(), [("ann", 2), ("dan", 1), ("saved", EMPTY)]);
    marks.assert_reason("saved", "s2@example.org and s3@example.org count as one student");
}

#[test]
fn a_mailbox_or_a_download_is_a_class() {
    let from = |sender, text| in_mailbox(&mail(sender, &[file("wins.docx", docx(text))]));
    let files = [
        file("mails", from("a@example.org", TOKEN) + &from("b@example.org", "Sorry")),
        file("all.zip", zip(&[file("cy_101_text.html", LINK), file("di_102_5001_a.pdf", "%PDF")])),
    ];
    let expected = [("a@example.org", 1), ("b@example.org", 0), ("cy_101", 1), ("di_102", EMPTY)];
    assert_eq!(check(&format!("{MARK}/mails"), &files).points(), expected[..2]);
    assert_eq!(check(&format!("{MARK}/all.zip"), &files).points(), expected[2..]);
    let marks = check(MARK, &files);
    assert_eq!(marks.points(), expected);
    marks.assert_reason("b@example.org", "wins.docx: no link or token");
    marks.assert_reason("di_102", "could not be marked; not read: ");
}

#[test]
fn an_export_of_mails_is_a_class_in_any_packing() {
    let mails = [("a", TOKEN), ("b", "Sorry"), ("c", LINK)]
        .map(|(name, text)| mail(&format!("{name}@example.org"), &[file("wins.txt", text)]));
    let mailbox: String = mails.iter().map(|mail| in_mailbox(mail)).collect();
    let takeout = [file("Takeout/Mail/a.mbox", &mailbox), file("Takeout/archive_browser.html", "")];
    let saved = |name: &str| [0, 1, 2].map(|n| file(&name.replace('#', &n.to_string()), &mails[n]));
    let expected = [("a@example.org", 1), ("b@example.org", 0), ("c@example.org", 1)];
    for export in [zip(&takeout), gzip(mailbox.as_bytes()), tar(&saved("Week 1 (#).eml"))] {
        assert_eq!(check(&format!("{MARK}/all"), &[file("all", export)]).points(), expected);
    }
    for folder in [&takeout[..], &saved("new/1791201600.M#P7.host")] {
        assert_eq!(check(MARK, folder).points(), expected);
    }
}

#[test]
fn the_patches_of_a_team_do_not_split_its_lab() {
    let patches = ["a", "b", "c"]
        .map(|name| file(&format!("lab/{name}.patch"), format!("From: {name}@example.org\n\n+")));
    let sources = [file("lab/go.mod", ""), file("lab/replica.go", "")];
    let files = [&lab("team")[..], &sources, &patches].concat();
    check(GRADE, &[file("team.zip", zip(&files))]).assert_reason("team", "output: team");
}

#[test]
fn an_anonymous_student_of_canvas_has_one_row() {
    let files = [
        file("HW/anon_a1B2c_5001_a.txt", TOKEN),
        file("HW/anon_a1B2c_5002_b.txt", LINK),
        file("HW/anon_Zz9yX_5003_a.txt", TOKEN),
        file("HW/anon_Zz9yX_5004_a.pdf", "%PDF"),
        file("HW/LATE_anon_k7mNp_text.html", LINK),
    ];
    let marks = check(MARK, &[file("all.tgz", gzip(&tar(&files)))]);
    assert_eq!(marks.points(), [("anon_Zz9yX", EMPTY), ("anon_a1B2c", 2), ("anon_k7mNp", 1)]);
}

#[test]
fn a_list_or_an_assistant_is_no_student() {
    let from = |sender| mail(sender, &[file("wins.txt", TOKEN)]);
    let forward = from("help@example.org").replace("Re:", "Fwd:");
    let marks = check(
        MARK,
        &[
            file("Week 1.eml", from("Ann via List <list@example.org>")),
            file("Week 1 (1).eml", from("Ben via List <list@example.org>")),
            file("Fwd Week 1.eml", &forward),
            file("Fwd Week 1 (1).eml", &forward),
        ],
    );
    assert_eq!(marks.rows.len(), 4);
    marks.assert_reason("Fwd Week 1", "has the same sender as");
}

#[test]
fn only_a_download_is_split_into_students() {
    let moodle = |name| file(&format!("HW/{name}_assignsubmission_file_/a.txt"), TOKEN);
    let marks = check(
        MARK,
        &[
            file("all.zip", zip(&[moodle("Ann_1"), moodle("Ben_2")])),
            file("cy/hw_10_500_a.txt", TOKEN),
            file("cy/hw_11_200_b.txt", LINK),
            file("cs_425_1_di.txt", TOKEN),
            file("cs_425_1_ed.txt", TOKEN),
        ],
    );
    assert_eq!(
        marks.points(),
        [("Ann_1", 1), ("Ben_2", 1), ("cs_425_1_di", 1), ("cs_425_1_ed", 1), ("cy", EMPTY)]
    );
}

#[test]
fn the_teacher_learns_what_has_counted() {
    let marks = check(
        MARK,
        &[
            file("ann.txt", TOKEN),
            file("ann.md", LINK),
            file("ben.docx", zip(&[file("word/document.xml", ""), file("word/media/1.png", "")])),
        ],
    );
    assert!(marks.table.contains("\"ann.md\" and \"ann.txt\" count together"), "{}", marks.table);
    marks.assert_reason("ben", "could not be marked; not read: the pictures in");
}

#[test]
fn the_teachers_command_runs_in_the_lab_and_not_among_its_extras() {
    let marks = check(
        &format!("{GRADE} --start sh\trun"),
        &[
            file(
                "ann.eml",
                mail("a@example.org", &[file("a.zip", zip(&lab("ann"))), file("smime.p7s", "")]),
            ),
            file("ben/lab/run", telling_program("ben")),
            file(
                "cy.zip",
                zip(&[file("lab/run", telling_program("cy")), file("lab/pyvenv.cfg", "")]),
            ),
            file("di_101_5001_run", telling_program("first")),
            file("di_101_5002_run-1", telling_program("di_101")),
        ],
    );
    for name in ["ann", "ben", "cy", "di_101"] {
        marks.assert_reason(name, &format!("output: {name}"));
    }
}
