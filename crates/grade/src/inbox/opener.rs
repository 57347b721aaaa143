//! Unpacks the archives, documents and mails of one student, within limits that hold for all of them together.
//!
//! Each gets a new folder, so none is written through a link of another.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use crate::inbox::archive::{self, ArchiveError, Usage};
use crate::inbox::item::{Content, Item, listed};
use crate::inbox::mail::{self, Head, Part};
use crate::inbox::names::{is_known_extra, is_of_other_machine, printable};
use crate::inbox::temporary_folder::{Room, Unpacked};

/// What the teacher should know about the files of a student.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    /// Why the row gets no mark: it may not be that of exactly one student, or of one lab.
    pub doubts: Vec<String>,
    /// Which files have made the mark, where there was a choice. These stand even beside full marks.
    pub choices: Vec<String>,
    /// What has not counted, and why.
    pub files: Vec<String>,
}

impl Notes {
    pub fn all(&self) -> impl Iterator<Item = &String> {
        self.doubts.iter().chain(&self.choices).chain(&self.files)
    }
}

/// Why an item was not opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("{0} is an archive; unpack it into a folder of its own")]
    NoRoom(Item),
    #[error("{0} lies inside {DEPTH_MAX} other archives or mails, which is the limit")]
    TooDeep(Item),
    #[error("{0} {1}")]
    Unpacking(Item, ArchiveError),
}

pub struct Opener<'a> {
    room: Option<&'a Room>,
    /// The opened files. They are removed with the opener, unless it keeps them.
    folders: Vec<TempDir>,
    usage: Usage,
    senders: BTreeSet<String>,
    notes: Notes,
}

impl<'a> Opener<'a> {
    /// Returns an opener that unpacks into `room`, and adds to some notes.
    pub fn new(room: Option<&'a Room>, notes: Notes) -> Self {
        Self { room, folders: Vec::new(), usage: Usage::default(), senders: BTreeSet::new(), notes }
    }

    pub fn note(&mut self, sentence: String) {
        self.notes.files.push(sentence);
    }

    pub fn doubt(&mut self, sentence: String) {
        self.notes.doubts.push(sentence);
    }

    pub fn choose(&mut self, sentence: String) {
        self.notes.choices.push(sentence);
    }

