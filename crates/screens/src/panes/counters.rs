//! The pane 'Messages': the number of messages of each kind that has occurred.

mod summary;

use std::collections::VecDeque;

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use crate::context::{Context, Ticked};
use crate::draw::phases::kind_style;
use crate::draw::{COPIED_COLUMNS, COPIED_ROWS, draw_lines, framed, plain};
use crate::glyphs;
use crate::pane::{Pane, Placement};
use crate::panes::counters::summary::SummaryRow;
use crate::text::{self, brief, cell, number};
use epaxos_core::observe::counters::Counters;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::MessageKind;

pub(super) use summary::reply_to;

/// A number for each kind of message.
type ByKind = [u64; MessageKind::ALL.len()];

/// The counters of messages, with a short history.
#[derive(Clone, Debug, Default)]
pub struct CountersPane {
    /// The messages that were sent in each of the last seconds, the newest last.
    seconds: VecDeque<ByKind>,
    last: Option<SentSample>,
}

/// The counters at a tick.
#[derive(Clone, Copy, Debug)]
struct SentSample {
    /// See [`Timeline::switches`](crate::context::timeline::Timeline::switches).
    switches: u64,
    second: u64,
    sent: ByKind,
}

impl Pane for CountersPane {
    fn titles(&self) -> &'static [&'static str] {
        &["Messages"]
    }

    fn sync(&mut self, _place: Placement, cx: &mut Context) {
        if self.last.is_some_and(|last| last.switches != cx.timeline.switches) {
            (self.seconds, self.last) = (VecDeque::new(), None);
        }
    }

    fn changes_with(&mut self, ticked: Ticked, cx: &Context) -> bool {
        let (switches, second) = (cx.timeline.switches, ticked.now.as_secs());
        let sent = total(cx, |counters| &counters.sends);
        let Some(last) = self.last.replace(SentSample { switches, second, sent }) else {
            return false;
        };
        let before = self.seconds.clone();
        self.seconds.resize(SECONDS, ByKind::default());
        for _ in (last.second..second).take(SECONDS) {
            self.seconds.pop_front();
            self.seconds.push_back(ByKind::default());
        }
        for ((count, now), then) in self.seconds[SECONDS - 1].iter_mut().zip(sent).zip(last.sent) {
            *count += now.saturating_sub(then);
        }
        // A history without messages looks the same in every second.
        if self.seconds.iter().flatten().all(|count| *count == 0) {
            self.seconds.clear();
        }
        self.seconds != before
    }

    fn text_to_copy(&self, cx: &Context) -> Option<String> {
        let size = |count| u16::try_from(count).unwrap_or(u16::MAX);
        Some(plain(&self.lines(cx, Rect::new(0, 0, size(COPIED_COLUMNS), size(COPIED_ROWS)))))
    }

    fn render(&self, frame: &mut Frame, place: Placement, cx: &Context) {
        let sent: u64 = total(cx, |counters| &counters.sends).iter().sum();
        let remark = format!("{} sent", brief(sent, 6));
        let rows = framed(frame, place, cx.theme(), "Messages", &remark);
        draw_lines(frame, rows, self.lines(cx, rows));
    }
}

