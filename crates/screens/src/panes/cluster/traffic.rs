//! The movement of messages in the picture. A message on the loopback is faster than a frame, so the
//! picture repeats its way slowly, after the message that caused it. The cluster does not wait for this.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::model::context::Context;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::network::links::LinkId;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{InstanceId, MessageId};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// The messages that move in the picture.
#[derive(Clone, Debug, Default)]
pub(super) struct MovingMessages {
    ways: BTreeMap<MessageId, Way>,
    /// The displayed cluster, and the first of its steps that is still unread.
    read: (u64, EntryId),
    is_moving: bool,
}

/// The way of a message, in the time of the screen.
#[derive(Clone, Copy, Debug)]
struct Way {
    marker: Marker,
    start: Duration,
    end: Duration,
}

/// A message in the picture.
#[derive(Clone, Copy, Debug)]
pub(super) struct Marker {
    pub id: MessageId,
    pub link: LinkId,
    pub kind: MessageKind,
    pub instance: InstanceId,
    /// The step that sent it.
    pub entry: EntryId,
    /// The share of the link that lies behind it.
    pub along: f64,
}

impl Marker {
    fn new(envelope: &Envelope, entry: EntryId) -> Self {
        let (kind, instance) = (envelope.message.kind(), envelope.message.instance());
        Self { id: envelope.id, link: LinkId::of(envelope), kind, instance, entry, along: 0.0 }
    }

    /// Whether the message has no part in the story. A change of the members concerns every command.
    /// The broadcast of the rival's decision would only cover the subject.
    pub(crate) fn is_background(&self, cx: &Context) -> bool {
        if cx.is_within_animation() {
            return cx.animation().is_some_and(|animation| !animation.moves(self.id));
        }
        let Some(story) = cx.running_story() else { return false };
        let is_of_rival = story.rival == Some(self.instance) && self.kind != MessageKind::Commit;
        !(self.kind.is_change() || self.instance == story.id || is_of_rival)
    }
}

impl MovingMessages {
    pub(crate) fn is_moving(&self) -> bool {
        self.is_moving
    }

    /// Starts the ways of new messages, and ends those that are over. Nothing moves without a time.
    pub(crate) fn sync(&mut self, now: Option<Duration>, cx: &Context) {
        let log = &cx.view().log;
        let (switches, first) =
            std::mem::replace(&mut self.read, (cx.timeline.switches(), log.len()));
        let Some(now) = now.filter(|_| switches == cx.timeline.switches()) else {
            (self.ways, self.is_moving) = Default::default();
            return;
        };
        // A delayed message stays at the end of its way until it is delivered.
        let is_due = |id: &MessageId| cx.view().in_flight.get(*id).is_some_and(|it| !waits(it, cx));
        self.ways.retain(|id, way| way.end > now || is_due(id));
        for id in first.max(log.len().saturating_sub(WAYS_MAX as u64))..log.len() {
            if let Some(entry) = log.get(id) {
                self.start(entry, now, cx);
            }
        }
        self.is_moving = !cx.is_frozen() && self.ways.values().any(|way| way.end > now);
    }

    fn start(&mut self, entry: &Entry, now: Duration, cx: &Context) {
        let mut start = now;
        if let StepInput::Deliver(cause) | StepInput::Drop(cause) = &entry.step.input {
            // In slow motion, the picture is never behind the cluster.
            if cx.is_stepping() || !cx.view().conditions.slow.is_off() {
                self.ways.remove(&cause.id);
            }
            start = self.ways.get(&cause.id).map_or(now, |way| way.end.clamp(now, now + LAG_MAX));
        }
        for effect in &entry.step.effects {
            if let (Effect::Send(envelope), ..WAYS_MAX) = (effect, self.ways.len()) {
                let end = start.saturating_add(duration(envelope, cx));
                self.ways.insert(
                    envelope.id,
                    Way { marker: Marker::new(envelope, entry.id), start, end },
                );
            }
        }
    }

    /// Returns the messages to draw. Those that wait form a queue in front of their receiver, or in front
    /// of the cut that will stop them.
    pub(crate) fn markers(&self, cx: &Context) -> Vec<Marker> {
        let (now, cuts) = (cx.picture_clock().unwrap_or_default(), &cx.view().conditions.cuts);
        let share = |way: &Way| {
            now.saturating_sub(way.start)
                .div_duration_f64(way.end.saturating_sub(way.start))
                .min(1.0)
        };
        let length = |link| if cuts.contains(&link) { cut_at(link, cuts) } else { 1.0 };
        let is_queued =
            |flight: &Flight| waits(flight, cx) || !self.ways.contains_key(&flight.envelope.id);
        let mut markers = Vec::new();
        let mut queues: BTreeMap<LinkId, u8> = BTreeMap::new();
        for flight in cx.view().in_flight.held().take(WAYS_MAX).filter(|it| is_queued(it)) {
            let marker = Marker::new(&flight.envelope, flight.entry);
            let before = queues.entry(marker.link).or_default();
            let gate = if cx.showing().is_lesson() { LESSON_GATE } else { GATE };
            let place = (gate - QUEUE_STEP * f64::from(*before)).max(gate - GATE + QUEUE_END)
                * length(marker.link);
            *before += 1;
            let along = match cx.animation() {
                Some(animation) if !cx.settings.reduces_motion => animation.along(flight, place),
                _ => place * self.ways.get(&marker.id).map_or(1.0, share),
            };
            markers.push(Marker { along, ..marker });
        }
        for (id, way) in self.ways.iter().filter(|(_, way)| way.start <= now) {
            let is_lost = share(way) > length(way.marker.link);
            if !is_lost && !cx.view().in_flight.get(*id).is_some_and(|it| waits(it, cx)) {
                markers.push(Marker { along: share(way), ..way.marker });
            }
        }
        markers
    }
}

/// Whether a message stays at its gate, and is not merely delayed.
fn waits(flight: &Flight, cx: &Context) -> bool {
    flight.held.is_some_and(|held| match held {
        HeldBy::Rule => true,
        HeldBy::Pause => !cx.is_frozen(),
        HeldBy::Delay(_) => cx.is_stepping(),
    })
}

fn duration(envelope: &Envelope, cx: &Context) -> Duration {
    let conditions = &cx.view().conditions;
    let delay = conditions.delay_of(envelope).map(|it| conditions.slow.in_real_time(it));
    if cx.is_stepping() { 2 * HOP } else { delay.unwrap_or_default().max(HOP) }
}

/// Returns the place on a cut link at which it stops messages: the middle, unless the other direction works.
pub(super) fn cut_at(link: LinkId, cuts: &BTreeSet<LinkId>) -> f64 {
    if cuts.contains(&link.reversed()) { 0.5 } else { 0.6 }
}

/// The place of the oldest waiting message on its link, the distance to the next, and the last place.
const GATE: f64 = 0.75;
const QUEUE_STEP: f64 = 0.15;
const QUEUE_END: f64 = 0.45;

/// In a lesson, most of the way remains for the step that delivers a message.
const LESSON_GATE: f64 = 0.4;

/// The shortest time in which an eye can follow a message.
const HOP: Duration = Duration::from_millis(220);

/// How far the picture may be behind the cluster.
const LAG_MAX: Duration = Duration::from_secs(1);

/// The most messages that move at once. More would only hide each other.
const WAYS_MAX: usize = 60;
