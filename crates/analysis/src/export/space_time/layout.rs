//! Gives each step a column. Concurrent steps share one, so a round trip is two columns wide whatever the size of
//! the cluster, as in the figures of the papers.

use std::collections::BTreeMap;
use std::sync::Arc;

use epaxos_observe::events::log::{Entry, EntryId};

/// The columns of the steps. Column 0 is for senders outside the diagram.
pub(super) struct Columns {
    of_step: BTreeMap<EntryId, usize>,
    /// The bookmarks within the diagram, each with the column that follows it.
    pub bookmarks: Vec<(usize, String)>,
    pub count: usize,
}

impl Columns {
    pub(super) fn of(entries: &[&Arc<Entry>], bookmarks: &[(EntryId, String)]) -> Self {
        let mut columns = Self { of_step: BTreeMap::new(), bookmarks: Vec::new(), count: 1 };
        let mut last_of_lane = BTreeMap::new();
        // No step may stand to the left of this column.
        let mut floor = 1;
        let mut unmarked = entries.first().map_or(0, |first| first.id);
        for entry in entries {
            for (_, name) in bookmarks.iter().filter(|(at, _)| (unmarked..=entry.id).contains(at)) {
                floor = columns.count;
                columns.bookmarks.push((floor, name.clone()));
            }
            unmarked = entry.id + 1;
            let has_message = entry.step.input.message().is_some();
            // A proposal, a fault or a timer has no cause in the diagram, but all earlier steps were over.
            if !has_message {
                floor = floor.max(columns.count - 1);
            }
            let sent =
                if has_message { entry.cause.and_then(|cause| columns.get(cause)) } else { None };
            let before = last_of_lane.get(&entry.lane()).copied().max(sent);
            let column = before.map_or(floor, |before| floor.max(before + 1));
            floor = if has_message { floor } else { column };
            last_of_lane.insert(entry.lane(), column);
            columns.of_step.insert(entry.id, column);
            columns.count = columns.count.max(column + 1);
        }
        columns
    }

    pub(super) fn get(&self, step: EntryId) -> Option<usize> {
        self.of_step.get(&step).copied()
    }
}
