//! A file or a folder of a class, and what it contains.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use crate::inbox::archive::{Format, paths_in_zip};
use crate::inbox::mail::{self, Head};
use crate::inbox::names::{is_archive_name, is_document_name, is_known_extra, quoted, readable};

/// A file or a folder. It displays as its label in quotation marks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// Where the teacher finds it, also inside other files: `ann.zip/lab.tgz`.
    pub label: String,
    /// Where it is now.
    pub path: PathBuf,
}

/// What an item is, whatever its name says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    Folder,
    Archive,
    /// A file of an office suite, which is XML in a zip file.
    Document,
    Mail,
    Mailbox,
    /// Any other file, or one that cannot be read.
    Plain,
    /// A symbolic link could lead to the work of another student, and a pipe may never end.
    Special,
}

impl Content {
    /// Returns whether it is a file that wraps other files.
    pub fn is_wrapping(self) -> bool {
        matches!(self, Self::Archive | Self::Mail | Self::Mailbox)
    }
}

impl Item {
    /// Returns a file or a folder that the teacher has named, and so may be a link.
    pub fn named(path: &Path) -> Self {
        let label = readable(path.file_name().unwrap_or_default());
        Self { label, path: resolved(path) }
    }

    /// Returns the last part of the label.
    pub(crate) fn name(&self) -> &str {
        self.label.rsplit('/').next().unwrap_or_default()
    }

    pub(super) fn join(&self, below: &Path) -> Self {
        let separator = if self.label.is_empty() { "" } else { "/" };
        let label = format!("{}{separator}{}", self.label, readable(below.as_os_str()));
        Self { label, path: self.path.join(below) }
    }

    /// Returns the folder that lies some levels above.
    pub(crate) fn above(&self, levels: usize) -> Option<Self> {
        let label = self.label.rsplitn(levels + 1, '/').nth(levels)?;
        Some(Self { label: label.to_owned(), path: self.path.ancestors().nth(levels)?.to_owned() })
    }

    /// Returns the entries of a folder in order, without the known extras.
    pub(crate) fn children(&self) -> io::Result<Vec<Self>> {
        let entries = fs::read_dir(&self.path)?;
        let children = entries.map(|entry| Ok(self.join(entry?.file_name().as_ref())));
        let mut children = children.collect::<io::Result<Vec<_>>>()?;
        children.retain(|child| !is_known_extra(child.name()));
        children.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(children)
    }

    pub fn content(&self) -> Content {
        match self.path.symlink_metadata() {
            Ok(own) if own.is_dir() => Content::Folder,
            Ok(own) if !own.is_file() => Content::Special,
            _ if self.is_mail_text() => Content::Plain,
            _ => self.content_of_file().unwrap_or(Content::Plain),
        }
    }

    fn content_of_file(&self) -> io::Result<Content> {
        let start = self.start()?;
        let is_of_office = |path: &PathBuf| OFFICE_PARTS.iter().any(|part| path == Path::new(part));
        Ok(match Format::of(&start) {
            Some(Format::Zip) if paths_in_zip(&self.path).iter().any(is_of_office) => {
                Content::Document
            }
            Some(_) => Content::Archive,
            None if mail::is_separator(&start)
                && mail::has_several(BufReader::new(File::open(&self.path)?)) =>
            {
                Content::Mailbox
            }
            None if Head::of(&start).is_some() => Content::Mail,
            None => Content::Plain,
        })
    }

    fn start(&self) -> io::Result<Vec<u8>> {
        let mut start = Vec::new();
        File::open(&self.path)?.take(START_BYTES).read_to_end(&mut start)?;
        Ok(start)
    }

    pub(super) fn mail_head(&self) -> Option<Head> {
        if self.content() == Content::Mail { Head::of(&self.start().ok()?) } else { None }
    }

    /// Returns whether it is worth opening. A file that only has the name of an archive gets the reason why it is none.
    pub(crate) fn may_wrap(&self) -> bool {
        let content = self.content();
        content.is_wrapping() || content == Content::Plain && is_archive_name(self.name())
    }

    /// Returns whether it may be a part of a program.
    pub(crate) fn is_source(&self) -> bool {
        self.content() == Content::Plain
            && !is_document_name(self.name())
            && !is_archive_name(self.name())
    }

    /// Returns whether it is the text of a mail, and so no file of its own.
    pub fn is_mail_text(&self) -> bool {
        self.name() == mail::TEXT
    }

    /// Returns whether it is a virtual environment of Python or conda, under any name.
    pub(crate) fn is_environment(&self) -> bool {
        let has = |name| self.path.join(name).exists();
        // After `python -m venv .`, the folder has the student's work too.
        let is_usual = |child: &Self| {
            child.name().starts_with('.')
                || ENVIRONMENT_PARTS.split(' ').any(|part| part.eq_ignore_ascii_case(child.name()))
        };
        has("conda-meta")
            || has("pyvenv.cfg")
                && self.children().is_ok_and(|children| children.iter().all(is_usual))
    }

    /// Returns whether two files or folders have equal contents.
    pub(crate) fn is_copy_of(&self, other: &Self) -> io::Result<bool> {
        match [self, other].map(Self::content) {
            [own, others] if own != others => Ok(false),
            [Content::Special, _] => Ok(self.path.read_link()? == other.path.read_link()?),
            [Content::Folder, _] => {
                let own = self.children()?;
                let others = other.children()?;
                let has_same_names = own.iter().map(Self::name).eq(others.iter().map(Self::name));
                own.iter().zip(&others).try_fold(has_same_names, |is_equal, (one, other)| {
                    Ok(is_equal && one.is_copy_of(other)?)
                })
            }
            _ => Ok(fs::read(&self.path)? == fs::read(&other.path)?),
        }
    }
}

impl fmt::Display for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&quoted(&self.label))
    }
}

/// Returns a path without links, or as it is if it leads nowhere.
pub fn resolved(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// Names items in a sentence: `"a", "b" and "c"`.
pub fn listed<'a>(items: impl IntoIterator<Item = &'a Item>) -> String {
    let names: Vec<_> = items.into_iter().map(Item::to_string).collect();
    match &names[..] {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        few => few.concat(),
    }
}

const ENVIRONMENT_PARTS: &str =
    "pyvenv.cfg bin scripts include lib lib64 share etc man cachedir.tag";

const OFFICE_PARTS: [&str; 3] =
    ["[Content_Types].xml", "word/document.xml", "META-INF/manifest.xml"];

/// Enough for the header of a mail, to which each server on the way adds.
const START_BYTES: u64 = 64 << 10;
