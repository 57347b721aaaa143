//! A simulated cluster that serves a monitor as a live one does: it runs by itself, at the pace of the
//! caller's clock.
//!
//! The work of one frame is limited, so a busy cluster slows down, and keys still work.

use std::time::Duration;

use crate::script::service::{Clock, ScriptRequest, Service};
use crate::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::delays::Delays;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::serving::pause_at_breakpoint;
use epaxos_observe::control::stepwise::{Stepwise, TimedEvent, next_to_deliver};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// A simulated cluster whose messages, timers and load follow the time of its caller.
#[derive(Debug)]
pub struct PacedCluster {
    cluster: SimulatedCluster,
    service: Service,
}

impl PacedCluster {
    /// Creates a cluster whose network begins with these conditions.
    pub fn new(config: ClusterConfig, conditions: NetworkConditions) -> Self {
        let mut cluster = SimulatedCluster::new(config);
        cluster.record_events();
        cluster.set_conditions(conditions).expect("the simulator accepts all conditions");
        Self { cluster, service: Service::default().with_burst_max(BURST_MAX) }
    }

    /// Adds a request for the next call of [`Self::advance`].
    pub fn request(&mut self, request: ScriptRequest) {
        self.service.receive(request);
    }

    /// Lets time pass, executes the requests in order, and returns what has happened. The work of a call
    /// is limited, so the clocks of a busy cluster fall behind the caller's.
    pub fn advance(&mut self, elapsed: Duration) -> Vec<Report> {
        self.run_for(elapsed);
        let mut reports = self.cluster.take_reports();
        if self.service.is_busy() {
            reports.extend(self.cluster.serve(&mut self.service, Clock::Passed(elapsed)));
            self.run_for(Duration::ZERO);
            reports.extend(self.cluster.take_reports());
        }
        reports
    }

    fn run_for(&mut self, elapsed: Duration) {
        self.cluster.run_for(elapsed).expect("a due event is possible");
    }
}

impl SimulatedCluster {
    /// Executes the requests of a service until all are done, or a job has had its slice. Returns all reports in order.
    pub fn serve(&mut self, service: &mut Service, mut clock: Clock) -> Vec<Report> {
        let mut reports = Vec::new();
        loop {
            let own = service.work(self, clock);
            reports.extend(self.take_reports().into_iter().chain(own));
            if service.has_job() || !service.is_busy() {
                return reports;
            }
            clock = clock.spent();
        }
    }

    /// Runs the events of this real time, up to a breakpoint. The work of a call is limited. Fails at the
    /// first violation in a cluster with a rule off.
    pub fn run_for(&mut self, elapsed: Duration) -> Result<(), ControlError> {
        if self.view.conditions.paused {
            return Ok(());
        }
        self.view.series.wait(elapsed);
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
    pub(crate) fn next_event(&self) -> Option<(Time, TimedEvent)> {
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

    /// Sets each clock to the time that it had at the latest step of the replayed run. The clocks of processes have
    /// begun at different times, so the common one goes back to the slowest.
    pub(crate) fn align_clocks(&mut self) {
        let series = &self.view.series;
        let active = self.view.ids().filter(|id| self.view.replica(*id).steps > 0);
        let clocks: Vec<_> = active.map(|id| (id, series.time_at(id))).collect();
        let Some(slowest) = clocks.iter().map(|(_, time)| *time).min() else { return };
        for (id, time) in clocks {
            self.replicas.set_clock(id, time);
        }
        if std::mem::replace(&mut self.now, slowest) > slowest {
            // These delays would end by the clock that was furthest ahead.
            self.delays = Delays::default();
            self.hold_anew();
        }
    }

    /// Returns the time on the clock of a replica, which the cluster may not have yet.
    pub(crate) fn clock_of(&self, id: ReplicaId) -> Time {
        if id.index() < self.view.replicas.len() { self.now + self.lead(id) } else { self.now }
    }

    /// Returns how far `wake` or `clock` has set a replica's clock ahead of the common one.
    fn lead(&self, id: ReplicaId) -> Duration {
        self.replicas.clock(id).since(self.now)
    }

    /// Sets the common clock forward. A clock that is ahead keeps its lead; if it waited for the common
    /// one, the timers of its replica would stand still.
    pub(crate) fn set_clocks(&mut self, time: Time) {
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

/// The largest burst. Its commands form no batches.
const BURST_MAX: u32 = 2_000;
