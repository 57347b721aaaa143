//! A file of records. Each record has a number and a checksum.
//!
//! | bytes | content |
//! |---|---|
//! | 0 to 3 | CRC-32 of the place of the record, and of the rest of the record |
//! | 4 to 7 | length of the body |
//! | 8 to 15 | number |
//! | from 16 | body |
//!
//! The numbers have their lowest byte first. A record begins at a multiple of `BLOCK`. An interrupted
//! write can therefore damage no earlier record.
//!
//! The *place* consists of the incarnation and the number of the replica, the number of the file, the
//! *generation* of its contents, and the position. The file does not contain it. A copy of a record is
//! therefore invalid in any other place, also within the value of a client.
//!
//! | block | record |
//! |---|---|
//! | 0 | the owner and the version of the format. Its checksum has no place, so that every version can read it |
//! | 1, 2 | two *marks*, which are overwritten; see the [journal](crate::storage::journal) |
//! | from 3 | the journal or a checkpoint |
//!
//! Version 2 of the format has no places and no marks, and aligns its records to `SECTOR`.

use std::io;
use std::sync::Arc;

use prost::Message;
use prost::bytes::Buf;

use crate::storage::error::{FORMAT_VERSION, StorageCause};
use crate::storage::format::from_replica;
use crate::storage::identity::StorageIdentity;
use crate::storage::invalid_part::InvalidPart;
use crate::storage::v1;
use crate::world::medium::Medium;
use epaxos_protocol::state::validity::COUNT_MAX;
use epaxos_protocol::terms::quorum::CLUSTER_SIZES;

/// A file of records. Clones refer to the same file.
#[derive(Clone, Debug)]
pub struct RecordFile {
    medium: Arc<dyn Medium>,
    /// `None` in version 2.
    place: Option<RecordPlace>,
}

/// The place of the records in a file, without their positions.
#[derive(Clone, Copy, Debug)]
struct RecordPlace {
    owner: StorageIdentity,
    file: u8,
    generation: u64,
}

/// A record in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NumberedRecord {
    /// The number of the record.
    pub number: u64,
    /// The encoded message.
    pub body: Vec<u8>,
    /// The position of the next record.
    pub next: u64,
}

impl RecordFile {
    /// Returns the records on a medium, in version 2 of the format.
    pub fn new(medium: Arc<dyn Medium>) -> Self {
        Self { medium, place: None }
    }

    /// Returns the records in the present format, for the file with this number in the folder of `owner`.
    #[must_use]
    pub fn placed(&self, owner: StorageIdentity, file: u8) -> Self {
        Self {
            medium: self.medium.clone(),
            place: Some(RecordPlace { owner, file, generation: 0 }),
        }
    }

    /// Returns the records of this generation. Each new use of a file has another one.
    #[must_use]
    pub fn of_generation(&self, generation: u64) -> Self {
        let place = self.place.map(|place| RecordPlace { generation, ..place });
        Self { medium: self.medium.clone(), place }
    }

    /// Returns the version of the format in which this value reads and writes.
    pub(crate) fn version(&self) -> u64 {
        if self.place.is_some() { FORMAT_VERSION } else { UNPLACED_VERSION }
    }

    /// Returns the number of bytes to which the records are aligned.
    pub fn alignment(&self) -> u64 {
        if self.place.is_some() { BLOCK } else { SECTOR as u64 }
    }

    /// Returns the position of the first record after the owner and the marks.
    pub fn first_position(&self) -> u64 {
        if self.place.is_some() { HEAD_BYTES } else { FIRST_POSITION }
    }

    /// Returns the owner of the file and the version of its format, or `None` if the file is empty.
    pub(crate) fn owner(&self) -> Result<Option<(StorageIdentity, u64)>, StorageCause> {
        if self.length()? == 0 {
            return Ok(None);
        }
        let foreign = || StorageCause::Foreign("its first record is invalid".to_owned());
        let record = self.read(0)?.ok_or_else(foreign)?;
        let owner = v1::Owner::decode(record.body.as_slice()).map_err(|_| foreign())?;
        if !(UNPLACED_VERSION..=FORMAT_VERSION).contains(&owner.version) {
            return Err(StorageCause::Version(owner.version));
        }
        let invalid = InvalidPart("the owner");
        let incarnation = owner.incarnation.try_into().map_err(|_| invalid)?;
        let (replica, replicas) = (from_replica(owner.replica)?, owner.replicas as usize);
        if !CLUSTER_SIZES.contains(&replicas) || replica.index() >= replicas {
            return Err(invalid.into());
        }
        let incarnation = u128::from_le_bytes(incarnation);
        Ok(Some((StorageIdentity { replica, replicas, incarnation }, owner.version)))
    }

