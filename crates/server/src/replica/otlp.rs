//! Sends the metrics and the log of a replica to an OpenTelemetry collector, over OTLP with gRPC.
//!
//! The feature `otlp` includes this module. The metrics are those of
//! `metrics`. The SDK sends the log, but not the metrics: it would count
//! latencies a second time, and cannot take over existing histograms.

use std::env;
use std::time::{Duration, SystemTime};

use opentelemetry::KeyValue;
use opentelemetry_appender_tracing::layer::OpenTelemetryTracingBridge;
use opentelemetry_otlp::{ExporterBuildError, LogExporter, WithExportConfig};
use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_client::MetricsServiceClient;
use opentelemetry_proto::tonic::collector::metrics::v1::{
    ExportMetricsPartialSuccess, ExportMetricsServiceRequest,
};
use opentelemetry_proto::tonic::common::v1 as common;
use opentelemetry_proto::tonic::metrics::v1 as wire;
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use opentelemetry_proto::tonic::metrics::v1::number_data_point::Value;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::logs::SdkLoggerProvider;
use opentelemetry_sdk::resource::EnvResourceDetector;
use percent_encoding::percent_decode_str;
use tokio::time::{MissedTickBehavior, timeout};
use tonic::codegen::http::{HeaderMap, HeaderName, HeaderValue};
use tonic::metadata::MetadataMap;
use tonic::transport::Endpoint;
use tonic::{Extensions, Request, Status};
use tracing::{Subscriber, debug, warn};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::registry::LookupSpan;

use crate::replica::handle::ReplicaHandle;
use crate::replica::metrics::{LatencyBuckets, Metric, MetricValues};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Path;

/// A connection to a collector.
#[derive(Clone, Debug)]
pub struct OtlpExporter {
    endpoint: Endpoint,
    /// Describes the replica.
    resource: Resource,
    logs: SdkLoggerProvider,
}

/// The reason why the program cannot send data to a collector.
#[derive(Debug, thiserror::Error)]
pub enum OtlpError {
    /// The address is not valid.
    #[error("\"{0}\" is not the address of a collector, such as http://localhost:4317")]
    Address(String),
    /// The address asks for TLS.
    #[error(
        "the collector at {0} needs TLS, which this program lacks; use one on this host, with http://"
    )]
    Secure(String),
    /// The library reports another error.
    #[error("cannot send the log to a collector: {0}")]
    Exporter(#[from] ExporterBuildError),
}

impl OtlpExporter {
    /// Prepares the connection of replica `id` to the collector at `address`. Call this on a
    /// runtime.
    pub fn new(id: ReplicaId, address: &str) -> Result<Self, OtlpError> {
        let invalid = || OtlpError::Address(address.to_owned());
        // The connection has no TLS. A collector usually runs on the same host.
        if address.starts_with("https://") {
            return Err(OtlpError::Secure(address.to_owned()));
        }
        if !address.starts_with("http://") {
            return Err(invalid());
        }
        let endpoint = Endpoint::from_shared(address.to_owned()).map_err(|_| invalid())?;
        let resource = resource(id);
        let exporter = LogExporter::builder().with_tonic().with_endpoint(address).build()?;
        let logs = SdkLoggerProvider::builder().with_resource(resource.clone());
        Ok(Self { endpoint, resource, logs: logs.with_batch_exporter(exporter).build() })
    }

    /// Returns a layer that sends the log events of this program. Events of the libraries would
    /// cause further events, because the connection uses these libraries.
    pub fn log_layer<S: Subscriber + for<'a> LookupSpan<'a>>(&self) -> impl Layer<S> + use<S> {
        let own = Targets::new().with_target("epaxos", LevelFilter::TRACE);
        OpenTelemetryTracingBridge::new(&self.logs).with_filter(own)
    }

