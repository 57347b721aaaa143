//! The trace: a row for each step, or a line for each single event.

mod events;
mod steps;

use std::sync::Arc;

use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use crate::cells::area::take_top;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::press::char;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::Offer;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::panes::trace::steps::Table;
use crate::widgets::draw::{Hold, draw_lines, framed_view, offers, welcome};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use crate::widgets::run_list::{RunList, Unit};
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_analysis::explain::question::Question;
use epaxos_analysis::explain::sentence;
use epaxos_observe::events::log::{Entry, instance_of};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;

const CONTEXT: KeyContext = KeyContext::Pane("trace");

/// The keys of the pane.
const KEYS: &[TableRow] = &[
    bind(
        CONTEXT,
        &[ENTER],
        Action::Pane(PaneKey::Open),
        "open",
        "Show all events of the selected step, or explain the selected event",
    ),
    bind(
        CONTEXT,
        &[char('b')],
        Action::Pane(PaneKey::Fold),
        "steps/events",
        "Show a line for each single event, or a row for each step again",
    ),
];

/// The list of steps or events.
#[derive(Clone, Debug, Default)]
pub struct TracePane {
    /// The displayed rows and the selection.
    pub list: RunList,
}

impl Pane for TracePane {
    fn keys(&self) -> &'static [TableRow] {
        KEYS
    }

    fn titles(&self) -> &'static [&'static str] {
        &["Trace"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        cx.set_trace_filter(self.list.filter.query());
        self.list.scan(cx.view(), cx.timeline.switches());
        self.list.keep_in_view(cx.view(), place.height(self.headings(place)));
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => {
                self.list.move_by(cx.view(), to.by(place.height(self.headings(place))));
            }
            PaneKey::Open => return self.open(cx),
            // A key file may bind this command on another screen.
            PaneKey::Fold if !place.area.is_empty() => self.list.change_unit(cx.view()),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) | PaneKey::Fold => Some(true),
            PaneKey::Open => Some(self.list.selected_step(cx.view()).is_some()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.place(cx.view()).offset + place.row_at(at, self.headings(place))?;
        let number = self.list.number(cx.view(), index)?;
        self.list.select(cx.view(), index);
        usize::try_from(number).ok().map(Clicked::Item)
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        match to {
            Navigation::Event(entry) | Navigation::Link(ClauseLink::Entry(entry)) => {
                self.list.scan(cx.view(), cx.timeline.switches());
                self.list.select_step(cx.view(), *entry);
            }
            Navigation::LastStep | Navigation::Continue => self.list.release(),
            _ => {}
        }
    }

    fn filter(&self) -> Option<&ListFilter> {
        Some(&self.list.filter)
    }

    fn filter_mut(&mut self) -> Option<&mut ListFilter> {
        Some(&mut self.list.filter)
    }

    fn filter_changed(&mut self, _cx: &mut PaneContext) {
        self.list.reset();
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let entry = self.list.selected_step(cx.view());
        FocusedItem {
            replica: entry.map(|entry| entry.step.replica),
            entry: entry.map(|entry| entry.id),
            previews: false,
        }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        let line = self.selected_line(cx.view()).map(ToString::to_string);
        line.or_else(|| self.list.selected_step(cx.view()).map(TraceLine::texts))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let title = self.list.filter.title("Trace");
        let hold = Hold::when(!self.list.follow);
        let mut rows = framed_view(frame, place, cx, [&title, &self.remark(cx.view())], hold);
        if cx.view().log.is_empty() {
            return render_empty(frame, rows, cx);
        }
        if self.list.unit() == Unit::Line {
            return events::render(frame, place, &self.list, cx);
        }
        let heading = take_top(&mut rows, self.headings(place));
        let position = self.list.place(cx.view());
        let indices = (position.offset..).take(usize::from(rows.height));
        let steps: Vec<_> = indices.map_while(|index| self.list.step(cx.view(), index)).collect();
        let mut table = Table::new(cx, usize::from(rows.width));
        table.fit_commands(cx, &steps);
        draw_lines(frame, heading, vec![table.heading(cx)]);
        let lines = (position.offset..).zip(steps).map(|(index, entry)| {
            let is_selected = index == position.selected && (place.focused || !self.list.follow);
            table.row(cx, entry, is_selected)
        });
        draw_lines(frame, rows, lines.collect());
    }
}

impl TracePane {
    /// Returns the number of rows with the titles of the columns. A low pane needs all its rows for steps.
    fn headings(&self, place: Placement) -> u16 {
        u16::from(self.list.unit() == Unit::Step && place.height(0) >= HEADED_FROM)
    }

    fn selected_line<'a>(&self, view: &'a View) -> Option<&'a TraceLine> {
        self.list.line(view, self.list.place(view).selected)
    }

    /// Explains the selected event, or lists the events of the selected step.
    fn open(&self, cx: &mut PaneContext) -> Handled {
        if let Some(line) = self.selected_line(cx.view()) {
            let question = Question::new(events::subject(line));
            if let Some(instance) = line.instance() {
                cx.selection_mut().select_for_answer(Some(instance));
            }
            return Handled::action(question);
        }
        let Some(entry) = self.list.selected_step(cx.view()).map(Arc::clone) else {
            return Handled::Ignored;
        };
        if let Some(instance) = instance_of(&entry) {
            cx.selection_mut().select(instance);
        }
        cx.show_lines(format!("Step #{}", entry.id), description(cx.view(), &entry));
        Handled::Done
    }

    /// Returns the number of rows.
    fn remark(&self, view: &View) -> String {
        let noun = if self.list.unit() == Unit::Step { "step" } else { "event" };
        let kept = self.list.kept(view);
        let all = counted(kept.end - kept.start, noun);
        let mut remark =
            if self.list.is_filtered() { format!("{} of {all}", self.list.len(view)) } else { all };
        if kept.start > 0 {
            remark = format!("{remark}, {} truncated", kept.start);
        }
        if view.config.external && self.list.unit() == Unit::Step {
            remark.push_str(", effects inferred");
        }
        remark
    }
}

/// Returns a sentence about a step, and all its events.
fn description(view: &View, entry: &Arc<Entry>) -> Vec<String> {
    let events = TraceLine::of(entry, 0).into_iter().map(|line| format!("{line:#}"));
    [sentence(view, entry), String::new()].into_iter().chain(events).collect()
}

/// Says what will appear, and how to enlarge a view.
fn render_empty(frame: &mut Frame, rows: Rect, cx: &Context) {
    let mut lines = vec![" Each step of each replica appears here."];
    if welcome::is_due(cx) && rows.width + 2 < frame.area().width {
        lines.extend([" To enlarge a view, click its title,", " or type its name, such as trace."]);
    }
    let lines = lines.into_iter().map(|line| Line::styled(line, cx.theme().dim()));
    draw_lines(frame, rows, lines.collect());
    offers::mark(frame, rows, [Offer::line("trace")], cx);
}

/// The number of rows from which the columns have titles.
const HEADED_FROM: usize = 10;
