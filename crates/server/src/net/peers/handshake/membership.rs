//! The part of a handshake that follows the [members](epaxos_protocol::membership). A replica that no change
//! has reached sends none of it.

use tonic::metadata::MetadataMap;

use crate::net::peers::handshake::{HelloError, insert, single_value};
use epaxos_protocol::terms::epoch::{Incarnation, Membership};

/// Metadata key: the [`Place`] of the sender.
pub(crate) const PLACE: &str = "epaxos-place";

/// Metadata key: the [`Place`] of the receiver to which its footprint belongs.
pub(crate) const FOOTPRINT_PLACE: &str = "epaxos-footprint-place";

/// Who a replica is, and how far it has come. The default is a founder in epoch 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// The incarnation by which epochs name it.
    pub incarnation: Incarnation,
    /// The last epoch that it has started.
    pub epoch: u64,
}

impl Place {
    /// Returns the place of a replica with this state.
    pub(crate) fn of(own: &Membership) -> Self {
        Self { incarnation: own.incarnation, epoch: own.number() }
    }

    /// Whether the replica was a member of epoch 0.
    pub(crate) fn is_founder(self) -> bool {
        self.incarnation == Incarnation::FOUNDER
    }

    /// Whether the replica has never been in an epoch.
    pub(crate) fn is_joining(self) -> bool {
        !self.is_founder() && self.epoch == 0
    }

    pub(super) fn write(self, key: &'static str, metadata: &mut MetadataMap) {
        insert(metadata, key, &format!("{} {}", self.incarnation, self.epoch));
    }

    pub(super) fn parse(key: &'static str, from: &MetadataMap) -> Result<Option<Self>, HelloError> {
        let parse = |text: &str| {
            let (incarnation, epoch) = text.split_once(' ')?;
            let incarnation = incarnation.to_owned().try_into().ok()?;
            Some(Self { incarnation, epoch: epoch.parse().ok()? })
        };
        let read = || single_value(from, key, "an incarnation and an epoch", parse);
        from.contains_key(key).then(read).transpose()
    }
}

/// Whether two lists of endpoints agree on most IDs that both have. This is all that ties a joining
/// replica to its cluster, and the change that admits it may move or add others.
pub fn resembles(one: &[String], other: &[String]) -> bool {
    one.iter().zip(other).filter(|(one, other)| one == other).count()
        > one.len().min(other.len()) / 2
}
