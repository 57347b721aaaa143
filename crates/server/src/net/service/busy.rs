//! Tells a client that a replica has no room for a call, so that it asks another one.

use tonic::Status;

use crate::net::service::flag::Flag;

/// Marks a `RESOURCE_EXHAUSTED` that concerns the load of this replica, and not the request. Another one may serve it.
pub(crate) const BUSY: Flag = Flag("epaxos-busy");

/// Returns the status of a call for which this replica has no room.
pub(crate) fn busy(why: String) -> Status {
    let mut status = Status::resource_exhausted(why);
    BUSY.set(status.metadata_mut());
    status
}
