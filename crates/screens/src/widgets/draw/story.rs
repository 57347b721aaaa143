//! The lines of a story, in the rows that a pane or the stage has for them.

use ratatui::text::{Line, Span};

use crate::cells::glyphs;
use crate::cells::text;
use crate::model::context::Context;
use crate::widgets::draw::command_name;
use epaxos_analysis::explain::Story;

/// Returns at most `rows` lines. The last reason gets its room first, then the last sentence, and then the
/// others from the newest on.
pub(crate) fn lines(
    story: &Story,
    columns: usize,
    rows: usize,
    cx: &Context,
) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let countdown = own_countdown(cx);
    let mut sentences = cx.derived.subject.story_lines();
    sentences.extend(countdown.as_deref().map(|sentence| (sentence, true)));
    let last = sentences.len().saturating_sub(1);
    let reason = sentences.iter().rposition(|(_, is_reason)| *is_reason);
    let mut by_need: Vec<_> = sentences.into_iter().enumerate().rev().collect();
    by_need.sort_by_key(|(index, (_, is_reason))| {
        (Some(*index) != reason, *index != last, !is_reason)
    });
    let mut shown = Vec::new();
    let mut left = rows;
    let room = columns.saturating_sub(MARK);
    for (index, (sentence, is_reason)) in by_need {
        let wrapped = text::wrap(sentence, room);
        if wrapped.len() <= left {
            left -= wrapped.len();
            shown.push((index, is_reason, wrapped));
        } else if left > 0 && (index == last || is_reason) {
            left -= 1;
            shown.push((index, is_reason, vec![in_one_row(sentence, room)]));
        }
    }
    shown.sort_by_key(|(index, ..)| *index);
    let mut lines = Vec::new();
    for (index, is_reason, wrapped) in shown {
        let is_open = index == last && (!story.is_over || countdown.is_some());
        let (sign, sign_style) =
            if is_open { (glyphs::SELECTED, theme.accent()) } else { ("✓", theme.dim()) };
        let style = if is_reason { theme.strong() } else { theme.text() };
        for (row, words) in wrapped.into_iter().enumerate() {
            let sign = text::whole(if row == 0 { sign } else { "" }, MARK, sign_style);
            lines.push(Line::from(vec![sign, Span::styled(words, style)]));
        }
    }
    lines
}

/// Shortens a sentence to one row. The statement before a colon is true without the explanation after it.
fn in_one_row(sentence: &str, columns: usize) -> String {
    let statement = sentence.rsplit_once(": ").map(|(statement, _)| format!("{statement}."));
    statement
        .filter(|statement| text::width(statement) <= columns)
        .unwrap_or_else(|| text::cut(sentence, columns))
}

/// Says what the first awaited timer will do, if that concerns the command of the story.
fn own_countdown(cx: &Context) -> Option<String> {
    let (about, sentence) = cx.waits().countdown_sentence()?;
    (about == Some(cx.derived.subject.story()?.id)).then_some(sentence)
}

/// Says what the first awaited timer will do, if that is no part of the story. It names its own command.
pub(crate) fn other_countdown(cx: &Context) -> Option<String> {
    let story = cx.derived.subject.story()?;
    let (about, sentence) =
        cx.waits().countdown_sentence().filter(|(about, _)| *about != Some(story.id))?;
    let Some(id) = about else { return Some(sentence) };
    // Below a finished write, it would read as the next turn. That command is the next subject.
    if story.is_over {
        return None;
    }
    let command = cx.view().payload(id).map(|payload| command_name::of(id, payload, cx));
    let name = command.map_or_else(|| id.to_string(), |command| text::cut(&command, COMMAND_MAX));
    Some(format!("{name}: {sentence}"))
}

/// The most columns of a command before a countdown.
const COMMAND_MAX: usize = 16;

/// The width of the sign before a sentence.
const MARK: usize = 2;
