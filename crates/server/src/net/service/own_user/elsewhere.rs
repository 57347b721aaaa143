//! Only Linux tells the owner of a TCP socket.

use std::io;
use std::net::SocketAddr;

#[derive(Debug)]
pub(super) enum SocketTable {}

impl SocketTable {
    pub(super) fn open() -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(super) fn check_listener(&self, _: SocketAddr) -> io::Result<()> {
        match *self {}
    }

    pub(super) fn owner(&self, _: SocketAddr, _: SocketAddr) -> io::Result<Option<u32>> {
        match *self {}
    }
}
