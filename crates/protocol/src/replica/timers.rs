//! Timers: retransmissions, and the timeouts of the fast path and of recovery.
//!
//! * The base delay of `recover` is at least twice the delay of `resend`. A recovery before a thrifty leader has asked
//!   the others would decide a no-op (rule Q3), and again for each new proposal of the command.
//! * A replica uses this minimum for the first 3 s after a restart. The whole cluster may have stopped, so leaders may
//!   be down and clients have already waited.
//! * If an unknown instance blocks an execution, the replica also sets timers for up to 256 unknown instances of that
//!   row. Otherwise each would cost its own delay.

use crate::event::{Event, Timer, TimerKind};
use crate::replica::state::Stage;
use crate::replica::{Deviation, Output, Replica, Timeouts};
use crate::terms::command::StateMachine;
use crate::terms::id::InstanceId;
use crate::terms::instance::Proposal;
use crate::terms::message::{Accept, Message, PreAccept, Recover, Validate, Waiting};
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Returns the time at which the replica needs an [`Input::Wake`](super::Input::Wake), or `None` if
    /// no timer is set. Early, late and repeated wakes are harmless.
    pub fn next_wake(&self) -> Option<Time> {
        self.next_timer().map(|(time, _)| time)
    }

    /// Returns the next timer and its time.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        let timers = [
            self.attempts.next_timer(),
            self.recoveries.next_timer(),
            self.snapshots.next_timer(),
            self.losses.next_timer(),
        ];
        timers.into_iter().flatten().min()
    }

    /// Returns the timeouts at the present distance of the peers.
    pub(super) fn timeouts(&self) -> Timeouts {
        self.peers.timeouts(&self.options)
    }

    /// Returns the time for the next repetition of a request that was repeated `resends` times.
    pub(crate) fn resend_time(&self, now: Time, resends: u32) -> Time {
        let timeouts = self.timeouts();
        now + timeouts.resend.saturating_mul(1 << resends.min(16)).min(timeouts.resend_max)
    }

    /// Handles all due timers. Each handler replaces or removes its timer.
    pub(super) fn on_wake(&mut self, now: Time, out: &mut Vec<Output>) {
        while let Some((time, timer)) = self.next_timer().filter(|(time, _)| *time <= now) {
            self.emit(out, || Event::TimerFired(timer));
            match timer.kind {
                _ if self.snapshots.next_timer() == Some((time, timer)) => {
                    self.on_snapshot_timer(now, out);
                }
                _ if self.losses.next_timer() == Some((time, timer)) => {
                    self.on_retry_timer(now, out);
                }
                TimerKind::FastPath => {
                    // Under load, replies are late although all replicas are up (see `load.rs`).
                    if !self.is_loaded() {
                        self.mark_silent(now, timer.instance, out);
                    }
                    self.start_accept_phase(now, timer.instance, true, out);
                }
                TimerKind::Resend => self.on_resend_timer(now, timer.instance, out),
                TimerKind::Recover => self.on_recover_timer(now, timer.instance, out),
                TimerKind::Change => unreachable!("the layer around the replica has this timer"),
            }
        }
    }

    fn on_resend_timer(&mut self, now: Time, id: InstanceId, out: &mut Vec<Output>) {
        let resends = self.attempts.count_resend(id);
        if !self.can_postpone_resend(now, id, resends) {
            self.mark_silent(now, id, out);
            self.peers.extend_deadlines(now, &self.options);
            let most = self.options.thresholds[Threshold::RecoveryResends];
            if let Some(stage) = self.attempts.stage(id)
                && stage.is_recovery()
                && u64::from(resends) > most
            {
                // Only a validation depends on one quorum. In the other stages, a new ballot would only end the
                // recoveries of replicas that could finish.
                if self.options.is_in_server_mode && !matches!(stage, Stage::Validating(_)) {
                    out.push(Output::Deviate(Deviation::KeptBallot));
                } else if self.awaits_congested(id, resends) {
                    out.push(Output::Deviate(Deviation::ProlongedValidation));
                } else {
                    // A member of the quorum may have failed. A new ballot can use another quorum.
                    return self.recover_instance(now, id, out);
                }
            }
            self.resend(id, out);
        }
        self.attempts.resend_at(id, self.resend_time(now, resends));
    }

    /// Repeats the request of an attempt to all replicas that have not replied, even if this replica is
    /// thrifty. A validation also asks the replicas outside Q to join again: their replies may end its
    /// wait (rule W4).
    pub(super) fn resend(&mut self, instance: InstanceId, out: &mut Vec<Output>) {
        let unanswered = self.attempts.ask_all(instance, self.others());
        let ballot = self.attempts.ballot(instance).expect("the timer belongs to an attempt");
        let known = &self.durable.instances[instance];
        let recover = Message::Recover(Recover { instance, ballot });
        match self.attempts.stage(instance).expect("the timer belongs to an attempt") {
            Stage::PreAccepting(_) => {
                let Proposal { payload, attributes } =
                    known.initial.clone().expect("the leader knows its proposal");
                let request = PreAccept { instance, ballot, payload, attributes };
                self.send(unanswered, &Message::PreAccept(request), out);
            }
            Stage::Accepting { .. } => {
                let payload = known.payload.clone().expect("an accepted instance has a payload");
                let request = Accept { instance, ballot, payload, attributes: known.attributes };
                self.send(unanswered, &Message::Accept(request), out);
            }
            Stage::Recovering(_) => self.send(unanswered, &recover, out),
            Stage::Validating(validation) => {
                let request = Validate { instance, ballot, proposal: validation.proposal.clone() };
                for to in validation.quorum.without(validation.answered).iter() {
                    out.push(Output::send(to, Message::Validate(request.clone())));
                }
                self.send(unanswered.without(validation.quorum), &recover, out);
            }
            Stage::Waiting(validation) => {
                let waiting = Waiting { instance, holders: validation.holders };
                self.send(self.others(), &Message::Waiting(waiting), out);
                self.send(unanswered.without(validation.quorum), &recover, out);
            }
        }
    }
}
