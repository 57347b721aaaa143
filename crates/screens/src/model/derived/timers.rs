//! How much is left of the next timer of each replica. A replica reports its clock only with a step, so
//! the clock of the screen fills the time between two steps.

use std::time::Duration;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_observe::view::View;
use epaxos_protocol::event::Timer;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// The timers of all replicas.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timers {
    by_replica: Vec<Countdown>,
    /// The time of the last update, and the speed of the clocks since. `None` while they stand still.
    running: Option<(Duration, SlowMotion)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Countdown {
    /// The number of steps of the replica, and the estimated time on its clock.
    clock: (u64, Time),
    timer: Option<(Time, Timer)>,
    /// When the timer became the next one.
    since: Time,
}

impl Timers {
    /// `running` has the time of the screen and the speed of the clocks, if they run. A `simulated` cluster
    /// knows its time.
    pub(crate) fn sync(
        &mut self,
        view: &View,
        running: Option<(Duration, SlowMotion)>,
        simulated: Option<&SimulatedCluster>,
    ) {
        let passed = self
            .running
            .zip(running)
            .map(|((then, slow), (now, _))| slow.on_clocks(now.saturating_sub(then)));
        self.running = running;
        self.by_replica.resize(view.replicas.len(), Countdown::default());
        for (own, id) in self.by_replica.iter_mut().zip(view.ids()) {
            let replica = view.replica(id);
            let known = simulated.filter(|cluster| id.index() < cluster.view().replicas.len());
            let is_idle = own.clock.0 == replica.steps;
            let now = match known.map(|cluster| cluster.now().max(cluster.replicas().clock(id))) {
                Some(exact) if exact >= replica.now => exact,
                _ if is_idle => own.clock.1 + passed.unwrap_or_default(),
                _ => replica.now,
            };
            let since = if own.timer == replica.timer { own.since } else { replica.now };
            *own = Countdown { clock: (replica.steps, now), timer: replica.timer, since };
        }
    }

    /// Follows the command `clock`, which causes no step.
    pub(crate) fn set_forward(&mut self, id: ReplicaId, time: Time) {
        if let Some(Countdown { clock: (_, now), .. }) = self.by_replica.get_mut(id.index()) {
            *now = time.max(*now);
        }
    }

    /// Follows a step of the player. If that has fired a timer, its time has passed for all replicas.
    pub(crate) fn follow_step(&mut self, view: &View) {
        let last = view.log.iter().next_back().map(|entry| &entry.step);
        if let Some(wake) = last.filter(|step| step.input == StepInput::Wake) {
            view.ids().for_each(|id| self.set_forward(id, wake.now));
        }
    }

    /// Returns how far the clock of a replica is from a time.
    pub(crate) fn until(&self, id: ReplicaId, time: Time) -> Duration {
        self.by_replica.get(id.index()).map(|own| time.since(own.clock.1)).unwrap_or_default()
    }

    /// Whether time alone changes a timer.
    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some() && self.by_replica.iter().any(|it| it.timer.is_some())
    }

    /// Returns the next timer of a replica, the time until it fires, and which share of its time that is.
    pub(crate) fn of(&self, id: ReplicaId) -> Option<(Timer, Duration, f64)> {
        let Countdown { clock: (_, now), timer, since } = *self.by_replica.get(id.index())?;
        let (due, timer) = timer?;
        let left = due.since(now);
        Some((timer, left, left.div_duration_f64(due.since(since).max(Duration::from_micros(1)))))
    }
}