    /// Sends the remaining log events. Blocks for a short time if the collector does not answer.
    pub fn shutdown(&self) {
        if let Err(error) = self.logs.shutdown_with_timeout(SHUTDOWN_TIMEOUT) {
            debug!("the collector has not received the end of the log: {error}");
        }
    }

    /// Sends the metrics of a replica at regular intervals. Never completes.
    pub(super) async fn send_metrics(self, replica: ReplicaHandle) {
        let mut client = MetricsServiceClient::new(self.endpoint.connect_lazy());
        let (start, mut interval) = (nanos_since_1970(), tokio::time::interval(metric_interval()));
        interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (metadata, limit, mut has_failed) = (metric_headers(), metric_timeout(), false);
        loop {
            interval.tick().await;
            let Some(metrics) = replica.metrics().await else { continue };
            let times = MetricTimes { start, now: nanos_since_1970() };
            let metrics = metrics.list().into_iter().map(|it| times.metric(it)).collect();
            let scope_metrics = vec![wire::ScopeMetrics { metrics, ..Default::default() }];
            let resource = Some((&self.resource).into());
            let all = wire::ResourceMetrics { resource, scope_metrics, ..Default::default() };
            let request = ExportMetricsServiceRequest { resource_metrics: vec![all] };
            let request = Request::from_parts(metadata.clone(), Extensions::new(), request);
            let answer = timeout(limit, client.export(request)).await;
            let answer = answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")));
            let failure = match answer {
                Ok(answer) => answer.into_inner().partial_success.and_then(describe_partial),
                Err(status) => Some(format!("has not received the metrics: {status}")),
            };
            // The log reports only the first of several failures in a row.
            if let (Some(failure), false) = (&failure, has_failed) {
                warn!("the collector {failure}");
            }
            has_failed = failure.is_some();
        }
    }
}

/// Describes the replica. `OTEL_SERVICE_NAME` and `OTEL_RESOURCE_ATTRIBUTES` take precedence.
fn resource(id: ReplicaId) -> Resource {
    let name = env::var("OTEL_SERVICE_NAME").ok().filter(|name| !name.is_empty());
    Resource::builder()
        .with_service_name("epaxos-tui")
        .with_attribute(KeyValue::new("service.instance.id", id.to_string()))
        .with_attribute(KeyValue::new("service.version", env!("CARGO_PKG_VERSION")))
        .with_detector(Box::new(EnvResourceDetector::new()))
        .with_attributes(name.map(|name| KeyValue::new("service.name", name)))
        .build()
}

/// Says what a collector has rejected, or warns of. An empty answer stands for a full success.
fn describe_partial(partial: ExportMetricsPartialSuccess) -> Option<String> {
    let ExportMetricsPartialSuccess { rejected_data_points, error_message } = partial;
    (rejected_data_points > 0 || !error_message.is_empty())
        .then(|| format!("has rejected {rejected_data_points} data points: {error_message:?}"))
}

/// When metrics were measured, in nanoseconds since 1970.
#[derive(Clone, Copy)]
struct MetricTimes {
    /// The start of the replica, from which it counts.
    start: u64,
    now: u64,
}

impl MetricTimes {
    fn metric(self, Metric { name, help, values }: Metric) -> wire::Metric {
        let aggregation_temporality = wire::AggregationTemporality::Cumulative.into();
        let data = match values {
            MetricValues::Gauge(value) => {
                Data::Gauge(wire::Gauge { data_points: vec![self.number(None, value)] })
            }
            MetricValues::Counters(values) => Data::Sum(wire::Sum {
                data_points: values.into_iter().map(|(path, it)| self.number(path, it)).collect(),
                aggregation_temporality,
                is_monotonic: true,
            }),
            MetricValues::Latencies(values) => Data::Histogram(wire::Histogram {
                data_points: values
                    .into_iter()
                    .map(|(path, it)| self.latencies(path, it))
                    .collect(),
                aggregation_temporality,
            }),
        };
        let unit = if name.ends_with("_seconds") { "s" } else { "" }.to_owned();
        let (name, description) = (format!("epaxos_{name}"), help.to_owned());
        wire::Metric { name, description, unit, data: Some(data), ..Default::default() }
    }

