//! Loopback ports that serve only the user of this process, and root.
//!
//! The other end of a loopback connection is a socket of the same kernel. Linux tells who owns it, so a client needs
//! no credentials.

use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};

use rustix::process::geteuid;
use tracing::{debug, warn};

use crate::net::service::bounds::accept::{GoawayCode, Rejections};
use crate::net::service::throttle::Throttle;
use crate::world::{Listener, Socket};

#[cfg_attr(target_os = "linux", path = "own_user/linux.rs")]
#[cfg_attr(not(target_os = "linux"), path = "own_user/elsewhere.rs")]
mod system;

/// Finds out who has connected to an address of the loopback interface.
#[derive(Debug)]
pub(crate) struct Callers {
    sockets: system::SocketTable,
    address: SocketAddr,
}

impl Callers {
    /// Fails if the system does not tell the owners of sockets. This process must listen at the address.
    pub(crate) fn of(address: SocketAddr) -> io::Result<Self> {
        let sockets = system::SocketTable::open()?;
        sockets.check_listener(address)?;
        Ok(Self { sockets, address })
    }
}

/// A listener that closes the connections of other users, and tells them why.
pub(crate) struct OwnUserListener {
    listener: Box<dyn Listener>,
    callers: Callers,
    rejections: Rejections,
    log: Throttle,
}

impl OwnUserListener {
    pub(crate) fn new(listener: Box<dyn Listener>, callers: Callers) -> Self {
        Self { listener, callers, rejections: Rejections::explained(), log: Throttle::default() }
    }
}

impl Listener for OwnUserListener {
    fn poll_accept(&mut self, context: &mut Context) -> Poll<io::Result<Box<dyn Socket>>> {
        let Callers { sockets, address } = &self.callers;
        loop {
            let stream = ready!(self.listener.poll_accept(context))?;
            let owner = stream.peer_address().map(|from| sockets.owner(from, *address));
            match owner.transpose()?.flatten() {
                Some(user) if user == geteuid().as_raw() || user == ROOT => {
                    return Poll::Ready(Ok(stream));
                }
                Some(user) => {
                    self.log.log(|more| {
                        warn!("rejected a connection of user {user} to {address}{more}");
                    });
                    self.rejections.close(
                        stream,
                        GoawayCode::InadequateSecurity,
                        REASON.to_owned(),
                    );
                }
                // Its requests may still wait to be read, and nothing tells who has sent them.
                None => debug!("closed a connection to {address} whose client has left"),
            }
        }
    }
}

const ROOT: u32 = 0;

const REASON: &str =
    "the replica serves only its own user and root; for others, start it with TLS or --insecure";

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn a_socket_has_an_owner_only_while_it_is_open() {
        for (listened, dialled) in
            [("127.0.0.1", "127.0.0.1"), ("127.0.0.1", "::ffff:127.0.0.1"), ("::1", "::1")]
        {
            // Some hosts have no IPv6.
            if dialled.contains(':') && TcpListener::bind("[::1]:0").is_err() {
                continue;
            }
            let listener = TcpListener::bind((listened, 0)).unwrap();
            let Callers { sockets, address } = Callers::of(listener.local_addr().unwrap()).unwrap();
            let client = TcpStream::connect((dialled, address.port())).unwrap();
            let (_accepted, from) = listener.accept().unwrap();
            assert_eq!(
                sockets.owner(from, address).unwrap(),
                Some(geteuid().as_raw()),
                "{dialled}"
            );
            drop(client);
            // A process that another test starts may have the socket for a moment.
            epaxos_testkit::waiting::wait_for("no owner", || {
                sockets.owner(from, address).unwrap().is_none().then_some(())
            });
            assert_eq!(
                sockets.owner(address, (from.ip(), 1).into()).unwrap(),
                None,
                "a listener calls nobody"
            );
        }
    }
}
