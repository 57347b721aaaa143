//! Panes without a [`PaneId`], which is released and cannot grow.
//!
//! When the user types the title of such a pane, it takes the place of a released one, until Esc. It draws
//! there, and gets the keys and the clicks, so no layout needs to know it.

use crate::ids::PaneId;
use crate::pane::Pane;

/// The added panes.
pub(super) const ADDED: &[AddedPane] = &[];

pub(super) struct AddedPane {
    /// The pane whose place it takes.
    pub place: PaneId,
    pub new: fn() -> BoxedPane,
}

pub(super) type BoxedPane = Box<dyn Pane + Send + Sync>;
