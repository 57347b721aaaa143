//! Finds the labs that lie inside or beside the graded one, such as a solution below an untouched starter.
//!
//! Only the teacher can tell which one should count, so each one puts the mark in doubt.

use std::ffi::OsStr;
use std::path::PathBuf;

use crate::inbox::{Item, Notes, Opener, Room};
use crate::starter::SOLUTIONS;
use crate::submission::program::{PROGRAM, named_paths};

pub(crate) struct SecondLabs<'a> {
    /// Has limits of its own. Its notes are dropped, since they would concern parts of the graded lab.
    opener: Opener<'a>,
    graded: &'a [Item],
    /// The labs and the opened files that the teacher already learns of.
    known: &'a [PathBuf],
    /// The paths of the files by which a lab is recognized.
    signs: Vec<PathBuf>,
    /// The folder of each second lab, or its file if that has no such folder.
    pub found: Vec<Item>,
    /// Why files could not be opened.
    pub failures: Vec<String>,
    /// The files and folders that these two lists account for.
    pub accounted: Vec<PathBuf>,
}

impl<'a> SecondLabs<'a> {
    /// Begins a search. `line` is the teacher's command.
    pub(crate) fn beside(
        graded: &'a [Item],
        line: Option<&OsStr>,
        known: &'a [PathBuf],
        room: Option<&'a Room>,
    ) -> Self {
        let mut signs = vec![PathBuf::from(PROGRAM)];
        signs.extend(line.map(named_paths).unwrap_or_default());
        // After `go run ./replica`, a file of that name is a build.
        signs.retain(|sign| !graded.iter().any(|lab| lab.path.join(sign).is_dir()));
        // A student may have moved this file. It is a second one only while the lab has its own.
        let is_in_lab = |file: &&str| graded.iter().any(|lab| lab.path.join(file).is_file());
        signs.extend(SOLUTIONS.into_iter().filter(is_in_lab).map(PathBuf::from));
        Self {
            opener: Opener::new(room, Notes::default()),
            graded,
            known,
            signs,
            found: Vec::new(),
            failures: Vec::new(),
            accounted: Vec::new(),
        }
    }

    /// Searches a folder that lies inside `depth` files.
    pub(crate) fn search(&mut self, folder: &Item, depth: usize) {
        let mut files = self.opener.files_below(folder);
        files.sort_by(|one, other| one.path.cmp(&other.path));
        for file in &files {
            if let Some(lab) = self.lab_of(file, folder) {
                self.add(lab);
            } else if !self.known.contains(&file.path) && file.may_wrap() {
                self.search_inside(file, depth);
            }
        }
    }

    /// Searches an archive beside the graded folder. If it cannot be read, the teacher has unpacked it to repair that.
    pub(crate) fn search_if_readable(&mut self, archive: &Item) {
        if let Ok(folder) = self.opener.open(archive, 0) {
            self.search(&folder, 1);
        }
    }

    fn search_inside(&mut self, file: &Item, depth: usize) {
        let before = self.found.len() + self.failures.len();
        match self.opener.open(file, depth) {
            Ok(folder) => self.search(&folder, depth + 1),
            Err(error) => self.failures.push(error.to_string()),
        }
        if self.found.len() + self.failures.len() > before {
            self.accounted.push(file.path.clone());
        }
    }

    /// Returns the lab that a file below `root` is a sign of.
    fn lab_of(&self, file: &Item, root: &Item) -> Option<Item> {
        let below_root = file.path.strip_prefix(&root.path).ok()?;
        let namesakes = self.signs.iter().filter(|sign| sign.file_name() == file.path.file_name());
        let levels =
            namesakes.map(|sign| if below_root.ends_with(sign) { sign.iter().count() } else { 0 });
        let lab = file.above(levels.max()?)?;
        let is_helper = file.name() == PROGRAM
            && HELPER_FOLDERS.contains(&lab.name())
            && self.graded.iter().any(|graded| lab.path.parent() == Some(&graded.path))
            && !SOLUTIONS.iter().any(|solution| lab.path.join(solution).exists());
        (file.is_source() && !is_helper).then_some(lab)
    }

    /// Records a lab, unless it would get the same mark as a graded one.
    fn add(&mut self, lab: Item) {
        let is_named = self.known.contains(&lab.path) || self.found.contains(&lab);
        if is_named || self.graded.iter().any(|graded| lab.is_copy_of(graded).unwrap_or(false)) {
            return;
        }
        self.accounted.push(lab.path.clone());
        self.found.push(lab);
    }
}

/// A program in one of these folders of a lab belongs to that lab.
const HELPER_FOLDERS: [&str; 6] = ["bin", "docker", "scripts", "test", "tests", "tools"];
