//! Starts and deletes branches.

use crate::context::observed::Origin;
use crate::context::{Context, Severity};
use crate::shell::action::PastAction;
use epaxos_core::control::cluster::Cluster;
use epaxos_core::timeline::tree::BranchId;

impl Context {
    /// Starts a branch at the displayed position, and shows it.
    pub(super) fn begin_branch(&mut self, name: Option<&str>) -> Result<(), String> {
        let (from, at) = self.timeline.position();
        let conditions = self.view().conditions.clone();
        if self.showing().is_live() {
            if let Some(ended) = self.timeline.branch().ended {
                return Err(format!("a branch cannot start here: {ended}"));
            }
            if self.seek_first(from, at, PastAction::Branch(name.map(str::to_owned))) {
                return Ok(());
            }
        }
        let id = self.timeline.run_tree.branch(from, at, &conditions, name)?;
        // A displayed replay is already at this position.
        match self.timeline.replay.as_ref().map(|replay| replay.cluster.clone()) {
            Some(cluster) => self.show_replay(id, at, cluster),
            None => self.jump(id, at)?,
        }
        // The load of the live cluster does not follow into a branch, and the charts mark its end.
        if self.view().load.is_none()
            && let Some(replay) = &mut self.timeline.replay
        {
            replay.cluster.set_load(None).map_err(|error| error.to_string())?;
            self.follow_replay(Origin::Branch);
        }
        let name = self.timeline.branch().name.clone();
        self.notify(format!("this is {name}, in the simulator"), Severity::Good);
        Ok(())
    }

    pub(super) fn delete_branch(&mut self, name: &str) -> Result<(), String> {
        let deleted = self.timeline.run_tree.named(name)?;
        if let Some(search) = self.jobs.search().filter(|search| search.from.0 == deleted) {
            return Err(format!(
                "a search for {} starts in this branch; cancel stops it",
                search.goal
            ));
        }
        let (branch, at) = self.timeline.position();
        if deleted == branch && deleted != BranchId::MAIN {
            let (from, at) = self.timeline.branch().fork.unwrap_or((BranchId::MAIN, at));
            if self.seek_first(from, at, PastAction::Delete(name.to_owned())) {
                return Ok(());
            }
            self.go_to(from, at)?;
        }
        self.timeline.run_tree.delete(deleted)?;
        self.timeline.bookmarks.retain(|_, (of, _)| *of != deleted);
        self.notify(format!("deleted {name}"), Severity::Plain);
        Ok(())
    }
}
