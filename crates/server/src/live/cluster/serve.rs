//! Runs a live cluster for a monitor. Requests arrive and reports leave through channels.

use std::io;
use std::mem;
use std::thread;
use std::thread::JoinHandle;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};
use tracing::warn;

use crate::live::cluster::{LiveCluster, idle_time};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::serving::pause_at_breakpoint;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;

/// A cluster that serves a monitor on a separate thread.
#[derive(Debug)]
pub struct ClusterHandle<Request> {
    /// The channel for requests. When it is dropped, the cluster stops.
    pub requests: mpsc::UnboundedSender<Request>,
    /// The reports of the cluster.
    pub reports: mpsc::UnboundedReceiver<Report>,
    /// The thread of the cluster.
    pub thread: JoinHandle<ShutdownReport>,
}

impl<Request: Send + 'static> ClusterHandle<Request> {
    /// Calls `serve` on a new thread, with the other ends of the two channels.
    pub fn spawn<Serve>(serve: Serve) -> io::Result<Self>
    where
        Serve: FnOnce(
                mpsc::UnboundedReceiver<Request>,
                &mpsc::UnboundedSender<Report>,
            ) -> ShutdownReport
            + Send
            + 'static,
    {
        let (requests, request_receiver) = mpsc::unbounded_channel();
        let (report_sender, reports) = mpsc::unbounded_channel();
        let thread = thread::Builder::new().name("cluster".to_owned());
        let thread = thread.spawn(move || serve(request_receiver, &report_sender))?;
        Ok(Self { requests, reports, thread })
    }
}

/// The state of a cluster after its end.
#[derive(Debug)]
pub struct ShutdownReport {
    /// The final view.
    pub view: View,
    /// The number of reports that were never processed.
    pub unread: usize,
}

/// Serves a monitor on a separate thread. Returns when the channel has the reports of the start.
///
/// The cluster must be new: a monitor that starts with an empty view of the same configuration then sees the same state
/// as this cluster.
pub fn spawn<S>(mut cluster: LiveCluster, service: S) -> io::Result<ClusterHandle<S::Request>>
where
    S: Serving<Request: Send> + Send + 'static,
{
    let (started, wait) = std::sync::mpsc::channel();
    let handle = ClusterHandle::spawn(move |requests, reports| {
        subscribe(&mut cluster, reports);
        started.send(()).ok();
        serve(cluster, service, requests, reports)
    })?;
    // If the thread has panicked, the monitor finds its channel closed.
    wait.recv().ok();
    Ok(handle)
}

/// The next input of the loop in [`serve`].
#[expect(clippy::large_enum_variant, reason = "nearly every input is a report")]
enum Next<Request> {
    Report(Option<Report>),
    Request(Option<Request>),
    /// A breakpoint has stopped the replicas, but no reported step has met one.
    StaleStop,
    /// A command of the load is due.
    Load,
    /// The service has work.
    Work,
    /// Only timers have run in slow motion.
    Idle,
}

/// Forwards the reports so far, and all later ones.
fn subscribe(cluster: &mut LiveCluster, reports: &mpsc::UnboundedSender<Report>) {
    cluster.subscribers.reports = Some(reports.clone());
    if cluster.view.conditions != NetworkConditions::default() {
        reports.send(Report::Event(ClusterEvent::Conditions(cluster.view.conditions.clone()))).ok();
    }
    cluster.drain_inbox();
}

