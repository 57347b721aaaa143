//! The choice of the instances that a picture shows, and of their spacing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strum::EnumCount;

use crate::cells::graph::geometry::{Point, signed};
use crate::cells::graph::label::LabelForm;
use crate::cells::graph::label::LabelForm::{Command, Key, Name, Whole};
use crate::cells::graph::label::labels;
use crate::cells::graph::layout;
use crate::cells::graph::layout::{Arrangement, NodeOutline, NodeSpacing};
use crate::cells::graph::neighbours;
use crate::cells::graph::order::{COMMANDS_MAX, InstanceOrder};
use crate::cells::graph::surroundings::Surroundings;
use crate::cells::text;
use epaxos_protocol::terms::id::InstanceId;

/// The positions of the shown instances in their order, and the places of their labels.
pub(crate) type Shown = (Vec<usize>, Arrangement);

/// The instances near a position, from which a picture takes as many as fit.
pub(crate) struct GraphWindow<'a> {
    order: &'a InstanceOrder<'a>,
    size: Point,
    /// The position that the picture must show.
    pub focus: usize,
    /// The positions around it that the picture may show.
    near: Range<usize>,
    /// The positions that the picture shows first, at any distance.
    surroundings: &'a Surroundings,
    nodes: BTreeMap<usize, (NodeOutline, [String; LabelForm::COUNT])>,
}

impl<'a> GraphWindow<'a> {
    /// Collects the instances around a position.
    pub(crate) fn new(
        order: &'a InstanceOrder<'a>,
        size: Point,
        focus: usize,
        surroundings: &'a Surroundings,
        rival: Option<InstanceId>,
    ) -> Self {
        let most = usize::try_from(size.x / 3).unwrap_or(0).clamp(1, NODES_MAX);
        let (mut near, mut weight) = (focus..focus + 1, order.instance(focus).weight());
        for apart in 1..most {
            let after = Some(focus + apart).filter(|after| *after < order.count());
            for position in focus.checked_sub(apart).into_iter().chain(after) {
                weight += order.instance(position).weight();
                if weight <= COMMANDS_MAX {
                    near = near.start.min(position)..near.end.max(position + 1);
                }
            }
        }
        let room = usize::try_from(size.x - layout::margin(size) - 1).unwrap_or(0);
        let selected = surroundings.needed.first().map(|position| order.id(*position));
        let node = |position| {
            let instance = order.instance(position);
            let counterpart = if selected == Some(instance.id) { rival } else { selected };
            let beside = counterpart.and_then(|id| order.view.payload(id));
            let labels = labels(instance, beside, position >= order.executed().end, room);
            let widths = labels.each_ref().map(|label| signed(text::width(label)));
            let (id, component) = (order.id(position), order.component(position));
            (
                position,
                (NodeOutline { id, widths, component, is_previous: instance.is_previous }, labels),
            )
        };
        let far = surroundings.needed.iter().chain(&surroundings.connected).copied();
        let nodes =
            near.clone().chain(far).collect::<BTreeSet<_>>().into_iter().map(node).collect();
        Self { order, size, focus, near, surroundings, nodes }
    }

    /// Returns the label of a shown instance.
    pub(crate) fn label(&self, position: usize, form: LabelForm) -> String {
        self.nodes[&position].1[form as usize].clone()
    }

    /// Shows all instances with the widest spacing that has room for them, and that `zoom` allows.
    pub(crate) fn whole(&self, zoom: usize) -> Option<Shown> {
        let all: Vec<usize> = (0..self.order.count().min(NODES_MAX + 1)).collect();
        if self.near.len() != self.order.count() {
            return None;
        }
        let mut spacings = SPACINGS[..=level(zoom)].iter();
        let arrangement = spacings.find_map(|spacing| self.arrange(&all, *spacing))?;
        Some((all, arrangement))
    }

    /// Fills the picture in three rounds: with what the selection needs, with its other neighbours, and
    /// with the instances around the focus.
    pub(crate) fn part(&self, zoom: usize, first: Option<usize>) -> Option<Shown> {
        let (spacing, needed) = self.spacing_for_needed(zoom)?;
        let mut connected = self.surroundings.connected.clone();
        connected.push(self.focus);
        connected.sort_unstable();
        connected.dedup();
        let (shown, arrangement) = self.slide(&connected, first, &needed, spacing)?;
        if connected.iter().any(|position| !shown.contains(position)) {
            return Some((shown, arrangement));
        }
        self.slide(&self.near.clone().collect::<Vec<_>>(), first, &shown, spacing)
    }

    /// Returns the spacing for a zoom, and the needed instances that have room with it.
    fn spacing_for_needed(&self, zoom: usize) -> Option<(NodeSpacing, Vec<usize>)> {
        let leaders = self.near.clone().map(|position| self.nodes[&position].0.id.replica);
        let is_staggered =
            2 * leaders.collect::<BTreeSet<_>>().len() <= self.order.view.replicas.len();
        SPACINGS[level(zoom)..].iter().find_map(|spacing| {
            let spacing = NodeSpacing { is_staggered, ..*spacing };
            let (mut kept, _) = self.show(&[], &[self.focus], spacing)?;
            for position in &self.surroundings.needed {
                kept = self.show(&kept, &[*position], spacing).map_or(kept, |(more, _)| more);
            }
            Some((spacing, kept))
        })
    }

