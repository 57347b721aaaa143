//! Reads the work of a class as it arrives, for `grade` and for `learn --check`.
//!
//! Each entry of the folder is the upload of one student, a known extra such as `.DS_Store`, or reported as unread.
//! Its owner is the student that one of the course `sites` has put into its name, the sender of a `mail`, or else
//! what `names` leaves of its name. An `opener` unpacks each `item` that contains others, such as an `archive`, into
//! the `room`. An entry that has a whole `class` is split first.

mod archive;
mod class;
mod item;
mod mail;
mod names;
mod opener;
mod owners;
mod sites;
mod temporary_folder;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

pub use crate::inbox::class::is_class;
pub use crate::inbox::item::{Content, Item, listed, resolved};
pub use crate::inbox::names::{
    is_archive_name, is_document_name, is_of_other_machine, printable, quoted,
};
pub use crate::inbox::opener::{Notes, Opener};
pub use crate::inbox::owners::Naming;
pub use crate::inbox::temporary_folder::Room;

use crate::inbox::mail::{Head, Sender};
use crate::inbox::sites::SiteName;

/// The work of a class.
#[derive(Debug, Default)]
pub struct Inbox {
    /// The students by name.
    pub students: BTreeMap<String, Student>,
    /// A sentence about each file that belongs to nobody.
    pub unread: Vec<String>,
    /// Whether one of these files has the work of several students, who then have no row.
    pub lacks_students: bool,
}

/// What one student has handed in.
#[derive(Debug, Default)]
pub struct Student {
    pub uploads: Vec<Upload>,
    pub notes: Notes,
    /// Whether a course site names the student. A mere file may as well be the teacher's.
    pub is_enrolled: bool,
}

impl Student {
    /// Returns whether the uploads may hold the work of several people, as a folder `late` does.
    pub fn may_be_several(&self) -> bool {
        let mut contents = self.uploads.iter().map(|upload| upload.item.content());
        !self.is_enrolled && contents.any(|own| matches!(own, Content::Folder | Content::Archive))
    }
}

/// The doubt about a folder or an archive that stands alone.
pub const MAY_BE_CLASS: &str = "this counts as one student; if it is the class, name the folder with their files \
                                (unpack an archive first)";

/// The doubt of a command whose inbox [lacks students](Inbox::lacks_students).
pub const LACKS_STUDENTS: &str = "a file with the work of several students was not read";

/// A file or a folder of a student.
#[derive(Clone, Debug)]
pub struct Upload {
    pub item: Item,
    /// Its name before a course site has changed it.
    pub own_name: String,
    /// A number that is higher for a later upload, if the site or the mail tells.
    pub order: Option<i64>,
}

impl Upload {
    fn of(item: Item) -> Self {
        Self { own_name: item.name().to_owned(), item, order: None }
    }
}

impl Inbox {
    /// Reads a folder or a single file, without the files `of_teacher`. Unpacks into `room`, if there is one.
    pub fn read(path: &Path, of_teacher: &[&Path], room: Option<&Room>) -> io::Result<Self> {
        let path = std::path::absolute(path)?;
        let mut items = if path.is_file() {
            vec![Item::named(&path)]
        } else {
            Item { label: String::new(), path }.children()?
        };
        let of_teacher: Vec<PathBuf> =
            of_teacher.iter().filter_map(|file| file.canonicalize().ok()).collect();
        items.retain(|item| !item.path.canonicalize().is_ok_and(|file| of_teacher.contains(&file)));
        let mut inbox = Self::default();
        inbox.add_entries(items, room);
        Ok(inbox)
    }

    /// Reads an archive as the folder from which it was made.
    pub fn read_packed(archive: &Item, room: &Room) -> Self {
        let mut inbox = Self::default();
        let mut entries = inbox.parts(archive, Some(room));
        while let [only] = &entries[..]
            && only.content() == Content::Folder
            && sites::parse(only.name()).is_none()
        {
            entries = inbox.parts(only, Some(room));
        }
        let relabel = |entry: Item| Item { label: entry.name().to_owned(), ..entry };
        inbox.add_entries(entries.into_iter().map(relabel).collect(), Some(room));
        inbox
    }

    fn add_entries(&mut self, entries: Vec<Item>, room: Option<&Room>) {
        let items = entries.into_iter().flat_map(|entry| self.uploads_in(entry, room)).collect();
        self.assign(items);
    }

    /// Returns an entry of the folder, or its parts if they belong to several students.
    fn uploads_in(&mut self, item: Item, room: Option<&Room>) -> Vec<Item> {
        if item.name().starts_with('.') {
            self.unread.push(format!("{item} is hidden; rename it if it should count"));
            return Vec::new();
        }
        // Without a room, a packed class gets a row that says to unpack it.
        let can_open = room.is_some() || item.path.is_dir();
        if sites::parse(item.name()).is_some() || !can_open || !is_class(&item, room) {
            return vec![item];
        }
        let parts = self.parts(&item, room);
        parts.into_iter().flat_map(|part| self.uploads_in_part(part, room)).collect()
    }

    fn uploads_in_part(&mut self, part: Item, room: Option<&Room>) -> Vec<Item> {
        match part.content() {
            Content::Folder | Content::Mailbox => self.uploads_in(part, room),
            _ => vec![part],
        }
    }

