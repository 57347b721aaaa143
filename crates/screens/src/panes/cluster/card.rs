//! The box of a replica: its command, the quorums that it collects, and its next timer.

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, BorderType, Clear, Paragraph};

use crate::cells::graph::shapes::Shape;
use crate::cells::text;
use crate::model::context::Context;
use crate::model::course::animation::Quiz;
use crate::panes::cluster::attempts::{Attempt, Attempts, Round};
use crate::widgets::draw::attributes::Compared;
use crate::widgets::draw::phases::kind_style;
use crate::widgets::draw::{command_name, members};
use crate::widgets::frame::Frame;
use epaxos_analysis::explain::proposal;
use epaxos_observe::view::InstanceView;
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::MessageKind;

/// What the box of a replica shows.
pub(super) struct Card<'a> {
    pub id: ReplicaId,
    pub attempts: &'a Attempts,
    pub cx: &'a Context,
}

impl Card<'_> {
    /// Draws the box. `name` stands at the start of its upper edge.
    pub(crate) fn render(&self, frame: &mut Frame, area: Rect, mut name: Line<'static>) {
        let (cx, theme) = (self.cx, self.cx.theme());
        let (columns, rows) = (usize::from(area.width) - 2, usize::from(area.height) - 2);
        let (replica, state) = (cx.view().replica(self.id), self.state());
        let featured = self.featured().filter(|_| replica.is_available() && !replica.is_removed());
        let featured = featured.and_then(|id| Some((id, replica.instance(id)?)));
        let mut lines = Vec::new();
        let mut border = theme.dim();
        let mut below = self.timer(featured, columns);
        if let Some((id, instance)) = featured {
            let room = columns.saturating_sub(name.width() + 1);
            let command = text::cut(&command_name::of(id, &instance.payload, cx), room);
            name.push_span(Span::styled(format!("{command} "), theme.strong()));
            let attempt = self.attempts.of(cx.view(), self.id, id);
            lines = match attempt {
                // A learner does not know the initials of the rounds yet.
                Some(attempt) if cx.kind.is_course() && rows < 2 => match attempt.rounds.last() {
                    Some(round) if !instance.phase.is_committed() => {
                        let margin = if columns < 15 { "" } else { " " };
                        vec![self.votes(round, format!("{margin}{} ", round.request), false)]
                    }
                    _ => vec![phase(id, instance, columns, cx)],
                },
                Some(attempt) => self.quorums(attempt, columns, rows.max(1)),
                None => vec![phase(id, instance, columns, cx)],
            };
            lines.extend(attributes(id, self.id, instance, columns, cx));
            border = if attempt.is_some() { theme.phase(instance.phase) } else { border };
            let path = instance.path.filter(|_| attempt.is_some());
            below = below.or(path.map(|it| Line::styled(format!(" {it} path "), theme.path(it))));
        }
        if let Some((word, style)) = state {
            lines.insert(0, Line::styled(format!(" {word}"), style));
            border = style;
        }
        if rows == 0 {
            below = lines.first().cloned();
        }
        let mut block = Block::bordered().border_type(BorderType::Rounded).border_style(border);
        if frame.wants_shapes() {
            let phase = featured.map(|(_, instance)| theme.phase(instance.phase));
            let style = self.state().map(|(_, style)| style).or(phase).unwrap_or(border);
            frame.add_shape(Shape::frame(area, style));
            block = block.border_set(symbols::border::EMPTY);
        }
        let block = block.title(name).title_bottom(below.unwrap_or_default());
        frame.render_widget(Clear, area);
        frame.render_widget(Paragraph::new(lines).block(block), area);
    }

    /// Returns the instance that the box shows. During a story, that is its subject, unless the replica leads
    /// the rival. The commands of a load are only background.
    fn featured(&self) -> Option<InstanceId> {
        let view = self.cx.view();
        // In a lesson, a box shows what has just changed.
        let selected =
            if self.cx.showing().is_lesson() { None } else { self.cx.selection.instance };
        let usual = || self.attempts.featured(view, self.id, selected);
        let Some(story) = self.cx.running_story() else { return usual() };
        let leads = |id: &InstanceId| self.attempts.of(view, self.id, *id).is_some();
        let knows = |id: &InstanceId| view.replica(self.id).instance(*id).is_some();
        let cast = || [story.id].into_iter().chain(story.rival);
        let own = cast().find(leads).or_else(|| cast().find(knows));
        own.or_else(|| usual().filter(|_| view.load.is_none()))
    }

    /// Returns why the replica does not simply work.
    fn state(&self) -> Option<(String, Style)> {
        let replica = self.cx.view().replica(self.id);
        let fault = match () {
            () if replica.is_removed() => None,
            () if replica.unreachable.is_some() => Some("UNREACHABLE"),
            () if !replica.up => Some("DOWN"),
            () => replica.lagging.map(|_| "LAGGING"),
        };
        let fault = fault.map(|word| (word.to_owned(), self.cx.theme().bad()));
        fault.or_else(|| members::state(self.cx, self.id))
    }

    /// Returns the last rounds of an attempt: a line for each, or all on one line with their initials.
    fn quorums(&self, attempt: &Attempt, columns: usize, rows: usize) -> Vec<Line<'static>> {
        let named =
            |round: &Round| self.votes(round, format!(" {:9} ", round.request.name()), true);
        let shown = &attempt.rounds[attempt.rounds.len().saturating_sub(rows)..];
        let lines: Vec<Line> = shown.iter().map(named).collect();
        if (rows > 1 || attempt.rounds.len() == 1)
            && lines.iter().all(|line| line.width() <= columns)
        {
            return lines;
        }
        let mut line = Line::default();
        for (index, round) in attempt.rounds.iter().rev().enumerate() {
            let own = self.votes(round, format!(" {}", &round.request.name()[..1]), index == 0);
            if index > 0 && line.width() + own.width() > columns {
                break;
            }
            line.spans.splice(0..0, own.spans);
        }
        vec![line]
    }

    /// Returns a square for each vote that a round needs. The first is the replica's own.
    fn votes(&self, round: &Round, name: String, with_count: bool) -> Line<'static> {
        let (theme, quorums) = (self.cx.theme(), self.cx.view().quorums_at(self.id));
        let is_fast = round.request == MessageKind::PreAccept;
        let needed = if is_fast { quorums.fast() } else { quorums.slow() };
        let (count, style) = (round.replies.len() + 1, kind_style(theme, round.request));
        let vote = |differs| {
            if differs { Span::styled("≠", theme.bad()) } else { Span::styled("■", style) }
        };
        let mut line = Line::from(vec![Span::styled(name, style), vote(false)]);
        line.extend(round.replies.iter().map(|(_, differs)| vote(*differs)));
        if self.cx.showing().quiz() == Quiz::Open {
            return line;
        }
        line.push_span(Span::styled("□".repeat(needed.saturating_sub(count)), theme.text()));
        line.extend(with_count.then(|| Span::styled(format!(" {count}/{needed}"), theme.text())));
        line
    }

    /// Returns the next timer: its purpose, a bar that empties, and the real time that is left.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the share is at most 1"
    )]
    fn timer(
        &self,
        featured: Option<(InstanceId, &InstanceView)>,
        columns: usize,
    ) -> Option<Line<'static>> {
        let (timer, left, share) = self.cx.waits().timer_of(self.id)?;
        // Below a command, a timer seems to be that command's.
        if timer.instance.real().zip(featured).is_some_and(|(own, (id, _))| own != id) {
            return None;
        }
        // The clocks of a lesson stand still, and a timer would tell what comes next.
        // A challenge shows only those that the user may fire.
        let challenge = self.cx.challenge_in_force();
        let is_barred =
            challenge.is_some_and(|active| !active.is_possible(&format!("wake {}", self.id)));
        if self.cx.showing().is_lesson() || is_barred {
            return None;
        }
        // Under a load, a timer runs at every moment. It matters only to a subject that has lost its leader.
        let view = self.cx.view();
        let story = self.cx.derived.subject.story();
        let is_awaited =
            |id: InstanceId| id == timer.instance && !view.replica(id.replica).is_available();
        if view.load.is_some() && story.is_some_and(|story| !is_awaited(story.id)) {
            return None;
        }
        let left = match left.as_secs() {
            0..2 => format!("{:.1}s ", left.as_secs_f64()),
            _ => format!("{} ", text::seconds_left(left)),
        };
        let name = if timer.kind == TimerKind::FastPath { "wait" } else { timer.kind.name() };
        let length = (columns / 4).clamp(3, 8) as u8;
        let full = usize::from((share.min(1.0) * f64::from(length)).ceil() as u8);
        let bar = "▮".repeat(full) + &"▯".repeat(usize::from(length) - full);
        let short = format!(" {name} {bar} ");
        let text = if text::width(&short) + left.len() <= columns { short + &left } else { short };
        Some(Line::styled(text, self.cx.theme().notable()))
    }
}

/// Returns the attributes that a replica has recorded.
fn attributes(
    id: InstanceId,
    at: ReplicaId,
    instance: &InstanceView,
    columns: usize,
    cx: &Context,
) -> Option<Line<'static>> {
    let compared = Compared::of_record(cx.view(), at, instance, proposal(cx.view(), id))?;
    let mut line = Line::from(Span::styled(" seq ", cx.theme().dim()));
    line.extend(compared.line(cx.theme(), columns.saturating_sub(line.width())));
    Some(line)
}

/// Returns the name of an instance with its phase.
fn phase(id: InstanceId, instance: &InstanceView, columns: usize, cx: &Context) -> Line<'static> {
    let long = format!(" {id} {}", instance.phase);
    let forms = [long, format!(" {}", instance.phase)];
    let text = forms.into_iter().find(|it| it.len() <= columns).unwrap_or_default();
    Line::styled(text, cx.theme().phase(instance.phase))
}
