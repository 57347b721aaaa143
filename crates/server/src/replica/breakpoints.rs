//! Stops a running cluster at a breakpoint.
//!
//! Each replica tests the breakpoints after each of its steps. When a step meets one, the replica
//! raises the [`StopSignal`] that all replicas share, before it reports the step. Every event loop
//! checks the signal before it delivers a message or fires a timer. While the signal is raised, the
//! loop holds everything, as in a paused cluster. Each *other* replica therefore finishes at most
//! the step that it is executing. A stopped replica still accepts proposals, like any paused
//! replica. When the cluster receives the report of the step, it pauses all gates.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use epaxos_observe::events::cluster_event::Step;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::breakpoint::is_met;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::store::kv::Store;

/// The shared signal that stops all replicas of a cluster at a breakpoint. Replicas read it before
/// every delivery, but only while breakpoints exist.
#[derive(Debug, Default)]
pub(crate) struct StopSignal(AtomicU8);

/// The first step that meets a breakpoint raises the signal.
const ARMED: u8 = 0;
/// A step met a breakpoint, and all replicas stop.
const RAISED: u8 = 1;
/// The cluster runs. Breakpoints have no effect until a command arms the signal again.
const CLEARED: u8 = 2;

impl StopSignal {
    /// Arms the signal for the next command. In a `paused` cluster, every step so far has been
    /// reported, so a raised signal is obsolete and this call resets it. In a running cluster, the
    /// report of the step that raised the signal may still be on its way, so a raised signal stays
    /// raised.
    pub(crate) fn arm(&self, paused: bool) {
        if paused {
            self.0.store(ARMED, Ordering::SeqCst);
        } else {
            self.transition(CLEARED, ARMED);
        }
    }

    /// Lets the replicas continue if the signal has stopped them.
    pub(crate) fn clear(&self) {
        self.transition(RAISED, CLEARED);
    }

    /// Returns whether all replicas must stop.
    pub(crate) fn is_raised(&self) -> bool {
        self.0.load(Ordering::SeqCst) == RAISED
    }

    fn transition(&self, from: u8, to: u8) {
        // In any other state, the signal does not change.
        self.0.compare_exchange(from, to, Ordering::SeqCst, Ordering::SeqCst).ok();
    }
}

/// The breakpoints of one replica, and the stop signal that it shares with the others.
#[derive(Debug)]
pub(super) struct Breakpoints {
    queries: Vec<Query>,
    signal: Arc<StopSignal>,
}

impl Breakpoints {
    /// Creates an empty set of breakpoints.
    pub(crate) fn new(signal: Arc<StopSignal>) -> Self {
        Self { queries: Vec::new(), signal }
    }

    /// Replaces the breakpoints.
    pub(crate) fn set(&mut self, queries: &[Query]) {
        self.queries = queries.to_vec();
    }

    /// Arms the breakpoints for the next command.
    pub(crate) fn arm(&self, paused: bool) {
        self.signal.arm(paused);
    }

    /// Lets the replicas continue if a breakpoint has stopped them.
    pub(crate) fn clear(&self) {
        self.signal.clear();
    }

    /// Returns whether the replica must stop. Without breakpoints, this does not read the shared
    /// signal.
    pub(crate) fn is_stopped(&self) -> bool {
        !self.queries.is_empty() && self.signal.is_raised()
    }

    /// Raises the stop signal if a step of the replica meets a breakpoint.
    pub(crate) fn test(&self, step: &Arc<Step>, host: &Restartable<Store>) {
        if !self.queries.is_empty() && is_met(&self.queries, step, host) {
            self.signal.transition(ARMED, RAISED);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In a running cluster, the report of the step that raised the signal may not have arrived
    /// yet.
    #[test]
    fn only_a_command_to_a_paused_cluster_resets_a_raised_signal() {
        let signal = StopSignal::default();
        signal.transition(ARMED, RAISED);
        signal.arm(false);
        assert!(signal.is_raised(), "a command to a running cluster does not reset the signal");
        signal.clear();
        signal.transition(ARMED, RAISED);
        assert!(!signal.is_raised(), "no command has armed the signal again");
        signal.arm(false);
        signal.transition(ARMED, RAISED);
        assert!(signal.is_raised());
        signal.arm(true);
        assert!(!signal.is_raised(), "the paused cluster has reported the step");
    }
}
