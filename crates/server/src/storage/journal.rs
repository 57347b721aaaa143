//! The journal of a replica, in two files that it uses in turn.
//!
//! A checkpoint makes the records before it unnecessary. When a checkpoint begins, the journal
//! therefore continues in the other file, over the old records there. It does not grow then, and a
//! write changes nothing but the contents of a file, which is the fastest kind of write.
//!
//! Each write adds one record, and the next write begins only after the last one is on the disk.
//! After an interruption, only the last record can therefore be incomplete. The journal then ends
//! before it. The loss of any other record is an error: a replica must not forget its promises.
//!
//! A journal that was cut short looks like a short journal. Each write therefore also sets a *mark* at
//! the beginning of its file: the number of records before it, which are confirmed. It uses the two marks
//! in turn, so that an interruption leaves one. When the journal is closed, all marks of both files
//! confirm the last record as well.

use std::io;
use std::ops::Range;

use prost::Message;
use tracing::warn;

use crate::storage::error::StorageCause;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::record_file::{NumberedRecord, RecordFile, UNPLACED_VERSION};
use crate::storage::v1;

/// A journal, open for reading and writing.
#[derive(Debug)]
pub struct Journal {
    segments: [Segment; 2],
    /// The index of the segment to which the next record belongs.
    active: usize,
    /// The latest settings.
    settings: v1::JournalSettings,
    /// Whether the marks are to confirm the last record when the journal is closed.
    needs_marks: bool,
}

/// The part of the journal in one file.
#[derive(Clone, Debug)]
struct Segment {
    file: RecordFile,
    /// The number of the first record.
    first: u64,
    /// The number after the last record.
    end: u64,
    /// The position of the last record.
    last: u64,
    /// The position after it.
    position: u64,
}

impl Segment {
    /// Returns a segment without records. Its generation is the number of its first record.
    fn new(file: &RecordFile, first: u64) -> Self {
        let position = file.first_position();
        Self { file: file.of_generation(first), first, end: first, last: position, position }
    }

    /// Reads the records of a file up to the first one that does not continue the others. Returns
    /// the latest settings as well.
    fn read(file: &RecordFile) -> Result<(Self, v1::JournalSettings), StorageCause> {
        let mut segment = Self::new(file, file.first_number()?);
        let mut latest = v1::JournalSettings::default();
        let invalid = |_| InvalidPart("a record of the journal");
        while let Some(record) = segment.file.read(segment.position)?
            && record.number == segment.end
        {
            // The type has no entries, so this skips them.
            let settings = v1::JournalSettings::decode(record.body.as_slice()).map_err(invalid)?;
            latest = v1::JournalSettings {
                checkpoint: settings.checkpoint.or(latest.checkpoint),
                peers: settings.peers.or(latest.peers),
                starts: settings.starts.or(latest.starts),
                installation: settings.installation.or(latest.installation),
            };
            segment.advance(record.next);
        }
        Ok((if segment.bytes() == 0 { Self::new(file, 0) } else { segment }, latest))
    }

    fn has_marks(&self) -> bool {
        self.file.version() > UNPLACED_VERSION
    }

    /// Adds a record that ends before the position `next`.
    fn advance(&mut self, next: u64) {
        (self.end, self.last, self.position) = (self.end + 1, self.position, next);
    }

    /// Returns the number of bytes in the records.
    fn bytes(&self) -> u64 {
        self.position - self.file.first_position()
    }
}

impl Journal {
    /// Reads the journal in these files, and changes nothing.
    pub fn read(files: &[RecordFile; 2]) -> Result<Self, StorageCause> {
        let ((first, older), (second, newer)) =
            (Segment::read(&files[0])?, Segment::read(&files[1])?);
        let active = usize::from(second.end > first.end);
        let settings = if active == 0 { older } else { newer };
        let journal = Self { segments: [first, second], active, settings, needs_marks: false };
        journal.check_complete()?;
        Ok(journal)
    }

