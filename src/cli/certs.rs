//! `epaxos-tui certs`: creates a certificate authority, and issues certificates.

use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::anyhow;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;

use crate::cli::arguments::certs::CertsArguments;
use crate::cli::cluster_options::{check_listed, read_config};
use crate::cli::output::print;
use epaxos_files::output::{Claim, IfExists, create_folder, write_secret};
use epaxos_files::{FileKind, list_folder, read_bytes, read_text};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::security::authority::{
    CertificateAuthority, KeyAndCertificate, Validity, check_host, hosts_in,
};
use epaxos_server::security::identity::PeerIdentity;

/// A certificate to issue.
struct CertificateRequest {
    /// The name of the files, without an extension.
    stem: String,
    identity: PeerIdentity,
    hosts: Vec<String>,
    /// The claim of the certificate's file, if the program has read that file.
    claim: Option<Claim>,
}

/// Issues the certificates that the arguments ask for, and prints their files.
pub(crate) fn run(arguments: &CertsArguments) -> anyhow::Result<()> {
    let CertsArguments { folder, client, id, renew, days, .. } = arguments;
    let mut requests = requests(arguments)?;
    let validity = Validity { now: now(), period: DAY * *days };
    let is_for_all = client.is_none() && id.is_none();
    let creates_authority = is_for_all && !renew;
    // Check all files first, so that an error leaves no incomplete set.
    check_files(folder, &requests, creates_authority, *renew)?;
    let mut text = String::new();
    if *renew && is_for_all {
        add_other_clients(folder, &mut requests, &mut text)?;
    }
    if *renew && arguments.host.is_empty() {
        requests.iter_mut().try_for_each(|request| keep_further_hosts(folder, request))?;
    }
    let authority = if creates_authority {
        create_folder(folder)?;
        let validity = Validity { period: AUTHORITY_PERIOD, ..validity };
        let (authority, own) = CertificateAuthority::create(validity)?;
        save(folder, AUTHORITY, &own, IfExists::Keep, None)?;
        describe(&mut text, folder, AUTHORITY, "certificate authority", validity);
        authority
    } else {
        CertificateAuthority::from_pem(&KeyAndCertificate {
            key: read_text(&path(folder, AUTHORITY, "key"), FileKind::Certificate)?,
            certificate: read_text(&path(folder, AUTHORITY, "pem"), FileKind::Certificate)?,
        })?
    };
    for CertificateRequest { stem, identity, hosts, claim } in requests {
        let hosts: Vec<_> = hosts.iter().map(String::as_str).collect();
        let key = || read_text(&path(folder, &stem, "key"), FileKind::Certificate);
        let key = renew.then(key).transpose()?;
        let own = authority.issue(&identity, &hosts, key.as_deref(), validity)?;
        let if_exists = if *renew { IfExists::Replace } else { IfExists::Keep };
        save(folder, &stem, &own, if_exists, claim)?;
        describe(&mut text, folder, &stem, &identity.to_string(), validity);
    }
    Ok(print(&text)?)
}

/// Returns the certificates that the arguments ask for.
fn requests(arguments: &CertsArguments) -> anyhow::Result<Vec<CertificateRequest>> {
    let client = |name: &str| {
        let identity = PeerIdentity::Client(name.to_owned());
        CertificateRequest { stem: name.to_owned(), identity, hosts: Vec::new(), claim: None }
    };
    if let Some(name) = &arguments.client {
        return Ok(vec![client(name)]);
    }
    let config = arguments.config.as_deref().expect("clap requires it without a client");
    let config = read_config(config, arguments.first.replicas)?;
    arguments.id.map_or(Ok(()), |id| check_listed(&config, id.0))?;
    config.endpoints.iter().try_for_each(|endpoint| check_host(&endpoint.host))?;
    arguments.host.iter().try_for_each(|host| check_host(host))?;
    let shared = || SHARED_NAMES.map(str::to_owned).into_iter().chain(arguments.host.clone());
    let mut replicas =
        config.endpoints.into_iter().enumerate().map(|(index, endpoint)| CertificateRequest {
            stem: format!("replica-{index}"),
            identity: PeerIdentity::Replica(ReplicaId::from_index(index)),
            hosts: [endpoint.host].into_iter().chain(shared()).collect(),
            claim: None,
        });
    if let Some(id) = arguments.id {
        return Ok(Vec::from_iter(replicas.nth(id.index())));
    }
    let (stem, identity) = ("operator".to_owned(), PeerIdentity::Operator);
    let operator = CertificateRequest { stem, identity, hosts: Vec::new(), claim: None };
    Ok(replicas.chain([client("client"), operator]).collect())
}

