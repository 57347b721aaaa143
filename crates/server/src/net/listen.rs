//! The addresses at which a process accepts connections. They can differ from the endpoints in the
//! configuration, which other hosts dial.

use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, ToSocketAddrs};
use std::str::FromStr;
use std::time::Duration;

use futures::future::join_all;
use socket2::SockRef;
use tokio::net::lookup_host;
use tokio::time::timeout;

use crate::net::peers::liveness::{Distance, WatchedListener};
use crate::net::service::own_process::{PrivateAddress, PrivateListener};
use crate::net::service::own_user::{Callers, OwnUserListener};
use crate::world::{self, Listener};

/// A port that this process has taken, and does not serve yet.
pub(crate) enum Port {
    System(TcpListener),
    /// One that serves only this process.
    Private(PrivateAddress, TcpListener),
    /// One that serves only this user and root.
    OwnUser(Callers, TcpListener),
    /// One of another [`World`](world::World).
    Other(Box<dyn Listener>),
}

impl Port {
    /// Takes the port of an endpoint, given as `host:port`.
    pub(crate) fn at(endpoint: &str) -> io::Result<Self> {
        match world::current() {
            Some(world) => world.listen(endpoint).map(Self::Other),
            None => bind(endpoint).map(Self::System),
        }
    }

    /// Lets a port of the loopback interface serve only this process.
    pub(crate) fn into_private(self) -> io::Result<Self> {
        let Self::System(listener) = self else { return Ok(self) };
        Ok(Self::Private(PrivateAddress::new(listener.local_addr()?), listener))
    }

    /// Lets a port of the loopback interface serve at most this user and root.
    pub(crate) fn without_other_users(self) -> io::Result<Self> {
        let Self::System(listener) = self else { return Ok(self) };
        Ok(Self::OwnUser(Callers::of(listener.local_addr()?)?, listener))
    }

    /// Returns its address in the operating system.
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        match self {
            Self::System(listener) | Self::Private(_, listener) | Self::OwnUser(_, listener) => {
                listener.local_addr()
            }
            Self::Other(_) => Ok((Ipv4Addr::UNSPECIFIED, 0).into()),
        }
    }

    /// Begins to accept connections from this distance. Call this on a runtime.
    pub(crate) fn open(self, distance: Distance) -> io::Result<Box<dyn Listener>> {
        let register = |listener: TcpListener| {
            listener.set_nonblocking(true)?;
            tokio::net::TcpListener::from_std(listener)
        };
        Ok(match (self, distance) {
            (Self::Other(listener), _) => listener,
            (Self::Private(address, listener), _) => {
                Box::new(PrivateListener { address, listener: register(listener)? })
            }
            (Self::OwnUser(callers, listener), _) => {
                Box::new(OwnUserListener::new(Self::System(listener).open(distance)?, callers))
            }
            (Self::System(listener), Distance::SameProcess) => register(listener)?.into(),
            (Self::System(listener), Distance::Network) => {
                Box::new(WatchedListener(register(listener)?))
            }
        })
    }
}

/// Listens at the first of these addresses that is free.
fn bind(addresses: impl ToSocketAddrs) -> io::Result<TcpListener> {
    let listener = TcpListener::bind(addresses)?;
    // The standard library asks for 128. A client beyond the backlog waits a second for its next attempt.
    SockRef::from(&listener).listen(BACKLOG)?;
    Ok(listener)
}

/// How many connections may wait to be accepted: twice the limit of a replica. The system may permit fewer.
const BACKLOG: i32 = 4096;

/// An address to listen at: a port of all interfaces, or of one host name or IP address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListenAddress {
    /// `None` stands for all interfaces.
    host: Option<String>,
    port: u16,
}

impl ListenAddress {
    /// Listens at the address. Call this again if the host name does not resolve yet.
    fn bind(&self) -> io::Result<TcpListener> {
        if let Some(host) = &self.host {
            return bind((host.trim_matches(['[', ']']), self.port));
        }
        // An IPv6 socket accepts IPv4 connections too. Some hosts have no IPv6.
        let v6 = SocketAddr::from((Ipv6Addr::UNSPECIFIED, self.port));
        let v4 = SocketAddr::from((Ipv4Addr::UNSPECIFIED, self.port));
        bind([v6, v4].as_slice())
    }

    /// Lets a port alone stand for that port at `address`, unless this stands for all interfaces too.
    pub(crate) fn or_at(&self, address: IpAddr) -> Self {
        let host = match address.to_canonical() {
            address if address.is_unspecified() => None,
            // Most tools take `localhost` for this one.
            address if address.is_loopback() => Some(Ipv4Addr::LOCALHOST.to_string()),
            IpAddr::V4(address) => Some(address.to_string()),
            IpAddr::V6(address) => Some(format!("[{address}]")),
        };
        Self { host: self.host.clone().or(host), port: self.port }
    }

    /// Like [`bind`](Self::bind), in the world of this task.
    pub(crate) fn take(&self) -> io::Result<Port> {
        match world::current() {
            Some(_) => Port::at(&self.to_string()),
            None => self.bind().map(Port::System),
        }
    }
}

