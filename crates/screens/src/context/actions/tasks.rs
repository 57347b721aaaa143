//! Exports and repeats the displayed branch, and tells the results of all tasks.

use crate::context::Context;
use crate::context::Severity;
use crate::context::jobs::Job;
use crate::context::jobs::TaskJob;
use crate::context::notice::Notice;
use crate::context::task::STATES_AT_ONCE;
use crate::context::task::TaskResult;
use crate::context::task::Ticket;
use crate::context::task::Work;
use crate::effect::UiEffect;
use crate::shell::action::Action;
use crate::shell::exporting::Export;
use crate::shell::exporting::ExportFormat;
use epaxos_core::Cluster;
use epaxos_core::export::space_time::{self, DiagramPart};
use epaxos_core::export::{self, Format, html};
use epaxos_core::timeline::branch_format::token;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::tree::RunTree;

impl Context {
    /// Writes the displayed run in a format. `diagram` is the part that a space-time picture shows.
    pub(crate) fn start_export(&mut self, target: Export, diagram: DiagramPart) {
        let (branch, _) = self.timeline.position();
        let title = format!("exporting {}", target.format);
        let format = target.format;
        let file = move |text: Result<String, String>| match text {
            Ok(text) => TaskResult::File(target, text),
            Err(sentence) => TaskResult::Said(Err(sentence)),
        };
        let work = match format {
            ExportFormat::View(Format::SpaceTime) => {
                let view = self.view().clone();
                Work::export(move || file(Ok(space_time::picture(&view, &diagram))))
            }
            ExportFormat::View(format) => {
                let view = self.view().clone();
                Work::export(move || file(Ok(export::export(format, &view))))
            }
            ExportFormat::Branch(format) => {
                let run = self.timeline.run_tree.extract(branch);
                Work::export(move || file(format.write(&run, BranchId::MAIN)))
            }
            ExportFormat::Comparison => {
                let run_tree = self.timeline.run_tree.clone();
                Work::export(move || file(comparison(run_tree, branch)))
            }
        };
        self.start_task(title, work, None);
    }

    /// Packs the displayed branch into one line.
    pub(crate) fn start_token(&mut self) {
        let run = self.timeline.run_tree.extract(self.timeline.position().0);
        let work = Work::once(move || match token(&run, BranchId::MAIN) {
            Ok(token) => TaskResult::Token(token),
            Err(sentence) => TaskResult::Said(Err(sentence)),
        });
        self.start_task("packing the token".to_owned(), work, None);
    }

    /// Repeats the displayed branch on a new cluster.
    pub(crate) fn start_rerun(&mut self) {
        let run = self.timeline.run_tree.extract(self.timeline.position().0);
        let rerun = self.settings.rerun;
        let title = format!("repeating {} on a new cluster", self.timeline.branch().name);
        self.notify(title.clone(), Severity::Plain);
        self.start_task(title, Work::once(move || TaskResult::Said(rerun(&run))), None);
    }

    /// Does a slice of the job that the user waits for most. Returns the action that has waited for its end.
    pub(crate) fn continue_job(&mut self) -> Result<Option<Action>, String> {
        self.feedback.revision += u64::from(self.is_replaying());
        match self.jobs.take(Job::replays) {
            Some(Job::Seek(seek, then)) => return self.continue_seek(seek, then),
            Some(Job::WhatIf(what_if)) => self.continue_what_if(what_if)?,
            Some(Job::Advance(advance)) => self.continue_advance(advance),
            _ if self.timeline.is_branch_busy() => self.serve_branch(),
            _ => self.continue_task(),
        }
        Ok(None)
    }

    fn continue_task(&mut self) {
        // A page must draw between two slices.
        let states =
            if self.front_end().is_in_browser() { STATES_AT_ONCE / 10 } else { STATES_AT_ONCE };
        let Some(task) = self.jobs.tasks_mut().filter_map(|job| job.task.as_mut()).last() else {
            return;
        };
        let ticket = task.ticket();
        if let Some(result) = task.advance(states) {
            self.finish_task(&ticket, result);
        }
    }

    /// Tells the result of a task. That of an export may outlast its run.
    pub(crate) fn finish_task(&mut self, ticket: &Ticket, result: TaskResult) {
        let job = self.jobs.take(|job| job.has_ticket(ticket));
        self.feedback.revision += 1;
        match result {
            TaskResult::Found(outcome) => {
                if let Some(Job::Task(TaskJob { search: Some(search), .. })) = job {
                    self.show_search_result(search, outcome);
                }
            }
            TaskResult::File(target, text) => {
                self.feedback.effects.push(UiEffect::Write(target, text))
            }
            // A terminal or a browser may ignore the request to copy. The user can then copy it from the window.
            TaskResult::Token(token) => {
                self.feedback.effects.push(UiEffect::Copy(token.clone()));
                self.tell(Notice::Window { title: "token".to_owned(), lines: vec![token] });
            }
            TaskResult::Said(Ok(sentence)) => self.notify(sentence, Severity::Good),
            TaskResult::Said(Err(sentence)) => self.notify(sentence, Severity::Bad),
        }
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