/// Executes requests in order, and forwards every report at once, until the request channel closes.
fn serve<S: Serving>(
    mut cluster: LiveCluster,
    mut service: S,
    mut requests: mpsc::UnboundedReceiver<S::Request>,
    reports: &mpsc::UnboundedSender<Report>,
) -> ShutdownReport {
    let mut worked = Instant::now();
    let mut last_hit = None;
    let mut idle_since: Option<Instant> = None;
    loop {
        // A `sleep` lasts as long on the clocks of the replicas as in a script.
        let is_idle = cluster.is_idle_in_slow_motion() && !service.is_busy();
        idle_since = is_idle.then(|| idle_since.unwrap_or_else(Instant::now));
        match next_input(&mut cluster, &mut requests, &service, idle_since) {
            Next::Report(Some(report)) => {
                cluster.receive(report);
                if !service.is_busy() {
                    gather_reports(&cluster);
                }
                for _ in 0..MAX_REPORTS {
                    match cluster.inbox.try_recv() {
                        Ok(report) => cluster.receive(report),
                        Err(_) => break,
                    }
                }
            }
            Next::Request(Some(request)) => service.receive(request),
            Next::Work => {}
            Next::Load => {
                // At a high rate, the next command may always be due.
                cluster.drain_inbox();
                if cluster.view.breakpoint_hit == last_hit {
                    cluster.submit_load();
                }
            }
            Next::Idle => {
                if let Some(since) = idle_since.replace(Instant::now()) {
                    cluster.catch_up(since);
                }
            }
            Next::StaleStop => resume(&mut cluster),
            Next::Report(None) | Next::Request(None) => break,
        }
        let before = mem::replace(&mut worked, Instant::now());
        if service.is_busy() {
            let own = service.work_after(worked - before, &mut cluster);
            cluster.drain_inbox();
            for report in own {
                _ = reports.send(report);
            }
        }
        // A step may meet a breakpoint between requests. The monitor derives from the reports which
        // one.
        if cluster.view.breakpoint_hit != last_hit {
            if let Err(error) = pause_at_breakpoint(&mut cluster, last_hit.as_ref()) {
                warn!("cannot pause the cluster at a breakpoint: {error}");
            }
            last_hit.clone_from(&cluster.view.breakpoint_hit);
        }
    }
    let unread = cluster.inbox.len();
    ShutdownReport { view: cluster.shutdown(), unread }
}

fn next_input<S: Serving>(
    cluster: &mut LiveCluster,
    requests: &mut mpsc::UnboundedReceiver<S::Request>,
    service: &S,
    idle_since: Option<Instant>,
) -> Next<S::Request> {
    let stopped = cluster.replicas.is_stopped() && !cluster.effective_conditions().paused;
    let load = cluster.load_deadline().filter(|_due| !service.holds_load());
    let patience = service.patience();
    let LiveCluster { runtime, inbox, .. } = cluster;
    runtime.block_on(async {
        tokio::select! {
            biased;
            // Prefer requests, because a busy cluster always has reports.
            request = requests.recv() => Next::Request(request),
            () = std::future::ready(()), if patience == Some(Duration::ZERO) => Next::Work,
            () = wait_for(load) => Next::Load,
            report = inbox.recv() => Next::Report(report),
            () = wait_for(patience.map(|time| Instant::now() + time)) => Next::Work,
            () = wait_for(idle_since.map(|since| since + idle_time::INTERVAL)) => Next::Idle,
            () = tokio::time::sleep(STALE_STOP_TIMEOUT), if stopped => Next::StaleStop,
        }
    })
}

/// Under a load, waits a moment for more reports. To wake up for each one costs as much as to process it.
fn gather_reports(cluster: &LiveCluster) {
    if let Some(due) = cluster.load_deadline() {
        thread::sleep(due.saturating_duration_since(Instant::now()).min(GATHER_MAX));
    }
}

async fn wait_for(deadline: Option<Instant>) {
    match deadline {
        Some(due) => sleep_until(due).await,
        None => std::future::pending().await,
    }
}

/// Resumes a cluster that stopped at a breakpoint which the view has not detected. The replicas and
/// the view use the same test, so this should not happen. Without this function, the cluster would
/// then stop without an explanation.
fn resume(cluster: &mut LiveCluster) {
    cluster.replicas.clear_breakpoint();
    let conditions = cluster.view.conditions.clone();
    if let Err(error) = cluster.set_conditions(conditions) {
        warn!("the cluster stopped without reaching a breakpoint, and cannot resume: {error}");
    }
}

/// If replicas have stopped and no report arrives for this time, the cluster resumes.
const STALE_STOP_TIMEOUT: Duration = Duration::from_millis(200);

/// The maximum number of reports that the loop processes before it checks for requests.
const MAX_REPORTS: usize = 1_024;

const GATHER_MAX: Duration = Duration::from_millis(10);
