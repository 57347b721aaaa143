//! A simulated cluster that tests control with the script language. It is deterministic, so a
//! screen of it is always the same.

use std::mem;
use std::time::Duration;

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::service::{Clock, ScriptRequest, Service};
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::serving::pause_at_breakpoint;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_observe::network::links::Delay;
use epaxos_observe::view::View;
use epaxos_protocol::rules::Rules;

/// A simulated cluster and the script session that controls it.
pub struct ScriptedCluster {
    pub simulated: SimulatedCluster,
    /// Executes the commands of other clients.
    session: Session,
    service: Service,
    /// The answers that the monitor has not got yet.
    answers: Vec<Report>,
    /// Whether the messages that a request of the monitor causes are delivered before its output.
    pub settles: bool,
}

impl ScriptedCluster {
    pub fn new(replicas: usize) -> Self {
        Self::with_config(ClusterConfig::new(replicas))
    }

    /// Five replicas that follow these rules.
    pub fn with_rules(rules: &'static Rules) -> Self {
        let mut config = ClusterConfig::new(5);
        config.options.rules = rules;
        Self::with_config(config)
    }

    pub fn with_config(config: ClusterConfig) -> Self {
        let ports = |index| format!("127.0.0.1:{}", 50_051 + index);
        let endpoints = (0..config.replicas()).map(ports).collect();
        let mut simulated = SimulatedCluster::new(ClusterConfig { endpoints, ..config });
        simulated.record_events();
        Self {
            simulated,
            session: Session::default(),
            service: Service::default(),
            answers: Vec::new(),
            settles: true,
        }
    }

    /// Five replicas after these commands.
    pub fn after(lines: &[&str]) -> Self {
        let mut cluster = Self::new(5);
        cluster.run(lines);
        cluster
    }

    /// Five replicas with a fixed delay for every message.
    pub fn slow(delay: Duration) -> Self {
        let mut cluster = Self::new(5);
        let delays = vec![(Filter::default(), Delay::fixed(delay))];
        cluster
            .simulated
            .set_conditions(NetworkConditions { delays, ..NetworkConditions::default() })
            .expect("a simulated cluster accepts every condition");
        cluster
    }

    /// Two concurrent writes to one key. Both take the slow path and form one component.
    pub fn conflict() -> Self {
        Self::after(&[
            "pause",
            "put x 1 @R0",
            "put x 2 @R4",
            "put y 9 @R1",
            "deliver R4-1",
            "deliver R0-0",
            "step all",
            "run",
        ])
    }

    /// The writes of [`Self::conflict`] before the first reply arrives.
    pub fn held() -> Self {
        Self::after(&[
            "pause",
            "put x 1 @R0",
            "put x 2 @R4",
            "hold kind=Commit",
            "deliver R4-1",
            "deliver R0-0",
            "deliver R4-0",
            "deliver R0-1",
            "deliver R1-0",
        ])
    }

    /// Loses a message: its sender gives it up, as on a broken link.
    pub fn lose(&mut self, id: &str) {
        self.simulated.lose(id.parse().expect("a message"));
    }

    /// Executes a command and ignores its result. The cluster may reject it.
    pub fn perform(&mut self, command: &ScriptCommand) {
        let _result = self.session.perform(&mut self.simulated, command);
    }

    /// Executes commands. Panics if the cluster rejects one.
    pub fn run(&mut self, lines: &[&str]) {
        for line in lines {
            let command = ScriptCommand::parse(line).expect(line).expect(line);
            self.session.perform(&mut self.simulated, &command).expect(line);
        }
    }

    pub fn view(&self) -> &View {
        self.simulated.view()
    }

    /// Executes a request of the monitor and returns the resulting reports.
    pub fn serve(&mut self, request: &ScriptRequest) -> Vec<Report> {
        let previous_hit = self.simulated.view().breakpoint_hit.clone();
        let mut reports = self.take_reports();
        let mut outputs = Vec::new();
        self.service.receive(request.clone());
        while self.service.is_busy() {
            for report in self.simulated.serve(&mut self.service, Clock::OnDemand) {
                match report {
                    Report::Answer(_) => self.answers.push(report),
                    Report::CommandOutput { .. } => outputs.push(report),
                    _ => reports.push(report),
                }
            }
        }
        // Deliver the messages that no rule holds, up to a breakpoint.
        if self.settles {
            self.simulated.settle().expect("a simulated cluster settles");
        }
        pause_at_breakpoint(&mut self.simulated, previous_hit.as_ref())
            .expect("a simulated cluster can be paused");
        [reports, self.take_reports(), outputs, mem::take(&mut self.answers)].concat()
    }

    /// Returns the events and then the answers since the last call.
    pub fn take_reports_and_answers(&mut self) -> Vec<Report> {
        [self.take_reports(), mem::take(&mut self.answers)].concat()
    }

    /// Returns the events since the last call. The monitor does not learn what other clients submit.
    pub fn take_reports(&mut self) -> Vec<Report> {
        let mut reports = self.simulated.take_reports();
        self.answers.extend(reports.extract_if(.., |report| matches!(report, Report::Answer(_))));
        reports.retain(|report| matches!(report, Report::Event(_)));
        reports
    }
}
