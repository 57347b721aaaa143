//! The places of the labels: in one lane for each leader, or on a ring.

use std::f64::consts::TAU;

use strum::EnumCount;

use crate::cells::graph::geometry::{LabelArea, Point, signed};
use crate::cells::graph::label::LabelForm;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

/// What the layout knows about a node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeOutline {
    pub id: InstanceId,
    /// The widths of its labels, in the order of [`LabelForm`].
    pub widths: [i64; LabelForm::COUNT],
    /// The first member of its component, if that has several.
    pub component: Option<InstanceId>,
    /// Whether it stands before the start of the epoch.
    pub is_previous: bool,
}

/// How close the nodes are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeSpacing {
    pub form: LabelForm,
    /// The least number of columns from the start of a label to the start of the next one.
    pub step: i64,
    /// Whether busy lanes take the rows of empty ones.
    pub is_staggered: bool,
}

/// The places of all labels.
#[derive(Clone, Debug)]
pub(crate) struct Arrangement {
    pub form: LabelForm,
    pub areas: Vec<LabelArea>,
    /// The lanes that show their name, each with its first row.
    pub lanes: Vec<(ReplicaId, i64)>,
}

/// Places nodes in lanes, from left to right. A node does not move if others follow it, unless the
/// rows of the lanes change. None if the nodes do not fit.
pub(crate) fn lanes(
    nodes: &[NodeOutline],
    spacing: NodeSpacing,
    size: Point,
    replicas: usize,
) -> Option<Arrangement> {
    let tracks = tracks(nodes, spacing.is_staggered, size.y, replicas);
    let rows = spread(tracks.iter().sum(), size.y)?;
    let first_track = |lane: ReplicaId| tracks[..lane.index()].iter().sum::<usize>();
    let has_names = size.x >= NAMED_LANES_FROM;
    let is_closest = spacing.form == LabelForm::Name;
    let mut ends: Vec<Option<i64>> = vec![None; rows.len()];
    let mut areas: Vec<LabelArea> = Vec::with_capacity(nodes.len());
    for (index, node) in nodes.iter().enumerate() {
        let lane = node.id.replica;
        // By its slot, a node keeps its row while the window moves. Taking turns needs less room.
        let turn = || nodes[..index].iter().filter(|other| other.id.replica == lane).count() as u64;
        let within = if is_closest { turn() } else { node.id.slot } % tracks[lane.index()] as u64;
        let track = first_track(lane) + usize::try_from(within).unwrap_or(0);
        let y = rows[track];
        let is_border = index > 0 && nodes[index - 1].component != node.component;
        let starts_epoch = index > 0 && nodes[index - 1].is_previous && !node.is_previous;
        let mut x = areas.last().map_or(margin(size), |last| last.x + spacing.step);
        for (row, end) in rows.iter().zip(&ends) {
            let gap = match (row - y).abs() {
                _ if starts_epoch => 4,
                0 => spacing.step.clamp(3, 8),
                _ if is_border => spacing.step.min(3),
                1 => 1,
                _ => continue,
            };
            x = x.max(end.map_or(0, |end| end + gap));
        }
        let area = LabelArea { x, y, width: node.widths[spacing.form as usize] };
        // The line at the start of the epoch needs a column.
        if area.end() + i64::from(node.is_previous) >= size.x {
            return None;
        }
        ends[track] = Some(area.end());
        areas.push(area);
    }
    let named = ReplicaId::all(replicas).filter(|lane| has_names && tracks[lane.index()] > 0);
    let lanes = named.map(|lane| (lane, rows[first_track(lane)])).collect();
    Some(Arrangement { form: spacing.form, areas, lanes })
}

/// Returns the column at which the first label begins.
pub(crate) fn margin(size: Point) -> i64 {
    if size.x >= NAMED_LANES_FROM { 4 } else { 1 }
}

