//! How much is left of the next timer of each replica. A replica reports its clock only with a step, so
//! the clock of the screen fills the time between two steps.

use std::time::Duration;

use epaxos_core::observe::slow_motion::SlowMotion;
use epaxos_core::observe::view::View;
use epaxos_protocol::event::Timer;
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::time::Time;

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
    /// `clock` is the time of the screen, if the clocks of the replicas run. A `simulated` cluster knows
    /// its time.
    pub fn sync(&mut self, view: &View, clock: Option<Duration>, simulated: Option<Time>) {
        let passed = self
            .running
            .zip(clock)
            .map(|((then, slow), now)| slow.on_clocks(now.saturating_sub(then)));
        self.running = clock.map(|now| (now, view.conditions.slow));
        self.by_replica.resize(view.replicas.len(), Countdown::default());
        for (own, replica) in self.by_replica.iter_mut().zip(&view.replicas) {
            let is_idle = own.clock.0 == replica.steps;
            let now = match simulated {
                Some(common) if common >= replica.now => common,
                _ if is_idle => own.clock.1 + passed.unwrap_or_default(),
                _ => replica.now,
            };
            let since = if own.timer == replica.timer { own.since } else { replica.now };
            *own = Countdown { clock: (replica.steps, now), timer: replica.timer, since };
        }
    }

    /// Whether time alone changes a timer.
    pub fn is_running(&self) -> bool {
        self.running.is_some() && self.by_replica.iter().any(|it| it.timer.is_some())
    }

    /// Returns the next timer of a replica, the time until it fires, and which share of its time that is.
    pub fn of(&self, id: ReplicaId) -> Option<(Timer, Duration, f64)> {
        let Countdown { clock: (_, now), timer, since } = *self.by_replica.get(id.index())?;
        let (due, timer) = timer?;
        let left = due.since(now);
        Some((timer, left, left.div_duration_f64(due.since(since).max(Duration::from_micros(1)))))
    }
}
