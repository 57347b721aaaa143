//! Makes the text of an export or of a saved run, in a task.

use std::ops::Range;

use crate::command::action::StepRange;
use crate::command::exporting::{Export, ExportFormat, ExportedFile};
use crate::model::actions::jobs::start_task;
use crate::model::context::Context;
use crate::model::context::task::{TaskResult, Work};
use epaxos_analysis::export;
use epaxos_analysis::export::space_time::{self, DiagramPart};
use epaxos_analysis::export::{Format, html};
use epaxos_core::Cluster;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::view::View;

/// The text of a file, and what it contains if its format does not say all.
type Content = Result<(String, Option<String>), String>;

type Making = Box<dyn FnOnce() -> Content + Send + Sync>;

/// Writes the displayed run in a format. `diagram` has the user's settings for a space-time diagram.
pub(crate) fn start_export(
    cx: &mut Context,
    mut target: Export,
    range: Option<&StepRange>,
    diagram: DiagramPart,
) -> Result<(), String> {
    let (branch, _) = cx.timeline.position();
    let format = target.format;
    let make: Making = match format {
        ExportFormat::View(Format::SpaceTime) => {
            let steps = match range {
                Some(range) => Some(cx.timeline.resolve_range(range)?),
                None => take_chapter(cx, &mut target.file)?,
            };
            make_diagram(cx, steps, diagram)?
        }
        ExportFormat::View(Format::Trace) => {
            let view = cx.view().clone();
            let filter = cx.trace_filter.clone();
            Box::new(move || Ok((export::trace::text(&view, &filter), None)))
        }
        ExportFormat::View(format) => {
            let view = cx.view().clone();
            Box::new(move || Ok((export::export(format, &view), None)))
        }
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

/// Returns the steps of a chapter, if the words after the format begin with its name. The rest is the file.
fn take_chapter(cx: &Context, file: &mut Option<String>) -> Result<Option<Steps>, String> {
    let words = file.clone().unwrap_or_default();
    let rest_after = |name: &String| {
        let rest = words.strip_prefix(name.as_str())?;
        (rest.is_empty() || rest.starts_with(' ')).then(|| (name.clone(), rest.trim_start()))
    };
    // Of `fast` and `fast path`, the longer name comes later.
    let Some((name, rest)) = cx.timeline.bookmarks.keys().rev().find_map(rest_after) else {
        return Ok(None);
    };
    *file = (!rest.is_empty()).then(|| rest.to_owned());
    cx.timeline.chapter(&name).map(Some)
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
    let end = part.steps.as_ref().map_or(here, |steps| steps.end);
    let draw = move |view: &View| {
        let diagram = space_time::picture(view, &part)?;
        Ok((diagram.svg, Some(format!("the space-time diagram of {}", diagram.extent))))
    };
    // The simulator cannot run every cluster, so it replays only steps that the screen has not reached.
    if end <= here && cx.timeline.run_tree.passes(shown, (branch, end)) {
        let view = cx.view().clone();
        return Ok(Box::new(move || draw(&view)));
    }
    cx.timeline.run_tree.check_reproducible()?;
    let mut run = cx.timeline.run_tree.extract(branch);
    Ok(Box::new(move || {
        draw(run.at(BranchId::MAIN, end).map_err(|error| error.to_string())?.view())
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
