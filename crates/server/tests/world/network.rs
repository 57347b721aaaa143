//! Hosts and the connections between them, in memory.
//!
//! A connection behaves like one of TCP with the options of `net/peers/liveness.rs`. It neither loses nor reorders
//! bytes. A cut holds them back, and each end gives up when that has lasted too long.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use epaxos_server::net::peers::liveness::USER_TIMEOUT;
use epaxos_server::world::{Listener, Socket};
use prost::bytes::{Buf, Bytes};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep};

/// The number in the name of a host, such as `h3`.
pub type Host = usize;

/// The host of all clients and commands.
pub const OUTSIDE: Host = 99;

/// Returns the address of the replica on a host.
pub fn address(host: Host) -> String {
    format!("h{host}:7000")
}

pub fn host_of(address: &str) -> Option<Host> {
    address.strip_prefix('h')?.split_once(':')?.0.parse().ok()
}

/// The way of the connections that one host opens to another, for the bytes in both directions.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    pub delay: Duration,
    pub bytes_per_second: u32,
    /// A lower bandwidth for the bytes of one side, first of the one that dials.
    throttles: [Option<u32>; 2],
    pub is_cut: bool,
    /// For each side of a new connection, whether a proxy forwards none of its bytes.
    pub wedges: [bool; 2],
}

impl Default for Route {
    fn default() -> Self {
        Self {
            delay: Duration::from_millis(1),
            bytes_per_second: 1 << 30,
            throttles: [None; 2],
            is_cut: false,
            wedges: [false; 2],
        }
    }
}

/// All hosts. Clones share them.
#[derive(Clone, Default)]
pub struct Network(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    routes: BTreeMap<(Host, Host), Route>,
    /// The hosts without power.
    off: BTreeSet<Host>,
    ports: BTreeMap<String, mpsc::UnboundedSender<Box<dyn Socket>>>,
    connections: Vec<Weak<Mutex<Connection>>>,
    interfaces: BTreeMap<Host, Arc<Mutex<Interface>>>,
}

/// Where the bytes of all other replicas enter a host. Their connections take turns.
#[derive(Debug, Default)]
struct Interface {
    bytes_per_second: Option<u32>,
    busy_until: Option<Instant>,
    received: u64,
}

impl Interface {
    /// Takes bytes that have arrived. Returns when the host can read them.
    fn pass(&mut self, bytes: usize) -> Instant {
        self.received += bytes as u64;
        let now = Instant::now();
        let Some(speed) = self.bytes_per_second else { return now };
        // Timers round up to a millisecond, which must not count as idle time.
        let start = self.busy_until.filter(|end| end.elapsed().as_millis() <= 1).unwrap_or(now);
        *self.busy_until.insert(start + Duration::from_secs(bytes as u64) / speed)
    }
}

impl State {
    fn route(&self, (from, to): (Host, Host)) -> Route {
        let route = self.routes.get(&(from, to)).copied().unwrap_or_default();
        Route {
            is_cut: route.is_cut || self.off.contains(&from) || self.off.contains(&to),
            ..route
        }
    }

    /// Changes each open connection, and then lets it follow its route.
    fn update(&mut self, change: impl Fn(&mut Connection)) {
        self.connections.retain(|it| it.strong_count() > 0);
        for connection in self.connections.iter().filter_map(Weak::upgrade) {
            let connection = &mut *connection.lock().unwrap();
            change(connection);
            connection.follow(self.route(connection.hosts.into()));
        }
    }
}

impl Network {
    pub fn route(&self, from: Host, to: Host) -> Route {
        self.0.lock().unwrap().route((from, to))
    }

    pub fn change(&self, from: Host, to: Host, change: impl FnOnce(&mut Route)) {
        let mut state = self.0.lock().unwrap();
        change(state.routes.entry((from, to)).or_default());
        state.update(|_| {});
    }

    /// Limits the bytes that flow from one host to another on each connection, whichever has opened it.
    pub fn throttle(&self, from: Host, to: Host, bytes_per_second: Option<u32>) {
        self.change(from, to, |route| route.throttles[0] = bytes_per_second);
        self.change(to, from, |route| route.throttles[1] = bytes_per_second);
    }

    pub fn limit_interface(&self, host: Host, bytes_per_second: u32) {
        let interface = self.0.lock().unwrap().interfaces.entry(host).or_default().clone();
        interface.lock().unwrap().bytes_per_second = Some(bytes_per_second);
    }

    /// Returns the bytes that replicas have received from each other.
    pub fn traffic(&self) -> u64 {
        let interfaces = &self.0.lock().unwrap().interfaces;
        interfaces.values().map(|interface| interface.lock().unwrap().received).sum()
    }

    /// Returns the routes that are cut.
    pub fn cuts(&self) -> Vec<(Host, Host)> {
        self.0.lock().unwrap().routes.iter().filter(|it| it.1.is_cut).map(|it| *it.0).collect()
    }

