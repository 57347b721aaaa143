//! Both sides of a takeover from a slow leader, for a replica in server mode.

use crate::node::{Action, MessageGate, Node, NodeReport, Requester};
use crate::replica::Deviation;
use crate::terms::command::{Command, Payload};
use crate::terms::id::InstanceId;
use crate::terms::message::{Commit, Envelope, Message};
use crate::terms::time::Time;

impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Lets the next [tick](Node::tick) fire the recovery timer of one of the replica's
    /// [blockers](crate::replica::Replica::blockers).
    #[doc(hidden)]
    pub fn hurry_recovery(&mut self, now: Time, id: InstanceId) {
        if self.stepper.host.replica_mut().is_some_and(|replica| replica.hurry_recovery(now, id)) {
            self.actions.push_back(Action::Report(NodeReport::Deviated(Deviation::TookOver)));
        }
    }

    /// If a message turns an own instance into a no-op, drops those of its commands whose clients have left.
    ///
    /// A slow leader would propose them again, and lose them again. Each turn would delay the majority.
    pub(super) fn shed_lost_commands(&mut self, now: Time, envelope: &Envelope) {
        let Message::Commit(Commit { instance, payload: Payload::Noop, .. }) = envelope.message
        else {
            return;
        };
        let is_own = instance.replica == self.id()
            && envelope.epoch == self.host().durable().membership().number();
        if !is_own || !self.is_in_server_mode() {
            return;
        }
        let instances = &self.host().durable().instances;
        if let Some(proposal) = instances.get(instance).and_then(|known| known.initial.clone()) {
            self.shed(now, proposal.payload.commands());
        }
    }

    /// Drops the lost commands whose clients have left during the backoff, if that is over.
    pub(super) fn shed_due_retries(&mut self, now: Time) {
        let due = self.host().replica().map(|replica| replica.due_retries(now));
        self.shed(now, &due.unwrap_or_default());
    }

    fn shed(&mut self, now: Time, commands: &[Command]) {
        let Some(replica) = self.stepper.host.replica_mut() else { return };
        for command in commands {
            if self.clients.remove_abandoned(command) {
                replica.abandon(now, command);
                self.actions
                    .push_back(Action::Report(NodeReport::Deviated(Deviation::ShedCommand)));
            }
        }
    }
}
