//! Lockstep: the cluster delivers one message at a time in the order of sending, and time passes
//! only on command. The messages are real and use real connections, but every run is the same.

use crate::live::cluster::LiveCluster;
use crate::replica::driver::UserOperation;
use epaxos_observe::control::delays::Delays;
use epaxos_observe::control::error::ControlError;
use epaxos_observe::control::stepwise::Stepwise;
use epaxos_protocol::terms::id::MessageId;
use epaxos_protocol::terms::time::Time;

/// The state of a cluster in lockstep.
#[derive(Debug, Default)]
pub(super) struct Lockstep {
    /// The common time. Every replica's clock shows it, unless the clock was set forward.
    now: Time,
    /// The time at which each delayed message continues.
    delays: Delays,
}

/// Only for a cluster in lockstep.
impl Stepwise for LiveCluster {
    fn now(&self) -> Time {
        self.lockstep.as_ref().map_or(Time(0), |lockstep| lockstep.now)
    }

    fn next_delayed(&self) -> Option<(Time, MessageId)> {
        self.lockstep.as_ref()?.delays.next()
    }

    /// Records the time of each new delayed message.
    fn note_delays(&mut self) {
        if let Some(Lockstep { now, delays }) = &mut self.lockstep {
            delays.note(&self.view.conditions, &self.view.in_flight, *now);
        }
    }

    fn propose_load(&mut self) -> Result<(), ControlError> {
        self.step_load()
    }

    fn set_now(&mut self, time: Time) -> Result<(), ControlError> {
        if let Some(lockstep) = &mut self.lockstep {
            lockstep.now = lockstep.now.max(time);
        }
        for id in self.replicas.ids().iter() {
            self.control(id, UserOperation::SetClock(time))?;
        }
        Ok(())
    }
}
