//! Limits on the memory and time that clients can take from a replica.
//!
//! Any client can ask for more than a replica has: more connections, more calls, larger requests,
//! or more answers than it reads. Each of these has a [limit](Limits) that normal clients do not
//! reach. Above a limit, a request *waits* if HTTP/2 can make the client wait (calls of one
//! connection, bytes). Otherwise the replica *rejects* it with a reason (connections, calls of all
//! connections). [`Usage`] counts rejections and waits for bytes. It cannot count calls that wait,
//! because they wait at the client.
//!
//! A client here is any process that connects to the server, including another replica.
//!
//! * `accept` admits connections, and closes unused ones.
//! * `secure` completes the TLS handshakes of clients, if the server uses TLS.
//! * `calls` admits calls, and charges the bytes of their answers.
//! * `arrival` charges the bytes of their requests, and decides when a call may stop reading.
//! * `budget` limits the charged bytes.
//!
//! Requests of clients and messages of replicas have separate budgets. A request waits for answers
//! of other replicas, so their messages must never wait for requests.

pub(crate) mod accept;
mod admitted;
mod arrival;
pub(crate) mod budget;
pub(crate) mod calls;
mod handshakes;
mod read_ahead;
pub(crate) mod secure;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::net::service::bounds::budget::{Account, Budget};
use crate::net::service::bounds::handshakes::OpenHandshakes;
use crate::net::service::bounds::read_ahead::Turns;
use crate::net::service::throttle::Throttle;
use crate::security::identity::PeerIdentity;
use crate::world;

/// The limits of one replica's server. Limits in bytes count keys and values as they arrive, and a
/// fixed overhead for each message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Open connections. `Bounds::new` lowers this number if the process has a low open-file
    /// limit, because the process reserves some files for itself.
    pub connections: usize,
    /// Open calls of one connection. The client's transport delays further ones.
    pub calls_per_connection: u32,
    /// Open calls of all connections. The server rejects further ones.
    pub calls: usize,
    /// Bytes that the open calls of all connections occupy apart from their messages. The server
    /// rejects further calls, except those of replicas and monitors and the first few of a connection.
    pub call_bytes: usize,
    /// Open `ProposeStream` calls of one connection.
    pub streams_per_connection: usize,
    /// Open `Dispatch` calls of one connection.
    pub dispatches_per_connection: usize,
    /// Open auxiliary calls of all connections. These are calls to the health and reflection
    /// services, which tools use to inspect a server.
    pub auxiliary_calls: usize,
    /// Open sessions of monitors. Each receives all events of the replica.
    pub monitors: usize,
    /// Bytes that one connection may send before the server reads them. They include all bytes that
    /// are not charged to a budget yet, except for one frame of each call that waits for a budget.
    pub window_bytes: u32,
    /// Bytes of metadata of one call.
    pub header_bytes: u32,
    /// Bytes of one connection. The limit applies separately to each state: partly received,
    /// received but not answered, and answered but not read.
    pub bytes_per_connection: usize,
    /// Bytes of partly received messages, of all connections. The same limit applies to the spare
    /// bytes for messages that find no room there and cannot wait.
    pub arriving_bytes: usize,
    /// Bytes of requests without an answer, of all connections.
    pub request_bytes: usize,
    /// Bytes of answers that clients have not read, of all connections.
    pub answer_bytes: usize,
    /// TLS handshakes in progress. A further one ends the oldest.
    pub handshakes: usize,
    /// How long a client may take to begin with HTTP/2, or for its TLS handshake.
    pub handshake: Duration,
    /// How long a connection may stay open without a call.
    pub idle: Duration,
    /// How long a connection may neither continue a partly sent message nor read an answer, while
    /// bytes are scarce.
    pub stall: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            connections: 2048,
            calls_per_connection: 16 << 10,
            calls: 64 << 10,
            call_bytes: 192 << 20,
            streams_per_connection: 256,
            dispatches_per_connection: 4,
            auxiliary_calls: 1024,
            monitors: 16,
            window_bytes: 2 << 20,
            header_bytes: 8 << 10,
            bytes_per_connection: 32 << 20,
            arriving_bytes: 64 << 20,
            request_bytes: 128 << 20,
            answer_bytes: 128 << 20,
            handshakes: 256,
            handshake: Duration::from_secs(10),
            idle: Duration::from_mins(5),
            stall: Duration::from_mins(1),
        }
    }
}

