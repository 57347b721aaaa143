//! Paints a picture of the dependency graph into cells.

use std::collections::BTreeMap;

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::Style;

use crate::graph::geometry::{LabelArea, Point, point, signed, thinned};
use crate::graph::picture::{GraphPicture, PlacedNode, RoutedEdge};
use crate::graph::route::Arrowhead;
use crate::text;
use crate::theme::Theme;

/// Paints a picture into an area of its size. Returns false if it found no room to say that members of
/// the selected component are missing.
pub fn paint(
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
    let selected = picture.selected_node().and_then(|node| node.component);
    let mut is_told = true;
    let components = picture.nodes.chunk_by(|one, next| one.component == next.component);
    for members in components.filter(|members| members[0].component.is_some() && !picture.is_ring) {
        is_told &= painter.component(members, members[0].component == selected);
    }
    if let Some(column) = picture.boundary {
        painter.boundary(column, picture.epoch);
    }
    is_told
}

/// Returns a picture as lines of text.
pub fn as_text(picture: &GraphPicture, (columns, rows): (u16, u16), ascii: bool) -> Vec<String> {
    let area = Rect::new(0, 0, columns, rows);
    let mut buffer = Buffer::empty(area);
    paint(picture, &mut buffer, area, Theme::Mono, ascii);
    let line = |cells: &[Cell]| {
        // The cell after a wide character is part of it.
        let covered = |index: usize| index > 0 && text::width(cells[index - 1].symbol()) > 1;
        let shown = cells.iter().enumerate().filter(|(index, _)| !covered(*index));
        shown.map(|(_, cell)| cell.symbol()).collect::<String>().trim_end().to_owned()
    };
    let text: Vec<String> = buffer.content.chunks(usize::from(columns).max(1)).map(line).collect();
    text.join("\n").trim_matches('\n').lines().map(str::to_owned).collect()
}

/// What a line means for the selected node. A later role covers an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum EdgeRole {
    Other,
    /// The line comes from an instance that depends on the selected one.
    Dependent,
    /// The line leads to an instance that the selected one depends on.
    Dependency,
}

impl EdgeRole {
    /// Returns the roles of the first and the second half of an edge. Each half of a mutual edge has
    /// the role of its arrowhead.
    fn of(edge: &RoutedEdge, selected: Option<usize>) -> [Self; 2] {
        let (forward, backward) = match selected {
            Some(own) if own == edge.from => (Self::Dependency, Self::Dependent),
            Some(own) if own == edge.to => (Self::Dependent, Self::Dependency),
            _ => (Self::Other, Self::Other),
        };
        [if edge.route.back.is_some() { backward } else { forward }, forward]
    }

    fn style(self, theme: Theme) -> Style {
        match self {
            Self::Other => theme.dim(),
            Self::Dependent => theme.accent(),
            Self::Dependency => theme.notable(),
        }
    }
}

struct GraphPainter<'a> {
    buffer: &'a mut Buffer,
    area: Rect,
    theme: Theme,
    ascii: bool,
}

