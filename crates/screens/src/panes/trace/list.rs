//! The position in the trace. New lines appear at its end, and the oldest are truncated.

use std::collections::VecDeque;

use crate::model::following::Following;
use crate::widgets::list::ListState;
use crate::widgets::pane::ListFilter;
use epaxos_observe::events::log::EntryId;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;

/// The displayed lines and the selection. The list identifies lines by their numbers, so that the
/// position does not change when older lines are truncated.
#[derive(Clone, Debug)]
pub struct TraceList {
    /// The filter.
    pub filter: ListFilter,
    /// The numbers of the lines that match the filter. Empty without a filter.
    matches: VecDeque<u64>,
    /// The first line that was not compared with the filter.
    scanned: u64,
    /// The number of switches between clusters before the last update. The lines of another cluster
    /// have other numbers.
    switches: u64,
    selected: u64,
    top: u64,
    /// Whether the selection follows the latest line.
    pub follow: bool,
}

impl Default for TraceList {
    fn default() -> Self {
        Self {
            filter: ListFilter::default(),
            matches: VecDeque::new(),
            scanned: 0,
            switches: 0,
            selected: 0,
            top: 0,
            follow: true,
        }
    }
}

impl Following for TraceList {
    fn set_following(&mut self, follow: bool) {
        self.follow = follow;
    }
}

impl TraceList {
    /// Discards the matches, after a change of the filter or of the cluster.
    pub(crate) fn reset(&mut self) {
        self.matches.clear();
        self.scanned = 0;
    }

    /// Whether a filter is active.
    pub fn is_filtered(&self) -> bool {
        self.filter.is_active()
    }

    /// Returns how many lines are displayed.
    pub fn len(&self, view: &View) -> usize {
        if self.is_filtered() { self.matches.len() } else { view.trace.len() }
    }

    /// Returns a displayed line.
    pub(crate) fn line<'a>(&self, view: &'a View, index: usize) -> Option<&'a TraceLine> {
        let index = if self.is_filtered() {
            let number = *self.matches.get(index)?;
            usize::try_from(number.checked_sub(view.trace_truncated())?).ok()?
        } else {
            index
        };
        view.trace.get(index)
    }

    /// Returns the selected line.
    pub fn selected<'a>(&self, view: &'a View) -> Option<&'a TraceLine> {
        self.line(view, self.place(view).selected)
    }

    /// Returns the position in the list of displayed lines.
    pub(crate) fn place(&self, view: &View) -> ListState {
        let last = self.len(view).saturating_sub(1);
        let index = |number: u64| {
            if self.is_filtered() {
                self.matches.partition_point(|shown| *shown < number)
            } else {
                usize::try_from(number.saturating_sub(view.trace_truncated())).unwrap_or(last)
            }
        };
        ListState::new(index(self.selected).min(last), index(self.top).min(last))
    }

    /// Moves the selection. An upward move stops following; a move down to the last line resumes
    /// it.
    pub(crate) fn move_by(&mut self, view: &View, by: isize) {
        let mut place = self.place(view);
        let length = self.len(view);
        place.go(by, length);
        self.after_move(by, place.selected + 1 >= length);
        self.set_place(view, place);
    }

    /// Selects a displayed line, for the user.
    pub(crate) fn select(&mut self, view: &View, index: usize) {
        let place = ListState::new(index, self.place(view).offset);
        self.hold();
        self.set_place(view, place);
    }

    /// Selects the first line of an entry or of a later one, until the cluster continues.
    pub(crate) fn select_entry(&mut self, view: &View, entry: EntryId) {
        let before = |line: &TraceLine| line.entry.id < entry;
        let index = if self.is_filtered() {
            let truncated = view.trace_truncated();
            let index = |number: &u64| usize::try_from(number.saturating_sub(truncated)).ok();
            self.matches.partition_point(|number| {
                index(number).and_then(|index| view.trace.get(index)).is_some_and(before)
            })
        } else {
            view.trace.partition_point(before)
        };
        self.select(view, index.min(self.len(view).saturating_sub(1)));
    }

    fn set_place(&mut self, view: &View, place: ListState) {
        let number = |index| self.line(view, index).map(|line| line.n);
        let (selected, top) = (number(place.selected), number(place.offset));
        self.selected = selected.unwrap_or(0);
        self.top = top.unwrap_or(0);
    }

    /// Adds the new lines that match the filter, and removes truncated ones. `switches` is the
    /// number of switches between clusters so far.
    pub(crate) fn scan(&mut self, view: &View, switches: u64) {
        if self.switches != switches {
            self.switches = switches;
            self.reset();
        }
        if self.is_filtered() {
            let truncated = view.trace_truncated();
            let new = usize::try_from(self.scanned.saturating_sub(truncated)).unwrap_or(usize::MAX);
            let lines = view.trace.range(new.min(view.trace.len())..);
            let query = self.filter.query();
            let matching = lines.filter(|line| {
                query.matches(&EventFields::of_line(line, view), || line.to_string())
            });
            self.matches.extend(matching.map(|line| line.n));
            while self.matches.front().is_some_and(|first| *first < truncated) {
                self.matches.pop_front();
            }
        }
        self.scanned = view.trace_len;
    }

    /// Follows the latest line, and keeps the selection visible.
    pub(crate) fn keep_in_view(&mut self, view: &View, height: usize) {
        let mut place = self.place(view);
        let length = self.len(view);
        if self.follow {
            place.selected = length.saturating_sub(1);
        }
        place.keep_in_view(length, height);
        self.set_place(view, place);
    }
}
