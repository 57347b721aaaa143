//! The benchmark. It loads a cluster over gRPC, like any client, and measures throughput, latency
//! and CPU time. For comparison, it can also measure a bare gRPC server on the same machine at the
//! same time, because absolute figures depend on the machine.

pub(crate) mod cleanup; // Removes the keys of a benchmark from a cluster that outlasts it
pub mod load; // Sends operations and measures how long each takes
pub mod pacing; // Decides when a client sends its next operation
pub(crate) mod plot; // Draws the results of a benchmark as SVG
pub(crate) mod report; // Prints the results of a benchmark as a table or as JSON
pub mod sample; // The answers that a load measures
pub(crate) mod settings; // The results of several settings: a row for each, as a table, as CSV and as JSON
pub mod wide_area; // Latencies between distant sites, beside their closed form and the published results
pub mod workload; // The operations of a load

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use rustix::time::{ClockId, clock_gettime};
use tokio::net::TcpListener;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::bench::load::{CallMode, Load, Progress};
use crate::bench::sample::Sample;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::net::service::echo;
use epaxos_server::replica::stats::ReplicaStats;

/// The cluster to measure.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "a program has one value")]
pub enum BenchmarkTarget {
    /// A cluster in this process.
    Embedded(EmbeddedCluster),
    /// A cluster that runs elsewhere, given by the endpoints of its replicas.
    Running(Vec<String>),
}

/// The result of one load.
#[derive(Clone, Debug)]
pub struct Measurement {
    /// The answers that the clients received.
    pub sample: Sample,
    /// The CPU time of this process on all cores. It includes the clients, and the cluster if it
    /// runs in this process.
    pub cpu: Duration,
    /// The statistics of the replicas, if they run in this process.
    pub stats: Option<ReplicaStats>,
    /// The same for each replica, or empty.
    pub by_replica: Vec<ReplicaStats>,
}

/// The results of one round.
#[derive(Clone, Debug)]
pub struct Round {
    /// The cluster.
    pub cluster: Measurement,
    /// The cluster with a monitor, if the plan includes one.
    pub watched: Option<Measurement>,
    /// The bare server, with unary calls and with streams, if the plan includes it.
    pub bare: Option<[Measurement; 2]>,
}

/// The plan of a benchmark.
#[derive(Clone, Debug, PartialEq)]
pub struct BenchmarkPlan {
    /// The load.
    pub load: Load,
    /// Whether each round also measures the bare server.
    pub compare: bool,
    /// The number of rounds.
    pub rounds: usize,
}

/// The current stage of a benchmark.
#[derive(Clone, Debug)]
pub struct BenchmarkStage {
    /// The number of the round, from 1.
    pub round: usize,
    /// The name of the server under load.
    pub what: &'static str,
    /// The progress of the load.
    pub progress: Arc<Progress>,
}

/// The name of the stage in which the cluster has a monitor.
pub(crate) const WATCHED_STAGE: &str = "cluster with monitor";

impl BenchmarkTarget {
    pub(crate) fn endpoints(&self) -> Vec<String> {
        match self {
            Self::Embedded(cluster) => cluster.config().endpoints.clone(),
            Self::Running(endpoints) => endpoints.clone(),
        }
    }

    async fn stats(&self) -> Vec<ReplicaStats> {
        match self {
            Self::Embedded(cluster) => cluster.stats().await,
            Self::Running(_) => Vec::new(),
        }
    }
}

impl BenchmarkPlan {
    /// Runs all rounds. Measures `target`, and optionally `watched`, a cluster with a
    /// monitor. Calls `on_stage` at the start of each stage. If a stage is ended early
    /// ([`Progress::stop`]), returns the complete rounds. If no round is complete, returns the first
    /// one if it has measured the cluster.
    pub async fn run(
        &self,
        target: &BenchmarkTarget,
        watched: Option<&BenchmarkTarget>,
        mut on_stage: impl FnMut(BenchmarkStage) -> anyhow::Result<()>,
    ) -> anyhow::Result<Vec<Round>> {
        let server = if self.compare { Some(BareServer::start().await?) } else { None };
        let mut rounds = Vec::with_capacity(self.rounds);
        for round in 1..=self.rounds {
            let mut stages = Vec::new();
            let stage = |what| {
                let progress = Arc::new(Progress::default());
                stages.push(progress.clone());
                on_stage(BenchmarkStage { round, what, progress: progress.clone() })?;
                Ok(progress)
            };
            let measured = self.measure_round(server.as_ref(), target, watched, stage).await?;
            let is_ended = stages.iter().any(|progress| progress.is_ended());
            if !is_ended || rounds.is_empty() {
                rounds.extend(measured);
            }
            if is_ended {
                break;
            }
        }
        Ok(rounds)
    }

