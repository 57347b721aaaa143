//! Reads the work of a class as it arrives, for `grade` and for `learn --check`.
//!
//! Each entry of the folder is the upload of one student, a known extra such as `.DS_Store`, or reported as unread.
//! Its owner is the student that one of the course `sites` has put into its name, the sender of a `mail`, or else
//! what `names` leaves of its name. An `opener` unpacks each `item` that contains others, such as an `archive`. An
//! entry that has a whole `class` is split first.

mod archive;
mod class;
mod item;
mod mail;
mod names;
mod opener;
mod sites;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

pub use crate::inbox::class::is_class;
pub use crate::inbox::item::{Content, Item};
pub use crate::inbox::names::{is_archive_name, is_document_name};
pub use crate::inbox::opener::{Notes, Opener};

use crate::inbox::mail::{Head, Sender};
use crate::inbox::sites::SiteName;
use epaxos_protocol::command::shown;

/// The work of a class.
#[derive(Debug, Default)]
pub struct Inbox {
    /// The students by name.
    pub students: BTreeMap<String, Student>,
    /// A sentence about each file that belongs to nobody.
    pub unread: Vec<String>,
}

/// What one student has handed in.
#[derive(Debug, Default)]
pub struct Student {
    pub uploads: Vec<Upload>,
    pub notes: Notes,
    /// Whether a course site names the student. A mere file may as well be the teacher's.
    pub is_enrolled: bool,
}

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
    /// Reads a folder or a single file, without the files `of_teacher`. Unpacks below `room`, if there is one.
    pub fn read(path: &Path, of_teacher: &[&Path], room: Option<&Path>) -> io::Result<Self> {
        let path = std::path::absolute(path)?;
        let mut items = if path.is_file() {
            vec![Item { path: path.canonicalize()?, ..Item::at(&path) }]
        } else {
            Item { label: String::new(), path }.children()?
        };
        let of_teacher: Vec<PathBuf> =
            of_teacher.iter().filter_map(|file| file.canonicalize().ok()).collect();
        items.retain(|item| !item.path.canonicalize().is_ok_and(|file| of_teacher.contains(&file)));
        let mut inbox = Self::default();
        let items = items.into_iter().flat_map(|item| inbox.uploads_in(item, room)).collect();
        inbox.assign(items);
        Ok(inbox)
    }

    /// Returns an entry of the folder, or its parts if they belong to several students.
    fn uploads_in(&mut self, item: Item, room: Option<&Path>) -> Vec<Item> {
        if item.name().starts_with('.') {
            self.unread.push(format!("{item} is hidden; rename it if it should count"));
            return Vec::new();
        }
        if sites::parse(item.name()).is_some() || !is_class(&item) {
            return vec![item];
        }
        let mut opener = Opener::new(room, Notes::default());
        let folder = if item.path.is_dir() { Ok(item.clone()) } else { opener.open(&item, 0) };
        // As the upload of a student, it gets a row with the reason.
        let Ok(folder) = folder else { return vec![item] };
        let parts = opener.children(&folder);
        self.unread.extend(opener.finish().files);
        parts.into_iter().flat_map(|part| self.uploads_in_part(part, room)).collect()
    }

    fn uploads_in_part(&mut self, part: Item, room: Option<&Path>) -> Vec<Item> {
        match part.content() {
            Content::Folder | Content::Mailbox => self.uploads_in(part, room),
            _ => vec![part],
        }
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
            student
                .notes
                .doubts
                .push(format!("{} and {} count as one student of Canvas", first.item, last.item));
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
            let note = format!("{} is from {}", upload.item, shown::name(&sender.to_string()));
            let notes = &mut self.add(&name, upload).notes;
            notes.files.push(note);
            let own = rows.entry(sender.key()).or_default();
            if let Some(other) = own.first().filter(|other| **other != name) {
                notes.doubts.push(format!("has the same sender as {}", shown::quoted(other)));
            }
            own.push(name);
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
            match copy.map(|number| format!("{stem} ({number})")) {
                _ if item.path.is_dir() => _ = self.add(&item.label, upload),
                Some(numbered) if has_namesake => {
                    let doubt = format!(
                        "several files were called {}; if they come from one student, count one row",
                        shown::quoted(original)
                    );
                    self.add(&numbered, upload).notes.doubts.push(doubt);
                }
                Some(numbered) if item.path.with_file_name(&numbered).is_dir() => {
                    self.add(&numbered, upload);
                }
                _ => _ = self.add(stem, upload),
            }
        }
    }
}
