//! Has other replicas recover the instances from whose recovery this one
//! [withholds](crate::event::Reason::MayHideConflict).
//!
//! They may not know such an instance. It would then stay undecided until a command depends on it, and by that time
//! too few of them may be left. The node therefore proposes such a command at once.

use crate::host::step::StepInput;
use crate::node::{MessageGate, Node, Requester};
use crate::terms::attributes::Dependencies;
use crate::terms::command::{Command, Condition, Key, Operation, Payload, RequestId, Transaction};
use crate::terms::time::Time;

impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Proposes a transaction without an effect that interferes with the next withheld instance, if there is one.
    /// Call this from time to time.
    #[doc(hidden)]
    pub fn point_out_withheld(&mut self, now: Time) {
        let Some(replica) = self.host().replica().filter(|_| self.check_leads().is_ok()) else {
            // A crash or a snapshot may drop the commands.
            self.pointed_out = Dependencies::NONE;
            return;
        };
        let next = replica.withheld().find(|id| !self.pointed_out.contains(*id));
        let Some(id) = next.filter(|_| self.host().options().rules.node.points_out_withheld) else {
            return;
        };
        let commands =
            replica.durable().instances[id].payload.as_ref().map_or(&[][..], Payload::commands);
        let key = commands.iter().map(|it| it.operation.key()).find(|key| !key.is_empty());
        // A scan may name no key, and interferes with every write.
        let key = key.map_or_else(|| "-".into(), Key::clone);
        self.pointed_out.add(id);
        let request = RequestId::anonymous(self.id(), self.clients.take_number());
        self.step(now, StepInput::Propose(vec![Command { request, operation: idle_write(key) }]));
    }
}

/// Returns an operation that counts as a write of the key, and never changes it.
fn idle_write(key: Key) -> Operation {
    let never = [true, false].map(|is_equal| Condition { key: key.clone(), value: None, is_equal });
    let transaction = Transaction::new(never.into(), vec![Operation::Delete(key)], Vec::new());
    transaction.expect("it has three parts").into()
}
