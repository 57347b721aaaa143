//! What several panes derive from the displayed cluster and from the time.

use crate::model::context::chart_clock::ChartClock;
use crate::model::context::digests::StoreDigests;
use crate::model::context::held::HeldMessages;
use crate::model::context::neighbourhood::Neighbourhood;
use crate::model::context::picture_clock::PictureClock;
use crate::model::context::subject::Subject;
use crate::model::context::timers::Timers;
use crate::model::context::watching::Watching;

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
