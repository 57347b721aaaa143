//! Searches all files of a student for runs, and notes each file that has none.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use tempfile::NamedTempFile;

use crate::cli::homework::runs;
use epaxos_core::timeline::tree::RunTree;
use epaxos_files::{FileKind, ReadError, read_bytes};
use epaxos_grade::inbox::{
    Content, Item, MAY_BE_CLASS, Naming, Notes, Opener, Room, listed, printable,
};
use epaxos_observe::text::count::size;

/// A run in a file or in an argument.
pub(crate) struct Found {
    /// The path inside an archive that may have the runs of several students.
    pub inside: Option<String>,
    /// The run, or why it does not open.
    pub run: Result<RunTree, String>,
}

impl From<Result<RunTree, String>> for Found {
    fn from(run: Result<RunTree, String>) -> Self {
        Self { inside: None, run }
    }
}

/// Takes each run with its file at once, since runs are large.
type Take<'a> = &'a mut dyn FnMut(&Item, Result<RunTree, String>);

pub(crate) struct Search<'a> {
    opener: Opener<'a>,
    take: Take<'a>,
    /// The files with a run that opens.
    sources: Vec<Item>,
    /// The files that have not counted, or with a run that has not.
    skipped: Vec<Item>,
    /// The number of runs so far.
    found: usize,
    /// The number of files that could not be read.
    pub unread: usize,
    /// Whether a link or a token does not open.
    pub has_damaged: bool,
}

impl<'a> Search<'a> {
    /// Returns a search that unpacks into `room`, and adds to some notes.
    pub(crate) fn new(room: &'a Room, notes: Notes, take: Take<'a>) -> Self {
        let opener = Opener::new(Some(room), notes);
        Self {
            opener,
            take,
            sources: Vec::new(),
            skipped: Vec::new(),
            found: 0,
            unread: 0,
            has_damaged: false,
        }
    }

    /// Returns the number of files that make the mark.
    pub(crate) fn sources(&self) -> usize {
        self.sources.len()
    }

    /// Puts the mark in doubt if the names of the files suggest several students.
    pub(crate) fn check_owners(&mut self, naming: &Naming) {
        if let Some(files) = naming.strangers(&self.sources, &self.skipped) {
            self.opener.doubt(format!(
                "{} may be of different students; give each file the name of its student, in the class folder",
                listed(files)
            ));
        }
    }

    /// Names the files that make the mark. A single one needs that only beside files that may be of other students.
    pub(crate) fn finish(mut self, may_be_several: bool) -> Notes {
        match &self.sources[..] {
            [only] if may_be_several && !self.skipped.is_empty() => {
                self.opener.choose(format!("only {only} counts"));
            }
            [] | [_] => {}
            several => self.opener.count_together(several),
        }
        self.opener.finish()
    }

    /// Searches a file or a folder that lies inside `depth` other files.
    pub(crate) fn read(&mut self, item: &Item, depth: usize) {
        let before = self.found + self.unread;
        let result = match item.content() {
            Content::Special => Err(format!("{item} is not a regular file")),
            Content::Plain => self.read_plain(item),
            Content::Folder => return self.read_folder(item, depth),
            Content::Document => {
                self.open(item, depth).and_then(|parts| self.read_document(&parts))
            }
            Content::Archive | Content::Mail | Content::Mailbox => {
                self.open(item, depth).map(|folder| self.read_folder(&folder, depth + 1))
            }
        };
        match result {
            Err(reason) => {
                self.unread += 1;
                self.skipped.push(item.clone());
                self.opener.note(format!("not read: {reason}"));
            }
            Ok(()) if self.found + self.unread == before && !item.is_mail_text() => {
                self.note(item, "no link or token");
            }
            Ok(()) => {}
        }
    }

    fn open(&mut self, file: &Item, depth: usize) -> Result<Item, String> {
        self.opener.open(file, depth).map_err(|error| error.to_string())
    }

    fn read_folder(&mut self, folder: &Item, depth: usize) {
        for file in self.opener.files_below(folder) {
            self.read(&file, depth);
        }
    }

    /// Even a binary file may have a link as plain text.
    fn read_plain(&mut self, file: &Item) -> Result<(), String> {
        let text = text_of(file)?;
        self.read_text(file, &text);
        if text.starts_with("%PDF") {
            Err(format!("{file} is a PDF, of which only plain links count; save it as text"))
        } else if is_binary(&text) {
            Err(format!("{file} is neither text nor a known kind of document"))
        } else {
            Ok(())
        }
    }

    /// Reads the text of a document and the targets of its links, but not its pictures.
    fn read_document(&mut self, document: &Item) -> Result<(), String> {
        let mut has_picture = false;
        for part in self.opener.files_below(document) {
            if part.path.extension().is_some_and(|own| own == "xml" || own == "rels") {
                self.read_text(document, &text_of(&part)?);
            }
            has_picture |= part
                .path
                .parent()
                .is_some_and(|own| own.ends_with("media") || own.ends_with("Pictures"));
        }
        if has_picture {
            return Err(format!("the pictures in {document}"));
        }
        Ok(())
    }

    fn read_text(&mut self, file: &Item, text: &str) {
        runs::in_text(text, &mut |run| {
            self.found += 1;
            self.has_damaged |= run.is_err();
            match &run {
                Err(reason) => self.note(file, reason),
                Ok(_) if self.sources.last() == Some(file) => {}
                Ok(_) => self.sources.push(file.clone()),
            }
            (self.take)(file, run);
        });
    }

    fn note(&mut self, file: &Item, remark: &str) {
        self.skipped.push(file.clone());
        self.opener.note(format!("{}: {remark}", printable(&file.label)));
    }
}

fn text_of(file: &Item) -> Result<String, String> {
    let bytes = read_bytes(&file.path, FileKind::Lesson).map_err(|error| match error {
        ReadError::Unreadable { source, .. } => format!("{file}: {source}"),
        _ => format!("{file} has more than {}, which is the limit", size(FileKind::Lesson.limit())),
    })?;
    // Links and tokens are ASCII, so any other character may be lost.
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Text has few control characters.
fn is_binary(text: &str) -> bool {
    let is_odd =
        |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace() && *byte != 0x1b;
    text.bytes().filter(is_odd).count() > text.len() / 50
}

/// Returns the runs in the file of one student, and the notes on its parts.
pub(crate) fn in_file(file: &Path, room: &Room) -> (Vec<Found>, Notes) {
    let whole = Item::named(file);
    let mut runs = Vec::new();
    let mut take = |part: &Item, run| runs.push((part.label.clone(), run));
    let mut search = Search::new(room, Notes::default(), &mut take);
    search.read(&whole, 0);
    let is_archive = whole.content() == Content::Archive;
    let mut notes = search.finish(is_archive);
    let may_be_class = is_archive && notes.doubts.len() + notes.choices.len() > 0;
    if may_be_class {
        notes.doubts.push(MAY_BE_CLASS.to_owned());
    }
    let found = runs.into_iter().map(|(label, run)| {
        let inside = if may_be_class { label.strip_prefix(&whole.label) } else { None };
        Found { inside: inside.map(printable), run }
    });
    (found.collect(), notes)
}

/// Returns the runs in a text, which may be a mail from a pipe.
pub(crate) fn in_text(text: &str, room: &Room) -> anyhow::Result<Vec<Found>> {
    let mut file = NamedTempFile::new().context("cannot create a temporary file")?;
    file.write_all(text.as_bytes())?;
    Ok(in_file(file.path(), room).0)
}
