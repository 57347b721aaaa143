//! Bulk streams: streams between replicas that are fit for a backlog of large messages.
//!
//! They have a [larger dictionary](crate::net::convert::stream_dictionary), and their receiver sends heartbeats
//! while bytes arrive. A probe may wait behind these bytes for seconds, so the sender would otherwise take a busy
//! peer for a dead one.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use futures::{Stream, stream};

use crate::net::flag::Flag;
use crate::net::reachability::PROBE_INTERVAL;

/// Metadata key with which the sender asks for a bulk stream, and the receiver agrees.
pub const FLAG: Flag = Flag("epaxos-bulk");

/// The heartbeats after a frame. On a slow link, the next frame may take as long.
const HEARTBEATS_PER_FRAME: u32 = 12;

/// A smaller frame is no sign of a backlog.
const FRAME_BYTES_MIN: usize = 1 << 10;

/// The number of heartbeats that a receiver has yet to send. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Heartbeats(Arc<AtomicU32>);

impl Heartbeats {
    pub fn record_frame(&self, bytes: usize) {
        if bytes >= FRAME_BYTES_MIN {
            self.0.store(HEARTBEATS_PER_FRAME, Ordering::Relaxed);
        }
    }

    /// Returns a stream with an item for each heartbeat. It never ends.
    pub fn into_stream(self) -> impl Stream<Item = ()> {
        stream::unfold(self, async |due| {
            loop {
                tokio::time::sleep(PROBE_INTERVAL).await;
                if due.0.load(Ordering::Relaxed) > 0 {
                    due.0.fetch_sub(1, Ordering::Relaxed);
                    return Some(((), due));
                }
            }
        })
    }
}
