//! Draws the events, one in a row: the number, the arrow and the outcome.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};

use crate::cells::area::take_top;
use crate::cells::glyphs;
use crate::cells::text;
use crate::panes::space_time::arrow::{self, Fate, Look};
use crate::panes::space_time::diagram::Diagram;
use crate::panes::space_time::labels;
use crate::panes::space_time::lanes::{End, SPACING_LEAST, gutter};
use crate::panes::space_time::rows::{EventRow, Zoom};
use crate::widgets::draw::members;
use crate::widgets::draw::phases::kind_style;
use epaxos_observe::causality::CausalOrder;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::results::brief;
use epaxos_observe::events::trace::reach;
use epaxos_observe::text::count::counted;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::epoch::member_list;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

/// Draws as many events as fit, from the first visible one.
pub(crate) fn render(buffer: &mut Buffer, area: Rect, diagram: &Diagram) {
    let Diagram { rows, cx, .. } = diagram;
    let each = u16::try_from(rows.zoom().lines()).unwrap_or(1);
    let place = rows.place();
    let mut rest = area;
    for index in place.offset.. {
        if rest.height < each {
            break;
        }
        let area = take_top(&mut rest, each);
        let Some(row) = rows.rows().get(index) else {
            diagram.render_lifelines_now(buffer, area);
            continue;
        };
        let Some(entry) = cx.view().log.get(row.entry) else { continue };
        diagram.render_lifelines(buffer, area, row.down);
        let selected = index == place.selected;
        EventDrawing { diagram, y: area.y, row, entry, selected }.render(buffer, area.height);
    }
    for y in rest.top()..rest.bottom() {
        diagram.render_lifelines_now(buffer, Rect { y, height: 1, ..rest });
    }
}

/// An event in its row of the diagram, with everything that drawing it needs.
struct EventDrawing<'a> {
    diagram: &'a Diagram<'a>,
    /// The first line of the row on the screen.
    y: u16,
    row: &'a EventRow,
    entry: &'a Entry,
    selected: bool,
}

