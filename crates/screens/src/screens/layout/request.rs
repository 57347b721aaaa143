//! What the layout of each screen receives and returns.

use ratatui::layout::Rect;

use crate::command::ids::{PaneId, Screen};
use crate::model::context::Context;
use crate::widgets::draw::welcome;
use epaxos_core::lesson::side_pane::SidePane;
use epaxos_observe::view::View;

/// The input of a layout.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct LayoutRequest<'a> {
    /// The screen.
    pub screen: Screen,
    /// The pane of the screen that has the focus.
    pub focus: PaneId,
    /// Whether this pane fills the screen.
    pub zoomed: bool,
    /// That pane, if the screen has no place for it.
    pub alone: Option<PaneId>,
    /// The number of replicas.
    pub replicas: u16,
    /// Whether presentation mode is on, which needs more lines for messages.
    pub presenting: bool,
    /// Whether the cluster has a topology.
    pub has_sites: bool,
    /// Whether messages wait for the user.
    pub is_holding: bool,
    /// Whether the cluster is paused, so that they will after a proposal.
    pub is_paused: bool,
    /// Whether the screen shows the past or a branch.
    pub is_replay: bool,
    /// The rows of the narration below the panes.
    pub narration_rows: u16,
    /// The rows of the message below that.
    pub message_rows: u16,
    pub content: RunContent,
    pub lesson: LessonNeeds<'a>,
}

/// How much the views of the overview have to show.
#[derive(Clone, Copy, Default)]
pub(crate) struct RunContent {
    /// The number of instances so far.
    pub instances: u16,
    /// The number of replicas that have led any.
    pub leaders: u16,
    /// Whether the cluster is unused, and waits for the user.
    pub is_welcome_due: bool,
}

impl RunContent {
    /// Counts the slots that the leaders have used. In the past, these are still those of the present.
    pub(crate) fn of(cx: &Context) -> Self {
        let mut content = Self { is_welcome_due: welcome::is_due(cx), ..Self::default() };
        let views = [cx.view(), &cx.timeline.live_or_shown().view];
        for leader in views[0].ids().chain(views[1].ids().skip(views[0].replicas.len())) {
            let used = |view: &&View| {
                let own = view.replicas.get(leader.index())?;
                let last = own.instances.row(leader).next_back();
                Some(last.map_or(own.truncated.prefix(leader), |(slot, _)| slot + 1))
            };
            let slots = views.iter().filter_map(used).max().unwrap_or(0);
            let slots = u16::try_from(slots).unwrap_or(u16::MAX);
            content.instances = content.instances.saturating_add(slots);
            content.leaders += u16::from(slots > 0);
        }
        // The ends of the epochs need rows too.
        if views.iter().any(|view| view.epoch().is_some() || view.change_phase().is_some()) {
            content.instances = u16::MAX;
        }
        content
    }
}

/// What the displayed step of a lesson asks of the layout.
#[derive(Clone, Copy)]
pub(crate) struct LessonNeeds<'a> {
    /// The panes that it names, the most important first.
    pub panes: &'a [SidePane],
    /// Returns the height that its question needs at a width.
    pub height: &'a dyn Fn(u16) -> u16,
    /// How many rows of that height may scroll away for a table.
    pub spare_rows: u16,
    /// Whether it is a challenge, whose whole text needs that height.
    pub is_challenge: bool,
    /// Whether its messages travel. If only one pane fits, that is then the cluster.
    pub is_moving: bool,
    /// Whether a replica has joined a recovery of the selected instance.
    pub has_recovery: bool,
    /// The width of the sites, while they show only their distances.
    pub distances_width: Option<u16>,
}

/// All panes of a screen in the order of the focus, and the visible ones with their areas.
pub(super) type Panes = (&'static [PaneId], Vec<(PaneId, Rect)>);

/// The height from which a narrow screen, such as that of a phone, has several panes above each other.
pub(super) const TALL: u16 = 30;
