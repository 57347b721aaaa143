//! Makes the text of an export or of a saved run, in a task.

use std::ops::Range;

use crate::command::action::ExportedSteps;
use crate::command::exporting::{Export, ExportFormat, ExportedFile, has_extension};
use crate::model::context::Context;
use crate::model::jobs::actions::start_task;
use crate::model::jobs::task::{TaskResult, Work};
use epaxos_analysis::export;
use epaxos_analysis::export::space_time::{self, DiagramPart};
use epaxos_analysis::export::{Format, html};
use epaxos_core::Cluster;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::View;

/// The text of a file, and what it contains if its format does not say all.
type Content = Result<(String, Option<String>), String>;

type Making = Box<dyn FnOnce() -> Content + Send + Sync>;

/// Writes the displayed branch in a format, whatever step of it is displayed. `diagram` has the user's settings for a
/// space-time diagram.
pub(crate) fn start_export(
    cx: &mut Context,
    mut target: Export,
    steps: Option<ExportedSteps>,
    diagram: DiagramPart,
) -> Result<(), String> {
    let (branch, _) = cx.timeline.position();
    let format = target.format;
    let steps = steps.or_else(|| take_chapter(cx, &mut target));
    let steps = steps.map(|steps| resolve(cx, &steps, format)).transpose()?;
    let make: Making = match format {
        ExportFormat::View(Format::SpaceTime) => make_diagram(cx, steps, diagram)?,
        ExportFormat::View(format) => make_of_view(cx, format, steps)?,
        ExportFormat::Branch(format) => {
            let run = cx.timeline.run_tree.extract(branch);
            Box::new(move || Ok((format.write(&run, BranchId::MAIN)?, None)))
        }
        ExportFormat::Comparison => {
            let run_tree = cx.timeline.run_tree.clone();
            Box::new(move || Ok((comparison(run_tree, branch)?, None)))
        }
        ExportFormat::Run => make_saved_run(cx)?,
    };
    let remark = what_it_lacks(cx, format);
    let work = Work::export(move || match make() {
        Ok((text, about)) => {
            let about = about.unwrap_or_else(|| format.about().to_owned());
            TaskResult::File(ExportedFile { target, text, about, remark })
        }
        Err(sentence) => TaskResult::Said(Err(sentence)),
    });
    start_task(cx, format!("exporting {format}"), work, None);
    Ok(())
}

fn what_it_lacks(cx: &Context, format: ExportFormat) -> Option<String> {
    match format {
        ExportFormat::Branch(_) if !cx.timeline.bookmarks.is_empty() => {
            Some("it has no bookmarks, which save NAME keeps".to_owned())
        }
        ExportFormat::Run => {
            cx.timeline.run_tree.main().ended.map(|ended| format!("it is incomplete: {ended}"))
        }
        _ => None,
    }
}

fn make_saved_run(cx: &Context) -> Result<Making, String> {
    let tree = &cx.timeline.run_tree;
    if tree.iter().all(|(_, branch)| branch.is_empty()) {
        return Err("the run has no step to save".to_owned());
    }
    let run = SavedRun::new(tree, &cx.timeline.bookmarks)?;
    let about = format!("the run ({})", SavedRun::summary(tree, &cx.timeline.bookmarks));
    Ok(Box::new(move || {
        Ok((serde_json::to_string(&run).map_err(|error| error.to_string())?, Some(about)))
    }))
}

/// A branch, and some of its steps.
type Steps = (BranchId, Range<u64>);

/// Takes the only word after the format for a chapter, if it is no file.
fn take_chapter(cx: &Context, target: &mut Export) -> Option<ExportedSteps> {
    let format = target.format;
    let is_chapter = |word: &mut String| {
        let is_file = has_extension(word) || word.contains('/') || word == "-";
        let is_known = cx.timeline.bookmarks.contains_key(word);
        match format {
            // A mistyped bookmark must not become the name of a file with other steps.
            ExportFormat::View(Format::SpaceTime) => is_known || !is_file,
            ExportFormat::View(_) => is_known && !is_file,
            _ => false,
        }
    };
    target.file.take_if(is_chapter).map(ExportedSteps::Chapter)
}

