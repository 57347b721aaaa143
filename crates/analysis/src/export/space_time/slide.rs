//! Draws the steps of a diagram in the shape of a slide, with the colours of the light theme. Letters and words
//! carry the meaning too, so it also works in grey.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::export::space_time::layout::Columns;
use crate::export::space_time::part::DiagramPart;
use crate::export::space_time::svg::{Canvas, Point, Stroke, pixels, text_width};
use crate::export::text;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, proposed_instance};
use epaxos_observe::view::View;
use epaxos_protocol::event::{Cause, ChangeEvent, Event};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_protocol::terms::message::MessageKind;

struct Slide<'a> {
    canvas: Canvas,
    part: &'a DiagramPart,
    columns: Columns,
    lanes: Vec<ReplicaId>,
    left: f64,
    /// The distance between two columns.
    pitch: f64,
    size: Point,
    /// For each row of words, where its last ones end.
    row_ends: BTreeMap<(ReplicaId, i8), f64>,
    /// The names and colours of the messages so far.
    legend: Vec<(&'static str, &'static str)>,
    /// The places of all steps, which no arrow may seem to touch on its way.
    places: Vec<Point>,
}

pub(super) fn draw(
    view: &View,
    part: &DiagramPart,
    entries: &[&Arc<Entry>],
    extent: &str,
) -> String {
    let lanes: Vec<_> = view.ids().filter(|id| !part.hidden.contains(id)).collect();
    let names: Vec<_> = lanes.iter().map(|id| text::lane(view, *id)).collect();
    let left = MARGIN + names.iter().map(|name| text_width(name)).fold(0.0, f64::max) + 8.0;
    let columns = Columns::of(entries, &part.bookmarks);
    let pitch = ((SLIDE.0 - left - RIGHT) / pixels(columns.count)).max(PITCH_MIN);
    let size = (left + pitch * pixels(columns.count) + RIGHT, SLIDE.1);
    let mut slide = Slide {
        canvas: Canvas::default(),
        part,
        columns,
        lanes,
        left,
        pitch,
        size,
        row_ends: BTreeMap::new(),
        legend: Vec::new(),
        places: Vec::new(),
    };
    slide.places = entries.iter().filter_map(|entry| slide.place(entry)).collect();
    for (id, name) in slide.lanes.clone().into_iter().zip(names) {
        slide.lane(id, &name, entries, view.replica(id).up);
    }
    slide.bookmarks();
    for entry in entries {
        slide.message(entry);
        slide.step(entry);
    }
    let notes: Vec<_> = [extent.to_owned()].into_iter().chain(text::skipped(view)).collect();
    slide.footer(entries, &notes.join("; "));
    slide.canvas.finish(&format!("Space-time diagram of {extent}"), size)
}

