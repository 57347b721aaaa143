//! What the screen tells the panes about itself, and what they tell it about a frame. A pipe leaves it empty.

use crate::cells::graph::shapes::DrawnShapes;
use crate::model::context::key_route::KeyRoute;
use crate::model::context::offers::DrawnOffers;
use ratatui::layout::Rect;

/// The state of the screen that panes may know.
#[derive(Default)]
pub struct Surface {
    /// The area of the terminal.
    pub area: Rect,
    /// Whether the user types, or reads a window, so that another branch must not take the screen.
    pub(crate) is_user_busy: bool,
    /// Where keys go, for the hints.
    pub(crate) key_route: KeyRoute,
    /// The hints of the frame that is being drawn.
    pub(crate) offers: DrawnOffers,
    /// Its lines, if the front end paints them as vectors.
    pub(crate) shapes: DrawnShapes,
}
