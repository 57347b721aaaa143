//! How much of the dependency graph around the selected instance the monitor shows.

use crate::graph::paint::as_text;
use crate::graph::picture::{GraphPicture, PictureAnchor, PictureRequest};
use crate::graph::window::{ZOOM, ZOOM_MAX};
use epaxos_core::observe::view::View;
use epaxos_protocol::id::{InstanceId, ReplicaId};

/// The part of the dependency graph around the selected instance.
#[derive(Clone, Debug, Default)]
pub struct Neighbourhood {
    observer: Option<ReplicaId>,
    /// The depth that the user has chosen.
    depth: Option<usize>,
    /// The picture of the last call of `update`.
    picture: GraphPicture,
    /// The lines of the picture of the last call of `update`.
    #[deprecated(note = "the pane `GraphPane` draws the graph")]
    pub lines: Vec<String>,
}

impl Neighbourhood {
    /// Follows the selection.
    pub(super) fn follow(
        &mut self,
        view: &View,
        selected: Option<InstanceId>,
        chosen: Option<ReplicaId>,
    ) {
        self.observer = selected.and_then(|selected| observer(view, selected, chosen));
    }

    /// Increases or decreases the depth by one level.
    pub fn change_depth(&mut self, increase: bool) {
        let depth = if increase { self.depth() + 1 } else { self.depth().saturating_sub(1) };
        self.depth = Some(depth.min(ZOOM_MAX));
    }

    /// Returns the depth. With a higher one, the picture has more instances and shorter labels.
    pub fn depth(&self) -> usize {
        self.depth.unwrap_or(ZOOM)
    }

    /// Returns the replica whose local state of the selected instance is shown.
    pub fn observer(&self) -> Option<ReplicaId> {
        self.observer
    }

    /// Returns the picture around an instance, as a replica has it. None if the instance has no edge.
    pub(crate) fn picture(
        &self,
        view: &View,
        id: InstanceId,
        at: ReplicaId,
        size: (u16, u16),
    ) -> Option<GraphPicture> {
        let request = PictureRequest {
            size,
            observer: Some(at),
            executor: at,
            selected: Some(id),
            zoom: self.depth(),
            ..PictureRequest::default()
        };
        Some(GraphPicture::new(view, request, PictureAnchor::default()))
            .filter(|picture| !picture.is_alone)
    }

    /// Draws the graph around the selected instance into `lines`.
    #[deprecated(note = "the pane `GraphPane` draws the graph")]
    #[expect(deprecated, reason = "it fills the deprecated field")]
    pub fn update(
        &mut self,
        view: &View,
        selected: Option<InstanceId>,
        observer: Option<ReplicaId>,
    ) {
        self.follow(view, selected, observer);
        let around = selected.zip(self.observer);
        let picture = around.and_then(|(id, at)| self.picture(view, id, at, SIZE));
        self.picture = picture.unwrap_or_default();
        self.lines = as_text(&self.picture, SIZE, false);
    }

    /// Returns the edges in the picture of `update`, with one line for each instance.
    #[deprecated(note = "`observe::edges` has the dependencies of an instance")]
    pub fn text_lines(&self) -> Vec<String> {
        let GraphPicture { nodes, edges, .. } = &self.picture;
        let line = |own: usize| {
            let forward = edges.iter().filter(|edge| edge.from == own).map(|edge| edge.to);
            let names: Vec<String> = forward.map(|other| nodes[other].id.to_string()).collect();
            let names = if names.is_empty() { "no instance shown" } else { &names.join(" ") };
            format!("[{}] depends on {names}", nodes[own].label)
        };
        (0..nodes.len()).map(line).collect()
    }

    /// Whether the picture of `update` omits instances.
    #[deprecated(note = "the pane `GraphPane` draws the graph")]
    pub fn is_truncated(&self) -> bool {
        let omitted = self.picture.omitted;
        omitted.earlier + omitted.later + omitted.waiting > 0
    }
}

/// Returns the observer, the replica whose local state of an instance is shown: `chosen`, or by
/// default the replica that knows most about the instance.
pub fn observer(view: &View, instance: InstanceId, chosen: Option<ReplicaId>) -> Option<ReplicaId> {
    chosen.or_else(|| view.best_informed(instance))
}

/// The columns and rows of the picture in `lines`.
const SIZE: (u16, u16) = (100, 20);
