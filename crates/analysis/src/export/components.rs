//! The components of the instances in an exported graph. A graph shows only some instances, and a cycle
//! can lead through the others, so its own edges do not determine them.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_observe::view::{InstanceView, View};
use epaxos_protocol::store::execution::Execution;
use epaxos_protocol::store::keys::Keys;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};

/// Instances with their state. It is `None` if no replica knows the instance.
pub(crate) type Nodes<'a> = BTreeMap<InstanceId, Option<&'a InstanceView>>;

/// The part of a component that a graph shows.
pub(crate) struct Component {
    /// The shown members, in the order of execution.
    pub members: Vec<InstanceId>,
    /// The number of all members.
    pub size: usize,
    /// False if instances beyond the limit of the search may be members too.
    pub is_exact: bool,
    pub epoch: u64,
}

impl Component {
    /// Whether the graph lacks members, or may lack some.
    pub(crate) fn is_partial(&self) -> bool {
        self.size > 1 && (self.members.len() < self.size || !self.is_exact)
    }

    /// Returns `component of 40`, and how many members a graph shows if it lacks some.
    pub(crate) fn caption(&self) -> String {
        let more = if self.is_exact { "" } else { " or more" };
        let shown = self.is_partial().then(|| format!(", {} shown", self.members.len()));
        format!("component of {}{more}{}", self.size, shown.unwrap_or_default())
    }
}

/// Returns the components of some instances, dependencies first. An executed instance has the component
/// that a replica has reported. For the others, the search includes up to `most` unexecuted instances.
pub(crate) fn of(view: &View, nodes: &Nodes, most: usize) -> Vec<Component> {
    let reported = |id: InstanceId| {
        view.instance(id).into_iter().flatten().find_map(|known| known.component.as_deref())
    };
    let epoch_of = |id: InstanceId| view.epoch_of(id).unwrap_or_else(|| view.epoch_number());
    let part = |all: &[InstanceId], epoch: u64, is_exact: bool| {
        let is_shown = |id: &InstanceId| nodes.contains_key(id) && epoch_of(*id) == epoch;
        let members = all.iter().copied().filter(is_shown).collect();
        Component { members, size: all.len(), is_exact, epoch }
    };
    let (mut components, mut placed) = (Vec::new(), BTreeSet::new());
    for id in strongly_connected(nodes).into_iter().flatten() {
        if let Some(all) = reported(id).filter(|_| !placed.contains(&id)) {
            let component = part(all, epoch_of(id), true);
            placed.extend(component.members.iter().copied());
            components.push(component);
        }
    }
    let mut open: BTreeMap<u64, Nodes> = BTreeMap::new();
    for (id, own) in nodes.iter().filter(|(id, _)| !placed.contains(*id)) {
        open.entry(epoch_of(*id)).or_default().insert(*id, *own);
    }
    for (epoch, mut searched) in open {
        let replicas = || view.replicas_in(epoch).map(|at| view.replica(at));
        let near = replicas().flat_map(|it| it.open.iter().rev().take(most));
        let near: BTreeSet<InstanceId> = near.copied().collect();
        let near = near.into_iter().filter(|id| epoch_of(*id) == epoch && reported(*id).is_none());
        searched.extend(near.map(|id| (id, view.best_known(id))));
        let is_exact = replicas().all(|it| it.open.len() <= most);
        let found =
            strongly_connected(&searched).into_iter().map(|all| part(&all, epoch, is_exact));
        components.extend(found.filter(|it| !it.members.is_empty()));
    }
    components
}

/// Returns the components of the graph that has only these instances, dependencies first. The members of
/// each are in the order of execution.
///
/// The execution of a replica finds them. It needs rows without gaps, so each known instance takes
/// its position among those of its row as its slot. An unknown instance has no edges.
pub(crate) fn strongly_connected(nodes: &Nodes) -> Vec<Vec<InstanceId>> {
    let (mut components, mut rows) = (Vec::new(), vec![Vec::new(); REPLICAS_MAX]);
    for (id, own) in nodes {
        match own {
            Some(own) => rows[id.replica.index()].push((*id, *own)),
            None => components.push(vec![*id]),
        }
    }
    let (mut keys, mut execution) = (Keys::default(), Execution::new(REPLICAS_MAX));
    for (slot, (id, own)) in rows.iter().flat_map(|row| (0..).zip(row)) {
        let Attributes { seq, deps } = own.attributes;
        let prefix =
            |row: ReplicaId| rows[row.index()].partition_point(|(id, _)| deps.contains(*id)) as u64;
        let attributes =
            Attributes { seq, deps: Dependencies::from_prefixes(prefix, REPLICAS_MAX) };
        execution.commit(
            InstanceId::new(id.replica, slot),
            attributes,
            keys.accesses(&own.payload),
        );
    }
    let original = |id: &InstanceId| {
        rows[id.replica.index()][usize::try_from(id.slot).expect("it is a position")].0
    };
    let found = execution.advance();
    components.extend(found.components.iter().map(|it| it.iter().map(original).collect()));
    components
}