    /// Returns a journal without records, whatever the files contain.
    pub(super) fn empty(files: &[RecordFile; 2], settings: v1::JournalSettings) -> Self {
        let segments = files.each_ref().map(|file| Segment::new(file, 0));
        Self { segments, active: 0, settings, needs_marks: false }
    }

    /// Writes the marks and the settings of an [empty](Journal::empty) journal.
    pub(super) fn create(&mut self) -> Result<(), StorageCause> {
        self.confirm_all()?;
        if self.settings == v1::JournalSettings::default() {
            return Ok(());
        }
        self.append(v1::JournalRecord::default())
    }

    /// Writes the last record again, unless it is confirmed. If the sync of an earlier process has failed,
    /// the record may be only in the cache, and Linux would never write it: it counts it as written.
    pub(super) fn store_last_again(&mut self) -> Result<(), StorageCause> {
        let Segment { file, end, last, .. } = &self.segments[self.active];
        if self.confirmed()? < *end {
            let record = file.read(*last)?.ok_or(InvalidPart("a record of the journal"))?;
            file.write(*last, record.number, &record.body, file.alignment())?;
            file.sync()?;
        }
        self.needs_marks = true;
        Ok(())
    }

    /// Returns the number of records that the marks confirm.
    fn confirmed(&self) -> Result<u64, StorageCause> {
        let mut confirmed = 0;
        for Segment { file, .. } in self.segments.iter().filter(|it| it.has_marks()) {
            let highest = file.marks()?.iter().map(|mark| mark.number).max();
            confirmed = confirmed.max(highest.ok_or(InvalidPart("the beginning of the journal"))?);
        }
        Ok(confirmed)
    }

    /// Confirms all records in all marks.
    fn confirm_all(&self) -> io::Result<()> {
        for Segment { file, .. } in self.segments.iter().filter(|it| it.has_marks()) {
            for is_second in [false, true] {
                file.set_mark(is_second, self.end(), &[])?;
                file.sync()?;
            }
        }
        Ok(())
    }

    /// Returns an error if a necessary record is missing or damaged.
    fn check_complete(&self) -> Result<(), StorageCause> {
        let [active, other] = [&self.segments[self.active], &self.segments[1 - self.active]];
        let (first, confirmed) = (self.first_needed(), self.confirmed()?);
        if active.end < confirmed {
            return Err(StorageCause::Lost { found: active.end, confirmed });
        }
        let mut is_complete = active.first <= first && first <= active.end
            || other.first <= first && other.end == active.first;
        for segment in self.segments.iter().filter(|segment| !segment.has_marks()) {
            is_complete &= !segment.file.has_later(segment.position, active.end)?;
        }
        if is_complete { Ok(()) } else { Err(InvalidPart("a record of the journal").into()) }
    }

    /// Returns the latest settings.
    pub(crate) fn settings(&self) -> &v1::JournalSettings {
        &self.settings
    }

