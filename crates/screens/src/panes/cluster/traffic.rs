//! The movement of messages in the picture. A message on the loopback is faster than a frame, so the
//! picture repeats its way slowly, after the message that caused it. The cluster does not wait for this.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::context::Context;
use epaxos_core::observe::cluster_event::{Effect, StepInput};
use epaxos_core::observe::in_flight::Flight;
use epaxos_core::observe::links::LinkId;
use epaxos_core::observe::log::{Entry, EntryId};
use epaxos_core::observe::network::HeldBy;
use epaxos_protocol::id::MessageId;
use epaxos_protocol::message::{Envelope, MessageKind};

/// The messages that move in the picture.
#[derive(Clone, Debug, Default)]
pub(super) struct MovingMessages {
    ways: BTreeMap<MessageId, Way>,
    /// The displayed cluster, and the first of its steps that is still unread.
    read: (u64, EntryId),
}

/// The way of a message, in the time of the screen.
#[derive(Clone, Copy, Debug)]
struct Way {
    link: LinkId,
    kind: MessageKind,
    start: Duration,
    end: Duration,
}

/// A message in the picture.
pub(super) struct Marker {
    pub link: LinkId,
    pub kind: MessageKind,
    /// The share of the link that lies behind it.
    pub along: f64,
}

impl MovingMessages {
    pub fn is_moving(&self) -> bool {
        !self.ways.is_empty()
    }

    /// Starts the ways of new messages, and ends those that are over. Nothing moves without a time.
    pub fn sync(&mut self, now: Option<Duration>, cx: &Context) {
        let log = &cx.view.log;
        let (switches, first) =
            std::mem::replace(&mut self.read, (cx.timeline.switches, log.len()));
        let Some(now) = now.filter(|_| switches == cx.timeline.switches) else {
            return self.ways.clear();
        };
        self.ways.retain(|_, way| way.end > now);
        for id in first.max(log.len().saturating_sub(WAYS_MAX as u64))..log.len() {
            if let Some(entry) = log.get(id) {
                self.start(entry, now, cx);
            }
        }
    }

    fn start(&mut self, entry: &Entry, now: Duration, cx: &Context) {
        let mut start = now;
        if let StepInput::Deliver(cause) | StepInput::Drop(cause) = &entry.step.input {
            if stands_still(cx) {
                self.ways.remove(&cause.id);
            }
            start = self.ways.get(&cause.id).map_or(now, |way| way.end.clamp(now, now + LAG_MAX));
        }
        for effect in &entry.step.effects {
            if let (Effect::Send(envelope), ..WAYS_MAX) = (effect, self.ways.len()) {
                let (link, kind) = (LinkId::of(envelope), envelope.message.kind());
                let end = start.saturating_add(duration(envelope, cx));
                self.ways.insert(envelope.id, Way { link, kind, start, end });
            }
        }
    }

    /// Returns the messages to draw. Those that wait form a queue in front of their receiver.
    pub fn markers(&self, cx: &Context) -> Vec<Marker> {
        let now = cx.clock.unwrap_or_default();
        let share = |way: &Way| {
            now.saturating_sub(way.start)
                .div_duration_f64(way.end.saturating_sub(way.start))
                .min(1.0)
        };
        let mut markers = Vec::new();
        let mut queues: BTreeMap<LinkId, u8> = BTreeMap::new();
        let waiting = cx.view.in_flight.held().take(WAYS_MAX).filter(|flight| waits(flight, cx));
        for Flight { envelope, .. } in waiting {
            let (link, kind) = (LinkId::of(envelope), envelope.message.kind());
            let before = queues.entry(link).or_default();
            let place = (GATE - QUEUE_STEP * f64::from(*before)).max(QUEUE_END);
            *before += 1;
            let along = place * self.ways.get(&envelope.id).map_or(1.0, share);
            markers.push(Marker { link, kind, along });
        }
        for (id, way) in self.ways.iter().filter(|(_, way)| way.start <= now) {
            let is_queued = |flight: &Flight| flight.held.is_some() && waits(flight, cx);
            let is_lost = share(way) > CUT && cx.view.conditions.cuts.contains(&way.link);
            if !is_lost && !cx.view.in_flight.get(*id).is_some_and(is_queued) {
                markers.push(Marker { link: way.link, kind: way.kind, along: share(way) });
            }
        }
        markers
    }
}

/// Whether messages move only by the user's steps.
fn stands_still(cx: &Context) -> bool {
    cx.view.conditions.paused || cx.timeline.replay.is_some()
}

/// Whether a held message stays at its gate, and is not merely delayed.
fn waits(flight: &Flight, cx: &Context) -> bool {
    stands_still(cx) || !matches!(flight.held, Some(HeldBy::Delay(_)))
}

fn duration(envelope: &Envelope, cx: &Context) -> Duration {
    let delay = cx.view.conditions.delay_of(envelope).unwrap_or_default();
    if stands_still(cx) { 2 * HOP } else { delay.max(HOP) }
}

/// The place on a link at which a cut stops messages.
pub(super) const CUT: f64 = 0.6;

/// The place of the oldest waiting message on its link, the distance to the next, and the last place.
const GATE: f64 = 0.75;
const QUEUE_STEP: f64 = 0.15;
const QUEUE_END: f64 = 0.45;

/// The shortest time in which an eye can follow a message.
const HOP: Duration = Duration::from_millis(220);

/// How far the picture may be behind the cluster.
const LAG_MAX: Duration = Duration::from_secs(1);

/// The most messages that move at once. More would only hide each other.
const WAYS_MAX: usize = 60;
