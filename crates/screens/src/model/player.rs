//! What play, pause, step and speed can do now. That depends on what lies [`Ahead`].

pub(crate) mod actions;
pub(crate) mod playback;
pub(super) mod waits;

use std::time::Duration;

use crate::command::rates::RateChange;
use crate::model::player::playback::Playback;
use crate::model::player::waits::Waits;
use epaxos_core::script::stepping::next_input;
use epaxos_observe::control::pending_input::PendingInput;
use epaxos_observe::network::slow_motion::SlowMotion;
use epaxos_protocol::terms::id::ReplicaId;

/// What follows the displayed position.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Ahead {
    RecordedSteps,
    /// The end of the live run or of a branch: messages travel, and timers fire.
    Time,
    /// The end of a run in a challenge, whose timers are moves of the user.
    Deliveries,
    /// The end of a recording, of a solution, or of a lesson's step.
    Nothing,
}

/// The state of the player.
#[derive(Clone, Copy)]
pub(crate) struct Player<'a> {
    ahead: Ahead,
    playback: Playback,
    waits: Waits<'a>,
    /// Whether the displayed cluster follows the clock of the screen when it runs.
    has_real_time: bool,
    is_live: bool,
    /// The shortest time of a message that the user may choose. `None` if the speed is fixed.
    fastest: Option<Duration>,
}

impl Player<'_> {
    /// Whether the screen goes on by itself.
    pub(crate) fn is_playing(&self) -> bool {
        self.playback.on || self.waits.is_running
    }

    pub(crate) fn can_step(&self) -> bool {
        let view = self.waits.view;
        match self.ahead {
            Ahead::RecordedSteps => true,
            Ahead::Nothing => false,
            _ if view.conditions.paused => {
                self.next_input().is_some() || view.in_flight.held().next().is_some()
            }
            // The step pauses the cluster first. Other processes have clients that would wait unasked.
            _ => self.has_real_time && self.waits.is_own && self.next_input().is_some(),
        }
    }

    /// Returns what a step triggers.
    pub(crate) fn next_input(&self) -> Option<PendingInput> {
        next_input(self.waits.view, self.waits.offers_timers())
    }

    /// Returns the replica whose timer a step fires.
    pub(crate) fn next_timer(&self) -> Option<ReplicaId> {
        if let Some(PendingInput::Wake(replica)) = self.next_input() { Some(replica) } else { None }
    }

    /// Whether the speed is the time of a message, and not a rate of steps.
    pub(crate) fn is_speed_of_cluster(&self) -> bool {
        let conditions = &self.waits.view.conditions;
        let only_steps = !self.is_live || conditions.paused && conditions.slow.is_off();
        self.ahead == Ahead::Time && !self.playback.on && (self.has_real_time || !only_steps)
    }

    pub(crate) fn can_change_speed(&self, change: RateChange) -> bool {
        if self.is_speed_of_cluster() {
            self.next_slow_motion(change).is_some()
        } else {
            self.playback.rate_after(change) != self.playback.rate
        }
    }

    /// Returns the next faster or slower motion of the cluster, if there is one.
    pub(crate) fn next_slow_motion(&self, change: RateChange) -> Option<SlowMotion> {
        let now = self.waits.view.conditions.slow.hop().unwrap_or_default();
        let fastest = self.fastest?;
        let mut hops = HOPS.into_iter().map(Duration::from_millis).filter(|hop| *hop >= fastest);
        let next = if change == RateChange::Faster {
            hops.rfind(|hop| *hop < now)
        } else {
            hops.find(|hop| *hop > now)
        };
        next.map(SlowMotion::new)
    }
}

/// The times of a message through which the keys for the speed go, in milliseconds. 0 is full speed.
const HOPS: [u64; 7] = [0, 100, 200, 400, 800, 1_600, 3_200];
