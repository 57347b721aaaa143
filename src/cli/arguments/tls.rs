//! The options for TLS, which all commands with connections to replicas share.

use std::path::PathBuf;

use clap::Args;

use epaxos_files::{FileKind, read_bytes};
use epaxos_server::security::credentials::Credentials;

/// The options for TLS.
#[derive(Clone, Debug, Args)]
pub(crate) struct TlsArguments {
    /// Use TLS, and trust only certificates of the CA in FILE
    #[arg(id = "tls-ca", long = "tls-ca", value_name = "FILE", requires_all = ["tls-cert", "tls-key"], help_heading = "Security")]
    pub ca: Option<PathBuf>,
    /// Identify this process with the certificate in FILE
    #[arg(
        id = "tls-cert",
        long = "tls-cert",
        value_name = "FILE",
        requires = "tls-ca",
        help_heading = "Security"
    )]
    pub cert: Option<PathBuf>,
    /// Read the private key of the certificate from FILE
    #[arg(
        id = "tls-key",
        long = "tls-key",
        value_name = "FILE",
        requires = "tls-ca",
        help_heading = "Security"
    )]
    pub key: Option<PathBuf>,
}

impl TlsArguments {
    /// Reads the credentials. Returns `None` without these options.
    pub(crate) fn credentials(&self) -> anyhow::Result<Option<Credentials>> {
        let Self { ca: Some(authority), cert: Some(certificate), key: Some(key) } = self else {
            return Ok(None);
        };
        let read = |path| read_bytes(path, FileKind::Certificate);
        let credentials =
            Credentials::from_pem(&read(authority)?, &read(certificate)?, &read(key)?)?;
        Ok(Some(credentials))
    }
}