impl Limits {
    /// Lowers the number of connections to what a process with at most `files` open files can
    /// serve. TLS handshakes take at most a quarter of them.
    fn within(self, files: Option<u64>) -> Self {
        let Some(files) = files.and_then(|files| usize::try_from(files).ok()) else { return self };
        let left = files.saturating_sub(OWN_FILES).max(files / 2).max(1);
        let connections = self.connections.min(left);
        let handshakes = self.handshakes.min(connections / 4).max(1);
        Self { connections, handshakes, ..self }
    }

    /// Returns the time between two checks of a connection.
    fn tick(&self) -> Duration {
        let shortest = self.handshake.min(self.idle).min(self.stall);
        (shortest / 4).clamp(Duration::from_millis(10), Duration::from_secs(1))
    }
}

/// How often clients reached the limits, and the highest values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Admitted connections.
    pub connections: u64,
    /// Connections that are open now.
    pub connections_open: u64,
    /// Connections rejected because too many were open.
    pub connections_rejected: u64,
    /// Connections closed because they were unused.
    pub connections_idle: u64,
    /// Connections closed because they held bytes that others needed.
    pub connections_stalled: u64,
    /// Connections rejected because the client had no valid certificate, or because only one side
    /// used TLS.
    pub handshakes_rejected: u64,
    /// Connections closed because their TLS handshake took too long, or because too many others
    /// were in progress.
    pub handshakes_expired: u64,
    /// Failed attempts to accept a connection, usually because the process had no file left.
    pub accept_failures: u64,
    /// Calls rejected because too many were open, or too many large requests arrived at once.
    pub calls_rejected: u64,
    /// Calls rejected because the certificate of the client does not permit them.
    pub calls_forbidden: u64,
    /// How often bytes had to wait for room in a budget.
    pub waits: u64,
    /// Maximum number of open connections.
    pub connections_most: u64,
    /// Maximum number of open calls.
    pub calls_most: u64,
    /// Sum of the maximum number of bytes in each budget.
    pub bytes_most: u64,
}

impl Usage {
    /// Returns the counters with the names under which they are printed.
    pub fn named(&self) -> [(&'static str, u64); 14] {
        [
            ("connections", self.connections),
            ("connections_open", self.connections_open),
            ("connections_rejected", self.connections_rejected),
            ("connections_idle", self.connections_idle),
            ("connections_stalled", self.connections_stalled),
            ("handshakes_rejected", self.handshakes_rejected),
            ("handshakes_expired", self.handshakes_expired),
            ("accept_failures", self.accept_failures),
            ("calls_rejected", self.calls_rejected),
            ("calls_forbidden", self.calls_forbidden),
            ("waits", self.waits),
            ("connections_most", self.connections_most),
            ("calls_most", self.calls_most),
            ("bytes_most", self.bytes_most),
        ]
    }
}

/// A counter with a limit. It records its maximum.
#[derive(Debug, Default)]
struct Gauge {
    now: AtomicUsize,
    most: AtomicUsize,
}

impl Gauge {
    /// Adds one and returns `true`, or returns `false` if the counter has reached `limit`.
    fn try_raise(&self, limit: usize) -> bool {
        self.try_add(1, limit)
    }

    /// Adds `amount` and returns `true`, or returns `false` if the counter would exceed `limit`.
    fn try_add(&self, amount: usize, limit: usize) -> bool {
        let raised = self.now.fetch_update(Ordering::AcqRel, Ordering::Acquire, |now| {
            (now + amount <= limit).then_some(now + amount)
        });
        if let Ok(before) = raised {
            self.most.fetch_max(before + amount, Ordering::Relaxed);
        }
        raised.is_ok()
    }

