//! Searches all files of a student for runs, and notes each file that has none.

use std::io::Write;
use std::path::Path;

use anyhow::Context;
use tempfile::{NamedTempFile, TempDir};

use crate::cli::homework::runs;
use crate::files::{FileKind, ReadError, read_any_text};
use crate::inbox::{Content, Item, Notes, Opener};
use epaxos_core::timeline::tree::RunTree;
use epaxos_protocol::command::shown;

/// A run, or why it does not open.
type Found = Result<RunTree, String>;

pub struct Search<'a> {
    opener: Opener<'a>,
    /// Takes each run at once, since runs are large.
    take: &'a mut dyn FnMut(Found),
    /// The number of runs so far.
    pub found: usize,
    /// The number of files that could not be read.
    pub unread: usize,
}

impl<'a> Search<'a> {
    /// Returns a search that unpacks below `room`, and adds to some notes.
    pub fn new(room: &'a Path, notes: Notes, take: &'a mut dyn FnMut(Found)) -> Self {
        Self { opener: Opener::new(Some(room), notes), take, found: 0, unread: 0 }
    }

    pub fn finish(self) -> Notes {
        self.opener.finish()
    }

    /// Searches a file or a folder that lies inside `depth` other files.
    pub fn read(&mut self, item: &Item, depth: usize) {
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
            if let Err(reason) = &run {
                self.note(file, reason);
            }
            (self.take)(run);
        });
    }

    fn note(&mut self, file: &Item, remark: &str) {
        self.opener.note(format!("{}: {remark}", shown::name(&file.label)));
    }
}

fn text_of(file: &Item) -> Result<String, String> {
    read_any_text(&file.path, FileKind::Lesson).map_err(|error| match error {
        ReadError::Unreadable { source, .. } => format!("{file}: {source}"),
        _ => format!(
            "{file} has more than {} MiB, which is the limit",
            FileKind::Lesson.limit() >> 20
        ),
    })
}

/// Text has few control characters, in any encoding.
fn is_binary(text: &str) -> bool {
    let is_odd =
        |byte: &u8| byte.is_ascii_control() && !byte.is_ascii_whitespace() && *byte != 0x1b;
    text.bytes().filter(is_odd).count() > text.len() / 50
}

/// Returns the runs in the file of one student, and the notes on its parts.
pub fn in_file(file: &Path) -> anyhow::Result<(Vec<Found>, Notes)> {
    let room = temporary_folder()?;
    let mut runs = Vec::new();
    let mut take = |run| runs.push(run);
    let mut search = Search::new(room.path(), Notes::default(), &mut take);
    search.read(&Item { path: file.canonicalize()?, ..Item::at(file) }, 0);
    let notes = search.finish();
    Ok((runs, notes))
}

/// Returns the runs in a text, which may be a mail from a pipe.
pub fn in_text(text: &str) -> anyhow::Result<Vec<Found>> {
    let mut file = NamedTempFile::new().context("cannot create a temporary file")?;
    file.write_all(text.as_bytes())?;
    Ok(in_file(file.path())?.0)
}

pub fn temporary_folder() -> anyhow::Result<TempDir> {
    TempDir::with_prefix("epaxos-homework-").context("cannot create a temporary folder")
}
