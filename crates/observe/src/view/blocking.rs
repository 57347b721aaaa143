//! Which decisions the execution of a committed instance needs at one replica.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, VecDeque};

use crate::causality::EntryId;
use crate::view::replica_view::{InstanceView, ReplicaView};
use epaxos_protocol::terms::command::Key;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX};
use epaxos_protocol::terms::instance::Phase;

/// How a replica has found out that one instance needs the decision of another.
pub(super) struct Discoveries {
    /// The instances between them, each with the step of its commit, which is after that of the first.
    pub way: Vec<(InstanceId, EntryId)>,
    /// The instance whose `deps` cover the other one.
    pub namer: InstanceId,
}

impl ReplicaView {
    /// Returns an uncommitted instance that a committed one waits for.
    pub fn waits_for(&self, id: InstanceId) -> Option<InstanceId> {
        self.instance(id).filter(|known| known.phase == Phase::Committed)?;
        self.reported_blocker(id).or_else(|| self.search_blocker(id))
    }

    /// Follows the reports of the replica. The reported instance may have been committed since, and wait itself.
    fn reported_blocker(&self, id: InstanceId) -> Option<InstanceId> {
        let mut waiting = self.instance(id)?;
        for _ in 0..=self.open.len() {
            let on = waiting.blocked_on.filter(|on| !self.truncated.contains(*on))?;
            match self.instance(on) {
                Some(next) if next.phase.is_committed() => waiting = next,
                _ => return Some(on),
            }
        }
        None
    }

    /// Searches along the dependencies. Under contention, a replica does not report each wait.
    fn search_blocker(&self, id: InstanceId) -> Option<InstanceId> {
        let committed = self.committed.as_ref()?;
        let mut seen = BTreeSet::from([id]);
        let mut front = vec![id];
        while let Some(known) = front.pop().and_then(|id| self.instance(id)) {
            let deps = &known.attributes.deps;
            if let Some(gap) = deps.first_beyond(committed) {
                return Some(gap);
            }
            let interferes = |other: &&InstanceId| {
                self.instance(**other).is_some_and(|it| it.payload.interferes_with(&known.payload))
            };
            for last in deps.iter() {
                let row = self.open.range(InstanceId::new(last.replica, 0)..=last).rev();
                // The last one that interferes mostly depends on the earlier ones, and leads furthest.
                let next = row.filter(interferes).take(ROW_SEARCHED);
                front.extend(next.filter(|next| seen.insert(**next)));
            }
        }
        None
    }

    /// Returns the instances whose decisions have, one after the other, shown that `own` needs the decision of `last`.
    /// `None` if the view no longer shows a way.
    pub(super) fn discoveries(&self, own: InstanceId, last: InstanceId) -> Option<Discoveries> {
        let start = self.instance(own)?.committed_in?;
        let mut candidates = self.waiting_with(own, start)?;
        candidates.remove(&own);
        candidates.remove(&last);
        let mut unreached = Unreached::new(candidates);
        // For each discovery, the one before it.
        let mut earlier: BTreeMap<InstanceId, Option<InstanceId>> = BTreeMap::new();
        // Each instance with the step from which the replica knew all the way to it, and the discovery of that step.
        let mut queue = BinaryHeap::from([Reverse((start, own, None))]);
        while let Some(Reverse((known_from, id, discovery))) = queue.pop() {
            let known = self.instance(id)?;
            if known.attributes.deps.contains(last) {
                let way = std::iter::successors(discovery, |id| earlier[id]);
                let mut way: Vec<_> = way
                    .map(|id| Some((id, self.instance(id)?.committed_in?)))
                    .collect::<Option<_>>()?;
                way.reverse();
                return Some(Discoveries { way, namer: id });
            }
            for (next, state) in unreached.take_dependencies_of(known) {
                let commit = state.committed_in?;
                if commit > known_from {
                    earlier.insert(next, discovery);
                    queue.push(Reverse((commit, next, Some(next))));
                } else {
                    queue.push(Reverse((known_from, next, discovery)));
                }
            }
        }
        None
    }

    /// Returns the committed instances that were not executed at the step `start`, and that `own` may need.
    fn waiting_with(
        &self,
        own: InstanceId,
        start: EntryId,
    ) -> Option<BTreeMap<InstanceId, &InstanceView>> {
        let with_state = |id: &InstanceId| Some((*id, self.instance(*id)?));
        let known = self.instance(own)?;
        let Some((order, component)) = known.order.zip(known.component.as_ref()) else {
            let open = self.open.iter().filter_map(with_state);
            let committed = open.filter(|(_, state)| state.phase.is_committed());
            return Some(committed.take(INSTANCES_MAX).collect());
        };
        let position = usize::try_from(order.checked_sub(self.executed_truncated)?).ok()?;
        let up_to_own = self.executed.iter().take(position + component.len()).rev();
        let since_start = up_to_own.filter_map(with_state).take_while(|(_, it)| it.since > start);
        Some(since_start.take(INSTANCES_MAX).collect())
    }
}

/// The instances that a search has not reached. It finds those on which another one depends without looking at the rest.
struct Unreached<'a> {
    states: BTreeMap<InstanceId, &'a InstanceView>,
    /// By key, and by whether they write it. Each row is in the order of the slots, and may still have an instance
    /// that was reached through another key.
    rows: BTreeMap<(&'a Key, bool), [VecDeque<InstanceId>; REPLICAS_MAX]>,
}

impl<'a> Unreached<'a> {
    fn new(states: BTreeMap<InstanceId, &'a InstanceView>) -> Self {
        let mut rows: BTreeMap<_, [VecDeque<_>; REPLICAS_MAX]> = BTreeMap::new();
        for (id, state) in &states {
            for access in state.payload.ordering_accesses() {
                rows.entry(access).or_default()[id.replica.index()].push_back(*id);
            }
        }
        Self { states, rows }
    }

    /// Removes and returns the instances that interfere with this one, and lie in its prefixes.
    fn take_dependencies_of(
        &mut self,
        known: &'a InstanceView,
    ) -> Vec<(InstanceId, &'a InstanceView)> {
        let mut taken = Vec::new();
        for (key, is_write) in known.payload.ordering_accesses() {
            // Two reads do not interfere.
            for (_, rows) in self.rows.range_mut((key, !is_write)..=(key, true)) {
                for last in known.attributes.deps.iter() {
                    let row = &mut rows[last.replica.index()];
                    let needed = row.drain(..row.partition_point(|id| *id <= last));
                    taken.extend(needed.filter_map(|id| self.states.remove_entry(&id)));
                }
            }
        }
        taken
    }
}

/// How many interfering instances of a row the search for a blocker follows from one instance.
const ROW_SEARCHED: usize = 50;

/// The limit of a search for discoveries. A screen makes one for each row of a list.
const INSTANCES_MAX: usize = 2_000;
