//! Positions and areas in a picture.

use std::ops::{Add, Sub};

/// A position or a direction, in cells.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Point {
    pub x: i64,
    pub y: i64,
}

/// Returns a point.
pub(crate) const fn point(x: i64, y: i64) -> Point {
    Point { x, y }
}

/// Converts a count for calculations with positions.
pub(crate) fn signed(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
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
pub(crate) struct LabelArea {
    pub x: i64,
    pub y: i64,
    pub width: i64,
}

impl LabelArea {
    /// Returns the column after the label.
    pub(crate) fn end(self) -> i64 {
        self.x + self.width
    }

    /// Whether a cell is part of the label.
    pub(crate) fn contains(self, cell: Point) -> bool {
        cell.y == self.y && (self.x..self.end()).contains(&cell.x)
    }

    /// Returns the cell in the middle of the label.
    pub(crate) fn middle(self) -> Point {
        point(self.x + self.width / 2, self.y)
    }

    /// Returns the cells that touch the label, each with the direction to it.
    pub(crate) fn border(self) -> impl Iterator<Item = (Point, Point)> {
        let sides =
            [(point(self.x - 1, self.y), point(1, 0)), (point(self.end(), self.y), point(-1, 0))];
        let row =
            move |by| (self.x..self.end()).map(move |x| (point(x, self.y - by), point(0, by)));
        sides.into_iter().chain(row(1)).chain(row(-1))
    }
}

/// Left, right, up and down.
pub(crate) const DIRECTIONS: [Point; 4] = [point(-1, 0), point(1, 0), point(0, -1), point(0, 1)];

/// Returns the index of a step in [`DIRECTIONS`].
pub(crate) fn direction(step: Point) -> usize {
    2 * usize::from(step.y != 0) + usize::from(step.x + step.y > 0)
}
