//! Finds the lab among the files of a student, and accounts for the others.
//!
//! A folder comes before an archive of the same age, so a teacher repairs one by unpacking it beside itself.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::ffi::OsStr;
use std::path::PathBuf;

use crate::inbox::{
    Content, Item, Notes, Opener, Room, Student, Upload, is_document_name, quoted, resolved,
};
use crate::processes::StartCommand;
use crate::submission::other_labs::SecondLabs;
use crate::submission::program::{PROGRAM, named_paths, nearest_programs, start_command};

/// What the files of a student contain.
pub(crate) struct Found {
    /// The command that starts the replica, or why there is none.
    pub start: Result<StartCommand, String>,
    /// The upload or the unpacked file that contains the lab.
    pub root: Option<PathBuf>,
    pub notes: Notes,
    /// The number of labs among which the choice was made.
    pub labs: usize,
}

/// Finds the lab of a student, and unpacks it into `room`.
pub(crate) fn find(
    name: &str,
    student: Student,
    line: Option<&OsStr>,
    room: Option<&Room>,
) -> Found {
    let mut uploads = student.uploads;
    // Only the teacher can put a link into the folder of the class.
    for Upload { item, .. } in &mut uploads {
        item.path = resolved(&item.path);
    }
    let mut search = Search {
        opener: Opener::new(room, student.notes),
        line,
        seen: uploads.iter().map(|upload| upload.item.clone()).collect(),
        searched: Vec::new(),
        used: Vec::new(),
        failures: Vec::new(),
        passed_over: Vec::new(),
    };
    let labs = search.in_uploads(name, &uploads);
    let labs = search.without_copies(labs);
    let start = search.start(name, &labs);
    let second_labs = search.name_rivals(&labs, room);
    let top_folder = labs.first().map(|lab| {
        let mut folders = search.searched.iter().map(|folder| &folder.path);
        folders.find(|folder| lab.path.starts_with(folder)).unwrap_or(&lab.path).clone()
    });
    Found { start, root: top_folder, notes: search.finish(), labs: labs.len() + second_labs }
}

/// Returns whether a file is only to be read, such as a report.
pub(crate) fn is_document(item: &Item) -> bool {
    match item.content() {
        Content::Document => true,
        Content::Plain => is_document_name(item.name()),
        _ => false,
    }
}

/// Returns the only folder in a folder, if all else is documents.
fn only_folder(folder: &Item) -> Option<Item> {
    let mut entries = folder.children().ok()?;
    entries.retain(|entry| !entry.name().starts_with('.') && !is_document(entry));
    entries.pop().filter(|last| entries.is_empty() && last.content() == Content::Folder)
}

/// Returns where the teacher's command runs: in a student's folder, unless that only wraps the files that it names.
fn working_folder(folder: &Item, line: &OsStr) -> Item {
    let names = named_paths(line);
    let mut nested = std::iter::successors(Some(folder.clone()), only_folder);
    nested
        .find(|own| names.iter().any(|name| own.path.join(name).exists()))
        .unwrap_or_else(|| folder.clone())
}

struct Search<'a> {
    opener: Opener<'a>,
    /// The teacher's command, which needs no program.
    line: Option<&'a OsStr>,
    /// The uploads, and the entries of the opened files.
    seen: Vec<Item>,
    /// The folders in which the lab was sought: uploads, and opened files.
    searched: Vec<Item>,
    /// The labs, and the files that were opened.
    used: Vec<PathBuf>,
    /// Why files could not be opened.
    failures: Vec<String>,
    /// The archives that have given way to a folder.
    passed_over: Vec<Item>,
}

