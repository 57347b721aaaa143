//! The dependency graph, as far as any replica knows it.
//!
//! The state of each instance comes from the replica that knows it best: a replica that has
//! committed it, if any has. Dependencies are prefixes of rows. The edges lead to the members of a
//! prefix that interfere, and to the last member of a row if no replica knows that instance.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::export::components::{self, Component, Nodes, strongly_connected};
use crate::text;
use epaxos_observe::text::count::counted;
use epaxos_observe::view::interference::AccessedKeys;
use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::epoch::Epoch;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// The outgoing edges of each instance.
pub(crate) type Edges = BTreeMap<InstanceId, BTreeSet<InstanceId>>;

/// A part of the dependency graph.
pub(crate) struct DependencyGraph<'a> {
    /// The instances with their best known state. The state is `None` if no replica knows the
    /// instance and another instance depends on it.
    pub nodes: Nodes<'a>,
    /// The dependencies of each instance.
    pub edges: Edges,
    /// The components, epoch by epoch, and in order of execution if they were executed.
    pub components: Vec<Component>,
    /// The replica whose order of execution the export shows.
    pub observer: ReplicaId,
    /// The position of each instance in that order, from 0 as on the screen.
    pub order: BTreeMap<InstanceId, u64>,
    /// Whether the replicas are another implementation, whose executions are unknown.
    is_inferred: bool,
    /// The missing parts, one phrase each.
    pub missing: Vec<String>,
}

impl<'a> DependencyGraph<'a> {
    /// Returns the graph of the latest instances, at most `most`.
    pub(crate) fn of(view: &'a View, most: usize) -> Self {
        let known = known(view);
        let missing = missing(view, known.len().saturating_sub(most));
        Self { missing, ..Self::among(view, latest(known, most), usize::MAX) }
    }

    /// Returns the graph of some instances, without naming the missing parts. Its components take
    /// `searched` unexecuted instances of each replica into account. The time does not depend on the length
    /// of the run.
    pub(crate) fn among(
        view: &'a View,
        kept: BTreeMap<InstanceId, &'a InstanceView>,
        searched: usize,
    ) -> Self {
        let observer = view.furthest();
        let edges = edges(view, &kept);
        let mut nodes: BTreeMap<_, _> = kept.into_iter().map(|(id, own)| (id, Some(own))).collect();
        for unknown in edges.keys() {
            nodes.entry(*unknown).or_insert(None);
        }
        let order = order(view, observer, &nodes);
        let mut components = components::of(view, &nodes, searched);
        // Independent components can be in any order, so sort them by execution. Executed
        // components come first; they depend on no unexecuted one.
        components.sort_by_cached_key(|Component { members, epoch, .. }| {
            let last = members.iter().map(|id| order.get(id).copied());
            (*epoch, last.map(|place| place.unwrap_or(u64::MAX)).max())
        });
        let is_inferred = view.config.external;
        Self { nodes, edges, components, observer, order, is_inferred, missing: Vec::new() }
    }

    /// Returns a smaller set of edges with the same reachability. It keeps one edge between two
    /// components, all edges within a small component, and enough edges within a large component
    /// for all its members to reach each other.
    pub(crate) fn reduced(&self) -> Edges {
        // Each component follows all its dependencies.
        let components = strongly_connected(&self.nodes);
        let mut part = BTreeMap::new();
        for (index, members) in components.iter().enumerate() {
            part.extend(members.iter().map(|id| (*id, index)));
        }
        let mut reach: Vec<BTreeSet<usize>> = Vec::new();
        let mut reduced: Edges = self.edges.keys().map(|id| (*id, BTreeSet::new())).collect();
        for (index, members) in components.iter().enumerate() {
            let mut out = BTreeMap::new();
            for (from, to) in members.iter().flat_map(|id| self.edges_of(*id)) {
                if part[&to] != index {
                    out.entry(part[&to]).or_insert((from, to));
                }
            }
            let is_implied = |to: &usize| out.keys().any(|via| reach[*via].contains(to));
            let between = out.iter().filter(|(to, _)| !is_implied(to)).map(|(_, edge)| *edge);
            for (from, to) in between.chain(self.within(members)) {
                reduced.entry(from).or_default().insert(to);
            }
            let further = out.keys().flat_map(|to| reach[*to].iter()).copied();
            let all = further.chain(out.keys().copied()).collect();
            reach.push(all);
        }
        reduced
    }

    fn edges_of(&self, id: InstanceId) -> impl Iterator<Item = (InstanceId, InstanceId)> {
        self.edges.get(&id).into_iter().flatten().map(move |to| (id, *to))
    }

