//! A free run: a cluster that advances only on command delivers its messages and fires its timers
//! by itself for a while, as a live cluster does without a user.

use std::time::Duration;

use crate::control::error::ControlError;
use crate::control::stepwise::Stepwise;
use crate::control::stepwise::{deliver_with_faults, next_to_deliver};
use epaxos_protocol::terms::time::Time;

/// The longest free run. Without a majority, replicas repeat their messages forever. This
/// time is enough for all repetitions and for a second attempt of a recovery.
pub const FREE_RUN_MAX: Duration = Duration::from_secs(30);

/// Returns when a free run that starts now must stop: [`FREE_RUN_MAX`] after the latest clock of
/// the cluster and its replicas.
pub fn deadline(cluster: &impl Stepwise) -> Time {
    let clocks = cluster.view().replicas.iter().map(|replica| replica.now);
    clocks.fold(cluster.now(), Time::max) + FREE_RUN_MAX
}

/// Advances the cluster by one event: the oldest message that neither a `hold` rule nor a delay holds, or else the
/// first delayed message or timer up to `deadline`. Returns `false` if no such event exists.
pub fn advance(cluster: &mut impl Stepwise, deadline: Time) -> Result<bool, ControlError> {
    cluster.note_delays();
    if let Some(id) = next_to_deliver(cluster) {
        return deliver_with_faults(cluster, id).map(|()| true);
    }
    match cluster.next_due().filter(|(time, _)| *time <= deadline) {
        Some((time, due)) => cluster.run_timed_event(time, due).map(|()| true),
        None => Ok(false),
    }
}
