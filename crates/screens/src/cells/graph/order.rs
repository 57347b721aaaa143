//! The order of the instances from left to right: the last ones of the previous epoch, the executed ones
//! as one replica has executed them, then the waiting ones as their present attributes would order them.

use std::collections::BTreeSet;
use std::ops::Range;

use crate::cells::graph::relation::{KnownInstance, Successors};
use epaxos_observe::view::{InstanceView, ReplicaView, View};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// The number of members of a component.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ComponentSize {
    pub count: usize,
    /// False if waiting instances that the order lacks may be members too.
    pub is_exact: bool,
}

impl ComponentSize {
    /// Returns the size as text: `40`, or `48+` if it is not exact.
    pub(crate) fn text(self) -> String {
        format!("{}{}", self.count, if self.is_exact { "" } else { "+" })
    }

    /// Whether so many members are certainly all.
    pub(crate) fn is_reached_by(self, shown: usize) -> bool {
        self.is_exact && shown >= self.count
    }
}

/// The instances of a cluster in order. Of many waiting ones, it has those near the selected one.
pub(crate) struct InstanceOrder<'a> {
    pub view: &'a View,
    /// The replica whose knowledge counts. None for the knowledge of all replicas.
    observer: Option<ReplicaId>,
    /// The replica whose execution order counts.
    executor: &'a ReplicaView,
    executor_id: ReplicaId,
    /// The last instances that it has executed in the previous epoch.
    previous: Vec<&'a (InstanceId, InstanceView)>,
    /// The selected instance, if the replica has executed it before all whose order the monitor has seen.
    unordered: Option<InstanceId>,
    /// The waiting instances, each with the first member of its component if that has several.
    waiting: Vec<(InstanceId, Option<InstanceId>)>,
    /// The number of waiting instances, including those that `waiting` lacks.
    pub waiting_total: u64,
}

impl<'a> InstanceOrder<'a> {
    /// Returns the order of the replica `executor`.
    pub(crate) fn new(
        view: &'a View,
        observer: Option<ReplicaId>,
        executor: ReplicaId,
        selected: Option<InstanceId>,
    ) -> Self {
        let (executor_id, executor) = (executor, view.replica(executor));
        // A name beyond the cut can return in this epoch.
        let cut = executor.membership.epoch.as_ref().map(|it| it.cut()).unwrap_or_default();
        let is_unordered = |id: &InstanceId| {
            executor
                .instance(*id)
                .is_some_and(|it| it.phase == Phase::Executed && it.order.is_none())
        };
        let mut order = Self {
            view,
            // A replica of another implementation does not reveal all that it knows.
            observer: observer.filter(|_| !view.config.external),
            executor,
            executor_id,
            previous: executor.before_cut.iter().filter(|(id, _)| cut.contains(*id)).collect(),
            unordered: selected.filter(is_unordered),
            waiting: Vec::new(),
            waiting_total: 0,
        };
        let waiting = order.find_waiting(selected.filter(|id| order.is_waiting(*id)));
        order.waiting = sorted(view, &waiting);
        order
    }

    /// Returns the epoch of the order.
    pub(crate) fn epoch(&self) -> u64 {
        self.executor.membership.number()
    }

    /// Returns the positions of the executed instances of this epoch.
    pub(crate) fn executed(&self) -> Range<usize> {
        self.previous.len()..self.first_ordered() + self.executor.executed.len()
    }

    fn first_ordered(&self) -> usize {
        self.previous.len() + usize::from(self.unordered.is_some())
    }

    /// Returns the number of executed instances of this epoch before the first one.
    pub(crate) fn truncated(&self) -> u64 {
        let base = self.executor.membership.base().slots_beyond(&Dependencies::NONE);
        self.executor.executed_truncated.saturating_sub(base + u64::from(self.unordered.is_some()))
    }

    /// Returns the number of instances.
    pub(crate) fn count(&self) -> usize {
        self.executed().end + self.waiting.len()
    }

    /// Whether the order has all waiting instances.
    pub(crate) fn has_all(&self) -> bool {
        self.waiting.len() as u64 >= self.waiting_total
    }

    /// Returns the instance at a position below [`Self::count`].
    pub(crate) fn id(&self, position: usize) -> InstanceId {
        let executed = self.executed();
        match self.unordered {
            _ if position < executed.start => self.previous[position].0,
            _ if position >= executed.end => self.waiting[position - executed.end].0,
            Some(id) if position == executed.start => id,
            _ => self.executor.executed[position - self.first_ordered()],
        }
    }

