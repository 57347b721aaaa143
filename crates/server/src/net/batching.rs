//! A client's wish that its request shares no instance with others. The monitor has it for the commands
//! of its user, who expects to see one instance for each.

use tonic::Request;
use tonic::metadata::{MetadataMap, MetadataValue};

/// Whether a replica may put a request into one instance with others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Batching {
    Allowed,
    Refused,
}

impl Batching {
    /// Reads the wish from the metadata of a call.
    pub fn read(metadata: &MetadataMap) -> Self {
        if metadata.contains_key(KEY) { Self::Refused } else { Self::Allowed }
    }

    /// Returns a request with this wish. Replicas of earlier releases ignore it.
    pub fn request<T>(self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        if self == Self::Refused {
            request.metadata_mut().insert(KEY, MetadataValue::from_static("1"));
        }
        request
    }
}

/// The metadata key. Its value has no meaning.
const KEY: &str = "epaxos-own-instance";
