//! Gives each step a column. Concurrent steps share one, so a round trip is two columns wide whatever the size of
//! the cluster, as in the figures of the papers.

use std::sync::Arc;

use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_protocol::terms::id::REPLICAS_MAX;

/// The columns of the steps. Column 0 is for senders before the first step.
pub(super) struct Columns {
    /// The steps in their order, each with its column.
    of_steps: Vec<(EntryId, usize)>,
    /// The bookmarks within the diagram, each with the column that follows it.
    pub bookmarks: Vec<(usize, String)>,
    pub count: usize,
}

impl Columns {
    pub(super) fn of(entries: &[&Arc<Entry>], bookmarks: &[(EntryId, String)]) -> Self {
        let mut columns = Self { of_steps: Vec::new(), bookmarks: Vec::new(), count: 1 };
        let mut last_of_lane = [0; REPLICAS_MAX];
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
            // A message that was held for long must look late, too.
            let lag = if has_message { LAG_MAX } else { 0 };
            floor = floor.max((columns.count - 1).saturating_sub(lag));
            let sent = entry.cause.and_then(|cause| columns.get(cause)).unwrap_or(0);
            let last = &mut last_of_lane[entry.lane().index()];
            let column = floor.max(sent.max(*last) + 1);
            *last = column;
            floor = if has_message { floor } else { column };
            columns.of_steps.push((entry.id, column));
            columns.count = columns.count.max(column + 1);
        }
        columns
    }

    pub(super) fn get(&self, step: EntryId) -> Option<usize> {
        let index = self.of_steps.binary_search_by_key(&step, |(id, _)| *id).ok()?;
        Some(self.of_steps[index].1)
    }

    /// Returns the column at which the arrow to the column `arrival` begins, also if the diagram lacks the step.
    pub(super) fn sending(&self, step: Option<EntryId>, arrival: usize) -> usize {
        let first = self.of_steps.first().map(|(id, _)| *id);
        match step {
            Some(_) if step < first => 0,
            _ => step.and_then(|step| self.get(step)).unwrap_or(arrival - 1),
        }
    }
}

/// How many columns a step may stand to the left of an earlier, concurrent one.
const LAG_MAX: usize = 2;
