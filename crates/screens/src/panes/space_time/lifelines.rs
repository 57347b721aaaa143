//! The line of each lane at a row: a gap while the replica is down, and another line while it is sealed
//! or joins.

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::Entry;
use epaxos_observe::view::View;
use epaxos_observe::view::members::replaced_membership;
use epaxos_protocol::event::ChangeEvent;
use epaxos_protocol::terms::epoch::{Membership, Standing};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The replicas that are down, and the line of each one while it is up.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Down {
    replicas: ReplicaSet,
    lines: [Lifeline; REPLICAS_MAX],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Lifeline {
    #[default]
    Working,
    Joining,
    Sealed,
    /// The replica does not exist yet, or is removed.
    Absent,
}

impl Lifeline {
    fn of(membership: &Membership) -> Self {
        match membership.standing {
            Standing::Joining => Self::Joining,
            Standing::Removed(_) => Self::Absent,
            Standing::Member if membership.seal.is_some() => Self::Sealed,
            Standing::Member => Self::Working,
        }
    }
}

impl Down {
    /// Returns the state before the first entry that the log keeps.
    pub(super) fn at_start(view: &View) -> Self {
        let size = if view.log.truncated() == 0 {
            view.config.replicas()
        } else {
            view.quorums().replicas()
        };
        let mut start = Self::default();
        start.lines[size..].fill(Lifeline::Absent);
        start
    }

    /// Returns the state after the last entry.
    pub(super) fn now(view: &View) -> Self {
        let line = |index: usize| {
            view.replicas.get(index).map_or(Lifeline::Absent, |it| Lifeline::of(&it.membership))
        };
        Self {
            replicas: view.ids().filter(|id| !view.replica(*id).up).collect(),
            lines: std::array::from_fn(line),
        }
    }

    /// Whether a replica is down.
    fn contains(self, replica: ReplicaId) -> bool {
        self.replicas.contains(replica)
    }

    /// Returns the sign of a replica's line.
    pub(super) fn line(self, replica: ReplicaId) -> &'static str {
        match self.lines[replica.index()] {
            _ if self.contains(replica) => " ",
            Lifeline::Absent => " ",
            Lifeline::Working => "│",
            Lifeline::Joining => "┊",
            Lifeline::Sealed => "║",
        }
    }

    pub(super) fn record(&mut self, entry: &Entry) {
        let id = entry.step.replica;
        let line = &mut self.lines[id.index()];
        if let Some(membership) = replaced_membership(&entry.step.input) {
            *line = Lifeline::of(&membership);
        }
        let is_up = match &entry.step.input {
            StepInput::Show(shown) => shown.host.is_up(),
            StepInput::Crash | StepInput::Panic(_) | StepInput::Load(_) => false,
            StepInput::Restart | StepInput::Wipe(_) => true,
            _ => !self.replicas.contains(id),
        };
        if is_up {
            self.replicas.remove(id);
        } else {
            self.replicas.insert(id);
        }
        for change in entry.changes() {
            *line = match change {
                ChangeEvent::Sealed(_) => Lifeline::Sealed,
                ChangeEvent::Started(_) | ChangeEvent::Entered(_) => Lifeline::Working,
                ChangeEvent::Removed(_) => Lifeline::Absent,
                _ => *line,
            };
        }
    }
}
