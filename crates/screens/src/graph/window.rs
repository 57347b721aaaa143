//! The choice of the instances that a picture shows, and of their spacing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strum::EnumCount;

use crate::graph::geometry::{Point, signed};
use crate::graph::label::LabelForm::{self, Command, Key, Name, Whole};
use crate::graph::label::labels;
use crate::graph::layout::{self, Arrangement, NodeOutline, NodeSpacing};
use crate::graph::order::{COMMANDS_MAX, InstanceOrder};
use crate::text;

/// The positions of the shown instances in their order, and the places of their labels.
pub type Shown = (Vec<usize>, Arrangement);

/// The instances near a position, from which a picture takes as many as fit.
pub struct GraphWindow<'a> {
    order: &'a InstanceOrder<'a>,
    size: Point,
    /// The position that the picture must show.
    focus: usize,
    /// The positions around it that the picture may show.
    near: Range<usize>,
    /// The positions that the picture shows at any distance, if it has room.
    pinned: &'a [usize],
    nodes: BTreeMap<usize, (NodeOutline, [String; LabelForm::COUNT])>,
}

impl<'a> GraphWindow<'a> {
    /// Collects the instances around a position.
    pub fn new(
        order: &'a InstanceOrder<'a>,
        size: Point,
        focus: usize,
        pinned: &'a [usize],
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
        let node = |position| {
            let labels = labels(order.instance(position), room);
            let widths = labels.each_ref().map(|label| signed(text::width(label)));
            let (id, component) = (order.id(position), order.component(position));
            (position, (NodeOutline { id, widths, component }, labels))
        };
        let nodes = near.clone().chain(pinned.iter().copied()).map(node).collect();
        Self { order, size, focus, near, pinned, nodes }
    }

    /// Returns the label of a shown instance.
    pub fn label(&self, position: usize, form: LabelForm) -> String {
        self.nodes[&position].1[form as usize].clone()
    }

    /// Shows all instances with the widest spacing that has room for them. A few instances take any
    /// spacing; more take none that is closer than the one for `zoom`.
    pub fn whole(&self, zoom: usize) -> Option<Shown> {
        let few = if self.is_small() { FEW_IN_SMALL } else { FEW };
        let is_few = self.near.len() <= few && zoom >= ZOOM;
        let closest = if is_few { SPACINGS.len() - 1 } else { self.level(zoom) };
        let all: Vec<usize> = (0..self.order.count().min(NODES_MAX + 1)).collect();
        if self.near.len() != self.order.count() {
            return None;
        }
        let mut spacings = SPACINGS[..=closest].iter().filter(|it| is_few || !it.is_staggered);
        let arrangement = spacings.find_map(|spacing| self.arrange(&all, *spacing))?;
        Some((all, arrangement))
    }

    /// Shows as many instances as fit around the focus, and returns whether their labels are shorter than
    /// `zoom` asks, because too few would fit. Such labels stay until the long ones have room to spare.
    pub fn part(
        &self,
        zoom: usize,
        first: Option<usize>,
        was_short: bool,
    ) -> Option<(Shown, bool)> {
        let long = self.part_at(zoom, first)?;
        let least = usize::try_from(self.size.x / COLUMNS_PER_NODE).unwrap_or(0);
        let least = (least + if was_short { 2 } else { 0 }).min(self.near.len());
        let is_sparse = zoom == ZOOM && !self.is_small() && long.0.len() < least;
        let short = is_sparse.then(|| self.part_at(zoom + 1, first)).flatten();
        Some(short.map_or((long, false), |short| (short, true)))
    }

    fn part_at(&self, zoom: usize, first: Option<usize>) -> Option<Shown> {
        let leaders = self.near.clone().map(|position| self.nodes[&position].0.id.replica);
        let is_staggered =
            2 * leaders.collect::<BTreeSet<_>>().len() <= self.order.view.replicas.len();
        let spacings = SPACINGS[self.level(zoom)..].iter();
        let mut tries = spacings.flat_map(|spacing| [(spacing, self.pinned), (spacing, &[])]);
        tries.find_map(|(spacing, pinned)| {
            let spacing = NodeSpacing { is_staggered, ..*spacing };
            self.slide(first, |range| {
                let (start, end) = (range.start, range.end);
                let before = pinned.iter().copied().filter(|position| *position < start);
                let after = pinned.iter().copied().filter(|position| *position >= end);
                let positions: Vec<usize> = before.chain(range).chain(after).collect();
                self.arrange(&positions, spacing).map(|arrangement| (positions, arrangement))
            })
        })
    }

    /// Begins at `first`, or as near to it as the focus allows.
    fn slide(
        &self,
        first: Option<usize>,
        show: impl Fn(Range<usize>) -> Option<Shown>,
    ) -> Option<Shown> {
        let (focus, near) = (self.focus, &self.near);
        let start = first.unwrap_or(0).clamp(near.start, focus);
        let mut ranges = (start..=focus).map(|start| start..focus + 1);
        let (mut range, mut shown) = ranges.find_map(|it| Some((it.clone(), show(it)?)))?;
        while range.end < near.end
            && let Some(more) = show(range.start..range.end + 1)
        {
            (range.end, shown) = (range.end + 1, more);
        }
        while range.start > near.start
            && range.end == near.end
            && let Some(more) = show(range.start - 1..range.end)
        {
            (range.start, shown) = (range.start - 1, more);
        }
        Some(shown)
    }

    /// Shows the component of the focus as a ring, or as many of its members as fit.
    pub fn ring(&self) -> Option<Shown> {
        let component = self.order.component(self.focus)?;
        let is_member = |position: &usize| self.nodes[position].0.component == Some(component);
        let members: Vec<usize> = self.near.clone().filter(is_member).collect();
        let focus = members.iter().position(|position| *position == self.focus)?;
        (2..=members.len().min(FEW)).rev().find_map(|count| {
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

    fn is_small(&self) -> bool {
        self.size.x < 56 || self.size.y < 8
    }

    /// Returns the index of the spacing for a zoom.
    fn level(&self, zoom: usize) -> usize {
        let levels = if self.is_small() { SMALL_LEVELS } else { LEVELS };
        levels[zoom.min(ZOOM_MAX)]
    }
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

/// For each zoom, the index of its spacing.
const LEVELS: [usize; ZOOM_MAX + 1] = [4, 5, 7, 12, 13];

/// The same for a small picture.
const SMALL_LEVELS: [usize; ZOOM_MAX + 1] = [4, 5, 9, 12, 13];

/// The default zoom. A higher one shows more instances.
pub const ZOOM: usize = 2;

/// The highest zoom.
pub const ZOOM_MAX: usize = 4;

/// The number of instances that a picture shows together even if their labels must be short.
const FEW: usize = 12;

/// The same for a small picture.
const FEW_IN_SMALL: usize = 5;

/// The maximum number of instances in a picture.
const NODES_MAX: usize = 40;

/// A picture with more columns than this for each instance takes shorter labels.
const COLUMNS_PER_NODE: i64 = 14;
