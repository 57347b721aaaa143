//! The backup file. `docs/reference/formats.md` describes its format.

use std::io::{self, Read, Write};
use std::time::{Duration, SystemTime};

use crc32fast::Hasher;
use prost::bytes::Buf;

use crate::net::formats::limits::MESSAGE_MAX;
use crate::net::formats::stored::{decode_value, decode_writes, encode_value, encode_writes};
use crate::world;
use epaxos_protocol::terms::command::{Key, Value};
use epaxos_protocol::terms::stored_writes::StoredWrites;

/// The version of the format that this program writes.
const VERSION: u32 = 1;

const MAGIC: &[u8] = b"epaxos-backup\n";

/// The last second of the year 9999.
const SECONDS_MAX: u64 = 253_402_300_799;

/// What a backup says about itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackupHeader {
    /// A random number. It becomes the origin of the restored replicas.
    pub id: u64,
    /// When the backup was taken, in Unix time.
    pub seconds: u64,
    /// The number of keys with a value.
    pub keys: u64,
    /// The number of records of named writes.
    pub records: u64,
}

impl BackupHeader {
    /// Returns the header of a new backup.
    #[expect(clippy::disallowed_methods, reason = "a backup says when it was taken")]
    pub fn new(keys: u64, records: u64) -> io::Result<Self> {
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        Ok(Self { id: (world::random()? >> 64) as u64, seconds: now.as_secs(), keys, records })
    }

    /// Returns when the backup was taken.
    pub fn time(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(self.seconds.min(SECONDS_MAX))
    }

    /// Returns the number of items after the header.
    pub fn items(&self) -> u64 {
        self.keys.saturating_add(self.records)
    }
}

/// Why bytes are not a backup.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// They are another kind of file.
    #[error("this is not a backup; name a file that 'epaxos-tui backup' has written")]
    Foreign,
    /// A later program has written them.
    #[error(
        "the backup has format version {0}, and this program reads version {VERSION}; upgrade it"
    )]
    Version(u32),
    /// They end early.
    #[error("the backup is cut short after {0} bytes; copy it again, or use another one")]
    Truncated(u64),
    /// A checksum or an item is wrong.
    #[error("the backup is corrupt before byte {0}; copy it again, or use another one")]
    Damaged(u64),
    /// Their source has failed.
    #[error("{0}")]
    Io(#[from] io::Error),
}

/// Writes a backup item by item.
#[derive(Debug)]
pub struct BackupWriter<W> {
    /// Receives the bytes.
    pub target: W,
    checksum: Hasher,
}

impl<W: Write> BackupWriter<W> {
    /// Writes the header.
    pub fn begin(target: W, header: BackupHeader) -> io::Result<Self> {
        let BackupHeader { id, seconds, keys, records } = header;
        let mut writer = Self { target, checksum: Hasher::new() };
        writer.add_block(&[MAGIC, &VERSION.to_le_bytes()].concat())?;
        writer.add_block([id, seconds, keys, records].map(u64::to_le_bytes).as_flattened())?;
        Ok(writer)
    }

    /// Writes the next item.
    pub fn add(&mut self, item: BackupItem) -> io::Result<()> {
        let bytes = match item {
            BackupItem::Value(key, value) => encode_value(&key, &value),
            BackupItem::Writes(record) => encode_writes(record),
        };
        let length = u32::try_from(bytes.len()).expect("an item fits into a message");
        self.add_block(&length.to_le_bytes())?;
        self.add_block(&bytes)
    }

    fn add_block(&mut self, block: &[u8]) -> io::Result<()> {
        self.checksum.update(block);
        self.target.write_all(block)?;
        self.target.write_all(&self.checksum.clone().finalize().to_le_bytes())
    }
}

/// A part of the store.
#[derive(Debug)]
pub enum BackupItem {
    /// A key and its value.
    Value(Key, Value),
    /// A record of named writes.
    Writes(StoredWrites),
}

impl BackupItem {
    /// Returns these values and records, in the order of a backup.
    pub fn all(values: Vec<(Key, Value)>, writes: Vec<StoredWrites>) -> impl Iterator<Item = Self> {
        let values = values.into_iter().map(|(key, value)| Self::Value(key, value));
        values.chain(writes.into_iter().map(Self::Writes))
    }
}

/// Reads and verifies a backup item by item.
#[derive(Debug)]
pub struct BackupReader<R> {
    blocks: Blocks<R>,
    header: BackupHeader,
    /// The number of items so far.
    read: u64,
}

impl<R: Read> BackupReader<R> {
    /// Reads the header.
    pub fn open(source: R) -> Result<Self, BackupError> {
        let mut blocks = Blocks { source, position: 0, checksum: Hasher::new(), last: Vec::new() };
        blocks.fill(MAGIC.len())?;
        if !MAGIC.starts_with(&blocks.last) {
            return Err(BackupError::Foreign);
        }
        blocks.checksum.update(MAGIC);
        let version = blocks.read(size_of::<u32>())?.get_u32_le();
        if version != VERSION {
            return Err(BackupError::Version(version));
        }
        let mut fields = blocks.read(size_of::<[u64; 4]>())?;
        let [id, seconds, keys, records] = std::array::from_fn(|_| fields.get_u64_le());
        Ok(Self { blocks, header: BackupHeader { id, seconds, keys, records }, read: 0 })
    }

    /// Returns the header.
    pub fn header(&self) -> BackupHeader {
        self.header
    }

    /// Returns the next item. `None` means that the backup is complete.
    pub fn next_item(&mut self) -> Result<Option<BackupItem>, BackupError> {
        let Self { blocks, header, read } = self;
        if *read == header.items() {
            blocks.fill(1)?;
            return if blocks.last.is_empty() { Ok(None) } else { Err(blocks.damaged()) };
        }
        let length = blocks.read(size_of::<u32>())?.get_u32_le() as usize;
        if length > MESSAGE_MAX {
            return Err(blocks.damaged());
        }
        let bytes = blocks.read(length)?;
        let item = if *read < header.keys {
            decode_value(bytes).map(|(key, value)| BackupItem::Value(key, value))
        } else {
            decode_writes(bytes).map(BackupItem::Writes)
        };
        *read += 1;
        item.map(Some).ok_or_else(|| blocks.damaged())
    }
}

/// Reads blocks and their checksums.
#[derive(Debug)]
struct Blocks<R> {
    source: R,
    position: u64,
    /// Covers all blocks so far, so a block is valid only at its place in its own file.
    checksum: Hasher,
    last: Vec<u8>,
}

impl<R: Read> Blocks<R> {
    /// Reads up to `length` bytes into `last`.
    fn fill(&mut self, length: usize) -> io::Result<()> {
        self.last.clear();
        self.position += (&mut self.source).take(length as u64).read_to_end(&mut self.last)? as u64;
        Ok(())
    }

    fn read(&mut self, length: usize) -> Result<&[u8], BackupError> {
        self.fill(length + size_of::<u32>())?;
        let whole = self.last.split_last_chunk().filter(|(block, _)| block.len() == length);
        let (block, stored) = whole.ok_or(BackupError::Truncated(self.position))?;
        self.checksum.update(block);
        let is_valid = self.checksum.clone().finalize() == u32::from_le_bytes(*stored);
        if is_valid { Ok(block) } else { Err(self.damaged()) }
    }

    fn damaged(&self) -> BackupError {
        BackupError::Damaged(self.position)
    }
}
