//! What the messages of a change say about the replica of a node, for the handshakes of its program.

use crate::node::Node;
use crate::terms::epoch::Standing;
use crate::terms::id::InstanceId;
use crate::terms::message::{ChangeMessage, Envelope};

#[doc(hidden)]
impl<C, G> Node<C, G> {
    /// Sets whether a joining replica may follow an epoch that names it. Otherwise the node drops the reports of
    /// this epoch.
    pub fn permit_entry(&mut self, is_permitted: bool) {
        self.may_enter = is_permitted;
    }

    /// Returns whether the replica waits to join, and a message reports an epoch that names it.
    pub fn is_admitted_by(&self, envelope: &Envelope) -> bool {
        let own = self.host().membership();
        let Some(ChangeMessage::Started { epoch, .. }) = envelope.message.change() else {
            return false;
        };
        own.standing == Standing::Joining && epoch.names(self.id(), own.incarnation)
    }

    /// Returns an instance of this replica that it has never led, if a message puts it into the cut of the present
    /// epoch. The replica then has an old copy of its state, and can never finish the drain.
    pub fn forgotten_by(&self, envelope: &Envelope) -> Option<InstanceId> {
        let (ChangeMessage::Close { next, .. }
        | ChangeMessage::Closed { next }
        | ChangeMessage::Started { epoch: next, .. }) = envelope.message.change()?
        else {
            return None;
        };
        let (own, slot) = (self.host().membership(), next.cut().last(self.id())?);
        let is_unused = slot >= self.host().durable().next_slot;
        (own.is_member() && next.number == own.number() + 1 && is_unused)
            .then(|| InstanceId::new(self.id(), slot))
    }
}
