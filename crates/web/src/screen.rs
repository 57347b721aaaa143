//! Draws the panes, and describes their rows as runs of text for `page/panes.js`.

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};
use serde_json::{Value, json};

use epaxos_screens::cells::text;
use epaxos_screens::{App, Theme, picture};

/// The cells that the document shows.
#[derive(Default)]
pub(crate) struct Screen {
    cells: Buffer,
    parts: Vec<(&'static str, Rect)>,
    theme: Theme,
}

impl Screen {
    /// Takes the cells of an app, and returns its parts in reading order. A row that has not changed is `null`.
    pub(crate) fn draw(&mut self, cells: Buffer, app: &App) -> Value {
        let now = Self { cells, parts: parts_of(app), theme: app.context().theme() };
        let before = std::mem::replace(self, now);
        let is_alike = before.parts == self.parts && before.theme == self.theme;
        let row = |row: Rect| {
            let cells = self.row(row);
            if is_alike && cells == before.row(row) {
                return Value::Null;
            }
            runs(cells).iter().map(|run| run.describe(self.theme)).collect()
        };
        let part = |(title, area): &(&str, Rect)| json!({ "title": title, "area": place(*area), "rows": area.rows().map(row).collect::<Value>() });
        self.parts.iter().map(part).collect()
    }

    fn row(&self, row: Rect) -> &[Cell] {
        &self.cells.content[self.cells.index_of(row.x, row.y)..][..row.width.into()]
    }
}

/// Returns an area as the scripts take it.
pub(crate) fn place(area: Rect) -> Value {
    json!([area.x, area.y, area.width, area.height])
}

fn parts_of(app: &App) -> Vec<(&'static str, Rect)> {
    let layout = app.layout();
    let panes =
        layout.panes.iter().map(|(id, area)| (app.screens().panes.get(*id).titles()[0], *area));
    let edges = [("State", layout.header), ("Timeline", layout.timeline)];
    let mut parts: Vec<_> = panes.chain(edges).filter(|(_, area)| !area.is_empty()).collect();
    parts.sort_by_key(|(_, area)| (area.y, area.x));
    parts
}

/// Adjacent cells that become one element.
struct Run {
    text: String,
    style: Style,
    kind: Kind,
    columns: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Words,
    /// Lines and dots, which a screen reader skips.
    Drawing,
    /// Characters that the page's font lacks. Their width in another font is unknown, so the run gets a fixed one.
    Foreign,
}

impl Kind {
    /// `font.py` has the same ranges.
    fn of(symbol: &str) -> Self {
        match symbol.parse() {
            _ if text::width(symbol) != 1 => Self::Foreign,
            Ok('\u{2500}'..='\u{259f}' | '\u{2800}'..='\u{28ff}') => Self::Drawing,
            Ok(
                ' '..='\u{17f}'
                | '\u{370}'..='\u{45f}'
                | '\u{2010}'..='\u{2026}'
                | '\u{2190}'..='\u{21ff}'
                | '\u{25a0}'..='\u{25ff}'
                | '≠'
                | '≤'
                | '≥'
                | '€'
                | '✓'
                | '✗',
            ) => Self::Words,
            _ => Self::Foreign,
        }
    }
}

impl Run {
    /// Whether a cell continues this run. A plain space continues any, so that a sentence stays whole.
    fn takes(&self, cell: &Cell, kind: Kind) -> bool {
        let is_gap =
            cell.symbol() == " " && !shows_spaces(cell.style()) && !shows_spaces(self.style);
        is_gap && self.kind != Kind::Foreign || self.kind == kind && self.style == cell.style()
    }

    fn describe(&self, theme: Theme) -> Value {
        let css = picture::css(self.style, theme);
        match self.kind {
            Kind::Words => json!([self.text, css, ""]),
            Kind::Drawing => json!([self.text, css, "drawing"]),
            Kind::Foreign => {
                json!([self.text, format!("{css}width:{}ch", self.columns), "foreign"])
            }
        }
    }
}

fn shows_spaces(style: Style) -> bool {
    style.bg != Some(Color::Reset)
        || style.add_modifier.intersects(Modifier::REVERSED | Modifier::UNDERLINED)
}

fn runs(mut cells: &[Cell]) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    while let [cell, ..] = cells {
        let kind = Kind::of(cell.symbol());
        let columns = text::width(cell.symbol()).clamp(1, cells.len());
        match runs.last_mut() {
            Some(run) if run.takes(cell, kind) => {
                run.text.push_str(cell.symbol());
                run.columns += columns;
            }
            _ => runs.push(Run {
                text: cell.symbol().to_owned(),
                style: cell.style(),
                kind,
                columns,
            }),
        }
        cells = &cells[columns..];
    }
    runs
}
