//! The cursor of the diagram. It moves through the steps, and then through the messages in flight.

use crate::model::following::Following;
use crate::widgets::run_list::RunList;
use epaxos_analysis::diagram::Item;
use epaxos_observe::network::fields::EventFields;
use epaxos_observe::view::View;
use epaxos_observe::view::in_flight::Flight;
use epaxos_protocol::terms::id::MessageId;

/// The displayed steps, and the selected step or message.
#[derive(Clone, Debug, Default)]
pub struct Cursor {
    /// The steps. They follow the run while a message is selected.
    pub steps: RunList,
    /// The selected message, and its index among the displayed ones.
    flight: Option<(MessageId, usize)>,
}

impl Cursor {
    /// Returns the selected step or message.
    pub fn item(&self, view: &View) -> Option<Item> {
        let step = || self.steps.selected_step(view).map(|entry| Item::Step(entry.id));
        self.flight.map(|(id, _)| Item::Flight(id)).or_else(step)
    }

    /// Returns the selected step or message, unless it is simply the newest step.
    pub(crate) fn chosen(&self, view: &View) -> Option<Item> {
        if self.flight.is_none() && self.steps.follow { None } else { self.item(view) }
    }

    /// Returns the displayed messages in flight, the oldest first.
    pub(super) fn flights<'a>(&self, view: &'a View) -> impl Iterator<Item = &'a Flight> {
        let query = self.steps.filter.query();
        view.in_flight.iter().take(FLIGHTS_MAX).filter(move |flight| {
            let envelope = &flight.envelope;
            let text = || envelope.to_string();
            !self.steps.hidden().contains(envelope.to)
                && (query.is_empty() || query.matches(&EventFields::of_flight(flight, view), text))
        })
    }

    /// Follows the run. If the selected message has arrived, the next one takes its place.
    pub(super) fn sync(&mut self, view: &View, switches: u64) {
        self.steps.scan(view, switches);
        self.steps.keep_in_view(view, 1);
        if let Some((id, index)) = self.flight
            && !self.select_flight(view, id)
        {
            self.select_flight_at(view, index);
        }
    }

    /// Moves by some steps or messages.
    pub(super) fn move_by(&mut self, view: &View, by: isize) {
        match self.flight {
            Some((_, index)) if by < 0 && by.unsigned_abs() > index => {
                self.flight = None;
                if by != -1 {
                    self.steps.move_by(view, by);
                }
            }
            // The end is the newest step, from which the messages lie ahead.
            _ if by == isize::MAX => {
                self.flight = None;
                self.steps.move_by(view, by);
            }
            Some((_, index)) => self.select_flight_at(view, index.saturating_add_signed(by)),
            None if by > 0 && self.steps.follow => self.select_flight_at(view, 0),
            None => self.steps.move_by(view, by),
        }
    }

    /// Selects a step or a message, for the user.
    pub(crate) fn select(&mut self, view: &View, item: Item) {
        match item {
            Item::Step(id) => {
                self.flight = None;
                self.steps.select_step(view, id);
            }
            Item::Flight(id) => _ = self.select_flight(view, id),
        }
    }

    /// Returns to the newest step.
    pub(crate) fn release(&mut self) {
        self.flight = None;
        self.steps.release();
    }

    /// Returns whether the message is displayed.
    fn select_flight(&mut self, view: &View, id: MessageId) -> bool {
        let index = self.flights(view).position(|flight| flight.envelope.id == id);
        if let Some(index) = index {
            self.flight = Some((id, index));
            self.steps.release();
        }
        index.is_some()
    }

    /// Selects the message at an index, or else the last one.
    fn select_flight_at(&mut self, view: &View, index: usize) {
        let last = self.flights(view).enumerate().take(index.saturating_add(1)).last();
        self.flight = last.map(|(index, flight)| (flight.envelope.id, index));
    }
}

/// The most messages in flight that the diagram looks at. It bounds the cost of a frame.
const FLIGHTS_MAX: usize = 1_000;