    /// Returns the entries of a folder or a file with the work of several students.
    fn parts(&mut self, class: &Item, room: Option<&Room>) -> Vec<Item> {
        let mut opener = Opener::new(room, Notes::default());
        let folder = if class.path.is_dir() { Ok(class.clone()) } else { opener.open(class, 0) };
        let parts = match folder {
            Ok(folder) => opener.children(&folder),
            Err(error) => {
                self.lacks_students = true;
                opener.note(error.to_string());
                Vec::new()
            }
        };
        opener.keep_folders();
        self.unread.extend(opener.finish().files);
        parts
    }

    /// Gives each item to its owner.
    fn assign(&mut self, items: Vec<Item>) {
        let site_names = sites::parse_all(&items.iter().map(Item::name).collect::<Vec<_>>());
        let is_download = site_names.iter().any(Option::is_some);
        let mut mails = Vec::new();
        let mut others = Vec::new();
        for (item, site_name) in items.into_iter().zip(site_names) {
            if let Some(site_name) = site_name {
                self.add_from_site(item, site_name);
            } else if is_download && item.name() == sites::INDEX {
                self.unread.push(format!("{item} is the index of the course site"));
            } else if let Some(Head { sender: Some(sender), subject, date }) = item.mail_head() {
                mails.push((Upload { order: date, ..Upload::of(item) }, sender, subject));
            } else {
                others.push(item);
            }
        }
        self.add_mails(mails);
        self.add_by_name(&others);
        for item in others.iter().filter(|item| owners::is_collective(names::stem(item.name()))) {
            self.doubt_collection(item);
        }
    }

    /// Takes the mark from a row such as `late`, and from the students whose later work it may have.
    fn doubt_collection(&mut self, item: &Item) {
        let has_item = |student: &&mut Student| student.uploads.iter().any(|own| own.item == *item);
        let advice = "move its files into the class folder, each under the name of its student";
        for student in self.students.values_mut().filter(has_item) {
            student.notes.doubts.push(format!("{item} is no name of a student; {advice}"));
        }
        for part in item.children().unwrap_or_default() {
            let row = sites::parse(part.name()).map(|site_name| site_name.student);
            let row = row.as_deref().unwrap_or(names::stem(part.name()));
            if let Some(student) = self.students.get_mut(row) {
                student.notes.doubts.push(format!("{part} may be of this student too"));
            }
        }
    }

    fn add(&mut self, name: &str, upload: Upload) -> &mut Student {
        let student = self.students.entry(name.to_owned()).or_default();
        student.uploads.push(upload);
        student
    }

    fn add_from_site(&mut self, item: Item, site_name: SiteName) {
        let SiteName { student, own_name, order, is_late, is_doubtful } = site_name;
        let late = is_late.then(|| format!("{item} came late"));
        let student = self.add(&student, Upload { item, own_name, order });
        student.is_enrolled = true;
        student.notes.files.extend(late);
        if is_doubtful && let [first, .., last] = &student.uploads[..] {
            student.notes.doubts.push(format!(
                "{} and {} may or may not be of one student of Canvas; {ONE_FOLDER_EACH}",
                first.item, last.item
            ));
        }
    }

    /// A mail belongs to its sender, unless the teacher has given it a name. A sender who forwards several mails may be
    /// an assistant, so these stay apart.
    fn add_mails(&mut self, mails: Vec<(Upload, Sender, String)>) {
        let mut forwards: BTreeMap<String, usize> = BTreeMap::new();
        for (_, sender, subject) in &mails {
            *forwards.entry(sender.key()).or_default() += usize::from(mail::is_forward(subject));
        }
        let (automatic, named): (Vec<_>, Vec<_>) =
            mails.into_iter().partition(|(upload, sender, subject)| {
                forwards[&sender.key()] <= 1 && names::is_of_mail_program(&upload.own_name, subject)
            });
        // The rows of each sender.
        let mut rows: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (upload, sender, _) in named {
            let name = names::stem(&upload.item.label).to_owned();
            let note = format!("{} is from {}", upload.item, printable(&sender.to_string()));
            self.add(&name, upload).notes.files.push(note);
            rows.entry(sender.key()).or_default().push(name);
        }
        for names in rows.values() {
            for name in names {
                let other = names.iter().find(|other| *other != name);
                let doubt = other.map(|other| {
                    format!("has the same sender as {}; {ONE_FOLDER_EACH}", quoted(other))
                });
                self.students.entry(name.clone()).or_default().notes.doubts.extend(doubt);
            }
        }
        rows.retain(|_, names| names.len() == 1);
        for (upload, sender, _) in automatic {
            let own = rows.entry(sender.key()).or_insert_with(|| vec![sender.to_string()]);
            self.add(&own[0], upload);
        }
    }

    /// A browser numbers the files of one name. They may come from one student or from several, so they stay apart.
    fn add_by_name(&mut self, items: &[Item]) {
        let originals: Vec<_> = items.iter().map(|item| names::split_copy(&item.label)).collect();
        for (item, (original, copy)) in items.iter().zip(&originals) {
            let upload = Upload::of(item.clone());
            let stem = names::stem(original);
            let has_namesake = originals.iter().filter(|(other, _)| other == original).count() > 1;
            let row = match copy.map(|number| format!("{stem} ({number})")) {
                _ if item.path.is_dir() => item.label.clone(),
                Some(numbered) if has_namesake || item.path.with_file_name(&numbered).is_dir() => {
                    numbered
                }
                _ => stem.to_owned(),
            };
            let notes = &mut self.add(&row, upload).notes;
            if has_namesake {
                let original = quoted(original);
                notes
                    .doubts
                    .push(format!("several files were called {original}; {ONE_FOLDER_EACH}"));
            }
        }
    }
}

const ONE_FOLDER_EACH: &str = "put the files of each student into a folder with their name";