    /// Returns edges within a component along which all its members reach each other.
    fn within(&self, members: &[InstanceId]) -> Vec<(InstanceId, InstanceId)> {
        let all = members.iter().flat_map(|id| self.edges_of(*id));
        let all: Vec<_> = all.filter(|(_, to)| members.contains(to)).collect();
        if members.len() <= SMALL_COMPONENT {
            return all;
        }
        let back: Vec<_> = all.iter().map(|(from, to)| (*to, *from)).collect();
        let back = spanning(members[0], &back).into_iter().map(|(to, from)| (from, to));
        let kept: BTreeSet<_> = spanning(members[0], &all).into_iter().chain(back).collect();
        kept.into_iter().collect()
    }

    /// Returns the description of an instance, line by line.
    pub(crate) fn words(&self, id: InstanceId, most: usize) -> Vec<String> {
        let Some(own) = self.nodes.get(&id).copied().flatten() else {
            let unknown = if self.is_inferred { "unknown" } else { "unknown to all replicas" };
            return vec![id.to_string(), unknown.to_owned()];
        };
        let path = own.path.map(|path| format!("{path} path"));
        let place = self.order.get(&id).map(|place| format!("position {place}"));
        let how: Vec<String> = path.into_iter().chain(place).collect();
        vec![
            format!("{id} {}", text::payload(&own.payload, most)),
            format!("seq={}, {}", own.attributes.seq, own.phase),
            how.join(", "),
        ]
    }

    /// Returns a function that names the [cause](epaxos_observe::view::interference::Interference) of each edge
    /// from an instance. The text is empty if no replica knows the other end.
    pub(crate) fn causes(&self, from: InstanceId) -> impl Fn(InstanceId) -> String {
        let payload = |id: InstanceId| self.nodes.get(&id).copied().flatten().map(|it| &it.payload);
        let keys = payload(from).map(AccessedKeys::of);
        move |to| {
            let cause = keys.as_ref().zip(payload(to)).and_then(|(keys, to)| keys.interference(to));
            cause
                .map(|it| text::one_line(&it.to_string(), CAUSE_CHARACTERS_MAX))
                .unwrap_or_default()
        }
    }

    /// Returns the description of a component with several members.
    pub(crate) fn caption(&self, component: &Component) -> String {
        let (members, caption) = (&component.members, component.caption());
        let places: Vec<u64> =
            members.iter().filter_map(|id| self.order.get(id).copied()).collect();
        let is_executed = |id| self.nodes[id].is_some_and(|own| own.phase == Phase::Executed);
        match (places.iter().min(), places.iter().max()) {
            (Some(first), Some(last)) if places.len() == members.len() => {
                format!("{caption}, executed at positions {first} to {last}")
            }
            _ if self.is_inferred || members.iter().any(is_executed) => caption,
            _ => format!("{caption}, not executed"),
        }
    }

    /// Returns the legend of the graph and its missing parts, one phrase each.
    pub(crate) fn about(&self) -> Vec<String> {
        let mut about = vec!["arrows point to dependencies".to_owned()];
        if !self.is_inferred {
            about[0] += "; positions give the order of execution at ";
            about[0] += &self.observer.to_string();
        }
        about.extend(self.missing.iter().cloned());
        about.extend(
            self.components
                .iter()
                .filter(|it| it.is_partial())
                .map(|it| format!("{} is in a {}", it.members[0], it.caption())),
        );
        about
    }
}

/// Returns the edges of a spanning tree of all instances that `root` reaches.
fn spanning(root: InstanceId, edges: &[(InstanceId, InstanceId)]) -> Vec<(InstanceId, InstanceId)> {
    let mut seen = BTreeSet::from([root]);
    let mut tree = Vec::new();
    let mut front = VecDeque::from([root]);
    while let Some(id) = front.pop_front() {
        for (from, to) in edges.iter().filter(|(from, _)| *from == id) {
            if seen.insert(*to) {
                tree.push((*from, *to));
                front.push_back(*to);
            }
        }
    }
    tree
}

/// Returns every known instance of the latest epoch, in the state of the replica that knows it best.
fn known(view: &View) -> BTreeMap<InstanceId, &InstanceView> {
    let rows =
        view.replicas_in(view.epoch_number()).flat_map(|at| view.replica(at).instances.iter());
    let ids: BTreeSet<InstanceId> = rows.map(|(id, _)| id).collect();
    ids.into_iter().filter_map(|id| Some((id, view.best_known(id)?))).collect()
}