    /// Names the files that make one mark.
    pub fn count_together<'item>(&mut self, files: impl IntoIterator<Item = &'item Item>) {
        self.choose(format!("{} count together", listed(files)));
    }

    /// Lets the files that are open last as long as the room.
    pub(crate) fn keep_folders(&mut self) {
        self.folders.drain(..).for_each(|folder| _ = folder.keep());
    }

    pub fn finish(mut self) -> Notes {
        if self.senders.len() > 1 {
            let senders: Vec<_> = self.senders.iter().map(|sender| printable(sender)).collect();
            self.notes.doubts.push(format!(
                "the mails of {} count as one student; if they are several, save each mail in the folder of the class",
                senders.join(" and ")
            ));
        }
        let mut known = BTreeSet::new();
        self.notes.files.retain(|note| known.insert(note.clone()));
        self.notes
    }

    /// Like [`Item::children`], and notes an error.
    pub(crate) fn children(&mut self, folder: &Item) -> Vec<Item> {
        folder.children().unwrap_or_else(|error| {
            self.note(format!("not read: {folder}: {error}"));
            Vec::new()
        })
    }

    /// Returns all files below a folder, except those of environments.
    pub fn files_below(&mut self, folder: &Item) -> Vec<Item> {
        let (files, environments) = self.walk(folder);
        for environment in environments {
            self.note(format!("left out: {environment} is a virtual environment"));
        }
        files
    }

    /// Returns the files and the environments below a folder.
    fn walk(&mut self, folder: &Item) -> (Vec<Item>, Vec<Item>) {
        let mut files = Vec::new();
        let mut environments = Vec::new();
        let mut folders = vec![folder.clone()];
        while let Some(folder) = folders.pop() {
            for child in self.children(&folder) {
                if child.path.is_symlink() || !child.path.is_dir() {
                    files.push(child);
                } else if child.is_environment() {
                    environments.push(child);
                } else {
                    folders.push(child);
                }
            }
        }
        (files, environments)
    }

    /// Unpacks a file that lies inside `depth` others. Returns a folder with its label.
    pub fn open(&mut self, file: &Item, depth: usize) -> Result<Item, OpenError> {
        if depth >= DEPTH_MAX {
            return Err(OpenError::TooDeep(file.clone()));
        }
        let room = self.room.ok_or_else(|| OpenError::NoRoom(file.clone()))?;
        let Unpacked { folder, left_out, .. } = self.unpack_once(room, file);
        self.notes.files.extend(left_out);
        self.adopt(file, folder)
    }

    /// Like [`open`](Self::open), but leaves the result in the room for the next opener of that file.
    pub(super) fn preview(&mut self, file: &Item) -> Option<Item> {
        let room = self.room?;
        let unpacked = self.unpack_once(room, file);
        let folder = unpacked.folder.as_ref().ok().map(|folder| labelled(folder, file));
        room.keep(&file.path, unpacked);
        folder
    }

    /// Copies single files into one folder, each under a new name. `owner` labels that folder.
    pub(crate) fn gather(
        &mut self,
        owner: &str,
        files: &[(&Item, &str)],
    ) -> Result<Item, OpenError> {
        let owner = Item { label: owner.to_owned(), path: PathBuf::new() };
        let room = self.room.ok_or_else(|| OpenError::NoRoom(owner.clone()))?;
        let folder = room.new_folder().map_err(ArchiveError::Io).and_then(|folder| {
            for (index, (file, name)) in files.iter().enumerate() {
                self.usage.add(1, file.path.metadata()?.len())?;
                fs::copy(&file.path, free_path(folder.path(), name, index))?;
            }
            Ok(folder)
        });
        self.adopt(&owner, folder)
    }

    fn adopt(
        &mut self,
        source: &Item,
        folder: Result<TempDir, ArchiveError>,
    ) -> Result<Item, OpenError> {
        let folder = folder.map_err(|error| OpenError::Unpacking(source.clone(), error))?;
        let item = labelled(&folder, source);
        self.folders.push(folder);
        Ok(item)
    }

    /// Takes the content of a file from the room, or else unpacks it. Both count towards the limits.
    fn unpack_once(&mut self, room: &Room, file: &Item) -> Unpacked {
        if let Some(mut unpacked) = room.take(&file.path) {
            if let Err(excess) = self.usage.include(unpacked.usage) {
                unpacked.folder = Err(excess);
            }
            return unpacked;
        }
        let usage_before = self.usage;
        let notes_before = self.notes.files.len();
        let folder = room.new_folder().map_err(ArchiveError::Io).and_then(|folder| {
            self.fill(&labelled(&folder, file), file)?;
            Ok(folder)
        });
        let left_out = self.notes.files.split_off(notes_before);
        Unpacked { folder, usage: self.usage.since(usage_before), left_out }
    }

    fn fill(&mut self, folder: &Item, file: &Item) -> Result<(), ArchiveError> {
        match file.content() {
            Content::Mailbox => {
                let mailbox = self.read(file)?;
                self.write(mail::split(&mailbox), folder)
            }
            Content::Mail => {
                let mail = self.read(file)?;
                self.senders.extend(Head::of(&mail).and_then(|head| Some(head.sender?.key())));
                self.write(mail::parts(&mail), folder)
            }
            _ => self.unpack(file, folder),
        }
    }

    fn unpack(&mut self, file: &Item, folder: &Item) -> Result<(), ArchiveError> {
        let links =
            archive::unpack(&file.path, &folder.path, is_of_other_machine, &mut self.usage)?;
        let mut links: Vec<_> = links.iter().map(|link| folder.join(link)).collect();
        // A script would take the remains of an environment for a working one.
        for environment in self.walk(folder).1 {
            fs::remove_dir_all(&environment.path)?;
            links.retain(|link| !link.path.starts_with(&environment.path));
            self.note(format!("left out: {environment} is a virtual environment"));
        }
        for link in links.iter().filter(|link| !is_known_extra(link.name())) {
            self.note(format!("left out: {link} is a link to something outside its archive"));
        }
        Ok(())
    }

    fn read(&self, file: &Item) -> Result<Vec<u8>, ArchiveError> {
        if file.path.metadata()?.len() > self.usage.bytes_left() {
            return Err(ArchiveError::TooLarge);
        }
        Ok(fs::read(&file.path)?)
    }

    fn write(&mut self, parts: Vec<Part>, folder: &Item) -> Result<(), ArchiveError> {
        for (index, Part { name, content }) in parts.into_iter().enumerate() {
            self.usage.add(1, content.len() as u64)?;
            fs::write(free_path(&folder.path, &name, index), content)?;
        }
        Ok(())
    }
}

/// Returns a folder under the label of the file that it was made from.
fn labelled(folder: &TempDir, source: &Item) -> Item {
    Item { label: source.label.clone(), path: folder.path().to_owned() }
}

/// Returns a new path directly in a folder, for a name that a student has chosen. `index` counts the files.
fn free_path(folder: &Path, name: &str, index: usize) -> PathBuf {
    let name = name.replace(['/', '\0'], "-");
    let name = &name[name.ceil_char_boundary(name.len().saturating_sub(NAME_BYTES_MAX))..];
    let numbered = (index..usize::MAX).map(|number| format!("{number}-{name}"));
    let mut paths = std::iter::once(name.to_owned()).chain(numbered).map(|name| folder.join(name));
    paths.find(|path| !path.exists()).expect("there are more numbers than files")
}

const DEPTH_MAX: usize = 8;

/// File systems allow 255.
const NAME_BYTES_MAX: usize = 200;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_previewed_archive_is_not_unpacked_again_and_counts_for_its_owner() {
        let mut archive = tar::Builder::new(tempfile::NamedTempFile::new().unwrap());
        archive.append_path_with_name("Cargo.toml", "run").unwrap();
        let archive = archive.into_inner().unwrap();
        let file = Item::named(archive.path());
        let room = Room::default();
        let previewed = Opener::new(Some(&room), Notes::default()).preview(&file).unwrap();
        fs::write(&archive, "").unwrap();

        let mut owner = Opener::new(Some(&room), Notes::default());
        assert_eq!(owner.open(&file, 0).unwrap(), previewed);
        assert!(previewed.path.join("run").is_file());
        assert!(owner.usage.bytes_left() < Usage::default().bytes_left());
        owner.finish();
        assert!(!previewed.path.exists());
    }
}
