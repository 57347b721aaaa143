//! Stops decoding a batch that has too many commands, and a transaction that has too many parts.
//!
//! An empty command takes 2 bytes on the wire and about 100 bytes in memory, and a generated type
//! would decode millions of them before any check. prost has no documented way to prevent that. Only
//! this file uses its hidden interface.

use prost::bytes::{Buf, BufMut};
use prost::encoding::{DecodeContext, WireType, message, skip_field};
use prost::{DecodeError, Message};

use crate::net::formats::limits::BATCH_MAX;
use crate::net::wire;
use crate::net::wire::operation::Kind;
use epaxos_protocol::terms::command::{InvalidTransaction, TRANSACTION_PARTS_MAX};

/// The message `ProposeBatchRequest` of `replica.proto`.
pub(super) type Proposals = LimitedList<wire::ProposeRequest>;

/// A message whose only field is `repeated T`. Decoding accepts one item above [`BATCH_MAX`], so that
/// validation can report the error of a batch.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct LimitedList<T>(pub Vec<T>);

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
            return Err(error(format!("the batch has more than {BATCH_MAX} commands")));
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

/// The message `Transaction` of `command.proto`. Decoding accepts one part above the limit.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LimitedTransaction {
    pub conditions: Vec<wire::Condition>,
    pub success: Vec<wire::Operation>,
    pub failure: Vec<wire::Operation>,
}

impl Message for LimitedTransaction {
    fn encode_raw(&self, buffer: &mut impl BufMut) {
        message::encode_repeated(CONDITIONS, &self.conditions, buffer);
        message::encode_repeated(SUCCESS, &self.success, buffer);
        message::encode_repeated(FAILURE, &self.failure, buffer);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        buffer: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        let Self { conditions, success, failure } = self;
        let is_too_long = conditions.len() + success.len() + failure.len() > TRANSACTION_PARTS_MAX;
        let branch = match tag {
            CONDITIONS | SUCCESS | FAILURE if is_too_long => {
                return Err(error(format!(
                    "the transaction has more than {TRANSACTION_PARTS_MAX} conditions and operations"
                )));
            }
            CONDITIONS => return message::merge_repeated(wire_type, conditions, buffer, context),
            SUCCESS => success,
            FAILURE => failure,
            _ => return skip_field(wire_type, tag, buffer, context),
        };
        message::merge_repeated(wire_type, branch, buffer, context)?;
        // Each level of nesting would multiply the number of parts.
        match branch.last().and_then(|operation| operation.kind.as_ref()) {
            Some(Kind::Transaction(_)) => Err(error(InvalidTransaction::Nested.to_string())),
            _ => Ok(()),
        }
    }

    fn encoded_len(&self) -> usize {
        message::encoded_len_repeated(CONDITIONS, &self.conditions)
            + message::encoded_len_repeated(SUCCESS, &self.success)
            + message::encoded_len_repeated(FAILURE, &self.failure)
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

#[expect(deprecated, reason = "prost has no other way to create this error")]
fn error(why: String) -> DecodeError {
    DecodeError::new(why)
}

/// The number of the field of a list.
const ITEMS: u32 = 1;

/// Field numbers in `Transaction`.
const CONDITIONS: u32 = 1;
const SUCCESS: u32 = 2;
const FAILURE: u32 = 3;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decoding_stops_at_too_many_parts_and_at_nesting() {
        for field in [1_u8, 2, 3] {
            let bytes = [field << 3 | 2, 0].repeat(8 << 20);
            assert!(LimitedTransaction::decode(&bytes[..2 * TRANSACTION_PARTS_MAX]).is_ok());
            let mut rest = &bytes[..];
            let error = LimitedTransaction::decode(&mut rest).unwrap_err().to_string();
            assert!(error.ends_with("more than 128 conditions and operations"), "{error}");
            assert!(bytes.len() - rest.len() < 300);
        }
        let nested = LimitedTransaction::decode(&[2 << 3 | 2, 2, 4 << 3 | 2, 0][..]);
        assert!(nested.unwrap_err().to_string().ends_with("only put, get and del"));
    }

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
