//! A replica sends its metrics and its log to an OpenTelemetry collector.

use std::ffi::OsStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use opentelemetry_proto::tonic::collector::logs::v1 as logs;
use opentelemetry_proto::tonic::collector::logs::v1::logs_service_server::{
    LogsService, LogsServiceServer,
};
use opentelemetry_proto::tonic::collector::metrics::v1 as metrics;
use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_server::{
    MetricsService, MetricsServiceServer,
};
use opentelemetry_proto::tonic::metrics::v1::metric::Data;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use crate::support::processes::{Process, config};
use epaxos_testkit::ports::Ports;

mod support;

/// A collector that passes on what it receives.
#[derive(Clone)]
struct TestCollector {
    metrics: mpsc::UnboundedSender<metrics::ExportMetricsServiceRequest>,
    logs: mpsc::UnboundedSender<logs::ExportLogsServiceRequest>,
    has_hung: Arc<AtomicBool>,
    has_accepted: Arc<AtomicBool>,
}

fn check_token<T>(request: &Request<T>) -> Result<(), Status> {
    let is_known = request.metadata().get("authorization").is_some_and(|it| it == "Basic YQ==");
    if is_known { Ok(()) } else { Err(Status::unauthenticated("the token is missing")) }
}

#[tonic::async_trait]
impl MetricsService for TestCollector {
    async fn export(
        &self,
        request: Request<metrics::ExportMetricsServiceRequest>,
    ) -> Result<Response<metrics::ExportMetricsServiceResponse>, Status> {
        check_token(&request)?;
        // The replica must give up this call, and send the next metrics.
        if !self.has_hung.swap(true, Ordering::Relaxed) {
            std::future::pending::<()>().await;
        }
        self.metrics.send(request.into_inner()).ok();
        let error_message = "too many series".to_owned();
        let partial =
            metrics::ExportMetricsPartialSuccess { rejected_data_points: 2, error_message };
        // The log names only the first of several failures in a row, so a success comes before.
        let partial_success = self.has_accepted.swap(true, Ordering::Relaxed).then_some(partial);
        Ok(Response::new(metrics::ExportMetricsServiceResponse { partial_success }))
    }
}

#[tonic::async_trait]
impl LogsService for TestCollector {
    async fn export(
        &self,
        request: Request<logs::ExportLogsServiceRequest>,
    ) -> Result<Response<logs::ExportLogsServiceResponse>, Status> {
        check_token(&request)?;
        self.logs.send(request.into_inner()).ok();
        Ok(Response::new(logs::ExportLogsServiceResponse::default()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collector_receives_the_metrics_and_the_log() {
    let (metrics, mut received_metrics) = mpsc::unbounded_channel();
    let (logs, mut received_logs) = mpsc::unbounded_channel();
    let collector =
        TestCollector { metrics, logs, has_hung: Arc::default(), has_accepted: Arc::default() };
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let server = Server::builder()
        .add_service(MetricsServiceServer::new(collector.clone()))
        .add_service(LogsServiceServer::new(collector));
    tokio::spawn(server.serve_with_incoming(TcpIncoming::from(listener)));

    let (ports, folder) = (Ports::reserve(3), TempDir::new().expect("a folder"));
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let prefix = [
        "env",
        "OTEL_SERVICE_NAME=locks",
        "OTEL_METRIC_EXPORT_INTERVAL=200",
        "OTEL_EXPORTER_OTLP_METRICS_TIMEOUT=500",
        "OTEL_EXPORTER_OTLP_HEADERS=team=a, invalid, Authorization=Basic%20YQ==",
    ];
    let options = ["-v", "--otlp", &address].map(OsStr::new);
    let replica = Process::start_with(&prefix, 0, &config, &options);

    let wait = Duration::from_mins(1);
    let request = tokio::time::timeout(wait, received_metrics.recv()).await.expect("metrics");
    let all = request.expect("metrics").resource_metrics.remove(0);
    let attributes = all.resource.expect("a description of the replica").attributes;
    let instance = attributes.iter().find(|it| it.key == "service.instance.id").expect("a name");
    assert!(format!("{:?}", instance.value).contains("R0"), "{instance:?}");
    let service = attributes.iter().find(|attribute| attribute.key == "service.name");
    assert!(format!("{service:?}").contains("locks"), "{service:?}");
    let metrics = &all.scope_metrics[0].metrics;
    let of = |name: &str| {
        let found = metrics.iter().find(|metric| metric.name == name);
        found.unwrap_or_else(|| panic!("no {name}")).data.clone().expect("values")
    };
    assert!(matches!(of("epaxos_ready"), Data::Gauge(gauge) if gauge.data_points.len() == 1));
    assert!(matches!(of("epaxos_commands"), Data::Sum(sum) if sum.data_points.len() == 3));
    let Data::Histogram(latencies) = of("epaxos_commit_latency_seconds") else {
        panic!("latencies are a histogram");
    };
    let point = &latencies.data_points[0];
    assert_eq!(point.bucket_counts.len(), point.explicit_bounds.len() + 1);

    let request = tokio::time::timeout(wait, received_logs.recv()).await.expect("log events");
    let all = request.expect("log events").resource_logs.remove(0);
    let text = format!("{:?}", all.scope_logs);
    assert!(text.contains("R0 listens at"), "{text}");
    replica.wait_for_line("the collector has rejected 2 data points: \"too many series\"");
}

#[test]
fn an_inherited_endpoint_with_tls_does_not_stop_the_start() {
    let (ports, folder) = (Ports::reserve(3), TempDir::new().expect("a folder"));
    let config = config(folder.path(), "config.json", &ports.endpoints());
    let replica =
        Process::start(&["env", "OTEL_EXPORTER_OTLP_ENDPOINT=https://localhost:1"], 0, &config);
    replica.wait_for_line(
        "R0 ignores OTEL_EXPORTER_OTLP_ENDPOINT: the collector at https://localhost:1 needs TLS",
    );
    replica.wait_for_line("R0 listens at");
}
