//! The selection that several panes show.

use std::sync::Arc;

use crate::model::following::Following;
use crate::model::showing::Showing;
use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

/// The selected items.
#[derive(Clone, Debug)]
pub struct Selection {
    /// The selected instance.
    pub instance: Option<InstanceId>,
    /// Whether the selection follows the latest proposed instance.
    pub follow: bool,
    /// Whether `follow` is off only because the program selected another instance.
    pub follow_suspended: bool,
    /// The instance and `follow` from before the open answer, unless the user has selected since.
    before_answer: Option<(Option<InstanceId>, bool)>,
    /// The replica whose knowledge the panes show. None shows the knowledge of all replicas.
    pub observer: Option<ReplicaId>,
    /// The replica that has executed the most. Panes that need one observer use it by default.
    pub(crate) most_advanced: ReplicaId,
    /// The replica that receives proposals which name none.
    pub target: ReplicaId,
    /// The selected event. None while no visible pane lists events.
    pub event: Option<SelectedEvent>,
    /// The selected message or timer that the user can trigger.
    pub input: Option<PendingInput>,
    /// Whether the user has chosen it in place of the next message.
    pub(crate) is_input_chosen: bool,
    /// The items that the focused pane selects.
    pub focused: FocusedItem,
}

/// An event that the user selected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SelectedEvent {
    /// A log entry.
    Entry(EntryId),
    /// A message in flight.
    Message(MessageId),
}

/// The items that a pane selects. Commands that name no item use them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FocusedItem {
    /// The replica.
    pub replica: Option<ReplicaId>,
    /// The log entry.
    pub entry: Option<EntryId>,
    /// Whether the pane shows the effect of the selected message or timer.
    pub previews: bool,
}

impl Default for Selection {
    fn default() -> Self {
        Self {
            instance: None,
            follow: true,
            follow_suspended: false,
            before_answer: None,
            observer: None,
            most_advanced: ReplicaId(0),
            target: ReplicaId(0),
            event: None,
            input: None,
            is_input_chosen: false,
            focused: FocusedItem::default(),
        }
    }
}

impl Following for Selection {
    fn set_following(&mut self, follow: bool) {
        // The new state replaces a hold of the program or of an answer.
        self.follow_suspended = false;
        self.before_answer = None;
        self.follow = follow;
    }
}

impl Selection {
    /// Selects an instance for the user, and stops following the latest one.
    pub fn select(&mut self, instance: InstanceId) {
        self.instance = Some(instance);
        self.hold();
    }

    /// Whether the views of the selected instance stay behind the run.
    pub(crate) fn is_held(&self, showing: Showing) -> bool {
        // A challenge ends on the instance that decides it, and nothing newer can follow.
        let ends_challenge = self.follow_suspended && showing.is_of_challenge();
        !self.follow && !ends_challenge
    }

    /// Selects an instance for the program, not for the user.
    pub(crate) fn select_for_program(&mut self, instance: InstanceId) {
        let followed = self.follow || self.follow_suspended;
        self.select(instance);
        self.follow_suspended = followed;
    }

    /// Holds an instance until [`Self::end_answer`].
    pub(crate) fn select_for_answer(&mut self, instance: Option<InstanceId>) {
        self.before_answer.get_or_insert((self.instance, self.follow));
        self.instance = instance;
        self.follow = false;
    }

    /// Restores the selection from before an answer. Returns whether that has ended a hold.
    pub(crate) fn end_answer(&mut self) -> bool {
        let Some((instance, followed)) = self.before_answer.take() else { return false };
        self.instance = instance;
        self.follow = followed;
        followed
    }

    /// Returns the replica for a command that names none: the selected one, or the one that receives
    /// proposals.
    pub fn replica(&self) -> ReplicaId {
        self.focused.replica.unwrap_or(self.target)
    }

