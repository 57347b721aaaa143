//! The state of the space-time diagram: its rows, the selection and the zoom.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use crate::model::following::Following;
use crate::widgets::list::ListState;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::events::log::{Entry, EntryId};
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::network::query::Query;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::{MessageId, ReplicaId};

pub(crate) use crate::panes::space_time::lifelines::Down;

/// The size of an event in the diagram.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Zoom {
    /// At most one character, so that hundreds of events are visible.
    Overview,
    /// One line.
    #[default]
    One,
    /// Two lines, the second one for the effects.
    Two,
    /// Three lines, for presentations.
    Three,
}

impl Zoom {
    /// Returns how many lines an event takes.
    pub(crate) fn lines(self) -> usize {
        match self {
            Self::Overview | Self::One => 1,
            Self::Two => 2,
            Self::Three => 3,
        }
    }

    /// Returns the next larger size.
    #[must_use]
    pub(crate) fn larger(self) -> Self {
        match self {
            Self::Overview => Self::One,
            Self::One => Self::Two,
            Self::Two | Self::Three => Self::Three,
        }
    }

    /// Returns the next smaller size.
    fn smaller(self) -> Self {
        match self {
            Self::Three => Self::Two,
            Self::Two => Self::One,
            Self::One | Self::Overview => Self::Overview,
        }
    }
}

/// A row of the diagram.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventRow {
    /// The log entry.
    pub entry: EntryId,
    /// The index of the effect, if the row shows an answer to a client.
    pub reply: Option<usize>,
    /// Further entries in the same row: successive deliveries of the same broadcast.
    pub also: Vec<EntryId>,
    /// The replicas that were down at that time.
    pub down: Down,
}

/// A selectable item of the diagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiagramItem {
    /// The row with this number, counted from the first row of the run.
    Row(u64),
    /// A message in flight.
    Flight(MessageId),
}

/// A selection to restore later.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SavedSelection {
    selected: DiagramItem,
    follow: bool,
}

/// The entries of the selected and of the first visible row, to find them after a rescan.
#[derive(Clone, Copy, Debug)]
struct RowAnchors {
    selected: Option<EntryId>,
    top: Option<EntryId>,
}

/// The rows of the diagram and the selection.
#[derive(Clone, Debug)]
pub struct SpaceTime {
    rows: VecDeque<EventRow>,
    /// How many rows were truncated.
    truncated: u64,
    scan: Scan,
    pub flights: Flights,
    /// The positions to restore after a rescan.
    anchors: Option<RowAnchors>,
    query: Query,
    hidden: BTreeSet<ReplicaId>,
    folds: bool,
    zoom: ZoomChoice,
    /// Whether to dim the events that are concurrent with the selected one.
    pub cone: bool,
    selected: DiagramItem,
    top: u64,
    /// Whether the selection follows the latest event.
    pub follow: bool,
    pub lane: Lane,
}

/// How far the rows have followed the log.
#[derive(Clone, Debug, Default)]
struct Scan {
    /// The first log entry without a row. Earlier entries were processed.
    next: EntryId,
    down: Down,
    version: Option<u64>,
}

/// The messages in flight that match the filter.
#[derive(Clone, Debug, Default)]
pub struct Flights {
    /// The displayed ones, the oldest first, up to [`FLIGHTS_MAX`].
    shown: Vec<MessageId>,
    pub total: usize,
    /// The index of the selected one.
    selected: usize,
}

/// The size of an event.
#[derive(Clone, Debug)]
struct ZoomChoice {
    chosen: Option<Zoom>,
    default: Zoom,
}

/// The selected lane.
#[derive(Clone, Debug, Default)]
pub struct Lane {
    pub index: usize,
    /// The item that was selected when the user last selected a lane.
    chosen_at: Option<DiagramItem>,
}

impl Default for SpaceTime {
    fn default() -> Self {
        Self {
            rows: VecDeque::new(),
            truncated: 0,
            scan: Scan::default(),
            flights: Flights::default(),
            anchors: None,
            query: Query::default(),
            hidden: BTreeSet::new(),
            folds: false,
            zoom: ZoomChoice { chosen: None, default: Zoom::default() },
            cone: false,
            selected: DiagramItem::Row(0),
            top: 0,
            follow: true,
            lane: Lane::default(),
        }
    }
}

impl Following for SpaceTime {
    fn set_following(&mut self, follow: bool) {
        self.follow = follow;
    }
}

impl SpaceTime {
    /// Returns the rows.
    pub fn rows(&self) -> &VecDeque<EventRow> {
        &self.rows
    }