    /// Measures one round, until a stage is ended early. Returns `None` if the cluster has no
    /// answers that count by then.
    async fn measure_round(
        &self,
        server: Option<&BareServer>,
        target: &BenchmarkTarget,
        watched: Option<&BenchmarkTarget>,
        mut stage: impl FnMut(&'static str) -> anyhow::Result<Arc<Progress>>,
    ) -> anyhow::Result<Option<Round>> {
        let mut bare = None;
        if let Some(server) = server {
            let progress = stage("bare unary calls")?;
            let unary = self.measure_bare(server, CallMode::Unary, &progress).await?;
            if progress.is_ended() {
                return Ok(None);
            }
            let progress = stage("bare streams")?;
            let stream = self.measure_bare(server, CallMode::Stream, &progress).await?;
            if progress.is_ended() {
                return Ok(None);
            }
            bare = Some([unary, stream]);
        }
        let progress = stage("cluster")?;
        let endpoints = target.endpoints();
        let cluster = measure(&self.load, &endpoints, &progress, || target.stats());
        let cluster = cluster.await.context("cannot measure the cluster")?;
        if progress.is_ended() {
            let is_measured = cluster.sample.answered() > 0;
            return Ok(is_measured.then_some(Round { cluster, watched: None, bare }));
        }
        let Some(target) = watched else {
            return Ok(Some(Round { cluster, watched: None, bare }));
        };
        let (progress, endpoints) = (stage(WATCHED_STAGE)?, target.endpoints());
        let load = measure(&self.load, &endpoints, &progress, || target.stats());
        let watched = load.await.context("cannot measure the cluster with a monitor")?;
        let watched = (!progress.is_ended()).then_some(watched);
        Ok(Some(Round { cluster, watched, bare }))
    }

    async fn measure_bare(
        &self,
        server: &BareServer,
        call: CallMode,
        progress: &Arc<Progress>,
    ) -> anyhow::Result<Measurement> {
        let load = Load { call, bare: true, ..self.load.clone() };
        let endpoints = std::slice::from_ref(&server.endpoint);
        let measured = measure(&load, endpoints, progress, async || Vec::new()).await;
        measured.context("cannot measure the bare server")
    }
}

/// Applies a load to some servers, and measures its cost.
async fn measure(
    load: &Load,
    endpoints: &[String],
    progress: &Arc<Progress>,
    stats: impl AsyncFn() -> Vec<ReplicaStats>,
) -> anyhow::Result<Measurement> {
    let (mut before, mut cpu) = (Vec::new(), Duration::ZERO);
    let begun = async {
        before = stats().await;
        cpu = cpu_time();
    };
    let sample = load.run(endpoints, progress, begun).await?;
    let cpu = cpu_time().saturating_sub(cpu);
    let after = stats().await;
    let by_replica: Vec<_> =
        after.into_iter().zip(&before).map(|(after, before)| after.since(before)).collect();
    Ok(Measurement::new(sample, cpu, by_replica))
}

impl Measurement {
    fn new(sample: Sample, cpu: Duration, by_replica: Vec<ReplicaStats>) -> Self {
        let stats = by_replica.iter().cloned().reduce(|mut sum, stats| {
            sum.add(&stats);
            sum
        });
        Self { sample, cpu, stats, by_replica }
    }
}

/// A gRPC server that answers every request at once.
struct BareServer {
    endpoint: String,
    /// Stops the server when dropped.
    _running: DropGuard,
}

impl BareServer {
    async fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await.context("cannot listen")?;
        let endpoint = listener.local_addr().context("cannot listen")?.to_string();
        let cancel = CancellationToken::new();
        tokio::spawn(echo::serve(listener, cancel.clone()));
        Ok(Self { endpoint, _running: cancel.drop_guard() })
    }
}

/// Returns the CPU time of this process so far, on all cores.
fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    time.try_into().unwrap_or_default()
}
