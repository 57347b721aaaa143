//! The dependencies between the selected instance and its neighbours, as a picture or in words.

use ratatui::text::{Line, Span};

use crate::epaxos::attributes::Dependencies;
use crate::epaxos::id::InstanceId;
use crate::observe::view::View;
use crate::tui::context::Context;
use crate::tui::draw::text;

/// Formats dependencies for a table. One word replaces the rows that end with an instance that all
/// running replicas have truncated: every new instance has such rows, and they would hide its conflicts.
pub(crate) fn listed(view: &View, deps: &Dependencies) -> String {
    let replicas = view.replicas.iter().take(view.config.replicas());
    let running = replicas.filter(|replica| replica.up).map(|replica| replica.truncated);
    let truncated = running.reduce(|one, other| one.intersection(&other)).unwrap_or_default();
    let retained: Dependencies = deps.iter().filter(|last| !truncated.contains(*last)).collect();
    if retained == *deps { deps.to_string() } else { format!("{retained} +truncated") }
}

/// Returns the instances around one: as a picture if that fits into the columns and rows, otherwise
/// in words, because a part of a picture is useless.
pub fn picture(cx: &Context, id: InstanceId, columns: usize, rows: usize) -> Vec<Line<'static>> {
    let theme = cx.theme();
    let picture = &cx.neighbourhood;
    let Some(observer) = picture.observer().filter(|_| !picture.lines.is_empty()) else {
        return Vec::new();
    };
    let cut = if picture.is_truncated() { ", partial" } else { "" };
    let title = format!("Dependencies at {observer}{cut} (a → b: a depends on b)");
    let mut lines = vec![Line::styled(text::cut(&title, columns), theme.heading())];
    let name = format!("[{id} ");
    let wide = picture.lines.iter().any(|line| text::width(line) > columns);
    if wide || picture.lines.len() > rows {
        let sentences =
            picture.text_lines().into_iter().flat_map(|line| text::wrap(&line, columns));
        lines.extend(sentences.map(|line| picture_line(cx, &line, &name)));
        return lines;
    }
    lines.extend(picture.lines.iter().map(|line| picture_line(cx, line, &name)));
    lines
}

/// Returns a line of the picture, with the selected instance highlighted.
fn picture_line(cx: &Context, line: &str, name: &str) -> Line<'static> {
    let theme = cx.theme();
    let selected = line.find(name).and_then(|start| {
        let end = line[start..].find(']')? + start + 1;
        Some((start, end))
    });
    match selected {
        None => Line::raw(line.to_owned()),
        Some((start, end)) => Line::from(vec![
            Span::raw(line[..start].to_owned()),
            Span::styled(line[start..end].to_owned(), theme.selection()),
            Span::raw(line[end..].to_owned()),
        ]),
    }
}
