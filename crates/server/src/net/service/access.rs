//! The calls that the owner of a certificate may make.
//!
//! | identity | calls |
//! |---|---|
//! | replica | calls between replicas, in its own name; health, status and reflection |
//! | client | requests on the store; health, status and reflection |
//! | operator | the calls of a client; sessions of monitors; backups; changes of the members |
//!
//! Without TLS, every client that [may connect](super::own_user) may make every call.

use tonic::codegen::http::HeaderMap;

use crate::net::peers::handshake::REPLICA;
use crate::security::identity::PeerIdentity;

/// Why a call is not permitted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AccessError {
    /// The certificate contains no identity.
    #[error(
        "the certificate of the caller contains no identity such as epaxos://client/NAME; \
         create it with 'epaxos-tui certs'"
    )]
    NoIdentity,
    /// The identity does not permit the call.
    #[error("the certificate of the caller belongs to {identity}, which may not call {path}")]
    Role {
        /// The identity of the caller.
        identity: PeerIdentity,
        /// The path of the call.
        path: String,
    },
    /// A replica uses the name of another one.
    #[error(
        "the certificate of the caller belongs to {identity}, but the caller says it is {name}"
    )]
    Name {
        /// The identity of the caller.
        identity: PeerIdentity,
        /// The name that the caller uses.
        name: String,
    },
}

/// Checks whether the owner of a certificate with this identity may make a call.
pub(crate) fn check(
    identity: Option<&PeerIdentity>,
    path: &str,
    metadata: &HeaderMap,
) -> Result<(), AccessError> {
    let identity = identity.ok_or(AccessError::NoIdentity)?;
    if path.starts_with(AUXILIARY) || ["/epaxos.v1.Diagnostics/Status", DESCRIBE].contains(&path) {
        return Ok(());
    }
    let is_operation = OPERATIONS.iter().any(|prefix| path.starts_with(prefix));
    let is_request = REQUESTS.iter().any(|prefix| path.starts_with(prefix));
    match identity {
        PeerIdentity::Client(_) | PeerIdentity::Operator if is_request => Ok(()),
        PeerIdentity::Operator if is_operation => Ok(()),
        PeerIdentity::Replica(id) if !is_request && !is_operation => {
            let own = id.to_string();
            let names = metadata.get_all(REPLICA).iter();
            let mut others = names.filter(|name| name.as_bytes() != own.as_bytes());
            others.next().map_or(Ok(()), |other| {
                let name = String::from_utf8_lossy(other.as_bytes()).into_owned();
                Err(AccessError::Name { identity: identity.clone(), name })
            })
        }
        _ => Err(AccessError::Role { identity: identity.clone(), path: path.to_owned() }),
    }
}

/// The beginning of the paths of the health and reflection services.
pub(crate) const AUXILIARY: &str = "/grpc.";

/// The beginning of the paths of the Monitor service.
pub(crate) const MONITOR: &str = "/epaxos.v1.Monitor/";

/// The beginnings of the paths that only an operator may call.
const OPERATIONS: [&str; 3] = [MONITOR, "/epaxos.v1.Backup/", "/epaxos.v1.Members/"];

/// The beginnings of the paths of requests on the store.
const REQUESTS: [&str; 2] = ["/epaxos.v1.Kv/", "/epaxos.v1.Replica/Propose"];

/// The path of a call that every identity may make.
const DESCRIBE: &str = "/epaxos.v1.Members/Describe";

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_protocol::terms::id::ReplicaId;

    #[test]
    fn each_identity_may_make_its_own_calls() {
        let client = PeerIdentity::Client("ann".to_owned());
        let identities = [PeerIdentity::Replica(ReplicaId(1)), client, PeerIdentity::Operator];
        let permitted = |path: &str, name: &str| {
            let metadata = HeaderMap::from_iter([(
                REPLICA.parse().expect("a valid key"),
                name.parse().expect("a valid value"),
            )]);
            let allowed = |identity| check(Some(identity), path, &metadata).is_ok();
            identities.each_ref().map(allowed)
        };
        assert_eq!(permitted("/epaxos.v1.Replica/Dispatch", "R1"), [true, false, false]);
        assert_eq!(permitted("/epaxos.v1.Replica/Dispatch", "R2"), [false, false, false]);
        for request in ["/epaxos.v1.Kv/Put", "/epaxos.v1.Kv/Txn", "/epaxos.v1.Replica/ProposeBatch"]
        {
            assert_eq!(permitted(request, "R1"), [false, true, true]);
        }
        assert_eq!(permitted("/epaxos.v1.Monitor/Attach", "R1"), [false, false, true]);
        assert_eq!(permitted("/grpc.health.v1.Health/Check", "R2"), [true, true, true]);
        assert_eq!(permitted("/epaxos.v1.Members/Change", "R1"), [false, false, true]);
        assert_eq!(permitted(DESCRIBE, "R1"), [true, true, true]);
        assert!(check(None, "/grpc.health.v1.Health/Check", &HeaderMap::new()).is_err());
    }
}
