//! The queue of a link. Messages enter and leave it in chunks, so that many share a lock.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Waker};

use epaxos_protocol::terms::message::Envelope;

/// Messages in order.
pub(super) type QueuedMessages = Vec<Envelope>;

/// The messages that wait for a stream.
#[derive(Debug, Default)]
pub(super) struct LinkQueue(Mutex<QueueState>);

#[derive(Debug, Default)]
struct QueueState {
    /// The messages in chunks, each with its size in bytes. A single buffer would be copied when it
    /// grows, and keep its size after a peak.
    chunks: VecDeque<(QueuedMessages, u64)>,
    /// An empty buffer for the next chunk.
    spare: QueuedMessages,
    /// The number of messages.
    len: usize,
    /// The size of all messages.
    bytes: u64,
    /// Wakes the stream that has found the queue empty.
    reader: Option<Waker>,
    is_closed: bool,
}

impl QueueState {
    fn has_room(&self, messages: usize, bytes: u64) -> bool {
        let is_too_large = self.bytes > 0 && self.bytes + bytes > QUEUE_BYTES;
        !is_too_large && self.len + messages <= QUEUE && !self.is_closed
    }

    /// Adds a message to the last chunk. Returns it if the queue has no room.
    fn push(&mut self, envelope: Envelope) -> Option<Envelope> {
        let bytes = envelope.message.bytes();
        if !self.has_room(1, bytes) {
            return Some(envelope);
        }
        self.len += 1;
        self.bytes += bytes;
        if self.chunks.back().is_none_or(|(chunk, bytes)| is_full(chunk, *bytes)) {
            self.chunks.push_back((QueuedMessages::with_capacity(CHUNK), 0));
        }
        let last = self.chunks.back_mut().expect("the last chunk has room");
        last.0.push(envelope);
        last.1 += bytes;
        None
    }
}

/// Returns whether a chunk with messages of this size is full.
pub(super) fn is_full(chunk: &QueuedMessages, bytes: u64) -> bool {
    chunk.len() == CHUNK || bytes >= CHUNK_BYTES
}

/// One end of a queue. Dropping it closes the queue.
#[derive(Debug)]
pub(super) struct QueueEnd(pub Arc<LinkQueue>);

impl Drop for QueueEnd {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl LinkQueue {
    /// Refuses further messages. The reader ends after the present ones.
    pub(crate) fn close(&self) {
        let mut state = self.lock();
        state.is_closed = true;
        wake_reader(state);
    }

    /// Takes the messages, and leaves those for which the queue has no room. `bytes` is their size.
    pub(crate) fn push(&self, messages: &mut QueuedMessages, bytes: u64) {
        let mut state = self.lock();
        let is_empty = state.len == 0;
        if (is_empty || messages.len() == CHUNK) && state.has_room(messages.len(), bytes) {
            state.len += messages.len();
            state.bytes += bytes;
            let chunk = std::mem::replace(messages, std::mem::take(&mut state.spare));
            state.chunks.push_back((chunk, bytes));
        } else {
            // The stream is behind. Many chunks with few messages would waste memory.
            let refused: Vec<_> = messages.drain(..).filter_map(|it| state.push(it)).collect();
            messages.extend(refused);
        }
        wake_reader(state);
    }

    /// Moves the oldest messages to the empty `taken`. It stays empty if the queue is finished.
    pub(crate) fn poll_take(&self, context: &Context<'_>, taken: &mut QueuedMessages) -> Poll<()> {
        let mut state = self.lock();
        if state.len == 0 && !state.is_closed {
            state.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        if let Some((chunk, bytes)) = state.chunks.pop_front() {
            state.len -= chunk.len();
            state.bytes -= bytes;
            state.spare = std::mem::replace(taken, chunk);
        }
        Poll::Ready(())
    }

    /// Removes all messages.
    pub(crate) fn take_all(&self) -> QueuedMessages {
        let mut state = self.lock();
        (state.len, state.bytes) = (0, 0);
        state.chunks.drain(..).flat_map(|(chunk, _)| chunk).collect()
    }

    /// Returns whether the queue is closed and empty.
    pub(crate) fn is_finished(&self) -> bool {
        let state = self.lock();
        state.is_closed && state.len == 0
    }

    /// Returns the size of all messages, in bytes.
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> u64 {
        self.lock().bytes
    }

    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.0.lock().expect("no code panics while it holds the lock")
    }
}

#[inline]
fn wake_reader(mut state: MutexGuard<'_, QueueState>) {
    if let Some(reader) = state.reader.take() {
        drop(state);
        reader.wake();
    }
}

/// Maximum number of messages in the queue of a link.
pub(super) const QUEUE: usize = 64 << 10;

/// Size limit of the messages in the queue of a link, in bytes: four batches of maximum size. A
/// process with five replicas has twenty such queues.
pub(super) const QUEUE_BYTES: u64 = 32 << 20;

/// The maximum number of messages in a chunk.
pub(super) const CHUNK: usize = 64;

/// A chunk of this many bytes is full.
const CHUNK_BYTES: u64 = 64 << 10;
