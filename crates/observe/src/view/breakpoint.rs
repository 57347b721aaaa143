//! The breakpoint check of a single replica, which can stop before its next step.
//!
//! The view of the whole cluster decides which step matched a breakpoint
//! ([`View::breakpoint_hit`](crate::view::View)). A replica knows less than the view. If
//! it cannot predict the view's result, it leaves the check to the view, so it never stops where
//! the view would not.

use std::fmt;
use std::sync::Arc;

use crate::events::cluster_event::Step;
use crate::events::log::{EntryId, Log};
use crate::events::trace::TraceLine;
use crate::network::fields::EventFields;
use crate::network::query::Query;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::store::kv::Store;

/// A step that matched a breakpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BreakpointHit {
    /// The entry of the step.
    pub entry: EntryId,
    /// The breakpoint.
    pub at: Query,
}

impl BreakpointHit {
    /// Whether a breakpoint ends with this match.
    pub fn spends(&self, breakpoint: &Query) -> bool {
        *breakpoint == self.at && breakpoint.is_once()
    }
}

impl fmt::Display for BreakpointHit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "break {} at #{}", self.at, self.entry)
    }
}

/// Returns the breakpoints that replicas can check, for a log with `len` entries.
pub fn for_replicas(breakpoints: &[Query], len: EntryId) -> Vec<Query> {
    // Only the view has the user's clock.
    let untimed = breakpoints.iter().filter(|at| !at.has_answer_term());
    untimed.filter_map(|at| at.without_entries(len)).collect()
}

/// Whether a step matches one of these breakpoints, as far as its replica can decide.
pub fn is_met(breakpoints: &[Query], step: &Arc<Step>, host: &Restartable<Store>) -> bool {
    let instances = &host.durable().instances;
    let payload = |id| instances.get(id).and_then(|known| known.payload.as_ref());
    let (fields, is_complete) = EventFields::of_step(step, payload);
    let text = || TraceLine::texts(&Log::new(1).append(step.clone()));
    let mut decidable = breakpoints.iter().filter(|at| is_complete || !at.has_key_term());
    decidable.any(|at| at.matches(&fields, text))
}
