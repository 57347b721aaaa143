//! The timeline: the steps around the current position, in one line.

use std::cmp::Ordering;

use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::area::split;
use crate::cells::glyphs;
use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::members;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::frame::Frame;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_observe::events::replay_step::ReplayInput;
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;

/// Draws as many steps as fit around the current position, and a slider for the whole run.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let (steps, slider) = parts(area);
    if !steps.is_empty() {
        let line: Line = cells(cx, steps.width.into()).into_iter().map(|cell| cell.span).collect();
        frame.render_widget(line, steps);
    }
    frame.render_widget(knob(cx, slider.width.saturating_sub(1).into()), slider);
}

/// Returns the step at a position on the screen, as the number of steps up to and including it. On
/// the slider, the result corresponds to the place along it.
pub(crate) fn place_at(cx: &Context, place: Position, area: Rect) -> Option<u64> {
    let (steps, slider) = parts(area);
    if slider.contains(place) {
        let along = u64::from(place.x - slider.x);
        return (cx.timeline.branch().len() * along).checked_div((slider.width - 1).into());
    }
    let mut left = usize::from(place.x.checked_sub(area.x)?);
    let is_hit = |cell: &TimelineCell| {
        let is_hit = left < cell.span.width();
        left = left.saturating_sub(cell.span.width());
        is_hit
    };
    steps.contains(place).then(|| cells(cx, steps.width.into()))?.into_iter().find(is_hit)?.at
}

/// Returns the areas of the steps and of the slider. A short line has only the slider.
fn parts(area: Rect) -> (Rect, Rect) {
    split(area, if area.width >= WITH_STEPS { area.width - area.width / 4 } else { 0 })
}

/// The width from which the line shows single steps.
const WITH_STEPS: u16 = 36;

/// Returns the slider: the part that has passed, the knob, the rest, and a mark for each bookmark.
fn knob(cx: &Context, width: u64) -> Line<'static> {
    let theme = cx.theme();
    let (branch, at) = cx.timeline.position();
    let column =
        |at: u64| (width * at).checked_div(cx.timeline.branch().len()).unwrap_or(width).min(width);
    let marks: Vec<u64> = cx.timeline.bookmarks_along(branch).map(|(at, _)| column(at)).collect();
    let sign = |here: u64| match here.cmp(&column(at)) {
        Ordering::Equal => Span::styled(glyphs::DECISION, theme.accent()),
        _ if marks.contains(&here) => Span::styled(BOOKMARK, theme.accent()),
        Ordering::Less => Span::styled("━", theme.faint()),
        Ordering::Greater => Span::styled("─", theme.faint()),
    };
    (0..=width).map(sign).collect()
}

const BOOKMARK: &str = "┃";

/// The most columns of the name of a bookmark.
const NAME_MAX: usize = 16;

/// A step on the timeline, or a sign for omitted steps.
struct TimelineCell {
    /// The number of steps up to and including this one; `None` for the sign.
    at: Option<u64>,
    span: Span<'static>,
}

/// Returns the steps around the current position, as many as fit.
fn cells(cx: &Context, width: usize) -> Vec<TimelineCell> {
    let theme = cx.theme();
    let (_, at) = cx.timeline.position();
    let past = !cx.showing().is_live();
    let at = if past { at } else { cx.view().log.len() };
    let end = if past { cx.timeline.branch().len() } else { at };
    let mut left = width.saturating_sub(2);
    // A third of the line is for the steps after the current position, if any.
    let mut behind = if end > at { left * 2 / 3 } else { left };
    let cut = || TimelineCell { at: None, span: Span::styled("…", theme.dim()) };
    let bookmarks: Vec<_> = cx.timeline.bookmarks_along(cx.timeline.position().0).collect();
    let marks_at = |position: u64| {
        let here = bookmarks.iter().filter(move |(at, _)| *at == position);
        here.map(move |(_, name)| {
            let words = format!(" {BOOKMARK}{} ", text::cut(name, NAME_MAX));
            TimelineCell { at: Some(position), span: Span::styled(words, theme.accent()) }
        })
    };
    // A bookmark stands before the first step of its chapter.
    let with_marks = |number: u64| marks_at(number).chain([cell(cx, number, number + 1 == at)]);
    let mut cells = Vec::new();
    for cell in (0..at).flat_map(with_marks).rev() {
        let needed = cell.span.width();
        if needed > behind {
            cells.push(cut());
            break;
        }
        behind -= needed;
        left -= needed;
        cells.push(cell);
    }
    cells.reverse();
    for cell in (at..end).flat_map(with_marks).chain(marks_at(end)) {
        let needed = cell.span.width();
        if needed > left {
            cells.push(cut());
            break;
        }
        left -= needed;
        cells.push(cell);
    }
    cells
}