    fn lower(&self) {
        self.subtract(1);
    }

    fn subtract(&self, amount: usize) {
        self.now.fetch_sub(amount, Ordering::AcqRel);
    }
}

/// The topic of a log line. Each topic has its own rate limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topic {
    /// Connections that the server cannot accept, or rejects.
    Connections,
    /// Connections that the server closes because they are idle, stalled or too slow.
    Closed,
    /// Connections rejected in the TLS handshake.
    Handshakes,
    /// Calls rejected because too many are open.
    Calls,
    /// Calls that the certificate of the client does not permit.
    Access,
    /// Requests and messages rejected because of their content.
    InvalidContent,
}

/// The state that all connections of one server share.
#[derive(Debug)]
pub(crate) struct Bounds {
    limits: Limits,
    /// The origin of all times.
    start: Instant,
    connections: Gauge,
    calls: Gauge,
    call_bytes: Gauge,
    auxiliary_calls: Gauge,
    monitors: Gauge,
    /// Budgets for client requests: partly received, and received.
    clients: [Arc<Budget>; 2],
    /// The same budgets for messages of replicas.
    peers: [Arc<Budget>; 2],
    answers: Arc<Budget>,
    /// The budget for messages that find no room and cannot wait.
    spare: Arc<Budget>,
    waits: Arc<AtomicU64>,
    connections_admitted: AtomicU64,
    connections_rejected: AtomicU64,
    connections_idle: AtomicU64,
    connections_stalled: AtomicU64,
    handshakes: OpenHandshakes,
    handshakes_rejected: AtomicU64,
    handshakes_expired: AtomicU64,
    accept_failures: AtomicU64,
    calls_rejected: AtomicU64,
    calls_forbidden: AtomicU64,
    /// Indexed by [`Topic`].
    throttles: [Throttle; 6],
}

impl Bounds {
    /// Creates the state that enforces these limits for one server. Admits fewer connections if the
    /// process has a low open-file limit.
    pub(crate) fn new(limits: Limits) -> Arc<Self> {
        let limits = limits.within(world::open_files_max());
        let budgets = || [limits.arriving_bytes, limits.request_bytes].map(Budget::new);
        Arc::new(Self {
            start: Instant::now(),
            connections: Gauge::default(),
            calls: Gauge::default(),
            call_bytes: Gauge::default(),
            auxiliary_calls: Gauge::default(),
            monitors: Gauge::default(),
            clients: budgets(),
            peers: budgets(),
            answers: Budget::new(limits.answer_bytes),
            spare: Budget::new(limits.arriving_bytes),
            waits: Arc::default(),
            connections_admitted: AtomicU64::new(0),
            connections_rejected: AtomicU64::new(0),
            connections_idle: AtomicU64::new(0),
            connections_stalled: AtomicU64::new(0),
            handshakes: OpenHandshakes::default(),
            handshakes_rejected: AtomicU64::new(0),
            handshakes_expired: AtomicU64::new(0),
            accept_failures: AtomicU64::new(0),
            calls_rejected: AtomicU64::new(0),
            calls_forbidden: AtomicU64::new(0),
            throttles: Default::default(),
            limits,
        })
    }

    /// Returns the current counters.
    pub(crate) fn usage(&self) -> Usage {
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let most = |gauge: &Gauge| gauge.most.load(Ordering::Relaxed) as u64;
        let budgets = self.clients.iter().chain(&self.peers).chain([&self.answers, &self.spare]);
        Usage {
            connections: count(&self.connections_admitted),
            connections_open: self.connections.now.load(Ordering::Relaxed) as u64,
            connections_rejected: count(&self.connections_rejected),
            connections_idle: count(&self.connections_idle),
            connections_stalled: count(&self.connections_stalled),
            handshakes_rejected: count(&self.handshakes_rejected),
            handshakes_expired: count(&self.handshakes_expired),
            accept_failures: count(&self.accept_failures),
            calls_rejected: count(&self.calls_rejected),
            calls_forbidden: count(&self.calls_forbidden),
            waits: count(&self.waits),
            connections_most: most(&self.connections),
            calls_most: most(&self.calls),
            bytes_most: budgets.map(|budget| budget.most() as u64).sum::<u64>()
                + most(&self.call_bytes),
        }
    }

