//! The selected instance: its state on each replica, and the reason for that state. The *observer*
//! is the replica whose knowledge the pane shows.

use std::time::Duration;

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::text;
use crate::cells::text::{cell, column, number, whole};
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::model::derived::neighbourhood::observer;
use crate::model::selection::FocusedItem;
use crate::widgets::draw::{
    clock, dependencies, draw_lines, framed, instance, reason, story, welcome,
};
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::list::ListState;
use crate::widgets::pane::{Handled, Pane, Placement};
use crate::widgets::pane_context::PaneContext;
use epaxos_analysis::explain::question::Question;
use epaxos_analysis::explain::{explain, explain_with_times, is_known, joined_ballots, proposal};
use epaxos_observe::view::InstanceView;
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// The pane with the selected instance.
#[derive(Clone, Debug, Default)]
pub(crate) struct DetailPane {
    /// The scroll position.
    place: ListState,
    /// The selected instance at the last update, and whether the selection followed new ones.
    shown: Option<InstanceId>,
    followed: bool,
}

impl Pane for DetailPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Instance"]
    }

    fn sync(&mut self, place: Placement, cx: &mut PaneContext) {
        let (selected, follow) = (cx.selection.instance, cx.selection.follow);
        // While the selection follows new instances, the user can keep an eye on one part.
        if self.shown != selected && !(self.followed && follow) {
            self.place = ListState::default();
        }
        (self.shown, self.followed) = (selected, follow);
        let area = place.rows(0);
        // Reports arrive far more often than frames, and the description is costly.
        if !area.is_empty() && self.place.offset > 0 {
            let lines = lines(cx, place, usize::from(area.width)).len();
            self.place.clamp_offset(lines, usize::from(area.height));
        }
    }

    fn handle(&mut self, command: PaneKey, place: Placement, _cx: &mut PaneContext) -> Handled {
        match command {
            PaneKey::Go(to) => self.place.scroll(to.by(place.height(0))),
            _ => return Handled::Ignored,
        }
        Handled::Done
    }

    fn can_handle(&self, command: PaneKey, _cx: &Context) -> Option<bool> {
        match command {
            PaneKey::Go(_) => Some(true),
            // The key of the graph is bound on its whole screen, but opens only a focused graph.
            PaneKey::Open => Some(false),
            _ => None,
        }
    }

    fn focused_item(&self, cx: &Context) -> FocusedItem {
        let replica = cx.selection.instance.map(|selected| selected.replica);
        FocusedItem { replica, ..FocusedItem::default() }
    }

    fn text_to_copy(&self, cx: &DrawContext) -> Option<String> {
        instance::as_text(cx.view(), cx.selection.instance?)
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &DrawContext) {
        if welcome::is_due(cx) {
            let rows = framed(frame, place, cx.theme(), "Welcome", "");
            return welcome::render(frame, rows, cx);
        }
        let title = match cx.selection.instance {
            Some(selected) => format!("Instance {selected}"),
            None => "Instance".to_owned(),
        };
        let lines = lines(cx, place, usize::from(place.rows(0).width));
        let height = place.height(0);
        let offset = self.place.offset.min(lines.len().saturating_sub(height));
        let below = lines.len().saturating_sub(offset + height);
        let remark = match below {
            0 => String::new(),
            below => format!("{below} more below"),
        };
        let rows = framed(frame, place, cx.theme(), &title, &remark);
        draw_lines(frame, rows, lines.into_iter().skip(offset).take(height).collect());
    }
}

/// Whether the pane shows all that a window would for the typed question.
pub(crate) fn shows_answer(cx: &Context, place: Placement) -> bool {
    let Some((question, id)) = cx.questions.typed().zip(cx.selection.instance) else {
        return false;
    };
    let answer = explain_with_times(cx.view(), question);
    let rows = place.rows(0);
    let visible = lines(cx, place, rows.width.into()).into_iter().take(rows.height.into());
    let visible: Vec<String> = visible.map(|line| line.to_string()).collect();
    let whole = format!("{} {}", answer.question, with_listed_deps(cx, id, answer.paragraph()));
    answer.facts.is_empty() && visible.join(" ").contains(&whole)
}