impl CountersPane {
    /// Returns the fullest form that fits into an area. Each form counts every message.
    fn lines(&self, cx: &Context, area: Rect) -> Vec<Line<'static>> {
        let (width, height) = (usize::from(area.width), usize::from(area.height));
        let sent = total(cx, |counters| &counters.sends);
        // A monitor that has attached later may see only the arrival of a message.
        let received = total(cx, |counters| &counters.receives);
        let has_occurred = |kind: &MessageKind| sent[kind.index()] + received[kind.index()] > 0;
        let kinds: Vec<_> = MessageKind::ALL.into_iter().filter(has_occurred).collect();
        if kinds.is_empty() {
            return vec![Line::styled(" No messages yet.", cx.theme().dim())];
        }
        let cell = width.saturating_sub(KIND + DIRECTION) / (cx.replicas() + 1);
        if cell >= NUMBER_MIN && height >= FULL_ROWS && height > kinds.len() {
            let has_received = height > 2 * kinds.len();
            return self.by_replica(cx, &kinds, cell.min(NUMBER), width, has_received);
        }
        let rows = summary::rows(&cx.view, &kinds, &sent, height);
        let counts = text::column(rows.iter().map(|row| &row.count), NUMBER_MIN);
        let names = text::column(rows.iter().map(|row| &row.name), KIND);
        let names = names.min(width.saturating_sub(counts));
        let lines = rows.into_iter().map(|SummaryRow { kind, name, count }| {
            // Long counts leave less room, and the number of further kinds must stay whole.
            let name = if name.len() < names { &name } else { name.trim_end_matches(" more") };
            let name = text::whole(&format!(" {name}"), names, kind_style(cx.theme(), kind));
            let history = self.history(cx, kind, width.saturating_sub(names + counts));
            Line::from(vec![name, number(&count, counts, cx.theme().text()), history])
        });
        lines.collect()
    }

    /// Returns the messages that each replica has sent, and maybe received, in cells of this width.
    fn by_replica(
        &self,
        cx: &Context,
        kinds: &[MessageKind],
        columns: usize,
        width: usize,
        has_received: bool,
    ) -> Vec<Line<'static>> {
        let theme = cx.theme();
        let names = ReplicaId::all(cx.replicas()).map(|id| id.to_string());
        let names = std::iter::once("all".to_owned()).chain(names);
        let mut heading = Line::from(" ".repeat(KIND + DIRECTION));
        heading.extend(names.map(|name| number(&name, columns, theme.heading())));
        let room = width.saturating_sub(heading.width());
        let row = |name: Span<'static>, direction, counts: Vec<u64>| {
            let mut line = Line::from(vec![name, text::whole(direction, DIRECTION, theme.dim())]);
            line.push_span(number(&brief(counts.iter().sum(), columns), columns, theme.strong()));
            line.extend(
                counts.iter().map(|it| number(&brief(*it, columns), columns, theme.text())),
            );
            line
        };
        let mut lines = vec![heading];
        for kind in kinds {
            let counters = cx.view.replicas.iter().map(|replica| &replica.counters);
            let (sends, receives) =
                counters.map(|it| (it.sends[kind.index()], it.receives[kind.index()])).unzip();
            let mut sent =
                row(cell(&format!(" {kind}"), KIND, kind_style(theme, *kind)), "sent", sends);
            sent.push_span(self.history(cx, *kind, room));
            lines.push(sent);
            if has_received {
                lines.push(row(cell("", KIND, theme.text()), "received", receives));
            }
        }
        lines
    }

    /// Returns a bar for each of the last seconds that fit into `columns`. All kinds have one scale.
    fn history(&self, cx: &Context, kind: MessageKind, columns: usize) -> Span<'static> {
        let shown = self.seconds.iter().skip(SECONDS.saturating_sub(columns.saturating_sub(1)));
        let most = shown.clone().flatten().copied().max().unwrap_or(0).max(1);
        // The highest bar leaves a gap to the row above.
        let levels = glyphs::BARS.len() as u64 - 2;
        let level = |second: &ByKind| (second[kind.index()] * levels).div_ceil(most);
        let bars = shown.map(|second| glyphs::BARS[usize::try_from(level(second)).unwrap_or(0)]);
        Span::styled(
            std::iter::once(" ").chain(bars).collect::<String>(),
            kind_style(cx.theme(), kind),
        )
    }
}

/// Adds up a counter of all replicas.
fn total(cx: &Context, counter: fn(&Counters) -> &ByKind) -> ByKind {
    let replicas = &cx.view.replicas;
    std::array::from_fn(|kind| replicas.iter().map(|it| counter(&it.counters)[kind]).sum())
}

/// The length of the history.
const SECONDS: usize = 20;

/// The widths of the columns.
const KIND: usize = 16;
const DIRECTION: usize = 8;
const NUMBER: usize = 6;
const NUMBER_MIN: usize = 5;

/// The height from which the pane shows each replica: a heading, and two rows for each kind of the
/// slow path.
const FULL_ROWS: usize = 11;
