//! The metrics of a replica, and their text for Prometheus.
//!
//! The replica counts in any case. This module only lists the counters when a client asks for them,
//! so metrics cost nothing between two requests.

use std::fmt;

use hdrhistogram::Histogram;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::prometheus_text;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;

use crate::net::service::bounds::Usage;
use crate::net::service::health::Health;
use crate::replica::quota::QuotaStatus;
use crate::replica::stats::{PathLatencies, ReplicaStats};
use crate::replica::status::ReplicaStatus;
use crate::security::expiry::Expiry;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;

pub(super) use prometheus_client::encoding::prometheus_text::CONTENT_TYPE;

/// The values of all metrics of a replica at one moment.
#[derive(Clone, Debug)]
pub(crate) struct ReplicaMetrics {
    /// The replica.
    pub id: ReplicaId,
    /// Its state.
    pub status: ReplicaStatus,
    /// Its commands and messages.
    pub stats: ReplicaStats,
    /// Its connections and calls.
    pub usage: Usage,
    /// When its credentials expire, if it uses TLS.
    pub expiry: Option<Expiry>,
    /// The number of messages and requests rejected because of their content.
    pub rejected: u64,
    /// The number of messages that were discarded before they reached their receiver.
    pub lost: u64,
}

impl ReplicaMetrics {
    /// Returns the metrics in the text format of Prometheus.
    pub(crate) fn to_text(&self) -> String {
        let mut registry = Registry::with_prefix("epaxos");
        registry.register_collector(Box::new(self.clone()));
        let mut text = String::new();
        prometheus_text::encode(&mut text, &registry).expect("writing to a string never fails");
        text
    }
}

impl Collector for ReplicaMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder) -> fmt::Result {
        let help = "The replica and the version of the program";
        let labels =
            [("replica", self.id.to_string()), ("version", env!("CARGO_PKG_VERSION").into())];
        encoder.encode_descriptor("replica", help, None, MetricType::Info)?.encode_info(&labels)?;
        self.list().iter().try_for_each(|metric| {
            let by = self.status.paused_by.as_deref().filter(|_| metric.name == "paused");
            metric.encode(&mut encoder, by)
        })
    }
}

impl ReplicaMetrics {
    /// Returns all metrics.
    pub(crate) fn list(&self) -> Vec<Metric> {
        let mut metrics = MetricList::default();
        self.add_commands(&mut metrics);
        self.add_state(&mut metrics);
        self.add_network(&mut metrics);
        self.add_storage(&mut metrics);
        metrics.0
    }

    fn add_commands(&self, metrics: &mut MetricList) {
        let ReplicaStats { led, answered, commit, execute, .. } = &self.stats;
        let answered = Path::ALL.map(|path| (path, answered[path as usize]));
        metrics.counters("commands", "Answered client commands", &answered);
        metrics.counter("led_instances", "Instances that this replica proposed", *led);
        let help = "Requests refused with UNAVAILABLE, for example by a straggler";
        metrics.counter("refused_requests", help, self.stats.refused);
        let help = "Time from a proposal to its commit, at the command leader";
        metrics.path_latencies("commit_latency_seconds", help, commit);
        let help = "Time from a proposal to its execution, at the command leader";
        metrics.path_latencies("execute_latency_seconds", help, execute);
    }

