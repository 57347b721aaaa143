//! The *stored form* of a sweep: messages, journals and recordings have it as an anonymous write of the empty key.
//! Only their encoders and decoders use that form.

use crate::terms::command::{Key, Operation, Sweep};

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