/// Returns a step. A message is a dot, unless it commits an instance. All other steps have words.
fn cell(cx: &Context, number: u64, is_current: bool) -> TimelineCell {
    let theme = cx.theme();
    let (branch, _) = cx.timeline.position();
    let (words, style) = if let Some(entry) = cx.view().log.get(number) {
        describe(cx, entry)
    } else {
        let step = cx.timeline.run_tree().step(branch, number);
        (step.and_then(|step| words(cx, &step.input, step.replica)), theme.dim())
    };
    let span = match (words, is_current) {
        (words, true) => {
            let words = words.map(|words| format!(" {words}")).unwrap_or_default();
            let style = if cx.showing().is_live() { style } else { theme.selection() };
            Span::styled(format!(" [#{number}{words}] "), style)
        }
        (Some(words), false) => Span::styled(format!(" {words} "), style),
        (None, false) if cx.settings.ascii => Span::styled(".", style),
        (None, false) => Span::styled("•", style),
    };
    TimelineCell { at: Some(number + 1), span }
}

/// Returns the words for the input of a replica. `None` for the fate of a message.
fn words(cx: &Context, input: &ReplayInput, replica: ReplicaId) -> Option<String> {
    let event = match input {
        ReplayInput::Deliver(_)
        | ReplayInput::Drop(_)
        | ReplayInput::Lose(_)
        | ReplayInput::Duplicate(..) => return None,
        ReplayInput::Propose(commands) => return Some(proposal(commands)),
        // Another implementation has sent something, for a reason that is not visible.
        ReplayInput::Wake if cx.view().config.external => return None,
        ReplayInput::Wake => "timer",
        ReplayInput::Crash | ReplayInput::Panic(_) | ReplayInput::Failed(_) => "crash",
        ReplayInput::Restart => "restart",
        ReplayInput::Reconnect(_) => "reconnect",
        ReplayInput::Unreachable(peers) => return Some(format!("{replica} cannot reach {peers}")),
        ReplayInput::Wipe(_) => "wipe",
        ReplayInput::Change(_) => "change",
        ReplayInput::Load(_) => "load",
        ReplayInput::Show(_) => "gap",
    };
    Some(format!("{event} {replica}"))
}

fn proposal(commands: &[Command]) -> String {
    match commands {
        [sweep] if sweep.is_sweep() => sweep.to_string(),
        [Command { operation, .. }] => {
            format!("{} {}", text::verb(operation), text::cut(operation.key(), KEY_MAX))
        }
        several => counted(several.len(), "command"),
    }
}

/// The most columns of a key.
const KEY_MAX: usize = 8;

/// Returns the words and the style of a past step.
fn describe(cx: &Context, entry: &Entry) -> (Option<String>, Style) {
    let theme = cx.theme();
    if let Some(boundary) = entry.changes().filter(|it| members::sign(it).is_some()).last() {
        let note = members::note(boundary);
        let without_slots = note.split(" {").next().unwrap_or_default();
        return (Some(format!("{} {without_slots}", entry.step.replica)), theme.membership());
    }
    let decision = entry.events().find_map(|event| match event {
        Event::Status(change) if decides(change) => Some((change.instance, change.path()?)),
        _ => None,
    });
    if let Some((instance, path)) = decision {
        return (Some(format!("{}{instance} {path}", glyphs::DECISION)), theme.path(path));
    }
    let style = match &entry.step.input {
        StepInput::Deliver(envelope) => kind_style(theme, envelope.message.kind()),
        StepInput::Propose(commands) => return (Some(proposal(commands)), theme.text()),
        StepInput::Drop(_) | StepInput::Lose(_) | StepInput::Crash | StepInput::Panic(_) => {
            theme.bad()
        }
        StepInput::Duplicate(..)
        | StepInput::Wake
        | StepInput::Show(_)
        | StepInput::Unreachable(_)
        | StepInput::Wipe(_)
        | StepInput::Change(_)
        | StepInput::Restart
        | StepInput::Reconnect(_)
        | StepInput::Load(_) => theme.notable(),
    };
    (words(cx, &ReplayInput::of(&entry.step.input), entry.step.replica), style)
}

/// Whether the change takes a decision, instead of learning it from another replica.
fn decides(change: &StatusChange) -> bool {
    !matches!(change.cause, Cause::Committed { .. })
}
