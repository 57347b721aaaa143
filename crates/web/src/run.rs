//! An app with its cluster, and the time for both.

use std::time::Duration;

use epaxos_core::ClusterConfig;
use epaxos_core::observe::network::NetworkConditions;
use epaxos_core::observe::slow_motion::SlowMotion;
use epaxos_core::sim::cluster::paced::PacedCluster;
use epaxos_screens::{App, ScreenEvent, UiEffect};

pub(crate) struct Run {
    pub app: App,
    /// `None` for a recording.
    cluster: Option<PacedCluster>,
    clock: Duration,
    last_tick: Option<Duration>,
}

impl Run {
    /// Creates a run without a cluster.
    pub(crate) fn new(app: App) -> Self {
        Self { app, cluster: None, clock: Duration::ZERO, last_tick: None }
    }

    /// Replaces the cluster by an empty one in slow motion.
    pub(crate) fn start_cluster(&mut self, config: ClusterConfig) {
        self.cluster = Some(PacedCluster::new(config, first_conditions()));
    }

    /// Returns the app, with its clock set.
    pub(crate) fn app_now(&mut self) -> &mut App {
        self.app.context.clock = Some(self.clock);
        &mut self.app
    }

    /// Gives an event to the app. Returns its effects, except the requests to the cluster.
    pub(crate) fn update(&mut self, event: ScreenEvent) -> Vec<UiEffect> {
        let mut others = Vec::new();
        for effect in self.app_now().update(event) {
            match (effect, &mut self.cluster) {
                (UiEffect::Request(request), Some(cluster)) => cluster.request(request),
                (effect, _) => others.push(effect),
            }
        }
        others
    }

    /// Lets time pass. Returns the same effects as [`Run::update`].
    pub(crate) fn advance(&mut self, elapsed: Duration) -> Vec<UiEffect> {
        self.clock += elapsed;
        let reports = self.cluster.as_mut().map(|cluster| cluster.advance(elapsed));
        let reports = reports.filter(|reports| !reports.is_empty()).map(ScreenEvent::Reports);
        let frame = self.app.is_moving().then_some(ScreenEvent::Frame);
        let interval = self.app.context.pace().map_or(TICK, |pace| pace.min(TICK));
        let is_due = self.last_tick.is_none_or(|last| self.clock >= last + interval);
        let tick = is_due.then_some(ScreenEvent::Tick(self.clock));
        if is_due {
            self.last_tick = Some(self.clock);
        }
        [reports, tick, frame].into_iter().flatten().flat_map(|event| self.update(event)).collect()
    }
}

/// Returns the conditions of a new cluster.
pub(crate) fn first_conditions() -> NetworkConditions {
    NetworkConditions { slow: SlowMotion::USUAL, ..NetworkConditions::default() }
}

/// The longest time between two ticks.
const TICK: Duration = Duration::from_millis(500);