    /// Without power, a host answers nothing, and the bytes that it has just written never arrive.
    pub fn set_power(&self, host: Host, is_on: bool) {
        let mut state = self.0.lock().unwrap();
        _ = if is_on { state.off.remove(&host) } else { state.off.insert(host) };
        state.update(|connection| {
            for side in (0..2).filter(|side| !is_on && connection.hosts[*side] == host) {
                connection.has_failed[side] = true;
            }
        });
    }

    /// Delays the next bytes on the present connections of a host, as lost packets do.
    pub fn stall(&self, host: Host, duration: Duration) {
        self.0.lock().unwrap().update(|connection| {
            if connection.hosts.contains(&host) {
                connection.stalled_until = Instant::now() + duration;
            }
        });
    }

    /// Lets a proxy keep the present connections of a host to other replicas open, and forward nothing more that
    /// these sides write. The one that has dialled is side 0.
    pub fn wedge(&self, host: Host, sides: &[usize]) {
        self.0.lock().unwrap().update(|connection| {
            if connection.hosts.contains(&host) && !connection.hosts.contains(&OUTSIDE) {
                for side in sides {
                    connection.is_wedged[*side] = true;
                }
            }
        });
    }

    /// Returns how many of these connections the side that has dialled still has open.
    pub fn wedged(&self) -> usize {
        let connections = &self.0.lock().unwrap().connections;
        let is_open = |connection: &Arc<Mutex<Connection>>| {
            let Connection { is_wedged, pipes, .. } = &*connection.lock().unwrap();
            is_wedged.contains(&true) && !pipes[1].has_no_reader
        };
        connections.iter().filter_map(Weak::upgrade).filter(is_open).count()
    }

    pub fn listen(&self, host: Host, address: &str) -> io::Result<Box<dyn Listener>> {
        let ports = &mut self.0.lock().unwrap().ports;
        if host_of(address) != Some(host) {
            return Err(ErrorKind::AddrNotAvailable.into());
        }
        if ports.get(address).is_some_and(|port| !port.is_closed()) {
            return Err(ErrorKind::AddrInUse.into());
        }
        let (port, accepted) = mpsc::unbounded_channel();
        ports.insert(address.to_owned(), port);
        Ok(Box::new(Port(accepted)))
    }

    pub async fn dial(self, from: Host, address: String) -> io::Result<Box<dyn Socket>> {
        let to = host_of(&address).ok_or(ErrorKind::NotFound)?;
        sleep(2 * self.route(from, to).delay).await;
        while self.route(from, to).is_cut {
            sleep(Duration::from_secs(1)).await;
        }
        let mut state = self.0.lock().unwrap();
        let connection = Arc::new(Mutex::new(Connection {
            hosts: [from, to],
            route: state.route((from, to)),
            cut_since: None,
            stalled_until: Instant::now(),
            has_failed: [false; 2],
            is_wedged: state.route((from, to)).wedges,
            pipes: Default::default(),
        }));
        let interfaces = [from, to].map(|host| match from {
            OUTSIDE => Arc::default(),
            _ => state.interfaces.entry(host).or_default().clone(),
        });
        let end = |side: usize| -> Box<dyn Socket> {
            let alarm = Box::pin(sleep(Duration::ZERO));
            let interface = interfaces[side].clone();
            Box::new(End { connection: connection.clone(), side, alarm, interface, passed: None })
        };
        let accepted = state.ports.get(&address).and_then(|port| port.send(end(1)).ok());
        accepted.ok_or(ErrorKind::ConnectionRefused)?;
        state.connections.push(Arc::downgrade(&connection));
        Ok(end(0))
    }
}

struct Port(mpsc::UnboundedReceiver<Box<dyn Socket>>);

impl Listener for Port {
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
        self.0.poll_recv(context).map(|socket| socket.ok_or(ErrorKind::NotConnected.into()))
    }
}

/// Each array has the side that has dialled first.
#[derive(Debug)]
struct Connection {
    hosts: [Host; 2],
    route: Route,
    cut_since: Option<Instant>,
    stalled_until: Instant,
    /// Whether a side has forgotten the connection without a word.
    has_failed: [bool; 2],
    /// Whether the bytes of a side never arrive.
    is_wedged: [bool; 2],
    /// The bytes that each side has written.
    pipes: [Pipe; 2],
}