/// Returns the steps that the user has named, if the format can show just these.
fn resolve(cx: &Context, steps: &ExportedSteps, format: ExportFormat) -> Result<Steps, String> {
    let (branch, steps) = match steps {
        ExportedSteps::Range(range) => cx.timeline.resolve_range(range)?,
        ExportedSteps::Chapter(name) => cx.timeline.chapter(name)?,
    };
    match format {
        ExportFormat::View(Format::SpaceTime) => Ok((branch, steps)),
        ExportFormat::View(_) if steps.start == 0 => Ok((branch, steps)),
        ExportFormat::View(_) => Err(format!(
            "export {format} begins at the first step, as in start..#{}; only space-time takes any range",
            steps.end - 1
        )),
        _ => Err(format!("export {format} takes no range of steps")),
    }
}

type Viewing = Box<dyn FnOnce() -> Result<View, String> + Send + Sync>;

/// Returns how a task gets the view after so many steps of a branch. `None` stands for all steps.
fn view_after(cx: &Context, branch: BranchId, end: Option<u64>) -> Result<Viewing, String> {
    let tree = &cx.timeline.run_tree;
    let (shown, here) = cx.timeline.position();
    let is_here = end.or(tree.get(branch).map(Branch::len)) == Some(here)
        && tree.passes(shown, (branch, here));
    // The simulator cannot run every cluster, so it replays only what the monitor does not have.
    let known = match &cx.timeline.live {
        Some(live) if branch == BranchId::MAIN && end.is_none() => Some(&live.view),
        _ => is_here.then(|| cx.view()),
    };
    if let Some(view) = known.cloned() {
        return Ok(Box::new(move || Ok(view)));
    }
    tree.check_reproducible()?;
    let mut run = tree.extract(branch);
    Ok(Box::new(move || {
        let cluster =
            run.at(BranchId::MAIN, end.unwrap_or(u64::MAX)).map_err(|error| error.to_string())?;
        Ok(cluster.view().clone())
    }))
}

fn make_of_view(cx: &Context, format: Format, steps: Option<Steps>) -> Result<Making, String> {
    let (shown, _) = cx.timeline.position();
    let (branch, end) = steps.map_or((shown, None), |(branch, steps)| (branch, Some(steps.end)));
    let view = view_after(cx, branch, end)?;
    let name =
        cx.timeline.run_tree.get(branch).map(|branch| branch.name.clone()).unwrap_or_default();
    let filter = cx.trace_filter.clone();
    Ok(Box::new(move || {
        let view = view()?;
        let text = match format {
            Format::Trace => export::trace::text(&view, &filter),
            format => export::export(format, &view),
        };
        let first = if end.is_some() { "the first " } else { "" };
        let steps = counted(view.log.len(), "step");
        Ok((text, Some(format!("{} ({first}{steps} of {name})", format.about()))))
    }))
}

fn make_diagram(
    cx: &Context,
    steps: Option<Steps>,
    mut part: DiagramPart,
) -> Result<Making, String> {
    let (shown, here) = cx.timeline.position();
    let branch = steps.as_ref().map_or(shown, |(branch, _)| *branch);
    part.steps = steps.map(|(_, steps)| steps);
    part.bookmarks =
        cx.timeline.bookmarks_along(branch).map(|(at, name)| (at, name.to_owned())).collect();
    let view = match part.steps.as_ref().map(|steps| steps.end) {
        // A later view has these steps too.
        Some(end) if end <= here && cx.timeline.run_tree.passes(shown, (branch, end)) => {
            view_after(cx, shown, Some(here))?
        }
        end => view_after(cx, branch, end)?,
    };
    Ok(Box::new(move || {
        let diagram = space_time::picture(&view()?, &part)?;
        Ok((diagram.svg, Some(format!("the space-time diagram of {}", diagram.extent))))
    }))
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
    Ok(html::page(&title, &runs, shared, &serde_json::Value::Null))
}
