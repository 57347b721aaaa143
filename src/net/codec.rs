//! The gRPC codec: decodes messages from the transport's buffer and encodes them into it.
//!
//! It differs from tonic's own codec in one point: if a message lies in one chunk of the buffer,
//! the codec decodes it from that slice. Decoding from the buffer itself updates the buffer's
//! bounds for every byte of every number.

use std::marker::PhantomData;

use prost::Message;
use prost::bytes::Buf;
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder};
use tonic_prost::ProstEncoder;

/// A codec that encodes `W` and decodes `R`.
#[derive(Clone, Debug)]
pub struct PieceCodec<W, R>(PhantomData<(W, R)>);

impl<W, R> Default for PieceCodec<W, R> {
    fn default() -> Self {
        Self(PhantomData)
    }
}

impl<W, R> Codec for PieceCodec<W, R>
where
    W: Message + Send + 'static,
    R: Message + Default + Send + 'static,
{
    type Encode = W;
    type Decode = R;
    type Encoder = ProstEncoder<W>;
    type Decoder = PieceDecoder<R>;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::default()
    }

    fn decoder(&mut self) -> Self::Decoder {
        PieceDecoder(PhantomData)
    }
}

/// A decoder of `R`.
#[derive(Clone, Debug)]
pub struct PieceDecoder<R>(PhantomData<R>);

impl<R: Message + Default> Decoder for PieceDecoder<R> {
    type Item = R;
    type Error = Status;

    /// Every open call has a buffer, even if it never receives data. The buffer therefore starts
    /// small and grows with the data.
    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(READ_BUFFER, YIELD_THRESHOLD)
    }

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<R>, Status> {
        let len = buffer.remaining();
        let read = match buffer.chunk().get(..len) {
            Some(piece) => {
                let read = R::decode(piece);
                buffer.advance(len);
                read
            }
            None => R::decode(buffer),
        };
        read.map(Some).map_err(|error| Status::internal(error.to_string()))
    }
}

/// Initial size of a call's read buffer, in bytes.
const READ_BUFFER: usize = 1 << 10;

/// The default threshold, in bytes. It affects only encoding.
const YIELD_THRESHOLD: usize = 32 << 10;