impl Search<'_> {
    fn in_uploads(&mut self, name: &str, uploads: &[Upload]) -> Vec<Item> {
        let (wholes, files): (Vec<_>, Vec<_>) =
            uploads.iter().partition(|upload| upload.item.path.is_dir() || upload.item.may_wrap());
        let mut labs = self.in_latest(wholes);
        if labs.is_empty() {
            labs = self.in_single_files(name, files);
        }
        if labs.is_empty() && self.line.is_some() && self.failures.is_empty() {
            // The command may need no file of the student.
            labs.extend(uploads.iter().map(|own| own.item.clone()).find(|item| item.path.is_dir()));
        }
        labs
    }

    /// Returns the labs of the last uploads that have any. Those of unknown order count as simultaneous.
    fn in_latest(&mut self, mut uploads: Vec<&Upload>) -> Vec<Item> {
        let is_ordered = uploads.iter().all(|upload| upload.order.is_some());
        let rank = |upload: &&Upload| {
            Reverse((is_ordered.then_some(upload.order), upload.item.path.is_dir()))
        };
        uploads.sort_by_key(rank);
        let mut labs = Vec::new();
        let mut chosen: Option<&Upload> = None;
        for together in uploads.chunk_by(|one, other| rank(one) == rank(other)) {
            let Some(chosen) = chosen else {
                labs.extend(together.iter().flat_map(|upload| self.in_item(&upload.item, 0)));
                chosen = (!labs.is_empty()).then_some(together[0]);
                continue;
            };
            for Upload { item, order, .. } in together {
                let reason = if is_ordered && *order < chosen.order {
                    "is older than"
                } else {
                    self.passed_over.push(item.clone());
                    "gives way to the folder"
                };
                let sentence = format!("not graded: {item} {reason} {}", chosen.item);
                // A file that only has the name of an archive cannot hold another lab.
                match item.content() {
                    Content::Plain => self.opener.note(sentence),
                    _ => self.opener.choose(sentence),
                }
                self.used.push(item.path.clone());
            }
        }
        labs
    }

    /// Returns the labs in a folder or a wrapping file, which lies inside `depth` others.
    fn in_item(&mut self, item: &Item, depth: usize) -> Vec<Item> {
        if item.path.is_dir() {
            self.searched.push(item.clone());
            return self.in_folder(item, depth);
        }
        self.used.push(item.path.clone());
        match self.opener.open(item, depth) {
            Ok(folder) => {
                let entries = self.opener.children(&folder);
                self.seen.extend_from_slice(&entries);
                self.searched.push(folder.clone());
                self.in_folder(&only_folder(&folder).unwrap_or(folder), depth + 1)
            }
            Err(error) => {
                self.failures.push(error.to_string());
                Vec::new()
            }
        }
    }

    fn in_folder(&mut self, folder: &Item, depth: usize) -> Vec<Item> {
        if self.line.is_none() {
            let labs = nearest_programs(folder);
            if !labs.is_empty() {
                return labs;
            }
        }
        let mut files = self.opener.files_below(folder);
        files.retain(|file| !file.name().starts_with('.'));
        if let Some(line) = self.line
            && files.iter().any(Item::is_source)
        {
            return vec![working_folder(folder, line)];
        }
        files
            .iter()
            .filter(|file| file.may_wrap())
            .flat_map(|file| self.in_item(file, depth))
            .collect()
    }

    /// A course site also takes the files of a lab one by one.
    fn in_single_files(&mut self, name: &str, mut files: Vec<&Upload>) -> Vec<Item> {
        files.retain(|file| file.item.content() == Content::Plain);
        let starts_lab = |file: &&Upload| match self.line {
            Some(_) => file.item.is_source(),
            None => file.own_name == PROGRAM,
        };
        if !files.iter().any(starts_lab) {
            return Vec::new();
        }
        // Of two versions, the later one counts.
        files.sort_by_key(|file| (&file.own_name, Reverse(file.order)));
        files.dedup_by_key(|file| &file.own_name);
        self.used.extend(files.iter().map(|file| file.item.path.clone()));
        if files.len() > 1 {
            self.opener.count_together(files.iter().map(|file| &file.item));
        }
        let named: Vec<_> = files.iter().map(|file| (&file.item, file.own_name.as_str())).collect();
        match self.opener.gather(name, &named) {
            Ok(lab) => vec![lab],
            Err(error) => {
                self.failures.push(error.to_string());
                Vec::new()
            }
        }
    }

    fn without_copies(&mut self, mut labs: Vec<Item>) -> Vec<Item> {
        self.used.extend(labs.iter().map(|lab| lab.path.clone()));
        labs.dedup_by(|later, first| {
            let is_copy = later.is_copy_of(first).unwrap_or(false);
            if is_copy {
                self.opener.note(format!("{later} is a copy of {first}"));
            }
            is_copy
        });
        labs
    }

    fn start(&mut self, name: &str, labs: &[Item]) -> Result<StartCommand, String> {
        // What could not be read is not wrong.
        if labs.len() > 1 || labs.is_empty() && !self.failures.is_empty() {
            self.opener.doubt(NOT_GRADED.to_owned());
        }
        match (labs, self.line) {
            ([lab], None) => {
                start_command(&lab.path).inspect_err(|_| self.opener.doubt(NOT_GRADED.to_owned()))
            }
            ([lab], Some(line)) => Ok(StartCommand::new(line.to_owned(), Some(lab.path.clone()))),
            ([], _) if !self.failures.is_empty() => {
                Err(std::mem::take(&mut self.failures).join("; "))
            }
            ([], Some(_)) => Err("none of the files is a program".to_owned()),
            ([], None) if self.seen.iter().any(|item| item.path.is_dir()) => {
                Err(format!("the folder has no program \"{PROGRAM}\""))
            }
            ([], None) => {
                Err(format!("no program \"{PROGRAM}\" came with the files; hand in the whole lab"))
            }
            (several, _) => {
                let own_folder = format!("{name}/");
                let label =
                    |lab: &Item| quoted(lab.label.strip_prefix(&own_folder).unwrap_or(&lab.label));
                let labels = several.iter().map(label).collect::<Vec<_>>().join(", ");
                let program =
                    if self.line.is_some() { String::new() } else { format!(" \"{PROGRAM}\"") };
                Err(format!("several folders have a program{program}; keep one of {labels}"))
            }
        }
    }

    /// Names all that could have been graded in place of the labs. Returns the number of second labs.
    fn name_rivals(&mut self, labs: &[Item], room: Option<&Room>) -> usize {
        if labs.is_empty() {
            return 0;
        }
        let mut second = SecondLabs::beside(labs, self.line, &self.used, room);
        for folder in &self.searched {
            second.search(folder, 0);
        }
        for archive in &self.passed_over {
            second.search_if_readable(archive);
        }
        let SecondLabs { found, failures, accounted, .. } = second;
        self.used.extend(accounted);
        self.failures.extend(failures);
        if let [lab] = labs
            && found.len() + self.failures.len() > 0
        {
            self.opener.choose(format!("graded: {lab}"));
        }
        for other in &found {
            self.opener.doubt(format!("a second lab lies in {other}; keep only one"));
        }
        for failure in &self.failures {
            self.opener.doubt(format!("not read: {failure}"));
        }
        found.len()
    }

    /// Names all that is neither part of a lab nor wraps one.
    fn finish(mut self) -> Notes {
        self.opener.keep_folders();
        let mut open = VecDeque::from(self.seen);
        while let Some(item) = open.pop_front() {
            if item.is_mail_text() || self.used.iter().any(|used| item.path.starts_with(used)) {
                continue;
            }
            if self.used.iter().any(|used| used.starts_with(&item.path)) {
                open.extend(self.opener.children(&item));
                continue;
            }
            let files = if item.content() == Content::Folder {
                self.opener.files_below(&item)
            } else {
                vec![item.clone()]
            };
            if files.len() > NAMED_FILES_MAX {
                self.opener.note(format!(
                    "not graded: the {} files in {item} are no part of a lab",
                    files.len()
                ));
                continue;
            }
            for file in files {
                self.opener.note(format!("not graded: {file} is no part of a lab"));
            }
        }
        self.opener.finish()
    }
}

const NOT_GRADED: &str = "nothing was graded";

/// A folder with more files is named as a whole.
const NAMED_FILES_MAX: usize = 5;
