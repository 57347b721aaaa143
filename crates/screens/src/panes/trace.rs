//! The trace: a line for each event.

pub(crate) mod list;

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::cells::theme::Theme;
use crate::command::action::Action;
use crate::command::keys::KeyContext;
use crate::command::keys::table::{ENTER, TableRow, bind};
use crate::command::offer::Offer;
use crate::command::pane_key::PaneKey;
use crate::model::context::{Context, Navigation};
use crate::model::following::Following;
use crate::model::selection::FocusedItem;
use crate::panes::trace::list::TraceList;
use crate::widgets::draw::{Hold, dependencies, draw_lines, framed_view, offers, row_of, welcome};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::{Clicked, Handled, ListFilter, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::explain::answer::ClauseLink;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_analysis::export::trace::gap;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::trace::{TraceLine, TracePart};
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::instance::Phase;

const CONTEXT: KeyContext = KeyContext::Pane("trace");

/// The keys of the pane.
const KEYS: &[TableRow] = &[bind(
    CONTEXT,
    &[ENTER],
    Action::Pane(PaneKey::Open),
    "open",
    "Show the whole message or step of the selected line",
)];

/// The list of trace lines.
#[derive(Clone, Debug, Default)]
pub struct TracePane {
    /// The displayed lines and the selection.
    pub list: TraceList,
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
        self.list.keep_in_view(cx.view(), place.height(0));
    }

    fn handle(&mut self, command: PaneKey, place: Placement, cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.list.move_by(cx.view(), to.by(place.height(0))),
            PaneKey::Open => {
                let Some(line) = self.list.selected(cx.view()) else { return Handled::Ignored };
                let question = Question::new(subject(line));
                if let Some(instance) = line.instance() {
                    cx.selection_mut().select_for_answer(Some(instance));
                }
                return Handled::action(question);
            }
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            PaneKey::Open => Some(self.list.selected(cx.view()).is_some()),
            _ => None,
        }
    }

    fn click(&mut self, at: Position, place: Placement, cx: &mut PaneContext) -> Option<Clicked> {
        let index = self.list.place(cx.view()).offset + place.row_at(at, 0)?;
        let line = self.list.line(cx.view(), index).map(|line| line.n)?;
        self.list.select(cx.view(), index);
        usize::try_from(line).ok().map(Clicked::Item)
    }

    fn navigate(&mut self, to: &Navigation, cx: &mut PaneContext) {
        match to {
            Navigation::Event(entry) | Navigation::Link(ClauseLink::Entry(entry)) => {
                self.list.scan(cx.view(), cx.timeline.switches());
                self.list.select_entry(cx.view(), *entry);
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
        let line = self.list.selected(cx.view());
        let (replica, entry) = (line.map(TraceLine::replica), line.map(|line| line.entry.id));
        FocusedItem { replica, entry, previews: false }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        self.list.selected(cx.view()).map(ToString::to_string)
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let title = self.list.filter.title("Trace");
        let rows = framed_view(
            frame,
            place,
            cx,
            [&title, &self.remark(cx)],
            Hold::when(!self.list.follow),
        );
        if cx.view().trace_len == 0 {
            return render_empty(frame, rows, cx);
        }
        // Beside other panes, the lines need all the room.
        let has_times =
            place.area.width == frame.area().width && place.area.height * 2 > frame.area().height;
        let position = self.list.place(cx.view());
        let seen = (position.offset..self.list.len(cx.view())).take(usize::from(rows.height));
        let lines = seen.filter_map(|index| {
            let line = self.list.line(cx.view(), index)?;
            let before = index.checked_sub(1).and_then(|before| self.list.line(cx.view(), before));
            let first = index == position.offset
                || before.is_none_or(|before| before.entry.id != line.entry.id);
            let focused = index == position.selected && place.focused;
            let times = has_times.then(|| times(line, before, first));
            Some(row(cx, line, first, focused, times, usize::from(rows.width)))
        });
        draw_lines(frame, rows, lines.collect());
    }
}

impl TracePane {
    /// Returns the number of lines.
    fn remark(&self, cx: &Context) -> String {
        let count = self.list.len(cx.view());
        let mut remark = if self.list.is_filtered() {
            format!("{count} of {}", counted(cx.view().trace.len(), "line"))
        } else {
            counted(count, "line")
        };
        let truncated = cx.view().trace_truncated();
        if truncated > 0 {
            remark = format!("{remark}, {truncated} truncated");
        }
        remark
    }
}

/// Says what will appear, and how to enlarge a view.
fn render_empty(frame: &mut Frame, rows: Rect, cx: &Context) {
    let mut lines = vec![" Each step of each replica appears here."];
    if welcome::is_due(cx) && rows.width + 2 < frame.area().width {
        lines.extend([
            "",
            " To enlarge a view, click its title,",
            " or type its name, such as trace.",
        ]);
    }
    let lines = lines.into_iter().map(|line| Line::styled(line, cx.theme().dim()));
    draw_lines(frame, rows, lines.collect());
    offers::mark(frame, rows, [Offer::line("trace")], cx);
}

/// Returns the message of a line, or else its step.
fn subject(line: &TraceLine) -> About {
    let message = match line.part() {
        TracePart::Input(input) => input.message(),
        TracePart::Effect(Effect::Send(envelope)) => Some(envelope),
        TracePart::Effect(_) => None,
    };
    message.map_or(About::Entry(line.entry.id), |envelope| About::Message(envelope.id))
}

/// Returns the time of a line and the gap since the line above. The further lines of a step have neither.
fn times(line: &TraceLine, above: Option<&TraceLine>, is_first: bool) -> String {
    let time = line.entry.time;
    let gap = gap(above.map(|above| above.entry.time), time);
    let times = format!("{:>3}.{:03}s {gap:>6} ", time.as_secs(), time.subsec_millis());
    if is_first { times } else { " ".repeat(text::width(&times)) }
}

fn row(
    cx: &Context,
    line: &TraceLine,
    first: bool,
    focused: bool,
    times: Option<String>,
    columns: usize,
) -> Line<'static> {
    let theme = cx.theme();
    let mark = if focused { glyphs::SELECTED } else { " " };
    // Only the first visible line of a step shows its number.
    let number = format!("#{}", line.entry.id);
    let shown = if first { number.as_str() } else { "" };
    let numbers = text::width(&format!("#{} ", cx.view().log.len())).max(6);
    let times = times.unwrap_or_default();
    let room = columns.saturating_sub(text::width(mark) + text::width(&times) + numbers);
    let spans = vec![
        whole(mark, 1, theme.accent()),
        Span::styled(times, theme.dim()),
        cell(shown, numbers, theme.dim()),
        whole(&fitted(cx, line, room), room, style(theme, line)),
    ];
    row_of(theme, spans, focused)
}

