//! Bulk streams: streams between replicas that are fit for a backlog of large messages.
//!
//! They have a [larger dictionary](crate::net::formats::convert::stream_dictionary), and their receiver sends heartbeats
//! while bytes arrive. A probe may wait behind these bytes for seconds, so the sender would otherwise take a busy
//! peer for a dead one. Rarer heartbeats tell it that even a very slow stream has not stalled.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use futures::{Stream, stream};

use crate::net::peers::reachability::PROBE_INTERVAL;
use crate::net::service::bounds::ConnectionHandle;
use crate::net::service::flag::Flag;

/// Metadata key with which the sender asks for a bulk stream, and the receiver agrees.
pub(crate) const FLAG: Flag = Flag("epaxos-bulk");

/// Metadata key with which the receiver promises heartbeats, unless it waits for bytes and none arrive.
pub(crate) const PROGRESS_FLAG: Flag = Flag("epaxos-progress");

/// The heartbeats after a frame. On a slow link, the next frame may take as long.
const HEARTBEATS_PER_FRAME: u32 = 12;

/// A smaller frame is no sign of a backlog.
const FRAME_BYTES_MIN: usize = 1 << 10;

/// What the reader of a stream tells its heartbeats. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Heartbeats(Arc<ReaderState>);

#[derive(Debug, Default)]
struct ReaderState {
    /// The number of heartbeats that the last frame has yet to cause.
    due: AtomicU32,
    /// Whether the reader waits for the next frame, and not for its replica.
    is_waiting: AtomicBool,
}

impl Heartbeats {
    pub(crate) fn record_frame(&self, bytes: usize) {
        if bytes >= FRAME_BYTES_MIN {
            self.0.due.store(HEARTBEATS_PER_FRAME, Ordering::Relaxed);
        }
    }

    pub(crate) fn set_waiting(&self, is_waiting: bool) {
        self.0.is_waiting.store(is_waiting, Ordering::Relaxed);
    }

    /// Returns a stream with an item for each heartbeat of a stream on this connection. It never ends.
    pub(crate) fn into_stream(self, connection: ConnectionHandle) -> impl Stream<Item = ()> {
        stream::unfold((self, connection), async |(heartbeats, connection)| {
            heartbeats.next(&connection).await;
            Some(((), (heartbeats, connection)))
        })
    }

    /// Completes when the next heartbeat is due.
    async fn next(&self, connection: &ConnectionHandle) {
        let ReaderState { due, is_waiting } = &*self.0;
        let before = connection.received_bytes();
        for ticks in 1_u64.. {
            tokio::time::sleep(PROBE_INTERVAL).await;
            if due.load(Ordering::Relaxed) > 0 {
                due.fetch_sub(1, Ordering::Relaxed);
                return;
            }
            let moves = connection.received_bytes() > before || !is_waiting.load(Ordering::Relaxed);
            if moves && ticks >= HEARTBEATS_PER_FRAME.into() {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::timeout;

    use super::*;
    use crate::net::peers::liveness::USER_TIMEOUT;
    use crate::net::service::bounds::{Bounds, Limits};

    #[tokio::test(start_paused = true)]
    async fn without_bytes_only_a_reader_that_applies_backpressure_sends_heartbeats() {
        let (connection, _slot) = Bounds::new(Limits::default()).try_connect().unwrap();
        let heartbeats = Heartbeats::default();
        for is_waiting in [true, false] {
            heartbeats.set_waiting(is_waiting);
            let heartbeat = timeout(USER_TIMEOUT / 2, heartbeats.next(&connection)).await;
            assert_eq!(heartbeat.is_ok(), !is_waiting);
        }
    }
}
