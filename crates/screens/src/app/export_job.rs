//! Prepares the text of an exported file.

use crate::app::App;
use crate::shell::exporting::ExportFormat;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::export::{Format, export, html, space_time};
use epaxos_core::timeline::tree::{BranchId, RunTree};

impl App {
    /// Returns the displayed branch as a run of its own.
    pub fn shown_branch(&self) -> RunTree {
        let timeline = &self.context.timeline;
        timeline.run_tree.extract(timeline.position().0)
    }

    /// Returns the job that writes the displayed run in a format. It has its own copy of the run, so another
    /// thread can execute it.
    pub fn export_job(
        &self,
        format: ExportFormat,
    ) -> Box<dyn FnOnce() -> Result<String, String> + Send> {
        let cx = &self.context;
        let (run_tree, (branch, _)) = (&cx.timeline.run_tree, cx.timeline.position());
        match format {
            ExportFormat::View(Format::SpaceTime) => {
                let (view, part) = (cx.view().clone(), self.screens.diagram(cx));
                Box::new(move || Ok(space_time::picture(&view, &part)))
            }
            ExportFormat::View(format) => {
                let view = cx.view().clone();
                Box::new(move || Ok(export(format, &view)))
            }
            ExportFormat::Branch(format) => {
                let run = self.shown_branch();
                Box::new(move || format.write(&run, BranchId::MAIN))
            }
            ExportFormat::Comparison => {
                let run_tree = run_tree.clone();
                Box::new(move || comparison(run_tree, branch))
            }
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
