//! The lines of the edges. An edge takes the cheapest of a few curves between its labels. No line
//! passes a label or an arrowhead.

use crate::graph::detour;
use crate::graph::geometry::{LabelArea, Point, curve, point, thinned};
use crate::graph::grid::{EdgeEnd, RoutingGrid};

/// The line of an edge.
#[derive(Clone, Debug)]
pub struct Route {
    /// The dots, from the dependent instance to its dependency.
    pub dots: Vec<Point>,
    /// The arrowhead at the dependency.
    pub head: Arrowhead,
    /// The arrowhead at the other end, if the dependency is mutual.
    pub back: Option<Arrowhead>,
}

/// An arrowhead. The next cell in its direction belongs to its label.
#[derive(Clone, Copy, Debug)]
pub struct Arrowhead {
    pub cell: Point,
    pub direction: Point,
}

/// How much a picture needs an edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EdgeNeed {
    /// Without the edge, the picture is incomplete. It takes any way.
    Essential,
    /// The other edges imply it. It needs a curve that costs at most this much more than a free line.
    Implied(i64),
}

/// Routes the edges of a picture, one after the other.
pub struct EdgeRouter {
    grid: RoutingGrid,
    /// The number of cells that the searches for detours may still examine.
    budget: usize,
    /// The length of the curves that the router may still try, in dots.
    effort: i64,
}

impl EdgeRouter {
    /// Creates the router of a picture with these labels.
    pub fn new(size: Point, labels: &[LabelArea]) -> Self {
        Self {
            grid: RoutingGrid::new(size, labels),
            budget: SEARCHED_CELLS_MAX,
            effort: TRIED_DOTS_MAX,
        }
    }

    /// Removes all edges. Returns false if too little work is left to route them again.
    pub fn restart(&mut self, size: Point, labels: &[LabelArea]) -> bool {
        self.grid = RoutingGrid::new(size, labels);
        self.effort > TRIED_DOTS_MAX / 2 && self.budget > SEARCHED_CELLS_MAX / 4
    }

    /// Adds an edge between two labels. None if there is no room for it.
    pub fn add(
        &mut self,
        labels: [LabelArea; 2],
        is_mutual: bool,
        need: EdgeNeed,
    ) -> Option<Route> {
        if self.effort < 0 {
            return None;
        }
        let ends = [self.grid.ends(labels[0], is_mutual), self.grid.ends(labels[1], true)];
        let extra = match need {
            EdgeNeed::Essential => ESSENTIAL_CURVE,
            EdgeNeed::Implied(extra) => extra,
        };
        let found = self.best_curve(labels, &ends, extra);
        let (dots, [start, goal]) = match need {
            EdgeNeed::Essential => found.or_else(|| self.detour(&ends)),
            EdgeNeed::Implied(_) => found,
        }?;
        let dots = thinned(dots);
        let head = arrowhead(goal, labels[1], dots[dots.len().saturating_sub(TANGENT)]);
        let back =
            is_mutual.then(|| arrowhead(start, labels[0], dots[TANGENT.min(dots.len() - 1)]));
        self.grid.add_line(&dots);
        self.grid.add_end(start.cell, is_mutual.then_some(labels[0]));
        self.grid.add_end(goal.cell, Some(labels[1]));
        Some(Route { dots, head, back })
    }

