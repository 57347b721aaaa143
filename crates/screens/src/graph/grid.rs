//! The cells of a picture while its edges are routed: where a line may pass, and at which cost.
//!
//! The unit of all costs is the length of one dot.

use crate::graph::geometry::{LabelArea, Point, point};

/// The cells of a picture.
pub struct RoutingGrid {
    size: Point,
    cells: Vec<RoutingCell>,
}

#[derive(Clone, Copy, Default)]
struct RoutingCell {
    content: CellContent,
    /// The cost of passing, which keeps lines away from labels and from each other.
    toll: i64,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum CellContent {
    #[default]
    Empty,
    Line,
    Label,
    /// An arrowhead that points at this label.
    Arrowhead(LabelArea),
}

/// A cell beside a label, in which an edge can begin or end.
#[derive(Clone, Copy, Debug)]
pub struct EdgeEnd {
    pub cell: Point,
    /// The direction to the label.
    pub inward: Point,
    /// The dot at which the line ends.
    pub dot: Point,
    pub cost: i64,
}

impl RoutingGrid {
    /// Creates the grid of a picture with labels and without edges.
    pub fn new(size: Point, labels: &[LabelArea]) -> Self {
        let count = usize::try_from(size.x * size.y).unwrap_or(0);
        let mut grid = Self { size, cells: vec![RoutingCell::default(); count] };
        for label in labels {
            for x in label.x..label.end() {
                grid.change(point(x, label.y), Some(CellContent::Label), 0);
            }
            for (cell, inward) in label.border() {
                grid.change(cell, None, near_label(inward));
                if inward.y == 0 {
                    grid.change(cell - inward, None, NEAR_LINE);
                }
            }
        }
        grid
    }

    /// Returns the number of cells.
    pub fn count(&self) -> usize {
        self.cells.len()
    }

    /// Returns the number of a cell. None outside the picture.
    pub fn index(&self, cell: Point) -> Option<usize> {
        if cell.x < 0 || cell.x >= self.size.x || cell.y >= self.size.y {
            return None;
        }
        usize::try_from(cell.y * self.size.x + cell.x).ok()
    }

    /// Returns the cost of passing a cell. None if no line may pass it.
    pub fn toll(&self, cell: Point) -> Option<i64> {
        let RoutingCell { content, toll } = self.cells[self.index(cell)?];
        matches!(content, CellContent::Empty | CellContent::Line).then_some(toll)
    }

    /// Returns the cost of a line, apart from its length and the cells of its `ends`. None if the line
    /// is blocked, or costs more than `limit`.
    pub fn tolls(
        &self,
        dots: impl Iterator<Item = Point>,
        ends: [Point; 2],
        limit: i64,
    ) -> Option<i64> {
        let (mut sum, mut last) = (0, ends[0]);
        for dot in dots {
            let cell = dot.cell();
            if cell != last && cell != ends[0] && cell != ends[1] {
                sum += self.toll(cell)?;
                last = cell;
                if sum > limit {
                    return None;
                }
            }
        }
        Some(sum)
    }

    /// Returns the places at a label for the end of an edge, with or without an arrowhead.
    pub fn ends(&self, label: LabelArea, has_head: bool) -> Vec<EdgeEnd> {
        let end = |(cell, inward): (Point, Point)| {
            let RoutingCell { content, toll } = self.cells[self.index(cell)?];
            let own = near_label(inward);
            let cost = match (content, has_head) {
                (CellContent::Empty, _) | (CellContent::Line, false) => 2 * (toll - own),
                (CellContent::Arrowhead(of), true) if of == label => SHARED_HEAD,
                _ => return None,
            };
            let nearest = point(inward.x.max(0), inward.y + inward.y.min(0));
            let dot = if has_head { cell.dot() } else { cell.dot() + nearest };
            Some(EdgeEnd { cell, inward, dot, cost })
        };
        label.border().filter_map(end).collect()
    }

    /// Adds a line.
    pub fn add_line(&mut self, dots: &[Point]) {
        for cell in dots.chunk_by(|one, other| one.cell() == other.cell()).map(|it| it[0].cell()) {
            let content = self.toll(cell).map(|_| CellContent::Line);
            self.change(cell, content, CROSSING);
            self.change(cell + point(0, 1), None, NEAR_LINE);
            self.change(cell - point(0, 1), None, NEAR_LINE);
        }
    }

    /// Adds the end of a line, with an arrowhead if it points at a label.
    pub fn add_end(&mut self, cell: Point, points_at: Option<LabelArea>) {
        self.change(cell, points_at.map(CellContent::Arrowhead), CROSSING);
        self.change(cell + point(1, 0), None, NEAR_END);
        self.change(cell - point(1, 0), None, NEAR_END);
    }

    fn change(&mut self, cell: Point, content: Option<CellContent>, toll: i64) {
        if let Some(index) = self.index(cell) {
            let cell = &mut self.cells[index];
            cell.content = content.unwrap_or(cell.content);
            cell.toll += toll;
        }
    }
}

/// Returns the toll of a cell beside a label. A line that passes the side of a label seems to end there.
fn near_label(inward: Point) -> i64 {
    if inward.y == 0 { 5 * NEAR_LABEL } else { NEAR_LABEL }
}

const NEAR_LINE: i64 = 1;

const NEAR_LABEL: i64 = 3;

const NEAR_END: i64 = 3;

/// The cost of each cell that a line shares with another one.
const CROSSING: i64 = 9;

/// Edges share an arrowhead only if their label has no other place within reach.
const SHARED_HEAD: i64 = 80;
