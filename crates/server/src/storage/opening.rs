//! Opens the four files of a replica, creates them, or migrates them from version 2.
//!
//! A creation and a migration take three steps, and a crash may interrupt each write:
//!
//! 1. One file of the checkpoints gets the new format, and the whole state. Version 2 does not need this
//!    file. Its mark then gets the *plan*: the settings of the new journal.
//! 2. The three other files are emptied, and the journal gets these settings.
//! 3. The plan is removed.
//!
//! Before the plan is on the disk, the next process begins again with the old files. After that, it
//! repeats step 2. A replica writes to the journal only after step 3.
//!
//! Both happen in place, without a rename: the data directory may be a mount point, and the simulated disks cover every
//! write.

use prost::Message;

use crate::storage::error::StorageCause;
use crate::storage::folder::{Media, is_unused};
use crate::storage::identity::StorageIdentity;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::journal::Journal;
use crate::storage::record_file::{RecordFile, UNPLACED_VERSION};
use crate::storage::v1;

/// The files of a replica, with their owner and their journal.
#[derive(Debug)]
pub(super) struct OpenFiles {
    pub identity: StorageIdentity,
    pub journal: Journal,
    /// The files of the journal, then those of the checkpoints.
    files: [RecordFile; 4],
    /// The index of the file with the plan, during step 2.
    planned: Option<usize>,
}

impl OpenFiles {
    /// Takes step 1 of a creation, unless the files are in use.
    pub(crate) fn create(media: &Media, identity: StorageIdentity) -> Result<(), StorageCause> {
        let [a, b, c, d] = media.each_ref().map(|medium| medium.length());
        if !is_unused([a?, b?, c?, d?]) {
            return Ok(());
        }
        let file = &placed(&media.clone().map(RecordFile::new), identity)[FIRST_CHECKPOINT];
        write_plan(file, identity, &v1::JournalSettings::default())
    }

    /// Reads the owner and the journal, and changes nothing.
    pub(crate) fn read(media: Media) -> Result<Self, StorageCause> {
        let files = media.map(RecordFile::new);
        for index in FIRST_CHECKPOINT..files.len() {
            if let Some(planned) = Self::read_plan(&files, index)? {
                return Ok(planned);
            }
        }
        let owner = |file: &RecordFile| {
            let empty = || StorageCause::Foreign("a file is empty".to_owned());
            file.owner()?.ok_or_else(empty)
        };
        let (identity, version) = owner(&files[0])?;
        let check = |file: &RecordFile| {
            let mixed = || StorageCause::Foreign("its files belong to different replicas".into());
            (owner(file)? == (identity, version)).then_some(()).ok_or_else(mixed)
        };
        check(&files[1])?;
        let files = if version == UNPLACED_VERSION { files } else { placed(&files, identity) };
        let journal = Journal::read(&[files[0].clone(), files[1].clone()])?;
        let opened = Self { identity, journal, files, planned: None };
        // A migration may have begun in the spare file.
        let spare = opened.is_former().then(|| opened.spare_checkpoint());
        let needed = (0..2).filter(|file| Some(*file) != spare);
        needed.into_iter().try_for_each(|file| check(opened.checkpoint_file(file)?))?;
        Ok(opened)
    }

    /// Returns the files during step 2, if the one with this index has a plan.
    fn read_plan(files: &[RecordFile; 4], index: usize) -> Result<Option<Self>, StorageCause> {
        let identity = match files[index].owner() {
            Ok(Some((identity, version))) if version > UNPLACED_VERSION => identity,
            Err(error @ StorageCause::Io(_)) => return Err(error),
            _ => return Ok(None),
        };
        let files = placed(files, identity);
        let Some(plan) = files[index].marks()?.pop() else { return Ok(None) };
        let settings = v1::JournalSettings::decode(plan.body.as_slice());
        let settings = settings.map_err(|_| InvalidPart("the plan of a migration"))?;
        let journal = Journal::empty(&[files[0].clone(), files[1].clone()], settings);
        Ok(Some(Self { identity, journal, files, planned: Some(index) }))
    }

    /// Returns the version of the format.
    pub(crate) fn version(&self) -> u64 {
        self.files[0].version()
    }

    /// Returns whether the files need a migration before they can be written.
    pub(crate) fn is_former(&self) -> bool {
        self.version() == UNPLACED_VERSION
    }

    /// Returns the file of the checkpoints with this number.
    pub(crate) fn checkpoint_file(&self, number: u32) -> Result<&RecordFile, InvalidPart> {
        let file = self.files[FIRST_CHECKPOINT..].get(number as usize);
        file.ok_or(InvalidPart("the number of the checkpoint"))
    }

    /// Returns the number of the file that does not contain the valid checkpoint.
    pub(crate) fn spare_checkpoint(&self) -> u32 {
        u32::from(self.journal.settings().checkpoint.is_some_and(|valid| valid.file == 0))
    }

    /// Takes step 1 of a migration. `write_state` writes a checkpoint, and returns the number of its parts.
    pub(crate) fn begin_migration(
        &mut self,
        write_state: impl FnOnce(&RecordFile) -> Result<u64, StorageCause>,
    ) -> Result<(), StorageCause> {
        let (files, file) = (placed(&self.files, self.identity), self.spare_checkpoint());
        let index = FIRST_CHECKPOINT + file as usize;
        let mut settings =
            v1::JournalSettings { installation: None, ..self.journal.settings().clone() };
        if self.journal.end() > 0 {
            // Until the owner changes, the earlier release can still open the folder.
            let parts = write_state(&files[index])?;
            settings.checkpoint = Some(v1::Checkpoint { file, parts, end: 0 });
        }
        write_plan(&files[index], self.identity, &settings)?;
        self.journal = Journal::empty(&[files[0].clone(), files[1].clone()], settings);
        (self.files, self.planned) = (files, Some(index));
        Ok(())
    }

    /// Takes steps 2 and 3, if necessary. Afterwards, all that this process has read is on the disk, even if
    /// a sync of an earlier process has failed.
    pub(crate) fn prepare_writing(&mut self) -> Result<(), StorageCause> {
        if let Some(planned) = self.planned.take() {
            write_plan(&self.files[planned], self.identity, self.journal.settings())?;
            for (_, file) in self.files.iter().enumerate().filter(|(index, _)| *index != planned) {
                file.truncate(0)?;
                file.set_owner(self.identity)?;
            }
            self.journal.create()?;
        } else {
            self.journal.store_last_again()?;
        }
        for file in &self.files[FIRST_CHECKPOINT..] {
            file.clear_marks()?;
        }
        Ok(())
    }
}

/// Returns the files in the present format.
fn placed(files: &[RecordFile; 4], identity: StorageIdentity) -> [RecordFile; 4] {
    [0, 1, 2, 3].map(|index| files[usize::from(index)].placed(identity, index))
}

fn write_plan(
    file: &RecordFile,
    identity: StorageIdentity,
    settings: &v1::JournalSettings,
) -> Result<(), StorageCause> {
    file.set_owner(identity)?;
    file.set_mark(false, 0, &settings.encode_to_vec())?;
    Ok(file.sync()?)
}

/// The index of the first file of the checkpoints.
const FIRST_CHECKPOINT: usize = 2;
