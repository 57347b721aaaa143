//! Loopback ports that serve only this process.
//!
//! Every user of a machine can connect to a loopback port, and no portable call says who has. So a connection of
//! this process binds its own port first, and announces it here. No other socket can have that address meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tracing::debug;

use crate::world::{Listener, Socket};

/// For each private port, the addresses of the own connections that it has not accepted yet.
static EXPECTED: Mutex<BTreeMap<SocketAddr, BTreeSet<SocketAddr>>> = Mutex::new(BTreeMap::new());

fn expected() -> MutexGuard<'static, BTreeMap<SocketAddr, BTreeSet<SocketAddr>>> {
    EXPECTED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Marks the address of a listener as private, until it is dropped.
#[derive(Debug)]
pub(crate) struct PrivateAddress(SocketAddr);

impl PrivateAddress {
    pub(crate) fn new(address: SocketAddr) -> Self {
        expected().insert(address, BTreeSet::new());
        Self(address)
    }
}

impl Drop for PrivateAddress {
    fn drop(&mut self) {
        expected().remove(&self.0);
    }
}

/// A listener that closes the connections of other processes before it reads from them.
pub(crate) struct PrivateListener {
    // Fields drop in order. The mark must be gone before another listener can take the port.
    pub address: PrivateAddress,
    pub listener: TcpListener,
}

impl Listener for PrivateListener {
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
        loop {
            let (stream, from) = ready!(TcpListener::poll_accept(&self.listener, context))?;
            if take_announcement(self.address.0, from) {
                // This fails only if the client has left, which the first read shows.
                stream.set_nodelay(true).ok();
                return Poll::Ready(Ok(Box::new(stream)));
            }
            debug!("closed a connection of another process to {}", self.address.0);
        }
    }
}

/// Removes the announcement of a connection. Returns whether there was one.
fn take_announcement(port: SocketAddr, from: SocketAddr) -> bool {
    expected().get_mut(&port).is_some_and(|callers| callers.remove(&from))
}

/// Returns the address of a private port of this process, if `endpoint` names one.
pub(crate) fn private_address(endpoint: &str) -> Option<SocketAddr> {
    endpoint.parse().ok().filter(|address| expected().contains_key(address))
}

/// The announcement of an attempt to connect. It ends with a failed attempt, whose address is free again.
#[derive(Debug)]
struct Announcement {
    port: SocketAddr,
    from: SocketAddr,
}

impl Drop for Announcement {
    fn drop(&mut self) {
        take_announcement(self.port, self.from);
    }
}

/// Connects to a private port of this process.
pub(crate) async fn connect(port: SocketAddr) -> io::Result<TcpStream> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::new(port.ip(), 0))?;
    let announcement = Announcement { port, from: socket.local_addr()? };
    expected().entry(port).and_modify(|callers| _ = callers.insert(announcement.from));
    let stream = socket.connect(port).await?;
    // The listener has this connection now, and takes the announcement when it accepts it.
    std::mem::forget(announcement);
    stream.set_nodelay(true)?;
    Ok(stream)
}