    /// Sends later proposals to a replica, unless it is removed.
    pub(crate) fn set_target(&mut self, replica: ReplicaId, view: &View) -> Result<(), String> {
        if view.replica(replica).is_removed() {
            return Err(format!("{replica} is removed; choose a member"));
        }
        self.target = replica;
        Ok(())
    }

    /// Returns the command that crashes the selected replica, or restarts it.
    pub(crate) fn crash_or_restart(&self, view: &View) -> ScriptCommand {
        let replica = self.replica();
        if view.replica(replica).up {
            ScriptCommand::Crash { replica }
        } else {
            ScriptCommand::Restart { replica }
        }
    }

    /// Changes to the knowledge of the next replica, and after the last one to that of all.
    pub(crate) fn next_observer(&mut self, view: &View) {
        self.observer = view.ids().nth(self.observer.map_or(0, |observer| observer.index() + 1));
    }

    pub(crate) fn select_newest(&mut self, view: &View) {
        self.instance = view.newest_proposal();
    }

    /// Returns the replica whose execution order the panes show.
    pub fn order_observer(&self) -> ReplicaId {
        self.observer.unwrap_or(self.most_advanced)
    }

    /// Returns the selected log entry.
    pub fn entry<'a>(&self, view: &'a View) -> Option<&'a Arc<Entry>> {
        match self.event? {
            SelectedEvent::Entry(id) => view.log.get(id),
            SelectedEvent::Message(_) => None,
        }
    }

    /// Returns the selected message, if it is in flight.
    pub(crate) fn flight<'a>(&self, view: &'a View) -> Option<&'a Flight> {
        match self.event? {
            SelectedEvent::Entry(_) => None,
            SelectedEvent::Message(id) => view.in_flight.get(id),
        }
    }

    /// Finds the replica that has executed the most. If several replicas have executed equally many,
    /// the current one stays, so that the lists do not jump.
    pub(crate) fn sync(&mut self, view: &View) {
        self.fit(view);
        let executed = |id: ReplicaId| view.replica(id).progress();
        let furthest = view.furthest();
        if executed(furthest) > executed(self.most_advanced) {
            self.most_advanced = furthest;
        }
    }

    /// Drops the replicas that a view lacks, and leaves a target that is removed.
    pub(crate) fn fit(&mut self, view: &View) {
        let exists = |id: &ReplicaId| id.index() < view.replicas.len();
        self.instance = self.instance.filter(|id| exists(&id.replica));
        if let Some((earlier, _)) = &mut self.before_answer {
            *earlier = earlier.filter(|id| exists(&id.replica));
        }
        self.observer = self.observer.filter(exists);
        self.focused.replica = self.focused.replica.filter(exists);
        self.most_advanced = Some(self.most_advanced).filter(exists).unwrap_or_default();
        if !exists(&self.target) || view.replica(self.target).is_removed() {
            let mut members = view.replicas_in(view.epoch_number());
            self.target = members.find(|id| view.replica(*id).is_available()).unwrap_or_default();
        }
    }

    /// Returns the items of the selected event, for commands that name none. The replica is the one
    /// at which the event happened, or the receiver of a message in flight.
    pub(crate) fn event_item(&self, view: &View) -> FocusedItem {
        let entry = self.entry(view);
        let receiver = self.flight(view).map(|flight| flight.envelope.to);
        FocusedItem {
            replica: receiver.or(entry.map(|entry| entry.step.replica)),
            entry: entry.map(|entry| entry.id),
            previews: true,
        }
    }

    /// Returns the selected event as text: a message in flight, or a log entry with its effects, as
    /// in the trace.
    pub(crate) fn event_text(&self, view: &View) -> Option<String> {
        if let Some(flight) = self.flight(view) {
            return Some(flight.envelope.to_string());
        }
        let entry = self.entry(view)?;
        let lines: Vec<String> = TraceLine::of(entry, 0).iter().map(ToString::to_string).collect();
        Some(format!("#{} {}", entry.id, lines.join("\n")))
    }
}
