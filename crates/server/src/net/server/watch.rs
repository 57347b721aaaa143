//! `Kv.Watch`: a stream of the updates that the event loop offers.
//!
//! A watch takes nothing from the budgets, since its client may never read. It buffers one update of up to about 2 MiB,
//! and a replica has few watches.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::time::timeout;
use tonic::Status;

use crate::net::service::watch_heartbeat;
use crate::net::wire;
use epaxos_protocol::node::WatchUpdate;
use epaxos_protocol::terms::command::Key;

/// The responses of a watch.
pub(crate) type WatchResponses = BoxStream<'static, Result<wire::WatchResponse, Status>>;

/// An update, or why the watch has ended.
type Offered = Result<WatchUpdate, Arc<str>>;

/// A client that wants to watch a prefix.
#[derive(Debug)]
pub(crate) struct PendingWatch {
    pub(super) prefix: Key,
    pub(super) answer: oneshot::Sender<Result<WatchReceiver, Status>>,
}

impl PendingWatch {
    /// Returns the prefix.
    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Opens the stream. It notifies `wake` when it has room again, or has ended.
    pub(crate) fn accept(self, wake: Arc<Notify>) -> WatchSender {
        let (sender, updates) = mpsc::channel(1);
        let is_silent = Arc::<AtomicBool>::default();
        // If the client has left, this closes the stream.
        self.answer.send(Ok(WatchReceiver { updates, wake, is_silent: is_silent.clone() })).ok();
        WatchSender { sender, is_silent }
    }

    /// Ends the call with an error.
    pub(crate) fn refuse(self, status: Status) {
        self.answer.send(Err(status)).ok();
    }
}

/// The event loop's end of a watch.
#[derive(Debug)]
pub(crate) struct WatchSender {
    sender: mpsc::Sender<Offered>,
    is_silent: Arc<AtomicBool>,
}

impl WatchSender {
    /// Sends the result of `next` if the stream has room. Returns whether the watch continues.
    pub(crate) fn offer(&self, next: impl FnOnce() -> Option<Offered>) -> bool {
        match self.sender.try_reserve() {
            Ok(room) => next().is_none_or(|offered| {
                let continues = offered.is_ok();
                room.send(offered);
                continues
            }),
            Err(TrySendError::Full(())) => true,
            Err(TrySendError::Closed(())) => false,
        }
    }

    /// Returns whether the client has become due for a heartbeat since the last call.
    pub(crate) fn take_silence(&self) -> bool {
        self.is_silent.swap(false, Ordering::Relaxed)
    }
}

#[derive(Debug)]
pub(super) struct WatchReceiver {
    updates: mpsc::Receiver<Offered>,
    wake: Arc<Notify>,
    is_silent: Arc<AtomicBool>,
}

impl Drop for WatchReceiver {
    fn drop(&mut self) {
        self.updates.close();
        self.wake.notify_one();
    }
}

impl WatchReceiver {
    /// Returns the responses. They end with `stopped` if the event loop does.
    pub(super) fn into_responses(self, has_heartbeats: bool, stopped: Status) -> WatchResponses {
        let responses =
            futures::stream::try_unfold((self, stopped), move |(mut this, stopped)| async move {
                let offered = this.next(has_heartbeats).await.ok_or_else(|| stopped.clone())?;
                this.wake.notify_one();
                let update = offered.map_err(|why| Status::unavailable(&*why))?;
                Ok(Some((update.into(), (this, stopped))))
            });
        responses.boxed()
    }

    /// Waits for an update. A heartbeat comes from the event loop too, so it shows that the loop runs.
    async fn next(&mut self, has_heartbeats: bool) -> Option<Offered> {
        if !has_heartbeats {
            return self.updates.recv().await;
        }
        loop {
            if let Ok(offered) = timeout(watch_heartbeat::INTERVAL, self.updates.recv()).await {
                return offered;
            }
            self.is_silent.store(true, Ordering::Relaxed);
            self.wake.notify_one();
        }
    }
}
