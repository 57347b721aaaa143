//! Paints a diagram in the shape of a slide. Letters and words carry the meaning too, so it also works in grey.

use std::collections::BTreeMap;

use crate::diagram::{COLOURS, Colours, Diagram, Fate, Item, Lane, Lifeline, Mark};
use crate::export::space_time::svg::{Canvas, Point, Stroke, pixels, text_width};
use crate::text;
use epaxos_observe::events::log::{Entry, EntryId, instance_of};
use epaxos_observe::view::View;
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase};

struct Slide<'a> {
    canvas: Canvas,
    view: &'a View,
    diagram: &'a Diagram,
    colours: Colours,
    selected: Option<EntryId>,
    left: f64,
    /// The distance between two columns.
    pitch: f64,
    size: Point,
    /// For each row of words, where its last ones end.
    row_ends: BTreeMap<(ReplicaId, i8), f64>,
    /// The places of all steps, which no arrow may seem to touch on its way.
    places: Vec<Point>,
}

pub(super) fn draw(
    view: &View,
    diagram: &Diagram,
    selected: Option<EntryId>,
    extent: &str,
) -> String {
    let names: Vec<_> = diagram.lanes.iter().map(|lane| text::lane(view, lane.replica)).collect();
    let left = MARGIN + names.iter().map(|name| text_width(name)).fold(0.0, f64::max) + 8.0;
    let pitch = ((SLIDE.0 - left - RIGHT) / pixels(diagram.columns)).max(PITCH_MIN);
    let size = (left + pitch * pixels(diagram.columns) + RIGHT, SLIDE.1);
    let colours = match selected.and_then(|id| instance_of(view.log.get(id)?)) {
        Some(instance) => Colours::new(view, &diagram.marks, Some(instance)),
        None => Colours::for_all(&diagram.marks),
    };
    let mut slide = Slide {
        canvas: Canvas::default(),
        view,
        diagram,
        colours,
        selected,
        left,
        pitch,
        size,
        row_ends: BTreeMap::new(),
        places: Vec::new(),
    };
    slide.places = diagram.marks.iter().filter_map(|mark| slide.place(mark)).collect();
    for (lane, name) in diagram.lanes.iter().zip(names) {
        slide.lane(lane, &name);
    }
    slide.bookmarks();
    for mark in &diagram.marks {
        slide.message(mark);
        slide.step(mark);
    }
    let notes: Vec<_> = [extent.to_owned()].into_iter().chain(text::skipped(view)).collect();
    slide.footer(&notes.join("; "));
    slide.canvas.finish(&format!("Space-time diagram of {extent}"), size)
}

