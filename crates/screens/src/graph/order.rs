//! The order of the instances from left to right: the executed ones as one replica has executed them,
//! then the waiting ones as their present attributes would order them.

use std::collections::{BTreeSet, VecDeque};

use crate::graph::relation::{KnownInstance, Successors};
use epaxos_core::observe::view::{ReplicaView, View};
use epaxos_protocol::id::{InstanceId, ReplicaId};

/// The instances of a cluster in order. Of many waiting ones, it has those near the selected one.
pub struct InstanceOrder<'a> {
    pub view: &'a View,
    /// The replica whose knowledge counts. None for the knowledge of all replicas.
    observer: Option<ReplicaId>,
    /// The replica whose execution order counts.
    executor: &'a ReplicaView,
    /// The waiting instances, each with the first member of its component if that has several.
    waiting: Vec<(InstanceId, Option<InstanceId>)>,
    /// The number of waiting instances, including those that `waiting` lacks.
    pub waiting_total: u64,
}

impl<'a> InstanceOrder<'a> {
    /// Returns the order of the replica `executor`.
    pub fn new(
        view: &'a View,
        observer: Option<ReplicaId>,
        executor: ReplicaId,
        selected: Option<InstanceId>,
    ) -> Self {
        let executor = view.replica(executor);
        // A replica of another implementation does not reveal all that it knows.
        let observer = observer.filter(|_| !view.config.external);
        let mut order = Self { view, observer, executor, waiting: Vec::new(), waiting_total: 0 };
        let waiting = order.find_waiting(selected.filter(|id| order.is_waiting(*id)));
        order.waiting = sorted(view, &waiting);
        order
    }

    /// Returns the executed instances.
    pub fn executed(&self) -> &VecDeque<InstanceId> {
        &self.executor.executed
    }

    /// Returns the number of executed instances before the first one.
    pub fn truncated(&self) -> u64 {
        self.executor.executed_truncated
    }

    /// Returns the number of instances.
    pub fn count(&self) -> usize {
        self.executed().len() + self.waiting.len()
    }

    /// Returns the instance at a position below [`Self::count`].
    pub fn id(&self, position: usize) -> InstanceId {
        let waiting = || self.waiting[position - self.executed().len()].0;
        self.executed().get(position).copied().unwrap_or_else(waiting)
    }

