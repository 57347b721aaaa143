//! Exports and repeats the displayed branch, and tells the results of all tasks.

use crate::command::action::Action;
use crate::command::exporting::Export;
use crate::command::exporting::ExportFormat;
use crate::model::actions::branch_execution::serve_branch;
use crate::model::actions::jobs::start_task;
use crate::model::actions::replaying::continue_advance;
use crate::model::actions::replaying::continue_seek;
use crate::model::actions::replaying::continue_what_if;
use crate::model::actions::schedule_search::show_search_result;
use crate::model::context::Context;
use crate::model::context::Severity;
use crate::model::context::jobs::Job;
use crate::model::context::jobs::TaskJob;
use crate::model::context::notice::Notice;
use crate::model::context::task::STATES_AT_ONCE;
use crate::model::context::task::TaskResult;
use crate::model::context::task::Ticket;
use crate::model::context::task::Work;
use crate::model::effect::UiEffect;
use epaxos_analysis::export;
use epaxos_analysis::export::space_time;
use epaxos_analysis::export::space_time::DiagramPart;
use epaxos_analysis::export::{Format, html};
use epaxos_core::Cluster;
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::tree::RunTree;

/// Writes the displayed run in a format. `diagram` is the part that a space-time picture shows.
pub(crate) fn start_export(cx: &mut Context, target: Export, diagram: DiagramPart) {
    let (branch, _) = cx.timeline.position();
    let title = format!("exporting {}", target.format);
    let format = target.format;
    let file = move |text: Result<String, String>| match text {
        Ok(text) => TaskResult::File(target, text),
        Err(sentence) => TaskResult::Said(Err(sentence)),
    };
    let work = match format {
        ExportFormat::View(Format::SpaceTime) => {
            let view = cx.view().clone();
            Work::export(move || file(Ok(space_time::picture(&view, &diagram))))
        }
        ExportFormat::View(Format::Trace) => {
            let view = cx.view().clone();
            let filter = cx.trace_filter.clone();
            Work::export(move || file(Ok(export::trace::text(&view, &filter))))
        }
        ExportFormat::View(format) => {
            let view = cx.view().clone();
            Work::export(move || file(Ok(export::export(format, &view))))
        }
        ExportFormat::Branch(format) => {
            let run = cx.timeline.run_tree.extract(branch);
            Work::export(move || file(format.write(&run, BranchId::MAIN)))
        }
        ExportFormat::Comparison => {
            let run_tree = cx.timeline.run_tree.clone();
            Work::export(move || file(comparison(run_tree, branch)))
        }
    };
    start_task(cx, title, work, None);
}

/// Packs the displayed branch into one line.
pub(crate) fn start_token(cx: &mut Context) {
    let run = cx.timeline.run_tree.extract(cx.timeline.position().0);
    let work = Work::once(move || match token(&run, BranchId::MAIN) {
        Ok(token) => TaskResult::Token(token),
        Err(sentence) => TaskResult::Said(Err(sentence)),
    });
    start_task(cx, "packing the token".to_owned(), work, None);
}

/// Repeats the displayed branch on a new cluster.
pub(crate) fn start_rerun(cx: &mut Context) {
    let run = cx.timeline.run_tree.extract(cx.timeline.position().0);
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
        Some(Job::Advance(advance)) => continue_advance(cx, advance),
        _ if cx.timeline.is_branch_busy() => serve_branch(cx),
        _ => continue_task(cx),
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
        TaskResult::File(target, text) => cx.feedback.effects.push(UiEffect::Write(target, text)),
        // A terminal or a browser may ignore the request to copy. The user can then copy it from the window.
        TaskResult::Token(token) => {
            cx.feedback.effects.push(UiEffect::Copy(token.clone()));
            cx.tell(Notice::Window { title: "token".to_owned(), lines: vec![token] });
        }
        TaskResult::Said(Ok(sentence)) => cx.notify(sentence, Severity::Good),
        TaskResult::Said(Err(sentence)) => cx.notify(sentence, Severity::Bad),
    }
}

/// Returns a web page with a branch beside its parent.
fn comparison(mut tree: RunTree, branch: BranchId) -> Result<String, String> {
    let fork = tree.get(branch).and_then(|branch| branch.fork);
    let (parent, shared) = fork.ok_or("a comparison needs a branch; switch to one first")?;
    let [one, other] = [parent, branch].map(|id| {
        let name = tree.get(id).map(|branch| branch.name.clone()).unwrap_or_default();
        tree.at(id, u64::MAX).map(|end| (name, end)).map_err(|error| error.to_string())
    });
    let ends = [one?, other?];
    let runs = ends.each_ref().map(|(name, end)| (name.as_str(), end.view()));
    let title = format!("Two runs that differ from step #{shared} on");
    Ok(html::page(&title, &runs, &serde_json::Value::Null))
}
