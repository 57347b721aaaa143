//! Reserves a loopback port for a server that starts later, perhaps in another process.
//!
//! The reservation cannot keep the TCP port bound: only Linux would let the server bind it too. Instead, the port
//! lies below the ephemeral range, so the system assigns it to no other socket. A UDP socket with the same number
//! is the lock that keeps other reservations away, and it ends with its process.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr, TcpStream, UdpSocket};
use std::ops::Range;
use std::time::Duration;

/// By default, ephemeral ports begin at 32768 on Linux, and at 49152 on macOS.
const PORTS: Range<u16> = 12_000..22_000;

/// The system itself accepts a local connection to a server, at once. A closed port may refuse it or stay silent, as
/// under WSL with mirrored networking.
const PROBE_TIMEOUT: Duration = Duration::from_millis(25);

/// The number of random ports that one reservation tries.
const ATTEMPTS: usize = 50;

/// A free TCP port of the loopback interface. No other reservation gets it while this value exists.
#[derive(Debug)]
pub struct ReservedPort {
    address: SocketAddr,
    _lock: UdpSocket,
}

impl ReservedPort {
    /// Reserves a random port, so that a client of an earlier server is unlikely to reach the next one.
    pub fn new() -> io::Result<Self> {
        let Range { start, end } = PORTS;
        for _ in 0..ATTEMPTS {
            let mut random = [0; 2];
            getrandom::fill(&mut random)?;
            if let Some(reserved) = Self::at(start + u16::from_le_bytes(random) % (end - start))? {
                return Ok(reserved);
            }
        }
        let reason = format!("found no free port between {start} and {end}");
        Err(io::Error::new(ErrorKind::AddrInUse, reason))
    }

    /// Returns the address at which a server can listen.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Reserves this port, unless it is reserved or has a server.
    fn at(port: u16) -> io::Result<Option<Self>> {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let lock = match UdpSocket::bind(address) {
            Err(error) if error.kind() == ErrorKind::AddrInUse => return Ok(None),
            lock => lock?,
        };
        // A trial bind could outlive this call, in a child process that another thread is starting.
        let Err(error) = TcpStream::connect_timeout(&address, PROBE_TIMEOUT) else {
            return Ok(None);
        };
        match error.kind() {
            ErrorKind::ConnectionRefused | ErrorKind::TimedOut => {
                Ok(Some(Self { address, _lock: lock }))
            }
            _ => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use tokio::net::TcpSocket;

    use super::*;

    /// Without `SO_REUSEADDR`, Linux refuses a second bind as macOS does.
    #[test]
    fn a_server_needs_no_socket_option() {
        let is_bindable = || {
            let reserved = ReservedPort::new().unwrap();
            TcpSocket::new_v4().unwrap().bind(reserved.address()).is_ok()
        };
        // A connection of an earlier test may still be in TIME_WAIT at some port.
        assert!(std::iter::repeat_with(is_bindable).take(10).any(|is_bound| is_bound));
    }

    #[test]
    fn a_port_with_a_reservation_or_a_server_is_skipped() {
        let reserved = ReservedPort::new().unwrap();
        let address = reserved.address();
        assert!(ReservedPort::at(address.port()).unwrap().is_none());
        let _server = TcpListener::bind(address).unwrap();
        drop(reserved);
        assert!(ReservedPort::at(address.port()).unwrap().is_none());
    }
}
