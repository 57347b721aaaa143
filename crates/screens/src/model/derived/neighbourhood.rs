//! How much of the dependency graph around the selected instance the monitor shows.

use crate::cells::graph::window::{ZOOM, ZOOM_MAX};
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The part of the dependency graph around the selected instance.
#[derive(Clone, Debug, Default)]
pub struct Neighbourhood {
    observer: Option<ReplicaId>,
    /// The depth that the user has chosen.
    depth: Option<usize>,
}

impl Neighbourhood {
    /// Follows the selection.
    pub(crate) fn follow(
        &mut self,
        view: &View,
        selected: Option<InstanceId>,
        chosen: Option<ReplicaId>,
    ) {
        self.observer = selected.and_then(|selected| observer(view, selected, chosen));
    }

    /// Increases or decreases the depth by one level.
    pub(crate) fn change_depth(&mut self, increase: bool) {
        let depth = if increase { self.depth() + 1 } else { self.depth().saturating_sub(1) };
        self.depth = Some(depth.min(ZOOM_MAX));
    }

    /// Returns the depth. With a higher one, the picture has more instances and shorter labels.
    pub(crate) fn depth(&self) -> usize {
        self.depth.unwrap_or(ZOOM)
    }

    /// Returns the replica whose local state of the selected instance is shown.
    pub fn observer(&self) -> Option<ReplicaId> {
        self.observer
    }
}

/// Returns the observer, the replica whose local state of an instance is shown: `chosen`, or by
/// default the replica that knows most about the instance.
pub(crate) fn observer(
    view: &View,
    instance: InstanceId,
    chosen: Option<ReplicaId>,
) -> Option<ReplicaId> {
    chosen.or_else(|| view.best_informed(instance))
}