    /// Writes the owner of the file. Returns after this is on the disk.
    pub fn set_owner(&self, owner: StorageIdentity) -> io::Result<()> {
        let owner = v1::Owner {
            version: self.version(),
            replica: u32::from(owner.replica.0),
            replicas: u32::try_from(owner.replicas).expect("a cluster is small"),
            incarnation: owner.incarnation.to_le_bytes().to_vec(),
        };
        self.write_message(0, 0, &owner, self.alignment())?;
        self.sync()
    }

    /// Returns the valid marks.
    pub(crate) fn marks(&self) -> io::Result<Vec<NumberedRecord>> {
        let marks = MARKS.map(|position| self.of_generation(0).read(position));
        marks.into_iter().filter_map(Result::transpose).collect()
    }

    /// Overwrites the first or the second mark. The body must fit into a block.
    pub fn set_mark(&self, is_second: bool, number: u64, body: &[u8]) -> io::Result<()> {
        self.of_generation(0).write(MARKS[usize::from(is_second)], number, body, BLOCK).map(drop)
    }

    /// Removes both marks. Returns after this is on the disk.
    pub(crate) fn clear_marks(&self) -> io::Result<()> {
        self.medium.write(MARKS[0], &[0; MARKS.len() * BLOCK_BYTES])?;
        self.sync()
    }

    /// Returns the length of the file in bytes.
    pub(crate) fn length(&self) -> io::Result<u64> {
        self.medium.length()
    }

    /// Removes everything after `length` bytes.
    pub fn truncate(&self, length: u64) -> io::Result<()> {
        if self.length()? > length { self.medium.truncate(length) } else { Ok(()) }
    }

    /// Returns after all written records are on the disk.
    pub(crate) fn sync(&self) -> io::Result<()> {
        self.medium.sync()
    }

    /// Writes a record with this body at `position`. Returns the position of the next one. If the file
    /// must grow, its length becomes a multiple of `growth`, which is a multiple of the alignment.
    pub fn write(&self, position: u64, number: u64, body: &[u8], growth: u64) -> io::Result<u64> {
        let copy = |bytes: &mut Vec<u8>| bytes.extend_from_slice(body);
        self.write_with(position, number, body.len(), growth, copy)
    }

    /// Like [`RecordFile::write`], for a message as the body.
    fn write_message(
        &self,
        position: u64,
        number: u64,
        body: &impl Message,
        growth: u64,
    ) -> io::Result<u64> {
        let encode = |bytes: &mut Vec<u8>| body.encode(bytes).expect("a vector has room");
        self.write_with(position, number, body.encoded_len(), growth, encode)
    }

    /// Writes a record. `add_body` appends the body, which has `length` bytes.
    pub(super) fn write_with(
        &self,
        position: u64,
        number: u64,
        length: usize,
        growth: u64,
        add_body: impl FnOnce(&mut Vec<u8>),
    ) -> io::Result<u64> {
        let size = ((HEADER + length) as u64).next_multiple_of(self.alignment());
        let length = u32::try_from(length).map_err(|_| {
            io::Error::new(io::ErrorKind::FileTooLarge, "a change has more than 4 GiB")
        })?;
        let end = position + size;
        let is_growing = end > self.length()?;
        let written = if is_growing { end.next_multiple_of(growth) - position } else { size };
        let written = usize::try_from(written).expect("the record is in memory");
        let mut bytes = Vec::with_capacity(written);
        bytes.extend_from_slice(&[0; CHECKSUM]);
        bytes.extend_from_slice(&length.to_le_bytes());
        bytes.extend_from_slice(&number.to_le_bytes());
        add_body(&mut bytes);
        let checksum = self.checksum(position, &bytes[CHECKSUM..]);
        bytes[..CHECKSUM].copy_from_slice(&checksum.to_le_bytes());
        bytes.resize(written, 0);
        self.medium.write(position, &bytes)?;
        Ok(end)
    }