/// Returns the whole description, in lines of at most `width` columns. Omits what other panes of
/// the screen show.
fn lines(cx: &Context, place: Placement, width: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let Some(id) = cx.selection.instance else {
        return vec![Line::styled("Select an instance, or propose a command.", theme.dim())];
    };
    let known = cx.view().instance(id);
    // The full reasons change with every message, so they wait until the user opens the pane.
    let story = cx.running_story().filter(|_| !place.framed && !place.elsewhere.answer);
    let story = story.map(|story| {
        let columns = width.min(TABLE_MOST);
        let mut lines = story::lines(story, columns, usize::MAX, cx);
        let other = story::other_countdown(cx).map(|sentence| text::wrap(&sentence, columns));
        lines.extend(other.into_iter().flatten().map(|line| Line::styled(line, theme.notable())));
        lines
    });
    let Some(best) = cx.view().best_known(id) else {
        if let Some(story) = story {
            return story;
        }
        let is_truncated = cx.view().replicas.iter().any(|replica| replica.truncated.contains(id));
        if is_truncated || cx.view().epoch().is_some() && is_known(cx.view(), id) {
            let answer = explain(cx.view(), &Question::suggested(cx.view(), id, None)).paragraph();
            return text::wrap(&answer, width).into_iter().map(Line::raw).collect();
        }
        return vec![Line::styled(format!("No replica knows {id} yet."), theme.dim())];
    };
    let mut lines = summary(cx, id, best, width);
    // Longer rows are hard to read.
    let columns = width.min(TABLE_MOST);
    if let Some(story) = story {
        lines.extend(story);
    } else {
        lines.extend(agreement(cx, id, &known));
        lines.extend((!place.elsewhere.answer).then(|| why(cx, id, columns)).into_iter().flatten());
    }
    // Beside the answer, the table matters most.
    if place.elsewhere.answer && lines.len() + known.len() >= place.height(0) {
        lines.clear();
    }
    let joined = joined_ballots(cx.view(), id);
    // The logs have no ballots, and under a load they do not wait for this instance.
    let is_in_logs = place.elsewhere.attributes
        && !place.elsewhere.answer
        && joined.iter().all(Option::is_none)
        && !cx.shows_newest();
    if place.focused || !is_in_logs {
        let table = ReplicaTable::of(&known, &joined, columns);
        lines.push(table.heading(cx));
        for (replica, instance) in ReplicaId::all(known.len()).zip(&known) {
            lines.extend(table.row(cx, replica, *instance, joined[replica.index()]));
        }
    }
    for down in ReplicaId::all(known.len()).filter(|id| !cx.view().replica(*id).up) {
        let reason = text::wrap(&reason::down(cx.view(), down), columns);
        lines.extend(reason.into_iter().map(|line| Line::styled(line, theme.bad())));
    }
    lines
}

/// Returns the commands of an instance, its path and its latencies. The latencies take a second
/// line if they do not fit.
fn summary(
    cx: &Context,
    id: InstanceId,
    best: &InstanceView,
    columns: usize,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let path = best.path.map(|path| Span::styled(format!("  {path} path"), theme.path(path)));
    let room = columns.saturating_sub(path.as_ref().map_or(0, Span::width));
    let payload = best.payload.to_string();
    let (mut lines, mut first) = (Vec::new(), Line::default());
    if text::width(&payload) <= room {
        first.push_span(Span::styled(payload, theme.strong()));
    } else {
        // A batch can contain thousands of commands.
        let payload = text::cut(&payload, PAYLOAD_ROWS * columns);
        let payload = text::wrap(&payload, columns).into_iter();
        lines.extend(payload.map(|line| Line::styled(line, theme.strong())));
    }
    first.extend(path);
    let leader = cx.view().replica(id.replica).instances.get(id);
    let proposed =
        cx.view().replica(id.replica).history.get(id).and_then(|steps| steps.first().copied());
    let took = |time: Option<Duration>| match time.zip(leader) {
        Some((time, leader)) => {
            clock::between(cx.view(), [proposed.unwrap_or(leader.since), leader.since], time)
        }
        None => "-".to_owned(),
    };
    let committed = leader.filter(|leader| leader.phase.is_committed());
    let executed = leader.filter(|leader| leader.phase == Phase::Executed);
    let committed = committed.map(|leader| format!("  commit {}", took(leader.committed_after)));
    let executed = executed.map(|leader| format!("  exec {}", took(leader.executed_after)));
    let times: String = committed.into_iter().chain(executed).collect();
    if times.is_empty() {
        lines.push(first);
        return lines;
    }
    let times = Span::styled(times, theme.dim());
    if first.width() + times.width() > columns {
        lines.extend([first, Line::from(times)]);
        return lines;
    }
    first.push_span(times);
    lines.push(first);
    lines
}

