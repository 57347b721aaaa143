//! Chooses the subject while the cluster runs: the user's selection, else the command that they typed last,
//! else one that the monitor picks.

use crate::context::Context;
use crate::context::demo::Demo;
use crate::context::observed::Observed;
use epaxos_core::explain::Story;
use epaxos_protocol::command::Command;
use epaxos_protocol::id::InstanceId;

impl Context {
    /// Returns the story, if the cluster keeps changing without the user: in slow motion, under a load,
    /// through other clients, or by timers. A branch always has it, since the user has asked what would happen.
    pub(crate) fn running_story(&self) -> Option<&Story> {
        let has_clients =
            self.view().load.is_some() || self.is_elsewhere() && self.derived.subject.is_picked;
        self.derived.subject.story().filter(|_| {
            has_clients
                || !self.showing().is_live()
                || !self.view().conditions.slow.is_off()
                || self.waits().next_actor().is_some()
        })
    }

    /// Selects a new instance, if it is the user's. Without a time to read, the selection follows all.
    pub(super) fn follow_proposal(&mut self, id: InstanceId, commands: &[Command]) {
        let Observed { proposals, requests, .. } = self.timeline.shown();
        let is_own = |command: &Command| {
            proposals.get(&command.request).is_some_and(|proposal| requests.is_latest(proposal))
        };
        let is_typed = commands.iter().any(is_own)
            && std::mem::take(&mut self.derived.subject.awaits_proposal);
        let is_next = if self.may_change_subject() {
            is_typed || self.clock.is_none() || self.is_stepping()
        } else {
            self.selection.instance.is_none()
        };
        if is_next {
            self.selection.instance = Some(id);
            self.derived.subject.is_picked = false;
        }
    }

    fn may_change_subject(&self) -> bool {
        self.selection.follow && !self.demo.as_ref().is_some_and(Demo::tells_recovery)
    }

    /// Continues the story, and begins the next one when it is due.
    pub(crate) fn sync_subject(&mut self) {
        if self.is_stepping() {
            return self.derived.subject.rest(self.timeline.view());
        }
        let now = self.picture_clock().unwrap_or_default();
        self.derived.subject.is_picked &= self.selection.follow || self.is_elsewhere();
        let mut has_changed =
            self.derived.subject.tell(self.timeline.view(), self.selection.instance, now);
        if self.may_change_subject()
            && self.clock.is_some()
            && !self.stands_still()
            && let Some(next) = self.derived.subject.successor(self.view(), now)
        {
            self.selection.instance = Some(next);
            self.derived.subject.is_picked = true;
            has_changed |= self.derived.subject.tell(self.timeline.view(), Some(next), now);
        }
        self.feedback.revision += u64::from(has_changed);
    }
}
