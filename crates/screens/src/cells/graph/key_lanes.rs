//! The picture of the graph under a load: the newest instances, in a lane for each key.
//!
//! Two instances conflict on a key, so the lane of that key has both, and no line needs to cross another. An
//! instance with several keys stands in several lanes. The keys without a lane share the last one.
//!
//! | Step | File |
//! |---|---|
//! | choose the keys, and their order | `keys` |
//! | give each instance its columns | `grid` |
//! | choose the edges, and count the others | `links` |
//! | fill the cells | `paint` |

mod grid;
mod keys;
mod links;
mod paint;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::cells::graph::geometry::{LabelArea, Point, point, signed};
use crate::cells::graph::key_lanes::grid::Grid;
use crate::cells::graph::key_lanes::keys::KeyMembers;
use crate::cells::graph::key_lanes::links::{LaneLinks, Linker};
use crate::cells::graph::label::command_on;
use crate::cells::graph::order::{COMMANDS_MAX, InstanceOrder};
use crate::cells::graph::relation::{KnownInstance, Successors};
use crate::cells::text;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;

/// The newest part of the graph, ready to paint.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyLanes {
    lanes: Vec<Lane>,
    /// The column of the line between the executed instances and the waiting ones.
    pub divider: i64,
    /// The number of executed instances outside the picture.
    pub earlier: u64,
    /// The number of waiting instances outside the picture.
    pub waiting: u64,
    /// The number of edges between its instances that it neither draws nor implies.
    pub undrawn: usize,
    /// The first instance of a long queue.
    pub queue_head: Option<InstanceId>,
}

#[derive(Clone, Debug)]
struct Lane {
    /// `None` for the lane that the other keys share.
    key: Option<Key>,
    name: String,
    rows: LaneRows,
    nodes: Vec<LaneNode>,
    links: LaneLinks,
}

/// The rows of a lane: that of the labels, and if there is room one above and one below it.
#[derive(Clone, Copy, Debug)]
struct LaneRows {
    y: i64,
    has_arcs: bool,
    has_commands: bool,
}

#[derive(Clone, Debug)]
struct LaneNode {
    id: InstanceId,
    /// Its index among the newest instances.
    index: usize,
    label: String,
    command: String,
    area: LabelArea,
    phase: Option<Phase>,
    /// Whether the lane leaves out instances directly before it.
    follows_gap: bool,
}

/// The last executed instances and the first waiting ones, in the order of execution.
struct Newest<'a> {
    instances: Vec<KnownInstance<'a>>,
    /// For each, the first member of its component, if that has several.
    components: Vec<Option<InstanceId>>,
    /// How many of them are executed.
    executed: usize,
}

impl<'a> Newest<'a> {
    fn of(order: &InstanceOrder<'a>) -> Self {
        let mut weight = 0;
        let is_affordable = |position: &usize| {
            weight += order.instance(*position).weight();
            weight <= COMMANDS_MAX
        };
        let executed = order.executed().rev().take(EXECUTED_MAX).take_while(is_affordable).count();
        let positions = order.executed().end - executed..order.count();
        Self {
            instances: positions.clone().map(|position| order.instance(position)).collect(),
            components: positions.map(|position| order.component(position)).collect(),
            executed,
        }
    }

    /// Returns the name of an instance, and the letter of its phase if it waits.
    fn label(&self, index: usize) -> String {
        let id = self.instances[index].id;
        match self.phase(index) {
            _ if index < self.executed => id.to_string(),
            Some(phase) => format!("{id} {}", phase.letter()),
            None => format!("{id} ?"),
        }
    }

    fn phase(&self, index: usize) -> Option<Phase> {
        let (_, known) = self.instances[index].known?;
        // Another replica may have executed an instance that still waits in this order.
        Some(if index < self.executed { known.phase } else { known.phase.min(Phase::Committed) })
    }

    /// Splits the members of a lane into the executed and the waiting ones.
    fn split<'m>(&self, members: &'m [usize]) -> (&'m [usize], &'m [usize]) {
        members.split_at(members.partition_point(|index| *index < self.executed))
    }
}

