//! Why a replica takes no part. Programs decide by the kind, and only show the sentence beside it.

use std::fmt;
use std::sync::Arc;

use tonic::metadata::{MetadataMap, MetadataValue};

use crate::net::peers::handshake::{MOVED, OUTDATED};

/// The metadata key of the kind, in the answer to `Members.Describe`.
const KEY: &str = "epaxos-trouble";

/// Why a replica takes no part. It displays as its reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trouble {
    /// What can end it.
    pub kind: TroubleKind,
    /// The sentence for the user.
    pub reason: Arc<str>,
}

impl Trouble {
    pub(crate) fn other(reason: impl Into<Arc<str>>) -> Self {
        Self { kind: TroubleKind::Other, reason: reason.into() }
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reason)
    }
}

/// The kind of a replica's trouble.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TroubleKind {
    /// Its data folder is a stale copy. Waiting does not help.
    Outdated,
    /// It runs at an endpoint that the cluster does not know yet. A membership change ends this.
    Moved,
    /// Any other reason.
    Other,
}

impl TroubleKind {
    /// Returns the trouble that a rejection of this [kind](crate::net::peers::handshake::Rejection::kind) causes.
    pub(crate) fn named(name: &str) -> Self {
        match name {
            OUTDATED => Self::Outdated,
            MOVED => Self::Moved,
            _ => Self::Other,
        }
    }

    pub(crate) fn write(self, metadata: &mut MetadataMap) {
        let name = match self {
            Self::Outdated => OUTDATED,
            Self::Moved => MOVED,
            Self::Other => "other",
        };
        metadata.insert(KEY, MetadataValue::from_static(name));
    }

    pub(crate) fn read(metadata: &MetadataMap) -> Self {
        Self::named(metadata.get(KEY).and_then(|name| name.to_str().ok()).unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_survives_the_metadata() {
        for kind in [TroubleKind::Outdated, TroubleKind::Moved, TroubleKind::Other] {
            let mut metadata = MetadataMap::new();
            kind.write(&mut metadata);
            assert_eq!(TroubleKind::read(&metadata), kind);
        }
    }
}
