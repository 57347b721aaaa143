//! Executes the commands for time travel and branches.

use crate::context::observed::Origin;
use crate::context::{Context, Severity};
use crate::effect::UiEffect;
use crate::shell::timeline_command::{Destination, TimelineCommand};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::timeline::link;
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::command::text;

impl Context {
    pub(crate) fn execute_timeline_command(
        &mut self,
        command: TimelineCommand,
    ) -> Result<(), String> {
        let (branch, at) = self.timeline.position();
        match command {
            TimelineCommand::GoTo(destination) => self.go_to_destination(&destination)?,
            TimelineCommand::Bookmark(name) => {
                let name = self.timeline.bookmark(name);
                let name = text(name.as_bytes());
                self.notify(format!("goto {name} returns to this position"), Severity::Good);
            }
            TimelineCommand::Branch(name) => self.begin_branch(name.as_deref())?,
            TimelineCommand::Branches => {
                self.show_result("branches".to_owned(), Ok(self.timeline.list_branches()));
            }
            TimelineCommand::Switch(name) => {
                self.go_to(self.timeline.run_tree.named(&name)?, u64::MAX)?;
                self.report_position(Ok(()));
            }
            TimelineCommand::Delete(name) => self.delete_branch(&name)?,
            TimelineCommand::Rename(old, new) => {
                let id = old.map_or(Ok(branch), |old| self.timeline.run_tree.named(&old))?;
                self.timeline.run_tree.rename(id, &new)?;
            }
            TimelineCommand::WhatIf(entry, change, name) => {
                self.what_if(entry, &change, name.as_deref())?;
            }
            TimelineCommand::Compare(one, other) => {
                self.compare(one.as_deref(), other.as_deref())?;
            }
            TimelineCommand::Find(goal) => self.find(goal)?,
            TimelineCommand::Cancel => self.cancel()?,
            TimelineCommand::Token => self.feedback.effects.push(UiEffect::CopyToken),
            TimelineCommand::Share if !self.front_end().is_in_browser() => {
                return Err("only the web page has links; here, token copies this branch".into());
            }
            TimelineCommand::Share => {
                let fragment = link::fragment_of(&self.timeline.run_tree, branch, at)?;
                self.feedback.effects.push(UiEffect::CopyLink(fragment));
            }
            TimelineCommand::RunLive if self.front_end().is_in_browser() => {
                let advice = "give the link of share to epaxos-tui replay --live";
                return Err(format!("a web page has no gRPC; {advice}"));
            }
            TimelineCommand::RunLive => {
                let name = &self.timeline.branch().name;
                self.notify(format!("repeating {name} on a new cluster"), Severity::Plain);
                self.feedback.effects.push(UiEffect::RunLive);
            }
        }
        Ok(())
    }

    pub(super) fn go_to_destination(&mut self, destination: &Destination) -> Result<(), String> {
        let is_now = *destination == Destination::Now;
        if is_now && self.timeline.is_live() {
            let left = self.timeline.branch();
            let way_back =
                left.fork.map(|_| format!("; switch {} returns to the branch", left.name));
            self.show_live();
            self.notify(
                format!("this is the live cluster{}", way_back.unwrap_or_default()),
                Severity::Plain,
            );
        } else {
            let (branch, at) = self.timeline.resolve_destination(destination)?;
            self.go_to(branch, at)?;
            self.report_position(Ok(()));
        }
        if is_now {
            self.release_views();
        }
        Ok(())
    }

    /// Starts a branch at the displayed position, and shows it.
    pub(super) fn begin_branch(&mut self, name: Option<&str>) -> Result<(), String> {
        let (from, at) = self.timeline.position();
        let conditions = self.view().conditions.clone();
        if self.showing().is_live() {
            if let Some(ended) = self.timeline.branch().ended {
                return Err(format!("a branch cannot start here: {ended}"));
            }
            if self.seek_first(from, at, &TimelineCommand::Branch(name.map(str::to_owned))) {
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

    fn delete_branch(&mut self, name: &str) -> Result<(), String> {
        let deleted = self.timeline.run_tree.named(name)?;
        if let Some(search) = self.jobs.search.as_ref().filter(|search| search.starts_in(deleted)) {
            return Err(format!(
                "a search for {} starts in this branch; cancel stops it",
                search.goal
            ));
        }
        let (branch, at) = self.timeline.position();
        if deleted == branch && deleted != BranchId::MAIN {
            let (from, at) = self.timeline.branch().fork.unwrap_or((BranchId::MAIN, at));
            if self.seek_first(from, at, &TimelineCommand::Delete(name.to_owned())) {
                return Ok(());
            }
            self.go_to(from, at)?;
        }
        self.timeline.run_tree.delete(deleted)?;
        self.timeline.bookmarks.retain(|_, (of, _)| *of != deleted);
        self.notify(format!("deleted {name}"), Severity::Plain);
        Ok(())
    }

    /// Changes a step in a new branch, and shows the result. Without a number, this is the selected
    /// step or the last one.
    fn what_if(
        &mut self,
        at: Option<u64>,
        change: &StepChange,
        name: Option<&str>,
    ) -> Result<(), String> {
        self.check_no_challenge()?;
        let (of, here) = self.timeline.position();
        let default = || self.selection.focused.entry.or(here.checked_sub(1));
        let at = at.or_else(default).ok_or("the run has no step to change")?;
        let command = TimelineCommand::WhatIf(Some(at), change.clone(), name.map(str::to_owned));
        if self.seek_first(of, at, &command) {
            return Ok(());
        }
        let what_if = self.timeline.run_tree.start_what_if(of, at, change, name)?;
        self.continue_what_if(Box::new(what_if))
    }
}
