//! Latencies between distant sites, beside their closed form and the published results.

use std::fmt::Write;
use std::time::Duration;

use serde::Serialize;

use crate::bench::Measurement;
use crate::bench::load::{Limit, Load};
use crate::bench::pacing::{Pace, mean_interval};
use crate::bench::sample::Sample;
use epaxos_core::script::topology::{name_of, to_words};
use epaxos_core::sim::closed_loop::ClosedLoop;
use epaxos_observe::network::topology::Topology;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::quorum::Quorums;
use epaxos_protocol::terms::time::Time;
use epaxos_server::replica::stats::{PathLatencies, ReplicaStats};
use epaxos_server::{ClusterOptions, StartError};

/// The results of all sites. The names of the fields are those of the JSON output.
#[derive(Clone, Debug, Serialize)]
pub struct WideAreaReport {
    /// The name of the topology, or its round-trip times.
    pub topology: String,
    /// The percentage of the commands that write the shared key.
    pub conflict: f64,
    /// The sites, by replica.
    pub sites: Vec<SiteResult>,
}

/// The latencies of the commands that one site has led, from their proposal. A figure is `None` if
/// no answer had it.
#[derive(Clone, Debug, Serialize)]
pub struct SiteResult {
    /// The name of the site.
    pub site: String,
    /// The median time to the commit.
    pub commit_p50_ms: Option<f64>,
    /// The 99th percentile of the same.
    pub commit_p99_ms: Option<f64>,
    /// The median time to the execution.
    pub execute_p50_ms: Option<f64>,
    /// The 99th percentile of the same.
    pub execute_p99_ms: Option<f64>,
    /// The share of the commands on the fast path, from 0 to 1.
    pub fast_share: Option<f64>,
    /// The shortest possible time to a commit on the fast path.
    pub closed_form_ms: f64,
    /// The published time to the commit for this topology and conflict rate, if any.
    pub published_p50_ms: Option<f64>,
    /// The shortest possible time with a single leader at the best site.
    pub single_leader_ms: f64,
}

/// Applies a load in virtual time, and measures it after the warm-up. Tells `is_ended` how many percent are done,
/// and ends early when that returns true.
pub fn measure_virtually(
    options: &ClusterOptions,
    load: &Load,
    is_ended: impl Fn(u64) -> bool,
) -> Result<Measurement, StartError> {
    let Limit::Time(duration) = load.limit else { unreachable!("virtual time has a duration") };
    let config = options.config(vec![String::new(); options.replicas])?;
    let conditions = options.network_conditions();
    let (clients, mut cluster) = match load.pace {
        Pace::InFlight { max, think } => {
            // Each command in flight has a loop of its own.
            let clients = usize::try_from(max).unwrap_or(usize::MAX);
            (clients, ClosedLoop::new(&config, conditions, clients, think))
        }
        Pace::Rate(all) => {
            #[expect(clippy::cast_precision_loss, reason = "the number of clients is small")]
            let interval = mean_interval(all / load.clients as f64);
            (load.clients, ClosedLoop::open(&config, conditions, load.clients, interval))
        }
    };
    let mut operations = load.workload.operations_of_all(clients);
    let mut operation = |client: usize| operations[client].next_operation();
    let mut stats = vec![ReplicaStats::default(); options.replicas];
    let mut sample = Sample::default();
    let mut now = Time::default();
    let begin = now + load.warm_up;
    let last = begin + duration;
    for (end, counts) in [(begin, false), (last, true)] {
        cluster.held.fill(0);
        cluster.sent.fill(0);
        while now < end && !is_ended(now.0 / last.0.div_ceil(100)) {
            now = end.min(now + Duration::from_millis(100));
            cluster.run_until(now, &mut operation, &mut |leader, reply| {
                if counts {
                    stats[leader.index()].answer(reply);
                    // The client is at the site of its replica.
                    sample
                        .record(reply.execute_latency.or(reply.commit_latency).unwrap_or_default());
                }
            });
        }
    }
    sample.time = now.since(begin);
    for (index, stats) in stats.iter_mut().enumerate() {
        stats.flush();
        stats.held = cluster.held[index];
        stats.messages = cluster.sent[index];
    }
    Ok(Measurement::new(sample, Duration::ZERO, stats))
}