    /// Returns the state of the instance at a position.
    pub(crate) fn instance(&self, position: usize) -> KnownInstance<'a> {
        match self.previous.get(position) {
            Some((id, known)) => {
                KnownInstance { id: *id, known: Some((self.executor_id, known)), is_previous: true }
            }
            None => self.state(self.id(position)),
        }
    }

    /// Returns an instance of this epoch as the observer has it, or else the replica that knows most about it.
    pub(crate) fn state(&self, id: InstanceId) -> KnownInstance<'a> {
        let view = self.view;
        let at = self.observer.or_else(|| view.best_informed(id));
        let at = at.filter(|at| view.replica(*at).membership.number() == self.epoch());
        let known = at.and_then(|at| Some((at, view.replica(at).instance(id)?)));
        KnownInstance { id, known, is_previous: false }
    }

    /// Returns the members of the component of an executed instance.
    fn executed_with(&self, position: usize) -> Option<&'a [InstanceId]> {
        let previous = self.previous.get(position).map(|(_, known)| known);
        previous.or_else(|| self.executor.instance(self.id(position)))?.component.as_deref()
    }

    /// Returns the first member of the component at a position, if the component has several.
    pub(crate) fn component(&self, position: usize) -> Option<InstanceId> {
        match position.checked_sub(self.executed().end) {
            Some(index) => self.waiting[index].1,
            None => self.executed_with(position).filter(|it| it.len() > 1).map(|it| it[0]),
        }
    }

    /// Returns the size of the component at a position.
    pub(crate) fn members(&self, position: usize) -> ComponentSize {
        if position < self.executed().end {
            let count = self.executed_with(position).map_or(1, <[_]>::len);
            return ComponentSize { count, is_exact: true };
        }
        let own = self.component(position);
        let count = self.waiting.iter().filter(|it| own.is_some() && it.1 == own).count().max(1);
        ComponentSize { count, is_exact: self.has_all() }
    }

    /// Returns the positions of at most `most` other members of a component, the nearest first.
    pub(crate) fn members_near(&self, position: usize, most: usize) -> Vec<usize> {
        let Some(own) = self.component(position) else { return Vec::new() };
        let around = (1..=most).flat_map(|apart| [position.wrapping_sub(apart), position + apart]);
        around
            .filter(|at| *at < self.count() && self.component(*at) == Some(own))
            .take(most)
            .collect()
    }

    /// Returns the position of an instance.
    pub(crate) fn position(&self, id: InstanceId) -> Option<usize> {
        let Some(order) = self.executor.instance(id).and_then(|known| known.order) else {
            let waiting = self.waiting.iter().position(|it| it.0 == id);
            let unordered = (self.unordered == Some(id)).then_some(self.previous.len());
            let previous = || self.previous.iter().position(|it| it.0 == id);
            return waiting.map(|at| self.executed().end + at).or(unordered).or_else(previous);
        };
        let index = usize::try_from(order.checked_sub(self.executor.executed_truncated)?).ok()?;
        (self.executor.executed.get(index) == Some(&id)).then_some(self.first_ordered() + index)
    }

    fn is_waiting(&self, id: InstanceId) -> bool {
        let epoch = self.executor.membership.epoch.as_ref();
        id.replica.index() < epoch.map_or(self.view.replicas.len(), |it| it.members.len())
            && !self.executor.has_executed(id)
    }

    /// Returns the replicas whose knowledge counts. Those in another epoch have other instances.
    fn sources(&self) -> impl Iterator<Item = &'a ReplicaView> + use<'a> {
        let (view, epoch) = (self.view, self.epoch());
        let all =
            self.observer.map_or(&view.replicas[..], |at| std::slice::from_ref(view.replica(at)));
        all.iter().filter(move |it| it.membership.number() == epoch)
    }

    /// Returns the waiting instances near the selected one, and counts all.
    fn find_waiting(&mut self, selected: Option<InstanceId>) -> Vec<KnownInstance<'a>> {
        let centre = |row| selected.map_or(0, |id| slot_beside(self.view, id, row));
        let centres: Vec<u64> = self.view.ids().map(centre).collect();
        let mut found: BTreeSet<InstanceId> = selected.into_iter().collect();
        for replica in self.sources() {
            found.extend(near(&replica.open, &centres));
            found.extend(replica.executed.iter().rev().take(EXECUTED_ELSEWHERE_MAX));
        }
        found.retain(|id| self.is_waiting(*id));
        let state = |id| self.state(id);
        let known = found.iter().take(WAITING_MAX).filter_map(|id| state(*id).known);
        let awaited = known.flat_map(|(_, known)| known.attributes.deps.iter());
        let unknown = |id: &InstanceId| self.is_waiting(*id) && state(*id).known.is_none();
        found.extend(awaited.filter(unknown).collect::<Vec<_>>());
        let mut found: Vec<InstanceId> = found.into_iter().collect();
        found.sort_by_key(|id| {
            (Some(*id) != selected, id.slot.abs_diff(centres[id.replica.index()]))
        });
        let mut weight = 0;
        let fits = |instance: &KnownInstance| {
            weight += instance.weight();
            weight <= COMMANDS_MAX
        };
        let kept = found.iter().take(WAITING_MAX).map(|id| state(*id)).take_while(fits).collect();
        let is_all = self.sources().all(|replica| replica.open.len() <= WAITING_MAX);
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
            self.sources().map(end).max()
        });
        slots.fold(0, u64::saturating_add).saturating_sub(self.executor.executed_total())
    }
}

