//! Sweeps: the commands with which replicas free the deduplication records of deleted keys.
//!
//! Messages, journals and recordings have a sweep as an anonymous write of the empty key. Only their encoders and
//! decoders use that *stored form*.

use crate::command::{Key, Operation};

/// The kind of a sweep.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sweep {
    /// It has an effect only if it finds enough records.
    Ordinary,
    /// It has an effect however few records it finds. No replica proposes one, but stored logs have them.
    Forced,
    /// It shrinks the long records of all keys, if the records are still in this
    /// [generation](crate::replica::Replica::record_generation).
    Compaction(u64),
}

/// The hidden key through which a replica orders its sweeps. No client can name it.
pub(super) static SWEEPS: Key = Key::new_static("");

impl Sweep {
    /// Returns the stored form.
    pub fn to_stored(self) -> Operation {
        match self {
            Self::Ordinary => Operation::delete(""),
            Self::Forced => Operation::put("", ""),
            Self::Compaction(generation) => {
                Operation::Put(Key::default(), generation.to_le_bytes()[..].into())
            }
        }
    }

    /// Returns the sweep whose stored form has this operation, if any.
    #[inline]
    pub(crate) fn of_stored(operation: &Operation) -> Option<Self> {
        let (_, value) = operation.change().filter(|(key, _)| key.is_empty())?;
        match value.map(|value| &value[..]) {
            None => Some(Self::Ordinary),
            Some([]) => Some(Self::Forced),
            Some(bytes) => Some(Self::Compaction(u64::from_le_bytes(bytes.try_into().ok()?))),
        }
    }
}
