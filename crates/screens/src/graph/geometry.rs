//! Cells, dots and curves. A cell has two columns and four rows of Braille dots, so the dots form a
//! square grid.

use std::ops::{Add, Sub};

/// A position or a direction, in cells or in dots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Point {
    pub x: i64,
    pub y: i64,
}

/// Returns a point.
pub const fn point(x: i64, y: i64) -> Point {
    Point { x, y }
}

/// Converts a count for calculations with positions.
pub fn signed(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

impl Point {
    /// Returns the cell that contains this dot.
    pub fn cell(self) -> Self {
        point(self.x >> 1, self.y >> 2)
    }

    /// Returns the dot in the middle of this cell.
    pub fn dot(self) -> Self {
        point(2 * self.x, 4 * self.y + 2)
    }

    /// Returns the distance to another point, within 7 %.
    pub fn distance(self, other: Self) -> i64 {
        let (x, y) = ((self.x - other.x).abs(), (self.y - other.y).abs());
        if x > y { x + y * 3 / 8 } else { y + x * 3 / 8 }
    }

    /// Returns the number of straight or diagonal steps to another point.
    pub fn steps(self, other: Self) -> i64 {
        (self.x - other.x).abs().max((self.y - other.y).abs())
    }

    /// Returns the point halfway to another one, moved sideways by `aside`.
    pub fn halfway(self, other: Self, aside: i64) -> Self {
        let (along, length) = (other - self, self.distance(other).max(1));
        let middle = point(self.x.midpoint(other.x), self.y.midpoint(other.y));
        middle + point(-along.y * aside / length, along.x * aside / length)
    }
}

impl Add for Point {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        point(self.x + other.x, self.y + other.y)
    }
}

impl Sub for Point {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        point(self.x - other.x, self.y - other.y)
    }
}

/// The cells of a label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LabelArea {
    pub x: i64,
    pub y: i64,
    pub width: i64,
}

impl LabelArea {
    /// Returns the column after the label.
    pub fn end(self) -> i64 {
        self.x + self.width
    }

    /// Whether a cell is part of the label.
    pub fn contains(self, cell: Point) -> bool {
        cell.y == self.y && (self.x..self.end()).contains(&cell.x)
    }

    /// Returns the dot in the middle of the label.
    pub fn middle(self) -> Point {
        point(2 * self.x + self.width, 4 * self.y + 2)
    }

    /// Returns the dot on the label's middle line that is nearest to another dot.
    pub fn nearest(self, dot: Point) -> Point {
        point(dot.x.clamp(2 * self.x, 2 * self.end()), 4 * self.y + 2)
    }

    /// Returns the cells that touch the label, each with the direction to it.
    pub fn border(self) -> impl Iterator<Item = (Point, Point)> {
        let sides =
            [(point(self.x - 1, self.y), point(1, 0)), (point(self.end(), self.y), point(-1, 0))];
        let row =
            move |by| (self.x..self.end()).map(move |x| (point(x, self.y - by), point(0, by)));
        sides.into_iter().chain(row(1)).chain(row(-1))
    }
}

/// Returns the dots of a quadratic Bézier curve, with both ends. Each dot touches or repeats the one
/// before it.
pub fn curve(from: Point, control: Point, to: Point) -> impl Iterator<Item = Point> {
    let count = 2 * from.steps(control).max(control.steps(to)).max(1);
    // The position, its first difference and its second difference, with 32 binary places.
    let begin = |from: i64, control: i64, to: i64| {
        let bend = ((from - 2 * control + to) << 32) / (count * count);
        ((from << 32) + (1 << 31), ((control - from) << 33) / count + bend, 2 * bend)
    };
    let (mut x, mut y) = (begin(from.x, control.x, to.x), begin(from.y, control.y, to.y));
    (0..=count).map(move |_| {
        let dot = Point { x: x.0 >> 32, y: y.0 >> 32 };
        (x, y) = ((x.0 + x.1, x.1 + x.2, x.2), (y.0 + y.1, y.1 + y.2, y.2));
        dot
    })
}

/// Returns the dots of a straight line, with both ends.
pub fn straight(from: Point, to: Point) -> impl Iterator<Item = Point> {
    curve(from, from.halfway(to, 0), to)
}

/// Removes the points of a line that it does not need to stay connected.
pub fn thinned(line: impl IntoIterator<Item = Point>) -> Vec<Point> {
    let mut kept: Vec<Point> = Vec::new();
    for next in line {
        if kept.last() == Some(&next) {
            continue;
        }
        if matches!(kept[..], [.., before, _] if before.steps(next) == 1) {
            kept.pop();
        }
        kept.push(next);
    }
    kept
}
