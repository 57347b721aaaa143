//! The lines of a story, in the rows that a pane or the stage has for them.

use ratatui::text::{Line, Span};

use crate::context::Context;
use crate::glyphs;
use crate::text;
use epaxos_core::explain::Story;

/// Returns at most `rows` lines. The last reason gets its room first, then the last sentence, and then the
/// others from the newest on.
pub fn lines(story: &Story, columns: usize, rows: usize, cx: &Context) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let countdown = cx.countdown_sentence();
    let mut sentences = cx.story_lines();
    sentences.extend(countdown.as_deref().map(|sentence| (sentence, true)));
    let last = sentences.len().saturating_sub(1);
    let reason = sentences.iter().rposition(|(_, is_reason)| *is_reason);
    let mut by_need: Vec<_> = sentences.into_iter().enumerate().rev().collect();
    by_need.sort_by_key(|(index, (_, is_reason))| {
        (Some(*index) != reason, *index != last, !is_reason)
    });
    let mut shown = Vec::new();
    let mut left = rows;
    for (index, (sentence, is_reason)) in by_need {
        let wrapped = text::wrap(sentence, columns.saturating_sub(MARK));
        if wrapped.len() <= left {
            left -= wrapped.len();
            shown.push((index, is_reason, wrapped));
        } else if left > 0 && (index == last || is_reason) {
            left -= 1;
            shown.push((index, is_reason, vec![text::cut(sentence, columns.saturating_sub(MARK))]));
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

/// The width of the sign before a sentence.
const MARK: usize = 2;
