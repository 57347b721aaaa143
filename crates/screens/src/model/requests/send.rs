//! Sends commands to the displayed cluster, live or simulated.

use crate::command::front_end::FrontEnd;
use crate::model::context::Context;
use crate::model::effect::UiEffect;
use crate::model::observed::{Observed, Origin};
use epaxos_core::script::command::{ScriptCommand, StepCount};
use epaxos_core::script::service::{Order, ScriptRequest};
use epaxos_observe::control::serving::Serving;

/// Returns what a command means in a monitor, where `step` is that of the player.
pub(in crate::model) fn order_of(cx: &Context, command: ScriptCommand) -> Order {
    // A film is a script, whose pictures must not depend on a timer.
    let controls_time = cx.waits().is_own && cx.front_end() != FrontEnd::Film;
    match command {
        ScriptCommand::Step(StepCount::Some(count @ 1..)) => Order::Step { count, controls_time },
        command => Order::Command(command),
    }
}

/// Sends a command to the live cluster, as a script would, also while a replay is shown. Returns the number of the
/// request.
pub(crate) fn request_live(cx: &mut Context, command: ScriptCommand) -> Option<u64> {
    let id = send_request(cx, Origin::Live, Order::Command(command))?;
    cx.timeline.live_mut()?.requests.pending.get_mut(&id)?.is_of_monitor = true;
    Some(id)
}

/// Sends a request that awaits an output. Returns its number, unless the cluster does not exist.
pub(in crate::model) fn send_request(cx: &mut Context, to: Origin, order: Order) -> Option<u64> {
    let Observed { requests, view, .. } = cx.timeline.observed_mut(to)?;
    let target = cx.selection.target;
    let id = match &order {
        Order::Command(command) => requests.add(command.clone(), target, view),
        Order::Step { count, .. } => {
            requests.add(ScriptCommand::Step(StepCount::Some(*count)), target, view)
        }
        Order::Cancel => {
            requests.note_cancel();
            requests.number()
        }
    };
    send(cx, to, id, order);
    Some(id)
}

/// Passes a request to its cluster. A branch keeps it until it is served.
pub(in crate::model) fn send(cx: &mut Context, to: Origin, id: u64, order: Order) {
    let request = ScriptRequest { id, default_replica: cx.selection.target, order };
    match cx.timeline.replay_mut() {
        Some(replay) if to != Origin::Live => replay.service.receive(request),
        _ => cx.feedback.effects.push(UiEffect::Request(request)),
    }
}
