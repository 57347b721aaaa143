//! The clusters of a monitor: the live one with its output files, its successors, and those of demos.

use std::sync::Arc;
use std::thread::JoinHandle;

use anyhow::{Context, anyhow};
use clap::Parser;
use tokio::sync::mpsc::UnboundedSender;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::cli::arguments::Arguments;
use crate::cli::cluster_options::embedded_options;
use crate::cli::files::OutputFiles;
use crate::cli::resources::{self, ClusterRoom};
use crate::tui::clusters::{ClusterHost, ClusterLink};
use epaxos_core::script::service::ScriptRequest;
use epaxos_core::script::service::Service;
use epaxos_grade::external_cluster::ExternalCluster;
use epaxos_observe::control::backlog::Backlog;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::view::View;
use epaxos_server::ClusterOptions;
use epaxos_server::live::cluster::{ClusterHandle, LiveCluster, ShutdownReport, spawn};

/// The owner of the live cluster.
#[derive(Default)]
pub(super) struct Host {
    /// The options of a new cluster. `None` stands for those of the program without arguments.
    pub options: Option<ClusterOptions>,
    /// The output files. They belong to the first cluster.
    pub files: Option<OutputFiles>,
    served: Option<Served>,
    /// Why an earlier cluster or its files did not end well.
    failure: Option<anyhow::Error>,
}

/// A cluster on its thread.
struct Served {
    /// Cancels the waits of the cluster when it is dropped.
    lost: DropGuard,
    /// Keeps the cluster until the host has decided about `lost`.
    last_sender: UnboundedSender<ScriptRequest>,
    thread: JoinHandle<ShutdownReport>,
}

impl Host {
    /// Serves a cluster on a thread, and writes its run to the output files.
    pub(crate) fn serve(&mut self, mut cluster: LiveCluster) -> anyhow::Result<ClusterLink> {
        if let Some(files) = &mut self.files {
            cluster.on_lines(files.tracer());
            files.record(&mut cluster);
        }
        let (config, backlog) = (cluster.view().config.clone(), cluster.backlog());
        let lost = CancellationToken::new();
        cluster.cancel_waits_with(lost.clone());
        let handle = spawn(cluster, Service::default()).context("cannot start a thread")?;
        Ok(self.keep(config, handle, backlog, lost))
    }

    /// Serves replicas of another implementation on a thread.
    pub(crate) fn serve_external(
        &mut self,
        cluster: ExternalCluster,
    ) -> anyhow::Result<ClusterLink> {
        let config = cluster.view().config.clone();
        let handle = cluster.spawn().context("cannot start a thread")?;
        Ok(self.keep(config, handle, Arc::default(), CancellationToken::new()))
    }

    fn keep(
        &mut self,
        config: ClusterConfig,
        ClusterHandle { requests, reports, thread }: ClusterHandle<ScriptRequest>,
        backlog: Arc<Backlog>,
        lost: CancellationToken,
    ) -> ClusterLink {
        let (lost, last_sender) = (lost.drop_guard(), requests.clone());
        self.served = Some(Served { lost, last_sender, thread });
        ClusterLink { config, requests, reports, backlog }
    }

    /// Ends the cluster after the screen has closed. Cancels its waits, unless the user `has_quit`. The counters and the
    /// exports are those of `branch`, if there is one.
    pub(crate) fn end(mut self, has_quit: bool, branch: Option<&View>) -> anyhow::Result<()> {
        // The process exits soon. Freeing the whole view first would delay the shell prompt.
        std::mem::forget(self.finish(has_quit, branch)?);
        self.failure.map_or(Ok(()), Err)
    }

    fn finish(
        &mut self,
        has_quit: bool,
        branch: Option<&View>,
    ) -> anyhow::Result<Option<ShutdownReport>> {
        let Some(Served { lost, last_sender, thread }) = self.served.take() else {
            return Ok(None);
        };
        if has_quit {
            lost.disarm();
        } else {
            drop(lost);
        }
        // Without a sender of requests, the cluster's thread ends.
        drop(last_sender);
        let files = self.files.take();
        let served = thread.join().map_err(|_| anyhow!("the cluster's thread ended in a panic"))?;
        // The cluster's own view is complete, even if the screen has failed.
        files.map_or(Ok(()), |files| files.finish(branch.unwrap_or(&served.view)))?;
        Ok(Some(served))
    }
}

impl ClusterHost for Host {
    fn stop(&mut self) -> Option<String> {
        let has_files = self.files.as_ref().is_some_and(OutputFiles::has_any);
        match self.finish(false, None) {
            Ok(_) => has_files.then(|| "the output files are complete".to_owned()),
            Err(error) => Some(format!("{:#}", self.failure.insert(error))),
        }
    }

    fn start(&mut self) -> anyhow::Result<ClusterLink> {
        let options = self.options.clone().map_or_else(default_options, Ok)?;
        self.serve(start(&options)?)
    }

    fn start_demo(&mut self) -> anyhow::Result<ClusterLink> {
        let mut options = default_options()?;
        options.replicas = self.options.as_ref().map_or(options.replicas, |own| own.replicas);
        let cluster = start(&options)?;
        let (config, backlog) = (cluster.view().config.clone(), cluster.backlog());
        let ClusterHandle { requests, reports, .. } =
            spawn(cluster, Service::default()).context("cannot start a thread")?;
        Ok(ClusterLink { config, requests, reports, backlog })
    }
}

fn default_options() -> anyhow::Result<ClusterOptions> {
    embedded_options(&Arguments::try_parse_from(["epaxos-tui"])?.cluster)
}

fn start(options: &ClusterOptions) -> anyhow::Result<LiveCluster> {
    Ok(ClusterRoom::require(options, resources::processors())?.start()?)
}
