//! What belongs to the selected instance: the instances that a picture shows before all others, and
//! the dependencies that it must name if they have no arrow.

use crate::cells::graph::order::{COMMANDS_MAX, InstanceOrder};
use crate::cells::graph::relation::{KnownInstance, named};
use epaxos_protocol::terms::id::InstanceId;

/// The positions of the instances with a connection to the selected one.
#[derive(Debug, Default)]
pub(crate) struct Surroundings {
    /// The instance itself, its rivals, its component, the dependencies that it lists, and its nearest
    /// neighbour on each side. The most important one comes first.
    pub needed: Vec<usize>,
    /// The near instances with an edge to it, in order.
    pub connected: Vec<usize>,
    /// Whether it certainly has no edge.
    pub is_alone: bool,
}

/// A dependency that the selected instance lists, and that has no arrow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stub {
    pub reason: StubReason,
    pub id: InstanceId,
}

/// Why a dependency has no arrow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StubReason {
    /// The picture has no room for its node or its line.
    NoRoom,
    /// It does not interfere, for example because it has become a no-op.
    NoConflict,
    /// It is the slot that the start of this epoch has taken, and stands for all earlier epochs.
    EpochStart(u64),
}

impl Surroundings {
    /// Returns the surroundings of the instance at a position, whose story names `rival`.
    pub(crate) fn of(order: &InstanceOrder, position: usize, rival: Option<InstanceId>) -> Self {
        let (before, has_all_before) = neighbours(order, position, (0..position).rev());
        let (after, has_all_after) = neighbours(order, position, position + 1..order.count());
        let own = order.instance(position);
        let conflicts = own.conflict_test();
        let deps = own.known.iter().flat_map(|(_, known)| known.attributes.deps.iter());
        let mut listed: Vec<usize> = deps.filter_map(|id| order.position(id)).collect();
        listed.retain(|at| {
            let other = order.instance(*at);
            conflicts(other) && own.covers(order.view, other)
        });
        listed.sort_by_key(|at| at.abs_diff(position));
        let members = order.members_near(position, MEMBERS_MAX);
        // A dependency has a stub to fall back on. A component that cannot stay whole has its caption.
        let ranks =
            if members.len() < MEMBERS_MAX { [members, listed] } else { [listed, Vec::new()] };
        let nearest = before.first().into_iter().chain(after.first()).copied();
        let mut weight = 0;
        let mut is_affordable = |at: &usize| {
            weight += order.instance(*at).weight();
            weight <= COMMANDS_MAX
        };
        let mut needed = vec![position];
        let rival = rival
            .and_then(|id| order.position(id))
            .filter(|at| own.covers(order.view, order.instance(*at)));
        let rivals = rival.into_iter().chain(open_conflict(order, position));
        for at in rivals.chain(ranks.into_iter().flatten()).chain(nearest) {
            if !needed.contains(&at) && is_affordable(&at) {
                needed.push(at);
            }
        }
        let is_complete = own.known.is_some() && order.has_all() && has_all_before && has_all_after;
        let is_alone = is_complete && before.is_empty() && after.is_empty();
        let mut connected: Vec<usize> = before.into_iter().chain(after).collect();
        connected.sort_by_key(|at| at.abs_diff(position));
        connected.retain(is_affordable);
        connected.sort_unstable();
        Self { needed, connected, is_alone }
    }
}

/// Returns the nearest instance that is in an open conflict with the one at a position. The two need not have an edge
/// yet, but they are what a person steps through.
fn open_conflict(order: &InstanceOrder, position: usize) -> Option<usize> {
    let is_undecided = |instance: KnownInstance| {
        instance.known.is_some_and(|(_, known)| !known.phase.is_committed())
    };
    let own = order.instance(position);
    let conflicts = own.conflict_test();
    let is_rival = |at: &usize| {
        let other = order.instance(*at);
        let is_open = is_undecided(other) || is_undecided(own) && !own.covers(order.view, other);
        // All that an epoch has executed comes before the next one.
        let is_open = is_open && own.is_previous == other.is_previous;
        is_open && own.weight() + other.weight() <= COMMANDS_MAX && conflicts(other)
    };
    let sides = (1..=NEIGHBOURS_MAX)
        .flat_map(|apart| [position.checked_sub(apart), Some(position + apart)]);
    sides.flatten().filter(|at| *at < order.count()).find(is_rival)
}

/// Returns the first candidates with an edge to the instance at a position, and whether it has examined all.
fn neighbours(
    order: &InstanceOrder,
    position: usize,
    candidates: impl Iterator<Item = usize>,
) -> (Vec<usize>, bool) {
    let own = order.instance(position);
    let conflicts = own.conflict_test();
    let (mut found, mut comparisons) = (Vec::new(), 0);
    for at in candidates {
        let other = order.instance(at);
        // After the first one, only near neighbours matter.
        comparisons += (LOOK_UP + other.weight()) * if found.is_empty() { 1 } else { 8 };
        if comparisons > COMPARISONS_MAX || found.len() == NEIGHBOURS_MAX {
            return (found, false);
        }
        if (own.covers(order.view, other) || other.covers(order.view, own)) && conflicts(other) {
            found.push(at);
        }
    }
    (found, true)
}

/// Returns the stubs of the instance at a position, sorted by their reason.
pub(crate) fn stubs(
    order: &InstanceOrder,
    position: usize,
    has_arrow: impl Fn(InstanceId) -> bool,
) -> Vec<Stub> {
    let own = order.instance(position);
    let Some((at, known)) = own.known else { return Vec::new() };
    let deps = known.attributes.deps;
    let (named, membership) = (named(order.view, at, &deps), &order.view.replica(at).membership);
    let conflicts = own.conflict_test();
    let stub = |id: InstanceId| {
        let is_named = own.is_previous || named.last(id.replica).is_some();
        let reason = if !is_named {
            membership.base().contains(id).then(|| StubReason::EpochStart(membership.number()))?
        } else if conflicts(order.state(id)) {
            StubReason::NoRoom
        } else {
            StubReason::NoConflict
        };
        Some(Stub { reason, id })
    };
    let mut stubs: Vec<Stub> = deps.iter().filter(|id| !has_arrow(*id)).filter_map(stub).collect();
    stubs.sort_unstable();
    stubs
}

/// The number of other members from which a component is too large to stay whole.
const MEMBERS_MAX: usize = 12;

/// The number of neighbours on each side.
const NEIGHBOURS_MAX: usize = 20;

/// The number of comparisons of commands in the search for neighbours, on each side.
const COMPARISONS_MAX: usize = 4_000;

/// The cost of finding an instance, in comparisons.
const LOOK_UP: usize = 7;
