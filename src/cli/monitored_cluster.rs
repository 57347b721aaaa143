//! A cluster with a monitor that draws to an invisible screen, to measure the cost of monitoring.

use std::thread;
use std::thread::JoinHandle;

use anyhow::{Context, anyhow};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::bench::{BenchmarkStage, BenchmarkTarget, WATCHED_STAGE};
use crate::cli::resources;
use crate::tui::headless::{self, HeadlessReport};
use epaxos_core::script::service::ScriptRequest;
use epaxos_core::script::service::Service;
use epaxos_observe::control::cluster::Cluster;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::{ClusterHandle, LiveCluster, ShutdownReport, spawn};
use epaxos_server::live::remote::AttachOptions;

/// A cluster with the threads of the monitor.
struct MonitoredCluster {
    requests: mpsc::UnboundedSender<ScriptRequest>,
    cluster: JoinHandle<ShutdownReport>,
    screen: JoinHandle<HeadlessReport>,
    ended: CancellationToken,
}

impl MonitoredCluster {
    /// Starts the monitor of a cluster.
    fn start(cluster: LiveCluster) -> anyhow::Result<Self> {
        let (config, backlog) = (cluster.view().config.clone(), cluster.backlog());
        let ClusterHandle { requests, reports, thread: cluster } =
            spawn(cluster, Service::default()).context("cannot start a thread")?;
        let runtime = resources::screen_runtime()?;
        let ended = CancellationToken::new();
        let end = ended.clone();
        let watch = move || {
            runtime.block_on(headless::watch(
                config,
                SCREEN,
                reports,
                &backlog,
                end.cancelled_owned(),
            ))
        };
        let screen = thread::Builder::new().name("screen".to_owned()).spawn(watch);
        let screen = screen.context("cannot start a thread")?;
        Ok(Self { requests, cluster, screen, ended })
    }

    /// Stops the monitor, and the cluster if it runs in this process.
    fn end(self) -> anyhow::Result<HeadlessReport> {
        self.ended.cancel();
        let seen = self.screen.join().map_err(|_| anyhow!("the screen's thread panicked"))?;
        drop(self.requests);
        let cluster = self.cluster.join();
        let served = cluster.map_err(|_| anyhow!("the cluster's thread panicked"))?;
        Ok(HeadlessReport { behind: seen.behind + served.unread, ..seen })
    }
}

/// The monitor of `bench --watch`.
pub(crate) struct BenchmarkMonitor {
    /// How to attach to the measured cluster. `None` if the monitor has a cluster of its own.
    attach: Option<AttachOptions>,
    running: Option<MonitoredCluster>,
    /// The work of the monitors that have ended.
    done: HeadlessReport,
}

impl BenchmarkMonitor {
    /// Starts a cluster that has a monitor all the time. Also returns its addresses.
    pub(crate) fn embedded(options: &ClusterOptions) -> anyhow::Result<(Self, BenchmarkTarget)> {
        let cluster = LiveCluster::start(options, false)?;
        let target = BenchmarkTarget::Running(cluster.view().config.endpoints.clone());
        let running = Some(MonitoredCluster::start(cluster)?);
        Ok((Self { attach: None, running, done: HeadlessReport::default() }, target))
    }

    /// Prepares a monitor for a running cluster. Also returns its addresses.
    pub(crate) fn attached(options: AttachOptions) -> (Self, BenchmarkTarget) {
        let target = BenchmarkTarget::Running(options.endpoints.clone());
        (Self { attach: Some(options), running: None, done: HeadlessReport::default() }, target)
    }

    /// Attaches to a running cluster before a stage with a monitor, and leaves before any other.
    pub(crate) fn prepare(&mut self, stage: &BenchmarkStage) -> anyhow::Result<()> {
        match &self.attach {
            Some(options) if stage.what == WATCHED_STAGE => {
                self.running = Some(MonitoredCluster::start(LiveCluster::attach(options, false)?)?);
            }
            Some(_) => _ = self.end()?,
            None => {}
        }
        Ok(())
    }

    /// Stops the monitor. Returns its work in all stages.
    pub(crate) fn end(&mut self) -> anyhow::Result<HeadlessReport> {
        if let Some(running) = self.running.take() {
            let HeadlessReport { frames, behind, steps, skipped } = running.end()?;
            self.done.frames += frames;
            self.done.steps += steps;
            self.done.skipped += skipped;
            self.done.behind = behind;
        }
        Ok(self.done)
    }
}

/// The columns and rows of the invisible screen.
const SCREEN: (u16, u16) = (120, 40);