impl KeyLanes {
    /// Lays out the end of an order. The lanes of the `previous` picture keep their places if they can. The work
    /// does not grow with the length of the run.
    pub(crate) fn new(order: &InstanceOrder, size: (u16, u16), previous: &[Key]) -> Self {
        let newest = Newest::of(order);
        let keys = keys::lanes(&newest.instances, size.1.into(), previous);
        let rows = lane_rows(keys.len(), size.1.into());
        let queues = keys.iter().map(|lane| newest.split(&lane.members).1);
        let queue = queues.max_by_key(|queue| queue.len()).unwrap_or_default();
        let names = newest.instances.iter().map(|instance| instance.id.to_string().len());
        let grid = Grid::new(grid::Needs {
            columns: size.0.into(),
            lane_name: keys.iter().map(|lane| text::width(&lane.name())).max().unwrap_or(0),
            label: names.max().unwrap_or(0),
            has_commands: rows.iter().any(|rows| rows.has_commands),
            queue: queue.len(),
        });
        let queue_head = if grid.has_long_queue { queue.first() } else { None };
        let queue_head = queue_head.map(|index| newest.instances[*index].id);

        let graph = Successors::among(order.view, &newest.instances);
        let mut linker = Linker::new(&graph, &newest.components);
        let mut lanes = Vec::new();
        let mut shown = BTreeSet::new();
        for (lane, rows) in keys.into_iter().zip(rows) {
            let nodes = place(&newest, &lane, &grid, rows.y);
            let indices: Vec<usize> = nodes.iter().map(|node| node.index).collect();
            let links = linker.link(&indices, newest.executed, rows.has_arcs);
            shown.extend(indices);
            let name = lane.name_within(grid.lane_name);
            lanes.push(Lane { key: lane.key.cloned(), name, rows, nodes, links });
        }
        let executed = order.truncated() + order.executed().len() as u64;
        let shown_waiting = shown.range(newest.executed..).count();
        Self {
            lanes,
            divider: grid.divider(),
            earlier: executed - (shown.len() - shown_waiting) as u64,
            waiting: order.waiting_total.saturating_sub(shown_waiting as u64),
            undrawn: linker.undrawn(&shown),
            queue_head,
        }
    }

    /// Returns the keys that have a lane, from the top.
    pub(crate) fn keys(&self) -> Vec<Key> {
        self.lanes.iter().filter_map(|lane| lane.key.clone()).collect()
    }

    /// Returns the instance whose label or command covers a cell.
    pub(crate) fn instance_at(&self, cell: Point) -> Option<InstanceId> {
        let is_hit = |lane: &Lane, node: &LaneNode| {
            node.area.contains(cell)
                || lane.rows.has_commands && node.area.contains(cell - point(0, 1))
        };
        let hit = |lane: &Lane| Some(lane.nodes.iter().find(|node| is_hit(lane, node))?.id);
        self.lanes.iter().find_map(hit)
    }
}

/// Shares out the rows. The upper lanes, which are the busiest, get the spare ones.
fn lane_rows(lanes: usize, rows: usize) -> Vec<LaneRows> {
    let mut top = 0;
    let of_lane = |lane: usize| {
        let height = (rows / lanes + usize::from(lane < rows % lanes)).min(LANE_ROWS_MAX);
        let has_arcs = height >= 2;
        let y = signed(top + usize::from(has_arcs));
        top += height;
        LaneRows { y, has_arcs, has_commands: height >= 3 }
    };
    (0..lanes).map(of_lane).collect()
}

/// Places the members of a lane that have room. Of a long queue, these are the first, for which the others wait,
/// and the last ones.
fn place(newest: &Newest, lane: &KeyMembers, grid: &Grid, y: i64) -> Vec<LaneNode> {
    let (executed, waiting) = newest.split(&lane.members);
    let older = executed.len().saturating_sub(grid.executed);
    let skipped = waiting.len().saturating_sub(grid.waiting);
    let node = |index: usize, x: i64, follows_gap: bool| {
        let instance = newest.instances[index];
        let label = newest.label(index);
        let command = instance.known.map(|(_, known)| command_on(&known.payload, lane.key));
        LaneNode {
            id: instance.id,
            index,
            area: LabelArea { x, y, width: signed(label.len()) },
            label,
            command: text::cut(&command.unwrap_or_default(), grid.command()),
            phase: newest.phase(index),
            follows_gap,
        }
    };
    let mut nodes = Vec::new();
    for (at, index) in executed.iter().enumerate().skip(older) {
        nodes.push(node(*index, grid.executed_x(executed.len() - at), at == older && older > 0));
    }
    let queue = waiting.iter().take(1).chain(waiting.iter().skip(1 + skipped));
    for (slot, index) in queue.take(grid.waiting).enumerate() {
        nodes.push(node(*index, grid.waiting_x(slot), slot == 1 && skipped > 0));
    }
    nodes
}

/// The most executed instances in a picture. With the waiting ones, they must fit into [`Successors`].
const EXECUTED_MAX: usize = 64;

/// The arcs, the labels, the commands, and an empty row.
const LANE_ROWS_MAX: usize = 4;
