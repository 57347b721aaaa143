//! Converts between the metadata of a handshake and what [`Peers`] reads and says.

use tonic::metadata::MetadataMap;
use tonic::{Code, Status};

use crate::admission::peers::{Introduction, NO_FOUNDER, Peers};
use crate::admission::verdicts::{Objection, Refusal};
use crate::net::peers::handshake::history::{Footprint, PeerHistory, Roster};
use crate::net::peers::handshake::{
    Hello, HelloError, KNOWN_AS, MOVED, REJECTION, insert, known_as, lacking_features,
};
use epaxos_protocol::terms::id::ReplicaId;

/// Reads the introduction that the replica `to` has received.
pub(super) fn read(metadata: &MetadataMap, to: ReplicaId) -> Result<Introduction, HelloError> {
    let (hello, mut history) = (Hello::parse(metadata)?, PeerHistory::parse(metadata)?);
    let mut known = known_as(metadata)?;
    let is_denial = known.take_if(|it| *it == NO_FOUNDER && history.place.is_some()).is_some();
    let place = history.place.unwrap_or_default();
    let has_roster = !history.roster.is_empty() || history.place.is_some();
    // The roster is optional, and other keys have these two of its entries.
    let Roster(roster) = &mut history.roster;
    roster[to.index()] = known.or(roster[to.index()]);
    if place.is_founder() {
        roster[hello.replica.index()] = Some(hello.incarnation);
    }
    let lacks = lacking_features(metadata)?;
    let expects_no_founder = is_denial && !place.is_joining();
    Ok(Introduction { hello, history, lacks, expects_no_founder, has_roster })
}

/// Returns the introduction of this replica. `footprint` is that of the receiver.
pub(super) fn write(peers: &Peers, footprint: Option<Footprint>) -> MetadataMap {
    let mut metadata = MetadataMap::new();
    peers.hello().write(&mut metadata);
    peers.history(footprint).write(peers.founders(), &mut metadata);
    metadata
}

/// Like [`write()`], for a call of `to`.
pub(super) fn call(peers: &Peers, to: ReplicaId, footprint: Option<Footprint>) -> MetadataMap {
    let mut metadata = write(peers, footprint);
    if let Some(incarnation) = peers.known_as(to) {
        insert(&mut metadata, KNOWN_AS, &incarnation.to_string());
    }
    metadata
}

/// Returns the status for a caller with this footprint.
pub(super) fn refusal(peers: &Peers, refusal: &Refusal, footprint: Option<Footprint>) -> Status {
    let (reason, kind) = match refusal {
        Refusal::Absent(reason) => return Status::failed_precondition(&**reason),
        Refusal::Rejected { rejection, counts } => {
            (rejection.to_string(), counts.then(|| rejection.kind()))
        }
    };
    // No link leads to a replica that has moved, so only this status can show it that its folder is old.
    let mut metadata = write(peers, footprint.filter(|_| kind == Some(MOVED)));
    if let Some(kind) = kind {
        insert(&mut metadata, REJECTION, kind);
    }
    Status::with_metadata(Code::FailedPrecondition, reason, metadata)
}

/// Reads the status with which a call of the replica `me` has ended. `None` unless it is a rejection that counts.
pub(super) fn objection(status: &Status, me: ReplicaId) -> Option<Objection> {
    let metadata = status.metadata();
    let kind = metadata.get(REJECTION).filter(|_| status.code() == Code::FailedPrecondition)?;
    Some(Objection {
        kind: kind.to_str().ok()?.to_owned(),
        reason: status.message().into(),
        by: read(metadata, me).ok()?,
    })
}
