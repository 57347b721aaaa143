//! Stops decoding a batch that has too many commands.
//!
//! An empty command takes 2 bytes on the wire and about 100 bytes in memory, and a generated type
//! would decode millions of them before any check. prost has no documented way to prevent that. Only
//! this file uses its hidden interface.

use prost::bytes::{Buf, BufMut};
use prost::encoding::{DecodeContext, WireType, message, skip_field};
use prost::{DecodeError, Message};

use crate::net::limits::BATCH_MAX;
use crate::net::wire;

/// The message `ProposeBatchRequest` of `replica.proto`.
pub type Proposals = LimitedList<wire::ProposeRequest>;

/// A message whose only field is `repeated T`. Decoding accepts one item above [`BATCH_MAX`], so that
/// validation can report the error of a batch.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LimitedList<T>(pub Vec<T>);

impl<T: Message + Default> Message for LimitedList<T> {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        message::encode_repeated(ITEMS, &self.0, buffer);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        if tag != ITEMS {
            return skip_field(wire_type, tag, buffer, context);
        }
        if self.0.len() > BATCH_MAX {
            #[expect(deprecated, reason = "prost has no other way to create this error")]
            return Err(DecodeError::new(format!("the batch has more than {BATCH_MAX} commands")));
        }
        message::merge_repeated(wire_type, &mut self.0, buffer, context)
    }

    fn encoded_len(&self) -> usize {
        message::encoded_len_repeated(ITEMS, &self.0)
    }

    fn clear(&mut self) {
        self.0.clear();
    }
}

/// The number of the field.
const ITEMS: u32 = 1;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoding_stops_at_too_many_commands() {
        let read = |count| Proposals::decode(&[1 << 3 | 2, 0].repeat(count)[..]);
        assert_eq!(read(BATCH_MAX + 1).unwrap().0.len(), BATCH_MAX + 1);
        let too_many = "failed to decode Protobuf message: the batch has more than 1024 commands";
        for count in [BATCH_MAX + 2, 8 << 20] {
            assert_eq!(read(count).unwrap_err().to_string(), too_many);
        }
    }
}
