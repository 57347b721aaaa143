//! What a test with one fixed story needs.

use std::ops::{Deref, DerefMut};
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::ClusterOptions;
use fastrand::Rng;
use futures::FutureExt;
use futures::future::RemoteHandle;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::clients::{History, WatchedCopy, trouble};
use crate::cluster::{Cluster, Machine, Origin};
use crate::log;
use crate::network::{Host, OUTSIDE, address};
use crate::operator::Order;
use crate::process::Process;
use epaxos_testkit::faulty_disk::Image;

/// A cluster, its clients and its operator.
pub struct Scene {
    cluster: Cluster,
    pub client: Process,
    pub history: History,
    /// The configuration that the operator has last written.
    pub config: Vec<String>,
}

impl Deref for Scene {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

impl DerefMut for Scene {
    fn deref_mut(&mut self) -> &mut Cluster {
        &mut self.cluster
    }
}

/// Plays a story with a cluster whose founders have met. A failure prints the log.
pub fn play(options: ClusterOptions, story: impl AsyncFnOnce(&mut Scene)) {
    let playing = async {
        let mut cluster = Cluster::start(options, Rng::with_seed(1));
        let (client, config) = (cluster.outsider(), cluster.founding.clone());
        let mut scene = Scene { cluster, client, history: History::default(), config };
        sleep(millis(500)).await;
        within(600_000, story(&mut scene)).await;
    };
    let (end, log) = log::record(AssertUnwindSafe(playing).catch_unwind());
    let why = end.as_ref().err().and_then(|it| it.downcast_ref::<String>());
    assert!(end.is_ok() && log.panic.is_none(), "{}\n{why:?}", log.lines.join("\n"));
}

pub const fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// Returns the result of a future that must end within so many milliseconds.
#[track_caller]
pub fn within<T>(limit: u64, future: impl Future<Output = T>) -> impl Future<Output = T> {
    let caller = std::panic::Location::caller();
    timeout(millis(limit), future)
        .map(move |it| it.unwrap_or_else(|_| panic!("{caller} takes more than {limit} ms")))
}

impl Scene {
    pub fn put(&self, host: Host, key: &str, value: &str) -> RemoteHandle<()> {
        let put = Operation::put(key, value);
        self.client.run(self.history.clone().call(host, |_| put).map(drop))
    }

    pub fn get(&self, host: Host, key: &str) -> RemoteHandle<Option<String>> {
        let get = Operation::get(key);
        let outcome = self.history.clone().call(host, |_| get);
        self.client.run(async { String::from_utf8(outcome.await?.value()?.to_vec()).ok() })
    }

    /// Writes a key again and again, until the result is dropped.
    pub fn keep_writing(&self, host: Host, key: &'static str) -> RemoteHandle<()> {
        let history = self.history.clone();
        self.client.run(async move {
            loop {
                history.clone().call(host, |value| Operation::put(key, value)).await;
            }
        })
    }

    /// Starts one watch. Returns its copy of the keys, and why it ends.
    pub fn watch(&self, host: Host) -> (WatchedCopy, RemoteHandle<String>) {
        let copy = WatchedCopy::default();
        (copy.clone(), self.client.run(async move { copy.follow(host).await.to_string() }))
    }

    /// Returns why a replica is not ready, or an empty text.
    pub async fn trouble(&self, host: Host) -> String {
        self.client.run(trouble(host, self.machines[&host].id)).await.unwrap_or_default()
    }

    /// Returns an HTTP page of a replica, with its head.
    pub async fn page(&self, host: Host, path: &str) -> String {
        let mut socket = self.network.clone().dial(OUTSIDE, format!("h{host}:80")).await.unwrap();
        socket.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.unwrap();
        let mut page = String::new();
        socket.read_to_string(&mut page).await.unwrap();
        page
    }

    pub async fn metric(&self, host: Host, name: &str) -> f64 {
        let page = self.page(host, "/metrics").await;
        let value = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("{name} is not in {page}")).parse().unwrap()
    }

    /// Completes when a replica has processed the next message of a kind.
    pub fn next(&self, kind: MessageKind) -> impl Future<Output = ()> + use<> {
        within(5000, self.delivery(move |it| it.message.kind() == kind).map(drop))
    }

    pub fn process(&self, host: Host) -> &Process {
        self.machines[&host].process().expect("the replica runs")
    }

    pub fn cut(&self, one: Host, other: Host) {
        self.set_cut(one, other, true);
        self.set_cut(other, one, true);
    }

    /// Starts a replica with `--join` on a new host, and writes it into the configuration.
    pub fn add_joiner(&mut self, id: u8) -> Host {
        let host = self.new_host();
        self.config[usize::from(id)] = address(host);
        let machine = Machine::new(ReplicaId(id), Origin::Joiner, &self.config, Image::default());
        self.install(host, machine);
        host
    }

    /// Kills replicas, and starts their folders on new hosts.
    pub async fn relocate<const N: usize>(&mut self, hosts: [Host; N]) -> [Host; N] {
        let new = hosts.map(|_| self.new_host());
        for (old, new) in hosts.into_iter().zip(new) {
            self.kill(old).await;
            self.config[self.cluster.machines[&old].id.index()] = address(new);
        }
        for (old, new) in hosts.into_iter().zip(new) {
            let old = self.machines.remove(&old).unwrap();
            let machine = Machine::new(old.id, old.origin, &self.config, old.image());
            self.install(new, machine);
        }
        new
    }

    pub fn replace(&mut self, id: u8) -> Order {
        Order::replace(&mut self.cluster, ReplicaId(id), &self.config)
    }

    pub fn apply(&mut self) -> Order {
        Order::apply(&mut self.cluster, &self.config)
    }

    /// Checks that a command succeeds with the configured members. Returns their epoch.
    pub async fn succeed(&self, mut order: Order) -> u64 {
        let (epoch, members) = order.exit().await.unwrap();
        assert!(members.iter().map(|it| &it.endpoint).eq(&self.config), "{members:?}");
        epoch
    }

    /// Replaces a member with a replica on a new host, and stops the old one.
    pub async fn migrate(&mut self, id: u8) -> Host {
        let host = self.add_joiner(id);
        let order = self.replace(id);
        self.succeed(order).await;
        self.kill(id.into()).await;
        host
    }
}
