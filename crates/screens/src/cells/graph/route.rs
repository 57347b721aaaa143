//! Finds a line for each edge, with few corners and crossings (A*). Lines run along rows and columns, and
//! share a cell only where they cross.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::cells::graph::geometry::{DIRECTIONS, LabelArea, Point, direction, point};

/// Routes the edges of a picture, one after the other.
pub(crate) struct EdgeRouter {
    size: Point,
    cells: Vec<Cell>,
    /// How often the lines so far cross.
    pub crossings: usize,
    /// The number of steps that all further searches may examine.
    budget: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Cell {
    /// An empty cell, with the cost of passing it.
    Free(i64),
    /// A straight piece, which another line may cross.
    Line {
        is_vertical: bool,
    },
    Blocked,
}

/// The step into a cell. The search takes the one with the lowest `estimate` first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Advance {
    estimate: Reverse<i64>,
    cost: i64,
    cell: Point,
    way: Point,
    /// The direction of the step before.
    previous: Point,
    /// Whether the cell can take the arrowhead.
    is_head: bool,
}

impl EdgeRouter {
    /// Creates the router of a picture with these texts.
    pub(crate) fn new(size: Point, labels: impl Iterator<Item = LabelArea>) -> Self {
        let cells = vec![Cell::Free(0); usize::try_from(size.x * size.y).unwrap_or(0)];
        let mut router = Self { size, cells, crossings: 0, budget: STEPS_MAX };
        for label in labels {
            for x in label.x..label.end() {
                router.set(point(x, label.y), Cell::Blocked);
            }
            for (cell, _) in label.border() {
                let toll = match (cell.x - label.x).min(label.end() - 1 - cell.x) {
                    ..0 => BESIDE_LABEL,
                    0 => AT_CORNER,
                    _ => NEAR,
                };
                router.add_toll(cell, toll);
            }
        }
        router
    }

    /// Adds an edge, and returns its cells, from one in the first label to one in the second. `None` if it
    /// has no room.
    pub(crate) fn add(
        &mut self,
        from: LabelArea,
        to: LabelArea,
        may_cross: bool,
    ) -> Option<Vec<Point>> {
        let cells = self.search(from, to, may_cross)?;
        for (index, three) in cells.windows(3).enumerate() {
            let cell = three[1];
            let way = cell - three[0];
            let crosses = matches!(self.get(cell), Cell::Line { .. });
            self.crossings += usize::from(crosses);
            // A crossing must not part a line from its start or from its head.
            let is_open =
                !crosses && three[2] - cell == way && index > 0 && index + 4 < cells.len();
            self.set(
                cell,
                if is_open { Cell::Line { is_vertical: way.x == 0 } } else { Cell::Blocked },
            );
            self.add_toll(cell + point(1, 0), NEAR);
            self.add_toll(cell - point(1, 0), NEAR);
        }
        Some(cells)
    }

    fn search(&mut self, from: LabelArea, to: LabelArea, may_cross: bool) -> Option<Vec<Point>> {
        let advance = |cost: i64, cell: Point, way, previous, is_head| {
            let nearest = point(cell.x.clamp(to.x, to.end() - 1), to.y);
            Advance {
                estimate: Reverse(cost + length(nearest - cell)),
                cost,
                cell,
                way,
                previous,
                is_head,
            }
        };
        let starts = from.border().filter_map(|(cell, inward)| {
            let Cell::Free(toll) = self.get(cell) else { return None };
            let way = point(0, 0) - inward;
            Some(advance(at_label(toll, way), cell, way, way, false))
        });
        let mut queue: BinaryHeap<Advance> = starts.collect();
        // For each cell and each direction into it, the direction of the step before.
        let mut reached = vec![[None::<u8>; 4]; self.cells.len()];
        while let Some(Advance { cost, cell, way, previous, is_head, .. }) = queue.pop() {
            if is_head {
                return self.trace_back(&reached, vec![cell + way, cell, cell - way], previous);
            }
            let seen = &mut reached[self.index(cell)?][direction(way)];
            if seen.is_some() {
                continue;
            }
            *seen = u8::try_from(direction(previous)).ok();
            self.budget = self.budget.checked_sub(1)?;
            let is_free = matches!(self.get(cell), Cell::Free(_));
            let is_allowed = |turn: &Point| *turn == way || is_free && *turn + way != point(0, 0);
            for turn in DIRECTIONS.into_iter().filter(is_allowed) {
                let next = cell + turn;
                let (toll, is_head) = match self.get(next) {
                    Cell::Free(toll) if is_free && to.contains(next + turn) => {
                        (at_label(toll, turn), true)
                    }
                    Cell::Free(toll) => (toll, false),
                    Cell::Line { is_vertical } if may_cross && is_vertical == (turn.y == 0) => {
                        (CROSSING, false)
                    }
                    Cell::Line { .. } | Cell::Blocked => continue,
                };
                let corner = if turn == way { 0 } else { CORNER };
                queue.push(advance(cost + length(turn) + toll + corner, next, turn, way, is_head));
            }
        }
        None
    }

    /// Completes the end of a line, which `cells` has in reverse, back to its label.
    fn trace_back(
        &self,
        reached: &[[Option<u8>; 4]],
        mut cells: Vec<Point>,
        mut way: Point,
    ) -> Option<Vec<Point>> {
        let mut cell = *cells.last()?;
        while let Some(previous) = reached[self.index(cell)?][direction(way)] {
            cell = cell - way;
            way = DIRECTIONS[usize::from(previous)];
            // A line that loops over itself would have a gap.
            if cells.contains(&cell) {
                return None;
            }
            cells.push(cell);
        }
        cells.reverse();
        Some(cells)
    }

    fn index(&self, cell: Point) -> Option<usize> {
        let is_inside = (0..self.size.x).contains(&cell.x) && (0..self.size.y).contains(&cell.y);
        if is_inside { usize::try_from(cell.y * self.size.x + cell.x).ok() } else { None }
    }

    fn get(&self, cell: Point) -> Cell {
        self.index(cell).map_or(Cell::Blocked, |index| self.cells[index])
    }

    fn set(&mut self, cell: Point, content: Cell) {
        if let Some(index) = self.index(cell) {
            self.cells[index] = content;
        }
    }

    fn add_toll(&mut self, cell: Point, more: i64) {
        if let Cell::Free(toll) = self.get(cell) {
            self.set(cell, Cell::Free(toll + more));
        }
    }
}

/// Returns the cost of a way without obstacles. A cell is twice as high as wide.
fn length(way: Point) -> i64 {
    2 * way.x.abs() + 4 * way.y.abs()
}

/// Returns the toll of a cell for the start or the head of a line, which belong beside a label.
fn at_label(toll: i64, way: Point) -> i64 {
    if way.y == 0 { toll - BESIDE_LABEL } else { toll }
}

const CORNER: i64 = 7;

const CROSSING: i64 = 24;

/// The toll above or below a label, and beside a line.
const NEAR: i64 = 1;

/// A head at the corner of a label seems to miss it.
const AT_CORNER: i64 = 5;

/// A line that passes the side of a label seems to end there.
const BESIDE_LABEL: i64 = 12;

/// The most steps that the searches of one picture examine.
const STEPS_MAX: usize = 40_000;