/// Returns the step that has proposed an instance of another implementation. No execution shows how old it is.
fn proposed_at(view: &View, id: InstanceId) -> Option<u64> {
    if !view.config.external {
        return None;
    }
    view.replica(id.replica).history.get(id)?.first().copied()
}

/// Returns the slot of a row that is about as old as an instance.
fn slot_beside(view: &View, id: InstanceId, row: ReplicaId) -> u64 {
    let Some(step) = proposed_at(view, id) else { return id.slot };
    let mut slots = view.replica(row).instances.row(row).map(|(slot, _)| slot);
    slots.rfind(|slot| proposed_at(view, InstanceId::new(row, *slot)) <= Some(step)).unwrap_or(0)
}

/// Returns all of a few open instances, or of many those next to a slot in each row.
fn near(open: &BTreeSet<InstanceId>, centres: &[u64]) -> Vec<InstanceId> {
    if open.len() <= WAITING_MAX {
        return open.iter().copied().collect();
    }
    let rows = centres.len();
    let of_row = |row: ReplicaId| {
        let slot = centres[row.index()];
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
    let reach: Vec<_> = (0..waiting.len()).map(|index| graph.reach(index)).collect();
    let rank = |index: usize| {
        let instance = waiting[index];
        (instance.known.map_or(0, |(_, known)| known.attributes.seq), instance.id)
    };
    let steps: Vec<(usize, u64)> = waiting
        .iter()
        .enumerate()
        .filter_map(|(index, own)| Some((index, proposed_at(view, own.id)?)))
        .collect();
    let key = |index: usize| {
        let reached = steps.iter().filter(|(other, _)| reach[index] >> other & 1 == 1);
        let latest = reached.map(|(_, step)| *step).max();
        let members = || (0..waiting.len()).filter(|other| reach[*other] == reach[index]);
        let first = members().map(rank).min().unwrap_or(rank(index)).1;
        let component = members().nth(1).map(|_| first);
        (latest, reach[index].count_ones(), first.slot, first.replica, rank(index), component)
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
pub(crate) const COMMANDS_MAX: usize = 6 * 1_024;

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use epaxos_core::lesson::Lesson;
    use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect};
    use epaxos_protocol::event::Event;

    #[test]
    fn without_executions_the_neighbours_are_those_of_the_same_age() {
        let earlier = "> get y @R0\n".repeat(2 * WAITING_MAX);
        let text = format!(
            "# A run\n\n## A step\n\nText.\n\n{earlier}> put x 1 @R0\n> put x 2 @R1\n> get z @R2\n"
        );
        let lesson = Lesson::parse(&text).unwrap();
        let mut view = View::new(ClusterConfig { external: true, ..lesson.config.clone() });
        for mut event in lesson.play().unwrap().remove(0).events {
            if let ClusterEvent::Step(step) = &mut event {
                Arc::make_mut(step).effects.retain(|effect| match effect {
                    Effect::Event(event) => matches!(**event, Event::Status(_)),
                    _ => true,
                });
            }
            view.apply(event);
        }
        let order = InstanceOrder::new(&view, None, ReplicaId(0), "R1.0".parse().ok());
        let last = [3, 2, 1].map(|back| order.id(order.count() - back).to_string());
        assert_eq!(last, ["R0.96", "R1.0", "R2.0"]);
    }
}