    /// Returns the displayed messages in flight.
    pub(crate) fn flights(&self) -> &[MessageId] {
        &self.flights.shown
    }

    /// Returns the selected item.
    pub(crate) fn selected_item(&self) -> DiagramItem {
        self.selected
    }

    /// Returns the selection, for [`SpaceTime::restore`].
    pub(crate) fn selection(&self) -> SavedSelection {
        let Self { selected, follow, .. } = *self;
        SavedSelection { selected, follow }
    }

    /// Restores a selection.
    pub(crate) fn restore(&mut self, selection: SavedSelection) {
        self.selected = selection.selected;
        self.follow = selection.follow;
        self.scan.version = None;
    }

    /// Returns the selected row.
    pub(crate) fn row(&self) -> Option<&EventRow> {
        match self.selected {
            DiagramItem::Row(number) => self.rows.get(self.index(number)?),
            DiagramItem::Flight(_) => None,
        }
    }

    /// Returns the log entry of the selected row.
    pub fn entry<'a>(&self, view: &'a View) -> Option<&'a Arc<Entry>> {
        view.log.get(self.row()?.entry)
    }

    /// Returns the selected message, if it is in flight.
    pub fn flight<'a>(&self, view: &'a View) -> Option<&'a Flight> {
        match self.selected {
            DiagramItem::Row(_) => None,
            DiagramItem::Flight(id) => view.in_flight.get(id),
        }
    }

    fn index(&self, number: u64) -> Option<usize> {
        usize::try_from(number.checked_sub(self.truncated)?).ok()
    }

    fn number(&self, index: usize) -> u64 {
        self.truncated + index as u64
    }

    /// Returns the position in the list that consists of the rows and the messages in flight.
    pub fn place(&self) -> ListState {
        let last = self.rows.len().saturating_sub(1);
        let selected = match self.selected {
            DiagramItem::Row(number) => self.index(number).unwrap_or(0).min(last),
            DiagramItem::Flight(_) => self.rows.len() + self.flights.selected,
        };
        ListState::new(selected, self.index(self.top).unwrap_or(0).min(last))
    }

    fn set_selected(&mut self, index: usize) {
        match index
            .checked_sub(self.rows.len())
            .and_then(|flight_index| Some((flight_index, self.flights.shown.get(flight_index)?)))
        {
            Some((flight_index, id)) => {
                self.flights.selected = flight_index;
                self.selected = DiagramItem::Flight(*id);
            }
            None => {
                self.selected =
                    DiagramItem::Row(self.number(index.min(self.rows.len().saturating_sub(1))));
            }
        }
    }

    /// Moves the selection. An upward move stops following; a move down to the last event resumes
    /// it.
    pub(crate) fn move_by(&mut self, by: isize) {
        let length = self.rows.len() + self.flights.shown.len();
        let mut place = self.place();
        // A jump to the end follows the last event first, and reaches the messages in flight from
        // there.
        let events = if by == isize::MAX && !self.follow { self.rows.len() } else { length };
        place.go(by, events);
        self.after_move(by, place.selected + 1 == self.rows.len().max(1));
        self.set_selected(place.selected);
    }

    /// Selects an item by its index in the list, for the user.
    pub(crate) fn select(&mut self, index: usize) {
        self.hold();
        self.set_selected(index);
    }

    /// Whether the rows stay behind the run. Above a selected message in flight, they are the newest.
    pub(crate) fn is_held(&self) -> bool {
        !self.follow && matches!(self.selected, DiagramItem::Row(_))
    }

    /// Selects a message in flight, until the cluster continues.
    pub(crate) fn select_flight(&mut self, id: MessageId) {
        if let Some(flight_index) = self.flights.shown.iter().position(|own| *own == id) {
            self.select(self.rows.len() + flight_index);
        }
    }

    /// Selects the row of an entry, or the next row if the entry has none, until the cluster
    /// continues.
    pub(crate) fn select_entry(&mut self, entry: EntryId) {
        let index = self.rows.partition_point(|row| row.entry < entry);
        let before = index.checked_sub(1).and_then(|before| self.rows.get(before));
        let folded = before.is_some_and(|row| row.also.contains(&entry));
        self.select(if folded { index - 1 } else { index });
    }

    /// Filters the diagram.
    pub(crate) fn set_query(&mut self, query: Query) {
        if self.query != query {
            self.query = query;
            self.rescan();
        }
    }

    /// Whether a filter is active.
    pub fn is_filtered(&self) -> bool {
        !self.query.is_empty()
    }

    /// Returns the replicas with hidden lanes.
    pub(crate) fn hidden(&self) -> &BTreeSet<ReplicaId> {
        &self.hidden
    }

    /// Returns the visible lanes.
    pub fn lanes(&self, replicas: usize) -> Vec<ReplicaId> {
        ReplicaId::all(replicas).filter(|replica| !self.hidden.contains(replica)).collect()
    }

    /// Hides the selected lane, unless it is the only visible one.
    pub(crate) fn hide(&mut self, replicas: usize) {
        let lanes = self.lanes(replicas);
        if let Some(replica) = lanes.get(self.lane.index.min(lanes.len().saturating_sub(1)))
            && lanes.len() > 1
        {
            self.hidden.insert(*replica);
            self.rescan();
        }
    }

    /// Shows all lanes.
    pub(crate) fn show_all(&mut self) {
        if !self.hidden.is_empty() {
            self.hidden.clear();
            self.rescan();
        }
    }

    /// Whether the deliveries of a broadcast share a row.
    pub(crate) fn folds(&self) -> bool {
        self.folds
    }

    /// Turns shared rows for broadcasts on or off.
    pub(crate) fn fold(&mut self) {
        self.folds = !self.folds;
        self.rescan();
    }

    /// Selects another lane.
    pub(crate) fn go_to_lane(&mut self, by: isize, replicas: usize) {
        let last = self.lanes(replicas).len().saturating_sub(1);
        self.lane.index = self.lane.index.min(last).saturating_add_signed(by).min(last);
        self.lane.chosen_at = Some(self.selected);
    }

    /// Returns the replica at which the selected item happens, unless the user has selected a lane since.
    /// A picture that follows running messages has none: it would jump from side to side.
    pub(super) fn receiver(&self, view: &View) -> Option<ReplicaId> {
        let is_moving = self.follow && !view.conditions.paused && !view.in_flight.is_empty();
        if is_moving || self.lane.chosen_at == Some(self.selected) {
            return None;
        }
        let receiver = self.flight(view).map(|flight| flight.envelope.to);
        receiver.or_else(|| Some(self.entry(view)?.step.replica))
    }

    /// Rebuilds the rows, after the view has switched to another cluster.
    pub(crate) fn reset(&mut self) {
        self.rescan();
    }

    /// Discards all rows. The next update rebuilds them and restores the position at the same
    /// entries, if they still exist.
    fn rescan(&mut self) {
        let entry = |number| Some(self.rows.get(self.index(number)?)?.entry);
        let selected = match self.selected {
            DiagramItem::Row(number) => entry(number),
            DiagramItem::Flight(_) => None,
        };
        let top = entry(self.top);
        self.rows.clear();
        self.truncated = 0;
        self.scan.next = 0;
        self.scan.down = Down::default();
        self.scan.version = None;
        self.anchors = Some(RowAnchors { selected, top });
    }

    /// Returns the size of an event.
    pub(crate) fn zoom(&self) -> Zoom {
        self.zoom.chosen.unwrap_or(self.zoom.default)
    }

    /// Enlarges or reduces the events.
    pub(crate) fn zoom_by(&mut self, larger: bool) {
        let zoom = self.zoom();
        self.zoom.chosen = Some(if larger { zoom.larger() } else { zoom.smaller() });
    }

    /// Resets the events to the default size.
    pub(crate) fn reset_zoom(&mut self) {
        self.zoom.chosen = None;
    }

    /// Divides `height` lines below the heading. Returns how many lines show events, and how many
    /// show messages in flight. One line separates the two, and another one counts the messages
    /// that do not fit.
    pub(crate) fn division(&self, height: usize) -> (usize, usize) {
        let flights = self.flights.total.min(height / FLIGHTS_SHARE).min(self.flights.shown.len());
        let more = usize::from(self.flights.total > flights);
        (height.saturating_sub(1 + flights + more), flights)
    }

    /// Returns how many events fit into a number of lines.
    pub(crate) fn page(&self, lines: usize) -> usize {
        match self.zoom() {
            Zoom::Overview => lines.saturating_mul(OVERVIEW_EVENTS),
            zoom => lines / zoom.lines(),
        }
    }

    /// Updates the rows and the messages, and keeps the selection visible.
    pub(crate) fn sync(&mut self, view: &View, height: usize, default_zoom: Zoom) {
        self.zoom.default = default_zoom;
        // An earlier position may lack the only lanes that are not hidden.
        if view.ids().all(|id| self.hidden.contains(&id)) {
            self.show_all();
        }
        if self.scan.version != Some(view.version) {
            self.scan.version = Some(view.version);
            self.sync_flights(view);
            self.sync_rows(view);
        }
        let (lines, shown) = self.division(height);
        let page = self.page(lines);
        let mut place = self.place();
        let rows = self.rows.len();
        if self.follow {
            place.selected = rows.saturating_sub(1);
        }
        // The messages in flight are always visible below the rows and do not scroll.
        let mut row_list = ListState::new(place.selected.min(rows.saturating_sub(1)), place.offset);
        row_list.keep_in_view(rows, page);
        self.top = self.number(row_list.offset);
        if place.selected < rows || shown == 0 {
            self.set_selected(place.selected.min(rows.saturating_sub(1)));
        }
    }

    fn sync_flights(&mut self, view: &View) {
        let shown = |flight: &&Flight| {
            let envelope = &flight.envelope;
            let lanes = !self.hidden.contains(&envelope.to);
            lanes
                && (self.query.is_empty()
                    || self
                        .query
                        .matches(&EventFields::of_flight(flight, view), || envelope.to_string()))
        };
        self.flights.shown.clear();
        let unfiltered = self.query.is_empty() && self.hidden.is_empty();
        let mut flights = view.in_flight.iter().filter(shown).map(|flight| flight.envelope.id);
        self.flights.shown.extend(flights.by_ref().take(FLIGHTS_MAX));
        self.flights.total = if unfiltered {
            view.in_flight.len()
        } else {
            self.flights.shown.len() + flights.take(FLIGHTS_MAX).count()
        };
        if let DiagramItem::Flight(id) = self.selected {
            match self.flights.shown.iter().position(|own| *own == id) {
                Some(flight_index) => self.flights.selected = flight_index,
                // The next message takes its place. Without one, the selection returns to the last
                // event.
                None => match self
                    .flights
                    .shown
                    .get(self.flights.selected)
                    .or(self.flights.shown.last())
                {
                    Some(next) => self.selected = DiagramItem::Flight(*next),
                    None => self.release(),
                },
            }
        }
    }

    /// Adds rows for new entries, and removes the rows of truncated ones.
    pub(super) fn sync_rows(&mut self, view: &View) {
        let truncated = view.log.truncated();
        while self.rows.front().is_some_and(|row| row.entry < truncated) {
            self.rows.pop_front();
            self.truncated += 1;
        }
        if self.scan.next == 0 {
            self.scan.down = Down::at_start(view);
        }
        for id in self.scan.next.max(truncated)..view.log.len() {
            let Some(entry) = view.log.get(id) else { continue };
            self.scan.down.record(entry);
            self.add_rows(view, entry);
        }
        self.scan.next = view.log.len();
        if let Some(RowAnchors { selected, top }) = self.anchors.take() {
            let number = |entry: EntryId, rows: &VecDeque<EventRow>| {
                self.truncated + rows.partition_point(|row| row.entry < entry) as u64
            };
            self.top = top.map_or(self.truncated, |entry| number(entry, &self.rows));
            if let (Some(entry), DiagramItem::Row(_)) = (selected, self.selected) {
                self.selected = DiagramItem::Row(number(entry, &self.rows));
            }
        }
    }

    fn add_rows(&mut self, view: &View, entry: &Arc<Entry>) {
        if self.hidden.contains(&entry.lane()) || !view.entry_matches(entry, &self.query) {
            return;
        }
        if self.folds
            && let Some(last) = self.rows.back_mut().filter(|last| last.reply.is_none())
            && view.log.get(last.entry).is_some_and(|first| is_same_broadcast(first, entry))
        {
            last.also.push(entry.id);
        } else {
            self.rows.push_back(EventRow {
                entry: entry.id,
                reply: None,
                also: Vec::new(),
                down: self.scan.down,
            });
        }
        let replies = entry.step.effects.iter().enumerate();
        let replies = replies.filter(|(_, effect)| matches!(effect, Effect::Reply(_)));
        self.rows.extend(replies.map(|(index, _)| EventRow {
            entry: entry.id,
            reply: Some(index),
            also: Vec::new(),
            down: self.scan.down,
        }));
    }
}

/// Whether both entries deliver the same message from the same step to different replicas.
fn is_same_broadcast(first: &Entry, next: &Entry) -> bool {
    match (&first.step.input, &next.step.input) {
        (StepInput::Deliver(first_message), StepInput::Deliver(message)) => {
            first.cause.is_some()
                && first.cause == next.cause
                && first_message.message == message.message
        }
        _ => false,
    }
}

/// How many messages in flight can be selected.
const FLIGHTS_MAX: usize = 1_000;

/// The divisor of the diagram's height that limits the lines for messages in flight.
const FLIGHTS_SHARE: usize = 4;

/// How many events one line shows at the smallest size.
pub(crate) const OVERVIEW_EVENTS: usize = 16;
