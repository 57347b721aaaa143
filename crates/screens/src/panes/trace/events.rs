//! The trace with a line for each single event, as a pipe prints it.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::cells::text::{cell, whole};
use crate::cells::theme::Theme;
use crate::model::context::Context;
use crate::widgets::draw::{dependencies, draw_lines, row_of};
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use crate::widgets::run_list::RunList;
use epaxos_analysis::explain::question::About;
use epaxos_analysis::export::trace::gap;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::trace::{TraceLine, TracePart};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::instance::Phase;

pub(super) fn render(frame: &mut Frame, place: Placement, list: &RunList, cx: &Context) {
    let rows = place.rows(0);
    // Beside other panes, the lines need all the room.
    let has_times =
        place.area.width == frame.area().width && place.area.height * 2 > frame.area().height;
    let position = list.place(cx.view());
    let seen = (position.offset..list.len(cx.view())).take(usize::from(rows.height));
    let lines = seen.filter_map(|index| {
        let line = list.line(cx.view(), index)?;
        let before = index.checked_sub(1).and_then(|before| list.line(cx.view(), before));
        let first = index == position.offset
            || before.is_none_or(|before| before.entry.id != line.entry.id);
        let focused = index == position.selected && place.focused;
        let times = has_times.then(|| times(line, before, first));
        Some(row(cx, line, first, focused, times, usize::from(rows.width)))
    });
    draw_lines(frame, rows, lines.collect());
}

/// Returns the message of a line, or else its step.
pub(super) fn subject(line: &TraceLine) -> About {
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
