//! Who receives the reports of a live cluster.

use std::fmt;

use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::events::trace::TraceLine;
use epaxos_observe::view::View;

/// The receivers of reports, besides the view.
#[derive(Default)]
pub(super) struct LiveSubscribers {
    pub reports: Option<mpsc::UnboundedSender<Report>>,
    pub lines: Option<Box<dyn LineCallback>>,
    pub events: Option<Box<dyn EventCallback>>,
    /// Cancelled when the process must end.
    pub ended: CancellationToken,
}

/// A callback that receives new trace lines.
pub(super) trait LineCallback: FnMut(&[TraceLine]) + Send {}

impl<F: FnMut(&[TraceLine]) + Send> LineCallback for F {}

/// A callback that receives an event and the view that includes it.
pub(super) trait EventCallback: FnMut(&ClusterEvent, &View) + Send {}

impl<F: FnMut(&ClusterEvent, &View) + Send> EventCallback for F {}

impl LiveSubscribers {
    /// Completes when the monitor has disconnected or the process must end. Waiting is pointless
    /// then.
    pub(crate) async fn disconnected(&self) {
        match &self.reports {
            Some(reports) => tokio::select! {
                () = reports.closed() => {}
                () = self.ended.cancelled() => {}
            },
            None => self.ended.cancelled().await,
        }
    }

    /// Returns whether [`Self::disconnected`] completes at once.
    pub(crate) fn has_ended(&self) -> bool {
        self.is_disconnected() || self.ended.is_cancelled()
    }

    /// Returns whether the monitor has disconnected. Its reports are then irrelevant.
    pub(crate) fn is_disconnected(&self) -> bool {
        self.reports.as_ref().is_some_and(mpsc::UnboundedSender::is_closed)
    }
}

impl fmt::Debug for LiveSubscribers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LiveSubscribers").finish_non_exhaustive()
    }
}