#[derive(Debug, Default)]
struct Pipe {
    /// Each with the time of its arrival. An empty one is the end.
    segments: VecDeque<(Instant, Bytes)>,
    bytes: usize,
    /// When the last byte has left.
    sent: Option<Instant>,
    has_no_reader: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl Connection {
    fn follow(&mut self, route: Route) {
        self.route = route;
        for side in 0..2 {
            self.has_failed[side] |= self.gives_up(side).is_some_and(|it| it <= Instant::now());
        }
        self.cut_since = route.is_cut.then(|| self.cut_since.unwrap_or_else(Instant::now));
        for Pipe { reader, writer, .. } in &mut self.pipes {
            reader.take().into_iter().chain(writer.take()).for_each(Waker::wake);
        }
    }

    fn gives_up(&self, side: usize) -> Option<Instant> {
        Some(self.cut_since? + [USER_TIMEOUT, 6 * USER_TIMEOUT][side])
    }

    fn send(&mut self, side: usize, bytes: &[u8]) {
        let (Route { delay, bytes_per_second, .. }, pipe) = (self.route, &mut self.pipes[side]);
        if pipe.has_no_reader {
            return;
        }
        let speed = self.route.throttles[side].unwrap_or(bytes_per_second);
        let duration = Duration::from_secs(bytes.len() as u64) / speed;
        let sent = pipe.sent.map_or(Instant::now(), |it| it.max(Instant::now())) + duration;
        (pipe.sent, pipe.bytes) = (Some(sent), pipe.bytes + bytes.len());
        pipe.segments.push_back((sent + delay, Bytes::copy_from_slice(bytes)));
        pipe.reader.take().into_iter().for_each(Waker::wake);
    }

    /// Returns when a side can next read, or fails to.
    fn next_event(&self, side: usize) -> Option<(Instant, Option<ErrorKind>)> {
        if self.has_failed[side] {
            return Some((Instant::now(), Some(ErrorKind::TimedOut)));
        }
        if let Some(time) = self.gives_up(side) {
            return Some((time, Some(ErrorKind::TimedOut)));
        }
        if self.has_failed[1 - side] {
            return Some((Instant::now(), Some(ErrorKind::ConnectionReset)));
        }
        let next = self.pipes[1 - side].segments.front().filter(|_| !self.is_wedged[1 - side]);
        Some((next?.0.max(self.stalled_until), None))
    }
}

#[derive(Debug)]
struct End {
    connection: Arc<Mutex<Connection>>,
    side: usize,
    alarm: Pin<Box<Sleep>>,
    interface: Arc<Mutex<Interface>>,
    /// When the next segment has passed the interface.
    passed: Option<Instant>,
}

impl Socket for End {
    fn poll_peek(&mut self, context: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        let mut connection = self.connection.lock().unwrap();
        connection.pipes[1 - self.side].reader = Some(context.waker().clone());
        let Some((time, error)) = connection.next_event(self.side) else { return Poll::Pending };
        if time > Instant::now() {
            self.alarm.as_mut().reset(time);
            ready!(self.alarm.as_mut().poll(context));
        }
        if let Some(error) = error {
            connection.has_failed[self.side] = true;
            return Poll::Ready(Err(error.into()));
        }
        let (_, bytes) = &connection.pipes[1 - self.side].segments[0];
        let pass = || self.interface.lock().unwrap().pass(bytes.len());
        let passed = *self.passed.get_or_insert_with(pass);
        if passed > Instant::now() {
            self.alarm.as_mut().reset(passed);
            ready!(self.alarm.as_mut().poll(context));
        }
        buffer.put_slice(&bytes[..bytes.len().min(buffer.remaining())]);
        Poll::Ready(Ok(()))
    }

    fn peer_address(&self) -> Option<SocketAddr> {
        None
    }
}

impl AsyncRead for End {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context,
        buffer: &mut ReadBuf,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(self.poll_peek(context, buffer))?;
        let count = buffer.filled().len() - before;
        let Self { connection, side, passed, .. } = &mut *self;
        let pipe = &mut connection.lock().unwrap().pipes[1 - *side];
        pipe.bytes -= count;
        pipe.segments[0].1.advance(count);
        if count > 0 && pipe.segments[0].1.is_empty() {
            pipe.segments.pop_front();
            *passed = None;
        }
        pipe.writer.take().into_iter().for_each(Waker::wake);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for End {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut connection = self.connection.lock().unwrap();
        if connection.has_failed[self.side]
            || connection.has_failed[1 - self.side] && !connection.route.is_cut
        {
            return Poll::Ready(Err(ErrorKind::BrokenPipe.into()));
        }
        let is_throttled = connection.route.throttles[self.side].is_some();
        let segment = if is_throttled { THROTTLED_SEGMENT_BYTES } else { SEGMENT_BYTES };
        let pipe = &mut connection.pipes[self.side];
        let count = bytes.len().min(BUFFER_BYTES - pipe.bytes).min(segment);
        if count > 0 {
            connection.send(self.side, &bytes[..count]);
        } else if !bytes.is_empty() {
            pipe.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context) -> Poll<io::Result<()>> {
        self.connection.lock().unwrap().send(self.side, &[]);
        Poll::Ready(Ok(()))
    }
}

impl Drop for End {
    fn drop(&mut self) {
        let mut connection = self.connection.lock().unwrap();
        connection.send(self.side, &[]);
        let unread = &mut connection.pipes[1 - self.side];
        unread.writer.take().into_iter().for_each(Waker::wake);
        *unread = Pipe { has_no_reader: true, ..Pipe::default() };
    }
}

/// The bytes that one side can write before the other one reads.
const BUFFER_BYTES: usize = 2 << 20;

/// The most bytes that arrive together.
const SEGMENT_BYTES: usize = 64 << 10;

/// With larger segments, a slow link would be silent for so long that its peer counts as failed.
const THROTTLED_SEGMENT_BYTES: usize = 4 << 10;
