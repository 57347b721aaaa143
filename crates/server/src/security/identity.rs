//! The identity in a certificate: a URI such as `epaxos://replica/2`, as a subject alternative name.

use std::fmt;
use std::str::FromStr;

use tokio_rustls::rustls::CommonState;
use tokio_rustls::rustls::pki_types::CertificateDer;
use webpki::EndEntityCert;

use epaxos_protocol::terms::id::ReplicaId;

/// The owner of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerIdentity {
    /// A replica: `epaxos://replica/2`.
    Replica(ReplicaId),
    /// A client with this name: `epaxos://client/NAME`.
    Client(String),
    /// An operator: `epaxos://operator`.
    Operator,
}

/// A text is not the URI of an identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not an identity such as epaxos://replica/0, epaxos://client/NAME or epaxos://operator")]
pub struct InvalidIdentity;

impl PeerIdentity {
    /// Returns the identity in a certificate. `None` if it contains none, or more than one.
    pub fn of(certificate: &CertificateDer<'_>) -> Option<Self> {
        let certificate = EndEntityCert::try_from(certificate).ok()?;
        let mut names = certificate.valid_uri_names().filter(|name| name.starts_with(SCHEME));
        let name = names.next()?;
        if names.next().is_some() {
            return None;
        }
        name.parse().ok()
    }
}

/// Returns the identity of the process at the other end of a TLS connection.
pub(crate) fn of_peer(connection: &CommonState) -> Option<PeerIdentity> {
    connection.peer_certificates()?.first().and_then(PeerIdentity::of)
}

impl fmt::Display for PeerIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replica(id) => write!(f, "{SCHEME}replica/{}", id.index()),
            Self::Client(name) => write!(f, "{SCHEME}client/{name}"),
            Self::Operator => write!(f, "{SCHEME}operator"),
        }
    }
}

impl FromStr for PeerIdentity {
    type Err = InvalidIdentity;

    fn from_str(text: &str) -> Result<Self, InvalidIdentity> {
        let path = text.strip_prefix(SCHEME).ok_or(InvalidIdentity)?;
        let identity = match path.split_once('/') {
            None if path == "operator" => Self::Operator,
            Some(("replica", id)) => Self::Replica(id.parse().map_err(|_| InvalidIdentity)?),
            Some(("client", name)) if is_name(name) => Self::Client(name.to_owned()),
            _ => return Err(InvalidIdentity),
        };
        // Only one text names an identity.
        if identity.to_string() == text { Ok(identity) } else { Err(InvalidIdentity) }
    }
}

/// Returns whether a client may have this name. A name consists of 1 to 64 letters, digits, `-`, `_`
/// and `.`, and does not begin with a dot.
pub fn is_name(text: &str) -> bool {
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=NAME_MAX).contains(&text.len()) && !text.starts_with('.') && text.bytes().all(is_valid)
}

/// Maximum length of a client's name, in bytes.
const NAME_MAX: usize = 64;

const SCHEME: &str = "epaxos://";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_has_one_text() {
        for text in ["epaxos://replica/2", "epaxos://client/ann", "epaxos://operator"] {
            assert_eq!(text.parse::<PeerIdentity>().unwrap().to_string(), text);
        }
        for text in [
            "epaxos://replica/R2",
            "epaxos://replica/02",
            "epaxos://replica/9",
            "epaxos://replica/",
            "epaxos://client/",
            "epaxos://client/a/b",
            "epaxos://client/..",
            "epaxos://operator/",
            "epaxos://",
            "https://operator",
        ] {
            assert_eq!(text.parse::<PeerIdentity>(), Err(InvalidIdentity), "{text}");
        }
    }
}
