//! Drawing helpers that all panes and windows use.

pub(crate) mod answer; // The text of an answer, with a selected clause, and the offers of other questions
pub(crate) mod attributes; // The attributes of an instance in a cell, compared with the proposal
pub(crate) mod clock; // Times as the user has seen them pass
pub(crate) mod command_name; // The name of an instance's commands in the picture of the cluster
pub(crate) mod counts; // The counters of the replicas, as all tables show them
pub(crate) mod dependencies; // The dependencies of an instance as text
pub(crate) mod effects; // What a step has done, in a few phrases
pub(crate) mod fault_advice; // A sentence about a fault that stops the cluster or a replica
pub(crate) mod instance; // An instance as plain text, for the clipboard
pub(crate) mod legend; // Legends on an edge of a pane's frame
pub(crate) mod markup; // Lays out the text of a lesson's author, with its lists and its emphasis
pub(crate) mod members; // How several panes show a change of the members
pub(crate) mod offers; // Draws offers, and registers them for clicks
pub(crate) mod phases; // How several panes show phases
pub(crate) mod prompt_hints; // What the empty prompt suggests
pub mod reason; // The reasons for the states of instances and replicas, in words
pub(crate) mod selection_offers; // What the selected replica, message or link offers, and what a person can try next
pub(crate) mod step; // A step in a few words: what has arrived, and from whom
pub(crate) mod story; // The lines of a story, in the rows that a pane or the stage has for them
mod values; // The key and the values of the writes that the screen offers
pub(crate) mod welcome; // The first screen: what this is, and a few things to do with an empty cluster

use ratatui::layout::{Alignment, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Paragraph};

use crate::cells::area::{inner, split};
use crate::cells::theme::Theme;
use crate::command::action::Action;
use crate::command::offer::Offer;
use crate::command::pane_key::Movement;
use crate::command::pane_key::PaneKey;
use crate::model::context::Context;
use crate::widgets::draw_context::DrawContext;
use crate::widgets::frame::Frame;
use crate::widgets::pane::Placement;
use epaxos_observe::view::ReplicaView;
use epaxos_protocol::terms::id::InstanceId;

use crate::cells::text;

/// Draws the frame of a pane, with a title on the left and a remark on the right. Returns the area
/// inside the frame.
pub(crate) fn framed(
    frame: &mut Frame,
    place: Placement,
    theme: Theme,
    title: &str,
    remark: &str,
) -> Rect {
    let Placement { area, framed, .. } = place;
    let room = usize::from(area.width).saturating_sub(4);
    let title = text::cut(title, room);
    let left = room.saturating_sub(text::width(&title) + 3);
    let mut block = Block::bordered()
        .border_style(theme.border(framed))
        .title(Line::styled(format!(" {title} "), theme.title(framed)));
    // A remark that does not fit is omitted, because a truncated one could mislead.
    if !remark.is_empty() && text::width(remark) <= left {
        let remark = Line::styled(format!(" {remark} "), theme.dim());
        block = block.title(remark.alignment(Alignment::Right));
    }
    frame.render_widget(block, area);
    inner(area)
}

/// Whether a view moves with the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    Follows,
    Held,
    /// The user holds it at an instance that a replica has truncated since.
    Truncated(InstanceId),
}

impl Hold {
    /// Returns the state of the views that the selected instance holds.
    pub(crate) fn of_selection(cx: &Context) -> Self {
        let view = cx.view();
        let is_truncated = |id: &InstanceId| {
            // The start of an epoch counts as truncated too, and has words of its own.
            let lacks = |replica: &ReplicaView| {
                replica.truncated.contains(*id) && !replica.membership.base().contains(*id)
            };
            view.replicas.iter().any(lacks)
        };
        match cx.selection.instance.filter(is_truncated) {
            _ if !cx.selection.is_held(cx.showing()) => Self::Follows,
            Some(id) => Self::Truncated(id),
            None => Self::Held,
        }
    }

    pub(crate) fn when(is_held: bool) -> Self {
        if is_held { Self::Held } else { Self::Follows }
    }

    /// Returns the end of the title.
    fn mark(self, release: &Offer) -> String {
        match self {
            Self::Follows => String::new(),
            Self::Held => format!(": view pinned, {}", release.text()),
            Self::Truncated(id) => format!(": {id} truncated, {}", release.text()),
        }
    }
}

/// Like [`framed`], for a view that moves with the run. If the user holds it, its title says so, and offers
/// the way back.
pub(crate) fn framed_view(
    frame: &mut Frame,
    place: Placement,
    cx: &DrawContext,
    [title, remark]: [&str; 2],
    hold: Hold,
) -> Rect {
    if hold == Hold::Follows {
        return framed(frame, place, cx.theme(), title, remark);
    }
    let release = release_offer(place, cx);
    let mark = hold.mark(&release);
    let room = usize::from(place.area.width).saturating_sub(4 + text::width(&mark));
    let title = text::cut(title, room);
    let rows = framed(frame, place, cx.theme(), &format!("{title}{mark}"), remark);
    let edge = Rect { height: place.area.height.min(1), ..place.area };
    let (_, after_title) = split(edge, 2 + offers::columns(&title));
    let (cells, _) = split(after_title, offers::columns(&mark));
    frame.buffer_mut().set_style(cells, cx.theme().notable());
    offers::mark(frame, cells, [release], cx);
    rows
}

/// Returns the columns that [`framed_view`] has for a remark.
pub(crate) fn room_for_remark(
    place: Placement,
    cx: &DrawContext,
    title: &str,
    hold: Hold,
) -> usize {
    let mark = text::width(&hold.mark(&release_offer(place, cx)));
    usize::from(place.area.width).saturating_sub(text::width(title) + mark + 7)
}

/// Returns the way back from a held view. In the past or in a branch, `now` would also leave that place.
fn release_offer(place: Placement, cx: &DrawContext) -> Offer {
    let mut offer = if cx.showing().is_live() {
        cx.offer(Action::NOW, "now")
    } else {
        cx.offer_in_pane(place.focused, PaneKey::Go(Movement::Bottom), "follow")
    };
    // A narrow frame has no room for the keys that first leave the prompt.
    if offer.keys.len() > 1 {
        offer.keys.clear();
    }
    offer
}

/// Draws lines from the top of an area.
pub(crate) fn draw_lines(frame: &mut Frame, area: Rect, lines: Vec<Line>) {
    // A paragraph would look at each character twice.
    let area = area.intersection(frame.area());
    for (y, line) in (area.top()..area.bottom()).zip(lines) {
        if line.alignment.is_some() {
            frame.render_widget(Paragraph::new(line), Rect { y, height: 1, ..area });
        } else {
            frame.buffer_mut().set_line(area.x, y, &line, area.width);
        }
    }
}

/// Returns a row of a list. A selected row has a single style, so that it reads as one unit.
pub(crate) fn row_of(theme: Theme, spans: Vec<Span<'_>>, selected: bool) -> Line<'_> {
    let style = if selected { theme.selection() } else { theme.text() };
    let spans = spans.into_iter().map(|span| if selected { span.style(style) } else { span });
    Line::from(spans.collect::<Vec<_>>()).style(style)
}

/// Returns lines as text, without trailing spaces.
pub(crate) fn plain(lines: &[Line]) -> String {
    let lines = lines.iter().map(|line| line.to_string().trim_end().to_owned());
    lines.collect::<Vec<_>>().join("\n")
}

/// The width of copied panes, in columns.
pub(crate) const COPIED_COLUMNS: usize = 120;

/// The height of copied panes, in rows.
pub(crate) const COPIED_ROWS: usize = 200;