/// The table with the state of the instance on each replica: the widths of its columns.
struct ReplicaTable {
    phase: usize,
    seq: usize,
    deps: usize,
    since: usize,
    /// 0 if every replica has the initial ballot.
    ballot: usize,
    /// 0 unless a replica has a vote, and one has joined a recovery.
    voted: usize,
}

impl ReplicaTable {
    fn of(known: &[Option<&InstanceView>], joined: &[Option<Ballot>], columns: usize) -> Self {
        let known = || known.iter().flatten();
        let seq = column(known().map(|known| known.attributes.seq.to_string()), 4);
        let since = column(known().map(|known| format!("*#{}", known.since)), 9);
        let ballot = column(joined.iter().flatten().map(ToString::to_string), 0);
        let ballot = if ballot > 0 { ballot.max(BALLOT) } else { 0 };
        let voted = if known().any(|known| known.phase == Phase::Accepted) { ballot } else { 0 };
        let used = NAME + PHASE + seq + 1 + ballot + voted;
        let since = if used + since + DEPS_MIN > columns { 0 } else { since };
        let phase = if used + DEPS_MIN > columns { LETTER } else { PHASE };
        let deps = columns.saturating_sub(used - PHASE + phase + since);
        Self { phase, seq, deps, since, ballot, voted }
    }

    fn heading(&self, cx: &Context) -> Line<'static> {
        let style = cx.theme().heading();
        Line::from(vec![
            cell("", NAME, style),
            cell(if self.phase == PHASE { "phase" } else { "" }, self.phase, style),
            number("seq", self.seq, style),
            whole(" deps", 1 + self.deps, style),
            number("since", self.since, style),
            number("ballot", self.ballot, style),
            number("voted", self.voted, style),
        ])
    }

    /// Returns the state on a replica. Long dependencies take several lines.
    fn row(
        &self,
        cx: &Context,
        replica: ReplicaId,
        known: Option<&InstanceView>,
        joined: Option<Ballot>,
    ) -> Vec<Line<'static>> {
        let theme = cx.theme();
        let name =
            if cx.selection.observer == Some(replica) { theme.accent() } else { theme.text() };
        let mut spans = vec![cell(&replica.to_string(), NAME, name)];
        let Some(known) = known else {
            let own = &cx.view().replica(replica).membership;
            let epoch = cx.selection.instance.and_then(|id| cx.view().epoch_of(id));
            let truncated = cx.view().replica(replica).truncated;
            let is_truncated = cx.selection.instance.is_some_and(|id| truncated.contains(id));
            let why = match cx.view().member_state(replica) {
                Some(state) if !own.is_member() => state.to_string(),
                _ if epoch.is_some_and(|epoch| epoch != own.number()) => {
                    format!("in epoch {}", own.number())
                }
                _ if is_truncated => "truncated".to_owned(),
                _ => "unknown".to_owned(),
            };
            let before_ballot = self.phase + self.seq + 1 + self.deps + self.since;
            spans.push(whole(&why, before_ballot, theme.dim()));
            spans.extend(
                joined.map(|ballot| number(&ballot.to_string(), self.ballot, theme.notable())),
            );
            return vec![Line::from(spans)];
        };
        let phase = match self.phase {
            PHASE => format!("{} {}", known.phase.letter(), known.phase),
            _ => known.phase.letter().to_string(),
        };
        let changed = cx.is_changed(known.since);
        let style = if changed { theme.changed(theme.text()) } else { theme.dim() };
        let since = format!("{}#{}", if changed { "*" } else { "" }, known.since);
        let since = if self.since > 0 { since } else { String::new() };
        let space = self.since.saturating_sub(text::width(&since));
        let deps = match known.payload {
            Payload::Noop if known.phase >= Phase::Accepted => known.payload.to_string(),
            _ => dependencies::listed(cx.view(), replica, &known.attributes.deps),
        };
        let mut deps = text::wrap(&deps, self.deps).into_iter();
        spans.extend([
            whole(&phase, self.phase, theme.phase(known.phase)),
            number(&known.attributes.seq.to_string(), self.seq, theme.text()),
            Span::raw(" "),
            whole(&deps.next().unwrap_or_default(), self.deps, theme.text()),
            Span::raw(" ".repeat(space)),
            Span::styled(since, style),
        ]);
        // A state without a cause comes from a snapshot, and has only the joined ballot.
        let voted =
            (known.phase == Phase::Accepted && known.cause.is_some()).then_some(known.ballot);
        for (ballot, width) in [(joined, self.ballot), (voted, self.voted)] {
            let ballot = ballot.map(|ballot| ballot.to_string()).unwrap_or_default();
            spans.push(number(&ballot, width, theme.notable()));
        }
        let margin = " ".repeat(NAME + self.phase + self.seq + 1);
        let rest = deps.map(|deps| Line::styled(format!("{margin}{deps}"), theme.text()));
        std::iter::once(Line::from(spans)).chain(rest).collect()
    }
}

