//! A live cluster that must work as before after each attack.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::ClusterOptions;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::peers::handshake::Hello;
use epaxos_server::net::service::bounds::{Limits, Usage};
use tokio::sync::{Mutex as AsyncMutex, MutexGuard, mpsc};
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;

use epaxos_testkit::live::start_embedded;
use epaxos_testkit::wire::kv_client::KvClient;
use epaxos_testkit::wire::{GetRequest, PutRequest};

pub const REPLICAS: usize = 3;

/// The maximum time to wait for an expected event.
pub const TIMEOUT: Duration = Duration::from_mins(1);

/// The tests run one after the other, since they measure the memory of their common process.
static EXCLUSIVE: AsyncMutex<()> = AsyncMutex::const_new(());

pub struct TestCluster {
    pub inner: Arc<EmbeddedCluster>,
    panics: Arc<Mutex<Vec<String>>>,
    checks: u64,
    _guard: MutexGuard<'static, ()>,
}

impl TestCluster {
    /// Starts a cluster after other tests of this process have finished.
    pub async fn start(recover_after: Option<Duration>) -> Self {
        Self::with_options(ClusterOptions { recover_after, ..ClusterOptions::embedded(REPLICAS) })
            .await
    }

    /// Starts a cluster with these limits for clients, after other tests of this process have
    /// finished.
    pub async fn with_limits(limits: Limits) -> Self {
        Self::with_options(ClusterOptions {
            recover_after: None,
            limits,
            ..ClusterOptions::embedded(REPLICAS)
        })
        .await
    }

    async fn with_options(options: ClusterOptions) -> Self {
        let guard = EXCLUSIVE.lock().await;
        let (reports, mut received_reports) = mpsc::unbounded_channel();
        let cluster = start_embedded(&options, Some(reports.into()));
        let panics = Arc::new(Mutex::new(Vec::new()));
        let panic_list = panics.clone();
        tokio::spawn(async move {
            while let Some(report) = received_reports.recv().await {
                if let Report::Event(ClusterEvent::Step(step)) = report
                    && let StepInput::Panic(message) = &step.input
                {
                    panic_list.lock().unwrap().push(format!("{}: {message}", step.replica));
                }
            }
        });
        let cluster = Arc::new(cluster.expect("free ports"));
        Self { inner: cluster, panics, checks: 0, _guard: guard }
    }

    pub fn address(&self, replica: u8) -> String {
        self.inner.endpoint(ReplicaId(replica)).to_owned()
    }

    pub async fn channel(&self, replica: u8) -> Channel {
        connect(&self.address(replica)).await.expect("the replica listens")
    }

    /// Returns the metadata with which a replica identifies itself.
    pub fn hello(&self, replica: u8) -> Hello {
        self.inner.hello(ReplicaId(replica)).clone()
    }

    /// Returns how often clients of R0 reached its limits.
    pub fn usage(&self) -> Usage {
        self.inner.usage(ReplicaId(0))
    }

