//! The list of held messages, and of the timers of paused replicas.

use crate::widgets::list::ListState;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// A row of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deliverable {
    /// A held message.
    Message(MessageId),
    /// The next timer of a replica whose clock stands still.
    Timer(ReplicaId),
}

impl Deliverable {
    /// Returns the input that the user can trigger with this row.
    pub(crate) fn input(self) -> PendingInput {
        match self {
            Self::Message(id) => PendingInput::Deliver(id),
            Self::Timer(replica) => PendingInput::Wake(replica),
        }
    }

    /// Returns the replica that receives the message, or whose timer this is.
    pub(crate) fn replica(self, view: &View) -> Option<ReplicaId> {
        match self {
            Self::Message(id) => view.in_flight.get(id).map(|flight| flight.envelope.to),
            Self::Timer(replica) => Some(replica),
        }
    }
}

/// The list of held messages, the oldest first, followed by the timers.
#[derive(Clone, Debug, Default)]
pub struct Deliverables {
    rows: Vec<Deliverable>,
    /// The number of messages in the list.
    pub messages: usize,
    /// The version of the view from which the rows were built.
    version: Option<u64>,
    /// The selected row.
    pub place: ListState,
    /// The selected item. It stays selected when rows appear or disappear before it. A timer counts
    /// only if the user selected it, so that new messages take the selection from a timer that was
    /// first by chance.
    chosen: Option<Deliverable>,
    /// Whether the user has moved the selection away from the next message.
    is_moved: bool,
    /// The replicas whose timers are left out.
    hidden_timers: ReplicaSet,
}

impl Deliverables {
    /// Returns the selected row.
    pub fn selected(&self) -> Option<Deliverable> {
        self.rows.get(self.place.selected).copied()
    }

    /// Returns the selected message.
    pub(crate) fn selected_message<'a>(&self, view: &'a View) -> Option<&'a Flight> {
        match self.selected()? {
            Deliverable::Message(id) => view.in_flight.get(id),
            Deliverable::Timer(_) => None,
        }
    }

    /// Returns all rows.
    pub fn rows(&self) -> &[Deliverable] {
        &self.rows
    }

    /// Moves the selection.
    pub(crate) fn move_by(&mut self, by: isize) {
        self.place.go(by, self.rows.len());
        self.select(self.place.selected);
    }

    /// Selects a row.
    pub(crate) fn select(&mut self, index: usize) {
        self.place.selected = index;
        self.chosen = self.rows.get(index).copied();
        self.is_moved = true;
    }

    /// Shows all rows, and selects one of them.
    pub(super) fn choose(&mut self, view: &View, row: Deliverable) {
        (self.chosen, self.is_moved) = (Some(row), true);
        self.rebuild(view, &Query::default());
    }

    /// Selects the message that a step delivers next, unless the user has chosen another row. Returns
    /// whether they have. Messages reach their gates in any order, so the first row can change.
    pub(super) fn follow(&mut self, next: Option<Deliverable>, height: usize) -> bool {
        self.is_moved &= self.chosen.is_some() && self.chosen != next;
        if !self.is_moved {
            self.place.selected = self.rows.iter().position(|row| Some(*row) == next).unwrap_or(0);
            self.place.keep_in_view(self.rows.len(), height);
            self.chosen = None;
        }
        self.is_moved
    }

    /// Leaves out the timers that the user may not fire.
    pub(super) fn hide_timers(&mut self, replicas: ReplicaSet) {
        if std::mem::replace(&mut self.hidden_timers, replicas) != replicas {
            self.reset();
        }
    }

    /// Discards the rows after a change of the filter. The next update builds them again.
    pub(crate) fn reset(&mut self) {
        self.version = None;
    }

    /// Rebuilds the rows if the view has changed, and keeps the selection visible.
    pub(crate) fn sync(&mut self, view: &View, query: &Query, height: usize) {
        if self.version != Some(view.version) {
            self.version = Some(view.version);
            self.rebuild(view, query);
        }
        self.place.keep_in_view(self.rows.len(), height);
        let by_hand = |row: &Deliverable| match row {
            Deliverable::Message(_) => true,
            Deliverable::Timer(_) => self.chosen == Some(*row),
        };
        self.chosen = self.selected().filter(by_hand);
    }

    fn rebuild(&mut self, view: &View, query: &Query) {
        self.rows.clear();
        let held = view.in_flight.held().filter(|flight| matches(query, view, flight));
        self.rows.extend(held.map(|flight| Deliverable::Message(flight.envelope.id)));
        self.messages = self.rows.len();
        if view.conditions.paused {
            let waiting = view.ids().filter(|id| !self.hidden_timers.contains(*id));
            let waiting = waiting.filter(|replica| matches_timer(query, view, *replica));
            self.rows.extend(waiting.map(Deliverable::Timer));
        }
        let chosen = self.chosen.and_then(|row| self.rows.iter().position(|own| *own == row));
        let among = self.messages.checked_sub(1).unwrap_or(self.rows.len());
        self.place.selected = chosen.unwrap_or(self.place.selected.min(among));
    }
}

fn matches(query: &Query, view: &View, flight: &Flight) -> bool {
    query.is_empty()
        || query.matches(&EventFields::of_flight(flight, view), || flight.envelope.to_string())
}

fn matches_timer(query: &Query, view: &View, replica: ReplicaId) -> bool {
    let Some((_, timer)) = view.replica(replica).timer else { return false };
    query.matches(&EventFields::of_timer(replica, timer), || format!("{replica} timer {timer}"))
}
