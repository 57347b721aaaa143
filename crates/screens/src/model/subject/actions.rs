//! Chooses the subject while the cluster runs: the user's selection, else the command that they typed last,
//! else one that the monitor picks.

use std::time::Duration;

use crate::model::context::Context;
use crate::model::demo::Demo;
use crate::model::observed::Observed;
use epaxos_analysis::explain::Story;
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::InstanceId;

impl Context {
    /// Whether instances arrive without the user, who has not turned to a single one. The views then show the
    /// newest instances, and do not wait for the story.
    pub(crate) fn shows_newest(&self) -> bool {
        let view = self.view();
        let executor = view.replica(self.selection.order_observer());
        let is_small = executor.executed_total() + executor.open.len() as u64 <= SMALL;
        let is_taught = self.showing().is_lesson() || self.showing().is_of_challenge();
        // Another implementation shows no executions, so all its instances would wait.
        let has_order = !view.config.external;
        if is_small || is_taught || !has_order || !self.selection.follow || self.is_stepping() {
            return false;
        }
        // The story may dwell on a typed command while the rest of a burst arrives, or those of other clients.
        view.load.is_some()
            || self.derived.subject.is_picked
            || self.selection.instance != view.newest_proposal()
    }

    /// Returns the story, if the cluster keeps changing without the user: in slow motion, under a load,
    /// through other clients, or by timers. A branch always has it, since the user has asked what would happen.
    pub(crate) fn running_story(&self) -> Option<&Story> {
        let has_clients =
            self.view().load.is_some() || self.is_elsewhere() && self.derived.subject.is_picked;
        self.derived.subject.story().filter(|_| {
            has_clients
                || !self.showing().is_live()
                || !self.view().conditions.slow.is_off()
                || self.waits().next_actor().is_some()
        })
    }
}

/// Selects a new instance, if it is the user's. Without a time to read, the selection follows all.
pub(in crate::model) fn follow_proposal(cx: &mut Context, id: InstanceId, commands: &[Command]) {
    let Observed { proposals, requests, .. } = cx.timeline.shown();
    let is_own = |command: &Command| {
        proposals.get(&command.request).is_some_and(|proposal| requests.is_latest(proposal))
    };
    let is_typed =
        commands.iter().any(is_own) && std::mem::take(&mut cx.derived.subject.awaits_proposal);
    let is_next = if may_change_subject(cx) {
        is_typed || cx.clock.is_none() || cx.is_stepping()
    } else {
        cx.selection.instance.is_none()
    };
    if is_next {
        cx.selection.instance = Some(id);
        cx.derived.subject.is_picked = false;
    }
}

fn may_change_subject(cx: &Context) -> bool {
    cx.selection.follow && !cx.demo.as_ref().is_some_and(Demo::tells_recovery)
}

/// Continues the story, and begins the next one when it is due.
pub(crate) fn sync_subject(cx: &mut Context) {
    if cx.is_stepping() {
        return cx.derived.subject.rest(cx.timeline.view());
    }
    let now = cx.picture_clock().unwrap_or_default();
    cx.derived.subject.is_picked &= cx.selection.follow || cx.is_elsewhere();
    let mut has_changed = cx.derived.subject.tell(cx.timeline.view(), cx.selection.instance, now);
    if may_change_subject(cx)
        && cx.clock.is_some()
        && !cx.stands_still()
        && let Some(next) = next_subject(cx, now)
    {
        cx.selection.instance = Some(next);
        cx.derived.subject.is_picked = true;
        has_changed |= cx.derived.subject.tell(cx.timeline.view(), Some(next), now);
    }
    cx.feedback.revision += u64::from(has_changed);
}

/// Returns the instance that the cluster waits for once a story is over, or else the most appealing one.
fn next_subject(cx: &Context, now: Duration) -> Option<InstanceId> {
    let subject = &cx.derived.subject;
    let ended = subject.story().filter(|story| story.is_over && subject.has_shown_its_end(now));
    let awaited =
        ended.and_then(|story| cx.waits().countdown_sentence()?.0.filter(|id| *id != story.id));
    awaited.or_else(|| subject.successor(cx.view(), now))
}

/// The most instances of a run that is small enough to show whole.
const SMALL: u64 = 8;