/// Adds the names that `--host` has put into the present certificate of a replica.
fn keep_further_hosts(folder: &Path, request: &mut CertificateRequest) -> anyhow::Result<()> {
    let file = path(folder, &request.stem, "pem");
    if request.hosts.is_empty() || !file.exists() {
        return Ok(());
    }
    // A file can be claimed only before it is read.
    request.claim = Some(Claim::new(ROLE, &file)?);
    // The first name is that of the configuration, which may have changed.
    for host in hosts_in(&read_bytes(&file, FileKind::Certificate)?).into_iter().skip(1) {
        if !request.hosts.contains(&host) {
            request.hosts.push(host);
        }
    }
    Ok(())
}

/// Adds the certificates in the folder that `--client` has issued. Adds a line to `text` about each one
/// whose key is missing.
fn add_other_clients(
    folder: &Path,
    requests: &mut Vec<CertificateRequest>,
    text: &mut String,
) -> anyhow::Result<()> {
    for file in list_folder(folder)? {
        let name = file.file_name().and_then(|name| name.to_str());
        let Some(stem) = name.and_then(|name| name.strip_suffix(".pem")) else { continue };
        let is_known = stem == AUTHORITY || requests.iter().any(|request| request.stem == stem);
        // A link could lead to another certificate of the folder.
        if is_known || !file.is_file() || file.is_symlink() {
            continue;
        }
        // A file can be claimed only before it is read.
        let claim = Some(Claim::new(ROLE, &file)?);
        let certificate =
            CertificateDer::from_pem_slice(&read_bytes(&file, FileKind::Certificate)?);
        let identity = PeerIdentity::Client(stem.to_owned());
        if certificate.ok().and_then(|it| PeerIdentity::of(&it)).as_ref() != Some(&identity) {
            continue;
        }
        if path(folder, stem, "key").exists() {
            let stem = stem.to_owned();
            requests.push(CertificateRequest { stem, identity, hosts: Vec::new(), claim });
        } else {
            let file = file.display();
            writeln!(text, "{file}: not renewed, because {stem}.key is missing")
                .expect("infallible");
        }
    }
    Ok(())
}

/// Returns an error if a file is missing, or would be overwritten.
fn check_files(
    folder: &Path,
    requests: &[CertificateRequest],
    creates_authority: bool,
    renew: bool,
) -> anyhow::Result<()> {
    let (certificate, key) = (path(folder, AUTHORITY, "pem"), path(folder, AUTHORITY, "key"));
    let has_authority = certificate.exists() || key.exists();
    if creates_authority && has_authority {
        return Err(anyhow!(
            "{} already contains a certificate authority; issue more certificates with --client \
             NAME or --id ID, renew the existing ones with --renew, or choose another directory",
            folder.display()
        ));
    }
    if !creates_authority && !has_authority {
        return Err(anyhow!(
            "{} contains no certificate authority; create one with 'epaxos-tui certs {} --config \
             FILE'",
            folder.display(),
            folder.display()
        ));
    }
    let files = requests
        .iter()
        .flat_map(|request| ["pem", "key"].map(|extension| path(folder, &request.stem, extension)));
    match files.into_iter().find(|file| !renew && file.exists()) {
        Some(file) => Err(anyhow!("{} already exists; renew it with --renew", file.display())),
        None => Ok(()),
    }
}

/// Writes a key, unless it exists, and a certificate.
fn save(
    folder: &Path,
    stem: &str,
    own: &KeyAndCertificate,
    if_exists: IfExists,
    claim: Option<Claim>,
) -> anyhow::Result<()> {
    if if_exists == IfExists::Keep {
        write_secret("a private key", &path(folder, stem, "key"), own.key.as_bytes())?;
    }
    let claim = claim.map_or_else(|| Claim::new(ROLE, &path(folder, stem, "pem")), Ok)?;
    Ok(claim.file(if_exists)?.write(own.certificate.as_bytes())?)
}

/// Adds a line about a certificate.
fn describe(text: &mut String, folder: &Path, stem: &str, owner: &str, validity: Validity) {
    let until = humantime::format_rfc3339_seconds(validity.now + validity.period).to_string();
    let (file, until) = (path(folder, stem, "pem"), until.split('T').next().unwrap_or_default());
    writeln!(text, "{}: {owner}, valid until {until}", file.display()).expect("infallible");
}

fn path(folder: &Path, stem: &str, extension: &str) -> PathBuf {
    folder.join(format!("{stem}.{extension}"))
}

#[expect(clippy::disallowed_methods, reason = "certificates contain the real time")]
fn now() -> SystemTime {
    SystemTime::now()
}

/// The further names of each replica, for clients that reach it through a forwarded port or a load balancer.
const SHARED_NAMES: [&str; 4] = ["localhost", "127.0.0.1", "::1", "epaxos-client"];

/// The name of the authority's files, without an extension.
const AUTHORITY: &str = "ca";

/// What an error message calls the file of a certificate.
const ROLE: &str = "a certificate";

const DAY: Duration = Duration::from_hours(24);

/// The time after which the certificate of the authority expires.
const AUTHORITY_PERIOD: Duration = Duration::from_hours(24 * 3650);
