//! Reads a stream in chunks: all messages that have already arrived, up to a limit.

use std::error::Error;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use http_body::Body as _;
use tonic::Code;
use tonic::body::Body;

use crate::net::formats::framing::MessageSplitter;
use crate::net::peers::bulk::Heartbeats;

/// Why the receiver rejects a stream.
pub(super) type ChunkError = Box<dyn Error + Send + Sync>;

/// Messages that were read together.
pub(super) struct StreamChunk<T> {
    pub read: Vec<T>,
    /// Bytes to charge for all of them.
    pub weight: usize,
    /// The error that follows them, if any.
    pub error: Option<ChunkError>,
}

/// The receiving end of a stream.
pub(super) struct ChunkReader {
    /// `None` after the stream has ended or broken.
    body: Option<Body>,
    splitter: MessageSplitter,
    /// The number of messages in the last chunk. The next one probably has as many.
    last_len: usize,
    /// `None` unless this is a bulk stream.
    pub heartbeats: Option<Heartbeats>,
}

impl ChunkReader {
    pub(crate) fn new(body: Body) -> Self {
        Self {
            body: Some(body),
            splitter: MessageSplitter::default(),
            last_len: 0,
            heartbeats: None,
        }
    }

    /// Waits for a message, and reads it together with all others that have already arrived, up to the
    /// size limit of a chunk or the first error. `read` decodes a message, adds it to the chunk, and
    /// returns its weight in bytes. Returns `None` if the stream has ended or broken.
    pub(crate) async fn next<T>(
        &mut self,
        mut read: impl FnMut(&[u8], &mut Vec<T>) -> Result<usize, ChunkError>,
    ) -> Option<StreamChunk<T>> {
        self.heartbeats.iter().for_each(|heartbeats| heartbeats.set_waiting(true));
        let chunk = poll_fn(|context| {
            let mut chunk = StreamChunk { read: Vec::new(), weight: 0, error: None };
            match self.poll_fill(context, &mut chunk, &mut read) {
                Poll::Ready(Err(error)) => chunk.error = Some(error),
                filled if chunk.read.is_empty() => return filled.map(|_| None),
                _ => self.last_len = chunk.read.len(),
            }
            Poll::Ready(Some(chunk))
        })
        .await;
        self.heartbeats.iter().for_each(|heartbeats| heartbeats.set_waiting(false));
        chunk
    }

    /// Adds messages until the chunk is full or the stream ends.
    fn poll_fill<T>(
        &mut self,
        context: &mut Context<'_>,
        chunk: &mut StreamChunk<T>,
        mut read: impl FnMut(&[u8], &mut Vec<T>) -> Result<usize, ChunkError>,
    ) -> Poll<Result<(), ChunkError>> {
        while chunk.read.len() < READ_AT_ONCE
            && chunk.weight < READ_AT_ONCE_BYTES
            && let Some(body) = &mut self.body
        {
            let add = |bytes: &[u8]| {
                if chunk.read.is_empty() {
                    chunk.read.reserve_exact(self.last_len.next_power_of_two());
                }
                read(bytes, &mut chunk.read)
            };
            if let Some(weight) = self.splitter.read_next(add)? {
                chunk.weight += weight?;
                continue;
            }
            match ready!(Pin::new(body).poll_frame(context)) {
                Some(Ok(frame)) => {
                    let bytes = frame.into_data().unwrap_or_default();
                    if let Some(heartbeats) = &self.heartbeats {
                        heartbeats.record_frame(bytes.len());
                    }
                    self.splitter.push(bytes);
                }
                Some(Err(status)) => {
                    self.body = None;
                    // The replica itself gives these. Others mean that the connection has broken.
                    if matches!(status.code(), Code::ResourceExhausted | Code::InvalidArgument) {
                        return Poll::Ready(Err(status.into()));
                    }
                }
                None => {
                    self.body = None;
                    self.splitter.finish()?;
                }
            }
        }
        Poll::Ready(Ok(()))
    }
}

/// Maximum number of messages in a chunk.
const READ_AT_ONCE: usize = 128;

/// The weight, in bytes, at which a chunk is complete. Its messages are charged only afterwards.
const READ_AT_ONCE_BYTES: usize = 128 << 10;