/// Returns a line in at most `columns`. Dependencies that would be cut give way to their change.
fn fitted(cx: &Context, line: &TraceLine, columns: usize) -> String {
    let whole = format!("{line:#}");
    let shortened = text::trace(&whole, columns);
    let (attributes, message) = match line.part() {
        TracePart::Input(StepInput::Deliver(envelope))
        | TracePart::Effect(Effect::Send(envelope)) => {
            (envelope.message.attributes().copied(), Some(&envelope.message))
        }
        TracePart::Effect(Effect::Event(event)) => match &**event {
            Event::Status(change) => (Some(change.after), None),
            _ => (None, None),
        },
        _ => (None, None),
    };
    let Some((attributes, id)) = attributes.zip(line.instance()) else { return shortened };
    let listed = format!("deps={}", attributes.deps);
    if shortened.contains(&listed) {
        return shortened;
    }
    let is_same = || message.is_some_and(|message| dependencies::is_same_reply(cx.view(), message));
    let change = match dependencies::added(cx.view(), id, &attributes.deps) {
        Some(added) => format!("deps {added}"),
        None if is_same() => "same deps".to_owned(),
        None => return shortened,
    };
    let with_seq = text::trace(&whole.replacen(&listed, &change, 1), columns);
    if with_seq.contains(&change) {
        return with_seq;
    }
    // Long names leave no room for both attributes.
    text::trace(&whole.replacen(&attributes.to_string(), &change, 1), columns)
}

fn style(theme: Theme, line: &TraceLine) -> Style {
    match line.part() {
        TracePart::Input(StepInput::Drop(_) | StepInput::Lose(_) | StepInput::Panic(_)) => {
            theme.bad()
        }
        TracePart::Input(StepInput::Duplicate(..)) => theme.notable(),
        TracePart::Input(_) => theme.text(),
        TracePart::Effect(Effect::Send(_)) => theme.dim(),
        TracePart::Effect(Effect::Reply(_)) => theme.strong(),
        TracePart::Effect(Effect::Event(event)) => match &**event {
            Event::Change(_) | Event::Members { .. } => theme.membership(),
            Event::Proposed { .. } => theme.strong(),
            Event::Status(change) => theme.phase(change.to),
            Event::Executed { .. } => theme.phase(Phase::Executed),
            Event::Lagging { .. } => theme.bad(),
            Event::Recovering { .. }
            | Event::CaughtUp
            | Event::HeldBack { .. }
            | Event::SnapshotInstalled { .. }
            | Event::Silent { .. }
            | Event::AnswersAgain { .. }
            | Event::RuleApplied { .. }
            | Event::TimerFired(_) => theme.notable(),
            Event::Blocked { .. }
            | Event::Ignored { .. }
            | Event::Joined { .. }
            | Event::Truncated { .. }
            | Event::Repeated { .. }
            | Event::Searched { .. } => theme.dim(),
        },
    }
}
