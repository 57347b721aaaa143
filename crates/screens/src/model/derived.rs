//! What several panes derive from the displayed cluster and from the time.

pub(super) mod chart_clock;
pub(super) mod digests;
pub(super) mod held_messages;
pub(crate) mod neighbourhood;
pub(super) mod picture_clock;
pub(crate) mod sync;
pub(crate) mod timers;
pub(super) mod watch;

use crate::model::derived::chart_clock::ChartClock;
use crate::model::derived::digests::StoreDigests;
use crate::model::derived::held_messages::HeldMessages;
use crate::model::derived::neighbourhood::Neighbourhood;
use crate::model::derived::picture_clock::PictureClock;
use crate::model::derived::timers::Timers;
use crate::model::derived::watch::Watching;
use crate::model::subject::Subject;

/// The derived state. It follows every change of the view.
#[derive(Default)]
pub struct Derived {
    pub(crate) digests: StoreDigests,
    /// The number of held messages for each replica and link.
    pub(crate) held: HeldMessages,
    /// The instances around the selected one.
    pub neighbourhood: Neighbourhood,
    /// The next timer of each replica.
    pub(crate) timers: Timers,
    /// The watch of a prefix.
    pub(crate) watching: Watching,
    /// The story of the selected instance.
    pub(crate) subject: Subject,
    pub(crate) charts: ChartClock,
    pub(crate) picture_clock: PictureClock,
}