impl EventDrawing<'_> {
    fn render(&self, buffer: &mut Buffer, height: u16) {
        let lanes = &self.diagram.lanes;
        self.number(buffer);
        let effect = self.row.reply.and_then(|index| self.entry.step.effects.get(index));
        if let Some(Effect::Reply(reply)) = effect {
            let from = lanes.end(self.entry.step.replica);
            let outcome = brief(&reply.outcome);
            let labels = [format!("{} = {outcome}", reply.command), outcome];
            self.arrow(buffer, (from, End::At(lanes.client)), &labels, Fate::Arrived);
            let mark = self.style(self.diagram.cx.theme().strong());
            arrow::put(buffer, lanes, lanes.client, self.y, "○", mark);
        } else {
            self.step(buffer);
            self.boundaries(buffer, height == 1);
        }
        if height > 1 && self.row.reply.is_none() {
            self.note(buffer, self.y + 1);
        }
    }

    /// Adapts a style to the row: the selected event is bold, and with the causal cone on,
    /// concurrent events are dim.
    fn style(&self, style: Style) -> Style {
        if self.selected {
            return style.add_modifier(Modifier::BOLD);
        }
        let Diagram { rows, cx, .. } = self.diagram;
        let is_concurrent = rows.cone
            && rows.entry(cx.view()).is_some_and(|selected| {
                self.entry.moment.order(&selected.moment) == CausalOrder::Concurrent
            });
        if is_concurrent { cx.theme().dim() } else { style }
    }

    fn number(&self, buffer: &mut Buffer) {
        let Diagram { cx, lanes, focused, .. } = self.diagram;
        let theme = cx.theme();
        let (mark, style) = if self.selected {
            (glyphs::SELECTED, if *focused { theme.selection() } else { theme.strong() })
        } else {
            (" ", self.style(theme.dim()))
        };
        let width = usize::from(gutter(cx.view())).saturating_sub(2);
        let number = if self.row.reply.is_some() {
            " ".repeat(width)
        } else {
            text::left(&format!("#{}", self.entry.id), width)
        };
        let x = lanes.area.x;
        arrow::put(buffer, lanes, x, self.y, mark, theme.accent());
        arrow::write(buffer, lanes, x + 1, self.y, &number, style);
    }

    fn arrow(&self, buffer: &mut Buffer, ends: (End, End), labels: &[String], fate: Fate) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let theme = cx.theme();
        let label = match (fate, self.entry.step.input.message()) {
            _ if self.row.reply.is_some() => theme.strong(),
            (Fate::Dropped | Fate::Lost, _) => theme.bad(),
            (Fate::Duplicated, _) => theme.notable(),
            (_, Some(envelope)) => kind_style(theme, envelope.message.kind()),
            (_, None) => theme.strong(),
        };
        let line = if self.selected { theme.accent() } else { theme.text() };
        let look = Look { fate, line: self.style(line), label: self.style(label) };
        if arrow::is_off(ends) {
            let text = self.entry.step.input.message().map(ToString::to_string);
            let text = text.unwrap_or_else(|| labels.first().cloned().unwrap_or_default());
            return arrow::at_edge(buffer, lanes, self.y, ends.1, &text, look.label);
        }
        arrow::draw(buffer, lanes, self.y, ends, labels, look);
    }

    fn step(&self, buffer: &mut Buffer) {
        let at = self.entry.step.replica;
        match &self.entry.step.input {
            StepInput::Propose(commands) => {
                let payload = Payload::Commands(commands.clone().into()).to_string();
                let verb = commands.first().map_or("", |first| text::verb(&first.operation));
                let labels = [payload, verb.to_owned()];
                let lanes = &self.diagram.lanes;
                let ends = (End::At(lanes.client), lanes.end(at));
                self.arrow(buffer, ends, &labels, Fate::Arrived);
                self.mark(buffer, at);
            }
            StepInput::Deliver(envelope) => self.delivery(buffer, envelope),
            StepInput::Drop(envelope) => self.message(buffer, envelope, Fate::Dropped),
            StepInput::Duplicate(envelope, _) => self.message(buffer, envelope, Fate::Duplicated),
            StepInput::Lose(envelope) => self.message(buffer, envelope, Fate::Lost),
            StepInput::Wake if self.entry.inferred => {
                let action = match self.entry.step.effects.iter().find_map(sent_kind) {
                    Some(kind) => format!("sends {kind}"),
                    None => self.entry.unprompted().unwrap_or_default().to_owned(),
                };
                self.local(buffer, "·", &action, true);
            }
            StepInput::Wake => {
                let timers = self.entry.events().filter_map(|event| match event {
                    Event::TimerFired(timer) => Some(timer.to_string()),
                    _ => None,
                });
                let timers: Vec<String> = timers.collect();
                self.local(buffer, "t", &format!("timer {}", timers.join(", ")), true);
            }
            StepInput::Crash => self.local(buffer, "✗", "crashes", false),
            StepInput::Load(_) => self.local(buffer, "▲", "loads its state", false),
            StepInput::Restart => self.local(buffer, "▲", "restarts", true),
            StepInput::Reconnect(peers) => {
                self.local(buffer, "▲", &format!("reconnects to {peers}"), true);
            }
            StepInput::Wipe(_) => self.local(buffer, "▲", "empty disk", true),
            StepInput::Change(request) => {
                let members = member_list(&request.members);
                let lanes = &self.diagram.lanes;
                let labels = [format!("members {members}"), members, "change".to_owned()];
                self.arrow(buffer, (End::At(lanes.client), lanes.end(at)), &labels, Fate::Arrived);
            }
            StepInput::Unreachable(peers) => self.local(buffer, "▲", &reach(*peers), true),
            StepInput::Show(sight) => {
                let note = format!("{} skipped", counted(sight.skipped, "step"));
                self.local(buffer, "◇", &note, true);
            }
            StepInput::Panic(sentence) => {
                self.local(buffer, "✗", &format!("fails: {sentence}"), false);
            }
        }
    }

    fn message(&self, buffer: &mut Buffer, envelope: &Envelope, fate: Fate) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let ends = (lanes.end(envelope.id.sender), lanes.end(envelope.to));
        self.arrow(buffer, ends, &labels::labels(cx.view(), envelope), fate);
    }

    /// Draws a delivery, or several deliveries of one broadcast. If the lane of the sender is
    /// hidden, the arrow starts at the visible lane from which the information came.
    fn delivery(&self, buffer: &mut Buffer, envelope: &Envelope) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let folded = self.row.also.iter();
        let folded: Vec<ReplicaId> =
            folded.filter_map(|id| Some(cx.view().log.get(*id)?.step.replica)).collect();
        let mut labels = labels::labels(cx.view(), envelope);
        if !folded.is_empty() {
            labels = labels.iter().map(|label| format!("{label} x{}", folded.len() + 1)).collect();
        }
        let (from, fate) = match lanes.end(envelope.id.sender) {
            End::Hidden => (self.through(self.entry), Fate::Through),
            from => (from, Fate::Arrived),
        };
        if fate == Fate::Through {
            let via = |label: &String| format!("{label} via {}", envelope.id.sender);
            labels = labels.iter().map(via).collect();
        }
        // An answer through a hidden lane to a question of the same replica has no arrow.
        if let (Fate::Through, End::At(x)) = (fate, from)
            && from == lanes.end(self.entry.step.replica)
        {
            let label = labels::fitting(&labels, usize::from(SPACING_LEAST) * 2);
            let style = self.style(cx.theme().dim());
            self.beside(buffer, x, self.y, &format!("◄┄ {label}"), style, 0);
        }
        let here = std::iter::once(self.entry.step.replica);
        let mut receivers: Vec<ReplicaId> = here.chain(folded).collect();
        // The shortest arrow in each direction comes last and has the label, because the longer
        // arrows contain the marks of the nearer receivers.
        let sender = envelope.id.sender.index();
        receivers.sort_by_key(|receiver| std::cmp::Reverse(receiver.index().abs_diff(sender)));
        for (index, receiver) in receivers.iter().enumerate() {
            let side = receiver.index() > sender;
            let nearer =
                receivers[index + 1..].iter().any(|other| (other.index() > sender) == side);
            let labels = if nearer { &[][..] } else { &labels[..] };
            self.arrow(buffer, (from, lanes.end(*receiver)), labels, fate);
        }
        for receiver in receivers {
            self.mark(buffer, receiver);
        }
    }

    /// Returns the visible lane from which a hidden one received the information that it passed on.
    fn through(&self, entry: &Entry) -> End {
        let Diagram { cx, lanes, .. } = self.diagram;
        let mut cause: Option<EntryId> = entry.cause;
        for _ in 0..THROUGH_MOST {
            let Some(sender) = cause.and_then(|cause| cx.view().log.get(cause)) else { break };
            match lanes.end(sender.step.replica) {
                End::Hidden => cause = sender.cause,
                end => return end,
            }
        }
        End::At(lanes.client)
    }

    /// Draws the mark of an event in its lane: the letter of the new phase if the next line does
    /// not show it.
    fn mark(&self, buffer: &mut Buffer, at: ReplicaId) {
        let Diagram { rows, cx, lanes, .. } = self.diagram;
        let End::At(x) = lanes.end(at) else { return };
        let theme = cx.theme();
        let (_, phase) = labels::outcome(self.entry, false);
        let (symbol, style) = match phase {
            Some(phase) if rows.zoom() == Zoom::One => {
                (phase.letter().to_string(), theme.phase(phase))
            }
            Some(phase) => (glyphs::DECISION.to_owned(), theme.phase(phase)),
            None => (glyphs::DECISION.to_owned(), theme.text()),
        };
        let style = self.style(style).add_modifier(Modifier::BOLD);
        arrow::put(buffer, lanes, x, self.y, &symbol, style);
    }

    /// Marks the lanes in which a replica seals, learns the cut, starts an epoch or stops. The note stands
    /// on the side without the arrow.
    fn boundaries(&self, buffer: &mut Buffer, with_note: bool) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let style = self.style(cx.theme().membership());
        let folded = self.row.also.iter().filter_map(|id| cx.view().log.get(*id)).map(|it| &**it);
        for entry in folded.chain([self.entry]) {
            let last = entry.changes().filter_map(|it| Some((it, members::sign(it)?))).last();
            let (Some((event, sign)), End::At(x)) = (last, lanes.end(entry.step.replica)) else {
                continue;
            };
            arrow::put(buffer, lanes, x, self.y, sign, style.add_modifier(Modifier::BOLD));
            let from_left = match &entry.step.input {
                StepInput::Deliver(it) => it.id.sender < it.to,
                StepInput::Change(_) => true,
                _ => continue,
            };
            let (note, (left, right)) = (members::note(event), self.room_beside(x, 1));
            let width = u16::try_from(text::width(&note)).unwrap_or(u16::MAX);
            let (start, room) =
                if from_left { (x + 2, right) } else { ((x - 1).saturating_sub(width), left) };
            if with_note && self.row.also.is_empty() && usize::from(width) <= room {
                arrow::write(buffer, lanes, start, self.y, &note, style);
            }
        }
    }

    /// Draws an event without a message.
    fn local(&self, buffer: &mut Buffer, symbol: &str, note: &str, good: bool) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let theme = cx.theme();
        let style = self.style(if good { theme.notable() } else { theme.bad() });
        let replica = self.entry.step.replica;
        match lanes.end(replica) {
            End::At(x) => {
                arrow::put(buffer, lanes, x, self.y, symbol, style);
                self.beside(buffer, x, self.y, note, style, 1);
            }
            end => {
                let note = format!("{replica} {note}");
                arrow::at_edge(buffer, lanes, self.y, end, &note, style);
            }
        }
    }

    /// Returns the columns to the left and to the right of a lane, apart from a gap on the right.
    fn room_beside(&self, x: u16, gap: u16) -> (usize, usize) {
        let lanes = &self.diagram.lanes;
        let right = lanes.area.right().saturating_sub(x + 1 + gap);
        (usize::from(x.saturating_sub(lanes.client + 3)), usize::from(right))
    }

    /// Writes a note to the right of a lane, or to its left if it only fits there.
    fn beside(&self, buffer: &mut Buffer, x: u16, y: u16, note: &str, style: Style, gap: u16) {
        let lanes = &self.diagram.lanes;
        let (left, right) = self.room_beside(x, gap);
        if text::width(note) <= right || right >= left {
            arrow::write(buffer, lanes, x + 1 + gap, y, note, style);
        } else {
            let note = text::cut(note.trim_end(), left);
            let start = x.saturating_sub(u16::try_from(text::width(&note)).unwrap_or(0));
            arrow::write(buffer, lanes, start.saturating_sub(gap), y, &note, style);
        }
    }

    /// Writes the outcome of the event on the next line, without attributes if they do not fit.
    fn note(&self, buffer: &mut Buffer, y: u16) {
        let Diagram { cx, lanes, .. } = self.diagram;
        let End::At(x) = lanes.end(self.entry.step.replica) else { return };
        let (mut note, phase) = labels::outcome(self.entry, true);
        let (left, right) = self.room_beside(x, 0);
        if text::width(&note) > left.max(right) {
            (note, _) = labels::outcome(self.entry, false);
        }
        let theme = cx.theme();
        let plain =
            if self.entry.changes().next().is_some() { theme.membership() } else { theme.dim() };
        let style = phase.map_or(plain, |phase| theme.phase(phase));
        self.beside(buffer, x, y, &note, self.style(style), 0);
    }
}

/// The maximum number of hidden lanes that an arrow passes through.
const THROUGH_MOST: usize = 64;

fn sent_kind(effect: &Effect) -> Option<&'static str> {
    if let Effect::Send(envelope) = effect { Some(envelope.message.kind().name()) } else { None }
}
