//! Asks Linux for one TCP socket; see `sock_diag(7)`. The table in `/proc` takes longer with each connection, and may
//! skip a line.

use std::io::{self, Read};
use std::net::SocketAddr;

use netlink_packet_core::{NLM_F_REQUEST, NetlinkMessage, NetlinkPayload};
use netlink_packet_sock_diag::SockDiagMessage;
use netlink_packet_sock_diag::constants::{AF_INET, AF_INET6, IPPROTO_TCP, TCP_LISTEN};
use netlink_packet_sock_diag::inet::{
    ExtensionFlags, InetRequest, InetResponseHeader, SocketId, StateFlags,
};
use socket2::{Socket, Type};

#[derive(Debug)]
pub(super) struct SocketTable(Socket);

impl SocketTable {
    pub(super) fn open() -> io::Result<Self> {
        // The kernel has answered when a request returns, so no read needs to wait.
        Socket::new(AF_NETLINK.into(), Type::DGRAM.nonblocking(), Some(NETLINK_SOCK_DIAG.into()))
            .map(Self)
    }

    /// Fails unless the kernel shows the listener at this address. It may lack the module for that.
    pub(super) fn check_listener(&self, address: SocketAddr) -> io::Result<()> {
        let found = self.find(address, SocketAddr::new(address.ip(), 0))?;
        found.map(drop).ok_or(io::ErrorKind::Unsupported.into())
    }

    /// Returns the user who has a connection open between two addresses of this host.
    pub(super) fn owner(&self, from: SocketAddr, to: SocketAddr) -> io::Result<Option<u32>> {
        // Without the connection, the kernel answers with a listener at that port. A closed socket has no inode, and
        // may seem to be root's.
        let is_open = |socket: &InetResponseHeader| socket.state != TCP_LISTEN && socket.inode != 0;
        Ok(self.find(from, to)?.filter(is_open).map(|socket| socket.uid))
    }

    fn find(&self, from: SocketAddr, to: SocketAddr) -> io::Result<Option<InetResponseHeader>> {
        let mut request = NetlinkMessage::from(SockDiagMessage::InetRequest(InetRequest {
            family: if from.is_ipv4() { AF_INET } else { AF_INET6 },
            protocol: IPPROTO_TCP,
            extensions: ExtensionFlags::empty(),
            states: StateFlags::all(),
            socket_id: SocketId {
                source_address: from.ip(),
                source_port: from.port(),
                destination_address: to.ip(),
                destination_port: to.port(),
                interface_id: 0,
                cookie: ANY_COOKIE,
            },
        }));
        request.header.flags = NLM_F_REQUEST;
        request.finalize();
        let mut buffer = [0; 4096];
        let bytes = &mut buffer[..request.buffer_len()];
        request.serialize(bytes);
        self.0.send(bytes)?;
        let len = (&self.0).read(&mut buffer)?;
        let answer = NetlinkMessage::deserialize(&buffer[..len]).map_err(io::Error::other)?;
        match answer.payload {
            NetlinkPayload::InnerMessage(SockDiagMessage::InetResponse(socket)) => {
                Ok(Some(socket.header))
            }
            NetlinkPayload::Error(error) if error.to_io().kind() != io::ErrorKind::NotFound => {
                Err(error.to_io())
            }
            _ => Ok(None),
        }
    }
}

const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const ANY_COOKIE: [u8; 8] = [0xff; 8];
