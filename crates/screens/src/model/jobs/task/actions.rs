//! Packs and repeats the displayed branch, and tells the results of all tasks.

use crate::command::action::Action;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::effect::UiEffect;
use crate::model::feedback::notice::Notice;
use crate::model::jobs::Job;
use crate::model::jobs::TaskJob;
use crate::model::jobs::actions::start_task;
use crate::model::jobs::schedule_search::show_search_result;
use crate::model::jobs::task::STATES_AT_ONCE;
use crate::model::jobs::task::TaskResult;
use crate::model::jobs::task::Ticket;
use crate::model::jobs::task::Work;
use crate::model::timeline::branch_execution::serve_branch;
use crate::model::timeline::comparison::continue_comparison;
use crate::model::timeline::replay_jobs::continue_advance;
use crate::model::timeline::replay_jobs::continue_experiment;
use crate::model::timeline::replay_jobs::continue_seek;
use crate::model::timeline::replay_jobs::continue_what_if;
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::tree::BranchId;

/// Packs the displayed branch into one line.
pub(crate) fn start_token(cx: &mut Context) {
    let run = cx.timeline.run_tree().extract(cx.timeline.position().0);
    let work = Work::once(move || match token(&run, BranchId::MAIN) {
        Ok(token) => TaskResult::Token(token),
        Err(sentence) => TaskResult::Said(Err(sentence)),
    });
    start_task(cx, "packing the token".to_owned(), work, None);
}

/// Repeats the displayed branch on a new cluster.
pub(crate) fn start_rerun(cx: &mut Context) {
    let run = cx.timeline.run_tree().extract(cx.timeline.position().0);
    let rerun = cx.settings.rerun;
    let title = format!("repeating {} on a new cluster", cx.timeline.branch().name);
    cx.notify(title.clone(), Severity::Plain);
    start_task(cx, title, Work::once(move || TaskResult::Said(rerun(&run))), None);
}

/// Does a slice of the job that the user waits for most. Returns the action that has waited for its end.
pub(crate) fn continue_job(cx: &mut Context) -> Result<Option<Action>, String> {
    cx.feedback.revision += u64::from(cx.is_replaying());
    match cx.jobs.take(Job::replays) {
        Some(Job::Seek(seek, then)) => return continue_seek(cx, seek, then),
        Some(Job::WhatIf(what_if)) => continue_what_if(cx, what_if)?,
        Some(Job::Experiment(experiment)) => continue_experiment(cx, experiment)?,
        Some(Job::Compare(comparing)) => continue_comparison(cx, comparing)?,
        Some(Job::Advance(advance)) => continue_advance(cx, advance),
        _ if cx.timeline.is_branch_busy() => serve_branch(cx),
        _ if cx.has_job() => continue_task(cx),
        _ if cx.needs_following() => cx.timeline.follow_live_run(),
        _ => {}
    }
    Ok(None)
}

fn continue_task(cx: &mut Context) {
    // A page must draw between two slices.
    let states = if cx.front_end().is_in_browser() { STATES_AT_ONCE / 10 } else { STATES_AT_ONCE };
    let Some(task) = cx.jobs.tasks_mut().filter_map(|job| job.task.as_mut()).last() else {
        return;
    };
    let ticket = task.ticket();
    if let Some(result) = task.advance(states) {
        finish_task(cx, &ticket, result);
    }
}

/// Tells the result of a task. That of an export may outlast its run.
pub(crate) fn finish_task(cx: &mut Context, ticket: &Ticket, result: TaskResult) {
    let job = cx.jobs.take(|job| job.has_ticket(ticket));
    cx.feedback.revision += 1;
    match result {
        TaskResult::Found(outcome) => {
            if let Some(Job::Task(TaskJob { search: Some(search), .. })) = job {
                show_search_result(cx, search, outcome);
            }
        }
        TaskResult::File(file) => cx.feedback.effects.push(UiEffect::Write(file)),
        // A terminal or a browser may ignore the request to copy. The user can then copy it from the window.
        TaskResult::Token(token) => {
            cx.feedback.effects.push(UiEffect::Copy(token.clone()));
            cx.tell(Notice::Window { title: "token".to_owned(), lines: vec![token] });
        }
        TaskResult::Said(Ok(sentence)) => cx.notify(sentence, Severity::Good),
        TaskResult::Said(Err(sentence)) => cx.notify(sentence, Severity::Bad),
    }
}
