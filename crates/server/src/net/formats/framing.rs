//! The messages within the body of a gRPC call. Each one consists of a flag for compression, a length
//! of four bytes, and that many bytes ("gRPC over HTTP2", `Length-Prefixed-Message`).
//!
//! A replica splits the bodies of `ProposeStream` and `Dispatch` itself, to limit its memory. A stream
//! of tonic keeps a buffer as large as its largest message until the call ends, and no budget covers
//! that buffer: each open call of a client could hold 16 MiB. The splitter keeps nothing of a message
//! that is complete.

use std::sync::{Arc, Mutex};

use prost::bytes::Bytes;
use tonic::body::Body;
use tonic::codegen::http;

use crate::net::formats::limits::MESSAGE_MAX;

/// The length of the flag and the length, in bytes.
pub(crate) const HEADER: usize = 5;

fn length([_, len @ ..]: [u8; HEADER]) -> usize {
    u32::from_be_bytes(len) as usize
}

/// An extension that carries the body of a request past tonic, which receives an empty one.
#[derive(Clone, Debug)]
pub(crate) struct StreamBody(Arc<Mutex<Body>>);

impl StreamBody {
    /// Moves the body of a request into its extensions.
    pub(crate) fn detach(request: &mut http::Request<Body>) {
        let body = std::mem::take(request.body_mut());
        request.extensions_mut().insert(Self(Arc::new(body.into())));
    }

    /// Takes the detached body of a request.
    pub(crate) fn take<T>(request: &tonic::Request<T>) -> Body {
        let Self(body) = request.extensions().get().expect("the server detaches the body");
        std::mem::take(&mut body.lock().expect("no code panics while it holds the lock"))
    }
}

/// Why a body is not a sequence of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum FramingError {
    #[error("the message has the compression flag {0}, but only 0 is supported")]
    Compressed(u8),
    #[error("the message has {0} bytes, more than {MESSAGE_MAX}")]
    TooLarge(usize),
    #[error("the stream ends within a message")]
    Incomplete,
}

/// Splits the frames of a body into messages. It copies only those that span several frames.
#[derive(Debug, Default)]
pub(crate) struct MessageSplitter {
    frame: Bytes,
    /// The number of bytes of `frame` that are read.
    position: usize,
    /// The start of a message from earlier frames, with its header.
    partial: Vec<u8>,
}

impl MessageSplitter {
    /// Adds the next frame, after [`read_next`](Self::read_next) has returned `None`.
    pub(crate) fn push(&mut self, frame: Bytes) {
        (self.frame, self.position) = (frame, 0);
    }

    /// Passes the next message to `read`. Returns `None` if it needs another frame.
    #[inline]
    pub(crate) fn read_next<T>(
        &mut self,
        read: impl FnOnce(&[u8]) -> T,
    ) -> Result<Option<T>, FramingError> {
        let rest = &self.frame[self.position..];
        let joined;
        let message = if self.partial.is_empty()
            && let Some(message) = rest.get(..needed(rest)?)
        {
            self.position += message.len();
            Some(message)
        } else {
            joined = self.join()?;
            joined.as_deref()
        };
        Ok(message.map(|message| read(&message[HEADER..])))
    }

    /// Continues the partial message from the frame. Returns it if it is complete.
    fn join(&mut self) -> Result<Option<Vec<u8>>, FramingError> {
        while let missing @ 1.. = needed(&self.partial)? - self.partial.len() {
            let rest = &self.frame[self.position..];
            if rest.is_empty() {
                // The transport can reuse its buffer only if no frame refers to it.
                self.push(Bytes::new());
                return Ok(None);
            }
            let taken = missing.min(rest.len());
            self.partial.reserve_exact(missing);
            self.partial.extend_from_slice(&rest[..taken]);
            self.position += taken;
        }
        Ok(Some(std::mem::take(&mut self.partial)))
    }

    /// Checks that the body may end here.
    pub(crate) fn finish(&self) -> Result<(), FramingError> {
        if self.partial.is_empty() { Ok(()) } else { Err(FramingError::Incomplete) }
    }
}

/// Returns the size of the message at the start of `bytes` with its header, as far as it is known.
#[inline]
fn needed(bytes: &[u8]) -> Result<usize, FramingError> {
    match bytes.first_chunk().map(|head| (head[0], length(*head))) {
        None => Ok(HEADER),
        Some((0, len @ ..=MESSAGE_MAX)) => Ok(HEADER + len),
        Some((0, len)) => Err(FramingError::TooLarge(len)),
        Some((flag, _)) => Err(FramingError::Compressed(flag)),
    }
}