/// The maximum number of lines for the commands of an instance.
const PAYLOAD_ROWS: usize = 6;

const NAME: usize = 4;

const PHASE: usize = 14;

/// The width of a phase without its name.
const LETTER: usize = 1;

const BALLOT: usize = 7;

/// The width of the dependencies for which the column `since` gives way, and then the name of the phase.
const DEPS_MIN: usize = 8;

/// Compares the decisions of the replicas that have committed the instance.
fn agreement(
    cx: &Context,
    id: InstanceId,
    known: &[Option<&InstanceView>],
) -> Option<Line<'static>> {
    let theme = cx.theme();
    let decided: Vec<_> =
        known.iter().flatten().filter(|known| known.phase.is_committed()).collect();
    let first = decided.first()?;
    let epoch = cx.view().replica(cx.view().best_informed(id)?).membership.epoch.as_ref();
    let size = epoch.map_or(cx.view().config.replicas(), |it| it.members.len());
    let same = decided
        .iter()
        .all(|other| other.attributes == first.attributes && other.payload == first.payload);
    Some(if same && cx.view().config.external {
        Line::styled("what each replica should have, by its messages", theme.dim())
    } else if same {
        Line::styled(format!("same decision on {}/{} replicas", decided.len(), size), theme.dim())
    } else {
        Line::styled("DECISIONS DIFFER: the protocol forbids this", theme.bad())
    })
}

/// Returns the reason for the state of the instance, in sentences.
fn why(cx: &Context, id: InstanceId, columns: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let Some(replica) = observer(cx.view(), id, cx.selection.observer) else { return Vec::new() };
    let Some(instance) = cx.view().replica(replica).instances.get(id) else {
        let truncated = cx.view().replica(replica).truncated.contains(id);
        let unknown = if cx.view().config.external {
            "has not revealed its state."
        } else {
            "does not know it."
        };
        let sentence = if truncated { "has executed and truncated it." } else { unknown };
        return vec![Line::styled(format!("{replica} {sentence}"), theme.dim())];
    };
    let mut lines = Vec::new();
    let say = |lines: &mut Vec<Line<'static>>, sentence: &str, style: Style| {
        lines.extend(
            text::wrap(sentence, columns).into_iter().map(|line| Line::styled(line, style)),
        );
    };
    // For the slow path, the list of votes is clearer than a sentence.
    if let Some(votes) = slow_votes(cx, id).filter(|votes| !votes.is_empty()) {
        let phase =
            if instance.phase == Phase::Executed { Phase::Committed } else { instance.phase };
        let what = format!("{phase} at {replica}: {}", reason::since(instance));
        say(&mut lines, &what, theme.strong());
        lines.extend(vote_lines(cx, id, &votes, columns));
    } else {
        let question = Question::suggested(cx.view(), id, cx.selection.observer);
        let answer = explain(cx.view(), &question);
        say(&mut lines, &answer.question, theme.strong());
        say(&mut lines, &with_listed_deps(cx, id, answer.paragraph()), theme.text());
    }
    if let Some(on) = instance.blocked_on {
        let sentence = format!("{replica} cannot execute it until it has committed {on}.");
        say(&mut lines, &sentence, theme.notable());
    }
    if let Some(order) = instance.order {
        say(&mut lines, &executed(replica, order, instance), theme.text());
    }
    lines
}

