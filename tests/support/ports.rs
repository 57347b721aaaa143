//! Reserves ports of the loopback interface for tests that must know a port in advance.

use tokio::net::TcpSocket;

/// Reserved ports. A test can listen on them. Until then, connections to them fail. The system
/// assigns them to no other socket that asks for a free port. A port that was only checked to be
/// free could be taken in the meantime.
pub struct Ports(Vec<TcpSocket>);

impl Ports {
    pub fn reserve(count: usize) -> Self {
        let reserve = |_| {
            let socket = TcpSocket::new_v4().expect("a socket");
            // Allows other sockets to listen on this port.
            socket.set_reuseaddr(true).expect("the socket is new");
            socket.bind("127.0.0.1:0".parse().expect("an address")).expect("a free port");
            socket
        };
        Self((0..count).map(reserve).collect())
    }

    pub fn swap(&mut self, one: usize, other: usize) {
        self.0.swap(one, other);
    }

    /// Returns the addresses as `host:port`.
    pub fn endpoints(&self) -> Vec<String> {
        let endpoint = |socket: &TcpSocket| socket.local_addr().expect("it is bound").to_string();
        self.0.iter().map(endpoint).collect()
    }
}
