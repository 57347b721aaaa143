//! The offers of the last frame.

use std::sync::{Mutex, MutexGuard, PoisonError};

use ratatui::layout::Rect;

use crate::command::offer::Offer;

/// The offers in the order of drawing. Drawing only borrows the state, so the list has a lock.
#[derive(Debug, Default)]
pub(crate) struct DrawnOffers(Box<Mutex<Vec<Offer>>>);

impl DrawnOffers {
    /// Registers an offer that these cells show.
    pub(crate) fn add(&self, offer: Offer, area: Rect) {
        if !area.is_empty() {
            self.list().push(Offer { area, ..offer });
        }
    }

    /// Removes the offers that something else is drawn over.
    pub(crate) fn cover(&self, area: Rect) {
        self.list().retain(|offer| !offer.area.intersects(area));
    }

    /// Removes all offers, and returns them.
    pub(crate) fn take(&self) -> Vec<Offer> {
        std::mem::take(&mut self.list())
    }

    fn list(&self) -> MutexGuard<'_, Vec<Offer>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
