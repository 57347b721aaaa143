//! Paints a picture of the dependency graph into cells.

use std::collections::BTreeMap;

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::Style;

use crate::cells::glyphs;
use crate::cells::graph::geometry::{LabelArea, Point, direction, point, signed};
use crate::cells::graph::neighbours;
use crate::cells::graph::picture::{GraphPicture, PlacedNode, Shape};
use crate::cells::text;
use crate::cells::theme::Theme;

/// Paints a picture into an area of its size. Returns false if it found no room to say that members of
/// the selected component are missing.
pub(crate) fn paint(
    picture: &GraphPicture,
    buffer: &mut Buffer,
    area: Rect,
    theme: Theme,
    ascii: bool,
) -> bool {
    let mut painter = GraphPainter { buffer, area, theme, ascii };
    for (lane, row) in &picture.lanes {
        painter.text(point(0, *row), &lane.to_string(), theme.dim());
    }
    for (index, node) in picture.nodes.iter().enumerate() {
        let style = node.phase.map_or(theme.dim(), |phase| theme.phase(phase));
        let is_selected = picture.selected == Some(index);
        let style = if is_selected { style.patch(theme.selection()) } else { style };
        painter.text(point(node.area.x, node.area.y), &node.label, style);
    }
    painter.edges(picture);
    let mut is_told = true;
    let components = picture.nodes.chunk_by(|one, next| one.component == next.component);
    for members in components.filter(|members| members[0].component.is_some()) {
        is_told &= painter.component(picture, members);
    }
    if let Some(column) = picture.boundary {
        painter.boundary(column, picture.epoch);
    }
    is_told
}

/// Returns what `paint` draws into an area of this size, as lines of text.
pub(crate) fn as_text(
    (columns, rows): (u16, u16),
    ascii: bool,
    paint: impl FnOnce(&mut Buffer, Rect),
) -> Vec<String> {
    let area = Rect::new(0, 0, columns, rows);
    let mut buffer = Buffer::empty(area);
    paint(&mut buffer, area);
    if ascii {
        glyphs::to_ascii(&mut buffer);
    }
    let line = |cells: &[Cell]| {
        // The cell after a wide character is part of it.
        let covered = |index: usize| index > 0 && text::width(cells[index - 1].symbol()) > 1;
        let shown = cells.iter().enumerate().filter(|(index, _)| !covered(*index));
        shown.map(|(_, cell)| cell.symbol()).collect::<String>().trim_end().to_owned()
    };
    let text: Vec<String> = buffer.content.chunks(usize::from(columns).max(1)).map(line).collect();
    text.join("\n").trim_matches('\n').lines().map(str::to_owned).collect()
}

/// The part of a line in one cell.
#[derive(Clone, Copy)]
struct Piece {
    /// The sides of the cell that it touches, with one bit for each direction.
    sides: usize,
    /// Whether it leads to a dependency of the selected node.
    is_bright: bool,
    is_listed: bool,
}

impl Piece {
    /// Returns what a cell with two pieces shows. Lines that share a side join. At a crossing, one passes
    /// over the other, so that neither seems to turn.
    fn with(self, other: Self) -> Self {
        if self.sides & other.sides == 0 {
            return std::cmp::max_by_key(self, other, |piece| (piece.is_bright, piece.sides));
        }
        Self {
            sides: self.sides | other.sides,
            is_listed: self.is_listed || other.is_listed,
            ..self
        }
    }

    fn sign(self, ascii: bool) -> char {
        const SIGNS: [char; 16] =
            [' ', '─', '─', '─', '│', '╯', '╰', '┴', '│', '╮', '╭', '┬', '│', '┤', '├', '┼'];
        match (SIGNS[self.sides], self.is_listed) {
            ('─' | '│', false) if ascii => '.',
            ('─', false) => '┄',
            ('│', false) => '┆',
            (sign, _) => sign,
        }
    }
}

pub(super) struct GraphPainter<'a> {
    pub buffer: &'a mut Buffer,
    pub area: Rect,
    pub theme: Theme,
    pub ascii: bool,
}