    /// Returns the first record that the valid checkpoint does not cover. 0 without a checkpoint.
    fn first_needed(&self) -> u64 {
        self.settings.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.end)
    }

    /// Returns the records of the last complete installation, unless the valid checkpoint covers them.
    pub(super) fn installation(&self) -> Option<Range<u64>> {
        let v1::Installation { first, end } = self.settings.installation?;
        (first >= self.first_needed()).then_some(first..end)
    }

    /// Returns the number of the next record.
    pub(crate) fn end(&self) -> u64 {
        self.segments[self.active].end
    }

    /// Returns the number of bytes in the files that contain necessary records.
    pub(crate) fn bytes(&self) -> u64 {
        let first = self.first_needed();
        self.segments.iter().filter(|segment| segment.end > first).map(Segment::bytes).sum()
    }

    /// Adds a record. Returns after it is on the disk.
    pub fn append(&mut self, mut record: v1::JournalRecord) -> Result<(), StorageCause> {
        if let Some(checkpoint) = &record.checkpoint {
            self.settings.checkpoint = Some(*checkpoint);
        }
        if let Some(peers) = &record.peers {
            self.settings.peers = Some(peers.clone());
        }
        if let Some(starts) = &record.starts {
            self.settings.starts = Some(starts.clone());
        }
        self.settings.installation = record.installation.or(self.settings.installation);
        let segment = &mut self.segments[self.active];
        if segment.bytes() == 0 {
            // The next checkpoint lets the other file be overwritten.
            let v1::JournalSettings { checkpoint, peers, starts, installation } =
                self.settings.clone();
            record.installation = installation;
            (record.checkpoint, record.peers, record.starts) = (checkpoint, peers, starts);
        }
        self.needs_marks = false;
        let length = record.encoded_len();
        let encode = |bytes: &mut Vec<u8>| record.encode(bytes).expect("a vector has room");
        let next =
            segment.file.write_with(segment.position, segment.end, length, GROWTH, encode)?;
        if segment.has_marks() {
            segment.file.set_mark(segment.end % 2 == 1, segment.end, &[])?;
        }
        segment.file.sync()?;
        segment.advance(next);
        self.needs_marks = true;
        Ok(())
    }

    /// Returns the necessary records so far. Continues in the other file, if that has none of them.
    pub(crate) fn split(&mut self) -> Result<JournalPart, StorageCause> {
        let part = self.records();
        let (first, end) = (self.first_needed(), self.end());
        let other = &mut self.segments[1 - self.active];
        if other.end <= first {
            other.file.truncate(REUSED_MAX)?;
            *other = Segment::new(&other.file, end);
            self.active = 1 - self.active;
        }
        Ok(part)
    }

    /// Returns the necessary records.
    pub(crate) fn records(&self) -> JournalPart {
        let first = self.first_needed();
        let mut segments = self.segments.clone();
        segments.sort_by_key(|segment| segment.end);
        JournalPart { segments, first, end: self.end() }
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        if self.needs_marks
            && let Err(error) = self.confirm_all()
        {
            warn!("cannot close the journal: {error}; the next start treats it as after a crash");
        }
    }
}

/// The number of bytes by which a file grows. Most writes then leave its length unchanged, which
/// takes two thirds of the time.
const GROWTH: u64 = 256 << 10;

/// The size to which a file shrinks before the journal uses it again, in bytes.
const REUSED_MAX: u64 = 256 << 20;

/// The records in a range. They remain readable until a checkpoint covers them.
#[derive(Debug)]
pub(crate) struct JournalPart {
    /// The segments, oldest first.
    segments: [Segment; 2],
    first: u64,
    end: u64,
}

impl JournalPart {
    /// Returns the number after the last record.
    pub(crate) fn end(&self) -> u64 {
        self.end
    }

    /// Returns the records with these numbers.
    pub(super) fn within(&self, numbers: Range<u64>) -> Self {
        Self { segments: self.segments.clone(), first: numbers.start, end: numbers.end }
    }

    /// Passes each record to `apply`, in order. Stops at the first error.
    pub(crate) fn for_each(
        &self,
        mut apply: impl FnMut(v1::JournalRecord) -> Result<(), StorageCause>,
    ) -> Result<(), StorageCause> {
        let invalid = || InvalidPart("a record of the journal");
        let mut expected = self.first;
        for segment in &self.segments {
            let mut position = segment.file.first_position();
            while position < segment.position && expected < segment.end.min(self.end) {
                let record = segment.file.read(position)?.ok_or_else(invalid)?;
                let NumberedRecord { number, body, next } = record;
                position = next;
                if number < expected {
                    continue;
                }
                if number > expected {
                    return Err(invalid().into());
                }
                apply(v1::JournalRecord::decode(body.as_slice()).map_err(|_| invalid())?)?;
                expected += 1;
            }
        }
        if expected == self.end { Ok(()) } else { Err(invalid().into()) }
    }
}
