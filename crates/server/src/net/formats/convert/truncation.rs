//! Conversion of the messages about progress: executed, requested and truncated instances.

use crate::net::formats::convert::MessageCodec;
use crate::net::formats::invalid_message::{InvalidMessage, within};
use crate::net::formats::limits::SLOT_LIMIT;
use crate::net::wire;
use epaxos_protocol::terms::message::{Executed, Fetch, Truncated};

impl MessageCodec {
    pub(super) fn executed(self, message: &wire::Executed) -> Result<Executed, InvalidMessage> {
        Ok(Executed {
            instance: self.instance(message.instance)?,
            executed: self.prefixes(&message.executed)?,
            decided: self.prefixes(&message.decided)?,
            truncated: self.prefixes(&message.truncated)?,
            catching_up: message.catching_up,
        })
    }

    pub(super) fn fetch(self, message: wire::Fetch) -> Result<Fetch, InvalidMessage> {
        Ok(Fetch {
            instance: self.instance(message.instance)?,
            until: within("slot", message.until, SLOT_LIMIT)?,
        })
    }

    pub(super) fn truncated(self, message: &wire::Truncated) -> Result<Truncated, InvalidMessage> {
        Ok(Truncated {
            instance: self.instance(message.instance)?,
            truncated: self.prefixes(&message.truncated)?,
        })
    }

    pub(super) fn write_executed(self, message: &Executed) -> wire::Executed {
        let instance = Some(message.instance.into());
        wire::Executed {
            instance,
            executed: self.vector(&message.executed),
            decided: self.vector(&message.decided),
            truncated: self.vector(&message.truncated),
            catching_up: message.catching_up,
        }
    }

    pub(super) fn write_truncated(self, message: &Truncated) -> wire::Truncated {
        let instance = Some(message.instance.into());
        wire::Truncated { instance, truncated: self.vector(&message.truncated) }
    }
}

impl From<Fetch> for wire::Fetch {
    fn from(message: Fetch) -> Self {
        Self { instance: Some(message.instance.into()), until: message.until }
    }
}
