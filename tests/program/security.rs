//! Replica processes with TLS: certificates, what their owners may do, and who is rejected.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::net::peers::handshake::{Hello, LogIncarnation};
use epaxos_server::security::authority::{CertificateAuthority, KeyAndCertificate, Validity};
use epaxos_server::security::credentials::Credentials;
use epaxos_server::security::identity::PeerIdentity;
use hyper_util::rt::TokioIo;
use rustix::process::Signal;
use tempfile::TempDir;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::version::TLS13;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tonic::transport::{Channel, Endpoint, Uri};
use tonic::{Code, Request, Status};

use crate::recipes::{procedure, run_documented};
use crate::support::process_cluster::ProcessCluster;
use crate::support::processes::{Process, config};
use epaxos_server::security::authority::hosts_in;
use epaxos_testkit::ports::Ports;
use epaxos_testkit::waiting::wait_for;
use epaxos_testkit::wire::replica_client::ReplicaClient;

const PROGRAM: &str = env!("CARGO_BIN_EXE_epaxos-tui");

/// A folder with a configuration and certificates.
struct SecureConfig(ProcessCluster);

impl std::ops::Deref for SecureConfig {
    type Target = ProcessCluster;

    fn deref(&self) -> &ProcessCluster {
        &self.0
    }
}

impl SecureConfig {
    fn new() -> Self {
        let new = Self(ProcessCluster::stopped(3));
        let created = new.certs(&["--config", "config.json"]);
        assert!(created.status.success(), "{created:?}");
        new
    }

    /// Runs the program in the folder.
    fn run(&self, words: &[&str]) -> Output {
        let mut command = Command::new(PROGRAM);
        command.current_dir(self.folder.path()).args(words).output().expect("the program starts")
    }

    fn certs(&self, words: &[&str]) -> Output {
        self.run(&[&["certs", "certs"], words].concat())
    }

    fn path(&self, file: &str) -> PathBuf {
        self.folder.path().join("certs").join(file)
    }

    fn read(&self, file: &str) -> Vec<u8> {
        fs::read(self.path(file)).expect("a file")
    }

    /// Returns the options for the certificate `name`.
    fn options(&self, name: &str) -> [String; 6] {
        let path = |file: &str| self.path(file).to_str().expect("text").to_owned();
        let (certificate, key) = (path(&format!("{name}.pem")), path(&format!("{name}.key")));
        let option = |name: &str| format!("--tls-{name}");
        [option("ca"), path("ca.pem"), option("cert"), certificate, option("key"), key]
    }

    /// Starts a replica with its certificate.
    fn start(&self, id: usize) -> Process {
        let options = self.options(&format!("replica-{id}"));
        let options: Vec<_> = options.iter().map(AsRef::as_ref).collect();
        let process = Process::start_with(&[], id, &self.config, &options);
        process.wait_for_line(" listens at ");
        process
    }

    /// Sends a write to R0, with the certificate `name` or without TLS.
    fn put(&self, name: Option<&str>) -> Output {
        let options = name.map(|name| self.options(name));
        let options = options.iter().flatten().map(String::as_str);
        let words = ["propose", "--config", "config.json", "--at", "0", "--timeout", "2m"];
        self.run(&words.into_iter().chain(options).chain(["put", "x", "1"]).collect::<Vec<_>>())
    }

    /// Issues a certificate with the authority of this folder.
    fn issue(&self, identity: &PeerIdentity, validity: Validity) -> KeyAndCertificate {
        let text = |file| String::from_utf8(self.read(file)).expect("text");
        let own = KeyAndCertificate { key: text("ca.key"), certificate: text("ca.pem") };
        let authority = CertificateAuthority::from_pem(&own).expect("an authority");
        authority.issue(identity, &[], None, validity).expect("a certificate")
    }

