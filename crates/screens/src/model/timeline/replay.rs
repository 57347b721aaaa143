//! A position of a branch in the simulator, and the live cluster behind it.

use std::time::Duration;

use crate::model::observed::Observed;
use crate::model::selection::Selection;
use epaxos_core::script::service::{Clock, ScriptRequest, Service};
use epaxos_core::script::stepping::steppable;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::tree::BranchId;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::free_run::FREE_RUN_MAX;
use epaxos_observe::control::request::Report;
use epaxos_observe::control::serving::Serving;
use epaxos_observe::control::stepwise::{Stepwise, TimedEvent};
use epaxos_observe::text::time::time_word;
use epaxos_observe::view::BreakpointHit;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// A position of a branch, replayed in a simulated cluster.
pub struct Replay {
    /// The branch.
    pub branch: BranchId,
    /// How many steps of the branch precede the position.
    pub at: u64,
    pub(crate) cluster: SimulatedCluster,
    pub(crate) service: Service,
    pub(crate) observed: Observed,
    /// The time of the screen up to which the branch has run. None while the user only looks at it.
    pub(crate) ran_until: Option<Duration>,
    /// The time of the simulator up to which the charts have followed it.
    charted_until: Time,
}

/// What the user has left in the live cluster, while a replay is shown.
pub(crate) struct Covered {
    pub(crate) selection: Selection,
    /// The last breakpoint hit before the replay was shown.
    pub(crate) last_hit: Option<BreakpointHit>,
}

impl Replay {
    pub(crate) fn new(branch: BranchId, at: u64, mut cluster: SimulatedCluster) -> Self {
        // The monitor begins with the state of the cluster, and follows its reports from here.
        cluster.take_answers();
        cluster.record_events();
        cluster.take_reports();
        let observed = Observed::of(&cluster);
        let service = Service::default().with_burst_max(BURST_MAX);
        let charted_until = cluster.now();
        Self { branch, at, cluster, service, observed, ran_until: None, charted_until }
    }

    /// Tells the charts how long the simulator has run since its last step. It may lag behind the screen's clock, or
    /// leap ahead in a `sleep`.
    pub(crate) fn follow_clock(&mut self) {
        let view = &mut self.observed.view;
        let last_step = view.replicas.iter().map(|replica| replica.now).max().unwrap_or_default();
        let idle = self.cluster.now().since(last_step.max(self.charted_until));
        self.charted_until = self.cluster.now();
        if !idle.is_zero() {
            view.series.wait(view.pace().in_real_time(idle));
        }
    }

    /// Whether the cluster can continue without a timer.
    pub(crate) fn can_move(&self) -> bool {
        let paused = self.cluster.view().conditions.paused;
        let delayed = !paused && self.cluster.next_delayed().is_some();
        delayed || steppable(self.cluster.view()).next().is_some()
    }

    /// Returns the next timer, and the time until it fires. `None` in a pause, or if a message is due first.
    pub(crate) fn next_timer(&self) -> Option<(ReplicaId, Duration)> {
        if self.cluster.view().conditions.paused {
            return None;
        }
        match self.cluster.next_due()? {
            (time, TimedEvent::Timer(replica)) => Some((replica, time.since(self.cluster.now()))),
            (_, TimedEvent::Message(_) | TimedEvent::Load) => None,
        }
    }

    /// Whether a load waits for time to pass.
    fn has_load(&self) -> bool {
        let view = self.cluster.view();
        view.load.is_some() && !view.conditions.paused
    }

    /// Tries a request on a copy. Returns its output if it has no effect.
    pub(crate) fn dry_run(&self, request: ScriptRequest) -> Result<Option<Vec<String>>, String> {
        let mut service = Service::default().with_burst_max(BURST_MAX);
        let mut cluster = self.cluster.clone();
        service.receive(request);
        // A job that needs more than one slice has an effect.
        let Some(Report::CommandOutput { result, .. }) =
            cluster.serve(&mut service, Clock::OnDemand).pop()
        else {
            return Ok(None);
        };
        let output = result?;
        let state = |cluster: &SimulatedCluster| {
            let replicas = cluster.view().ids();
            let clocks: Vec<_> = replicas.map(|id| cluster.replicas().clock(id)).collect();
            (cluster.view().log.len(), cluster.now(), clocks, cluster.view().load)
        };
        let same = state(&cluster) == state(&self.cluster)
            && cluster.view().conditions == self.cluster.view().conditions;
        Ok(same.then_some(output))
    }

    /// Says why a run has ended without its goal.
    pub(crate) fn missed(&self, goal: &Goal) -> String {
        let limit = humantime::format_duration(FREE_RUN_MAX);
        if self.has_load() {
            format!("{goal} was not reached within {limit} of the load")
        } else if self.next_timer().is_some() {
            format!("{goal} was not reached within {limit}; only timers still fire")
        } else {
            format!("{goal} was not reached, and no message is left to deliver")
        }
    }

    /// Says how to go on if a load or a timer waits. Without real time, only `sleep` lets time pass.
    pub(crate) fn suggest_sleep(&self) -> Option<String> {
        if self.has_load() {
            return Some("in a branch, the load runs while time passes; try sleep 2s".to_owned());
        }
        let (replica, wait) = self.next_timer()?;
        let (_, timer) = self.cluster.view().replica(replica).timer?;
        let wait =
            time_word(Duration::from_millis(u64::try_from(wait.as_millis()).unwrap_or(0) + 1));
        Some(format!("{replica} waits for its timer {timer}; sleep {wait} fires it"))
    }

    /// Forgets the commands that the branch has not finished, and describes the one that was running.
    pub(crate) fn drop_commands(&mut self) -> Option<String> {
        let requests = &mut self.observed.requests;
        let running = requests.running();
        requests.clear();
        self.service = Service::default().with_burst_max(BURST_MAX);
        running
    }
}

/// The most commands of a burst or a sleep in a branch. The screen thread processes all of them.
pub(crate) const BURST_MAX: u32 = 10_000;