impl FromStr for ListenAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) => (Some(host), port),
            None => (None, text),
        };
        let is_bare_v6 = |host: &str| host.contains(':') && !host.starts_with('[');
        match port.parse() {
            Ok(port) if !host.is_some_and(|host| host.is_empty() || is_bare_v6(host)) => {
                Ok(Self { host: host.map(str::to_owned), port })
            }
            _ => Err("expected a port, such as 9000, or an address, such as 10.0.0.7:9000 or \
                      [::1]:9000"
                .to_owned()),
        }
    }
}

impl fmt::Display for ListenAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.host {
            Some(host) => write!(f, "{host}:{}", self.port),
            None => write!(f, "port {} of all interfaces", self.port),
        }
    }
}

/// Waits until the host name of `endpoint`, a `host:port`, resolves. Calls `on_delay` with the
/// cause if it does not resolve at once: name servers learn the names of new hosts late.
pub async fn wait_for_name(endpoint: &str, on_delay: impl FnOnce(&io::Error)) {
    let mut on_delay = Some(on_delay);
    while let Err(error) = lookup_host(endpoint).await {
        if let Some(on_delay) = on_delay.take() {
            on_delay(&error);
        }
        tokio::time::sleep(LOOKUP_INTERVAL).await;
    }
}

/// Whether the host of an endpoint is a name, and not one that stands for the loopback interface everywhere.
pub(crate) fn has_network_name(endpoint: &str) -> bool {
    let (host, _) = endpoint.rsplit_once(':').unwrap_or_default();
    let last_label = host.trim_end_matches('.').rsplit('.').next().unwrap_or_default();
    endpoint.parse::<SocketAddr>().is_err() && !last_label.eq_ignore_ascii_case("localhost")
}

/// Returns the first of these endpoints that does not resolve to the loopback interface, or not in time.
pub async fn find_remote(endpoints: &[String]) -> Option<&String> {
    let is_local = async |endpoint: &String| {
        let Ok(Ok(mut addresses)) = timeout(LOOKUP_INTERVAL, lookup_host(endpoint)).await else {
            return false;
        };
        addresses.any(|address| address.ip().is_loopback())
    };
    let are_local = join_all(endpoints.iter().map(is_local)).await;
    endpoints.iter().zip(are_local).find_map(|(endpoint, is_local)| (!is_local).then_some(endpoint))
}

/// The time between two attempts to resolve a name.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs /proc")]
    async fn a_connection_from_before_the_opening_is_probed() {
        let port = Port::at("127.0.0.1:0").unwrap();
        let client = std::net::TcpStream::connect(port.address().unwrap()).unwrap();
        let _accepted = port.open(Distance::Network).unwrap().accept().await.unwrap();
        let [local, remote] =
            [client.peer_addr(), client.local_addr()].map(|it| it.unwrap().port());
        let ends = format!(":{local:04X} 0100007F:{remote:04X} ");
        // The table can skip a line while other tests open connections.
        let timer = (0..100).find_map(|_| {
            let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
            Some(table.split_once(&ends)?.1.split(' ').nth(2)?.to_owned())
        });
        assert!(timer.as_ref().is_some_and(|it| it.starts_with("02:")), "no keep-alive: {timer:?}");
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "other systems limit the backlog to 128")]
    fn hundreds_of_connections_can_wait_to_be_accepted() {
        let port = Port::at("127.0.0.1:0").unwrap();
        for _ in 0..600 {
            std::net::TcpStream::connect_timeout(&port.address().unwrap(), Duration::from_secs(5))
                .unwrap();
        }
    }

    #[test]
    fn a_port_alone_follows_another_listener() {
        for (text, other, shown) in [
            ("9090", "::1", "127.0.0.1:9090"),
            ("9090", "10.0.0.7", "10.0.0.7:9090"),
            ("9090", "fd00::7", "[fd00::7]:9090"),
            ("9090", "::", "port 9090 of all interfaces"),
            ("0.0.0.0:9090", "127.0.0.1", "0.0.0.0:9090"),
        ] {
            let address: ListenAddress = text.parse().unwrap();
            assert_eq!(address.or_at(other.parse().unwrap()).to_string(), shown);
        }
    }

    #[test]
    fn an_address_is_a_port_or_a_host_with_a_port() {
        for (text, shown) in [
            ("9000", "port 9000 of all interfaces"),
            ("localhost:9000", "localhost:9000"),
            ("0.0.0.0:0", "0.0.0.0:0"),
            ("[::1]:9000", "[::1]:9000"),
        ] {
            assert_eq!(text.parse::<ListenAddress>().unwrap().to_string(), shown);
        }
        for text in ["", "host", ":9000", "::1:9000", "localhost:", "localhost:70000", "-1"] {
            assert!(text.parse::<ListenAddress>().is_err(), "{text}");
        }
    }

    #[test]
    fn a_port_alone_accepts_connections_to_every_address() {
        let listener = "0".parse::<ListenAddress>().unwrap().bind().unwrap();
        let port = listener.local_addr().unwrap().port();
        std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
        "[::1]:0".parse::<ListenAddress>().unwrap().bind().ok();
        "127.0.0.1:0".parse::<ListenAddress>().unwrap().bind().unwrap();
    }
}
