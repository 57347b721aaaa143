//! The network between the replicas, as a user has set it.
//!
//! A message that has crossed the network reaches the gate of its receiver. Two functions of
//! [`NetworkConditions`] decide what happens to it, in every kind of cluster:
//! `held_by` says whether the gate holds the message, and
//! [`delivery_of`](NetworkConditions::delivery_of) says whether a message that leaves the gate is
//! lost, delivered, or delivered twice.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::network::filter::Filter;
use crate::network::links::{Delay, Fault, LinkId, PerLink, happens, sample};
use crate::network::query::Query;
use crate::network::slow_motion::SlowMotion;
use crate::network::topology::Topology;
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;

pub use epaxos_protocol::host::step::HeldBy;

/// A message held at a gate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// Its id.
    pub id: MessageId,
    /// Why the gate holds it.
    pub why: HeldBy,
}

/// How often a message that leaves its gate reaches the receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// Its link loses the message.
    Lost,
    /// The receiver gets the message.
    Once,
    /// Its link duplicates the message. A duplicate can be lost, but is not duplicated again.
    Twice,
}

/// What happens to messages on their way, and when the cluster pauses.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NetworkConditions {
    /// Whether the gates hold all messages, and the replicas' clocks stand still.
    pub paused: bool,
    /// Gates hold messages that match one of these filters.
    pub holds: Vec<Filter>,
    /// Gates delay messages that match one of these filters. They take precedence over
    /// `link_delays`.
    pub delays: Vec<(Filter, Delay)>,
    /// The cut links, each in one direction.
    pub cuts: BTreeSet<LinkId>,
    /// The percentage of messages that are lost, per link.
    pub loss: PerLink<u32>,
    /// The percentage of messages that are duplicated, per link.
    pub duplicates: PerLink<u32>,
    /// The delay of messages, per link.
    pub link_delays: PerLink<Delay>,
    /// The sites of the replicas. Their distances add to all other delays, and are no fault.
    pub topology: Option<Arc<Topology>>,
    /// The cluster pauses after a step that matches one of these queries.
    pub breakpoints: Vec<Query>,
    /// The random seed for loss, duplicates and delays.
    pub seed: u64,
    /// The slow motion of messages and clocks. It is no fault.
    #[serde(default, skip_serializing_if = "SlowMotion::is_off")]
    pub slow: SlowMotion,
}

impl NetworkConditions {
    /// Whether the conditions affect no message at all.
    pub fn is_open(&self) -> bool {
        !self.paused
            && self.holds.is_empty()
            && self.cuts.is_empty()
            && self.loss.is_default()
            && self.duplicates.is_default()
            && !self.delays_any()
    }

    /// Whether some messages are delayed.
    pub fn delays_any(&self) -> bool {
        !self.delays.is_empty()
            || !self.link_delays.is_default()
            || self.topology.is_some()
            || !self.slow.is_off()
    }

    /// Returns the delay of a message on the clock of its receiver: that of the first filter that it
    /// matches, or else that of its link, plus the distance of its sites. Without sites, slow motion
    /// provides the distance. None if the message is not delayed.
    pub fn delay_of(&self, envelope: &Envelope) -> Option<Duration> {
        let delay = self.fault_delay(envelope);
        let distance = self.topology.as_ref().map(|sites| sites.delay(LinkId::of(envelope)));
        let distance = distance.unwrap_or_else(|| Delay::fixed(self.slow.delay()));
        (!delay.is_none() || !distance.is_none()).then(|| {
            let random = sample(self.seed, Fault::Delay, envelope.id);
            delay.sample(random).saturating_add(distance.sample(random))
        })
    }

    fn fault_delay(&self, envelope: &Envelope) -> Delay {
        let met = self.delays.iter().find(|(filter, _)| filter.matches(envelope));
        met.map_or_else(|| self.link_delays.of(LinkId::of(envelope)), |(_, delay)| *delay)
    }

    /// Whether a message may take longer than others, because of its link or of a rule.
    pub(crate) fn singles_out(&self, envelope: &Envelope) -> bool {
        let for_all = self.delays.iter().find(|(filter, _)| filter.is_any());
        let common = for_all.map_or(self.link_delays.all(), |(_, delay)| *delay);
        self.fault_delay(envelope).max > common.max
    }

    /// Whether a message has no delay but that of slow motion.
    pub fn is_only_slowed(&self, envelope: &Envelope) -> bool {
        !self.slow.is_off() && self.topology.is_none() && self.fault_delay(envelope).is_none()
    }

    /// Returns why the gate of the receiver holds a message whose delay, if any, ends at `due`. None
    /// if the message may continue; [`Self::delivery_of`] then decides. If several reasons apply, a
    /// rule comes first and the pause last: the result is the reason that remains when later ones
    /// end.
    pub fn held_by(&self, envelope: &Envelope, due: Option<Time>, now: Time) -> Option<HeldBy> {
        if self.holds.iter().any(|filter| filter.matches(envelope)) {
            return Some(HeldBy::Rule);
        }
        match due {
            Some(due) if due > now => Some(HeldBy::Delay(due.since(now))),
            _ if self.paused => Some(HeldBy::Pause),
            _ => None,
        }
    }

    /// Returns how often a message that leaves its gate reaches the receiver. The result depends
    /// only on the conditions and the message's id, so it is always the same.
    pub fn delivery_of(&self, envelope: &Envelope) -> Delivery {
        let link = LinkId::of(envelope);
        let occurs = |percent, fault| happens(percent, sample(self.seed, fault, envelope.id));
        if self.cuts.contains(&link) || occurs(self.loss.of(link), Fault::Loss) {
            Delivery::Lost
        } else if envelope.id.copy == 0 && occurs(self.duplicates.of(link), Fault::Duplicate) {
            Delivery::Twice
        } else {
            Delivery::Once
        }
    }
}
