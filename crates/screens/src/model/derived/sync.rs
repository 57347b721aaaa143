//! Brings the derived state up to date, after a change and with the time.

use crate::model::context::Context;
use crate::model::context::Ticked;
use crate::model::course::actions::sync_lesson;
use crate::model::course::challenge::actions::sync_challenge;
use crate::model::demo::actions::advance_demo;
use crate::model::jobs::actions::announce_tasks;
use crate::model::jobs::until::actions::check_until_idle;
use crate::model::player::actions::play_next_step;
use crate::model::reports::report_fates;
use crate::model::reports::report_violation;
use crate::model::subject::actions::sync_subject;
use crate::model::timeline::clocks::extend_charts;
use crate::model::timeline::clocks::run_branch;
use crate::model::timeline::clocks::sync_clocks;
use std::time::Duration;

/// Updates what several panes derive from the view.
pub(crate) fn sync_derived(cx: &mut Context) {
    sync_lesson(cx);
    sync_challenge(cx);
    cx.derived.held.sync(cx.timeline.view());
    cx.derived.watching.sync(cx.timeline.view(), cx.timeline.switches());
    cx.selection.sync(cx.timeline.view());
    sync_clocks(cx);
    sync_subject(cx);
    report_fates(cx);
    cx.derived.neighbourhood.follow(
        cx.timeline.view(),
        cx.selection.instance,
        cx.selection.observer,
    );
}

/// Processes the time since the start. Returns what has changed.
pub(crate) fn tick_run(cx: &mut Context, now: Duration) -> Ticked {
    let passed = cx.derived.charts.advance(now);
    extend_charts(cx, passed);
    run_branch(cx);
    cx.derived.charts.tick(cx.timeline.view(), &cx.timeline.live_or_shown().view);
    let stores = cx.derived.digests.tick(cx.timeline.view(), now);
    let checks = cx.timeline.shown_mut().checks.tick(now);
    report_violation(cx);
    cx.playback.tick();
    if !cx.view().conditions.paused {
        cx.timeline.shown_mut().requests.preview_mut().forget();
    }
    let busy = cx.timeline.tick_requests();
    cx.feedback.revision += u64::from(busy);
    check_until_idle(cx);
    announce_tasks(cx, now);
    play_next_step(cx, now);
    advance_demo(cx, now);
    sync_clocks(cx);
    sync_subject(cx);
    cx.feedback.revision += u64::from(cx.waits().next_actor().is_some());
    Ticked { now: cx.derived.picture_clock.at(now), stores, checks }
}