    fn add_state(&self, metrics: &mut MetricList) {
        let ReplicaStatus { health, executed, lag, instances, retained, keys, .. } = &self.status;
        let installed = self.status.installed_snapshots;
        let is_ready = u64::from(*health == Health::Ready);
        metrics.gauge("ready", "1 if the replica serves clients, otherwise 0", is_ready);
        let help = "1 if the replica is paused, otherwise 0; the label `by` says who has paused it";
        metrics.gauge("paused", help, u64::from(self.status.paused_by.is_some()));
        metrics.counter("executed_instances", "Executed instances of all leaders", *executed);
        let help = "Instances that another replica has executed, and this one has not";
        metrics.gauge("lag_instances", help, *lag);
        let help = "Snapshots of other replicas that this one has installed";
        metrics.counter("installed_snapshots", help, installed);
        metrics.gauge("log_instances", "Instances in the log", *instances as u64);
        let help = "Keys and values of the executed commands in the log";
        metrics.gauge("log_executed_bytes", help, retained.bytes);
        metrics.gauge("store_keys", "Keys in the key-value store", *keys as u64);
        let QuotaStatus { bytes, max_bytes, refused } = self.status.quota;
        metrics.gauge("store_bytes", "Size of the key-value store, as its quota counts it", bytes);
        if let Some(max_bytes) = max_bytes {
            metrics.gauge("store_max_bytes", "Quota of the key-value store", max_bytes);
        }
        metrics.counter(
            "quota_rejections",
            "Requests rejected because the store was full",
            refused,
        );
        metrics.gauge("cluster_replicas", "Members of the cluster", self.status.replicas as u64);
        metrics.gauge(
            "epoch",
            "Membership changes that this replica has followed",
            self.status.epoch,
        );
        let help = "Time for which a membership change has deferred all commands, or 0";
        metrics.gauge("sealed_seconds", help, self.status.seal_wait.as_secs());
    }

    fn add_network(&self, metrics: &mut MetricList) {
        let Usage { connections, connections_open, .. } = self.usage;
        let connected = self.status.connected as u64;
        metrics.gauge("connected_peers", "Other replicas that this one reaches", connected);
        metrics.counter("sent_messages", "Messages to other replicas", self.stats.messages);
        let help = "Messages to other replicas that were discarded before their arrival";
        metrics.counter("lost_messages", help, self.lost);
        metrics.gauge("open_connections", "Open connections to this replica", connections_open);
        metrics.counter("accepted_connections", "Accepted connections", connections);
        let help = "Connections rejected because too many were open";
        metrics.counter("rejected_connections", help, self.usage.connections_rejected);
        let help = "Calls rejected because too many were open";
        metrics.counter("rejected_calls", help, self.usage.calls_rejected);
        let help = "Requests and messages rejected because of their content";
        metrics.counter("rejected_requests", help, self.rejected);
        let Expiry { certificate, authority } = self.expiry.unwrap_or_default();
        let help = "Unix time at which the certificate expires, or 0 without TLS";
        metrics.gauge("certificate_expiry_timestamp_seconds", help, certificate);
        let help = "Unix time at which the certificate authority expires, or 0 without TLS";
        metrics.gauge("authority_expiry_timestamp_seconds", help, authority);
    }

    fn add_storage(&self, metrics: &mut MetricList) {
        let Some(storage) = &self.status.storage else { return };
        let help = "Time of a write to the journal, until it is on the disk";
        metrics.latencies("journal_write_seconds", help, &storage.writes);
        let help = "Size of the journal since the last checkpoint";
        metrics.gauge("journal_bytes", help, storage.journal_bytes);
        let help = "Time for which the disk has been stalled on a write, or 0";
        metrics.gauge("journal_wait_seconds", help, self.status.disk_wait.as_secs());
    }
}

/// A metric of a replica.
#[derive(Clone, Debug)]
pub(crate) struct Metric {
    /// The name, without the prefix `epaxos`.
    pub name: &'static str,
    /// A description in one line.
    pub help: &'static str,
    /// The values.
    pub values: MetricValues,
}

/// The values of a metric. A metric without a path has one value.
#[derive(Clone, Debug)]
pub(crate) enum MetricValues {
    /// A value that can rise and fall.
    Gauge(u64),
    /// Values that only rise, one for each path.
    Counters(Vec<(Option<Path>, u64)>),
    /// Latencies, one histogram for each path.
    Latencies(Vec<(Option<Path>, LatencyBuckets)>),
}

