//! The list of instances on the Graph screen: executed ones in order, then the others.

use crate::model::selection::Selection;
use crate::widgets::list::ListState;
use crate::widgets::pane::ListFilter;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The list of instances and the position in it. It shows the instances that one replica has
/// executed, in its execution order, and then by name the other instances that this replica knows.
#[derive(Clone, Debug, Default)]
pub(crate) struct ExecutionList {
    observer: ReplicaId,
    /// Its epoch. Each one has its own positions.
    epoch: u64,
    /// The filter. After a change of it, call [`ExecutionList::reset`].
    pub filter: ListFilter,
    /// The executed instances that match the filter. Empty without a filter.
    executed: Vec<InstanceId>,
    /// How many executed instances were compared with the filter.
    scanned: u64,
    /// The instances that are not executed and match the filter.
    open: Vec<InstanceId>,
    /// Instances that only other replicas know. Empty if the user chose a replica.
    unknown_here: Vec<InstanceId>,
    /// The version of the view at the last update.
    version: Option<u64>,
    /// The number of switches between clusters before the last update.
    switches: u64,
    /// The replica that the user chose. None for the knowledge of all replicas.
    requested_observer: Option<ReplicaId>,
    /// The selected instance, as an index of the list.
    pub place: ListState,
}

impl ExecutionList {
    /// Discards all results, after a change of the filter or of the displayed cluster.
    pub(crate) fn reset(&mut self) {
        self.executed.clear();
        self.scanned = 0;
        self.open.clear();
        self.version = None;
    }

    /// Returns the length of the list.
    pub(crate) fn len(&self, view: &View) -> usize {
        let listed = if self.filter.is_active() {
            self.executed.len() + self.open.len()
        } else {
            let replica = view.replica(self.observer);
            replica.executed.len() + replica.open.len()
        };
        listed + self.unknown_here.len()
    }

    /// Returns how many instances of the list are executed.
    pub(crate) fn executed(&self, view: &View) -> usize {
        if self.filter.is_active() {
            self.executed.len()
        } else {
            view.replica(self.observer).executed.len()
        }
    }

    /// Returns up to `count` instances from index `from` on.
    pub(crate) fn listed(&self, view: &View, from: usize, count: usize) -> Vec<InstanceId> {
        if self.filter.is_active() {
            let skipped = from.saturating_sub(self.executed.len());
            let executed = self.executed.iter().skip(from);
            let rest = self.open.iter().chain(&self.unknown_here).skip(skipped);
            return executed.chain(rest).take(count).copied().collect();
        }
        let replica = view.replica(self.observer);
        let skipped = from.saturating_sub(replica.executed.len());
        let executed = replica.executed.iter().skip(from);
        let rest = replica.open.iter().chain(&self.unknown_here).skip(skipped);
        executed.chain(rest).take(count).copied().collect()
    }

    /// Returns the index of an instance in the list.
    fn position(&self, view: &View, id: InstanceId) -> Option<usize> {
        let replica = view.replica(self.observer);
        if let Some(among) = self.unknown_here.iter().position(|own| *own == id) {
            return Some(self.len(view) - self.unknown_here.len() + among);
        }
        if self.filter.is_active() {
            let executed = self.executed.iter().position(|own| *own == id);
            let open = || Some(self.executed.len() + self.open.iter().position(|own| *own == id)?);
            return executed.or_else(open);
        }
        match replica.instances.get(id)?.order {
            Some(order) => usize::try_from(order.checked_sub(replica.executed_truncated)?).ok(),
            None => Some(replica.executed.len() + replica.open.range(..id).count()),
        }
    }

    /// Updates the list, and keeps the selected instance visible in a pane of this height.
    /// `switches` is the number of switches between clusters so far.
    pub(crate) fn sync(
        &mut self,
        view: &View,
        switches: u64,
        selection: &Selection,
        height: usize,
    ) {
        let observer = selection.order_observer();
        let epoch = view.replica(observer).membership.number();
        if (self.observer, self.epoch, self.switches) != (observer, epoch, switches) {
            self.epoch = epoch;
            self.observer = observer;
            self.switches = switches;
            self.reset();
        }
        if self.version != Some(view.version) || self.requested_observer != selection.observer {
            self.requested_observer = selection.observer;
            self.find_unknown_here(view);
            if self.filter.is_active() {
                self.narrow(view);
            }
        }
        self.version = Some(view.version);
        if let Some(index) = selection.instance.and_then(|id| self.position(view, id)) {
            self.place.selected = index;
        }
        self.place.keep_in_view(self.len(view), height);
    }

    /// If the list shows the knowledge of all replicas, adds the instances that its own replica
    /// does not know.
    fn find_unknown_here(&mut self, view: &View) {
        self.unknown_here.clear();
        if self.requested_observer.is_some() && !view.config.external {
            return;
        }
        let own = &view.replica(self.observer).instances;

        for replica in view.replicas.iter().filter(|it| it.is_in(self.epoch)) {
            let open = replica.open.iter().rev().take(UNKNOWN_MAX);
            let unknown = open.filter(|id| own.get(**id).is_none());
            self.unknown_here.extend(unknown.copied());
        }
        self.unknown_here.sort_unstable();
        self.unknown_here.dedup();
        if self.filter.is_active() {
            let query = self.filter.query();
            self.unknown_here.retain(|id| {
                query.matches(&EventFields::of_instance(*id, view), || id.to_string())
            });
        }
    }

    fn narrow(&mut self, view: &View) {
        let replica = view.replica(self.observer);
        // A replica that restarted with an empty store executes everything again.
        if replica.executed_total() < self.scanned {
            self.executed.clear();
            self.scanned = 0;
        }
        let meets = |id: &&InstanceId| {
            let payload = || {
                let known = replica.instances.get(**id);
                format!("{id} {}", known.map(|own| own.payload.to_string()).unwrap_or_default())
            };
            self.filter.query().matches(&EventFields::of_instance(**id, view), payload)
        };
        self.executed.retain(|id| !replica.truncated.contains(*id));
        let scanned = self.scanned.saturating_sub(replica.executed_truncated);
        let new = replica.executed.iter().skip(usize::try_from(scanned).unwrap_or(usize::MAX));
        self.executed.extend(new.filter(meets));
        self.scanned = replica.executed_total();
        self.open = replica.open.iter().take(OPEN_MAX).filter(meets).copied().collect();
    }
}

/// How many open instances are compared with the filter after each change.
const OPEN_MAX: usize = 10_000;

/// How many of the latest open instances of each other replica are searched for unknown ones.
const UNKNOWN_MAX: usize = 200;
