//! The selected event: its message, the time in flight, the changes on the replica, and the causal
//! order with other events.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Line;

use crate::cells::text;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::model::selection::{FocusedItem, SelectedEvent};
use crate::widgets::draw::{clock, draw_lines, framed};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_observe::causality::CausalOrder;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::trace::reach;
use epaxos_observe::network::conditions::HeldBy;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::event::{Event, HeldFor, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::epoch::{member_list, member_name};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::Envelope;

/// The description of the selected event.
///
/// The pane lists no events itself. Commands for the selected message reach the pane that does.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventPane {
    place: ListState,
    /// The described event. Another one appears from its first line.
    event: Option<SelectedEvent>,
}

impl Pane for EventPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Event"]
    }

    fn sync(&mut self, _place: Placement, cx: &mut PaneContext) {
        // Screens without a list of events select none. The description stays where it was.
        if cx.selection.event.is_some() && cx.selection.event != self.event {
            self.event = cx.selection.event;
            self.place = ListState::default();
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, _cx: &mut PaneContext) -> Handled {
        let PaneKey::Go(to) = command else { return Handled::Ignored };
        self.place.scroll(to.by(place.height(0)));
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        matches!(command, PaneKey::Go(_) | PaneKey::Open).then_some(true)
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        cx.selection.event_item(cx.view())
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        cx.selection.event_text(cx.view())
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        let title = match (cx.selection.flight(cx.view()), cx.selection.entry(cx.view())) {
            (Some(flight), _) => format!("In flight {}", flight.envelope.id),
            (None, Some(entry)) => format!("Event #{}", entry.id),
            (None, None) => "Event".to_owned(),
        };
        let Rect { width, height, .. } = place.rows(0);
        let lines = lines(cx, usize::from(width));
        let height = usize::from(height);
        let offset = self.place.offset.min(lines.len().saturating_sub(height));
        let below = lines.len().saturating_sub(offset + height);
        let remark = if below > 0 { format!("{below} more below") } else { String::new() };
        let rows = framed(frame, place, cx.theme(), &title, &remark);
        draw_lines(frame, rows, lines.into_iter().skip(offset).take(height).collect());
    }
}

/// Returns the whole description, in lines of at most `columns`.
fn lines(cx: &Context, columns: usize) -> Vec<Line<'static>> {
    if let Some(flight) = cx.selection.flight(cx.view()) {
        return of_flight(cx, flight, columns);
    }
    match cx.selection.entry(cx.view()) {
        Some(entry) => of_entry(cx, entry, columns),
        None => vec![Line::styled("Nothing has happened yet.", cx.theme().dim())],
    }
}

/// Joins facts into lines, as many facts on a line as fit.
fn flow(facts: &[String], columns: usize, style: Style) -> Vec<Line<'static>> {
    let mut lines: Vec<String> = Vec::new();
    for fact in facts.iter().filter(|fact| !fact.is_empty()) {
        match lines.last_mut() {
            Some(last) if text::width(last) + text::width(fact) + 2 <= columns => {
                last.push_str("  ");
                last.push_str(fact);
            }
            _ => lines.extend(text::wrap(fact, columns)),
        }
    }
    lines.into_iter().map(|line| Line::styled(line, style)).collect()
}

fn of_message(envelope: &Envelope) -> Vec<String> {
    let message = &envelope.message;
    let ballot =
        message.ballot().filter(|ballot| !ballot.is_initial() && message.change().is_none());
    vec![
        format!("{} → {}", envelope.id.sender, envelope.to),
        message.change().map_or_else(|| message.kind().to_string(), ToString::to_string),
        text::instance(message.instance()),
        text::attributes(message),
        ballot.map(|ballot| format!("ballot {ballot}")).unwrap_or_default(),
        if envelope.epoch > 0 { format!("in epoch {}", envelope.epoch) } else { String::new() },
        format!("[{}]", envelope.id),
    ]
}

fn of_flight(cx: &Context, flight: &Flight, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = flow(&of_message(&flight.envelope), columns, theme.strong());
    let age = cx.view().log.len().saturating_sub(flight.entry + 1);
    let held = match flight.held {
        Some(HeldBy::Pause) => "held by the pause",
        Some(HeldBy::Rule) => "held by a rule",
        Some(HeldBy::Delay(_)) if !cx.view().conditions.is_only_slowed(&flight.envelope) => {
            "delayed"
        }
        Some(HeldBy::Delay(_)) | None => "in flight",
    };
    let facts = [
        format!("sent #{}", flight.entry),
        format!("{} ago", counted(age, "step")),
        held.to_owned(),
    ];
    lines.extend(flow(&facts, columns, theme.text()));
    let next = PendingInput::Deliver(flight.envelope.id);
    if let Some(preview) = cx.requests().preview().of(next) {
        lines.push(Line::styled("If it is delivered now:", theme.heading()));
        // The second line only repeats that the message is delivered.
        let shown = preview.iter().enumerate().filter(|(index, _)| *index != 1);
        for (index, line) in shown {
            let style = if index == 0 { theme.notable() } else { theme.text() };
            lines.extend(
                text::wrap(line, columns).into_iter().map(|line| Line::styled(line, style)),
            );
        }
    }
    lines
}

