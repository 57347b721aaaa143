//! Sentences about the errors of TLS handshakes.

use std::io;

use tokio_rustls::rustls::{AlertDescription, CertificateError, Error};

/// Returns the TLS error behind a failed read or write of a connection. `None` if it has another cause.
pub(crate) fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// Describes an error, as a clause without a full stop. The subject of the clause is a certificate, or
/// the other end of the connection.
pub(crate) fn describe(error: &Error) -> String {
    match error {
        Error::NoCertificatesPresented => "the client sent no certificate".to_owned(),
        Error::InvalidCertificate(reason) => describe_certificate(reason),
        Error::AlertReceived(alert) => format!(
            "the other end rejects the certificate of this program: {}",
            describe_alert(*alert)
        ),
        Error::InvalidMessage(_) => "the other end does not use TLS".to_owned(),
        error => error.to_string(),
    }
}

fn describe_certificate(reason: &CertificateError) -> String {
    match reason {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => EXPIRED.to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "the certificate is not valid yet; check the clocks".to_owned()
        }
        // An authority with the same name and another key leads to a wrong signature.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => FOREIGN.to_owned(),
        reason => reason.to_string(),
    }
}

/// Describes why the other end rejects the certificate of this program.
fn describe_alert(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::CertificateRequired => "it requires a certificate".to_owned(),
        AlertDescription::CertificateExpired => EXPIRED.to_owned(),
        AlertDescription::UnknownCA | AlertDescription::DecryptError => FOREIGN.to_owned(),
        alert => format!("{alert:?}"),
    }
}

const EXPIRED: &str = "the certificate has expired";

const FOREIGN: &str = "another CA has issued the certificate";
