//! The border between the sides of a partition.

use std::f64::consts::TAU;

use ratatui::layout::{Position, Rect, Size};
use ratatui::style::Style;

use crate::panes::cluster::map::Map;
use crate::panes::cluster::places::{Point, between};
use crate::widgets::frame::Frame;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Straight lines between the sides, or else a line through the places that are equally near to two.
#[derive(Clone, Debug, Default)]
pub(super) struct Border {
    /// The sides, the area and the centres of the replicas for which the cells are computed.
    of: (Vec<ReplicaSet>, Rect, Vec<Point>),
    cells: Vec<(Position, char)>,
}

impl Border {
    /// Computes the line again if the sides or the map have changed.
    pub(crate) fn sync(&mut self, sides: Vec<ReplicaSet>, map: &Map) {
        let of = (sides, map.area, map.points.clone());
        if of != self.of {
            self.cells = if of.0.is_empty() { Vec::new() } else { cells(&of.0, map) };
            self.of = of;
        }
    }

    /// Returns the share of the line between two points that lies before the border, if that crosses it.
    pub(crate) fn crossing(&self, map: &Map, from: Point, to: Point) -> Option<f64> {
        let is_border = |share: &f64| {
            let at = map.cells(between(from, to, *share), Size::new(1, 1));
            self.cells.binary_search_by_key(&(at.y, at.x), |(own, _)| (own.y, own.x)).is_ok()
        };
        let steps = if self.cells.is_empty() { 0 } else { map.area.width };
        (0..steps).map(|step| f64::from(step) / f64::from(steps)).find(is_border)
    }

    pub(crate) fn render(&self, frame: &mut Frame, style: Style) {
        for (at, sign) in &self.cells {
            if let Some(cell) = frame.buffer_mut().cell_mut(*at) {
                cell.set_char(*sign).set_style(style);
            }
        }
    }
}

fn cells(sides: &[ReplicaSet], map: &Map) -> Vec<(Position, char)> {
    // The largest side gets what the others leave.
    let mut smaller = sides.to_vec();
    smaller.sort_by_key(|side| side.len());
    smaller.pop();
    let halves: Option<Vec<HalfPlane>> =
        smaller.iter().map(|it| HalfPlane::around(*it, sides, map)).collect();
    // Numbers the region that has the upper left corner of a cell.
    let side = |x: u16, y: u16| {
        let (x, y) = (f64::from(x), f64::from(y));
        if let Some(halves) = &halves {
            return halves.iter().position(|half| half.contains([x, y]));
        }
        let distance = |id| (map.point(id)[0] - x).hypot(2.0 * (map.point(id)[1] - y));
        let distances = sides.iter().map(|side| side.iter().map(distance).fold(f64::MAX, f64::min));
        distances.enumerate().min_by(|a, b| a.1.total_cmp(&b.1)).map(|(side, _)| side)
    };
    let row = |y| (0..=map.area.width).map(|x| side(x, y)).collect::<Vec<_>>();
    let corners: Vec<_> = (0..=map.area.height).map(row).collect();
    let sign = |at: Position| {
        let (x, y) = (usize::from(at.x - map.area.x), usize::from(at.y - map.area.y));
        let [top, bottom] = [y, y + 1].map(|y| (corners[y][x], corners[y][x + 1]));
        // The border crosses the edges of the cell whose corners differ: top, bottom, left, right.
        Some(match (top.0 != top.1, bottom.0 != bottom.1, top.0 != bottom.0, top.1 != bottom.1) {
            (false, false, false, false) => return None,
            (true, true, false, false) => '┃',
            (false, false, true, true) => '━',
            (true, false, true, false) => '┛',
            (true, false, false, true) => '┗',
            (false, true, true, false) => '┓',
            (false, true, false, true) => '┏',
            _ => '╋',
        })
    };
    map.area.positions().filter_map(|at| Some((at, sign(at)?))).collect()
}

/// The points that lie less far than `limit` in a direction.
struct HalfPlane {
    direction: Point,
    limit: f64,
}

impl HalfPlane {
    /// Returns the half that has one side and keeps the greatest distance from all boxes. `None` if no
    /// straight line separates this side from the others.
    fn around(side: ReplicaSet, sides: &[ReplicaSet], map: &Map) -> Option<Self> {
        let others = sides.iter().flat_map(|it| it.without(side).iter()).collect::<ReplicaSet>();
        let [width, height] = map.card.map_or([4, 1], |it| [it.width, it.height]).map(f64::from);
        let candidate = |step: u8| {
            // A cell is twice as high as wide.
            let (sin, cos) = (TAU * f64::from(step) / f64::from(DIRECTIONS)).sin_cos();
            let direction = [cos, 2.0 * sin];
            let along = |id: ReplicaId| along(direction, map.point(id));
            let inner = side.iter().map(along).fold(f64::MIN, f64::max);
            let outer = others.iter().map(along).fold(f64::MAX, f64::min);
            let room = outer - inner - direction[0].abs() * width - direction[1].abs() * height;
            (inner < outer).then_some((room, Self { direction, limit: inner.midpoint(outer) }))
        };
        (0..DIRECTIONS)
            .filter_map(candidate)
            .max_by(|a, b| a.0.total_cmp(&b.0))
            .map(|(_, half)| half)
    }

    fn contains(&self, point: Point) -> bool {
        along(self.direction, point) < self.limit
    }
}

fn along(direction: Point, point: Point) -> f64 {
    direction[0] * point[0] + direction[1] * point[1]
}

/// The number of directions that a straight line can have.
const DIRECTIONS: u8 = 72;
