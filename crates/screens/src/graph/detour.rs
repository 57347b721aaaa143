//! The search for a way between the labels, for an edge that no simple curve can draw.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::graph::geometry::{Point, curve, point, straight};
use crate::graph::grid::{EdgeEnd, RoutingGrid};

/// Returns the cells of the cheapest way from one of `starts` to one of `goals`, which must not
/// touch each other (A*). Each examined cell takes one from the `budget`.
pub fn search(
    grid: &RoutingGrid,
    starts: &[EdgeEnd],
    goals: &[EdgeEnd],
    budget: &mut usize,
) -> Option<Vec<Point>> {
    let columns = goals.iter().map(|goal| goal.cell.x);
    let (left, right) = (columns.clone().min()?, columns.max()?);
    let row = goals[0].cell.y + goals[0].inward.y;
    let estimate = |cell: Point| {
        2 * (cell.x - cell.x.clamp(left, right)).abs() + 4 * ((cell.y - row).abs() - 1).max(0)
    };
    // For each cell that the search has reached, the cell before it. A start precedes itself.
    let mut before: Vec<Option<Point>> = vec![None; grid.count()];
    let entry = |cost: i64, cell, from, is_goal| {
        Reverse((cost + estimate(cell), Reverse(cost), cell, from, is_goal))
    };
    let mut queue: BinaryHeap<_> =
        starts.iter().map(|start| entry(start.cost, start.cell, start.cell, false)).collect();
    while let Some(Reverse((_, Reverse(cost), cell, from, is_goal))) = queue.pop() {
        if is_goal {
            let mut way: Vec<Point> =
                std::iter::once(cell).chain(back(grid, &before, from)).collect();
            way.reverse();
            return Some(way);
        }
        let index = grid.index(cell)?;
        if before[index].is_some() {
            continue;
        }
        before[index] = Some(from);
        *budget = budget.checked_sub(1)?;
        for (x, y, length) in [(1, 0, 2), (-1, 0, 2), (0, 1, 4), (0, -1, 4)] {
            let next = cell + point(x, y);
            let goal = || goals.iter().find(|goal| goal.cell == next);
            if estimate(next) == 0
                && let Some(goal) = goal()
                && back(grid, &before, cell).last().is_some_and(|start| start.steps(next) > 1)
            {
                queue.push(entry(cost + length + goal.cost, next, cell, true));
            }
            let is_new = grid.index(next).is_some_and(|index| before[index].is_none());
            if is_new && let Some(toll) = grid.toll(next) {
                queue.push(entry(cost + length + toll, next, cell, false));
            }
        }
    }
    None
}

/// Returns the cells from one that the search has reached back to its start.
fn back(grid: &RoutingGrid, before: &[Option<Point>], cell: Point) -> impl Iterator<Item = Point> {
    std::iter::successors(Some(cell), move |cell| {
        before[grid.index(*cell)?].filter(|it| it != cell)
    })
}

/// Returns the dots of a line along a way of cells, with few and round corners.
pub fn smoothed(grid: &RoutingGrid, way: &[Point]) -> Vec<Point> {
    let ends = [way[0], way[way.len() - 1]];
    let mut corners = vec![way[0].dot()];
    let (mut corner, mut tolls) = (0, 0);
    for (index, cell) in way.iter().enumerate().skip(1) {
        let toll = grid.toll(*cell).unwrap_or(0);
        let shortcut = straight(way[corner].dot(), cell.dot());
        if grid.tolls(shortcut, ends, tolls + toll + SHORTCUT_TOLLS).is_none() {
            (corner, tolls) = (index - 1, 0);
            corners.push(way[corner].dot());
        }
        tolls += toll;
    }
    corners.push(ends[1].dot());
    let mut dots = Vec::new();
    let mut at = corners[0];
    for three in corners.windows(3) {
        let (corner, next) = (three[1], three[1].halfway(three[2], 0));
        let round = || curve(at, corner, next);
        let rest = straight(next, three[2]);
        if grid.tolls(round().chain(rest), ends, i64::MAX).is_some() {
            dots.extend(round());
            at = next;
        } else {
            dots.extend(straight(at, corner));
            at = corner;
        }
    }
    dots.extend(straight(at, ends[1].dot()));
    dots
}

/// How much more than the way itself a straight part may cost.
const SHORTCUT_TOLLS: i64 = 12;
