//! Lays out the text of a lesson's author, with its lists and its emphasis.

use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use crate::cells::text;
use epaxos_core::lesson::{Emphasis, TextLine};

/// Returns a text without the signs of its emphasis.
pub(crate) fn plain(marked: &str) -> String {
    TextLine::all(marked).map(|line| line.to_string()).collect::<Vec<_>>().join("\n")
}

/// Breaks a text into rows, with a sign before the first one. The others are indented to match.
pub(crate) fn rows(sign: &str, marked: &str, columns: usize, style: Style) -> Vec<Line<'static>> {
    let mut rows = Vec::new();
    for line in TextLine::all(marked) {
        let margin = text::width(sign) + text::width(line.marker);
        let sign = if rows.is_empty() { sign.to_owned() } else { " ".repeat(text::width(sign)) };
        let mut begin = sign + line.marker;
        let words: String = line.spans.iter().map(|(_, words)| *words).collect();
        let mut source = line
            .spans
            .iter()
            .flat_map(|(emphasis, words)| words.chars().map(|own| (own, *emphasis)));
        for row in text::wrap(&words, columns.saturating_sub(margin)) {
            let mut spans = vec![Span::raw(std::mem::replace(&mut begin, " ".repeat(margin)))];
            // A row has the characters of its source in order, except some spaces and control characters.
            for (own, emphasis) in
                row.chars().filter_map(|own| source.find(|(next, _)| *next == own))
            {
                match spans.last_mut().filter(|last| last.style == style_of(emphasis)) {
                    Some(last) => last.content.to_mut().push(own),
                    None => spans.push(Span::styled(own.to_string(), style_of(emphasis))),
                }
            }
            rows.push(Line::from(spans).style(style));
        }
    }
    rows
}

fn style_of(emphasis: Emphasis) -> Style {
    Style::new().add_modifier(match emphasis {
        Emphasis::Bold => Modifier::BOLD,
        Emphasis::Italic | Emphasis::Code => Modifier::ITALIC,
        _ => Modifier::empty(),
    })
}
