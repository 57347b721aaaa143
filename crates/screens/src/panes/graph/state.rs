//! The views of the dependency graph: a picture, a matrix, the waiting instances, or the component
//! search step by step.

use crate::widgets::list::ListState;
use epaxos_observe::view::View;
use epaxos_observe::view::component_search::{ComponentSearch, SearchMove};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// A view of the graph.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum GraphView {
    /// A picture of the instances around the selected one.
    #[default]
    Picture,
    /// The dependencies within the component of the selected instance, as a matrix.
    Matrix,
    /// The instances that wait for others, at each replica.
    Waiting,
    /// The component search from the selected instance, one move at a time.
    Walk,
}

/// The displayed view and the position in it.
#[derive(Clone, Debug, Default)]
pub(crate) struct GraphState {
    /// The displayed view.
    pub shown: GraphView,
    /// The scroll position.
    pub place: ListState,
    walk: ComponentSearch,
    /// The input of `walk`: the version of the view, the first instance, and the replica.
    walk_source: Option<(u64, InstanceId, ReplicaId)>,
    step: usize,
}

impl GraphState {
    /// Shows a view, or the picture if this view is already displayed.
    pub(crate) fn show(&mut self, shown: GraphView) {
        self.shown = if self.shown == shown { GraphView::Picture } else { shown };
        self.place = ListState::default();
        self.step = 0;
    }

    /// Repeats the component search if its input has changed. Keeps the position if the instance
    /// and the replica are the same.
    pub(crate) fn sync(&mut self, view: &View, observer: ReplicaId, selected: Option<InstanceId>) {
        let (GraphView::Walk, Some(selected)) = (self.shown, selected) else { return };
        let source = (view.version, selected, observer);
        if self.walk_source != Some(source) {
            let start = self.walk_source.map(|(_, id, replica)| (id, replica));
            if start != Some((selected, observer)) {
                self.step = 0;
            }
            self.walk_source = Some(source);
            self.walk = ComponentSearch::from(view, observer, selected);
        }
        self.step = self.step.min(self.walk.moves.len().saturating_sub(1));
    }

    /// Goes to the next or the previous move of the component search.
    pub(crate) fn move_in_walk(&mut self, forward: bool) {
        let last = self.walk.moves.len().saturating_sub(1);
        self.step = if forward { (self.step + 1).min(last) } else { self.step.saturating_sub(1) };
    }

    /// Returns the component search with the index of the displayed move.
    pub(crate) fn walk(&self) -> (&ComponentSearch, usize) {
        (&self.walk, self.step)
    }

    /// Returns the displayed move.
    pub(crate) fn at(&self) -> Option<&SearchMove> {
        self.walk.moves.get(self.step)
    }
}
