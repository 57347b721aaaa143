//! The demo: a slow load, and now and then a conflict, a crash and a recovery, each with a sentence. It
//! sends the commands that a person could type, and ends with the first key that is no control of the player.

use std::time::Duration;

use crate::model::context::{Context, Severity};
use crate::model::demo::{Cue, Demo};
use crate::model::observed::Observed;
use crate::model::requests::submit::submit;
use epaxos_core::script::command::{NetworkChange, ScriptCommand};
use epaxos_observe::network::slow_motion::SlowMotion;

/// Starts the demo with the next tick.
pub(crate) fn start_demo(cx: &mut Context) {
    cx.demo = Some(Demo::default());
}

/// Lets the cluster wait while the user looks back.
pub(crate) fn pause_demo(cx: &mut Context) {
    if !cx.stands_still() {
        play_commands(cx, vec![ScriptCommand::Pause]);
    }
}

/// Ends the demo, and returns whether it ran. It leaves a healthy and idle cluster, unless the user has
/// paused it to have a closer look.
pub(crate) fn end_demo(cx: &mut Context) -> bool {
    let Some(demo) = cx.demo.take() else { return false };
    let mut commands = vec![ScriptCommand::Load(None)];
    let is_paused = cx.stands_still();
    // A simulated message would take no time at all.
    if !is_paused && !cx.front_end().is_in_browser() {
        commands.push(NetworkChange::Slow(SlowMotion::default()).into());
    }
    if !is_paused {
        commands.extend(demo.repair(cx.view()));
    }
    play_commands(cx, commands);
    let cluster = if is_paused { "the paused cluster" } else { "the cluster" };
    cx.notify(format!("the demo has ended; {cluster} is yours"), Severity::Plain);
    true
}

/// Begins the next scene if the present one is over.
pub(in crate::model) fn advance_demo(cx: &mut Context, now: Duration) {
    let stands_still = cx.stands_still();
    let Some(demo) = &mut cx.demo else { return };
    demo.pass_time(now, (!stands_still).then_some(cx.timeline.view().conditions.slow));
    if stands_still {
        return;
    }
    let mut cue = demo.next_scene(cx.timeline.view(), cx.settings.presenting);
    if cue.is_none() && cx.timeline.is_idle() {
        cue = demo.hurry_recovery(cx.timeline.view());
    }
    let Some(Cue { commands, subject }) = cue else { return };
    play_commands(cx, commands);
    cx.selection.instance = subject.or(cx.selection.instance);
    cx.feedback.revision += 1;
}

fn play_commands(cx: &mut Context, commands: Vec<ScriptCommand>) {
    cx.feedback.answers.begin();
    for command in commands {
        submit(cx, command);
    }
    if let Some(Observed { requests, .. }) = cx.timeline.live_mut() {
        requests.assign_to_demo();
    }
}
