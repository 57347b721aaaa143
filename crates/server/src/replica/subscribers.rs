//! The subscribers to the events of one replica. Each has its own limits: one that falls behind
//! misses steps, and the others do not.

use std::sync::{Arc, Mutex, PoisonError};

use tokio::time::Instant;

use crate::replica::event_throttle::{EventThrottle, Subscriber};
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterEvent, Step};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

/// The subscribers of one replica.
#[derive(Debug, Default)]
pub(super) struct Subscribers {
    throttles: Vec<EventThrottle>,
    /// The number of steps that the replica has taken.
    steps: u64,
}

/// A subscriber that needs a snapshot of the replica before its next event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Behind {
    index: usize,
    /// The number of steps that the subscriber has not received.
    pub skipped: u64,
}

impl Subscribers {
    /// Creates the subscribers of a new replica.
    pub(crate) fn new(first: Option<Subscriber>) -> Self {
        Self { throttles: first.into_iter().map(EventThrottle::new).collect(), steps: 0 }
    }

    /// Adds a subscriber. It needs a snapshot if the replica has taken steps, or if the subscriber
    /// `resumes`: it may then know the state of an earlier process.
    pub(crate) fn add(&mut self, subscriber: Subscriber, resumes: bool) -> Option<Behind> {
        self.throttles.push(EventThrottle::new(subscriber));
        let behind = Behind { index: self.throttles.len() - 1, skipped: self.steps };
        (self.steps > 0 || resumes).then_some(behind)
    }

    /// Returns whether a subscriber receives the steps of the replica now.
    pub(crate) fn is_reporting(&self) -> bool {
        self.throttles.iter().any(EventThrottle::is_reporting)
    }

    /// Returns whether a subscriber reads the states of the replica.
    pub(crate) fn read_states(&self) -> bool {
        self.throttles.iter().any(|throttle| throttle.subscriber().reads_states)
    }

    /// Returns whether a subscriber receives the whole state of a large replica too. One in this process
    /// shares the keys and values with the replica.
    pub(crate) fn takes_any_state(&self, behind: Behind) -> bool {
        let subscriber = self.throttles[behind.index].subscriber();
        subscriber.reads_states && !subscriber.is_remote
    }

    /// Reports a step. Calls `before` once before the first report, if there is one.
    pub(crate) fn step(&mut self, step: &Arc<Step>, before: impl FnOnce(&Arc<Step>)) {
        self.steps += 1;
        let mut before = Some(before);
        for throttle in &mut self.throttles {
            throttle.step(step, |step| {
                if let Some(before) = before.take() {
                    before(step);
                }
            });
        }
        self.throttles.retain(|throttle| !throttle.is_closed());
    }

    /// Counts a step that no subscriber receives.
    pub(crate) fn skip(&mut self) {
        self.steps += 1;
        self.throttles.iter_mut().for_each(EventThrottle::skip);
    }

    /// Reports another event to the subscribers that receive steps now.
    pub(crate) fn report(&self, event: &ClusterEvent) {
        self.throttles.iter().for_each(|throttle| throttle.report(event));
    }

    /// Returns the time of the next call of [`Subscribers::resume`].
    pub(crate) fn next_check(&self) -> Option<Instant> {
        self.throttles.iter().filter_map(EventThrottle::next_check).min()
    }

    /// Returns the subscribers that have caught up, and receive events again after a snapshot.
    pub(crate) fn resume(&mut self, replica: ReplicaId, now: Instant) -> Vec<Behind> {
        let throttles = self.throttles.iter_mut().enumerate();
        let resumed = throttles.filter_map(|(index, throttle)| {
            throttle.resume(replica, now).map(|skipped| Behind { index, skipped })
        });
        resumed.collect()
    }

    /// Reports a snapshot to one subscriber.
    pub(crate) fn show(&mut self, to: Behind, step: &Arc<Step>, before: impl FnOnce(&Arc<Step>)) {
        self.throttles[to.index].step(step, before);
    }
}

/// The subscribers that receive the losses of a replica's links. The links report them from their
/// own tasks.
#[derive(Clone, Debug, Default)]
pub(crate) struct LossSubscribers(Arc<Mutex<Vec<Subscriber>>>);

impl LossSubscribers {
    /// Adds a subscriber. Call this before its first snapshot, so that it misses no loss of a
    /// message whose sending it has seen.
    pub(crate) fn add(&self, subscriber: Subscriber) {
        let mut subscribers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        subscribers.retain(|subscriber| !subscriber.reports.is_closed());
        subscribers.push(subscriber);
    }

    /// Reports that a link has given up a message.
    pub(crate) fn report(&self, id: MessageId) {
        for Subscriber { reports, backlog, .. } in
            self.0.lock().unwrap_or_else(PoisonError::into_inner).iter()
        {
            backlog.add(1);
            // A subscriber that has left is removed later.
            reports.send(Report::Event(ClusterEvent::Lost(id))).ok();
        }
    }
}
