//! The trace as a table, with one aligned row for each step: what arrived, and what it did.

use std::sync::Arc;

use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::model::context::Context;
use crate::widgets::draw::step::{Arrival, Sender};
use crate::widgets::draw::{effects, row_of};
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;

/// The widths of the columns, each with the blank after it. A column without room has 0.
pub(super) struct Table {
    number: usize,
    time: usize,
    /// Whether a client has a name, and the arrow a blank on each side.
    is_route_wide: bool,
    message: usize,
    instance: usize,
    attributes: usize,
    effect: usize,
}

impl Table {
    /// Divides `columns`. The widths depend on the length of the run and not on the visible rows, so that they stay
    /// while the rows move.
    pub(super) fn new(cx: &Context, columns: usize) -> Self {
        let view = cx.view();
        let number = text::width(&format!("#{} ", view.log.len())).max(NUMBER_MIN);
        let slots = view.ids().map(|id| view.replica(id).counters.proposals).max().unwrap_or(0);
        let instance = text::width(&format!("R0.{slots} "));
        // The first further digits come out of the effects, so that no column goes while the user steps.
        let digits =
            (number + instance).saturating_sub(DIGITS_SPARE).max(NUMBER_MIN + INSTANCE_MIN);
        let mut spare = columns.saturating_sub(1 + digits + ROUTE + MESSAGE + EFFECT_MIN);
        let mut take = |width: usize| {
            let fits = width <= spare;
            spare -= if fits { width } else { 0 };
            if fits { width } else { 0 }
        };
        let attributes = take(ATTRIBUTES);
        let last = view.log.iter().next_back().map_or(0, |entry| entry.time.as_secs());
        let time = text::width(&format!("{last:>3}.000s "));
        // Beside other panes, the effects matter more.
        let time = if columns >= TIMED_FROM { take(time) } else { 0 };
        take(EFFECT_SHORT - EFFECT_MIN);
        let route = take(WIDE_ROUTE - ROUTE);
        take(EFFECT - EFFECT_SHORT);
        let attributes = attributes + take(ATTRIBUTES);
        take(EFFECT);
        let message = MESSAGE + take(MESSAGE);
        let attributes = attributes + take(2 * ATTRIBUTES);
        let used = 1 + number + time + ROUTE + route + message + instance + attributes;
        let effect = columns.saturating_sub(used);
        Self { number, time, is_route_wide: route > 0, message, instance, attributes, effect }
    }

    /// Gives long commands the columns that the attributes of these steps leave blank.
    pub(super) fn fit_commands(&mut self, cx: &Context, steps: &[&Arc<Entry>]) {
        let arrivals = || steps.iter().map(|entry| Arrival::of_step(cx, entry));
        let proposals =
            steps.iter().filter(|entry| matches!(entry.step.input, StepInput::Propose(_)));
        let names = proposals.map(|entry| text::width(&Arrival::of_step(cx, entry).name) + 1);
        let lacking = names.max().unwrap_or(0).saturating_sub(self.message);
        if lacking == 0 {
            return;
        }
        let attributes = arrivals().filter_map(|arrival| arrival.attributes);
        let widths = attributes.map(|own| own.line(cx.theme(), self.attributes).width() + 1);
        let moved = lacking.min(self.attributes.saturating_sub(widths.fold(ATTRIBUTES, Ord::max)));
        self.message += moved;
        self.attributes -= moved;
    }

    pub(super) fn heading(&self, cx: &Context) -> Line<'static> {
        let style = cx.theme().heading();
        Line::from(vec![
            whole("", 1 + self.number, style),
            cell(&text::right("time", self.time.saturating_sub(1)), self.time, style),
            Span::styled(if self.is_route_wide { "  from → to " } else { "route " }, style),
            cell("message", self.message, style),
            cell("inst", self.instance, style),
            cell("seq {deps}", self.attributes, style),
            whole("effect", self.effect, style),
        ])
    }

    pub(super) fn row(&self, cx: &Context, entry: &Arc<Entry>, is_selected: bool) -> Line<'static> {
        let theme = cx.theme();
        let arrival = Arrival::of_step(cx, entry);
        let time = format!("{}.{:03}s", entry.time.as_secs(), entry.time.subsec_millis());
        // The eye finds the steps of the selected instance among the others.
        let is_related = arrival.instance.is_some() && arrival.instance == cx.selection.instance;
        let instance = arrival.instance.map(|id| id.to_string()).unwrap_or_default();
        let mut spans = vec![
            whole(if is_selected { glyphs::SELECTED } else { " " }, 1, theme.accent()),
            cell(&format!("#{}", entry.id), self.number, theme.dim()),
            cell(&text::right(&time, self.time.saturating_sub(1)), self.time, theme.dim()),
            Span::raw(self.route(&arrival)),
            cell(&arrival.name, self.message, arrival.style),
            cell(&instance, self.instance, if is_related { theme.strong() } else { theme.text() }),
        ];
        let room = self.attributes.saturating_sub(1);
        let attributes = if room > 0 { arrival.attributes } else { None };
        let attributes = attributes.map(|own| own.line(theme, room)).unwrap_or_default();
        spans.extend(padded(attributes, self.attributes));
        spans.extend(padded(effects::line(cx, entry, self.effect), self.effect));
        row_of(theme, spans, is_selected)
    }

    fn route(&self, arrival: &Arrival) -> String {
        let to = arrival.to;
        let arrow = glyphs::TO;
        match (arrival.from, self.is_route_wide) {
            (Sender::Replica(from), true) => format!("    {from} {arrow} {to} "),
            (Sender::Replica(from), false) => format!("{from}{arrow}{to} "),
            (Sender::Client, true) => format!("client {arrow} {to} "),
            (Sender::Client, false) => format!("  {arrow}{to} "),
            (Sender::Nobody, true) => format!("         {to} "),
            (Sender::Nobody, false) => format!("   {to} "),
        }
    }
}

/// Returns the parts of a line, and blanks up to a width.
fn padded(line: Line<'static>, columns: usize) -> impl Iterator<Item = Span<'static>> {
    let blanks = Span::raw(" ".repeat(columns.saturating_sub(line.width())));
    line.spans.into_iter().chain([blanks])
}

const NUMBER_MIN: usize = 4;
const INSTANCE_MIN: usize = 5;
const DIGITS_SPARE: usize = 3;
const ROUTE: usize = 6;
const WIDE_ROUTE: usize = 12;
const MESSAGE: usize = 15;
const ATTRIBUTES: usize = 11;

/// The width from which the steps have their times.
const TIMED_FROM: usize = 78;

/// The widths of `fast path, answers ok`, and of longer effects.
const EFFECT_MIN: usize = 21;
const EFFECT_SHORT: usize = 24;
const EFFECT: usize = 33;