/// Returns the instances that changed last.
fn latest(
    known: BTreeMap<InstanceId, &InstanceView>,
    most: usize,
) -> BTreeMap<InstanceId, &InstanceView> {
    if known.len() <= most {
        return known;
    }
    let mut known: Vec<_> = known.into_iter().collect();
    known.sort_by_key(|(id, own)| (own.since, *id));
    known.split_off(known.len() - most).into_iter().collect()
}

fn edges(view: &View, kept: &BTreeMap<InstanceId, &InstanceView>) -> Edges {
    let mut truncated = Dependencies::NONE;
    view.replicas.iter().for_each(|replica| truncated.merge(&replica.truncated));
    let accessed: BTreeMap<_, _> = kept.iter().map(|(id, own)| (*id, accessed_keys(own))).collect();
    let has_scans = kept.values().any(|own| own.payload.has_scan());
    let known_to_any =
        |id: InstanceId| view.replicas.iter().any(|replica| replica.instances.get(id).is_some());
    // No edge crosses the start of an epoch, which orders all instances on its two sides.
    let epochs: BTreeMap<_, _> = kept.keys().map(|id| (*id, view.epoch_of(*id))).collect();
    let mut edges: Edges = kept.keys().map(|id| (*id, BTreeSet::new())).collect();
    for (id, own) in kept {
        let mut found = BTreeSet::new();
        for last in own.attributes.deps.iter() {
            let first = InstanceId::new(last.replica, 0);
            let members = accessed.range(first..=last);
            let members = members.filter(|(other, _)| *other != id && epochs[*other] == epochs[id]);
            let met = members.filter(|(other, theirs)| {
                interfere(&accessed[id], theirs)
                    || has_scans && own.payload.interferes_by_scan(&kept[*other].payload)
            });
            found.extend(met.map(|(other, _)| *other));
            let is_there = last.replica.index() < view.replicas.len();
            if last != *id && is_there && !known_to_any(last) && !truncated.contains(last) {
                found.insert(last);
                edges.entry(last).or_default();
            }
        }
        edges.insert(*id, found);
    }
    edges
}

/// Returns the keys that an instance accesses, and whether it may write each of them.
fn accessed_keys(own: &InstanceView) -> BTreeMap<&Key, bool> {
    let mut keys = BTreeMap::new();
    for (key, is_write) in own.payload.accesses() {
        *keys.entry(key).or_insert(false) |= is_write;
    }
    keys
}

/// Returns whether two instances without scans interfere. Equals [`Payload::interferes_with`], but is
/// fast if both carry many commands.
///
/// [`Payload::interferes_with`]: epaxos_protocol::terms::command::Payload::interferes_with
fn interfere(mine: &BTreeMap<&Key, bool>, theirs: &BTreeMap<&Key, bool>) -> bool {
    let (few, many) = if mine.len() < theirs.len() { (mine, theirs) } else { (theirs, mine) };
    few.iter().any(|(key, write)| many.get(key).is_some_and(|other| *write || *other))
}

fn order(
    view: &View,
    observer: ReplicaId,
    nodes: &BTreeMap<InstanceId, Option<&InstanceView>>,
) -> BTreeMap<InstanceId, u64> {
    let instances = &view.replica(observer).instances;
    let place = |id: &InstanceId| Some((*id, instances.get(*id)?.order?));
    nodes.keys().filter_map(place).collect()
}

/// Describes the start of an epoch. Dependencies name its slots, although no log has an instance there.
pub(crate) fn epoch_start(epoch: &Epoch) -> String {
    format!(
        "epoch {} began after the cut {}, in the slots {}",
        epoch.number,
        epoch.cut(),
        epoch.base()
    )
}

fn missing(view: &View, left_out: usize) -> Vec<String> {
    let members = view.replicas_in(view.epoch_number()).map(|at| view.replica(at));
    let truncated = members.map(|it| it.truncated.slots_beyond(&it.membership.base())).max();
    let truncated = truncated.unwrap_or(0);
    let epoch = view.epoch().map(|it| format!("{}; earlier epochs are not shown", epoch_start(it)));
    let truncated = (truncated > 0).then(|| {
        let (instances, are) = (counted(truncated, "instance"), text::are(truncated));
        format!("{instances} {are} truncated and not shown, with their edges")
    });
    let left_out = (left_out > 0).then(|| {
        let (instances, are) = (counted(left_out, "earlier instance"), text::are(left_out));
        format!("{instances} {are} left out, with their edges")
    });
    let log = text::forgotten(view).into_iter().chain(text::skipped(view));
    log.chain(epoch).chain(truncated).chain(left_out).collect()
}

/// The largest component that keeps all its edges, in instances.
const SMALL_COMPONENT: usize = 4;

/// The longest label of an edge, in characters.
const CAUSE_CHARACTERS_MAX: usize = 24;
