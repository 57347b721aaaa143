//! A position among the steps of a run, or among the lines of its trace. New ones appear at the end, and the
//! oldest are truncated.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use crate::model::following::Following;
use crate::widgets::list::ListState;
use crate::widgets::pane::ListFilter;
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// What a list has a row for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Unit {
    #[default]
    Step,
    /// A single event, as a pipe prints it.
    Line,
}

/// The displayed rows and the selection. The list identifies rows by their numbers in the run, so that the
/// position does not change when older ones are truncated.
#[derive(Clone, Debug)]
pub struct RunList {
    /// The filter.
    pub filter: ListFilter,
    unit: Unit,
    /// The replicas whose steps have no rows.
    hidden: ReplicaSet,
    /// The numbers of the displayed rows. Empty while it displays all.
    matches: VecDeque<u64>,
    /// The first row that was not compared with the filter.
    scanned: u64,
    /// The number of switches between clusters before the last update. The rows of another cluster
    /// have other numbers.
    switches: u64,
    selected: u64,
    top: u64,
    /// Whether the selection follows the latest row.
    pub follow: bool,
}

impl Default for RunList {
    fn default() -> Self {
        Self {
            filter: ListFilter::default(),
            unit: Unit::default(),
            hidden: ReplicaSet::NONE,
            matches: VecDeque::new(),
            scanned: 0,
            switches: 0,
            selected: 0,
            top: 0,
            follow: true,
        }
    }
}

impl Following for RunList {
    fn set_following(&mut self, follow: bool) {
        self.follow = follow;
    }
}

impl RunList {
    /// Discards the matches, after a change of the filter or of the cluster.
    pub(crate) fn reset(&mut self) {
        self.matches.clear();
        self.scanned = 0;
    }

    pub(crate) fn unit(&self) -> Unit {
        self.unit
    }

    /// Changes between steps and lines. The selection stays at its step.
    pub(crate) fn change_unit(&mut self, view: &View) {
        let held = self.held_step(view);
        self.unit = if self.unit == Unit::Step { Unit::Line } else { Unit::Step };
        self.reset();
        self.scan(view, self.switches);
        if let Some(step) = held {
            self.select_step(view, step);
            self.top = self.selected;
        }
    }

    pub(crate) fn hidden(&self) -> ReplicaSet {
        self.hidden
    }

    pub(crate) fn set_hidden(&mut self, hidden: ReplicaSet) {
        self.hidden = hidden;
        self.reset();
    }

    /// Whether it leaves out some rows.
    pub fn is_filtered(&self) -> bool {
        self.filter.is_active() || !self.hidden.is_empty()
    }

    /// Returns the numbers of all rows that the view keeps.
    pub(crate) fn kept(&self, view: &View) -> Range<u64> {
        match self.unit {
            Unit::Step => view.log.truncated()..view.log.len(),
            Unit::Line => view.trace_truncated()..view.trace_len,
        }
    }

    /// Returns how many rows are displayed.
    pub fn len(&self, view: &View) -> usize {
        self.index_from(view, u64::MAX)
    }

    /// Returns the index of the first displayed row with this number or a higher one.
    pub(crate) fn index_from(&self, view: &View, number: u64) -> usize {
        if self.is_filtered() {
            return self.matches.partition_point(|shown| *shown < number);
        }
        let kept = self.kept(view);
        usize::try_from(number.clamp(kept.start, kept.end) - kept.start).unwrap_or(usize::MAX)
    }

    /// Returns the number of a displayed row.
    pub(crate) fn number(&self, view: &View, index: usize) -> Option<u64> {
        if self.is_filtered() {
            return self.matches.get(index).copied();
        }
        let kept = self.kept(view);
        Some(kept.start.saturating_add(index as u64)).filter(|number| kept.contains(number))
    }