impl Slide<'_> {
    fn x(&self, column: usize) -> f64 {
        self.left + self.pitch * pixels(column)
    }

    /// Returns the height of a replica's line, unless it is hidden.
    fn y(&self, id: ReplicaId) -> Option<f64> {
        let lanes = &self.diagram.lanes;
        let index = lanes.iter().position(|lane| lane.replica == id)?;
        Some(TOP + (self.size.1 - TOP - BOTTOM) * (pixels(index) + 0.5) / pixels(lanes.len()))
    }

    fn place(&self, mark: &Mark) -> Option<Point> {
        Some((self.x(mark.column), self.y(mark.lane)?))
    }

    fn colour(&self, instance: Option<InstanceId>) -> &'static str {
        self.colours.of(instance).map_or(GREY, |colour| COMMANDS[colour])
    }

    /// Draws the line of a replica, with dashes while it does not work.
    fn lane(&mut self, lane: &Lane, name: &str) {
        let Some(y) = self.y(lane.replica) else { return };
        self.canvas.text((MARGIN, y), name, INK);
        for (index, (column, state)) in lane.states.iter().enumerate() {
            let next = lane.states.get(index + 1);
            let end = next.map_or(self.size.0 - MARGIN, |(column, _)| self.x(*column));
            let stroke = match state {
                Lifeline::Working => Stroke::solid(LANE, 2.0),
                Lifeline::Down => Stroke::dashed(RED, 1.5),
                Lifeline::Sealed => Stroke::solid(LANE, 5.0),
                Lifeline::Joining => Stroke::dashed(LANE, 2.0),
                Lifeline::Absent => continue,
            };
            self.canvas.line((self.x(*column), y), (end, y), stroke);
        }
    }

    fn bookmarks(&mut self) {
        let mut end = 0.0;
        for (column, name) in &self.diagram.bookmarks {
            let x = self.x(*column) - self.pitch / 2.0;
            let name = text::one_line(name, WORDS_MAX);
            self.canvas.line((x, 10.0), (x, self.size.1 - BOTTOM), Stroke::dashed(LANE, 1.0));
            let start = f64::max(x + 6.0, end);
            self.canvas.text((start, 16.0), &name, INK);
            end = start + text_width(&name) + 8.0;
        }
    }

    /// Draws the message that leads to a mark.
    fn message(&mut self, mark: &Mark) {
        let Some(arrow) = mark.arrow else { return };
        let Some((to, sender)) = self.place(mark).zip(self.y(arrow.from)) else { return };
        let from = (self.x(arrow.sent), sender);
        let colour = self.colour(mark.instance);
        let is_selected = self.selected.map(Item::Step) == Some(mark.item);
        let width = if is_selected || arrow.differs { 3.6 } else { 1.8 };
        match arrow.fate {
            Fate::Delivered => {
                let radius = if mark.phase.is_some() || arrow.differs { DISC } else { DOT };
                let stroke = Stroke::solid(colour, width);
                let mut start = from;
                while let Some(bend) = self.bend(start, to) {
                    self.canvas.line(start, bend, stroke);
                    start = bend;
                }
                self.canvas.arrow(start, to, radius, stroke);
            }
            Fate::InFlight => self.canvas.arrow(from, to, 0.0, Stroke::dashed(colour, width)),
            Fate::Lost => {
                let share = (LOST_BEFORE / (to.1 - from.1).abs()).min(0.5);
                let end = (to.0 - share * (to.0 - from.0), to.1 - share * (to.1 - from.1));
                self.canvas.line(from, end, Stroke::solid(colour, width));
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

    /// Draws a step on its line. Its client stands on the outer side, and what it has done on the inner one.
    fn step(&mut self, mark: &Mark) {
        let Item::Step(id) = mark.item else { return };
        let Some((entry, at)) = self.view.log.get(id).zip(self.place(mark)) else { return };
        let title = format!("#{id} {}: {}", entry.step.replica, text::label(entry));
        let colour = if mark.is_crash { RED } else { self.colour(mark.instance) };
        let differs = mark.arrow.is_some_and(|arrow| arrow.differs);
        match mark.phase {
            _ if mark.has_fate(Fate::Lost) => {}
            _ if mark.is_crash => self.canvas.disc(at, DISC, colour, ["×", &title]),
            Some(phase) => {
                self.canvas.disc(at, DISC, colour, [&phase.letter().to_string(), &title]);
            }
            None if differs => self.canvas.disc(at, DISC, colour, ["≠", &title]),
            None => self.canvas.disc(at, DOT, colour, ["", &title]),
        }
        let is_lowest = self.diagram.lanes.last().is_some_and(|lane| lane.replica == mark.lane);
        let outward: i8 = if is_lowest { 1 } else { -1 };
        let edge = (at.0, at.1 + DISC * f64::from(outward));
        let client = (at.0, at.1 + CLIENT * f64::from(outward));
        if let Some(request) = &mark.request {
            self.canvas.arrow(client, at, DISC, Stroke::solid(colour, 1.8));
            self.words(mark.lane, at, [2 * outward, 3 * outward], request, colour);
        }
        if let Some((answer, instance)) = &mark.answer {
            let colour = self.colour(*instance);
            self.canvas.arrow(edge, client, 0.0, Stroke::solid(colour, 1.8));
            self.words(mark.lane, at, [2 * outward, 3 * outward], answer, colour);
        }
        let addition = mark.addition.map(|difference| difference.in_words());
        let change =
            entry.changes().filter(|change| !matches!(change, ChangeEvent::Established(_)));
        let remark = change.last().map(ToString::to_string).or_else(|| mark.remark.clone());
        let notes = [remark, addition, decision(mark, entry)];
        let notes: Vec<String> = notes.into_iter().flatten().collect();
        if !notes.is_empty() {
            let words = text::one_line(&notes.join(", "), WORDS_MAX);
            self.words(mark.lane, at, [-outward, -2 * outward], &words, colour);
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

    /// Explains the signs that occur, and says which steps these are.
    fn footer(&mut self, note: &str) {
        let marks = &self.diagram.marks;
        let y = self.size.1 - 50.0;
        let mut x = MARGIN;
        let occurs = |phase: &Phase| marks.iter().any(|mark| mark.phase == Some(*phase));
        let phases = Phase::ALL.into_iter().filter(occurs);
        let phases = phases.map(|phase| (phase.letter().to_string(), phase.to_string()));
        let differs = marks.iter().filter_map(|mark| mark.arrow).any(|arrow| arrow.differs);
        let differing = differs.then(|| ("≠".to_owned(), "differing reply".to_owned()));
        for (letter, name) in phases.chain(differing) {
            self.canvas.disc((x + DISC, y), DISC, GREY, [&letter, &name]);
            self.canvas.text((x + 26.0, y), &name, GREY);
            x += text_width(&name) + 44.0;
        }
        if marks.iter().any(|mark| mark.has_fate(Fate::InFlight)) {
            self.canvas.arrow((x, y), (x + 34.0, y), 0.0, Stroke::dashed(GREY, 1.8));
            self.canvas.text((x + 40.0, y), "in flight", GREY);
            x += text_width("in flight") + 58.0;
        }
        if marks.iter().any(|mark| mark.has_fate(Fate::Lost)) {
            self.canvas.cross((x + 8.0, y), Stroke::solid(RED, 2.5));
            self.canvas.text((x + 24.0, y), "lost", RED);
        }
        self.canvas.text((MARGIN, self.size.1 - 20.0), note, GREY);
    }
}

/// Returns the words for a step that decides an instance.
fn decision(mark: &Mark, entry: &Entry) -> Option<String> {
    let how = match mark.path? {
        Path::Fast => "fast path",
        Path::Slow => "slow path",
        Path::Recovery => "recovered",
    };
    let change = entry.events().find_map(|event| match event {
        Event::Status(change) if change.path() == mark.path => Some(change),
        _ => None,
    })?;
    let deps = change.after.deps;
    let after = if deps == Dependencies::NONE { String::new() } else { format!(", deps {deps}") };
    Some(format!("{} {how}{after}", change.instance))
}

/// The size of a slide of 16:9. A diagram with many columns is wider.
const SLIDE: Point = (1280.0, 720.0);
const PITCH_MIN: f64 = 23.0;

const MARGIN: f64 = 20.0;
const TOP: f64 = 44.0;
const RIGHT: f64 = 40.0;
const BOTTOM: f64 = 90.0;

/// The radius of a step that changes a phase, and of any other.
const DISC: f64 = 10.0;
const DOT: f64 = 4.5;

/// The distance from a line to its clients, and to the cross of a message that does not reach it.
const CLIENT: f64 = 34.0;
const LOST_BEFORE: f64 = 28.0;

const WORDS_MAX: usize = 36;

const INK: &str = "#111111";
const GREY: &str = "#626262";
const LANE: &str = "#a8a8a8";
const RED: &str = "#d70000";

/// The colours of the commands.
const COMMANDS: [&str; COLOURS] = ["#b35900", "#005fd7", "#af0087", "#007a1f"];
