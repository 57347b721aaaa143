//! What the empty prompt suggests: a write, a second leader, a conflict, and the crash of a leader. Each hint
//! follows from the state of the cluster, so it goes once the user has followed it.

use crate::model::connectivity;
use crate::model::context::Context;
use crate::widgets::draw::values;
use crate::widgets::draw::values::KEY;
use crate::widgets::draw::welcome::WRITE;
use epaxos_protocol::event::TimerKind;
use epaxos_protocol::terms::id::ReplicaId;

/// The start of a sentence, and the line that it ends with.
type Hint = (&'static str, String);

pub(crate) fn hint(cx: &Context) -> Hint {
    let target = cx.selection.target;
    let usual = || {
        let serves = cx.view().replica(target).serves(target);
        (
            "type a command, such as",
            if serves { WRITE.to_owned() } else { write_beside(target, cx) },
        )
    };
    if cx.is_elsewhere() || cx.view().load.is_some() {
        return usual();
    }
    experiment(cx).or_else(|| way_on(cx)).unwrap_or_else(usual)
}

/// Returns the next move towards the first conflict, and then towards the first recovery.
fn experiment(cx: &Context) -> Option<Hint> {
    let view = cx.view();
    if view.replicas.iter().any(|replica| !replica.up || replica.counters.recoveries > 0) {
        return None;
    }
    let last_led = |id| view.replica(id).instances.row(id).next_back().map(|(_, last)| (id, last));
    let leaders: Vec<_> = view.ids().filter_map(last_led).collect();
    let open: Vec<_> = leaders.iter().filter(|(_, last)| !last.phase.is_committed()).collect();
    let has_conflicted = view.replicas.iter().any(|replica| replica.counters.slows > 0);
    Some(match (&leaders[..], &open[..], view.conditions.paused) {
        (_, [(leader, _)], true) if has_conflicted => {
            ("to see a recovery, type", format!("crash {leader}"))
        }
        (_, [(leader, last)], true) if last.payload.accesses().any(|(key, _)| key == KEY) => {
            ("for a conflict, add", write_beside(*leader, cx))
        }
        ([(leader, _)], ..) => ("any replica can lead: try", write_beside(*leader, cx)),
        ([_, _, ..], [], false) if has_conflicted => {
            ("to crash a leader in time, first", "pause".to_owned())
        }
        ([_, _, ..], [], false) => ("to make two writes conflict, first", "pause".to_owned()),
        _ => return None,
    })
}

fn way_on(cx: &Context) -> Option<Hint> {
    let next = cx.player().next_timer().and_then(|id| cx.waits().countdown(id));
    if next.is_some_and(|(timer, _)| timer.kind == TimerKind::Recover) {
        return Some(("why this replica? Type", "help timeout".to_owned()));
    }
    let can_step = cx.view().conditions.paused && cx.player().next_input().is_some();
    can_step.then(|| ("step with Enter, or type", "run".to_owned()))
}

fn write_beside(id: ReplicaId, cx: &Context) -> String {
    let other = connectivity::next_serving(cx.view(), id).unwrap_or(id);
    format!("put {KEY} {} @{other}", values::next(cx.view()))
}