/// Returns the number of rows of labels in each lane.
fn tracks(
    nodes: &[NodeOutline],
    is_staggered: bool,
    height: i64,
    replicas: usize,
) -> [usize; REPLICAS_MAX] {
    let mut counts = [0_usize; REPLICAS_MAX];
    for node in nodes {
        counts[node.id.replica.index()] += 1;
    }
    // Edges need a free row between two rows of labels.
    let room = usize::try_from((height + 1) / 2).unwrap_or(0);
    let mut tracks = counts.map(|count| usize::from(count > 0));
    while is_staggered && tracks.iter().sum::<usize>() < room {
        let load = |lane: &usize| counts[*lane].div_ceil(tracks[*lane].max(1));
        let busy = (0..replicas).filter(|lane| tracks[*lane] < TRACKS_MAX && load(lane) > 1);
        let Some(busiest) = busy.max_by_key(load) else { break };
        tracks[busiest] += 1;
    }
    tracks
}

/// Returns `count` rows with even distances, in the middle of a picture. None if it has too few.
fn spread(count: usize, height: i64) -> Option<Vec<i64>> {
    let gaps = (signed(count) - 1).max(1);
    let span = match (height - 1) / gaps {
        _ if count < 2 => 0,
        0..3 => height - 1,
        3 => 3 * gaps,
        _ => ((height - 3) / gaps).clamp(3, PITCH_MAX) * gaps,
    };
    let row = |index| (height - span) / 2 + (index * span + gaps / 2) / gaps;
    (signed(count) <= height).then(|| (0..signed(count)).map(row).collect())
}

/// Places at least two nodes on a ring, clockwise. None if they do not fit.
#[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, reason = "small numbers")]
pub(crate) fn ring(nodes: &[NodeOutline], form: LabelForm, size: Point) -> Option<Arrangement> {
    let widths = || nodes.iter().map(|node| node.widths[form as usize]);
    // Two nodes lie side by side. Of more, the first is at the top.
    let start = if nodes.len() == 2 { -0.25 } else { 0.0 };
    let angle = |index: usize| TAU * (start + index as f64 / nodes.len() as f64);
    let circle: Vec<(f64, f64)> = (0..nodes.len()).map(|index| angle(index).sin_cos()).collect();
    let right = circle.iter().map(|(sin, _)| *sin).fold(0.0, f64::max);
    let bottom = circle.iter().map(|(_, cos)| 1.0 - cos).fold(0.0, f64::max);
    let height = (size.y - 1).min(6 + 3 * signed(nodes.len()));
    let radius = ((size.x - widths().max()?) / 2 - 2).min(2 * height + 8);
    let place = |((sin, cos), width): (&(f64, f64), i64)| {
        let down = if nodes.len() == 2 { 0.5 } else { (1.0 - cos) / bottom };
        let x = (size.x - width) / 2 + (sin / right * radius as f64).round() as i64;
        // The small addend makes both sides of the ring round in the same direction.
        let y = (size.y - 1 - height) / 2 + (down * height as f64 + 0.001).round() as i64;
        LabelArea { x, y, width }
    };
    let areas: Vec<LabelArea> = circle.iter().zip(widths()).map(place).collect();
    let is_apart = |one: &LabelArea, other: &LabelArea| {
        let gap = (other.x - one.end()).max(one.x - other.end());
        (one.y - other.y).abs() > 1 || gap >= 3
    };
    let is_free = |(index, one)| areas[..index].iter().all(|other| is_apart(one, other));
    let fits = radius > 0 && height >= 0 && areas.iter().enumerate().all(is_free);
    fits.then_some(Arrangement { form, areas, lanes: Vec::new() })
}

/// The width of a picture from which the lanes show their names.
const NAMED_LANES_FROM: i64 = 56;

/// The maximum number of rows of labels in a lane.
const TRACKS_MAX: usize = 3;

/// The maximum distance between two rows of labels.
const PITCH_MAX: i64 = 6;