    /// Returns a displayed line. `None` in a list of steps.
    pub(crate) fn line<'a>(&self, view: &'a View, index: usize) -> Option<&'a TraceLine> {
        match self.unit {
            Unit::Line => line(view, self.number(view, index)?),
            Unit::Step => None,
        }
    }

    /// Returns the step of a displayed row.
    pub(crate) fn step<'a>(&self, view: &'a View, index: usize) -> Option<&'a Arc<Entry>> {
        self.step_of(view, self.number(view, index)?)
    }

    fn step_of<'a>(&self, view: &'a View, number: u64) -> Option<&'a Arc<Entry>> {
        match self.unit {
            Unit::Step => view.log.get(number),
            Unit::Line => line(view, number).map(|line| &line.entry),
        }
    }

    /// Returns the step of the selected row.
    pub fn selected_step<'a>(&self, view: &'a View) -> Option<&'a Arc<Entry>> {
        self.step(view, self.place(view).selected)
    }

    /// Returns the selected step, if the user holds the list there.
    pub(crate) fn held_step(&self, view: &View) -> Option<EntryId> {
        if self.follow { None } else { self.selected_step(view).map(|entry| entry.id) }
    }

    /// Returns the position among the displayed rows.
    pub(crate) fn place(&self, view: &View) -> ListState {
        let last = self.len(view).saturating_sub(1);
        let index = |number| self.index_from(view, number).min(last);
        ListState::new(index(self.selected), index(self.top))
    }

    /// Moves the selection. An upward move stops following; a move down to the last row resumes it.
    pub(crate) fn move_by(&mut self, view: &View, by: isize) {
        let mut place = self.place(view);
        let length = self.len(view);
        place.go(by, length);
        self.after_move(by, place.selected + 1 >= length);
        self.set_place(view, place);
    }

    /// Selects a displayed row, for the user.
    pub(crate) fn select(&mut self, view: &View, index: usize) {
        let place = ListState::new(index, self.place(view).offset);
        self.hold();
        self.set_place(view, place);
    }

    /// Selects the first row of a step or of a later one, until the cluster continues.
    pub(crate) fn select_step(&mut self, view: &View, step: EntryId) {
        let number = match self.unit {
            Unit::Step => step,
            Unit::Line => {
                let before = view.trace.partition_point(|line| line.entry.id < step);
                view.trace_truncated() + before as u64
            }
        };
        self.select(view, self.index_from(view, number).min(self.len(view).saturating_sub(1)));
    }

    fn set_place(&mut self, view: &View, place: ListState) {
        self.selected = self.number(view, place.selected).unwrap_or(0);
        self.top = self.number(view, place.offset).unwrap_or(0);
    }

    /// Adds the new rows that match the filter, and removes truncated ones. `switches` is the
    /// number of switches between clusters so far.
    pub(crate) fn scan(&mut self, view: &View, switches: u64) {
        if self.switches != switches {
            self.switches = switches;
            self.reset();
        }
        let kept = self.kept(view);
        if self.is_filtered() {
            for number in self.scanned.max(kept.start)..kept.end {
                if self.is_match(view, number) {
                    self.matches.push_back(number);
                }
            }
            while self.matches.front().is_some_and(|first| *first < kept.start) {
                self.matches.pop_front();
            }
        }
        self.scanned = kept.end;
    }

    fn is_match(&self, view: &View, number: u64) -> bool {
        let query = self.filter.query();
        let line_matches = |line: &TraceLine| {
            query.matches(&EventFields::of_line(line, view), || line.to_string())
        };
        if self.unit == Unit::Line {
            return line(view, number).is_some_and(line_matches);
        }
        let Some(entry) = view.log.get(number) else { return false };
        // A message belongs to the step that receives it, unless the filter asks for its sending.
        let sends_match =
            || query.names_event("send") && TraceLine::of(entry, 0).iter().any(line_matches);
        !self.hidden.contains(entry.lane()) && (view.entry_matches(entry, query) || sends_match())
    }

    /// Follows the latest row, and keeps the selection visible.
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

/// Returns the line of the trace with this number.
fn line(view: &View, number: u64) -> Option<&TraceLine> {
    view.trace.get(usize::try_from(number.checked_sub(view.trace_truncated())?).ok()?)
}
