//! The first screen: what this is, and a few things to do with an empty cluster.

use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::cells::area::{split, take_top};
use crate::cells::text;
use crate::cells::text::cell;
use crate::command::offer::Offer;
use crate::model::connectivity;
use crate::model::context::Context;
use crate::model::failed_test::shows_only_messages;
use crate::model::showing::Showing;
use crate::widgets::draw::draw_lines;
use crate::widgets::frame::Frame;
use crate::widgets::prose::Block;
use epaxos_observe::view::View;

/// A line to type, and its effect.
type Invitation = (String, String);

/// Whether no replica has had an instance.
pub(crate) fn is_unused(view: &View) -> bool {
    view.replicas.iter().all(|replica| {
        replica.progress() == (0, 0) && replica.instances.is_empty() && replica.limit().is_none()
    })
}

/// Whether the cluster is unused, and the user can act on it. A web page has the invitation as a [`block`].
pub(crate) fn is_due(cx: &Context) -> bool {
    is_unused(cx.view())
        && !shows_only_messages(cx.view())
        && cx.showing() == Showing::Live
        && cx.failed_test.is_none()
        && !cx.is_read_only()
        && !cx.front_end().is_in_browser()
}

/// Draws the introduction, and below it as many invitations as fit.
pub(crate) fn render(frame: &mut Frame, area: Rect, cx: &Context) {
    let (_, mut area) = split(area, 1);
    let introduction = format!(
        "{} replicas agree on commands with Egalitarian Paxos. Any of them can lead.",
        cx.view().quorums().replicas()
    );
    let lines = text::wrap(&introduction, area.width.into());
    let own = take_top(&mut area, u16::try_from(lines.len()).unwrap_or(u16::MAX));
    draw_lines(frame, own, lines.into_iter().map(Line::raw).collect());

    let invitations = invitations(cx);
    let (left, right) = invitations.split_at(invitations.len().div_ceil(2));
    let has_two_columns = width(left) + width(right) <= area.width;
    let rows = if has_two_columns { left.len() } else { invitations.len() };
    let gap = usize::from(area.height) > rows;
    take_top(&mut area, gap.into());
    if has_two_columns {
        let (first, second) = split(area, width(left));
        render_column(frame, first, left, cx);
        render_column(frame, second, right, cx);
    } else {
        render_column(frame, area, &invitations, cx);
    }
}

fn invitations(cx: &Context) -> Vec<Invitation> {
    let target = cx.selection.target;
    let other = connectivity::next_serving(cx.view(), target).unwrap_or(target);
    let mut invitations = vec![
        (WRITE.to_owned(), "write a value".to_owned()),
        (format!("put x 2 @{other}"), format!("let {other} lead")),
    ];
    let further = [
        (!cx.view().conditions.paused, "pause", "hold the messages"),
        (!cx.settings.presenting, "stage", "see the messages move"),
        (true, "demo", "watch a conflict and a crash"),
        (true, "learn", "take a lesson"),
    ];
    let open = further.into_iter().filter(|(is_open, ..)| *is_open);
    invitations.extend(open.map(|(_, line, effect)| (line.to_owned(), effect.to_owned())));
    invitations
}

/// Returns the widths of the lines and of their effects, each with the gap after it.
fn widths(invitations: &[Invitation]) -> (usize, usize) {
    let lines = text::column(invitations.iter().map(|(line, _)| line), 0);
    let effects = text::column(invitations.iter().map(|(_, effect)| effect), 0);
    (lines + 1, effects + GAP)
}

fn width(invitations: &[Invitation]) -> u16 {
    let (lines, effects) = widths(invitations);
    u16::try_from(lines + effects).unwrap_or(u16::MAX)
}

/// Draws a row for each invitation. It leaves out an effect that would be cut.
fn render_column(frame: &mut Frame, area: Rect, invitations: &[Invitation], cx: &Context) {
    let (lines, _) = widths(invitations);
    let (area, _) = split(area, width(invitations));
    for ((line, effect), cells) in invitations.iter().zip(area.rows()) {
        let mut row = Line::from(cell(line, lines, cx.theme().accent()));
        if lines + text::width(effect) <= usize::from(cells.width) {
            row.push_span(effect.as_str());
        }
        frame.render_widget(row, cells);
        frame.add_offer(Offer::line(line), cells);
    }
}

/// Returns the invitation of a web page, whose cluster is in slow motion from the start.
pub(crate) fn block(cx: &Context) -> Block {
    let sentence = format!(
        "Try {WRITE} to write a value, {SECOND_WRITE} to let R1 lead, or {LOAD} for slow paths."
    );
    Block::paragraph(sentence, cx.theme().text())
        .with_offers([WRITE, SECOND_WRITE, LOAD].map(Offer::line))
}

/// The additional blanks between two columns.
const GAP: usize = 3;

/// The first command to try.
pub(crate) const WRITE: &str = "put x 1";

/// A command with another leader.
const SECOND_WRITE: &str = "put x 2 @R1";

/// The load that shows slow paths and a cycle in slow motion.
pub(crate) const LOAD: &str = "load 3/s conflict=80";