    /// Returns the limits.
    pub(crate) fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Logs an event that clients can cause at any rate.
    pub(crate) fn log(&self, topic: Topic, log: impl FnOnce(&str)) {
        self.throttles[topic as usize].log(log);
    }

    /// Returns the milliseconds since the start.
    fn now(&self) -> u64 {
        u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Admits a connection, unless too many are open. It counts as open until its slot is dropped.
    pub(crate) fn try_connect(self: &Arc<Self>) -> Option<(ConnectionHandle, ConnectionSlot)> {
        if !self.connections.try_raise(self.limits.connections) {
            return None;
        }
        self.connections_admitted.fetch_add(1, Ordering::Relaxed);
        Some((self.client(), ConnectionSlot(self.clone())))
    }

    /// Returns a handle for a new connection.
    pub(crate) fn client(self: &Arc<Self>) -> ConnectionHandle {
        let account = |total: &Arc<Budget>| {
            Account::new(self.limits.bytes_per_connection, total.clone(), self.waits.clone())
        };
        let traffic = |[arriving, waiting]: &[Arc<Budget>; 2]| Traffic {
            arriving: account(arriving),
            waiting: account(waiting),
        };
        let now = self.now();
        ConnectionHandle(Arc::new(ConnectionState {
            clients: traffic(&self.clients),
            peers: traffic(&self.peers),
            answers: account(&self.answers),
            spare: account(&self.spare),
            claimed: Gauge::default(),
            gate: Mutex::default(),
            unread: Arc::default(),
            calls: AtomicUsize::new(0),
            streams: Gauge::default(),
            dispatches: Gauge::default(),
            speaks_http2: AtomicBool::new(false),
            turns: Arc::default(),
            identity: OnceLock::new(),
            unused_since: AtomicU64::new(now),
            last_sent: AtomicU64::new(now),
            last_read: AtomicU64::new(now),
            received: AtomicU64::new(0),
            bounds: self.clone(),
        }))
    }
}

/// The slot of an open connection. It is separate from the handle, because requests may outlive
/// their connection and must not block a slot.
#[derive(Debug)]
pub(crate) struct ConnectionSlot(Arc<Bounds>);

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        self.0.connections.lower();
    }
}

/// The accounts for one kind of traffic.
#[derive(Debug)]
pub(crate) struct Traffic {
    /// For partly received messages.
    pub arriving: Account,
    /// For received messages, until they are processed.
    pub waiting: Account,
}

/// A handle of one connection, for all code that serves it.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionHandle(Arc<ConnectionState>);

#[derive(Debug)]
struct ConnectionState {
    bounds: Arc<Bounds>,
    clients: Traffic,
    peers: Traffic,
    answers: Account,
    spare: Account,
    /// The bytes of the window that waiting calls may fill.
    claimed: Gauge,
    /// The queue of the calls that have not begun to read.
    gate: Mutex<()>,
    /// Each charged answer holds a clone while it waits for the client.
    unread: Arc<()>,
    calls: AtomicUsize,
    streams: Gauge,
    dispatches: Gauge,
    /// Whether the client has spoken HTTP/2.
    speaks_http2: AtomicBool,
    turns: Arc<Turns>,
    /// The identity in the certificate of the client, if any. Not set without TLS.
    identity: OnceLock<Option<PeerIdentity>>,
    /// When the last call ended, in milliseconds since the start.
    unused_since: AtomicU64,
    /// When the client last sent a part of a charged message. Other traffic does not hide a stall.
    last_sent: AtomicU64,
    /// When it last read a part of a charged answer.
    last_read: AtomicU64,
    /// The bytes that have arrived.
    received: AtomicU64,
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for ConnectionHandle {
    fn execute(&self, call: F) {
        self.0.turns.start(call);
    }
}

/// Why the server closes a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CloseReason {
    Idle,
    Stalled,
}

