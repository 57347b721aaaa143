//! Text versions of a screen for comparisons.

use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::cells::theme::Theme;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Color, Style};

/// Returns the characters, one line per row, without trailing spaces.
pub fn text(buffer: &Buffer) -> String {
    let rows = (0..buffer.area.height).map(|row| {
        let mut line = String::new();
        let mut hidden = 0;
        for column in 0..buffer.area.width {
            let symbol = buffer[(column, row)].symbol();
            // A wide character covers the cell after it, which is empty.
            if hidden == 0 {
                line.push_str(symbol);
            }
            let width = unicode_width::UnicodeWidthStr::width(symbol);
            hidden = if hidden > 0 { hidden - 1 } else { width.saturating_sub(1) };
        }
        line.trim_end().to_owned()
    });
    rows.collect::<Vec<_>>().join("\n")
}

/// Returns the characters of each row of an area.
pub fn rows(buffer: &Buffer, area: Rect) -> Vec<String> {
    area.rows().map(|row| row.positions().map(|at| buffer[at].symbol()).collect()).collect()
}

/// Returns the characters, followed by a list of styles. The list has one line per row with styles,
/// such as `3: 2-5 blue bold` for the columns 2 to 5 of row 3.
pub fn with_styles(buffer: &Buffer) -> String {
    let mut lines = vec![text(buffer), "--- styles ---".to_owned()];
    for row in 0..buffer.area.height {
        let mut runs: Vec<(u16, u16, String)> = Vec::new();
        for column in 0..buffer.area.width {
            let name = name(buffer[(column, row)].style());
            match runs.last_mut() {
                Some((_, end, last)) if *last == name => *end = column,
                _ => runs.push((column, column, name)),
            }
        }
        let runs: Vec<String> = runs
            .into_iter()
            .filter(|(.., name)| !name.is_empty())
            .map(|(start, end, name)| format!("{start}-{end} {name}"))
            .collect();
        if !runs.is_empty() {
            lines.push(format!("{row}: {}", runs.join(", ")));
        }
    }
    lines.join("\n")
}

/// Returns the colours and modifiers of a style, or an empty string for the default style.
fn name(style: Style) -> String {
    let mut words = Vec::new();
    let color = |color: Option<Color>| color.filter(|color| *color != Color::Reset);
    words.extend(color(style.fg).map(color_name));
    words.extend(color(style.bg).map(|color| format!("on {}", color_name(color))));
    if !style.add_modifier.is_empty() {
        words.push(format!("{:?}", style.add_modifier).to_lowercase().replace(" | ", " "));
    }
    words.join(" ")
}

/// Names a colour after its use in the themes, since a number says nothing to a reader.
fn color_name(color: Color) -> String {
    let uses = [Theme::Dark, Theme::Light, Theme::Contrast].into_iter().flat_map(|theme| {
        let purple = theme.phase(Phase::Accepted);
        [
            ("red", theme.bad()),
            ("yellow", theme.phase(Phase::PreAccepted)),
            ("green", theme.good()),
            ("cyan", theme.accent()),
            ("blue", theme.phase(Phase::Committed)),
            ("purple", purple),
            ("grey", theme.dim()),
            ("pale", theme.faint()),
            ("band", theme.band()),
        ]
    });
    let mut named = uses.filter(|(_, style)| style.fg.or(style.bg) == Some(color));
    named.next().map_or_else(|| color.to_string(), |(name, _)| name.to_owned())
}