impl WideAreaReport {
    /// Creates the report from the statistics of each replica.
    pub fn new(topology: &Topology, conflict: f64, stats: &[ReplicaStats]) -> Self {
        let (quorums, replicas) = (Quorums::new(stats.len()), || ReplicaId::all(stats.len()));
        let through = |leader, site| topology.latency_through(leader, site, quorums);
        let total = |leader: &_| replicas().map(|site| through(*leader, site)).sum::<Duration>();
        let leader = replicas().min_by_key(total).unwrap_or_default();
        let published = PUBLISHED.iter().find(|(name, percent, _)| {
            Some(*name) == name_of(topology) && (f64::from(*percent) - conflict).abs() < 1e-9
        });
        #[expect(clippy::cast_precision_loss, reason = "the number of answers is small")]
        let site = |(id, stats): (ReplicaId, &ReplicaStats)| SiteResult {
            site: topology.site(id).to_owned(),
            commit_p50_ms: percentile(&stats.commit, 50.0),
            commit_p99_ms: percentile(&stats.commit, 99.0),
            execute_p50_ms: percentile(&stats.execute, 50.0),
            execute_p99_ms: percentile(&stats.execute, 99.0),
            fast_share: (stats.commands() > 0)
                .then(|| stats.answered[Path::Fast as usize] as f64 / stats.commands() as f64),
            closed_form_ms: millis(topology.closed_form(id, quorums).fast),
            published_p50_ms: published.map(|(.., medians)| medians[id.index()].into()),
            single_leader_ms: millis(through(leader, id)),
        };
        Self {
            topology: to_words(topology),
            conflict,
            sites: replicas().zip(stats).map(site).collect(),
        }
    }

    /// Returns the report as a table.
    pub(crate) fn table(&self) -> String {
        let width = self.sites.iter().map(|site| site.site.chars().count()).fold(5, usize::max);
        let leader = single_leader(&self.sites);
        let mut out = format!(
            "{:width$} commit  commit execute execute    fast    lower published  one leader\n\
             {:width$}    p50     p99     p50     p99    path    bound       p50 {:>11}\n",
            "ms",
            "site",
            format!("in {leader}"),
        );
        let text = |figure: Option<f64>| figure.map_or("-".to_owned(), |it| format!("{it:.1}"));
        for site in &self.sites {
            let _ = writeln!(
                out,
                "{:<width$}{:>7}{:>8}{:>8}{:>8}{:>7}%{:>9.1}{:>10}{:>12.1}",
                site.site,
                text(site.commit_p50_ms),
                text(site.commit_p99_ms),
                text(site.execute_p50_ms),
                text(site.execute_p99_ms),
                text(site.fast_share.map(|share| 100.0 * share)),
                site.closed_form_ms,
                text(site.published_p50_ms),
                site.single_leader_ms,
            );
        }
        out
    }
}

/// Returns the site at which a single leader is best.
pub(crate) fn single_leader(sites: &[SiteResult]) -> &str {
    // Only the clients of the leader's own site make no detour.
    let by_time = |one: &&SiteResult, other: &&SiteResult| {
        one.single_leader_ms.total_cmp(&other.single_leader_ms)
    };
    sites.iter().min_by(by_time).map_or("", |site| &site.site)
}

fn percentile(latencies: &PathLatencies, percent: f64) -> Option<f64> {
    let all = latencies.total();
    let micros = all.median_equivalent(all.value_at_percentile(percent));
    (!all.is_empty()).then(|| millis(Duration::from_micros(micros)))
}

/// Returns milliseconds with one decimal place.
fn millis(time: Duration) -> f64 {
    (time.as_secs_f64() * 10_000.0).round() / 10.0
}

/// Published commit latencies of EPaxos in milliseconds, by topology, conflict rate and site. Those
/// of SOSP 2013 are medians, read from its figure 4. The others are minima: the published round trip
/// to the second nearest site. The files in `crates/core/assets/topologies` name the sources.
const PUBLISHED: [(&str, u8, &[u16]); 6] = [
    ("revisited-5", 0, &[64, 64, 59, 98, 129]),
    ("sosp-5", 0, &[80, 77, 80, 134, 151]),
    ("sosp-5", 2, &[80, 77, 80, 134, 151]),
    ("sosp-5", 100, &[163, 155, 163, 264, 303]),
    ("sosp-3", 100, &[87, 87, 95]),
    ("fantoch-aws-5", 0, &[136, 136, 180, 79, 174]),
];