    fn number(self, path: Option<Path>, value: u64) -> wire::NumberDataPoint {
        wire::NumberDataPoint {
            attributes: attributes(path),
            start_time_unix_nano: self.start,
            time_unix_nano: self.now,
            value: Some(Value::AsInt(value.try_into().unwrap_or(i64::MAX))),
            ..Default::default()
        }
    }

    fn latencies(self, path: Option<Path>, latencies: LatencyBuckets) -> wire::HistogramDataPoint {
        let LatencyBuckets { sum, count, buckets } = latencies;
        let (explicit_bounds, mut bucket_counts): (_, Vec<_>) = buckets.into_iter().unzip();
        // The last bucket has no limit.
        bucket_counts.push(count.saturating_sub(bucket_counts.iter().sum()));
        wire::HistogramDataPoint {
            attributes: attributes(path),
            start_time_unix_nano: self.start,
            time_unix_nano: self.now,
            count,
            sum: Some(sum),
            bucket_counts,
            explicit_bounds,
            ..Default::default()
        }
    }
}

/// Returns the attributes of a value that belongs to a path.
fn attributes(path: Option<Path>) -> Vec<common::KeyValue> {
    let attribute = |path: Path| {
        let value = Some(opentelemetry::Value::from(path.name()).into());
        common::KeyValue { key: "path".to_owned(), value, ..Default::default() }
    };
    path.map(attribute).into_iter().collect()
}

fn nanos_since_1970() -> u64 {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(now.as_nanos()).unwrap_or(u64::MAX)
}

/// Returns the time between two measurements: `OTEL_METRIC_EXPORT_INTERVAL` in milliseconds, or one
/// minute.
fn metric_interval() -> Duration {
    millis("OTEL_METRIC_EXPORT_INTERVAL").unwrap_or(METRIC_INTERVAL)
}

/// Returns how long the collector may take to accept metrics.
fn metric_timeout() -> Duration {
    let set = millis("OTEL_EXPORTER_OTLP_METRICS_TIMEOUT");
    set.or_else(|| millis("OTEL_EXPORTER_OTLP_TIMEOUT")).unwrap_or(METRIC_TIMEOUT)
}

/// Returns the time in an environment variable, if it is a positive number of milliseconds.
fn millis(variable: &str) -> Option<Duration> {
    let millis = env::var(variable).ok()?.parse().ok()?;
    (millis > 0).then(|| Duration::from_millis(millis))
}

/// Returns the metadata for the collector. The variables have the form `key=value,key=value`, with
/// percent-encoded values. Like the SDK does for the log, this skips invalid pairs.
fn metric_headers() -> MetadataMap {
    let text = env::var("OTEL_EXPORTER_OTLP_METRICS_HEADERS");
    let text = text.or_else(|_| env::var("OTEL_EXPORTER_OTLP_HEADERS")).unwrap_or_default();
    let header = |pair: &str| {
        let (key, value) = pair.split_once('=')?;
        let value: Vec<u8> = percent_decode_str(value.trim()).collect();
        Some((HeaderName::try_from(key.trim()).ok()?, HeaderValue::try_from(value).ok()?))
    };
    MetadataMap::from_headers(text.split(',').filter_map(header).collect::<HeaderMap>())
}

/// The time limit for sending metrics without `OTEL_EXPORTER_OTLP_TIMEOUT`.
const METRIC_TIMEOUT: Duration = Duration::from_secs(10);

/// The time between two measurements without `OTEL_METRIC_EXPORT_INTERVAL`.
const METRIC_INTERVAL: Duration = Duration::from_mins(1);

/// How long the end of the program waits for the collector.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);