impl GraphPainter<'_> {
    /// Returns the position of a cell in the buffer. None outside the picture.
    fn position(&self, cell: Point) -> Option<(u16, u16)> {
        let (x, y) = (u16::try_from(cell.x).ok()?, u16::try_from(cell.y).ok()?);
        (x < self.area.width && y < self.area.height).then(|| (self.area.x + x, self.area.y + y))
    }

    fn cell(&mut self, cell: Point) -> Option<&mut Cell> {
        self.buffer.cell_mut(self.position(cell)?)
    }

    fn text(&mut self, at: Point, text: &str, style: Style) {
        if let Some((x, y)) = self.position(at) {
            self.buffer.set_stringn(x, y, text, usize::from(self.area.right() - x), style);
        }
    }

    fn edges(&mut self, picture: &GraphPicture) {
        // A cell has one colour, so it shows only the lines with the highest role.
        let mut marks: BTreeMap<Point, (EdgeRole, char)> = BTreeMap::new();
        let mut heads: BTreeMap<Point, (EdgeRole, bool, char)> = BTreeMap::new();
        for edge in &picture.edges {
            let roles = EdgeRole::of(edge, picture.selected);
            let line =
                if self.ascii { strokes(&edge.route.dots) } else { braille(&edge.route.dots) };
            for (index, (cell, sign)) in line.iter().enumerate() {
                let half = 2 * index / line.len();
                let role = roles[half];
                let sign = if edge.is_listed[half] { *sign } else { dotted(*sign) };
                let mark = marks.entry(*cell).or_insert((role, sign));
                if role > mark.0 {
                    *mark = (role, sign);
                } else if role == mark.0 && !self.ascii {
                    mark.1 = char::from_u32(u32::from(mark.1) | u32::from(sign)).unwrap_or(sign);
                }
            }
            for (half, head) in [edge.route.back, Some(edge.route.head)].into_iter().enumerate() {
                let Some(head) = head else { continue };
                let own = (roles[half], edge.is_listed[half], arrow(head, self.ascii));
                heads.entry(head.cell).and_modify(|other| *other = own.max(*other)).or_insert(own);
            }
        }
        marks.retain(|cell, _| !heads.contains_key(cell));
        let theme = self.theme;
        let lines = marks.into_iter().map(|(at, (role, sign))| (at, sign, role.style(theme)));
        let heads = heads.into_iter().map(|(at, (role, is_listed, sign))| {
            let is_strong = is_listed && role != EdgeRole::Other;
            (
                at,
                sign,
                role.style(theme).patch(if is_strong { theme.strong() } else { theme.text() }),
            )
        });
        for (at, sign, style) in lines.chain(heads) {
            if let Some(cell) = self.cell(at) {
                cell.set_char(sign).set_style(style);
            }
        }
    }

    /// Gives the members of a component a background, and brackets in the cells that are still empty.
    /// Returns false if the frame of the selected one lacks the number of its members.
    fn component(&mut self, members: &[PlacedNode], is_selected: bool) -> bool {
        let areas = || members.iter().map(|node| node.area);
        let (left, right) = (members[0].area.x - 1, areas().map(LabelArea::end).fold(0, i64::max));
        let top = (areas().map(|it| it.y).fold(i64::MAX, i64::min) - 1).max(0);
        let bottom =
            areas().map(|it| it.y + 1).fold(0, i64::max).min(i64::from(self.area.height) - 1);
        let (theme, ascii) = (self.theme, self.ascii);
        let (shown, size) = (members.len(), members[0].members);
        let (is_whole, total) = (size.is_reached_by(shown), size.text());
        let captions = if is_whole {
            vec![CAPTION.to_owned()]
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
            let sign = match (at.x == left, at.x == right, at.y == top, at.y == bottom) {
                (true, _, true, _) => Some('╭'),
                (_, true, true, _) => Some('╮'),
                (true, _, _, true) => Some('╰'),
                (_, true, _, true) => Some('╯'),
                (false, false, ..) => None,
                _ => Some(if ascii { ':' } else { '┆' }),
            };
            let Some(cell) = self.cell(at) else { continue };
            cell.set_style(theme.band());
            if let Some(sign) = sign.filter(|_| cell.symbol() == " ") {
                cell.set_char(sign).set_style(theme.faint());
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

/// Returns the sign of a line with only one of its dots.
fn dotted(sign: char) -> char {
    let Some(dots) = u32::from(sign).checked_sub(0x2800) else { return '.' };
    char::from_u32(0x2800 | dots & dots.wrapping_neg()).unwrap_or(sign)
}

/// Returns the cells of a line with their Braille patterns.
fn braille(dots: &[Point]) -> Vec<(Point, char)> {
    let bit = |dot: &Point| match (dot.x & 1, dot.y & 3) {
        (column, 3) => 0x40 << column,
        (column, row) => 1 << (3 * column + row),
    };
    let cells = dots.chunk_by(|one, next| one.cell() == next.cell());
    let pattern = |dots: &[Point]| dots.iter().fold(0x2800, |pattern, dot| pattern | bit(dot));
    cells.filter_map(|dots| Some((dots[0].cell(), char::from_u32(pattern(dots))?))).collect()
}

/// Returns the cells of a line with their ASCII characters.
fn strokes(dots: &[Point]) -> Vec<(Point, char)> {
    let cells = thinned(dots.iter().map(|dot| dot.cell()));
    let stroke = |(index, cell): (usize, &Point)| {
        let next = cells.get(index + 1).map(|next| *next - *cell);
        let way = next.unwrap_or_else(|| *cell - cells[index.saturating_sub(1)]);
        let sign = match (way.x, way.y) {
            (_, 0) => '-',
            (0, _) => '|',
            (x, y) if x == y => '\\',
            _ => '/',
        };
        (*cell, sign)
    };
    cells.iter().enumerate().map(stroke).collect()
}

fn arrow(head: Arrowhead, ascii: bool) -> char {
    let (unicode, plain) = match (head.direction.x, head.direction.y) {
        (1, 0) => ('→', '>'),
        (_, 0) => ('←', '<'),
        (0, 1) => ('↓', 'v'),
        (1, 1) => ('↘', 'v'),
        (_, 1) => ('↙', 'v'),
        (0, _) => ('↑', '^'),
        (1, _) => ('↗', '^'),
        _ => ('↖', '^'),
    };
    if ascii { plain } else { unicode }
}

const CAPTION: &str = "component";
