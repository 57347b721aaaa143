//! An app with its cluster, and the time for both.

use std::time::Duration;

use epaxos_core::ClusterConfig;
use epaxos_core::sim::cluster::paced::PacedCluster;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_screens::{App, ScreenEvent, UiEffect};

pub(crate) struct Run {
    pub app: App,
    /// `None` for a recording.
    cluster: Option<PacedCluster>,
    /// The cluster of a demo that covers the run.
    demo: Option<PacedCluster>,
    clock: Duration,
}

impl Run {
    /// Creates a run without a cluster.
    pub(crate) fn new(app: App) -> Self {
        Self { app, cluster: None, demo: None, clock: Duration::ZERO }
    }

    /// Replaces the cluster by an empty one in slow motion.
    pub(crate) fn start_cluster(&mut self, config: ClusterConfig) {
        self.cluster = Some(PacedCluster::new(config, first_conditions()));
    }

    /// Plays the demo on a cluster of its own.
    pub(crate) fn start_demo(&mut self, config: ClusterConfig) {
        self.demo = Some(PacedCluster::new(config.clone(), first_conditions()));
        self.app.call(|monitor| monitor.open_demo(config));
    }

    /// Returns the app, with its clock set.
    pub(crate) fn app_now(&mut self) -> &mut App {
        self.app.call(|monitor| monitor.set_clock(self.clock));
        &mut self.app
    }

    /// Gives an event to the app. Returns its effects, except the requests to the cluster.
    pub(crate) fn update(&mut self, event: ScreenEvent) -> Vec<UiEffect> {
        let mut others = Vec::new();
        for effect in self.app.update_at(self.clock, event) {
            match (effect, &mut self.cluster, &mut self.demo) {
                (UiEffect::Request(request), Some(cluster), _)
                | (UiEffect::DemoRequest(request), _, Some(cluster)) => {
                    cluster.request(request);
                }
                (UiEffect::EndDemo, ..) => self.demo = None,
                (effect, ..) => others.push(effect),
            }
        }
        others
    }

    /// Lets time pass. Returns the same effects as [`Run::update`].
    pub(crate) fn advance(&mut self, elapsed: Duration) -> Vec<UiEffect> {
        self.clock += elapsed;
        let advance = |cluster: &mut Option<PacedCluster>| {
            Some(cluster.as_mut()?.advance(elapsed)).filter(|reports| !reports.is_empty())
        };
        let mut events = Vec::from_iter(advance(&mut self.cluster).map(ScreenEvent::Reports));
        events.extend(advance(&mut self.demo).map(ScreenEvent::DemoReports));
        // The browser paces the frames.
        events.extend(self.app.wake(self.clock));
        events.into_iter().flat_map(|event| self.update(event)).collect()
    }
}

/// Returns the conditions of a new cluster.
pub(crate) fn first_conditions() -> NetworkConditions {
    NetworkConditions { slow: SlowMotion::USUAL, ..NetworkConditions::default() }
}