    /// Returns the TLS settings of a client with this certificate. Unlike the program, it does not
    /// check the certificate itself.
    fn client(&self, own: Option<&KeyAndCertificate>) -> Arc<ClientConfig> {
        let [authority, certificate, key] =
            ["ca.pem", "client.pem", "client.key"].map(|file| self.read(file));
        let valid = Credentials::from_pem(&authority, &certificate, &key).expect("credentials");
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_slice(&authority).expect("PEM")).expect("an authority");
        let provider = valid.client.crypto_provider().clone();
        let settings = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13])
            .expect("the provider supports it")
            .with_root_certificates(roots);
        let mut settings = match own {
            None => settings.with_no_client_auth(),
            Some(KeyAndCertificate { key, certificate }) => {
                let chain = CertificateDer::from_pem_slice(certificate.as_bytes()).expect("PEM");
                let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).expect("PEM");
                settings.with_client_auth_cert(vec![chain], key).expect("a certificate")
            }
        };
        settings.alpn_protocols = vec![b"h2".to_vec()];
        Arc::new(settings)
    }

    /// Opens a stream for messages at R0, in the name of the replica `name`. Returns why R0 rejects it.
    async fn dispatch(&self, tls: Arc<ClientConfig>, name: u8) -> Result<(), Status> {
        let endpoints: Arc<[String]> = self.ports.endpoints().into();
        let channel = connect(&endpoints[0], tls);
        let hello =
            Hello { replica: ReplicaId(name), endpoints, incarnation: LogIncarnation(name.into()) };
        let mut request = Request::new(futures::stream::pending());
        hello.write(request.metadata_mut());
        ReplicaClient::new(channel).dispatch(request).await.map(drop)
    }
}

/// Returns a channel with TLS. Every replica has the name `localhost`.
pub fn connect(address: &str, tls: Arc<ClientConfig>) -> Channel {
    let endpoint = Endpoint::from_shared(format!("http://{address}")).expect("an address");
    endpoint.connect_with_connector_lazy(tower::service_fn(move |uri: Uri| {
        let connector = TlsConnector::from(tls.clone());
        async move {
            let host = uri.host().expect("a host").to_owned();
            let port = uri.port_u16().expect("a port");
            let stream = tokio::net::TcpStream::connect((host.as_str(), port)).await?;
            let name = "localhost".try_into().expect("a name");
            connector.connect(name, stream).await.map(TokioIo::new)
        }
    }))
}

#[expect(clippy::disallowed_methods, reason = "certificates contain the real time")]
fn valid_from(days_ago: u32, days: u32) -> Validity {
    let day = Duration::from_hours(24);
    Validity { now: SystemTime::now() - day * days_ago, period: day * days }
}

/// Returns the error message of a failed command.
fn error(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let text = String::from_utf8(output.stderr.clone()).expect("text");
    text.trim_end().strip_prefix("epaxos-tui: ").expect("an error message").to_owned()
}

#[test]
fn certs_creates_private_keys_and_overwrites_nothing() {
    let cluster = SecureConfig::new();
    let names = ["ca", "replica-0", "replica-1", "replica-2", "client", "operator"];
    for name in names {
        let metadata = fs::metadata(cluster.path(&format!("{name}.key"))).expect("a key");
        assert_eq!(metadata.permissions().mode() & 0o777, 0o600, "{name}");
    }
    let all =
        || names.map(|name| ["pem", "key"].map(|kind| cluster.read(&format!("{name}.{kind}"))));
    let before = all();
    let again = error(&cluster.certs(&["--config", "config.json"]));
    assert!(again.starts_with("certs already contains a certificate authority; "), "{again}");
    assert!(cluster.certs(&["--client", "ann"]).status.success());
    let again = error(&cluster.certs(&["--client", "ann"]));
    assert_eq!(again, "certs/ann.pem already exists; renew it with --renew");
    for name in ["ca", "operator", "replica-1", "../ann"] {
        assert_eq!(cluster.certs(&["--client", name, "--renew"]).status.code(), Some(2), "{name}");
    }
    assert_eq!(all(), before);

    assert!(cluster.certs(&["--config", "config.json", "--renew", "--days", "7"]).status.success());
    for (name, (before, after)) in names.iter().zip(before.iter().zip(all())) {
        assert_eq!(before[1], after[1], "the key of {name} stays");
        assert_eq!(before[0] == after[0], *name == "ca", "{name}");
    }
    let missing = error(&cluster.run(&["certs", "other", "--client", "ann"]));
    assert!(missing.starts_with("other contains no certificate authority; "), "{missing}");
}