impl GraphPainter<'_> {
    /// Returns the position of a cell in the buffer. None outside the picture.
    fn position(&self, cell: Point) -> Option<(u16, u16)> {
        let (x, y) = (u16::try_from(cell.x).ok()?, u16::try_from(cell.y).ok()?);
        (x < self.area.width && y < self.area.height).then(|| (self.area.x + x, self.area.y + y))
    }

    pub(super) fn cell(&mut self, cell: Point) -> Option<&mut Cell> {
        self.buffer.cell_mut(self.position(cell)?)
    }

    pub(super) fn text(&mut self, at: Point, text: &str, style: Style) {
        if let Some((x, y)) = self.position(at) {
            self.buffer.set_stringn(x, y, text, usize::from(self.area.right() - x), style);
        }
    }

    fn edges(&mut self, picture: &GraphPicture) {
        let theme = self.theme;
        let style = |is_bright| if is_bright { theme.strong() } else { theme.dim() };
        let mut pieces: BTreeMap<Point, Piece> = BTreeMap::new();
        let mut heads = BTreeMap::new();
        for edge in &picture.edges {
            let is_bright = picture.selected == Some(edge.from);
            for three in edge.cells.windows(3) {
                let sides =
                    1 << direction(three[0] - three[1]) | 1 << direction(three[2] - three[1]);
                let piece = Piece { sides, is_bright, is_listed: edge.is_listed };
                pieces
                    .entry(three[1])
                    .and_modify(|other| *other = other.with(piece))
                    .or_insert(piece);
            }
            if let [.., head, target] = edge.cells[..] {
                heads.insert(head, direction(target - head));
            }
        }
        for (at, piece) in pieces {
            let sign = match heads.get(&at) {
                Some(way) if piece.is_listed => ['◄', '►', '▲', '▼'][*way],
                Some(way) => ['◁', '▷', '△', '▽'][*way],
                None => piece.sign(self.ascii),
            };
            if let Some(cell) = self.cell(at) {
                cell.set_char(sign).set_style(style(piece.is_bright));
            }
        }
    }

    /// Returns the first and the last column, and the same rows, of the frame around a component.
    fn frame(&self, picture: &GraphPicture, members: &[PlacedNode]) -> [[i64; 2]; 2] {
        let areas = || members.iter().map(|node| node.area);
        let top = areas().map(|area| area.y).fold(i64::MAX, i64::min);
        let bottom = areas().map(|area| area.y).fold(0, i64::max);
        if picture.shape == Shape::Fan {
            let all: Vec<_> = picture.nodes.iter().map(|node| node.area).collect();
            let [left, right] = neighbours::trunks(&all);
            return [
                [left - 2, (right + CAPTION_COLUMNS).min(i64::from(self.area.width) - 2)],
                [top, bottom],
            ];
        }
        let columns = [members[0].area.x - 1, areas().map(LabelArea::end).fold(0, i64::max)];
        [columns, [(top - 1).max(0), (bottom + 1).min(i64::from(self.area.height) - 1)]]
    }

    /// Gives the members of a component a background, and dots at its sides. Returns false if the frame of
    /// the selected one lacks the number of its members.
    fn component(&mut self, picture: &GraphPicture, members: &[PlacedNode]) -> bool {
        let is_selected =
            picture.selected_node().is_some_and(|node| node.component == members[0].component);
        if picture.is_ring() || picture.shape == Shape::Fan && !is_selected {
            return true;
        }
        let [[left, right], [top, bottom]] = self.frame(picture, members);
        let theme = self.theme;
        let (shown, size) = (members.len(), members[0].members);
        let (is_whole, total) = (size.is_reached_by(shown), size.text());
        let captions = if is_whole {
            vec![format!("{CAPTION} of {shown}"), CAPTION.to_owned()]
        } else {
            let part = format!("{shown} of {total}");
            vec![format!("{CAPTION}, {part}"), part, format!("{shown}:{total}")]
        };
        let has_caption = captions.iter().any(|it| self.caption(it, [left, right], [top, bottom]));
        let is_true = is_whole || has_caption;
        // A bare frame would claim that these are all members.
        if !is_true && !is_selected {
            return true;
        }
        for at in (top..=bottom).flat_map(|y| (left..=right).map(move |x| point(x, y))) {
            let Some(cell) = self.cell(at) else { continue };
            cell.set_style(theme.band());
            if [left, right].contains(&at.x) && cell.symbol() == " " {
                cell.set_char(':').set_style(theme.faint());
            }
        }
        is_true
    }

    /// Writes a text into empty cells of a component, in a corner if possible. Returns whether it has room.
    fn caption(&mut self, text: &str, [left, right]: [i64; 2], [top, bottom]: [i64; 2]) -> bool {
        let width = signed(text.len());
        let columns =
            [right - width - 1, left + 2].into_iter().filter(|_| right - left > width + 2);
        let row = |y| columns.clone().map(move |x| point(x, y));
        let others =
            (top..=bottom).flat_map(|y| (left + 1..=right - width).map(move |x| point(x, y)));
        let mut places = row(top).chain(row(bottom)).chain(others);
        let place = places.find(|at| (-1..=width).all(|x| self.is_empty(*at + point(x, 0))));
        place.inspect(|at| self.text(*at, text, self.theme.dim())).is_some()
    }

    /// Draws the line at the start of an epoch, and the number of the epoch to its right.
    fn boundary(&mut self, column: i64, epoch: u64) {
        let (style, rows) = (self.theme.membership(), 0..i64::from(self.area.height));
        for at in rows.clone().map(|y| point(column, y)) {
            if self.is_empty(at) {
                self.text(at, "┃", style);
            }
        }
        for text in [format!("epoch {epoch}"), format!("e{epoch}")] {
            let mut places = rows.clone().map(|y| point(column + 1, y));
            let is_free =
                |at: &Point| (0..=signed(text.len())).all(|x| self.is_empty(*at + point(x, 0)));
            if let Some(at) = places.find(is_free) {
                return self.text(at, &text, style);
            }
        }
    }

    fn is_empty(&mut self, cell: Point) -> bool {
        self.cell(cell).is_some_and(|cell| cell.symbol() == " ")
    }
}

const CAPTION: &str = "cycle";

/// The room for the caption beside a fan.
const CAPTION_COLUMNS: i64 = 19;