impl Metric {
    /// Writes the metric for Prometheus. A gauge may have the label `by`.
    fn encode(&self, encoder: &mut DescriptorEncoder, by: Option<&str>) -> fmt::Result {
        let kind = match self.values {
            MetricValues::Gauge(_) => MetricType::Gauge,
            MetricValues::Counters(_) => MetricType::Counter,
            MetricValues::Latencies(_) => MetricType::Histogram,
        };
        let mut metric = encoder.encode_descriptor(self.name, self.help, None, kind)?;
        let labels = |path: &Option<Path>| path.map(|path| ("path", path.name()));
        match &self.values {
            MetricValues::Gauge(value) => match by {
                Some(by) => metric.encode_family(&[("by", by)])?.encode_gauge(value),
                None => metric.encode_gauge(value),
            },
            MetricValues::Counters(values) => values.iter().try_for_each(|(path, value)| {
                let labels = Vec::from_iter(labels(path));
                let mut metric = metric.encode_family(&labels)?;
                metric.encode_counter::<NoLabelSet, _, u64>(value, None)
            }),
            MetricValues::Latencies(values) => values.iter().try_for_each(|(path, latencies)| {
                let labels = Vec::from_iter(labels(path));
                let LatencyBuckets { sum, count, buckets } = latencies;
                let mut metric = metric.encode_family(&labels)?;
                metric.encode_histogram::<NoLabelSet>(*sum, *count, buckets, None)
            }),
        }
    }
}

/// Collects metrics one by one.
#[derive(Default)]
struct MetricList(Vec<Metric>);

impl MetricList {
    fn add(&mut self, name: &'static str, help: &'static str, values: MetricValues) {
        self.0.push(Metric { name, help, values });
    }

    fn gauge(&mut self, name: &'static str, help: &'static str, value: u64) {
        self.add(name, help, MetricValues::Gauge(value));
    }

    fn counter(&mut self, name: &'static str, help: &'static str, value: u64) {
        self.add(name, help, MetricValues::Counters(vec![(None, value)]));
    }

    fn counters(&mut self, name: &'static str, help: &'static str, values: &[(Path, u64)]) {
        let values = values.iter().map(|(path, value)| (Some(*path), *value));
        self.add(name, help, MetricValues::Counters(values.collect()));
    }

    fn latencies(&mut self, name: &'static str, help: &'static str, micros: &Histogram<u64>) {
        let values = vec![(None, LatencyBuckets::new(micros))];
        self.add(name, help, MetricValues::Latencies(values));
    }

    fn path_latencies(&mut self, name: &'static str, help: &'static str, micros: &PathLatencies) {
        let values = Path::ALL.map(|path| (Some(path), LatencyBuckets::new(micros.on(path))));
        self.add(name, help, MetricValues::Latencies(values.into()));
    }
}

/// A histogram of latencies with fixed buckets.
#[derive(Clone, Debug)]
pub(crate) struct LatencyBuckets {
    /// The sum of all latencies, in seconds.
    pub sum: f64,
    /// The number of latencies.
    pub count: u64,
    /// The upper limit of each bucket in seconds, and the number of latencies in it. Longer latencies
    /// are in no bucket.
    pub buckets: Vec<(f64, u64)>,
}

impl LatencyBuckets {
    #[expect(clippy::cast_precision_loss, reason = "the sum is an estimate")]
    fn new(micros: &Histogram<u64>) -> Self {
        let mut before = 0;
        let buckets = BUCKET_MICROS.iter().map(|limit| {
            let until = micros.count_between(0, *limit);
            (*limit as f64 / 1e6, until - std::mem::replace(&mut before, until))
        });
        let sums = micros.iter_recorded().map(|value| {
            value.count_at_value() as f64
                * micros.median_equivalent(value.value_iterated_to()) as f64
        });
        let sum = sums.fold(0.0, |sum, next| sum + next) / 1e6;
        Self { sum, count: micros.len(), buckets: buckets.collect() }
    }
}

/// The upper limits of the buckets for latencies, in microseconds: from a fast path between
/// neighbours to a recovery.
const BUCKET_MICROS: [u64; 16] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000, 10_000_000,
];
