//! What the layout of each screen receives and returns.

use ratatui::layout::Rect;

use crate::ids::{PaneId, Screen};

/// The input of a layout.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct LayoutRequest {
    /// The screen.
    pub screen: Screen,
    /// The pane of the screen that has the focus.
    pub focus: PaneId,
    /// Whether this pane fills the screen.
    pub zoomed: bool,
    /// The number of replicas.
    pub replicas: u16,
    /// Whether presentation mode is on, which needs more lines for messages.
    pub presenting: bool,
    /// Whether the cluster has a topology.
    pub has_sites: bool,
    /// Whether messages wait for the user.
    pub is_holding: bool,
    /// Whether the screen shows the past or a branch.
    pub is_replay: bool,
}

/// All panes of a screen in the order of the focus, and the visible ones with their areas.
pub(super) type Panes = (&'static [PaneId], Vec<(PaneId, Rect)>);

/// The height from which a narrow screen, such as that of a phone, has several panes above each other.
pub(super) const TALL: u16 = 30;

/// The number of columns from which screens have further panes at their side.
pub(super) const WIDE: u16 = 160;
