//! Random classes: each student has one row with the mark of the clean form or a reason, and each extra is named.
//! The CSV file names each file that has made a mark with others, and each second lab.

use std::collections::BTreeMap;

use fastrand::Rng;
use unicode_normalization::UnicodeNormalization;

use super::packing::{File, LINK_TO, docx, file, gzip, in_mailbox, mail, pieces, tar, zip};
use super::{EMPTY, GRADE, LINK, MARK, TOKEN, check, telling_program};
use crate::support::processes::program_path;

/// The points of a row, and some parts of its reasons.
type Mark = (u32, Vec<String>);

/// Makes the work of the student with a number.
type Work = fn(&mut Class, usize) -> (Vec<File>, Mark);

#[derive(Default)]
struct Class {
    random: Rng,
    files: Vec<File>,
    mailbox: String,
    /// The names that the output must have.
    extras: Vec<String>,
}

impl Class {
    fn pick<T, const N: usize>(&mut self, choices: [T; N]) -> T {
        self.random.choice(choices).unwrap()
    }

    fn extra(&mut self, extension: &str) -> String {
        let name = format!("extra{}.{extension}", self.extras.len());
        self.extras.push(name.clone());
        name
    }

    fn with_report(&mut self, mut files: Vec<File>) -> Vec<File> {
        if self.random.bool() {
            files.push(file(&self.extra("pdf"), "%PDF-1.7"));
        }
        files
    }

    /// The name of an archive need not fit its content.
    fn archive(&mut self, files: Vec<File>) -> File {
        let mut files = self.with_report(files);
        match self.random.u8(..4) {
            0 => files.push(file(&self.extra("link"), format!("{LINK_TO}../absent"))),
            1 => {
                let environment = self.extra("env");
                files.push(file(&format!("{environment}/pyvenv.cfg"), ""));
                files.push(file(&format!("{environment}/bin/python"), format!("{LINK_TO}/bin/sh")));
            }
            _ => files.push(file("__MACOSX/._lab", "")),
        }
        let tgz = gzip(&tar(&files));
        let content = self.pick([zip(&files), tar(&files), gzip(&tgz), tgz]);
        let end =
            self.pick([".zip", ".TGZ", ".tar.gz", ".tar-1.gz", ".tar (1).gz", " (2).zip", ""]);
        file(&format!("work{end}"), content)
    }

    /// Hands in a file whose name begins with "work". Returns the name of its row.
    fn hand_in(&mut self, number: usize, work: File) -> String {
        let first = self.pick(["ann", "José", "j.li", "van der Berg", "o_neil", "李"]);
        let name = format!("{first}{number}");
        let written = self.pick([name.clone(), name.nfd().collect()]);
        if self.random.u8(..4) == 0 {
            self.files.push((work.0.replace("work", &written), work.1));
            return name;
        }
        let files = self.with_report(vec![work]);
        if self.random.u8(..3) == 0 {
            return self.send(number, &files);
        }
        let id = 1000 + number;
        let late = self.pick(["", "_LATE"]);
        let (start, row) = self.pick([
            (format!("{written}/"), name.clone()),
            (format!("{first}{late}_{id}_{id}#_"), format!("{first}_{id}")),
            (format!("{written}_{id}_assignsubmission_file_/"), format!("{name}_{id}")),
            (format!("Lab_{written}_attempt_2026-10-05-12-00-0#_"), format!("Lab_{name}")),
            (format!("{id}-777 - {written} - Oct 5, 2026 115# PM/"), format!("{name}_{id}")),
        ]);
        for (index, (own, content)) in files.into_iter().enumerate() {
            self.files.push((start.replace('#', &index.to_string()) + &own, content));
        }
        row
    }

    /// Puts the work of some students into one folder, at several depths. Returns the name of each one's file.
    fn nest(&mut self, folder: &str, works: Vec<Vec<File>>) -> Vec<String> {
        let mut names = Vec::new();
        for (index, files) in works.into_iter().enumerate() {
            let (own, content) = match &files[..] {
                [single] if !single.0.contains('/') && self.random.bool() => single.clone(),
                _ => self.archive(files),
            };
            let below = self.pick(["", "week 1/", "a/b/"]);
            let name = format!("{folder}/{below}{}", own.replace("work", &format!("n{index}")));
            self.files.push(file(&name, content));
            names.push(name);
        }
        names
    }

    /// Adds a second lab below a lab, or an archive of one. Returns the end of its label.
    fn second_lab(&mut self, files: &mut Vec<File>) -> String {
        let root = files[0].0.strip_suffix("run").unwrap().to_owned();
        let second = file("second/run", telling_program("the second lab has started"));
        let packed = [file("final.zip", zip(std::slice::from_ref(&second))), second];
        let (name, content) = self.pick(packed);
        files.push(file(&format!("{root}{}{name}", self.pick(["", "my work/"])), content));
        "/second\"".to_owned()
    }

    /// Sends each file in a mail of its own.
    fn send(&mut self, number: usize, files: &[File]) -> String {
        let sender = format!("Ann <s{number}@example.org>");
        for attachment in files.chunks(1) {
            let mail = mail(&sender, attachment);
            if self.random.bool() {
                self.mailbox += &in_mailbox(&mail);
            } else {
                let name = format!("Re_ Week 1 ({}).eml", self.files.len());
                self.files.push(file(&name, mail.replace('\n', "\r\n")));
            }
        }
        sender
    }
}