    /// Shows as many of the needed instances as fit, one in each row. `None` for a zoom that asks for more.
    pub(crate) fn fan(&self, zoom: usize) -> Option<Shown> {
        let needed = &self.surroundings.needed;
        (1..=needed.len().min(*FAN_ROWS.get(zoom)?)).rev().find_map(|count| {
            let mut positions = needed[..count].to_vec();
            positions.sort_unstable();
            let nodes = self.outlines(&positions);
            let mut forms = [Whole, Command].into_iter();
            Some((positions, forms.find_map(|form| neighbours::arrange(&nodes, form, self.size))?))
        })
    }

    /// Shows `pinned` and a part of `candidates` that contains the focus. The part begins at `first`, or as
    /// near to it as the focus allows.
    fn slide(
        &self,
        candidates: &[usize],
        first: Option<usize>,
        pinned: &[usize],
        spacing: NodeSpacing,
    ) -> Option<Shown> {
        let show = |range: Range<usize>| self.show(pinned, &candidates[range], spacing);
        let focus = candidates.binary_search(&self.focus).ok()?;
        let start = candidates.partition_point(|it| *it < first.unwrap_or(0)).min(focus);
        let mut ranges = (start..=focus).map(|start| start..focus + 1);
        let (mut range, mut shown) = ranges.find_map(|it| Some((it.clone(), show(it)?)))?;
        while range.end < candidates.len()
            && let Some(more) = show(range.start..range.end + 1)
        {
            (range.end, shown) = (range.end + 1, more);
        }
        while range.start > 0
            && let Some(more) = show(range.start - 1..range.end)
        {
            (range.start, shown) = (range.start - 1, more);
        }
        Some(shown)
    }

    /// Shows the union of two sets of positions, if it fits.
    fn show(&self, some: &[usize], more: &[usize], spacing: NodeSpacing) -> Option<Shown> {
        let mut positions = [some, more].concat();
        positions.sort_unstable();
        positions.dedup();
        self.arrange(&positions, spacing).map(|arrangement| (positions, arrangement))
    }

    /// Shows the component of the focus as a ring, or as many of its members as fit.
    pub(crate) fn ring(&self) -> Option<Shown> {
        let component = self.order.component(self.focus)?;
        let is_member = |position: &usize| self.nodes[position].0.component == Some(component);
        let members: Vec<usize> = self.near.clone().filter(is_member).collect();
        let focus = members.iter().position(|position| *position == self.focus)?;
        (2..=members.len().min(RING_MAX)).rev().find_map(|count| {
            let first = focus.saturating_sub(count / 2).min(members.len() - count);
            let positions = members[first..first + count].to_vec();
            let nodes = self.outlines(&positions);
            let mut forms = [Whole, Command, Key, Name].into_iter();
            Some((positions, forms.find_map(|form| layout::ring(&nodes, form, self.size))?))
        })
    }

    fn arrange(&self, positions: &[usize], spacing: NodeSpacing) -> Option<Arrangement> {
        let replicas = self.order.view.replicas.len();
        let nodes = (positions.len() <= NODES_MAX).then(|| self.outlines(positions))?;
        layout::lanes(&nodes, spacing, self.size, replicas)
    }

    fn outlines(&self, positions: &[usize]) -> Vec<NodeOutline> {
        positions.iter().map(|position| self.nodes[position].0).collect()
    }
}

/// Returns the index of the closest spacing for a zoom.
fn level(zoom: usize) -> usize {
    LEVELS[zoom.min(ZOOM_MAX)]
}

const fn spacing(form: LabelForm, step: i64, is_staggered: bool) -> NodeSpacing {
    NodeSpacing { form, step, is_staggered }
}

/// The spacings, the widest first.
const SPACINGS: [NodeSpacing; 15] = [
    spacing(Whole, 20, false),
    spacing(Whole, 15, false),
    spacing(Whole, 12, false),
    spacing(Whole, 9, false),
    spacing(Command, 15, false),
    spacing(Command, 9, false),
    spacing(Command, 7, false),
    spacing(Command, 5, false),
    spacing(Command, 5, true),
    spacing(Key, 7, false),
    spacing(Key, 5, false),
    spacing(Key, 4, true),
    spacing(Key, 3, false),
    spacing(Name, 3, false),
    spacing(Name, 2, true),
];

/// For each zoom, the index of its spacing. Up to the default, every label has its command.
const LEVELS: [usize; ZOOM_MAX + 1] = [4, 5, 8, 12, 14];

/// The most instances of a fan, for each zoom up to the default.
const FAN_ROWS: [usize; ZOOM + 1] = [3, 5, NODES_MAX];

/// The default zoom. A higher one shows more instances.
pub(crate) const ZOOM: usize = 2;

/// The highest zoom.
pub(crate) const ZOOM_MAX: usize = 4;

/// The most instances on a ring.
const RING_MAX: usize = 12;

/// The maximum number of instances in a picture.
const NODES_MAX: usize = 40;
