//! The credentials of one process: its certificate and key, and the authority that it trusts.

use std::sync::Arc;

use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{ClientConfig, Error, RootCertStore, ServerConfig};
use webpki::EndEntityCert;

use crate::security::expiry::Expiry;
use crate::security::identity::PeerIdentity;
use crate::security::tls_error;

/// The credentials of a process. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Credentials {
    /// The owner of the certificate.
    pub identity: PeerIdentity,
    /// Opens connections.
    pub client: Arc<ClientConfig>,
    /// Accepts connections. Only clients with a certificate of the same authority may connect.
    pub server: Arc<ServerConfig>,
    /// The certificate of the process.
    pub certificate: Arc<CertificateDer<'static>>,
    /// When the certificate and the authority expire.
    pub expiry: Expiry,
}

/// Who may connect to a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum AccessPolicy {
    /// The processes of the same user and of root. The replica listens only on the loopback interface, and only on Linux.
    #[default]
    Local,
    /// Every process that reaches the replica.
    Everyone,
    /// Processes with a certificate of the same authority.
    Certificates(Credentials),
}

impl AccessPolicy {
    /// Returns the credentials for TLS, if the replica uses it.
    pub(crate) fn credentials(&self) -> Option<&Credentials> {
        match self {
            Self::Local | Self::Everyone => None,
            Self::Certificates(credentials) => Some(credentials),
        }
    }
}

impl PartialEq for Credentials {
    /// Credentials equal only their clones.
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.client, &other.client)
    }
}

impl Eq for Credentials {}

/// Why credentials cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CredentialsError {
    /// The file of the authority contains no certificate.
    #[error("the file of --tls-ca contains no certificate")]
    NoAuthority,
    /// The file contains no certificate.
    #[error("the file of --tls-cert contains no certificate")]
    NoCertificate,
    /// The file contains no private key.
    #[error("the file of --tls-key contains no private key")]
    NoKey,
    /// The key belongs to another certificate.
    #[error("the key of --tls-key does not belong to the certificate of --tls-cert")]
    WrongKey,
    /// The certificate contains no identity.
    #[error(
        "the certificate of --tls-cert contains no identity such as epaxos://client/NAME; \
         create it with 'epaxos-tui certs'"
    )]
    NoIdentity,
    /// Other processes would reject the certificate.
    #[error("the certificate of --tls-cert is not valid: {0}")]
    Invalid(String),
}

impl Credentials {
    /// Reads credentials from texts in PEM format: the certificate of the authority, the own
    /// certificate, and its private key. Checks the own certificate as other processes will.
    pub fn from_pem(
        authority: &[u8],
        certificate: &[u8],
        key: &[u8],
    ) -> Result<Self, CredentialsError> {
        let invalid = |error: Error| match error {
            Error::InconsistentKeys(_) => CredentialsError::WrongKey,
            error => CredentialsError::Invalid(tls_error::describe(&error)),
        };
        let certificates = |text, missing: CredentialsError| {
            let read = CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>();
            read.ok().filter(|read| !read.is_empty()).ok_or(missing)
        };
        let mut roots = RootCertStore::empty();
        let authorities = certificates(authority, CredentialsError::NoAuthority)?;
        let authority = Expiry::earliest(&authorities).ok_or(CredentialsError::NoAuthority)?;
        for root in authorities {
            roots.add(root).map_err(|_| CredentialsError::NoAuthority)?;
        }
        let chain = certificates(certificate, CredentialsError::NoCertificate)?;
        let identity = PeerIdentity::of(&chain[0]).ok_or(CredentialsError::NoIdentity)?;
        let certificate = Expiry::earliest(&chain).ok_or(CredentialsError::NoCertificate)?;
        let (expiry, certificate) = (Expiry { certificate, authority }, Arc::new(chain[0].clone()));
        let key = || PrivateKeyDer::from_pem_slice(key).map_err(|_| CredentialsError::NoKey);
        let (roots, provider) = (Arc::new(roots), Arc::new(provider()));
        let verifier =
            WebPkiClientVerifier::builder_with_provider(roots.clone(), provider.clone()).build();
        let verifier = verifier.map_err(|_| CredentialsError::NoAuthority)?;
        let checked = verifier.verify_client_cert(&chain[0], &chain[1..], UnixTime::now());
        checked.map_err(invalid)?;
        let client = ClientConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid)?;
        let client = client.with_root_certificates(roots);
        let mut client = client.with_client_auth_cert(chain.clone(), key()?).map_err(invalid)?;
        let server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(invalid)?;
        let server = server.with_client_cert_verifier(verifier);
        let mut server = server.with_single_cert(chain, key()?).map_err(invalid)?;
        client.alpn_protocols = vec![HTTP_2.to_vec()];
        server.alpn_protocols = vec![HTTP_2.to_vec()];
        // A resumed session would outlive the certificate.
        client.resumption = Resumption::disabled();
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Self {
            identity,
            client: Arc::new(client),
            server: Arc::new(server),
            certificate,
            expiry,
        })
    }

    /// Returns whether a process that dials `host` accepts the name in the certificate. Brackets around
    /// an IPv6 address are optional.
    pub(crate) fn is_valid_for(&self, host: &str) -> bool {
        let name = ServerName::try_from(host.trim_matches(['[', ']']));
        match (EndEntityCert::try_from(&*self.certificate), name) {
            (Ok(own), Ok(name)) => own.verify_is_valid_for_subject_name(&name).is_ok(),
            _ => false,
        }
    }
}

/// Returns the implementation of the cryptography.
#[expect(
    deprecated,
    reason = "ring needs no other tool to build; it lacks post-quantum algorithms"
)]
fn provider() -> CryptoProvider {
    ring::default_provider()
}

/// The name of HTTP/2 in a TLS handshake.
const HTTP_2: &[u8] = b"h2";
