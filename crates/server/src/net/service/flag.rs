//! Flags in the metadata of a call. A release that does not know a flag ignores it.

use tonic::metadata::{MetadataMap, MetadataValue};

/// A metadata key whose value has no meaning.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flag(pub &'static str);

impl Flag {
    pub(crate) fn set(self, metadata: &mut MetadataMap) {
        metadata.insert(self.0, MetadataValue::from_static("1"));
    }

    pub(crate) fn is_set(self, metadata: &MetadataMap) -> bool {
        metadata.contains_key(self.0)
    }
}