impl Slide<'_> {
    fn x(&self, column: usize) -> f64 {
        self.left + self.pitch * pixels(column)
    }

    /// Returns the height of a replica's line, unless it is hidden.
    fn y(&self, id: ReplicaId) -> Option<f64> {
        let index = self.lanes.iter().position(|lane| *lane == id)?;
        Some(TOP + (self.size.1 - TOP - BOTTOM) * (pixels(index) + 0.5) / pixels(self.lanes.len()))
    }

    fn place(&self, entry: &Entry) -> Option<Point> {
        Some((self.x(self.columns.get(entry.id)?), self.y(entry.lane())?))
    }

    /// Draws the line of a replica, with dashes while it is down.
    fn lane(&mut self, id: ReplicaId, name: &str, entries: &[&Arc<Entry>], is_up_now: bool) {
        let Some(y) = self.y(id) else { return };
        self.canvas.text((MARGIN, y), name, INK);
        let change = |entry: &&Arc<Entry>| match entry.step.input {
            _ if entry.step.replica != id => None,
            StepInput::Crash | StepInput::Panic(_) => Some((self.place(entry)?.0, false)),
            StepInput::Restart => Some((self.place(entry)?.0, true)),
            _ => None,
        };
        let changes: Vec<_> = entries.iter().filter_map(change).collect();
        // The view may be of a later moment, so a step in the diagram is better evidence.
        let is_active =
            |entry: &&Arc<Entry>| entry.step.replica == id && !entry.step.effects.is_empty();
        let was_up = changes
            .first()
            .map_or(is_up_now || entries.iter().any(is_active), |(_, comes_up)| !comes_up);
        let mut start = (self.left, was_up);
        for (x, is_up) in changes.into_iter().chain([(self.size.0 - MARGIN, true)]) {
            let stroke = if start.1 { Stroke::solid(LANE, 2.0) } else { Stroke::dashed(RED, 1.5) };
            self.canvas.line((start.0, y), (x, y), stroke);
            start = (x, is_up);
        }
    }

    fn bookmarks(&mut self) {
        let mut end = 0.0;
        for (column, name) in self.columns.bookmarks.clone() {
            let x = self.x(column) - self.pitch / 2.0;
            let name = text::one_line(&name, WORDS_MAX);
            self.canvas.line((x, 10.0), (x, self.size.1 - BOTTOM), Stroke::dashed(LANE, 1.0));
            let start = f64::max(x + 6.0, end);
            self.canvas.text((start, 20.0), &name, INK);
            end = start + text_width(&name) + 8.0;
        }
    }

    /// Draws the message that a step receives or loses.
    fn message(&mut self, entry: &Entry) {
        let Some(envelope) = entry.step.input.message() else { return };
        let Some((to, sender)) = self.place(entry).zip(self.y(envelope.id.sender)) else { return };
        let sent = entry.cause.and_then(|cause| self.columns.get(cause));
        let from = (sent.map_or(to.0 - self.pitch, |column| self.x(column)), sender);
        let (name, colour) = kind(envelope.message.kind());
        if !self.legend.contains(&(name, colour)) {
            self.legend.push((name, colour));
        }
        let width = if self.part.selected == Some(entry.id) { 4.0 } else { 1.8 };
        match entry.step.input {
            StepInput::Deliver(_) => {
                let radius = if phase_after(entry).is_some() { DISC } else { DOT };
                let stroke = Stroke::solid(colour, width);
                let mut start = from;
                while let Some(bend) = self.bend(start, to) {
                    self.canvas.line(start, bend, stroke);
                    start = bend;
                }
                self.canvas.arrow(start, to, radius, stroke);
            }
            StepInput::Duplicate(..) => self.canvas.line(from, to, Stroke::dashed(colour, width)),
            _ => {
                let end = (to.0 - 0.2 * (to.0 - from.0), to.1 - 0.2 * (to.1 - from.1));
                self.canvas.line(from, end, Stroke::dashed(colour, width));
                self.canvas.cross(end, Stroke::solid(RED, 2.5));
            }
        }
    }

    /// Returns a point beside the first step that a straight arrow would pass through.
    fn bend(&self, from: Point, to: Point) -> Option<Point> {
        let crossing = |place: &Point| {
            let share = (place.1 - from.1) / (to.1 - from.1);
            let x = from.0 + share * (to.0 - from.0);
            // Its own ends are no obstacle.
            let is_hit = (0.01..0.99).contains(&share) && (x - place.0).abs() < DISC + 2.0;
            let aside = f64::min(self.pitch / 2.0, 2.0 * DISC).copysign(x - place.0);
            is_hit.then_some((share, (place.0 + aside, place.1)))
        };
        let first =
            self.places.iter().filter_map(crossing).min_by(|one, other| one.0.total_cmp(&other.0));
        first.map(|(_, bend)| bend)
    }

    /// Draws a step on its line: its cause above, and its decision below.
    fn step(&mut self, entry: &Entry) {
        let Some(at) = self.place(entry) else { return };
        let title = format!("#{} {}: {}", entry.id, entry.step.replica, text::label(entry));
        match (&entry.step.input, phase_after(entry)) {
            (StepInput::Drop(_) | StepInput::Lose(_), _) => {}
            (StepInput::Crash | StepInput::Panic(_), _) => {
                self.canvas.disc(at, DISC, RED, ["×", &title]);
            }
            (_, Some(phase)) => {
                self.canvas.disc(at, DISC, colour(phase), [&phase.letter().to_string(), &title]);
            }
            (_, None) => self.canvas.disc(at, DOT, GREY, ["", &title]),
        }
        if let Some((words, colour)) = cause(entry) {
            self.words(entry.lane(), at, [-1, -2], &words, colour);
        }
        if let Some((words, colour)) = decision(entry) {
            self.words(entry.lane(), at, [1, 2], &words, colour);
        }
    }

    /// Writes words beside a step, in the row near its line that has room first.
    fn words(&mut self, lane: ReplicaId, at: Point, rows: [i8; 2], words: &str, colour: &str) {
        let width = text_width(words);
        let wanted = (at.0 - DISC).min(self.size.0 - width - 4.0);
        let start = |row: i8| self.row_ends.get(&(lane, row)).map_or(wanted, |end| end.max(wanted));
        let row = if start(rows[1]) < start(rows[0]) { rows[1] } else { rows[0] };
        let x = start(row);
        self.row_ends.insert((lane, row), x + width + 8.0);
        let y = at.1 + 21.0 * f64::from(row) + 3.0 * f64::from(row.signum());
        self.canvas.text((x, y), words, colour);
    }

    /// Explains the colours, and says which steps these are.
    fn footer(&mut self, entries: &[&Arc<Entry>], note: &str) {
        let y = self.size.1 - 52.0;
        let mut x = MARGIN;
        for (name, colour) in self.legend.clone() {
            self.canvas.arrow((x, y), (x + 30.0, y), 0.0, Stroke::solid(colour, 1.8));
            self.canvas.text((x + 36.0, y), name, colour);
            x += text_width(name) + 66.0;
        }
        let is_lost = |entry: &&Arc<Entry>| {
            matches!(entry.step.input, StepInput::Drop(_) | StepInput::Lose(_))
        };
        if entries.iter().any(is_lost) {
            self.canvas.cross((x + 8.0, y), Stroke::solid(RED, 2.5));
            self.canvas.text((x + 24.0, y), "lost", RED);
        }
        let y = self.size.1 - 22.0;
        let mut x = MARGIN;
        let occurs = |phase: &Phase| entries.iter().any(|entry| phase_after(entry) == Some(*phase));
        for phase in Phase::ALL.into_iter().filter(occurs) {
            let name = phase.to_string();
            self.canvas.disc(
                (x + DISC, y),
                DISC,
                colour(phase),
                [&phase.letter().to_string(), &name],
            );
            self.canvas.text((x + 26.0, y), &name, colour(phase));
            x += text_width(&name) + 52.0;
        }
        let start = f64::max(self.size.0 - MARGIN - text_width(note), x);
        self.canvas.text((start, y), note, GREY);
    }
}

