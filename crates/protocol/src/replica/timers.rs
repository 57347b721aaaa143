//! Timers: repeated requests, and the timeouts of the fast path and of recovery.

use crate::command::StateMachine;
use crate::event::{Event, Timer, TimerKind};
use crate::id::{Ballot, InstanceId};
use crate::replica::{Attempt, Output, Replica, Stage, Timeouts};
use crate::thresholds::Threshold;
use crate::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the timeouts at the present distance of the peers.
    pub(super) fn timeouts(&self) -> Timeouts {
        if self.options.measures_round_trips() {
            self.options.timeouts.for_round_trip(self.round_trips.longest())
        } else {
            self.options.timeouts
        }
    }

    /// Handles all due timers.
    pub(super) fn on_wake(&mut self, now: Time, out: &mut Vec<Output>) {
        while let Some((time, timer)) = self.next_timer().filter(|(time, _)| *time <= now) {
            self.timers.remove(&(time, timer));
            self.emit(out, || Event::TimerFired(timer));
            match timer.kind {
                TimerKind::FastPath => {
                    // Under load, replies are late although all replicas are up (see `load.rs`).
                    if !self.is_loaded() {
                        self.mark_silent(now, timer.instance, out);
                    }
                    self.start_accept_phase(now, timer.instance, true, out);
                }
                TimerKind::Resend if self.missing().is_some() => self.on_snapshot_timer(now, out),
                TimerKind::Resend => self.on_resend(now, timer.instance, out),
                TimerKind::Recover => self.on_recover_timer(now, timer.instance, out),
            }
        }
    }

    /// Repeats a request to all replicas that have not replied.
    fn on_resend(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let attempt = self.attempts.get_mut(id).expect("the timer belongs to an attempt");
        attempt.resends += 1;
        let resends = attempt.resends;
        if self.can_postpone_resend(now, id, resends) {
            return self.set_timer(self.resend_timer(now, id, resends));
        }
        self.mark_silent(now, id, out);
        self.extend_deadlines(now);
        let attempt = self.attempts.get(id).expect("the attempt continues");
        match attempt.stage {
            Stage::PreAccepting(_) => self.resend_pre_accept(id, out),
            Stage::Accepting { .. } => self.resend_accept(id, out),
            Stage::Recovering(_) | Stage::Validating(_) | Stage::Waiting(_)
                if u64::from(resends) > self.options.thresholds[Threshold::RecoveryResends] =>
            {
                // A member of the quorum may have failed. A new ballot can use another quorum.
                return self.recover_instance(now, id, out);
            }
            Stage::Recovering(_) => self.resend_recover(id, out),
            Stage::Validating(_) | Stage::Waiting(_) => self.resend_validation(id, out),
        }
        self.set_timer(self.resend_timer(now, id, resends));
    }

    /// Returns the timer for the next repetition of a request that was repeated `resends` times.
    pub(super) fn resend_timer(
        &self,
        now: Time,
        instance: InstanceId,
        resends: u32,
    ) -> (Time, Timer) {
        let timeouts = self.timeouts();
        let wait = timeouts.resend.saturating_mul(1 << resends.min(16)).min(timeouts.resend_max);
        (now + wait, Timer { instance, kind: TimerKind::Resend })
    }

    /// Replaces the timer of an attempt.
    pub(super) fn set_timer(&mut self, timer: (Time, Timer)) {
        let attempt =
            self.attempts.get_mut(timer.1.instance).expect("the timer belongs to an attempt");
        self.timers.remove(&std::mem::replace(&mut attempt.timer, timer));
        self.timers.insert(timer);
    }

    /// Starts an attempt. The caller sends the first request.
    pub(super) fn begin_attempt(
        &mut self,
        now: Time,
        id: InstanceId,
        ballot: Ballot,
        stage: Stage,
    ) {
        let timer = self.resend_timer(now, id, 0);
        self.timers.insert(timer);
        self.attempts.insert(id, Attempt { ballot, stage, resends: 0, timer });
    }

    /// Moves an attempt to its next stage and resets the count of repetitions. Returns the ballot.
    pub(super) fn enter(&mut self, now: Time, id: InstanceId, stage: Stage) -> Ballot {
        let attempt = self.attempts.get_mut(id).expect("only an attempt has stages");
        if stage.is_validation() {
            self.validating.insert(id);
        } else {
            self.validating.remove(&id);
        }
        attempt.stage = stage;
        attempt.resends = 0;
        let ballot = attempt.ballot;
        self.set_timer(self.resend_timer(now, id, 0));
        ballot
    }

    /// Ends the attempt for an instance, if there is one, and removes its timer.
    pub(super) fn end_attempt(&mut self, id: InstanceId) {
        if let Some(attempt) = self.attempts.remove(id) {
            self.timers.remove(&attempt.timer);
            self.validating.remove(&id);
        }
    }
}