/// The position of a body within its gRPC messages.
#[derive(Debug, Default)]
pub(crate) struct Framing {
    head: [u8; HEADER],
    /// Number of bytes received of the next header.
    has: usize,
    /// Number of bytes missing from the current message.
    pub left: usize,
    /// Length of the current message.
    pub len: usize,
}

impl Framing {
    /// Advances by `bytes`.
    pub(crate) fn read(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            if self.left + self.has == 0
                && let Some((head, rest)) = bytes.split_first_chunk()
            {
                (self.len, self.left, bytes) = (length(*head), length(*head), rest);
            } else if self.left == 0 {
                let (taken, rest) = bytes.split_at((HEADER - self.has).min(bytes.len()));
                self.head[self.has..][..taken.len()].copy_from_slice(taken);
                (self.has, bytes) = (self.has + taken.len(), rest);
                if self.has == HEADER {
                    self.len = length(self.head);
                    (self.has, self.left) = (0, self.len);
                }
            } else {
                let taken = self.left.min(bytes.len());
                bytes = &bytes[taken..];
                self.left -= taken;
            }
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use futures::StreamExt;
    use futures::executor::block_on;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use prost::bytes::Buf;
    use tonic::codec::{DecodeBuf, Decoder};
    use tonic::{Status, Streaming};

    use super::*;

    /// Returns a body with messages of these lengths.
    pub(crate) fn framed(lens: &[u32]) -> Vec<u8> {
        let message = |len: &u32| {
            let mut bytes = vec![0];
            bytes.extend_from_slice(&len.to_be_bytes());
            bytes.resize(HEADER + *len as usize, 7);
            bytes
        };
        lens.iter().flat_map(message).collect()
    }

    #[test]
    fn messages_are_found_in_chunks_of_any_size() {
        let lens = [0, 3, 1000, 0, 7];
        let bytes = framed(&lens);
        for size in 1..bytes.len() {
            let mut framing = Framing::default();
            bytes.chunks(size).for_each(|chunk| framing.read(chunk));
            assert_eq!((framing.len, framing.left, framing.has), (7, 0, 0), "{size}");
        }
    }

    /// Splits a body that arrives in frames of `size` bytes.
    fn split(body: &[u8], size: usize) -> (Vec<Vec<u8>>, Result<(), FramingError>) {
        let (mut splitter, mut messages) = (MessageSplitter::default(), Vec::new());
        let end = body.chunks(size).try_for_each(|frame| {
            splitter.push(Bytes::copy_from_slice(frame));
            while splitter.read_next(|message| messages.push(message.to_vec()))?.is_some() {}
            Ok(())
        });
        (messages, end.and(splitter.finish()))
    }

    #[test]
    fn the_messages_before_an_error_are_read() {
        let announcing = |len: usize| [&[0], &len.to_be_bytes()[size_of::<usize>() - 4..]].concat();
        for (end, error) in [
            (vec![1, 0, 0, 0, 0], FramingError::Compressed(1)),
            (announcing(MESSAGE_MAX + 1), FramingError::TooLarge(MESSAGE_MAX + 1)),
            (announcing(MESSAGE_MAX), FramingError::Incomplete),
            (vec![0, 0], FramingError::Incomplete),
        ] {
            let body = [framed(&[2, 0]), end].concat();
            for size in 1..=body.len() {
                assert_eq!(split(&body, size), (vec![vec![7, 7], vec![]], Err(error)), "{size}");
            }
        }
    }

    struct BytesDecoder;

    impl Decoder for BytesDecoder {
        type Item = Vec<u8>;
        type Error = Status;

        fn decode(&mut self, bytes: &mut DecodeBuf<'_>) -> Result<Option<Vec<u8>>, Status> {
            Ok(Some(bytes.copy_to_bytes(bytes.remaining()).into()))
        }
    }

    proptest! {
        /// The bytes are ASCII, because a `String` is a body.
        #[test]
        fn tonic_finds_the_same_messages(
            messages in vec(vec(0..128_u8, 0..20), 0..8),
            (at, damage, size) in (0..200_usize, 0..128_u8, 1..60_usize),
        ) {
            let mut body = Vec::new();
            for message in &messages {
                body.extend([0, 0, 0, 0, u8::try_from(message.len()).unwrap()]);
                body.extend(message);
            }
            prop_assert_eq!(split(&body, size), (messages, Ok(())));
            if let Some(byte) = body.get_mut(at) {
                *byte = damage;
            }
            let text = String::from_utf8(body.clone()).unwrap();
            let mut tonic = Streaming::new_request(BytesDecoder, text, None, Some(MESSAGE_MAX));
            let expected: Vec<_> = std::iter::from_fn(|| block_on(tonic.next())?.ok()).collect();
            prop_assert_eq!(split(&body, size).0, expected);
        }
    }
}