/// Writes the dependencies of an instance in an answer as the table of this pane does.
fn with_listed_deps(cx: &Context, id: InstanceId, mut answer: String) -> String {
    let known = cx.view().ids().zip(cx.view().instance(id));
    let held = known.filter_map(|(at, known)| Some((at, &known?.attributes)));
    let proposed = proposal(cx.view(), id).map(|it| (id.replica, it));
    for (at, Attributes { deps, .. }) in held.chain(proposed) {
        let listed = dependencies::listed(cx.view(), at, deps);
        answer = answer.replace(&format!("deps={deps}"), &format!("deps={listed}"));
    }
    answer
}

/// Returns the votes that led to the slow path. They come from the log, because the instance keeps
/// only the cause of its last change.
fn slow_votes(cx: &Context, id: InstanceId) -> Option<Vec<(ReplicaId, Attributes)>> {
    let leader = cx.view().replica(id.replica).instances.get(id)?;
    let cause = leader.cause.as_ref();
    if let Some(Cause::SlowPath { votes, .. }) = cause {
        return Some(votes.clone());
    }
    let history = cx.view().replica(id.replica).history.get(id)?;
    let entries = history.iter().rev().filter_map(|entry| cx.view().log.get(*entry));
    entries.flat_map(|entry| entry.events()).find_map(|event| match event {
        Event::Status(change) if change.instance == id => match &change.cause {
            Cause::SlowPath { votes, .. } => Some(votes.clone()),
            _ => None,
        },
        _ => None,
    })
}

fn vote_lines(
    cx: &Context,
    id: InstanceId,
    votes: &[(ReplicaId, Attributes)],
    columns: usize,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let proposal = votes.iter().find(|(replica, _)| *replica == id.replica);
    let proposal = proposal.map(|(_, attributes)| *attributes).unwrap_or_default();
    let mut union = proposal;
    let listed = |at, Attributes { seq, deps }: &Attributes| {
        format!("seq={seq} deps={}", dependencies::listed(cx.view(), at, deps))
    };
    let margin = "               ";
    let room = columns.saturating_sub(margin.len() + " DIFFERENT".len());
    let mut lines = Vec::new();
    for (replica, attributes) in votes {
        union.merge(attributes);
        let (role, verdict, style) = match (*replica == id.replica, *attributes == proposal) {
            (true, _) => ("proposed", "", theme.dim()),
            (false, true) => ("replied", "same", theme.text()),
            (false, false) => ("replied", "DIFFERENT", theme.notable()),
        };
        let mut attributes = text::wrap(&listed(*replica, attributes), room).into_iter();
        let first = text::left(&attributes.next().unwrap_or_default(), room);
        lines.push(Line::from(vec![
            Span::raw(format!("  {replica} {role:<9} {first} ")),
            Span::styled(verdict, style.patch(theme.strong())),
        ]));
        lines.extend(attributes.map(|rest| Line::raw(format!("{margin}{rest}"))));
    }
    for (index, attributes) in text::wrap(&listed(id.replica, &union), room).iter().enumerate() {
        let start = if index == 0 { "  union        " } else { margin };
        lines.push(Line::styled(format!("{start}{attributes}"), theme.dim()));
    }
    lines
}

fn executed(replica: ReplicaId, order: u64, instance: &InstanceView) -> String {
    let component = instance.component.as_deref().unwrap_or_default();
    match component.len() {
        0 | 1 => format!("{replica} executed it at position {order}, alone."),
        members => {
            let shown: Vec<String> = component.iter().take(6).map(ToString::to_string).collect();
            let more = if members > 6 { ", …" } else { "" };
            format!(
                "{replica} executed it at position {order}, in a component of {members}: {}{more} \
                 (by seq, then replica).",
                shown.join(" ")
            )
        }
    }
}

/// The maximum width of tables, in columns.
const TABLE_MOST: usize = 80;
