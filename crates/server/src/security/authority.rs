//! A certificate authority, which issues the certificates of one cluster.

use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};
use tokio_rustls::rustls::pki_types::DnsName;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;

use crate::security::identity::PeerIdentity;

/// A certificate authority.
#[derive(Debug)]
pub struct CertificateAuthority {
    issuer: Issuer<'static, KeyPair>,
}

/// A certificate and its private key, in PEM format.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyAndCertificate {
    /// The private key.
    pub key: String,
    /// The certificate.
    pub certificate: String,
}

/// The time from which a certificate is valid, and how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// The current time. The certificate is valid one hour earlier, because clocks differ.
    pub now: SystemTime,
    /// The time from now until the certificate expires.
    pub period: Duration,
}

/// Why no certificate was issued.
#[derive(Debug, thiserror::Error)]
pub enum IssueError {
    /// A host is neither a DNS name nor an IP address.
    #[error("\"{0}\" is neither a host name nor an IP address")]
    Host(String),
    /// A key or a certificate of the authority cannot be read, or not be created.
    #[error(transparent)]
    Crypto(#[from] rcgen::Error),
    /// The system did not provide the random bytes for a serial number.
    #[error("cannot get a random number from the system: {0}")]
    Random(#[from] getrandom::Error),
}

impl CertificateAuthority {
    /// Creates an authority. Returns it with its own certificate and key.
    pub fn create(validity: Validity) -> Result<(Self, KeyAndCertificate), IssueError> {
        let key = KeyPair::generate()?;
        let mut params = params("epaxos-tui certificate authority", validity)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key)?.pem();
        let own = KeyAndCertificate { key: key.serialize_pem(), certificate };
        Ok((Self { issuer: Issuer::new(params, key) }, own))
    }

    /// Returns an existing authority.
    pub fn from_pem(own: &KeyAndCertificate) -> Result<Self, IssueError> {
        let key = KeyPair::from_pem(&own.key)?;
        Ok(Self { issuer: Issuer::from_ca_cert_pem(&own.certificate, key)? })
    }

    /// Issues a certificate for `identity`, which other processes reach at `hosts`. Creates a key
    /// unless one is given, in PEM format.
    pub fn issue(
        &self,
        identity: &PeerIdentity,
        hosts: &[&str],
        key: Option<&str>,
        validity: Validity,
    ) -> Result<KeyAndCertificate, IssueError> {
        let key = key.map_or_else(KeyPair::generate, KeyPair::from_pem)?;
        let uri = identity.to_string();
        let mut params = params(&uri, validity)?;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if matches!(identity, PeerIdentity::Replica(_)) {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        params.subject_alt_names = vec![SanType::URI(uri.try_into()?)];
        for host in hosts {
            params.subject_alt_names.push(alternative_name(host)?);
        }
        let certificate = params.signed_by(&key, &self.issuer)?.pem();
        Ok(KeyAndCertificate { key: key.serialize_pem(), certificate })
    }
}

fn params(name: &str, Validity { now, period }: Validity) -> Result<CertificateParams, IssueError> {
    let mut params = CertificateParams::default();
    // The default derives from the key, which a renewal keeps. The first byte makes the number positive.
    let mut serial = [1; 17];
    getrandom::fill(&mut serial[1..])?;
    params.serial_number = Some(serial.to_vec().into());
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = (now - CLOCK_DIFFERENCE).into();
    params.not_after = (now + period).into();
    Ok(params)
}

/// Returns the entry for a host name or an IP address. Brackets around an IPv6 address are optional.
fn alternative_name(host: &str) -> Result<SanType, IssueError> {
    let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host);
    if let Ok(address) = bare.parse() {
        return Ok(SanType::IpAddress(address));
    }
    let invalid = || IssueError::Host(host.to_owned());
    DnsName::try_from(host).map_err(|_| invalid())?;
    // A client may dial an absolute name, but the name in a certificate has no final dot.
    let name = host.strip_suffix('.').unwrap_or(host);
    Ok(SanType::DnsName(name.try_into().map_err(|_| invalid())?))
}

/// Checks that a certificate can name this host.
pub fn check_host(host: &str) -> Result<(), IssueError> {
    alternative_name(host).map(drop)
}

/// Returns the host names and IP addresses in a certificate in PEM format, in their order. A damaged one has none.
pub fn hosts_in(certificate: &[u8]) -> Vec<String> {
    let host = |name: &GeneralName| match *name {
        GeneralName::DNSName(name) => Some(name.to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
            Some(address.ok()?.to_string())
        }
        _ => None,
    };
    let hosts = || {
        let (_, pem) = parse_x509_pem(certificate).ok()?;
        let certificate = pem.parse_x509().ok()?;
        let names = certificate.subject_alternative_name().ok()??;
        Some(names.value.general_names.iter().filter_map(host).collect())
    };
    hosts().unwrap_or_default()
}

/// The maximum difference between the clocks of two hosts.
const CLOCK_DIFFERENCE: Duration = Duration::from_hours(1);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::credentials::{Credentials, CredentialsError};
    use epaxos_protocol::terms::id::ReplicaId;

