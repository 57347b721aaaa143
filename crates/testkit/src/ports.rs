//! Reserves ports of the loopback interface for tests that must know a port in advance.

use epaxos_server::net::reserved_port::ReservedPort;

use crate::limits;

/// Reserved ports. A test can listen on them. Until then, connections to them fail. A port that was
/// only checked to be free could be taken in the meantime.
pub struct Ports(Vec<ReservedPort>);

impl Ports {
    pub fn reserve(count: usize) -> Self {
        limits::apply();
        Self((0..count).map(|_| ReservedPort::new().expect("a free port")).collect())
    }

    pub fn swap(&mut self, one: usize, other: usize) {
        self.0.swap(one, other);
    }

    /// Returns the addresses as `host:port`.
    pub fn endpoints(&self) -> Vec<String> {
        self.0.iter().map(|port| port.address().to_string()).collect()
    }
}