fn of_entry(cx: &Context, entry: &Entry, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let mut lines = flow(&headline(entry), columns, theme.strong());
    lines.extend(flow(&times(cx, entry), columns, theme.text()));
    let replica = entry.step.replica;
    // A single commit can lead to thousands of executions.
    let count = entry.events().count();
    if count > EVENTS_MOST {
        let note = format!("The first {EVENTS_MOST} of {count} events:");
        lines.extend(flow(&[note], columns, theme.notable()));
    }
    for event in entry.events().take(EVENTS_MOST) {
        match event {
            Event::Status(change) => lines.extend(changed(cx, change, columns)),
            Event::Searched { .. } => {}
            other => lines.extend(flow(&[describe(other)], columns, theme.text())),
        }
    }
    let sent = entry.step.effects.iter().filter_map(|effect| match effect {
        Effect::Send(envelope) => {
            Some(format!("{} {}", envelope.id, envelope.message.kind().name()))
        }
        _ => None,
    });
    let sent: Vec<String> = sent.take(EVENTS_MOST).collect();
    if !sent.is_empty() {
        let facts: Vec<String> = std::iter::once(format!("{replica} sends")).chain(sent).collect();
        lines.extend(flow(&facts, columns, theme.dim()));
    }
    lines.extend(flow(&[surroundings(cx, entry)], columns, theme.dim()));
    lines
}

fn headline(entry: &Entry) -> Vec<String> {
    let replica = entry.step.replica;
    if let Some(action) = entry.unprompted() {
        return vec![format!("{replica} {action}"), "the cause is not visible".to_owned()];
    }
    match &entry.step.input {
        StepInput::Crash if entry.inferred => vec![format!("the process of {replica} ends")],
        StepInput::Restart if entry.inferred => vec![format!("{replica} starts again")],
        StepInput::Propose(commands) => {
            let commands: Vec<String> = commands.iter().map(ToString::to_string).collect();
            vec![format!("client → {replica}"), commands.join("; ")]
        }
        StepInput::Deliver(envelope) => of_message(envelope),
        StepInput::Drop(envelope) => with("dropped", envelope),
        StepInput::Lose(envelope) => with("given up by the sender", envelope),
        StepInput::Duplicate(envelope, copy) => with(&format!("duplicated as {copy}"), envelope),
        StepInput::Wake => vec![format!("{replica}"), "a timer fired".to_owned()],
        StepInput::Crash => vec![format!("{replica} crashes and keeps its durable state")],
        StepInput::Load(_) => vec![format!("{replica} loads its stored state")],
        StepInput::Restart => vec![format!("{replica} restarts with its durable state")],
        StepInput::Reconnect(peers) => vec![format!("{replica} reconnects to {peers}")],
        StepInput::Wipe(new) => {
            vec![format!("{replica} starts with an empty disk, as {}", member_name(replica, *new))]
        }
        StepInput::Change(request) => vec![
            format!("operator → {replica}"),
            format!("members {}", member_list(&request.members)),
        ],
        StepInput::Unreachable(peers) => vec![format!("{replica} {}", reach(*peers))],
        StepInput::Panic(sentence) => vec![format!("{replica} fails: {sentence}")],
        StepInput::Show(sight) => vec![
            format!("{replica} reports its state"),
            format!("the monitor skipped {}", counted(sight.skipped, "step")),
        ],
    }
}

fn with(fate: &str, envelope: &Envelope) -> Vec<String> {
    std::iter::once(fate.to_owned()).chain(of_message(envelope)).collect()
}

fn times(cx: &Context, entry: &Entry) -> Vec<String> {
    let mut facts = Vec::new();
    if let Some(cause) = entry.cause {
        facts.push(format!("sent #{cause}"));
        let fate = match entry.step.input {
            StepInput::Drop(_) => "dropped",
            StepInput::Lose(_) => "lost",
            StepInput::Duplicate(..) => "duplicated",
            _ => "received",
        };
        facts.push(format!("{fate} #{}", entry.id));
        let steps = entry.id - cause - 1;
        facts.push(format!("{} in flight", counted(steps, "step")));
        let sent = cx.view().log.get(cause).map(|sent| sent.step.now);
        let took = sent.map(|sent| entry.step.now.since(sent));
        let took = took.filter(|took| !took.is_zero());
        facts.extend(took.map(|took| clock::between(cx.view(), [cause, entry.id], took)));
    }
    let replicas = cx.replicas();
    facts.push(format!("clock {}", entry.moment.clock.text(replicas)));
    facts
}

/// Returns the phase, the attributes and the cause of a change.
fn changed(cx: &Context, change: &StatusChange, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    // An inferred change has only the phase of the last message before it.
    let from = if cx.view().config.external { String::new() } else { format!("{} ", change.from) };
    let mut facts = vec![format!("{} {from}→ {}", change.instance, change.to)];
    if change.from == Phase::Initial {
        facts.push(change.after.to_string());
    } else {
        let (before, after) = (&change.before, &change.after);
        if before.seq != after.seq {
            facts.push(format!("seq {} → {}", before.seq, after.seq));
        }
        if before.deps != after.deps {
            facts.push(format!("deps {} → {}", before.deps, after.deps));
        }
    }
    let mut lines = flow(&facts, columns, theme.text());
    lines.extend(flow(&[format!("cause: {}", change.cause)], columns, theme.dim()));
    lines
}

