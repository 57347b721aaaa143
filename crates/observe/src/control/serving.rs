//! What a live cluster needs from the executor of a monitor's requests, whose language it does not know.

use std::time::Duration;

use crate::control::cluster::Cluster;
use crate::control::request::{Report, ScriptResult};
use crate::network::conditions::NetworkConditions;
use crate::view::breakpoint::BreakpointHit;

/// Executes the requests of one monitor, a slice at a time.
pub trait Serving {
    /// What the monitor sends.
    type Request;

    /// Adds a request.
    fn receive(&mut self, request: Self::Request);

    /// Whether [`Serving::work_after`] has something to do, now or after some time.
    fn is_busy(&self) -> bool;

    /// Returns how long the cluster may wait for a report before that work. `None` stands for the next request.
    fn patience(&self) -> Option<Duration>;

    /// Whether a load must wait, so that the running job comes to an end.
    fn holds_load(&self) -> bool;

    /// Executes one request, or one slice of a job, this long after the last call. Returns the reports that follow
    /// those of the cluster.
    fn work_after(&mut self, passed: Duration, cluster: &mut impl Cluster) -> Vec<Report>;
}

/// Pauses the cluster if an event has matched a breakpoint since `before`. Returns the match.
pub fn pause_at_breakpoint(
    cluster: &mut impl Cluster,
    before: Option<&BreakpointHit>,
) -> ScriptResult {
    let broke = cluster.view().breakpoint_hit.clone();
    match broke.filter(|broke| Some(broke) != before) {
        None => Ok(vec![]),
        Some(broke) => {
            let conditions = &cluster.view().conditions;
            let mut paused = NetworkConditions { paused: true, ..conditions.clone() };
            paused.breakpoints.retain(|at| !broke.spends(at));
            if paused != *conditions {
                cluster.set_conditions(paused).map_err(|error| error.to_string())?;
            }
            Ok(vec![broke.to_string()])
        }
    }
}
