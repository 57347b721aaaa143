//! Which decisions the execution of a committed instance needs at one replica.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use crate::causality::EntryId;
use crate::view::replica_view::{InstanceView, ReplicaView};
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;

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
    /// Each comes with the step of its commit, which is after that of `own`. `None` if the view no longer shows a way.
    pub(crate) fn discoveries(
        &self,
        own: InstanceId,
        last: InstanceId,
    ) -> Option<Vec<(InstanceId, EntryId)>> {
        let start = self.instance(own)?.committed_in?;
        let mut unreached = self.waiting_with(own, start)?;
        unreached.remove(&own);
        unreached.remove(&last);
        // For each discovery, the one before it.
        let mut earlier: BTreeMap<InstanceId, Option<InstanceId>> = BTreeMap::new();
        // Each instance with the step from which the replica knew all the way to it, and the discovery of that step.
        let mut queue = BinaryHeap::from([Reverse((start, own, None))]);
        let mut edges_left = EDGES_MAX;
        while let Some(Reverse((known_from, id, discovery))) = queue.pop() {
            let known = self.instance(id)?;
            let deps = &known.attributes.deps;
            if deps.contains(last) {
                let way = std::iter::successors(discovery, |id| earlier[id]);
                let mut way: Vec<_> = way
                    .map(|id| Some((id, self.instance(id)?.committed_in?)))
                    .collect::<Option<_>>()?;
                way.reverse();
                return Some(way);
            }
            edges_left = edges_left.checked_sub(unreached.len())?;
            let is_needed = |other: &InstanceId, state: &mut &InstanceView| {
                deps.contains(*other) && state.payload.interferes_with(&known.payload)
            };
            for (next, state) in unreached.extract_if(.., is_needed) {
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

/// How many interfering instances of a row the search for a blocker follows from one instance.
const ROW_SEARCHED: usize = 50;

/// The limits of a search for discoveries. A screen makes one for each row of a list.
const INSTANCES_MAX: usize = 2_000;
const EDGES_MAX: usize = 200_000;
