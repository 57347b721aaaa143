//! Runs external replicas for a monitor. Requests arrive and reports leave through channels.

use std::time::Instant;
use std::{io, mem};

use tokio::sync::mpsc::error::TryRecvError;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};
use tracing::warn;

use crate::external_cluster::ExternalCluster;
use epaxos_core::script::service::{Clock, Order, ScriptRequest, Service};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::serving::pause_at_breakpoint;
use epaxos_server::live::cluster::{ClusterHandle, ShutdownReport};

impl ExternalCluster {
    /// Serves a monitor on a separate thread. Returns when the channel has all events so far. The
    /// replicas end when it closes the channel for requests.
    pub fn spawn(mut self) -> io::Result<ClusterHandle<ScriptRequest>> {
        let (started, wait) = std::sync::mpsc::channel();
        let handle = ClusterHandle::spawn(move |requests, reports| {
            self.send_reports(reports);
            started.send(()).ok();
            self.serve(requests, reports)
        })?;
        // If the thread has panicked, the monitor finds its channel closed.
        wait.recv().ok();
        Ok(handle)
    }

    fn send_reports(&mut self, reports: &UnboundedSender<Report>) {
        // The monitor derives its own trace.
        self.trace.clear();
        for report in self.reports.drain(..) {
            reports.send(report).ok();
        }
    }

    fn serve(
        mut self,
        mut requests: UnboundedReceiver<ScriptRequest>,
        reports: &UnboundedSender<Report>,
    ) -> ShutdownReport {
        let mut service = Service::default();
        let mut worked = Instant::now();
        while !reports.is_closed() {
            match requests.try_recv() {
                Ok(request) if self.connections.is_empty() && changes_cluster(&request.order) => {
                    let result = Err(ENDED.to_owned());
                    self.reports.push(Report::CommandOutput { request: request.id, result });
                }
                Ok(request) => service.receive(request),
                Err(TryRecvError::Empty) => {
                    if let Err(error) = self.run_freely(&service) {
                        warn!("{error}");
                    }
                }
                Err(TryRecvError::Disconnected) => break,
            }
            let before = mem::replace(&mut worked, Instant::now());
            let own = service.work(&mut self, Clock::Passed(worked - before));
            self.reports.extend(own);
            self.send_reports(reports);
        }
        ShutdownReport { view: self.view, unread: 0 }
    }

    /// Passes messages for a moment. A process that has ended by itself counts as a crash.
    fn run_freely(&mut self, service: &Service) -> Result<(), String> {
        let last_hit = self.view.breakpoint_hit.clone();
        if !service.holds_load() {
            self.submit_load();
        }
        self.poll();
        if let Some(processes) = self.started.as_mut().map(|it| &mut it.processes)
            && let Some(replica) = processes.exited()
        {
            let reason = processes.last_errors(replica);
            for line in processes.errors(replica) {
                warn!("{replica}: {line}");
            }
            warn!("the process of {replica} has ended by itself{reason}");
            self.crash(replica)?;
        }
        pause_at_breakpoint(self, last_hit.as_ref()).map(|_| ())
    }
}

fn changes_cluster(order: &Order) -> bool {
    match order {
        Order::Command(command) => !command.is_read_only(),
        Order::Step { .. } => true,
        Order::Cancel => false,
    }
}

const ENDED: &str =
    "the replicas of this run have ended; 'grade --watch' stops at a failure while they still run";
