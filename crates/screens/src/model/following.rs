//! The one rule by which a view moves with the run.
//!
//! A view follows its newest entry until the user holds it: by scrolling, selecting or asking. `now` and
//! every action on the cluster release all views. A held view says so in its frame.

pub(crate) mod actions;

/// A position among entries that keep arriving.
pub(crate) trait Following {
    /// Sets whether it follows.
    fn set_following(&mut self, follow: bool);

    /// Stays at the present entry.
    fn hold(&mut self) {
        self.set_following(false);
    }

    /// Returns to the newest entry, and moves with it.
    fn release(&mut self) {
        self.set_following(true);
    }

    /// Applies the rule after the user has moved by some entries. Only a move onto the end releases.
    fn after_move(&mut self, by: isize, is_at_end: bool) {
        if by > 0 && is_at_end {
            self.release();
        } else {
            self.hold();
        }
    }
}
