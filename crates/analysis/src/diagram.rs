//! The layout of the space-time diagram, which the monitor paints as cells and a slide as SVG.
//!
//! Each replica is a horizontal line, and time runs from left to right. A step is a mark on the line of its replica.
//! An arrow leads to it from the step that has sent its message.

mod colours; // Which commands have a colour
mod columns; // Gives each step a column
mod lifelines; // Whether each replica works, is down or takes part in a change of the members
mod mark; // What a step or a message in flight shows

use std::sync::Arc;

use crate::diagram::columns::Columns;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};

pub use crate::diagram::colours::{COLOURS, Colours};
pub use crate::diagram::lifelines::{Lifeline, LifelineHistory};
pub use crate::diagram::mark::{Arrow, Fate, Item, Mark};

/// What a diagram is to show.
pub struct Content<'a> {
    /// The replicas that have a line, from top to bottom.
    pub lanes: Vec<ReplicaId>,
    /// Their steps, the oldest first.
    pub steps: Vec<&'a Arc<Entry>>,
    /// The messages that are in flight to them after these steps.
    pub flights: Vec<&'a Flight>,
    /// The bookmarks of the run, each with the number of steps before it.
    pub bookmarks: &'a [(EntryId, String)],
    /// The states of the replicas.
    pub lifelines: &'a LifelineHistory,
    /// How many columns have room. The earlier ones get no marks.
    pub columns_max: usize,
}

/// A diagram in columns. Column 0 is for senders before its first step.
pub struct Diagram {
    /// The lines of the replicas, from top to bottom.
    pub lanes: Vec<Lane>,
    /// The steps and the messages in flight, by their columns.
    pub marks: Vec<Mark>,
    /// The bookmarks, each with the column that follows it.
    pub bookmarks: Vec<(usize, String)>,
    /// The first column after the steps. The messages in flight end here or later.
    pub future: usize,
    /// The number of all columns.
    pub columns: usize,
}

/// The line of a replica.
pub struct Lane {
    /// The replica.
    pub replica: ReplicaId,
    /// Its states, each with the column at which it begins.
    pub states: Vec<(usize, Lifeline)>,
}

impl Diagram {
    /// Lays out a part of a run. The work does not depend on the rest of the run.
    pub fn new(view: &View, content: &Content) -> Self {
        let columns = Columns::of(&content.steps, content.bookmarks);
        let future = columns.count;
        let first = future.saturating_sub(content.columns_max);
        let mut marks = Vec::new();
        for entry in &content.steps {
            let Some(column) = columns.get(entry.id).filter(|column| *column >= first) else {
                continue;
            };
            marks.push(Mark::of_step(view, entry, column, columns.sending(entry.cause, column)));
        }
        let mut waiting = [0; REPLICAS_MAX];
        for flight in &content.flights {
            let before = &mut waiting[flight.envelope.to.index()];
            let sent_in = sending_step(view, flight);
            let sent = columns.sending(sent_in, future);
            marks.push(Mark::of_flight(view, flight, sent_in, future + *before, sent));
            *before += 1;
        }
        marks.sort_by_key(|mark| mark.column);
        let lane = |replica: &ReplicaId| Lane {
            replica: *replica,
            states: states(*replica, content, &columns),
        };
        Self {
            lanes: content.lanes.iter().map(lane).collect(),
            columns: marks.last().map_or(future, |last| future.max(last.column + 1)),
            marks,
            bookmarks: columns.bookmarks,
            future,
        }
    }
}

/// Returns the step that has sent a message. A duplicate comes from the same step as its original.
fn sending_step(view: &View, flight: &Flight) -> Option<EntryId> {
    match view.log.get(flight.entry) {
        Some(entry) if matches!(entry.step.input, StepInput::Duplicate(..)) => entry.cause,
        _ => Some(flight.entry),
    }
}

/// Returns the states of a replica during the steps. A change that a filter hides begins at the next step.
fn states(replica: ReplicaId, content: &Content, columns: &Columns) -> Vec<(usize, Lifeline)> {
    let first = content.steps.first().map_or(EntryId::MAX, |entry| entry.id);
    let mut states = vec![(0, content.lifelines.before(first, replica))];
    for entry in &content.steps {
        let state = content.lifelines.before(entry.id + 1, replica);
        if let Some(&(begun, before)) = states.last()
            && before != state
        {
            states.push((columns.get(entry.id).unwrap_or(0).max(begun), state));
        }
    }
    states
}