    fn best_curve(
        &mut self,
        [from, to]: [LabelArea; 2],
        [starts, goals]: &[Vec<EdgeEnd>; 2],
        extra: i64,
    ) -> Option<(Vec<Point>, [EdgeEnd; 2])> {
        let (one, other) = (from.nearest(to.middle()), to.nearest(from.middle()));
        let (mut best, mut limit) = (None, one.distance(other) + extra);
        let shortest = from.nearest(other).distance(to.nearest(one)) - 8;
        for aside in BENDS {
            let bend = if aside == 0 { 0 } else { 4 + aside.abs() / 2 };
            let is_hurried = best.is_some() && self.effort < TRIED_DOTS_MAX / 2;
            if shortest + bend > limit || is_hurried {
                break;
            }
            self.effort -= BEND_EFFORT;
            let aim = one.halfway(other, aside);
            let goals = nearest(goals, aim);
            for start in nearest(starts, aim) {
                for goal in goals.iter().copied() {
                    let length = start.dot.distance(goal.dot);
                    let cost = length.max(2 * SHORT - length) + bend + start.cost + goal.cost;
                    if cost > limit || start.cell.steps(goal.cell) < 2 {
                        continue;
                    }
                    let control = start.dot.halfway(goal.dot, aside);
                    let cost = cost + slant(start, control) + slant(goal, control);
                    if cost > limit {
                        continue;
                    }
                    self.effort -= length + aside.abs();
                    let dots = curve(start.dot, control, goal.dot);
                    let tolls = self.grid.tolls(dots, [start.cell, goal.cell], limit - cost);
                    if let Some(tolls) = tolls {
                        (best, limit) = (Some((control, [start, goal])), cost + tolls - 1);
                    }
                }
            }
        }
        best.map(|(control, ends)| (curve(ends[0].dot, control, ends[1].dot).collect(), ends))
    }

    fn detour(
        &mut self,
        [starts, goals]: &[Vec<EdgeEnd>; 2],
    ) -> Option<(Vec<Point>, [EdgeEnd; 2])> {
        let way = detour::search(&self.grid, starts, goals, &mut self.budget)?;
        let start = *starts.iter().find(|start| way.first() == Some(&start.cell))?;
        let goal = *goals.iter().find(|goal| way.last() == Some(&goal.cell))?;
        Some((detour::smoothed(&self.grid, &way), [start, goal]))
    }
}

/// Returns the few ends that suit a line to a dot best.
fn nearest(ends: &[EdgeEnd], aim: Point) -> Vec<EdgeEnd> {
    let mut best: Vec<(i64, EdgeEnd)> = Vec::with_capacity(ENDS_TRIED + 1);
    for end in ends {
        let cost = end.cost + end.dot.distance(aim);
        if best.len() < ENDS_TRIED || cost < best[ENDS_TRIED - 1].0 {
            best.insert(best.partition_point(|(other, _)| *other <= cost), (cost, *end));
            best.truncate(ENDS_TRIED);
        }
    }
    best.into_iter().map(|(_, end)| end).collect()
}

/// Returns the cost of the angle at which a line from a dot meets a label. A line that runs along the
/// label does not seem to end there.
fn slant(end: EdgeEnd, from: Point) -> i64 {
    let way = end.dot - from;
    let towards = way.x * end.inward.x + way.y * end.inward.y;
    let length = from.distance(end.dot).max(1);
    (6 - 10 * towards / length).max(0)
}

/// Returns the arrowhead of a line that comes from a dot.
fn arrowhead(end: EdgeEnd, label: LabelArea, from: Point) -> Arrowhead {
    let way = end.dot - from;
    let diagonal = point(way.x.signum(), end.inward.y);
    let is_diagonal =
        end.inward.y != 0 && 2 * way.x.abs() > way.y.abs() && label.contains(end.cell + diagonal);
    Arrowhead { cell: end.cell, direction: if is_diagonal { diagonal } else { end.inward } }
}

/// The distances of a curve's control point from the straight line, in dots.
const BENDS: [i64; 15] = [0, 4, -4, 8, -8, 12, -12, 17, -17, 23, -23, 30, -30, 40, -40];

/// The number of places that are tried at each label for each bend.
const ENDS_TRIED: usize = 3;

/// The length below which a line is hard to see, in dots.
const SHORT: i64 = 8;

/// The number of dots at the end of a line that determine the direction of its arrowhead.
const TANGENT: usize = 6;

/// The extra cost from which an essential edge takes a detour and no curve.
const ESSENTIAL_CURVE: i64 = 160;

/// The number of cells that all searches for detours in a picture may examine.
const SEARCHED_CELLS_MAX: usize = 16_000;

/// The length of all curves that the router tries for a picture, in dots. After half of it, an edge takes
/// the first bend that is free.
const TRIED_DOTS_MAX: i64 = 300_000;

/// The work of choosing the ends for a bend, in dots.
const BEND_EFFORT: i64 = 100;