/// Describes an event in a few words.
fn describe(event: &Event) -> String {
    match event {
        Event::Change(change) => change.to_string(),
        Event::Proposed { instance, attributes, .. } => {
            format!("proposed as {instance} {attributes}")
        }
        Event::HeldBack { commands, cause: HeldFor::Change, .. } => {
            format!("defers {} until the next epoch", Payload::Commands(commands.clone()))
        }
        Event::HeldBack { commands, behind, .. } => {
            let behind: Vec<_> = behind.iter().take(8).map(ToString::to_string).collect();
            format!("defers {} behind {}", Payload::Commands(commands.clone()), behind.join(" "))
        }
        Event::Repeated { request } => format!("{request} is repeated and has no effect"),
        Event::Executed { instance, payload, order, component, .. } => {
            let members = match component.len() {
                0 | 1 => String::new(),
                members => format!(", in a component of {members}"),
            };
            format!("executes {instance} {payload} at position {order}{members}")
        }
        Event::Blocked { instance, on, .. } => format!("{instance} waits for {on}"),
        Event::Recovering { instance, ballot } => format!("recovers {instance} in ballot {ballot}"),
        Event::Joined { instance, ballot } => format!("joins ballot {ballot} of {instance}"),
        Event::RuleApplied { instance, rule } => format!("{instance}: rule {rule}"),
        Event::Truncated { up_to, lagging } if lagging.is_empty() => format!("truncates {up_to}"),
        Event::Truncated { up_to, lagging } => {
            format!("truncates {up_to} without waiting for {lagging}")
        }
        Event::Lagging { by, instance } => {
            format!("lags too far, because {by} has truncated {instance}, and fetches a snapshot")
        }
        Event::CaughtUp => "has caught up".to_owned(),
        Event::SnapshotInstalled { from, number, state } => {
            let (instances, keys) = (counted(*number, "instance"), counted(state.keys(), "key"));
            format!("installs a snapshot of {from}: {instances} executed, {keys}")
        }
        Event::Silent { peer, instance } => format!("{peer} is silent: no answer about {instance}"),
        Event::AnswersAgain { peer } => format!("{peer} answers again"),
        Event::TimerFired(timer) => format!("timer {timer} fires"),
        Event::Ignored { kind, reason, .. } if kind.is_change() => {
            format!("ignores {kind}: {reason}")
        }
        Event::Ignored { kind, instance, reason, .. } => {
            format!("ignores {kind} {instance}: {reason}")
        }
        Event::Status(_) | Event::Members { .. } | Event::Searched { .. } => String::new(),
    }
}

/// Returns which nearby events happened before this one in causal order, and which are concurrent.
fn surroundings(cx: &Context, entry: &Entry) -> String {
    let first = entry.id.saturating_sub(AROUND).max(cx.view().log.truncated());
    let last = entry.id.saturating_add(AROUND).min(cx.view().log.len());
    let (mut before, mut concurrent) = (Vec::new(), Vec::new());
    for other in (first..last).filter_map(|id| cx.view().log.get(id)) {
        match other.moment.order(&entry.moment) {
            CausalOrder::Before => before.push(other.id),
            CausalOrder::Concurrent => concurrent.push(other.id),
            CausalOrder::Same | CausalOrder::After => {}
        }
    }
    let listed = |name: &str, ids: &[EntryId]| match ids {
        [] => format!("{name} no event"),
        ids => format!("{name} {}", ranges(ids)),
    };
    format!("{}; {}", listed("after", &before), listed("concurrent with", &concurrent))
}

/// Formats step numbers, with consecutive ones as a range: `#1-#5 #9`.
fn ranges(ids: &[EntryId]) -> String {
    let mut parts: Vec<(EntryId, EntryId)> = Vec::new();
    for id in ids {
        match parts.last_mut() {
            Some((_, last)) if *last + 1 == *id => *last = *id,
            _ => parts.push((*id, *id)),
        }
    }
    let hidden = parts.len().saturating_sub(RANGES_MOST);
    let shown = parts.iter().skip(hidden).map(|(first, last)| match last - first {
        0 => format!("#{first}"),
        _ => format!("#{first}-#{last}"),
    });
    let shown: Vec<String> = shown.collect();
    if hidden > 0 { format!("… {}", shown.join(" ")) } else { shown.join(" ") }
}

/// The number of events compared on either side of the selected one.
const AROUND: u64 = 500;

/// The maximum number of changes shown for a step.
const EVENTS_MOST: usize = 40;

/// The maximum number of ranges shown.
const RANGES_MOST: usize = 12;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn consecutive_steps_form_a_range() {
        assert_eq!(ranges(&[1, 2, 3, 5, 8, 9]), "#1-#3 #5 #8-#9");
    }
}
