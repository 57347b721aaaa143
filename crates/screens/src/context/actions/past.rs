//! Performs the actions that go to another step, or work with branches.

use crate::context::Context;
use crate::context::Severity;
use crate::context::showing::Showing;
use crate::shell::action::Destination;
use crate::shell::action::PastAction;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_protocol::command::text;

impl Context {
    pub(crate) fn travel(&mut self, action: PastAction) -> Result<(), String> {
        match action {
            PastAction::StepBack => self.take_back(1),
            PastAction::Back(count) if self.lesson().is_some() && self.showing().is_lesson() => {
                self.turn_pages_back(count)
            }
            PastAction::Back(count) => self.take_back(count),
            PastAction::Start if self.showing().is_of_challenge() => self.restart_challenge(),
            PastAction::Start => self.go_to_destination(&Destination::Start)?,
            PastAction::GoTo(destination) => self.go_to_destination(&destination)?,
            PastAction::PreviousAction => self.go_along(self.timeline.nearest_action(false)),
            PastAction::NextAction => self.go_along(self.timeline.nearest_action(true)),
            PastAction::PreviousFork => self.go_along(self.timeline.nearest_fork(false)),
            PastAction::NextFork => self.go_along(self.timeline.nearest_fork(true)),
            PastAction::Bookmark(name) => {
                let name = self.timeline.bookmark(name);
                let name = text(name.as_bytes());
                self.notify(format!("goto {name} returns to this position"), Severity::Good);
            }
            PastAction::Branch(name) => self.begin_branch(name.as_deref())?,
            PastAction::Branches => {
                self.show_result("branches".to_owned(), Ok(self.timeline.list_branches()))
            }
            PastAction::Switch(name) => {
                self.go_to(self.timeline.run_tree.named(&name)?, u64::MAX)?;
                self.report_position(Ok(()));
            }
            PastAction::Delete(name) => self.delete_branch(&name)?,
            PastAction::Rename(old, new) => {
                let (shown, _) = self.timeline.position();
                let id = old.map_or(Ok(shown), |old| self.timeline.run_tree.named(&old))?;
                self.timeline.run_tree.rename(id, &new)?;
            }
            PastAction::WhatIf(entry, change, name) => {
                self.what_if(entry, &change, name.as_deref())?
            }
            PastAction::Compare(one, other) => self.compare(one.as_deref(), other.as_deref())?,
        }
        Ok(())
    }

    /// Goes back by moves of a challenge, or else by steps, at most to the start.
    pub(crate) fn take_back(&mut self, count: u32) {
        if self.showing() != Showing::Challenge {
            return self.step_back(count.into());
        }
        self.playback.on = false;
        for _ in 0..count {
            let before = self.timeline.position();
            self.undo_move();
            if self.timeline.position() == before {
                break;
            }
        }
    }

    fn go_to_destination(&mut self, destination: &Destination) -> Result<(), String> {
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

    /// Changes a step in a new branch, and shows the result. Without a number, this is the selected
    /// step or the last one.
    fn what_if(
        &mut self,
        at: Option<u64>,
        change: &StepChange,
        name: Option<&str>,
    ) -> Result<(), String> {
        let (of, here) = self.timeline.position();
        let default = || self.selection.focused.entry.or(here.checked_sub(1));
        let at = at.or_else(default).ok_or("the run has no step to change")?;
        let command = PastAction::WhatIf(Some(at), change.clone(), name.map(str::to_owned));
        if self.seek_first(of, at, command) {
            return Ok(());
        }
        let what_if = self.timeline.run_tree.start_what_if(of, at, change, name)?;
        self.continue_what_if(Box::new(what_if))
    }
}