/// Returns the latest phase to which a step has brought an instance.
fn phase_after(entry: &Entry) -> Option<Phase> {
    let phase = |event: &Event| match event {
        Event::Status(change) => Some(change.to),
        Event::Executed { .. } => Some(Phase::Executed),
        _ => None,
    };
    entry.events().filter_map(phase).last()
}

/// Returns the words for a step that no message has caused.
fn cause(entry: &Entry) -> Option<(String, &'static str)> {
    let recovered = entry.events().find_map(|event| match event {
        Event::Recovering { instance, .. } => Some(*instance),
        _ => None,
    });
    let label = text::label(entry);
    Some(match (&entry.step.input, proposed_instance(entry), recovered) {
        (StepInput::Wake, _, Some(id)) => (format!("times out, recovers {id}"), TEAL),
        (_, _, Some(id)) => (format!("recovers {id}"), TEAL),
        (input, ..) if input.message().is_some() => return None,
        (_, Some(id), _) => (format!("{label} ({id})"), INK),
        (StepInput::Crash | StepInput::Panic(_), ..) => (label, RED),
        (StepInput::Wake, ..) if entry.unprompted().is_none() => ("timer".to_owned(), GREY),
        _ => (label, INK),
    })
}

/// Returns the words for a step that decides an instance, or that changes the members.
fn decision(entry: &Entry) -> Option<(String, &'static str)> {
    if let Some(change) =
        entry.changes().filter(|change| !matches!(change, ChangeEvent::Established(_))).last()
    {
        return Some((text::one_line(&change.to_string(), WORDS_MAX), INDIGO));
    }
    entry.events().find_map(|event| match event {
        Event::Status(change) if !matches!(change.cause, Cause::Committed { .. }) => {
            let how = match change.path()? {
                Path::Fast => "fast path",
                Path::Slow => "slow path",
                Path::Recovery => "recovered",
            };
            let deps = change.after.deps;
            let after =
                if deps == Dependencies::NONE { String::new() } else { format!(", deps {deps}") };
            Some((text::one_line(&format!("{} {how}{after}", change.instance), WORDS_MAX), BLUE))
        }
        _ => None,
    })
}

fn colour(phase: Phase) -> &'static str {
    match phase {
        Phase::Initial => GREY,
        Phase::PreAccepted => YELLOW,
        Phase::Accepted => PURPLE,
        Phase::Committed => BLUE,
        Phase::Executed => GREEN,
    }
}

/// Returns the name in the legend and the colour of a kind of message.
fn kind(kind: MessageKind) -> (&'static str, &'static str) {
    use MessageKind::{Accept, AcceptReply, Commit, PreAccept, PreAcceptReply};
    use MessageKind::{Recover, RecoverReply, Validate, ValidateReply};
    match kind {
        PreAccept | PreAcceptReply => ("PreAccept and reply", YELLOW),
        Accept | AcceptReply => ("Accept and reply", PURPLE),
        Commit => ("Commit", BLUE),
        Recover | RecoverReply | Validate | ValidateReply => {
            ("Recover, Validate and replies", TEAL)
        }
        _ => ("other", GREY),
    }
}

/// The size of a slide of 16:9. A diagram with many columns is wider.
const SLIDE: Point = (1280.0, 720.0);
const PITCH_MIN: f64 = 23.0;

const MARGIN: f64 = 20.0;
const TOP: f64 = 24.0;
const RIGHT: f64 = 40.0;
const BOTTOM: f64 = 70.0;

/// The radius of a step that changes a phase, and of any other.
const DISC: f64 = 10.0;
const DOT: f64 = 4.5;

const WORDS_MAX: usize = 36;

const INK: &str = "#111111";
const GREY: &str = "#626262";
const LANE: &str = "#a8a8a8";
const YELLOW: &str = "#af7800";
const PURPLE: &str = "#af00af";
const BLUE: &str = "#005fd7";
const GREEN: &str = "#007a1f";
const RED: &str = "#d70000";
const TEAL: &str = "#007f7f";
const INDIGO: &str = "#5f00af";
