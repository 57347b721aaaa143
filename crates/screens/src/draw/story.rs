//! The lines of a story, in the rows that a pane or the stage has for them.

use ratatui::text::{Line, Span};

use crate::glyphs;
use crate::story::{Story, StoryLine};
use crate::text;
use crate::theme::Theme;

/// Returns at most `rows` lines. The last reason gets its room first, then the last sentence, and then the
/// others from the newest on.
pub fn lines(story: &Story, columns: usize, rows: usize, theme: Theme) -> Vec<Line<'static>> {
    let last = story.lines.len().saturating_sub(1);
    let mut by_need: Vec<(usize, &StoryLine)> = story.lines.iter().enumerate().rev().collect();
    let reason = story.lines.iter().rposition(|line| line.is_reason);
    by_need.sort_by_key(|(index, line)| (Some(*index) != reason, *index != last, !line.is_reason));
    let mut shown = Vec::new();
    let mut left = rows;
    for (index, line) in by_need {
        let wrapped = text::wrap(&line.text, columns.saturating_sub(MARK));
        if wrapped.len() <= left {
            left -= wrapped.len();
            shown.push((index, line, wrapped));
        } else if left > 0 && (index == last || line.is_reason) {
            left -= 1;
            shown.push((index, line, vec![text::cut(&line.text, columns.saturating_sub(MARK))]));
        }
    }
    shown.sort_by_key(|(index, ..)| *index);
    let mut lines = Vec::new();
    for (index, line, wrapped) in shown {
        let is_open = index == last && !story.is_over;
        let (sign, sign_style) =
            if is_open { (glyphs::SELECTED, theme.accent()) } else { ("✓", theme.good()) };
        let style = if line.is_reason { theme.strong() } else { theme.text() };
        for (row, words) in wrapped.into_iter().enumerate() {
            let sign = text::whole(if row == 0 { sign } else { "" }, MARK, sign_style);
            lines.push(Line::from(vec![sign, Span::styled(words, style)]));
        }
    }
    lines
}

/// The width of the sign before a sentence.
const MARK: usize = 2;