    /// Returns the state of the instance at a position.
    pub fn instance(&self, position: usize) -> KnownInstance<'a> {
        KnownInstance::of(self.view, self.observer, self.id(position))
    }

    /// Returns the first member of the component at a position, if the component has several.
    pub fn component(&self, position: usize) -> Option<InstanceId> {
        let Some(id) = self.executed().get(position) else {
            return self.waiting[position - self.executed().len()].1;
        };
        let members = self.executor.instance(*id)?.component.as_deref()?;
        (members.len() > 1).then(|| members[0])
    }

    /// Returns the number of members of the component at a position.
    pub fn members(&self, position: usize) -> usize {
        let Some(id) = self.executed().get(position) else {
            let own = self.component(position);
            return self.waiting.iter().filter(|it| own.is_some() && it.1 == own).count().max(1);
        };
        self.executor.instance(*id).and_then(|it| it.component.as_deref()).map_or(1, <[_]>::len)
    }

    /// Returns the position of an instance.
    pub fn position(&self, id: InstanceId) -> Option<usize> {
        let Some(order) = self.executor.instance(id).and_then(|known| known.order) else {
            return Some(self.executed().len() + self.waiting.iter().position(|it| it.0 == id)?);
        };
        let position = usize::try_from(order.checked_sub(self.truncated())?).ok()?;
        (self.executed().get(position) == Some(&id)).then_some(position)
    }

    fn is_waiting(&self, id: InstanceId) -> bool {
        id.replica.index() < self.view.replicas.len()
            && !self.executor.truncated.contains(id)
            && self.executor.instance(id).is_none_or(|known| known.order.is_none())
    }

    /// Returns the replicas whose knowledge counts.
    fn sources(&self) -> &'a [ReplicaView] {
        let view = self.view;
        self.observer.map_or(&view.replicas, |at| std::slice::from_ref(view.replica(at)))
    }

    /// Returns the waiting instances near the selected one, and counts all.
    fn find_waiting(&mut self, selected: Option<InstanceId>) -> Vec<KnownInstance<'a>> {
        let slot = selected.map_or(0, |id| id.slot);
        let mut found: BTreeSet<InstanceId> = selected.into_iter().collect();
        for replica in self.sources() {
            found.extend(near(&replica.open, slot, self.view.replicas.len()));
            found.extend(replica.executed.iter().rev().take(EXECUTED_ELSEWHERE_MAX));
        }
        found.retain(|id| self.is_waiting(*id));
        let state = |id| KnownInstance::of(self.view, self.observer, id);
        let known = found.iter().take(WAITING_MAX).filter_map(|id| state(*id).known);
        let awaited = known.flat_map(|(_, known)| known.attributes.deps.iter());
        let unknown = |id: &InstanceId| self.is_waiting(*id) && state(*id).known.is_none();
        found.extend(awaited.filter(unknown).collect::<Vec<_>>());
        let mut found: Vec<InstanceId> = found.into_iter().collect();
        found.sort_by_key(|id| (Some(*id) != selected, id.slot.abs_diff(slot)));
        let mut weight = 0;
        let fits = |instance: &KnownInstance| {
            weight += instance.weight();
            weight <= COMMANDS_MAX
        };
        let kept = found.iter().take(WAITING_MAX).map(|id| state(*id)).take_while(fits).collect();
        let is_all = self.sources().iter().all(|replica| replica.open.len() <= WAITING_MAX);
        self.waiting_total = (found.len() as u64).max(if is_all { 0 } else { self.unexecuted() });
        kept
    }

    /// Returns the number of slots in use, without the executed ones.
    fn unexecuted(&self) -> u64 {
        let slots = self.view.ids().filter_map(|row| {
            let end = |replica: &ReplicaView| {
                let last = replica.instances.row(row).next_back();
                last.map_or(replica.truncated.prefix(row), |(slot, _)| slot + 1)
            };
            self.sources().iter().map(end).max()
        });
        slots.fold(0, u64::saturating_add).saturating_sub(self.executor.executed_total())
    }
}

/// Returns all of a few open instances, or of many those next to a slot in each row.
fn near(open: &BTreeSet<InstanceId>, slot: u64, rows: usize) -> Vec<InstanceId> {
    if open.len() <= WAITING_MAX {
        return open.iter().copied().collect();
    }
    let of_row = |row| {
        let at = |slot| InstanceId::new(row, slot);
        let before = open.range(at(0)..at(slot)).rev().take(WAITING_MAX / rows);
        before.chain(open.range(at(slot)..=at(u64::MAX)).take(WAITING_MAX / rows))
    };
    ReplicaId::all(rows).flat_map(of_row).copied().collect()
}

/// Sorts waiting instances as execution would: dependencies first, and a component by seq. Returns each
/// with the first member of its component, if that has several.
fn sorted(view: &View, waiting: &[KnownInstance]) -> Vec<(InstanceId, Option<InstanceId>)> {
    let graph = Successors::among(view, waiting);
    // The members of a component reach the same instances, and more than their dependencies do.
    let reach: Vec<u64> = (0..waiting.len()).map(|index| graph.reach(index)).collect();
    let rank = |index: usize| {
        let instance = waiting[index];
        (instance.known.map_or(0, |(_, known)| known.attributes.seq), instance.id)
    };
    let key = |index: usize| {
        let members = || (0..waiting.len()).filter(|other| reach[*other] == reach[index]);
        let first = members().map(rank).min().unwrap_or(rank(index)).1;
        let component = members().nth(1).map(|_| first);
        (reach[index].count_ones(), first.slot, first.replica, rank(index), component)
    };
    let mut keys: Vec<_> = (0..waiting.len()).map(key).collect();
    keys.sort_unstable();
    keys.into_iter().map(|(.., (_, id), component)| (id, component)).collect()
}

/// The maximum number of waiting instances in the order.
const WAITING_MAX: usize = 48;

/// How many of the last executed instances of each replica are searched for ones that wait here.
const EXECUTED_ELSEWHERE_MAX: usize = 8;

/// The maximum number of commands whose keys are compared with each other.
pub const COMMANDS_MAX: usize = 6 * 1_024;
