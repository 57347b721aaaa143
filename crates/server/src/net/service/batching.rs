//! A client's wish that its request shares no instance with others. The monitor has it for the commands
//! of its user, who expects to see one instance for each.

use tonic::Request;
use tonic::metadata::MetadataMap;

use crate::net::service::flag::Flag;

/// Whether a replica may put a request into one instance with others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Batching {
    Allowed,
    Refused,
}

impl Batching {
    /// Reads the wish from the metadata of a call.
    pub(crate) fn read(metadata: &MetadataMap) -> Self {
        if OWN_INSTANCE.is_set(metadata) { Self::Refused } else { Self::Allowed }
    }

    /// Returns a request with this wish.
    pub(crate) fn request<T>(self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if self == Self::Refused {
            OWN_INSTANCE.set(request.metadata_mut());
        }
        request
    }
}

const OWN_INSTANCE: Flag = Flag("epaxos-own-instance");
