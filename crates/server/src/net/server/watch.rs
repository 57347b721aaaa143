//! `Kv.Watch`: a stream of the updates that the event loop offers.

use std::sync::Arc;

use futures::StreamExt;
use futures::stream::BoxStream;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Notify, mpsc, oneshot};
use tonic::Status;

use crate::net::bounds::calls::AdmittedCall;
use crate::net::wire;
use epaxos_protocol::command::Key;
use epaxos_protocol::node::WatchUpdate;

/// The responses of a watch.
pub type WatchResponses = BoxStream<'static, Result<wire::WatchResponse, Status>>;

/// An update, or why the watch has ended.
type Offered = Result<WatchUpdate, Arc<str>>;

/// A client that wants to watch a prefix.
#[derive(Debug)]
pub struct PendingWatch {
    pub(super) prefix: Key,
    pub(super) answer: oneshot::Sender<Result<WatchReceiver, Status>>,
}

impl PendingWatch {
    /// Returns the prefix.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Opens the stream. It notifies `wake` when it has room again, or has ended.
    pub fn accept(self, wake: Arc<Notify>) -> WatchSender {
        let (sender, updates) = mpsc::channel(1);
        // If the client has left, this closes the stream.
        self.answer.send(Ok(WatchReceiver { updates, wake })).ok();
        WatchSender(sender)
    }

    /// Ends the call with an error.
    pub fn refuse(self, status: Status) {
        self.answer.send(Err(status)).ok();
    }
}

/// The event loop's end of a watch.
#[derive(Debug)]
pub struct WatchSender(mpsc::Sender<Offered>);

impl WatchSender {
    /// Sends the result of `next` if the stream has room. Returns whether the watch continues.
    pub fn offer(&self, next: impl FnOnce() -> Option<Offered>) -> bool {
        match self.0.try_reserve() {
            Ok(room) => next().is_none_or(|offered| {
                let continues = offered.is_ok();
                room.send(offered);
                continues
            }),
            Err(TrySendError::Full(())) => true,
            Err(TrySendError::Closed(())) => false,
        }
    }
}

#[derive(Debug)]
pub(super) struct WatchReceiver {
    updates: mpsc::Receiver<Offered>,
    wake: Arc<Notify>,
}

impl Drop for WatchReceiver {
    fn drop(&mut self) {
        self.updates.close();
        self.wake.notify_one();
    }
}

impl WatchReceiver {
    /// Returns the responses. They end with `stopped` if the event loop does.
    pub(super) fn into_responses(self, call: AdmittedCall, stopped: Status) -> WatchResponses {
        let state = (self, call, stopped);
        let responses = futures::stream::try_unfold(state, |(mut receiver, call, stopped)| async {
            // The transport asks for the next response after it has passed on the previous one.
            call.release_answer();
            let offered = receiver.updates.recv().await.ok_or_else(|| stopped.clone())?;
            receiver.wake.notify_one();
            let update = offered.map_err(|why| Status::unavailable(&*why))?;
            call.answer(update.size()).await;
            Ok(Some((update.into(), (receiver, call, stopped))))
        });
        responses.boxed()
    }
}
