//! A simulated cluster that serves a monitor as a live one does: it runs by itself, at the pace of the
//! caller's clock.

use std::collections::VecDeque;
use std::time::Duration;

use crate::control::cluster::Cluster;
use crate::control::error::ControlError;
use crate::control::request::{Report, ScriptResult};
use crate::control::stepwise::{Stepwise, TimedEvent, next_to_deliver};
use crate::observe::cluster_event::ClusterConfig;
use crate::observe::network::NetworkConditions;
use crate::script::command::{Burst, ScriptCommand};
use crate::script::session::{ScriptRequest, Session, pause_at_breakpoint};
use crate::sim::cluster::SimulatedCluster;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::time::Time;

/// A simulated cluster whose messages, timers and load follow the time of its caller.
#[derive(Debug)]
pub struct PacedCluster {
    cluster: SimulatedCluster,
    session: Session,
    requests: VecDeque<ScriptRequest>,
    /// How long the first request has waited.
    waited: Duration,
    /// The number of reported answers. They stay in the cluster, because `settle` prints them too.
    reported: usize,
}

impl PacedCluster {
    /// Creates a cluster whose network begins with these conditions.
    pub fn new(config: ClusterConfig, conditions: NetworkConditions) -> Self {
        let mut cluster = SimulatedCluster::new(config);
        cluster.record_events();
        cluster.set_conditions(conditions).expect("the simulator accepts all conditions");
        let (session, requests, waited, reported) = Default::default();
        Self { cluster, session, requests, waited, reported }
    }

    /// Adds a request for the next call of [`Self::advance`].
    pub fn request(&mut self, request: ScriptRequest) {
        self.requests.push_back(request);
    }

    /// Lets time pass, executes the requests in order, and returns what has happened. The work of a call
    /// is limited, so the clocks of a busy cluster fall behind the caller's.
    pub fn advance(&mut self, elapsed: Duration) -> Vec<Report> {
        let mut reports = Vec::new();
        self.run_for(elapsed);
        self.report(&mut reports);
        if self.requests.is_empty() {
            return reports;
        }
        self.waited += elapsed;
        while self.requests.front().is_some_and(|it| !self.must_wait(&it.command))
            && let Some(ScriptRequest { id, default_replica, command }) = self.requests.pop_front()
        {
            (self.session.at, self.waited) = (default_replica, Duration::ZERO);
            let result = self.perform(&command);
            self.report(&mut reports);
            reports.push(Report::CommandOutput { request: id, result });
        }
        self.run_for(Duration::ZERO);
        self.report(&mut reports);
        reports
    }

    /// Whether a command takes more time. The user sees the cluster run meanwhile.
    fn must_wait(&self, command: &ScriptCommand) -> bool {
        let cluster = &self.cluster;
        let is_moving = || cluster.next_delayed().is_some() || next_to_deliver(cluster).is_some();
        // Under a load, a cluster may never be idle.
        let may_rest = !cluster.view.conditions.paused && cluster.view.load.is_none();
        match command {
            ScriptCommand::Sleep(duration) => self.waited < *duration,
            ScriptCommand::Settle => may_rest && self.waited < SETTLE_MAX && is_moving(),
            _ => false,
        }
    }

    fn perform(&mut self, command: &ScriptCommand) -> ScriptResult {
        let slept = ScriptCommand::Sleep(Duration::ZERO);
        let command = match command {
            ScriptCommand::Burst(Burst { count, .. }) if *count > BURST_MAX => {
                return Err(format!("a burst in the simulator has at most {BURST_MAX} commands"));
            }
            ScriptCommand::Sleep(_) => &slept,
            command => command,
        };
        let result = self.session.perform(&mut self.cluster, command);
        self.reported = self.reported.min(self.cluster.answers.len());
        result
    }

    fn report(&mut self, reports: &mut Vec<Report>) {
        reports.extend(self.cluster.take_events().into_iter().map(Report::Event));
        reports.extend(self.cluster.answers[self.reported..].iter().cloned().map(Report::Answer));
        self.reported = self.cluster.answers.len();
    }

    fn run_for(&mut self, elapsed: Duration) {
        self.cluster.run_for(elapsed).expect("a due event is possible");
    }
}

impl SimulatedCluster {
    /// Runs the events of this real time, up to a breakpoint. The work of a call is limited. Fails at the
    /// first violation in a cluster with a rule off.
    pub fn run_for(&mut self, elapsed: Duration) -> Result<(), ControlError> {
        if self.view.conditions.paused {
            return Ok(());
        }
        self.view.series.wait(elapsed, self.view.conditions.slow);
        let mut left = elapsed;
        let last_hit = self.view.breakpoint_hit.clone();
        for _ in 0..EVENTS_AT_ONCE {
            let pace = self.view.pace();
            let until = self.now + pace.on_clocks(left);
            let Some((time, event)) = self.next_event().filter(|(time, _)| *time <= until) else {
                self.set_clocks(until);
                return Ok(());
            };
            left = left.saturating_sub(pace.in_real_time(time.since(self.now)));
            self.set_clocks(time);
            self.run_timed_event(time, event)?;
            if self.view.breakpoint_hit != last_hit {
                pause_at_breakpoint(self, last_hit.as_ref()).ok();
                return Ok(());
            }
        }
        Ok(())
    }

    /// Returns the next event, with its time on the common clock.
    fn next_event(&self) -> Option<(Time, TimedEvent)> {
        let now = self.now;
        if let Some(id) = next_to_deliver(self) {
            return Some((now, TimedEvent::Message(id)));
        }
        let timers = self.view.ids().filter_map(|id| {
            let (due, _) = self.view.replica(id).timer?;
            Some((now + due.since(now + self.lead(id)), TimedEvent::Timer(id)))
        });
        let delayed = self.next_delayed().map(|(time, id)| (time, TimedEvent::Message(id)));
        let load = self.load.due(&self.view).map(|time| (time, TimedEvent::Load));
        timers.chain(delayed).chain(load).min()
    }

    /// Returns how far `wake` or `clock` has set a replica's clock ahead of the common one.
    fn lead(&self, id: ReplicaId) -> Duration {
        self.replicas.clock(id).since(self.now)
    }

    /// Sets the common clock forward. A clock that is ahead keeps its lead; if it waited for the common
    /// one, the timers of its replica would stand still.
    fn set_clocks(&mut self, time: Time) {
        for id in ReplicaId::all(self.view.replicas.len()) {
            let lead = self.lead(id);
            if !lead.is_zero() {
                self.replicas.set_clock(id, time + lead);
            }
        }
        self.now = self.now.max(time);
    }
}

/// The most messages and timers in one slice of time.
const EVENTS_AT_ONCE: usize = 200;

/// The largest burst. Its commands are proposed in one call, and form no batches.
const BURST_MAX: u32 = 2_000;

/// After this time, `settle` delivers the remaining messages at once.
const SETTLE_MAX: Duration = Duration::from_secs(30);