fn homework(class: &mut Class, _: usize) -> (Vec<File>, Mark) {
    let wins = class.pick([&[][..], &[LINK], &[TOKEN], &[LINK, TOKEN]]);
    let above = class.pick([
        "Hello",
        "2 < 3 replicas",
        "if seq <deps",
        "<b>100% & more",
        "I <3 it",
        "From me",
    ]);
    let below = class.pick(["Bye", "R2 -> R0", "so a > b", "</p>", "=> done"]);
    let between = class.pick(["", "\n", "\r\n> ", "<br>"]);
    let wrapped = pieces(&wins.join("\n\n"), class.random.usize(40..80)).join(between);
    let text = format!("{above}\n{wrapped}\n{below}\n");
    let utf_16: Vec<_> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let document = docx(&text.replace("<br>", ""));
    let work =
        class.pick([file("work.txt", &text), file("work", utf_16), file("work.docx", document)]);
    let reason = if wins.is_empty() { "no link or token" } else { "" };
    (vec![work], (wins.len().try_into().unwrap(), vec![reason.to_owned()]))
}

/// Its failure shows whose lab has started, in less time than a test of a replica.
fn telling_lab(class: &mut Class, number: usize) -> (Vec<File>, Mark) {
    let words = format!("lab {number} has started");
    let path = class.pick(["lab/run", "src/part a/run"]);
    (vec![file(path, telling_program(&words))], (0, vec![words]))
}

fn working_lab(_: &mut Class, _: usize) -> (Vec<File>, Mark) {
    let program = format!("exec {:?} replica --id $1 --config $2", program_path());
    (vec![file("lab/run", program)], (1, Vec::new()))
}

/// Nests two students in the folder `late`, which is one row. Its reasons must name the files of both.
fn pool(class: &mut Class, command: &str, work: Work) -> Mark {
    if command == GRADE {
        let (mut lab, mut mark) = work(class, 10);
        lab[0].0.insert_str(0, "late/cleo/");
        class.files.append(&mut lab);
        let (other, _) = telling_lab(class, 11);
        mark.1.push("graded: \"late/cleo/".to_owned());
        let extras = class.extras.len();
        mark.1.extend(class.nest("late", vec![other]));
        // An archive that is not graded is named as a whole.
        class.extras.truncate(extras);
        return (EMPTY, mark.1);
    }
    let wins = class.pick([[LINK, TOKEN], [TOKEN, TOKEN], [LINK, "Sorry"]]);
    let works = wins.map(|win| vec![file("work.txt", win)]);
    (EMPTY, class.nest("late", works.into()))
}

fn check_class(seed: u64, command: &str, work: Work) {
    let mut class = Class { random: Rng::with_seed(seed), ..Class::default() };
    let mut expected = BTreeMap::new();
    for number in 0..10 {
        let extras = class.extras.len();
        let (mut files, mut mark) = work(&mut class, number);
        if class.random.u8(..8) == 0 {
            files = vec![file("work.zip", &zip(&files)[..40])];
            mark = (EMPTY, vec!["cannot be unpacked".to_owned()]);
        } else if command == GRADE && class.random.u8(..3) == 0 {
            mark.0 = EMPTY;
            mark.1.extend(["a second lab lies in".to_owned(), class.second_lab(&mut files)]);
        }
        for _ in 0..class.random.u8(u8::from(files[0].0.contains('/'))..3) {
            files = vec![class.archive(files)];
        }
        let name = class.hand_in(number, files.remove(0));
        // The missing win may be in a PDF.
        if command == MARK && mark.0 < 2 && class.extras[extras..].concat().contains(".pdf") {
            mark.0 = EMPTY;
        }
        expected.insert(name, mark);
    }
    expected.insert("late".to_owned(), pool(&mut class, command, work));
    let hidden = format!(".{}", class.extra("txt"));
    class.files.extend([file(&hidden, TOKEN), file(".DS_Store", "")]);
    class.files.extend((!class.mailbox.is_empty()).then(|| file("Inbox.mbox", &class.mailbox)));

    let marks = check(command, &class.files);
    let context = format!("seed {seed}:\n{}", marks.table);
    assert!(marks.rows.keys().eq(expected.keys()), "{expected:?}, {context}");
    for (name, (points, reasons)) in expected {
        let row = &marks.rows[&name];
        let has_reasons = reasons.iter().all(|reason| row.1.contains(reason));
        assert!(row.0 == points && has_reasons, "{name}: {points} {reasons:?}, {context}");
    }
    assert!(!marks.table.contains("limit") && !marks.table.contains("damaged"), "{context}");
    for extra in class.extras {
        assert!(marks.table.contains(&extra), "{extra}, {context}");
    }
}

#[test]
fn homework_has_its_mark_in_any_form() {
    check_class(0, MARK, homework);
}

#[test]
fn a_lab_starts_in_any_form() {
    check_class(0, GRADE, telling_lab);
}

#[test]
#[ignore = "long"]
fn long_many_classes_have_their_marks() {
    for seed in 1..=25 {
        check_class(seed, MARK, homework);
        check_class(seed, GRADE, telling_lab);
    }
    check_class(0, GRADE, working_lab);
}