    const YEAR: Duration = Duration::from_hours(365 * 24);

    #[expect(clippy::disallowed_methods, reason = "certificates contain the real time")]
    fn validity() -> Validity {
        Validity { now: SystemTime::now(), period: YEAR }
    }

    fn credentials(
        authority: &KeyAndCertificate,
        own: &KeyAndCertificate,
    ) -> Result<Credentials, CredentialsError> {
        let [authority, certificate, key] =
            [&authority.certificate, &own.certificate, &own.key].map(String::as_bytes);
        Credentials::from_pem(authority, certificate, key)
    }

    #[test]
    fn issued_certificates_contain_their_identity() {
        let (authority, root) = CertificateAuthority::create(validity()).unwrap();
        let again = CertificateAuthority::from_pem(&root).unwrap();
        let client = PeerIdentity::Client("ann".to_owned());
        for identity in [PeerIdentity::Replica(ReplicaId(2)), client, PeerIdentity::Operator] {
            let hosts = ["localhost", "10.0.0.1", "[::1]", "::1"];
            let own = authority.issue(&identity, &hosts, None, validity()).unwrap();
            assert_eq!(credentials(&root, &own).unwrap().identity, identity);
            let renewed = again.issue(&identity, &hosts, Some(&own.key), validity()).unwrap();
            assert_eq!(renewed.key, own.key);
            assert_eq!(credentials(&root, &renewed).unwrap().identity, identity);
        }
    }

    #[test]
    fn a_certificate_is_valid_for_its_host_with_or_without_a_final_dot() {
        let (authority, root) = CertificateAuthority::create(validity()).unwrap();
        let identity = PeerIdentity::Replica(ReplicaId(0));
        for host in ["db-0.example.org.", "db-0.example.org", "project_db_1"] {
            let own = authority.issue(&identity, &[host], None, validity()).unwrap();
            assert!(credentials(&root, &own).unwrap().is_valid_for(host), "{host}");
        }
        for host in ["bad host", "", "a..b", "*.example.org", "10.0.0.256", "bücher.example"] {
            assert!(check_host(host).is_err(), "{host}");
        }
    }

    #[test]
    fn invalid_credentials_are_rejected_with_the_reason() {
        let (authority, root) = CertificateAuthority::create(validity()).unwrap();
        let (_, other_root) = CertificateAuthority::create(validity()).unwrap();
        let issue = |validity| authority.issue(&PeerIdentity::Operator, &[], None, validity);
        let own = issue(validity()).unwrap();
        let error = |root, own| credentials(root, own).unwrap_err().to_string();
        let invalid = "the certificate of --tls-cert is not valid: ";
        assert_eq!(
            error(&other_root, &own),
            format!("{invalid}another CA has issued the certificate")
        );
        let Validity { now, .. } = validity();
        let expired = issue(Validity { now: now - YEAR, period: YEAR / 2 }).unwrap();
        assert_eq!(error(&root, &expired), format!("{invalid}the certificate has expired"));
        let mixed = KeyAndCertificate { key: other_root.key.clone(), ..own.clone() };
        assert_eq!(credentials(&root, &mixed).unwrap_err(), CredentialsError::WrongKey);
        let none = KeyAndCertificate { key: String::new(), ..own };
        assert_eq!(credentials(&root, &none).unwrap_err(), CredentialsError::NoKey);
        assert_eq!(credentials(&root, &root).unwrap_err(), CredentialsError::NoIdentity);
    }
}
