//! Passes the updates of a node's watches to their streams.

use std::sync::Arc;

use tokio::sync::Notify;
use tonic::Status;

use crate::net::server::{PendingWatch, WatchSender};
use crate::replica::driver::Driver;
use epaxos_protocol::node::{WatchId, WatchRefusal};

/// The streams of the watches.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    streams: Vec<(WatchId, WatchSender)>,
    /// Fires when a stream has room or has ended, and when another page may be due.
    wake: Arc<Notify>,
}

impl Watchers {
    pub fn is_empty(&self) -> bool {
        self.streams.is_empty()
    }

    /// Waits until a watch may have work.
    pub async fn woken(&self) {
        self.wake.notified().await;
    }
}

impl Driver {
    pub(super) fn add_watcher(&mut self, pending: PendingWatch) {
        match self.node.watch(pending.prefix()) {
            Ok(id) => self.watchers.streams.push((id, pending.accept(self.watchers.wake.clone()))),
            Err(WatchRefusal::Unavailable(why)) => pending.refuse(Status::unavailable(&*why)),
            Err(why) => pending.refuse(Status::resource_exhausted(why.to_string())),
        }
    }

    /// Reads at most one page, and sends one update to each stream that has room.
    pub(super) fn serve_watchers(&mut self) {
        let Self { node, watchers: Watchers { streams, wake }, clock, .. } = self;
        if node.read_watched_page(clock.now()) {
            wake.notify_one();
        }
        streams.retain(|(id, stream)| {
            let continues = stream.offer(|| node.next_update(*id).transpose());
            if !continues {
                node.unwatch(*id);
            }
            continues
        });
    }
}
