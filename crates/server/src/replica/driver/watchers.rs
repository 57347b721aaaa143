//! Passes the updates of a node's watches to their streams.

use std::sync::Arc;

use tokio::sync::Notify;
use tonic::Status;

use crate::net::server::{PendingWatch, WatchSender};
use crate::net::service::health::Health;
use crate::replica::driver::Driver;
use epaxos_protocol::node::{WatchId, WatchRefusal, WatchUpdate};

/// The streams of the watches.
#[derive(Debug, Default)]
pub(super) struct Watchers {
    streams: Vec<(WatchId, WatchSender)>,
    /// Fires when a stream has room or has ended, and when another page may be due.
    wake: Arc<Notify>,
}

impl Watchers {
    pub(crate) fn is_empty(&self) -> bool {
        self.streams.is_empty()
    }

    /// Waits until a watch may have work.
    pub(crate) async fn woken(&self) {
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

    /// Reads at most one page, and sends one update or heartbeat to each stream that has room.
    pub(super) fn serve_watchers(&mut self) {
        let mut streams = std::mem::take(&mut self.watchers.streams);
        if self.node.read_watched_page(self.clock.now()) {
            self.watchers.wake.notify_one();
        }
        streams.retain(|(id, stream)| {
            let continues = stream.offer(|| {
                let (update, is_silent) = (self.node.next_update(*id), stream.take_silence());
                let is_due = is_silent && self.health() == Health::Ready && self.lag().is_none();
                update.transpose().or(is_due.then_some(Ok(WatchUpdate::Changes(Vec::new()))))
            });
            if !continues {
                self.node.unwatch(*id);
            }
            continues
        });
        self.watchers.streams = streams;
    }
}
