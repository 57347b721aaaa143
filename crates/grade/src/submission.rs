//! Submissions: replicas of several authors, which `grade` runs through the same scenarios.

mod lab;
mod other_labs;
mod program;

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::PathBuf;

pub use crate::submission::program::PROGRAM;
pub use crate::submission::program::start_command;

use crate::inbox::{Inbox, MAY_BE_CLASS, Notes, Room, printable};
use crate::processes::StartCommand;

/// The replica of one author.
#[derive(Clone, Debug)]
pub struct Submission {
    /// The name in the gradebook.
    pub name: String,
    /// The command that starts a replica, or the reason why there is none.
    pub start: Result<StartCommand, String>,
    /// The folder with its files, unless the teacher has given only a command.
    pub root: Option<PathBuf>,
    /// The notes on its files.
    pub notes: Notes,
}

/// The labs of a class.
pub struct Submissions {
    pub rows: Vec<Submission>,
    /// A sentence about each file that belongs to no row.
    pub unread: Vec<String>,
    /// Whether one of these files has several labs.
    pub lacks_students: bool,
}

impl Submissions {
    /// Finds the lab of each student, and unpacks it into `room`. `line` starts a replica in the folder
    /// of a lab. Without it, the program [`PROGRAM`] in or below that folder does.
    pub fn of(inbox: Inbox, line: Option<&OsStr>, room: Option<&Room>) -> Self {
        let Inbox { students, mut unread, lacks_students } = inbox;
        let is_alone = students.len() == 1;
        let mut rows = Vec::new();
        for (name, student) in students {
            let items = student.uploads.iter().map(|upload| &upload.item);
            if !student.is_enrolled && items.clone().all(lab::is_document) {
                unread.extend(
                    items.map(|item| format!("{item} is a document that belongs to no lab")),
                );
                continue;
            }
            let may_be_class = is_alone && student.may_be_several();
            let lab::Found { start, root, mut notes, labs } = lab::find(&name, student, line, room);
            if may_be_class && labs > 1 {
                notes.doubts.push(MAY_BE_CLASS.to_owned());
            }
            rows.push(Submission { name, start, root, notes });
        }
        Self { rows, unread, lacks_students }
    }
}

/// Makes names distinct: a repeated name gets a number. Replaces control characters, which could
/// destroy a table.
pub fn distinct(names: impl IntoIterator<Item = String>) -> Vec<String> {
    let names: Vec<String> = names.into_iter().map(|name| printable(&name)).collect();
    let mut taken: BTreeSet<String> = names.iter().cloned().collect();
    let mut seen = BTreeSet::new();
    let distinct = names.into_iter().map(|name| {
        if seen.insert(name.clone()) {
            return name;
        }
        let mut numbered = (2..).map(|number: u64| format!("{name}-{number}"));
        let free = numbered.find(|name| taken.insert(name.clone()));
        free.expect("there are more numbers than names")
    });
    distinct.collect()
}

/// Returns distinct names of folders for these names.
pub fn folder_names(names: impl IntoIterator<Item = String>) -> Vec<String> {
    distinct(names.into_iter().map(|name| {
        // These names would lead to another folder.
        if name.chars().all(|c| c == '.') { "-".repeat(name.len()) } else { name.replace('/', "-") }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn owned(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn repeated_names_get_a_number_that_is_free() {
        let names = distinct(owned(&["ann", "bob", "ann", "ann-2", "ann", "a\nb"]));
        assert_eq!(names, ["ann", "bob", "ann-3", "ann-2", "ann-4", "a\u{fffd}b"]);
    }

    #[test]
    fn a_folder_name_stays_in_its_folder() {
        let names = folder_names(owned(&["a/b", "a-b", "..", "../x", "J. \"Q\", 1"]));
        assert_eq!(names, ["a-b", "a-b-2", "--", "..-x", "J. \"Q\", 1"]);
    }
}
