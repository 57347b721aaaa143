//! The gRPC codec. It is tonic's own, with a smaller buffer for reading.

use std::marker::PhantomData;

use prost::Message;
use tonic::codec::{BufferSettings, Codec};
use tonic_prost::{ProstDecoder, ProstEncoder};

/// A codec that encodes `W` and decodes `R`.
#[derive(Clone, Debug)]
pub(super) struct SmallBufferCodec<W, R>(PhantomData<(W, R)>);

impl<W, R> Default for SmallBufferCodec<W, R> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<W, R> Codec for SmallBufferCodec<W, R>
where
    W: Message + Send + 'static,
    R: Message + Default + Send + 'static,
{
    type Encode = W;
    type Decode = R;
    type Encoder = ProstEncoder<W>;
    type Decoder = ProstDecoder<R>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::default()
    }

    fn decoder(&mut self) -> Self::Decoder {
        ProstDecoder::new(BufferSettings::new(READ_BUFFER, YIELD_THRESHOLD))
    }
}

/// The initial size of a call's read buffer, in bytes. Every open call has one, even if it never
/// receives data.
const READ_BUFFER: usize = 1 << 10;

/// The default threshold, in bytes. It affects only encoding.
const YIELD_THRESHOLD: usize = 32 << 10;
