//! The narration above the last message: the story of the subject while the cluster runs, and else the whole
//! sentence of the last step.

use ratatui::layout::{Margin, Rect};
use ratatui::text::Line;
use ratatui::widgets::Block;

use crate::app::App;
use crate::cells::area::{inner, split, take_bottom};
use crate::cells::text;
use crate::command::ids::Screen;
use crate::model::context::Context;
use crate::widgets::draw::{draw_lines, fault_advice, offers, story};
use crate::widgets::frame::Frame;
use crate::widgets::prose;
use crate::widgets::prose::{BlockKind, Piece};
use epaxos_analysis::explain::{Story, sentence};
use epaxos_observe::view::epochs::ChangePhase;

/// Draws the narration. On the screens beside the stage, it has a frame.
pub(super) fn render(frame: &mut Frame, area: Rect, app: &App) {
    let cx = &app.monitor.context;
    let mut rows = area.inner(Margin::new(1, 0));
    let is_challenge = app.screens.shows_challenge(cx);
    if app.screens.shown != Screen::Overview && !is_challenge {
        let last =
            cx.view().log.iter().next_back().filter(|_| cx.derived.subject.story().is_none());
        let title = last.map(|entry| format!(" #{} ", entry.id)).unwrap_or_default();
        frame.render_widget(Block::bordered().border_style(cx.theme().accent()).title(title), area);
        rows = inner(area);
    }
    // A single row belongs to the story. The line of the messages has the notice then, as in a challenge.
    let notice = if rows.height > 1 && !is_challenge { notice(cx) } else { None };
    if let Some(notice) = &notice {
        let needed = text::wrap(notice, usize::from(rows.width)).len();
        let own = take_bottom(&mut rows, u16::try_from(needed).unwrap_or(u16::MAX));
        draw_lines(
            frame,
            own,
            fitted(notice, own).map(|it| it.style(cx.theme().notable())).collect(),
        );
        offers::mark(frame, own, fault_advice::offer(cx), cx);
    }
    if let Some(sentence) = story::other_countdown(cx).filter(|_| !rows.is_empty()) {
        let line = Line::styled(text::cut(&sentence, rows.width.into()), cx.theme().strong());
        frame.render_widget(line, take_bottom(&mut rows, 1));
    }
    match cx.derived.subject.story() {
        _ if rows.is_empty() => {}
        Some(story) => render_story(frame, rows, story, cx),
        None if notice.is_none() => render_step(frame, rows, cx),
        None => {}
    }
}

/// Returns the narration for a web page. Each sentence is a block, so a screen reader says only the new ones.
pub(crate) fn blocks(cx: &Context) -> Vec<prose::Block> {
    let theme = cx.theme();
    let mut blocks = Vec::new();
    if let Some(story) = cx.derived.subject.story() {
        let subject = format!("{} ({}):", story.command, story.id);
        blocks.push(prose::Block::paragraph(subject, theme.accent()));
        blocks.extend(cx.derived.subject.story_lines().into_iter().map(|(sentence, is_reason)| {
            prose::Block::paragraph(sentence, if is_reason { theme.strong() } else { theme.text() })
        }));
    } else {
        blocks.push(prose::Block::paragraph(last_step(cx), theme.text()));
    }
    // A screen reader does not repeat an item each second.
    let countdown = story::other_countdown(cx).or_else(|| Some(cx.waits().countdown_sentence()?.1));
    blocks.extend(countdown.map(|sentence| {
        prose::Block::new(BlockKind::Item, [Piece::Text(sentence, theme.notable())])
    }));
    // Without a message, its line may have the same notice.
    let has_message = cx.feedback.message.is_some();
    let is_remark = |notice: &String| {
        [cx.preview(false), fault_advice::sentence(cx)].contains(&Some(notice.clone()))
    };
    if let Some(notice) = notice(cx).filter(|notice| has_message || !is_remark(notice)) {
        blocks.push(
            prose::Block::paragraph(notice, theme.notable()).with_offers(fault_advice::offer(cx)),
        );
    }
    blocks
}

/// Returns what matters more than any one command: the effect of the message that the user has chosen, a
/// fault that stops a running cluster, or a change of its members.
fn notice(cx: &Context) -> Option<String> {
    let preview = cx.chosen_input().and_then(|_| cx.preview(false));
    if cx.is_stepping() {
        return preview;
    }
    let change = cx.view().change_phase().map(|phase| match phase {
        ChangePhase::Sealing => "The members change: they seal their logs, and agree on the cut.",
        ChangePhase::Draining => "The members change: they execute everything inside the cut.",
        ChangePhase::Starting => "The members change: the new ones start the next epoch.",
    });
    preview.or_else(|| fault_advice::sentence(cx)).or(change.map(str::to_owned))
}

/// Draws the command and its instance, and the sentences beside them.
fn render_story(frame: &mut Frame, area: Rect, story: &Story, cx: &Context) {
    let theme = cx.theme();
    let place = format!("{} at {}", story.id, story.id.replica);
    let width = offers::columns(&story.command).max(offers::columns(&place));
    let (heading, rest) = split(area, width + 1);
    let heading_lines =
        vec![Line::styled(story.command.clone(), theme.strong()), Line::styled(place, theme.dim())];
    draw_lines(frame, heading, heading_lines);
    let (columns, rows) = (usize::from(rest.width), usize::from(rest.height));
    draw_lines(frame, rest, story::lines(story, columns, rows, cx));
}

fn last_step(cx: &Context) -> String {
    let last = cx.view().log.iter().next_back();
    last.map_or_else(|| "Nothing has happened yet.".to_owned(), |entry| sentence(cx.view(), entry))
}

fn render_step(frame: &mut Frame, area: Rect, cx: &Context) {
    let said = last_step(cx);
    draw_lines(frame, area, fitted(&said, area).map(|it| it.style(cx.theme().strong())).collect());
}

/// Breaks a sentence into the rows of an area. The last row says if the sentence goes on.
fn fitted(sentence: &str, area: Rect) -> impl Iterator<Item = Line<'static>> {
    let columns = usize::from(area.width);
    let mut lines = text::wrap(sentence, columns);
    let rest = lines.split_off(lines.len().min(usize::from(area.height).saturating_sub(1)));
    lines.push(text::cut(&rest.join(" "), columns));
    lines.into_iter().map(Line::raw)
}
