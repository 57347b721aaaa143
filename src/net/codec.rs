//! The gRPC codec: decodes messages from the transport's buffer and encodes them into it.
//!
//! It differs from tonic's own codec in one point: if a message lies in one chunk of the buffer,
//! the codec decodes it from that slice. Decoding from the buffer itself updates the buffer's
//! bounds for every byte of every number.

use std::marker::PhantomData;

use prost::Message;
use prost::bytes::{Buf, BufMut, Bytes};
use tonic::Status;
use tonic::codec::{BufferSettings, Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};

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
    W: ToBuffer + Send + 'static,
    R: FromBuffer + Send + 'static,
{
    type Encode = W;
    type Decode = R;
    type Encoder = PieceEncoder<W>;
    type Decoder = PieceDecoder<R>;

    fn encoder(&mut self) -> Self::Encoder {
        PieceEncoder(PhantomData)
    }

    fn decoder(&mut self) -> Self::Decoder {
        PieceDecoder(PhantomData)
    }
}

/// An encoder of `W`.
#[derive(Clone, Debug)]
pub struct PieceEncoder<W>(PhantomData<W>);

impl<W: ToBuffer> Encoder for PieceEncoder<W> {
    type Item = W;
    type Error = Status;

    fn encode(&mut self, item: W, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        item.to_buffer(buffer);
        Ok(())
    }
}

/// The content of an outgoing gRPC message.
pub trait ToBuffer {
    /// Appends the message to a buffer.
    fn to_buffer(&self, buffer: &mut EncodeBuf<'_>);
}

impl<W: Message> ToBuffer for W {
    fn to_buffer(&self, buffer: &mut EncodeBuf<'_>) {
        self.encode_raw(buffer);
    }
}

/// A decoder of `R`.
#[derive(Clone, Debug)]
pub struct PieceDecoder<R>(PhantomData<R>);

impl<R: FromBuffer> Decoder for PieceDecoder<R> {
    type Item = R;
    type Error = Status;

    /// Every open call has a buffer, even if it never receives data. The buffer therefore starts
    /// small and grows with the data.
    fn buffer_settings(&self) -> BufferSettings {
        BufferSettings::new(READ_BUFFER, YIELD_THRESHOLD)
    }

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<R>, Status> {
        R::from_buffer(buffer).map(Some)
    }
}

/// The content of an incoming gRPC message.
pub trait FromBuffer: Sized {
    /// Reads a buffer that contains exactly one message.
    fn from_buffer(buffer: &mut DecodeBuf<'_>) -> Result<Self, Status>;
}

impl<R: Message + Default> FromBuffer for R {
    fn from_buffer(buffer: &mut DecodeBuf<'_>) -> Result<Self, Status> {
        let len = buffer.remaining();
        let read = match buffer.chunk().get(..len) {
            Some(piece) => {
                let read = R::decode(piece);
                buffer.advance(len);
                read
            }
            None => R::decode(buffer),
        };
        read.map_err(|error| Status::internal(error.to_string()))
    }
}

/// The bytes of an `Envelope`. Only the [decoder](crate::net::bytes::StreamDecoder) of its stream
/// can read them.
#[derive(Debug)]
pub struct EncodedEnvelope(pub Bytes);

impl ToBuffer for EncodedEnvelope {
    fn to_buffer(&self, buffer: &mut EncodeBuf<'_>) {
        buffer.put_slice(&self.0);
    }
}

impl FromBuffer for EncodedEnvelope {
    fn from_buffer(buffer: &mut DecodeBuf<'_>) -> Result<Self, Status> {
        Ok(Self(buffer.copy_to_bytes(buffer.remaining())))
    }
}

/// Initial size of a call's read buffer, in bytes.
const READ_BUFFER: usize = 1 << 10;

/// The default threshold, in bytes. It affects only encoding.
const YIELD_THRESHOLD: usize = 32 << 10;