#[test]
fn a_renewal_includes_every_client_and_repeats_no_serial_number() {
    let cluster = SecureConfig::new();
    for name in ["ann", "bob"] {
        assert!(cluster.certs(&["--client", name]).status.success());
    }
    fs::remove_file(cluster.path("bob.key")).unwrap();
    fs::copy(cluster.path("ca.pem"), cluster.path("old.pem")).unwrap();
    fs::copy(cluster.path("ca.key"), cluster.path("old.key")).unwrap();
    let serial = |name| {
        let certificate = CertificateDer::from_pem_slice(&cluster.read(&format!("{name}.pem")));
        x509_parser::parse_x509_certificate(&certificate.unwrap()).unwrap().1.raw_serial().to_vec()
    };
    let serials = || ["replica-0", "client", "ann", "bob", "old"].map(serial);
    let before = serials();
    let output = cluster.certs(&["--config", "config.json", "--renew"]);
    assert!(output.status.success(), "{output:?}");
    assert_eq!(serials().map(|it| before.contains(&it)), [false, false, false, true, true]);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        printed.contains("certs/bob.pem: not renewed, because bob.key is missing"),
        "{printed}"
    );
}

#[test]
fn a_certificate_names_the_addresses_that_clients_dial_also_after_a_renewal() {
    let cluster = SecureConfig::new();
    let renew = |hosts: &[&str]| {
        assert!(
            cluster
                .certs(&[&["--config", "config.json", "--renew"], hosts].concat())
                .status
                .success()
        );
        let hosts = hosts_in(&cluster.read("replica-1.pem"));
        let shared = ["localhost", "127.0.0.1", "::1", "epaxos-client"];
        assert_eq!(hosts[1..5], shared);
        hosts[5..].to_vec()
    };
    let further = ["db.example.org", "10.0.0.7"];
    assert_eq!(renew(&["--host", further[0], "--host", further[1]]), further);
    assert_eq!(renew(&[]), further);
    assert_eq!(renew(&["--host", "fd00::7"]), ["fd00::7"]);
}

#[test]
fn a_replica_announces_the_end_of_its_certificate() {
    let cluster = SecureConfig::new();
    assert!(cluster.certs(&["--config", "config.json", "--renew", "--days", "7"]).status.success());
    let options = cluster.options("replica-0");
    let options = options.iter().map(String::as_str).chain(["--metrics-listen", "127.0.0.1:0"]);
    let options: Vec<_> = options.map(AsRef::as_ref).collect();
    let replica = Process::start_with(&[], 0, &cluster.config, &options);
    replica.wait_for_line("the certificate of --tls-cert expires at ");
    replica.wait_for_line("/metrics\n");
    let (stderr, mut page) = (replica.stderr(), String::new());
    let address = stderr.split("http://").nth(1).and_then(|rest| rest.split('/').next());
    let mut stream = TcpStream::connect(address.expect("an address")).unwrap();
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let days = ["certificate", "authority"].map(|name| {
        let name = format!("epaxos_{name}_expiry_timestamp_seconds ");
        let end = page.lines().find_map(|line| line.strip_prefix(&name)).expect("a metric");
        (end.parse::<u64>().unwrap() - now).div_ceil(86_400)
    });
    assert_eq!(days, [7, 3650]);
}

#[test]
fn replicas_and_clients_with_certificates_work_together() {
    let cluster = SecureConfig::new();
    let mut replicas: Vec<_> = (0..3).map(|id| cluster.start(id)).collect();
    for name in ["client", "operator"] {
        let output = cluster.put(Some(name));
        assert!(output.status.success(), "{output:?}");
    }
    let options = cluster.options("client");
    let options = options.iter().map(String::as_str);
    let bench = ["bench", "--config", "config.json", "--count", "100", "--json"];
    let bench = cluster.run(&bench.into_iter().chain(options.clone()).collect::<Vec<_>>());
    assert!(bench.status.success(), "{bench:?}");
    // The certificate of a replica permits no requests on the store.
    let rejected = error(&cluster.put(Some("replica-1")));
    let why = "the certificate of the caller belongs to epaxos://replica/1, which may not call \
               /epaxos.v1.Replica/Propose";
    assert!(rejected.contains(why), "{rejected}");
    let bounds = &replicas[0].counters()["bounds"];
    assert_eq!(
        (&bounds["calls_forbidden"], &bounds["handshakes_rejected"]),
        (&1.into(), &0.into())
    );
    for replica in &replicas {
        assert!(!replica.stderr().contains("rejects"), "{}", replica.stderr());
    }
}

