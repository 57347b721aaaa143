//! What a user chooses for a diagram.

use std::ops::Range;

use epaxos_observe::events::log::EntryId;
use epaxos_observe::network::query::Query;
use epaxos_protocol::terms::id::ReplicaId;

/// The part of a run that a diagram shows. By default these are its last steps.
#[derive(Clone, Debug, Default)]
pub struct DiagramPart {
    /// The steps that the user has chosen.
    pub steps: Option<Range<EntryId>>,
    /// Only the steps that match it appear.
    pub filter: Query,
    /// The replicas that have no line.
    pub hidden: Vec<ReplicaId>,
    /// The step to emphasize.
    pub selected: Option<EntryId>,
    /// The bookmarks of the run, each with the number of steps before it.
    pub bookmarks: Vec<(EntryId, String)>,
}