    fn checksum(&self, position: u64, bytes: &[u8]) -> u32 {
        let mut checksum = crc32fast::Hasher::new();
        if let Some(RecordPlace { owner, file, generation }) = self.place.filter(|_| position > 0) {
            checksum.update(&owner.incarnation.to_le_bytes());
            checksum.update(&[owner.replica.0, file]);
            checksum.update(&generation.to_le_bytes());
            checksum.update(&position.to_le_bytes());
        }
        checksum.update(bytes);
        checksum.finalize()
    }

    /// Returns the header at `position`, if a record with this header would fit into the file.
    fn header(&self, position: u64) -> io::Result<Option<RecordHeader>> {
        let Some(available) = self.length()?.checked_sub(position + HEADER as u64) else {
            return Ok(None);
        };
        let mut header = [0; HEADER];
        self.medium.read(position, &mut header)?;
        Ok(Some(RecordHeader::of(&header)).filter(|it| u64::from(it.length) <= available))
    }

    /// Returns the number of the first record after the marks, without checking the record.
    pub(crate) fn first_number(&self) -> io::Result<u64> {
        Ok(self.header(self.first_position())?.map_or(0, |header| header.number))
    }

    /// Reads the record at `position`. Returns `None` if there is no valid one.
    pub fn read(&self, position: u64) -> io::Result<Option<NumberedRecord>> {
        let Some(header) = self.header(position)? else { return Ok(None) };
        let mut bytes = vec![0; HEADER - CHECKSUM + header.length as usize];
        self.medium.read(position + CHECKSUM as u64, &mut bytes)?;
        if self.checksum(position, &bytes) != header.checksum || header.number >= COUNT_MAX {
            return Ok(None);
        }
        let size = (HEADER as u64 + u64::from(header.length)).next_multiple_of(self.alignment());
        let body = bytes.split_off(HEADER - CHECKSUM);
        Ok(Some(NumberedRecord { number: header.number, body, next: position + size }))
    }

    /// Returns whether the journal continues behind a damaged record, which has this position and at
    /// most this number. Only version 2 needs this search.
    ///
    /// The values in an old record may look like records. The search therefore skips valid old records,
    /// and accepts only a change with a number that is possible at its position.
    pub(crate) fn has_later(&self, position: u64, number: u64) -> io::Result<bool> {
        let (length, mut at) = (self.length()?, position);
        while at < length {
            let possible = ..=number + (at - position) / SECTOR as u64;
            let is_candidate = |it: RecordHeader| it.length > 0 && possible.contains(&it.number);
            let record =
                if self.header(at)?.is_some_and(is_candidate) { self.read(at)? } else { None };
            let Some(NumberedRecord { number: own, body, next }) = record else {
                at += SECTOR as u64;
                continue;
            };
            let is_change = |record| record != v1::JournalRecord::default();
            if own >= number && v1::JournalRecord::decode(body.as_slice()).is_ok_and(is_change) {
                return Ok(true);
            }
            at = next;
        }
        Ok(false)
    }
}

/// What precedes the body of a record.
struct RecordHeader {
    checksum: u32,
    length: u32,
    number: u64,
}

impl RecordHeader {
    fn of(mut bytes: &[u8]) -> Self {
        let (checksum, length) = (bytes.get_u32_le(), bytes.get_u32_le());
        Self { checksum, length, number: bytes.get_u64_le() }
    }
}

/// The position of the first record after the owner, in version 2.
pub const FIRST_POSITION: u64 = SECTOR as u64;

/// The version of the format without places.
pub(super) const UNPLACED_VERSION: u64 = 2;

/// The positions of the marks.
const MARKS: [u64; 2] = [BLOCK, 2 * BLOCK];

/// The size of the owner and the marks, in bytes.
pub(super) const HEAD_BYTES: u64 = 3 * BLOCK;

/// The size of the part of a record before its body, in bytes.
const HEADER: usize = 16;

/// The size of a checksum in bytes.
const CHECKSUM: usize = 4;

/// The alignment of records in version 2, in bytes.
const SECTOR: usize = 512;

/// The alignment of records: the largest sector of a disk, and a page of the system's cache.
const BLOCK: u64 = BLOCK_BYTES as u64;

const BLOCK_BYTES: usize = 4096;