#[test]
fn a_replica_needs_its_own_valid_certificate() {
    let cluster = SecureConfig::new();
    let start = |name: &str| {
        let options = cluster.options(name);
        let words = ["replica", "--id", "2", "--config", "config.json"].into_iter();
        error(&cluster.run(&words.chain(options.iter().map(String::as_str)).collect::<Vec<_>>()))
    };
    assert_eq!(
        start("replica-1"),
        "the certificate of --tls-cert belongs to epaxos://replica/1, not to epaxos://replica/2"
    );
    let expired = cluster.issue(&PeerIdentity::Replica(ReplicaId(2)), valid_from(30, 7));
    fs::write(cluster.path("expired.pem"), expired.certificate).unwrap();
    fs::write(cluster.path("expired.key"), expired.key).unwrap();
    assert_eq!(
        start("expired"),
        "the certificate of --tls-cert is not valid: the certificate has expired"
    );
    let hostless = cluster.issue(&PeerIdentity::Replica(ReplicaId(2)), valid_from(0, 7));
    fs::write(cluster.path("hostless.pem"), hostless.certificate).unwrap();
    fs::write(cluster.path("hostless.key"), hostless.key).unwrap();
    let refused = start("hostless");
    assert!(refused.contains("is not valid for the host 127.0.0.1, so no process"), "{refused}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_can_speak_only_for_itself() {
    let cluster = SecureConfig::new();
    let mut replica = cluster.start(0);
    let client =
        |identity: PeerIdentity| cluster.client(Some(&cluster.issue(&identity, valid_from(0, 1))));
    let r1 = client(PeerIdentity::Replica(ReplicaId(1)));
    cluster.dispatch(r1.clone(), 1).await.expect("R1 may speak as R1");
    let rejected = cluster.dispatch(r1, 2).await.unwrap_err();
    assert_eq!(rejected.code(), Code::PermissionDenied);
    let why = "R0 rejects the call: the certificate of the caller belongs to ";
    assert_eq!(
        rejected.message(),
        format!("{why}epaxos://replica/1, but the caller says it is R2")
    );
    for identity in [PeerIdentity::Client("ann".to_owned()), PeerIdentity::Operator] {
        let expected = format!("{why}{identity}, which may not call /epaxos.v1.Replica/Dispatch");
        let rejected = cluster.dispatch(client(identity), 1).await.unwrap_err();
        assert_eq!((rejected.code(), rejected.message()), (Code::PermissionDenied, &*expected));
    }
    assert_eq!(replica.counters()["bounds"]["calls_forbidden"], 3);
}

#[test]
fn a_replica_logs_each_new_reason_why_a_peer_is_unreachable() {
    let cluster = SecureConfig::new();
    let plain = Process::listening(1, &cluster.config);
    plain.wait_for_line("R1 cannot reach R0: Connection refused");
    let _secure = cluster.start(0);
    plain.wait_for_line("R1 cannot reach R0: R0 accepts only TLS connections");
    assert_eq!(plain.stderr().matches("R1 cannot reach R2: Connection refused").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn long_strangers_cannot_connect() {
    let cluster = SecureConfig::new();
    let mut replica = cluster.start(0);
    let operator = PeerIdentity::Operator;
    let no_certificate = cluster.client(None);
    let expired = cluster.client(Some(&cluster.issue(&operator, valid_from(30, 7))));
    let (foreign, _) = CertificateAuthority::create(valid_from(0, 1)).unwrap();
    let foreign = foreign.issue(&operator, &[], None, valid_from(0, 1)).unwrap();
    let foreign = cluster.client(Some(&foreign));
    for (tls, why) in [
        (no_certificate, "the client sent no certificate"),
        (expired, "the certificate has expired"),
        (foreign, "another CA has issued the certificate"),
    ] {
        cluster.dispatch(tls, 1).await.expect_err(why);
        // The log contains one line per second.
        tokio::time::sleep(Duration::from_secs(1)).await;
        wait_for(why, || replica.stderr().contains(why).then_some(()));
    }
    let plain = error(&cluster.put(None));
    let why = "R0 accepts only TLS connections; use --tls-ca, --tls-cert and --tls-key";
    assert!(plain.contains(why), "{plain}");
    // A replica without TLS receives the same reason.
    let second = Process::listening(1, &cluster.config);
    second.wait_for_line(&format!("R1 cannot reach R0: {why}"));
    drop(second);
    let rejected = replica.counters()["bounds"]["handshakes_rejected"].as_u64();
    assert!(rejected >= Some(5), "{rejected:?}");
}

#[test]
fn programs_that_trust_other_authorities_say_so() {
    let (cluster, other) = (SecureConfig::new(), SecureConfig::new());
    let _replica = cluster.start(0);
    fs::copy(&cluster.config, &other.config).unwrap();
    let rejected = error(&other.put(Some("client")));
    assert!(rejected.ends_with(": another CA has issued the certificate"), "{rejected}");
    // This client trusts both authorities, but the replica trusts only its own.
    let both = [cluster.read("ca.pem"), other.read("ca.pem")].concat();
    fs::write(other.path("ca.pem"), both).unwrap();
    let rejected = error(&other.put(Some("client")));
    let why = "the other end rejects the certificate of this program: another CA has issued \
               the certificate";
    assert!(rejected.ends_with(why), "{rejected}");
}

#[test]
fn a_client_with_tls_recognizes_a_replica_without_it() {
    let cluster = SecureConfig::new();
    let mut replica = Process::listening(0, &cluster.config);
    let rejected = error(&cluster.put(Some("client")));
    assert!(
        rejected.contains("the replica does not use TLS; omit the --tls options"),
        "{rejected}"
    );
    replica.wait_for_line("rejected a client that uses TLS, because this replica does not");
    assert_eq!(replica.counters()["bounds"]["handshakes_rejected"], 1);
}

#[test]
fn a_replica_without_tls_listens_only_on_the_loopback_interface() {
    let (ports, folder) = (Ports::reserve(3), TempDir::new().expect("a folder"));
    let endpoints = ports.endpoints().into_iter();
    let endpoints: Vec<_> =
        endpoints.map(|endpoint| endpoint.replace("127.0.0.1", "0.0.0.0")).collect();
    let config = config(folder.path(), "config.json", &endpoints);
    let run = |words: &[&str]| {
        let mut command = Command::new(PROGRAM);
        command.args(words).arg("--config").arg(&config).stdin(Stdio::null());
        error(&command.output().expect("the program starts"))
    };
    let expected = format!(
        "R0 would listen at {} without TLS, so every process that reaches this address could read \
         and change the data; use --tls-ca, --tls-cert and --tls-key, or --insecure on a network \
         that you trust",
        endpoints[0]
    );
    assert_eq!(run(&["replica", "--id", "0"]), expected);
    assert_eq!(run(&["run", "-"]), expected);
    let insecure = Process::start_with(&[], 0, &config, &["--insecure".as_ref()]);
    insecure.wait_for_line("--insecure: every process that reaches this address can");
}

#[test]
fn the_documented_commands_start_a_secure_cluster() {
    let block = &procedure("operate/tls.md", "## Secure a cluster");
    let is_start = |line: &&str| !line.starts_with(' ') && *line != "done";
    assert!(block.lines().filter(is_start).count() <= 5, "{block}");
    let folder = TempDir::new().expect("a folder");
    let output = run_documented(block, folder.path());
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains("wrote \"x\": \"1\" to R0"), "{output:?}");
    for id in 0..3 {
        assert!(folder.path().join(format!("secure/data/replica-{id}")).exists(), "{output:?}");
    }
}

/// Opens a connection whose TLS handshake never continues.
fn half_open(address: &str, first_bytes: &[u8]) -> TcpStream {
    // macOS resets the connections that exceed its backlog of 128.
    std::thread::sleep(Duration::from_millis(1));
    let mut stream = TcpStream::connect(address).expect("the replica listens");
    stream.write_all(first_bytes).expect("the connection is open");
    stream.set_nonblocking(true).expect("the socket accepts the option");
    stream
}

/// Whether the replica has closed a connection of [`half_open`], on which it sends nothing else.
fn is_closed(stream: &TcpStream) -> bool {
    !stream.peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

/// `status` makes one attempt, so it must outlast the stall in its first handshake.
#[test]
#[ignore = "long"]
fn long_a_handshake_waits_for_a_busy_replica() {
    let cluster = SecureConfig::new();
    let replica = cluster.start(0);
    replica.signal(Signal::STOP);
    let mut command = Command::new(PROGRAM);
    command.args(["status", "--json", "--timeout", "1m", "--config"]).arg(&cluster.config);
    let status = Process::spawn(command.args(cluster.options("operator")));
    std::thread::sleep(Duration::from_secs(3));
    replica.signal(Signal::CONT);
    let (_, rows, _) = status.end();
    let row: serde_json::Value = serde_json::from_str(rows.lines().next().unwrap()).unwrap();
    assert_eq!(row["version"], env!("PROGRAM_VERSION"), "{row}");
}

#[test]
fn half_open_handshakes_do_not_block_clients() {
    const CONNECTIONS: usize = 600;
    let cluster = SecureConfig::new();
    let mut replicas: Vec<_> = (0..3).map(|id| cluster.start(id)).collect();
    let address = &cluster.ports.endpoints()[0];
    // Some strangers are silent. Others send the beginning of a message of 512 bytes.
    let first = [&b""[..], &[0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]];
    let open: Vec<_> = (0..CONNECTIONS).map(|index| half_open(address, first[index % 2])).collect();
    // The connections may still wait for the replica to accept them.
    wait_for("the replica closes the oldest connections", || {
        (open.iter().filter(|stream| is_closed(stream)).count() >= CONNECTIONS - 256).then_some(())
    });
    let output = cluster.put(Some("client"));
    assert!(output.status.success(), "{output:?}");
    let bounds = replicas[0].counters()["bounds"].clone();
    drop(open);
    let expired = bounds["handshakes_expired"].as_u64().expect("a number");
    assert!(expired >= CONNECTIONS as u64 - 256, "{bounds}");
    assert_eq!(bounds["connections_rejected"], 0, "{bounds}");
}

/// `grade` reaches replicas with TLS as every client does. It cannot relay their messages.
#[test]
#[ignore = "long"]
fn long_grade_checks_replicas_with_certificates() {
    let cluster = SecureConfig::new();
    let _replicas: Vec<_> = (0..3).map(|id| cluster.start(id)).collect();
    // After this write, the replicas are connected.
    assert!(cluster.put(Some("client")).status.success());
    let scenario = "\
# A client's view

replicas: 3

A read returns the last write.

## Write and read

At different replicas.

> put y 1 @R0
> get y @R2
> settle
expect said: get y = 1
";
    fs::write(cluster.folder.path().join("own.lesson"), scenario).expect("a file");
    let grade = |options: &[&str]| {
        let words = ["grade", "own.lesson", "--config", "config.json", "--idle-timeout", "2s"];
        cluster.run(&[&words, options].concat())
    };
    let credentials = cluster.options("client");
    let credentials: Vec<_> = credentials.iter().map(String::as_str).collect();
    let (output, anonymous) = std::thread::scope(|scope| {
        let anonymous = scope.spawn(|| grade(&[]));
        (grade(&credentials), anonymous.join().expect("grade runs"))
    });
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    assert!(report.contains("passed    line 14: expect said: get y = 1"), "{report}");

    let report = String::from_utf8_lossy(&anonymous.stderr);
    assert!(!anonymous.status.success(), "{report}");
    assert!(report.contains("accepts only TLS connections"), "{report}");
    let output = grade(&[&credentials, &["--start", "true"][..]].concat());
    let refused = String::from_utf8_lossy(&output.stderr);
    assert!(refused.contains("--tls-ca does not work with --start"), "{refused}");
}
