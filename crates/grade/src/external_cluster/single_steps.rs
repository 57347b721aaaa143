//! Control of the network without any waiting, for a caller that reacts to each message itself.

use std::time::Duration;

use crate::external_cluster::{ExternalCluster, InboxItem, News};
use crate::rules::Rules;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::events::cluster_event::{ClusterEvent, StepInput};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_protocol::terms::id::MessageId;

impl ExternalCluster {
    /// Holds every message from now on.
    pub(crate) fn hold_all(&mut self) {
        let conditions = NetworkConditions { holds: vec![Filter::default()], ..Default::default() };
        let now = self.now();
        for gate in self.started.iter_mut().flat_map(|started| &mut started.gates) {
            gate.set_conditions(conditions.clone(), now);
        }
        self.publish(ClusterEvent::Conditions(conditions));
    }

    /// Processes the next item of the inbox, if one arrives in time.
    pub(crate) fn next_news(&mut self, wait: Duration) -> Option<News> {
        let sent = match self.next_within(wait)? {
            InboxItem::Observation(observation) => self
                .admit(observation)
                .and_then(|(envelope, bytes)| self.receive_unprompted(envelope, bytes)),
            InboxItem::Answer(request, answer) => {
                self.take_answer(&request, answer);
                None
            }
        };
        Some(sent.map_or(News::Other, |envelope| News::Sent(Box::new(envelope))))
    }

    /// Delivers a held message, or drops it if its receiver is down.
    pub(crate) fn pass(&mut self, id: MessageId) -> Result<(), ControlError> {
        let envelope = self.take(id)?;
        if self.is_up(envelope.to) {
            self.forward(&envelope);
            self.step(envelope.to, StepInput::Deliver(envelope), Vec::new());
        } else {
            self.step(envelope.to, StepInput::Drop(envelope), Vec::new());
        }
        Ok(())
    }

    /// Returns the rules, with what they know of the run.
    pub(crate) fn rules(&self) -> &Rules {
        &self.rules
    }
}