    /// Waits until the usage of R0 meets a condition.
    pub async fn wait_for(&self, what: &str, is_met: impl Fn(&Usage) -> bool) -> Usage {
        let condition = async {
            loop {
                let usage = self.usage();
                if is_met(&usage) {
                    return usage;
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        let result = tokio::time::timeout(TIMEOUT, condition).await;
        result.unwrap_or_else(|_| panic!("{what}: {:?}", self.usage()))
    }

    /// Returns the number of requests and messages that all replicas have rejected.
    pub fn rejected(&self) -> u64 {
        ReplicaId::all(REPLICAS).map(|replica| self.inner.rejected(replica)).sum()
    }

    /// Checks that every replica is up and serves clients: a value written at one replica can be
    /// read at all.
    pub async fn check(&mut self) {
        self.checks += 1;
        for writer in 0..3 {
            let key = format!("check-{writer}-{}", self.checks);
            let request =
                PutRequest { key: key.clone(), value: b"v".to_vec(), ..PutRequest::default() };
            let mut client = KvClient::new(self.channel(writer).await);
            let put = tokio::time::timeout(TIMEOUT, client.put(request)).await;
            put.expect("the call ends in time").expect("the write succeeds");
            for reader in 0..3 {
                let request = GetRequest { key: key.clone(), ..GetRequest::default() };
                let mut client = KvClient::new(self.channel(reader).await);
                let got = tokio::time::timeout(TIMEOUT, client.get(request)).await;
                let got =
                    got.expect("the call ends in time").expect("the key has a value").into_inner();
                assert_eq!(got.value, b"v", "{key} at R{reader}");
            }
        }
        assert_eq!(*self.panics.lock().unwrap(), [""; 0]);
    }
}

pub async fn connect(address: &str) -> Result<Channel, tonic::transport::Error> {
    Channel::from_shared(format!("http://{address}")).expect("an address").connect().await
}

/// A codec that does not change the bytes, so that tests can send any message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = Vec<u8>;
    type Encoder = Raw;
    type Decoder = Raw;

    fn encoder(&mut self) -> Raw {
        Raw
    }

    fn decoder(&mut self) -> Raw {
        Raw
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, bytes: Vec<u8>, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        use prost::bytes::BufMut;
        use tonic::codegen::Bytes;
        buffer.put(Bytes::from(bytes));
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
        use prost::bytes::Buf;
        Ok(Some(buffer.copy_to_bytes(buffer.remaining()).to_vec()))
    }
}

/// Calls a method as the replica that `hello` names. Sends one message with these bytes and reads
/// all replies. Returns the result of the call.
pub async fn call(
    channel: &Channel,
    hello: &Hello,
    method: &'static str,
    bytes: Vec<u8>,
) -> Result<(), Status> {
    let mut client = tonic::client::Grpc::new(channel.clone());
    client.ready().await.expect("the connection is ready");
    let path = PathAndQuery::from_static(method);
    let mut request = tonic::Request::new(futures::stream::iter([bytes]));
    hello.write(request.metadata_mut());
    let calling = async {
        let mut answers = client.streaming(request, path, Raw).await?.into_inner();
        while answers.message().await?.is_some() {}
        Ok(())
    };
    tokio::time::timeout(TIMEOUT, calling).await.expect("every call ends")
}

/// Returns the current memory usage in MiB.
pub fn resident() -> i64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("this is Linux");
    let line = status
        .lines()
        .find(|line| line.starts_with("VmRSS:"))
        .expect("the file contains the value");
    let kib: i64 = line.split_whitespace().nth(1).expect("a number").parse().expect("a number");
    kib / 1024
}

/// Returns the peak memory usage since the last call, in MiB.
pub fn peak() -> i64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("this is Linux");
    let line = status
        .lines()
        .find(|line| line.starts_with("VmHWM:"))
        .expect("the file contains the value");
    let kib: i64 = line.split_whitespace().nth(1).expect("a number").parse().expect("a number");
    // Resets the peak value.
    std::fs::write("/proc/self/clear_refs", "5").expect("a process may reset its own value");
    kib / 1024
}

/// How a proxy forwards the bytes of a client.
#[derive(Clone, Copy, Debug)]
pub enum ProxyMode {
    /// Forwards this many bytes, then closes both connections.
    Cut(usize),
    /// Forwards one byte at a time, every 2 ms.
    Drip,
}

/// Starts a proxy between one client and a replica. Returns its address.
pub fn proxy(replica: &str, mode: ProxyMode) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("the listener has an address").to_string();
    let replica = replica.to_owned();
    std::thread::spawn(move || {
        let (mut client, _) = listener.accept().expect("a client");
        let mut server = TcpStream::connect(replica).expect("a replica");
        server.set_nodelay(true).expect("the socket accepts the option");
        let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
        std::thread::spawn(move || std::io::copy(&mut from, &mut to).ok());
        let mut left = if let ProxyMode::Cut(bytes) = mode { bytes } else { usize::MAX };
        let mut byte = [0];
        while left > 0 && client.read_exact(&mut byte).is_ok() && server.write_all(&byte).is_ok() {
            left -= 1;
            if let ProxyMode::Drip = mode {
                std::thread::sleep(Duration::from_millis(2));
            }
        }
        server.shutdown(Shutdown::Both).ok();
        client.shutdown(Shutdown::Both).ok();
    });
    address
}
