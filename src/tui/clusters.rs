//! The connection of the monitor to a cluster, and the clusters that it starts while it runs.

use std::sync::Arc;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use epaxos_core::script::service::ScriptRequest;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::screen_event::ScreenEvent;

/// The monitor's ends of the channels of a cluster.
pub struct ClusterLink {
    pub(crate) config: ClusterConfig,
    pub(crate) requests: UnboundedSender<ScriptRequest>,
    pub(crate) reports: UnboundedReceiver<Report>,
    pub(crate) backlog: Arc<Backlog>,
}

impl ClusterLink {
    /// Returns a link without a cluster.
    pub fn closed(config: ClusterConfig) -> Self {
        let (requests, reports) = (unbounded_channel().0, unbounded_channel().1);
        Self { config, requests, reports, backlog: Arc::default() }
    }

    /// Waits for the next reports, at most `most`. After the end of the cluster, it waits forever.
    pub(super) async fn next(&mut self, most: usize) -> Vec<Report> {
        match self.reports.recv().await {
            Some(first) => drain(first, &mut self.reports, most),
            None => std::future::pending().await,
        }
    }

    /// Lets reports gather until `earliest`, since every event updates all panes. Does not wait if the monitor
    /// is behind.
    pub(super) async fn next_from(
        &mut self,
        earliest: tokio::time::Instant,
        most: usize,
    ) -> Vec<Report> {
        if self.reports.len() < GATHERED_MAX {
            tokio::time::sleep_until(earliest).await;
        }
        self.next(most).await
    }

    /// Disconnects from the cluster, which ends unless its host keeps it.
    pub(crate) fn close(&mut self) {
        let mut link = std::mem::replace(self, Self::closed(self.config.clone()));
        link.reports.close();
        // Many reports can be unread. Another thread frees them, so that the screen does not wait.
        std::thread::Builder::new().spawn(move || drop(link)).ok();
    }
}

/// Starts and ends clusters for the monitor. Its methods may block, and run outside of a runtime.
pub trait ClusterHost: Send {
    /// Waits for the end of the live cluster, whose link is closed, and completes its output files.
    /// Returns a remark about those, if there are any.
    fn stop(&mut self) -> Option<String>;

    /// Starts an empty live cluster with the options of the command line.
    fn start(&mut self) -> anyhow::Result<ClusterLink>;

    /// Starts a cluster for the demo that shares no port and no file with the live one. It ends with
    /// its link.
    fn start_demo(&mut self) -> anyhow::Result<ClusterLink>;
}

/// Calls the host on another thread, since a cluster cannot start or end within the screen's runtime.
pub(super) fn ask<T: Send>(
    host: Option<&mut (dyn ClusterHost + '_)>,
    call: impl FnOnce(&mut dyn ClusterHost) -> anyhow::Result<T> + Send,
) -> anyhow::Result<T> {
    let host = host.ok_or_else(|| anyhow::anyhow!("this program cannot start another cluster"))?;
    std::thread::scope(|scope| {
        let thread = std::thread::Builder::new().spawn_scoped(scope, || call(host))?;
        thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

/// Returns `first` and the available reports after it, at most `most`.
pub(super) fn drain(
    first: Report,
    reports: &mut UnboundedReceiver<Report>,
    most: usize,
) -> Vec<Report> {
    let mut drained = vec![first];
    while drained.len() < most
        && let Ok(report) = reports.try_recv()
    {
        drained.push(report);
    }
    drained
}

/// Returns the total weight of the cluster events in an event of the screen. See [`Backlog`].
pub(super) fn weight(event: &ScreenEvent) -> u64 {
    let ScreenEvent::Reports(reports) = event else { return 0 };
    let of_report =
        |report: &Report| if let Report::Event(event) = report { event.weight() } else { 0 };
    reports.iter().map(of_report).sum()
}

/// The number of waiting reports from which the monitor counts as behind.
const GATHERED_MAX: usize = 64;
