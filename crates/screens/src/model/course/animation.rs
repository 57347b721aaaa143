//! The step of a lesson as a short animation. Its run is known, so each message leaves in time for its delivery,
//! and several travel at once. The unit of time is a *hop*: the way of a message along a whole link.

pub(crate) mod actions;

use std::collections::BTreeMap;
use std::time::Duration;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{instance_of, proposed_instance};
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{InstanceId, MessageId};

/// When each step of the run happens, and how far the animation has come.
pub(crate) struct StepAnimation {
    /// The branch of the lesson.
    branch: BranchId,
    /// The position before its first step.
    pub(super) start: u64,
    /// The cluster after its last step.
    result: SimulatedCluster,
    /// The time of each step.
    times: Vec<f64>,
    departures: BTreeMap<MessageId, f64>,
    arrivals: BTreeMap<MessageId, f64>,
    /// The time of the picture.
    now: f64,
}

/// Whether a lesson still asks something. The panes must not give the answer away.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Quiz {
    #[default]
    Over,
    /// A later step has an open question.
    Ahead,
    /// This step has one.
    Open,
}

impl StepAnimation {
    /// Plans the steps of a run from a position on, and stands at their end.
    pub(crate) fn new(branch: BranchId, start: u64, result: SimulatedCluster) -> Self {
        let log = &result.view().log;
        let start = if log.len() > RUN_MAX { log.len() } else { start.max(log.truncated()) };
        let mut times: Vec<f64> = Vec::new();
        let mut departures = BTreeMap::new();
        let mut arrivals = BTreeMap::new();
        let mut free_from = BTreeMap::new();
        for step in (start..log.len()).filter_map(|id| Some(&log.get(id)?.step)) {
            let last = times.last().copied().unwrap_or_default();
            let mut time = last + PAUSE;
            if let StepInput::Deliver(message) = &step.input {
                let travelled = departures.get(&message.id).unwrap_or(&0.0) + 1.0;
                let free = free_from.get(&step.replica).copied().unwrap_or_default();
                time = (last + GAP).max(travelled).max(free);
                arrivals.insert(message.id, time);
            }
            for effect in &step.effects {
                if let Effect::Send(message) = effect {
                    departures.insert(message.id, time);
                }
            }
            free_from.insert(step.replica, time + PAUSE);
            times.push(time);
        }
        Self { branch, start, result, times, departures, arrivals, now: f64::INFINITY }
    }

    /// Returns the position after its last step.
    pub(crate) fn end(&self) -> (BranchId, u64) {
        (self.branch, self.result.view().log.len())
    }

    /// Whether a position of the run lies within it, or at one of its ends.
    pub(crate) fn contains(&self, (branch, at): (BranchId, u64)) -> bool {
        branch == self.branch && (self.start..=self.end().1).contains(&at)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.times.is_empty()
    }

    /// Whether a message is sent or delivered in this animation.
    pub(crate) fn moves(&self, id: MessageId) -> bool {
        self.departures.contains_key(&id) || self.arrivals.contains_key(&id)
    }

    /// Returns the instance that the animation is about: its last new one, or else that of its last message.
    pub(crate) fn subject(&self) -> Option<InstanceId> {
        let entries = || self.result.view().log.iter().rev().take(self.times.len());
        let proposed = entries().find_map(|entry| proposed_instance(entry));
        proposed.or_else(|| entries().find_map(|entry| instance_of(entry)))
    }

    /// The last messages need a moment to reach the place where they wait.
    fn length(&self) -> f64 {
        self.times.last().map_or(0.0, |last| last + PAUSE)
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.now >= self.length()
    }

    /// Lets real time pass. A long animation runs faster.
    pub(crate) fn advance(&mut self, elapsed: Duration) {
        let hop = HOP.as_secs_f64().min(ANIMATION_MAX.as_secs_f64() / self.length());
        self.now += elapsed.as_secs_f64() / hop;
    }

    /// Returns the position of the run at the time of the picture.
    pub(crate) fn position(&self) -> u64 {
        self.start + self.times.partition_point(|time| *time <= self.now) as u64
    }

    /// Follows the user to another position.
    pub(crate) fn follow(&mut self, at: u64) {
        if self.position() != at {
            let next = (self.start..).zip(&self.times).find(|(own, _)| *own == at);
            // The message of the next step is about to arrive.
            self.now = next.map_or(f64::INFINITY, |(_, time)| time - GAP * 0.9);
        }
    }

    /// Returns the share of its link that lies behind a message. It waits at `gate` until its delivery is near.
    pub(crate) fn along(&self, flight: &Flight, gate: f64) -> f64 {
        let id = &flight.envelope.id;
        let outward = self.departures.get(id).map_or(gate, |time| gate.min(self.now - time));
        let inward = self.arrivals.get(id).map_or(0.0, |time| 1.0 - (time - self.now));
        outward.max(inward).clamp(0.0, 1.0)
    }
}

const HOP: Duration = Duration::from_millis(1_100);

const ANIMATION_MAX: Duration = Duration::from_secs(5);

/// The hops before an action, and between two steps of one replica, whose order matters.
const PAUSE: f64 = 0.5;

/// The hops between any two steps.
const GAP: f64 = 0.1;

/// A longer run takes too long to replay, and its steps show only their result.
const RUN_MAX: u64 = 1_000;
