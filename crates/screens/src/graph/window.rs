//! The choice of the instances that a picture shows, and of their spacing.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use strum::EnumCount;

use crate::graph::geometry::{Point, signed};
use crate::graph::label::LabelForm::{self, Command, Key, Name, Whole};
use crate::graph::label::labels;
use crate::graph::layout::{self, Arrangement, NodeOutline, NodeSpacing};
use crate::graph::order::{COMMANDS_MAX, InstanceOrder};
use crate::graph::surroundings::Surroundings;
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
    /// The positions that the picture shows first, at any distance.
    surroundings: &'a Surroundings,
    nodes: BTreeMap<usize, (NodeOutline, [String; LabelForm::COUNT])>,
}

impl<'a> GraphWindow<'a> {
    /// Collects the instances around a position.
    pub fn new(
        order: &'a InstanceOrder<'a>,
        size: Point,
        focus: usize,
        surroundings: &'a Surroundings,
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
            let instance = order.instance(position);
            let labels = labels(instance, position >= order.executed().end, room);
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
        let long = self.part_at(self.level(zoom), zoom >= ZOOM, first)?;
        let least = usize::try_from(self.size.x / COLUMNS_PER_NODE).unwrap_or(0);
        let least = (least + if was_short { 2 } else { 0 }).min(self.near.len());
        let is_sparse = zoom == ZOOM && !self.is_small() && long.0.len() < least;
        let short = is_sparse.then(|| self.part_at(SHORT_LEVEL, true, first)).flatten();
        Some(short.map_or((long, false), |short| (short, true)))
    }

    /// Fills the picture in three rounds: with what the selection needs, with its other neighbours, and
    /// with the instances around the focus.
    fn part_at(&self, level: usize, may_shrink: bool, first: Option<usize>) -> Option<Shown> {
        let (spacing, needed) = self.spacing_for_needed(level, may_shrink)?;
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

    /// Returns the widest spacing with room for the most needed instances, and these instances. For their
    /// sake, a picture that `may_shrink` is closer than `level` asks, as long as its edges stay legible.
    fn spacing_for_needed(
        &self,
        level: usize,
        may_shrink: bool,
    ) -> Option<(NodeSpacing, Vec<usize>)> {
        let leaders = self.near.clone().map(|position| self.nodes[&position].0.id.replica);
        let is_staggered =
            2 * leaders.collect::<BTreeSet<_>>().len() <= self.order.view.replicas.len();
        let closest = if may_shrink { level.max(CLOSEST_FOR_NEEDED) } else { level };
        let needed = &self.surroundings.needed;
        let mut best: Option<(NodeSpacing, Vec<usize>)> = None;
        for (index, spacing) in SPACINGS.iter().enumerate().skip(level) {
            if index > closest && best.is_some() {
                break;
            }
            let spacing = NodeSpacing { is_staggered, ..*spacing };
            let Some((mut kept, _)) = self.show(&[], &[self.focus], spacing) else { continue };
            if let Some((all, _)) = self.show(&kept, needed, spacing) {
                return Some((spacing, all));
            }
            for position in needed {
                kept = self.show(&kept, &[*position], spacing).map_or(kept, |(more, _)| more);
            }
            if best.as_ref().is_none_or(|(_, most)| kept.len() > most.len()) {
                best = Some((spacing, kept));
            }
        }
        let mut bare = BARE_STEPS.into_iter().map(|step| spacing(Name, step, is_staggered));
        let all = |spacing| Some((spacing, self.show(&[self.focus], needed, spacing)?.0));
        may_shrink.then(|| bare.find_map(all)).flatten().or(best)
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

/// The index of the closest spacing that a picture takes for the sake of the selection.
const CLOSEST_FOR_NEEDED: usize = 11;

/// The steps with which a picture shows only names, if all that the selection needs fits no other way.
const BARE_STEPS: [i64; 3] = [8, 6, 4];

/// The index of the spacing for a picture in which the default zoom shows too few instances.
const SHORT_LEVEL: usize = 11;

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
const COLUMNS_PER_NODE: i64 = 8;
