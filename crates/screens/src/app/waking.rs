//! Tells a front end when the app needs the time next, and what that time means.

use crate::app::App;
use crate::app::screen_event::ScreenEvent;
use std::time::Duration;

impl App {
    /// Returns the time since the start at which the app needs [`App::wake`]. `frame` is the time between two pictures
    /// of a movement.
    pub fn next_wake(&self, frame: Duration) -> Duration {
        let tick = self.next_tick();
        if self.is_moving() { tick.min(self.last_frame + frame) } else { tick }
    }

    /// Returns the events that are due at this time since the start.
    pub fn wake(&mut self, now: Duration) -> Vec<ScreenEvent> {
        let mut events = Vec::new();
        if now >= self.next_tick() {
            self.last_tick = Some(now);
            events.push(ScreenEvent::Tick(now));
        }
        if self.is_moving() {
            self.last_frame = now;
            events.push(ScreenEvent::Frame);
        }
        events
    }

    fn next_tick(&self) -> Duration {
        let Some(last) = self.last_tick else { return Duration::ZERO };
        let of_playback = self.monitor.context.playback.next_tick(last);
        of_playback.unwrap_or(Duration::MAX).min(last + TICK)
    }
}

/// The longest time between two ticks.
const TICK: Duration = Duration::from_millis(500);
