//! Paints a diagram into cells: first the lines of the replicas, then the messages, and the labels on top.

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;

use crate::cells::glyphs;
use crate::cells::text;
use crate::model::context::Context;
use crate::panes::space_time::arrows::{self, Stroke};
use crate::panes::space_time::geometry::Geometry;
use crate::panes::space_time::labels;
use crate::widgets::frame::Frame;
use epaxos_analysis::diagram::{Fate, Item, Lane, Lifeline, Mark};
use epaxos_observe::causality::{CausalOrder, Moment};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// A diagram with its cursor.
pub(super) struct Painter<'a> {
    pub cx: &'a Context,
    pub geometry: &'a Geometry,
    pub cursor: Option<Item>,
    /// The steps that are concurrent with this moment are dim.
    pub cone: Option<Moment>,
}

impl Painter<'_> {
    /// Paints it. `names` are the cells to the left of the lanes.
    pub(super) fn paint(&self, frame: &mut Frame, names: Rect) {
        let Geometry { diagram, area, .. } = self.geometry;
        for lane in &diagram.lanes {
            self.lane(frame, names, lane);
        }
        let mut strokes: Vec<Stroke> =
            diagram.marks.iter().filter_map(|mark| self.stroke(mark)).collect();
        strokes.sort_by_key(|stroke| !stroke.is_background);
        arrows::render(frame, *area, &strokes, self.cx.settings.ascii);
        self.clients(frame);
        for mark in &diagram.marks {
            self.label(frame, mark);
        }
    }

    fn lane(&self, frame: &mut Frame, names: Rect, lane: &Lane) {
        let Geometry { area, .. } = self.geometry;
        let theme = self.cx.theme();
        let Some(y) = self.geometry.y(lane.replica).filter(|y| *y < area.bottom()) else { return };
        let is_down = lane.states.last().is_some_and(|(_, state)| *state == Lifeline::Down);
        let style = if is_down { theme.bad() } else { theme.strong() };
        let name = text::cut(&name(self.cx, lane.replica), names.width.saturating_sub(1).into());
        frame.buffer_mut().set_stringn(names.x, y, name, names.width.into(), style);
        for (column, state) in &lane.states {
            let start = u16::try_from(self.geometry.x(*column)).unwrap_or(0).max(area.x);
            let sign = match state {
                Lifeline::Working => "─",
                Lifeline::Sealed => "═",
                Lifeline::Joining => "┄",
                Lifeline::Down | Lifeline::Absent => " ",
            };
            for x in start..area.right() {
                frame.buffer_mut()[(x, y)].set_symbol(sign).set_style(theme.faint());
            }
        }
    }

    /// Returns the colour of an instance at a mark. `None` in the background.
    fn colour(&self, mark: &Mark, instance: Option<InstanceId>) -> Option<Style> {
        let is_concurrent = |moment: &Moment| {
            let Item::Step(id) = mark.item else { return false };
            let entry = self.cx.view().log.get(id);
            entry.is_some_and(|entry| entry.moment.order(moment) == CausalOrder::Concurrent)
        };
        if self.cone.as_ref().is_some_and(is_concurrent) {
            return None;
        }
        self.geometry.colours.of(instance).map(|number| self.cx.theme().command(number))
    }

    fn stroke(&self, mark: &Mark) -> Option<Stroke> {
        let arrow = mark.arrow?;
        let colour = self.colour(mark, mark.instance);
        Some(Stroke {
            from: (self.geometry.x(arrow.sent), self.geometry.y(arrow.from)?),
            to: self.geometry.cell(mark)?,
            style: colour.unwrap_or(self.cx.theme().faint()),
            is_dotted: arrow.fate == Fate::InFlight,
            is_background: colour.is_none(),
        })
    }

    fn label(&self, frame: &mut Frame, mark: &Mark) {
        let theme = self.cx.theme();
        let Some(at) = self.geometry.cell(mark) else { return };
        let style = match self.colour(mark, mark.instance) {
            _ if mark.is_crash || mark.has_fate(Fate::Lost) => theme.bad(),
            Some(colour) => colour.patch(theme.strong()),
            None if mark.instance.is_none() && mark.remark.is_some() => theme.notable(),
            None => theme.dim(),
        };
        let style =
            if self.cursor == Some(mark.item) { style.patch(theme.selection()) } else { style };
        let has_colour = self.geometry.colours.of(mark.instance).is_some();
        self.write(frame, at, &labels::on_line(mark, has_colour), style);
        let executions = if has_colour { labels::executions(mark) } else { &[] };
        for (x, id) in (at.x..self.geometry.area.right()).zip(executions) {
            let colour = self.colour(mark, Some(*id)).unwrap_or(theme.dim());
            frame.buffer_mut()[(x, at.y)].set_style(colour);
        }
        if self.cursor == Some(mark.item) {
            self.write(frame, Position::new(at.x - 1, at.y), glyphs::SELECTED, theme.accent());
        }
    }

    /// Writes the requests and the answers of the coloured commands beside their lines, where they have room.
    fn clients(&self, frame: &mut Frame) {
        let Geometry { diagram, area, .. } = self.geometry;
        let lines: Vec<u16> =
            diagram.lanes.iter().filter_map(|lane| self.geometry.y(lane.replica)).collect();
        let mut taken: Vec<Rect> = Vec::new();
        let requests = diagram
            .marks
            .iter()
            .filter_map(|mark| Some((mark, mark.request.as_ref()?, mark.instance, ["↓", "↑"])));
        let answers = diagram.marks.iter().filter_map(|mark| {
            let (words, instance) = mark.answer.as_ref()?;
            Some((mark, words, *instance, ["↑", "↓"]))
        });
        for (mark, words, instance, [from_above, from_below]) in requests.chain(answers) {
            let Some((at, style)) = self.geometry.cell(mark).zip(self.colour(mark, instance))
            else {
                continue;
            };
            let mut sides = [(at.y.wrapping_sub(1), from_above), (at.y + 1, from_below)];
            // No arrow passes below the last line.
            if lines.last() == Some(&at.y) {
                sides.reverse();
            }
            let width = u16::try_from(text::width(words) + 3).unwrap_or(u16::MAX);
            let is_free = |(y, _): &(u16, &str)| {
                let cells = Rect::new(at.x, *y, width, 1);
                area.contains(Position::new(at.x, *y))
                    && !lines.contains(y)
                    && !taken.iter().any(|other| other.intersects(cells))
            };
            if let Some((y, arrow)) = sides.into_iter().find(is_free) {
                taken.push(Rect::new(at.x, y, width, 1));
                self.write(frame, Position::new(at.x, y), &format!("{arrow} {words}"), style);
            }
        }
    }

    fn write(&self, frame: &mut Frame, at: Position, words: &str, style: Style) {
        let room = usize::from(self.geometry.area.right() - at.x);
        let style = Style::reset().patch(style);
        frame.buffer_mut().set_stringn(at.x, at.y, text::cut(words, room), room, style);
    }
}

/// Returns the name of a lane, with its site if it has one.
pub(super) fn name(cx: &Context, replica: ReplicaId) -> String {
    let topology = cx.view().conditions.topology.as_ref();
    topology
        .map_or_else(|| replica.to_string(), |sites| format!("{replica} {}", sites.site(replica)))
}
