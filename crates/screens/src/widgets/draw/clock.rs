//! Times as the user has seen them pass. In slow motion, the clocks of the replicas show less.

use std::time::Duration;

use crate::cells::text;
use crate::model::context::Context;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;

/// Formats the time that a replica has measured between two steps. If the speed has changed in between, only
/// the replica's clock knows it, and the text says so.
pub(crate) fn between(view: &View, steps: [EntryId; 2], measured: Duration) -> String {
    let real = |step| Some(view.conditions_at(step)?.slow.in_real_time(measured));
    // Slow motion may have left out the wait for a timer.
    let has_waited = || {
        let mut between =
            (steps[0]..=steps[1]).take(STEPS_MAX).filter_map(|step| view.log.get(step));
        view.load.is_none() && between.any(|entry| entry.step.input == StepInput::Wake)
    };
    match steps.map(real) {
        [Some(first), Some(last)] if first == last && (first == measured || !has_waited()) => {
            text::duration(first)
        }
        _ if view.series.was_slowed() => format!("{} (replica's clock)", text::duration(measured)),
        _ => text::duration(measured),
    }
}

/// Returns how long the cluster must run until the next timer of a replica fires.
pub(crate) fn until_timer(cx: &Context, id: ReplicaId) -> Duration {
    cx.waits().timer_of(id).map(|(_, left, _)| left).unwrap_or_default()
}

/// Returns how much slower than the user's clock those of the replicas run, if they do.
pub(crate) fn slowdown(cx: &Context) -> Option<f64> {
    let factor = cx.view().conditions.slow.in_real_time(Duration::from_secs(1)).as_secs_f64();
    (factor > 1.0).then_some(factor)
}

/// Names the clock of the metrics, if those of the replicas have differed from it.
pub(crate) fn remark(cx: &Context) -> Option<String> {
    let theirs = match slowdown(cx) {
        Some(factor) => format!("run {factor}× slower"),
        None if cx.view().series.was_slowed() => "ran slower".to_owned(),
        None => return None,
    };
    Some(format!("times are on your clock; the replicas' clocks {theirs}"))
}

/// The most steps that are searched for a timer.
const STEPS_MAX: usize = 500;