impl ConnectionHandle {
    /// Runs the task that reads this connection. It reads only a little in each turn, so that the calls
    /// can take their frames in between.
    pub(crate) async fn in_turns(self, task: std::pin::Pin<Box<impl Future<Output = ()>>>) {
        self.0.turns.read(task).await;
    }

    /// Returns the account for client requests.
    pub(crate) fn requests(&self) -> &Account {
        &self.0.clients.waiting
    }

    /// Returns the account for messages of replicas.
    pub(crate) fn messages(&self) -> &Account {
        &self.0.peers.waiting
    }

    /// Returns the account for answers that the client has not read.
    pub(crate) fn answers(&self) -> &Account {
        &self.0.answers
    }

    /// Returns the number of bytes that have arrived.
    pub(crate) fn received_bytes(&self) -> u64 {
        self.0.received.load(Ordering::Relaxed)
    }

    /// Sets one of the times of this connection to the present.
    fn note(&self, time: &AtomicU64) {
        time.store(self.0.bounds.now(), Ordering::Relaxed);
    }

    /// Returns why the server should close the connection, or `None`.
    fn close_reason(&self) -> Option<CloseReason> {
        let ConnectionState { bounds, calls, unused_since, clients, peers, .. } = &*self.0;
        let (limits, now) = (&bounds.limits, bounds.now());
        let since = |time: &AtomicU64| {
            Duration::from_millis(now.saturating_sub(time.load(Ordering::Relaxed)))
        };
        if calls.load(Ordering::Acquire) == 0 {
            let speaks_http2 = self.0.speaks_http2.load(Ordering::Relaxed);
            let limit = if speaks_http2 { limits.idle } else { limits.handshake };
            return (since(unused_since) >= limit).then_some(CloseReason::Idle);
        }
        let stalls = |progress: &AtomicU64, is_due: bool, kept: &[&Account]| {
            let mut kept = kept.iter().filter(|it| is_due && it.taken() > 0).peekable();
            if kept.peek().is_none() {
                self.note(progress);
            }
            since(progress) >= limits.stall && kept.any(|it| it.is_scarce())
        };
        let sending = [&clients.arriving, &peers.arriving, &self.0.spare];
        // A request keeps its bytes until its answer is written.
        let (reading, has_unread) =
            ([&self.0.answers, &clients.waiting], Arc::strong_count(&self.0.unread) > 1);
        // While whole messages wait for the replica, it may have stopped reading the others.
        let is_due = has_unread || !(clients.waiting.is_waiting() || peers.waiting.is_waiting());
        (stalls(&self.0.last_sent, is_due, &sending)
            || stalls(&self.0.last_read, has_unread, &reading))
        .then_some(CloseReason::Stalled)
    }
}

/// Number of files that a process reserves for its own links, its terminal and its output.
const OWN_FILES: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_reserves_files_for_itself() {
        let within = |files| Limits::default().within(files).connections;
        assert_eq!(within(None), 2048);
        assert_eq!(within(Some(1 << 20)), 2048);
        assert_eq!(within(Some(1024)), 960);
        assert_eq!(within(Some(100)), 50);
        assert_eq!(within(Some(0)), 1);
        let handshakes = |files| Limits::default().within(Some(files)).handshakes;
        assert_eq!([1 << 20, 1024, 100, 0].map(handshakes), [256, 240, 12, 1]);
    }

    #[tokio::test]
    async fn a_closed_connection_frees_its_slot_even_with_open_requests() {
        let bounds = Bounds::new(Limits { connections: 2, ..Limits::default() });
        let (client, slot) = bounds.try_connect().unwrap();
        let second = bounds.try_connect();
        assert!(second.is_some() && bounds.try_connect().is_none());
        let request = client.requests().try_take(100);
        drop(slot);
        assert!(request.is_some() && bounds.try_connect().is_some());
        let Usage { connections_most, connections, .. } = bounds.usage();
        assert_eq!((connections_most, connections), (2, 3));
    }
}
