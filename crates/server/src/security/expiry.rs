//! When certificates expire, and the warnings before.

use std::time::{Duration, SystemTime};

use tokio_rustls::rustls::pki_types::CertificateDer;
use tracing::warn;

/// When the credentials of a process expire, in seconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Expiry {
    /// The earliest end among the certificates of `--tls-cert`.
    pub certificate: u64,
    /// The earliest end among the certificates of `--tls-ca`.
    pub authority: u64,
}

impl Expiry {
    /// Returns the earliest end among certificates. `None` if none of them can be read.
    pub(super) fn earliest(certificates: &[CertificateDer<'_>]) -> Option<u64> {
        let end = |certificate: &CertificateDer<'_>| {
            let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
            u64::try_from(parsed.validity().not_after.timestamp()).ok()
        };
        certificates.iter().filter_map(end).min()
    }

    /// Returns a sentence about each end that is near or past, `now` seconds after 1970.
    fn warnings(self, now: u64) -> Vec<String> {
        let renew = "renew it with 'epaxos-tui certs --renew', and restart the replica";
        let ends = [
            (self.certificate, "the certificate of --tls-cert", renew),
            (self.authority, "the CA of --tls-ca", "replace it"),
        ];
        let near = ends.into_iter().filter(|(end, ..)| *end < now + NOTICE.as_secs());
        near.map(|(end, subject, advice)| {
            let verb = if end < now { "expired" } else { "expires" };
            let end = SystemTime::UNIX_EPOCH + Duration::from_secs(end);
            format!("{subject} {verb} at {}; {advice}", humantime::format_rfc3339_seconds(end))
        })
        .collect()
    }

    /// Logs the warnings now, and then once a day. Never completes.
    pub(crate) async fn warn_daily(self) {
        loop {
            let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
            for warning in self.warnings(now.as_secs()) {
                warn!("{warning}");
            }
            tokio::time::sleep(DAY).await;
        }
    }
}

const DAY: Duration = Duration::from_hours(24);

/// How long before an end the warnings begin.
const NOTICE: Duration = Duration::from_hours(30 * 24);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_begin_thirty_days_before_each_end() {
        let day = |number| number * DAY.as_secs();
        let expiry = Expiry { certificate: day(40), authority: day(100) };
        assert_eq!([9, 11, 69, 71].map(|now| expiry.warnings(day(now)).len()), [0, 1, 1, 2]);
        let warnings = expiry.warnings(day(71));
        let expired = "the certificate of --tls-cert expired at 1970-02-10T00:00:00Z; renew it";
        assert!(warnings[0].starts_with(expired), "{warnings:?}");
        let authority = "the CA of --tls-ca expires at 1970-04-11T00:00:00Z; replace it";
        assert_eq!(warnings[1], authority);
    }
}
