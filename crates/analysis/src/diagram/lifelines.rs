//! Whether each replica works, is down or takes part in a change of the members, at each step of the log.

use std::collections::VecDeque;

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_observe::view::members::replaced_membership;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::terms::epoch::{Membership, Standing};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

/// The state of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lifeline {
    /// It is a member, and up.
    #[default]
    Working,
    /// It has crashed.
    Down,
    /// It waits to become a member.
    Joining,
    /// It has stopped voting, so that its epoch can end.
    Sealed,
    /// It does not exist yet, or is removed.
    Absent,
}

/// The states of all replicas since the first step that the log keeps.
#[derive(Clone, Debug, Default)]
pub struct LifelineHistory {
    /// Each change, with the first step after it. The first one stands for all earlier steps, too.
    changes: VecDeque<(EntryId, States)>,
    /// The first step that it has not read.
    unread: EntryId,
}

impl LifelineHistory {
    /// Reads the new steps of a run.
    pub fn follow(&mut self, view: &View) {
        let first = view.log.truncated();
        if self.changes.is_empty() || self.unread < first {
            self.changes = VecDeque::from([(first, States::at_start(view))]);
            self.unread = first;
        }
        for entry in (self.unread..view.log.len()).filter_map(|id| view.log.get(id)) {
            let Some((_, before)) = self.changes.back() else { continue };
            let id = entry.step.replica.index();
            let state = before.0[id].after(entry);
            if state != before.0[id] {
                let mut states = *before;
                states.0[id] = state;
                self.changes.push_back((entry.id + 1, states));
            }
        }
        self.unread = view.log.len();
        while self.changes.get(1).is_some_and(|(since, _)| *since <= first) {
            self.changes.pop_front();
        }
    }

    /// Returns the state of a replica before a step.
    pub(super) fn before(&self, step: EntryId, replica: ReplicaId) -> Lifeline {
        let index = self.changes.partition_point(|(since, _)| *since <= step).saturating_sub(1);
        let Some((_, states)) = self.changes.get(index) else { return Lifeline::Working };
        match states.0[replica.index()] {
            State { is_down: true, role } if role != Lifeline::Absent => Lifeline::Down,
            State { role, .. } => role,
        }
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct States([State; REPLICAS_MAX]);

/// A replica keeps its role through a crash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct State {
    role: Lifeline,
    is_down: bool,
}

impl States {
    /// Returns the states before the first step that the log keeps.
    fn at_start(view: &View) -> Self {
        let mut states = Self([State { role: Lifeline::Absent, is_down: false }; REPLICAS_MAX]);
        if view.log.truncated() == 0 {
            states.0[..view.config.replicas()].fill(State::default());
            return states;
        }
        // The crash itself may be truncated. The next start or stop tells, or else the present.
        for id in view.replicas_in(view.epoch_number()) {
            let mut own = view.log.iter().filter(|entry| entry.step.replica == id);
            let is_down = own.find_map(|entry| match entry.step.input {
                StepInput::Restart => Some(true),
                StepInput::Crash | StepInput::Panic(_) => Some(false),
                _ => None,
            });
            let is_down = is_down.unwrap_or(!view.replica(id).up);
            states.0[id.index()] = State { role: Lifeline::Working, is_down };
        }
        states
    }
}

impl State {
    /// Returns the state after a step of the replica.
    fn after(mut self, entry: &Entry) -> Self {
        if let Some(membership) = replaced_membership(&entry.step.input) {
            self.role = role(&membership);
        }
        self.is_down = match &entry.step.input {
            StepInput::Show(shown) => !shown.host.is_up(),
            StepInput::Crash | StepInput::Panic(_) | StepInput::Load(_) => true,
            StepInput::Restart | StepInput::Wipe(_) => false,
            _ => self.is_down,
        };
        for change in entry.changes() {
            self.role = match change {
                ChangeEvent::Sealed(_) => Lifeline::Sealed,
                ChangeEvent::Started(_) | ChangeEvent::Entered(_) => Lifeline::Working,
                ChangeEvent::Removed(_) => Lifeline::Absent,
                _ => self.role,
            };
        }
        self
    }
}

fn role(membership: &Membership) -> Lifeline {
    match membership.standing {
        Standing::Joining => Lifeline::Joining,
        Standing::Removed(_) => Lifeline::Absent,
        Standing::Member if membership.seal.is_some() => Lifeline::Sealed,
        Standing::Member => Lifeline::Working,
    }
}
