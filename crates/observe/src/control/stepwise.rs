//! Clusters in which messages move and time passes only on command. All of them use the order of
//! events defined here, so a script prints the same on each.

use std::time::Duration;

use crate::control::cluster::Cluster;
use crate::control::error::ControlError;
use crate::network::conditions::{Delivery, HeldBy};
use epaxos_protocol::terms::id::{MessageId, ReplicaId};
use epaxos_protocol::terms::time::Time;

/// An event that happens at a known time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimedEvent {
    /// The delay of a message ends.
    Message(MessageId),
    /// A timer of a replica fires.
    Timer(ReplicaId),
    /// The next command of the load is due.
    Load,
}

/// A cluster that changes only during a call.
pub trait Stepwise: Cluster + Sized {
    /// Returns the common time. A replica's clock shows it unless the clock was set forward.
    fn now(&self) -> Time;

    /// Sets the common time forward, and with it all clocks that are not ahead.
    fn set_now(&mut self, time: Time) -> Result<(), ControlError>;

    /// Returns the message whose delay ends first, with that time.
    fn next_delayed(&self) -> Option<(Time, MessageId)>;

    /// Records new delays, unless the cluster does this itself.
    fn note_delays(&mut self) {}

    /// Proposes the command of the load that is due. A cluster with a load must implement this.
    fn propose_load(&mut self) -> Result<(), ControlError> {
        Err(ControlError::NoLoad)
    }

    /// Delivers all messages that no rule or delay holds, oldest first, until none is left.
    fn deliver_undelayed(&mut self) -> Result<(), ControlError> {
        self.note_delays();
        let broke = self.view().breakpoint_hit.clone();
        while self.view().breakpoint_hit == broke
            && let Some(id) = next_to_deliver(self)
        {
            deliver_with_faults(self, id)?;
            self.note_delays();
        }
        Ok(())
    }

    /// Delivers all messages that no rule or delay holds, oldest first, then the delayed ones in
    /// order of time.
    fn deliver_everything(&mut self) -> Result<(), ControlError> {
        let broke = self.view().breakpoint_hit.clone();
        self.deliver_undelayed()?;
        while self.view().breakpoint_hit == broke
            && let Some((time, id)) = self.next_delayed()
        {
            self.run_timed_event(time, TimedEvent::Message(id))?;
            self.deliver_undelayed()?;
        }
        Ok(())
    }

    /// Delivers the oldest message that no rule or delay holds. If none exists and `delayed` is
    /// true, delivers the first delayed message. Returns whether a message moved.
    fn move_one(&mut self, delayed: bool) -> Result<bool, ControlError> {
        self.note_delays();
        if let Some(id) = next_to_deliver(self) {
            return deliver_with_faults(self, id).map(|()| true);
        }
        match self.next_delayed().filter(|_| delayed) {
            Some((time, id)) => self.run_timed_event(time, TimedEvent::Message(id)).map(|()| true),
            None => Ok(false),
        }
    }

    /// Lets `duration` pass for the user, with all messages, timers and commands of the load in order.
    /// Does nothing while the cluster is paused.
    fn pass_time(&mut self, duration: Duration) -> Result<(), ControlError> {
        if self.view().conditions.paused {
            return Ok(());
        }
        let until = self.now() + self.view().conditions.slow.on_clocks(duration);
        let broke = self.view().breakpoint_hit.clone();
        self.deliver_undelayed()?;
        while self.view().breakpoint_hit == broke
            && let Some((time, due)) = self.next_due().filter(|(time, _)| *time <= until)
        {
            self.run_timed_event(time, due)?;
            self.deliver_undelayed()?;
        }
        if self.view().breakpoint_hit == broke { self.set_now(until) } else { Ok(()) }
    }

    /// Returns the next delayed message, timer or command of the load, with its time.
    fn next_due(&self) -> Option<(Time, TimedEvent)> {
        let replicas = self.view().ids();
        let timers = replicas
            .filter_map(|id| Some((self.view().replica(id).timer?.0, TimedEvent::Timer(id))));
        let delayed = self.next_delayed().map(|(time, id)| (time, TimedEvent::Message(id)));
        let load = self.load_generator().and_then(|load| load.due(self.view()));
        timers.chain(delayed).chain(load.map(|time| (time, TimedEvent::Load))).min()
    }

    /// Sets the time to `time`, and runs the event that is due then.
    fn run_timed_event(&mut self, time: Time, due: TimedEvent) -> Result<(), ControlError> {
        self.set_now(time)?;
        match due {
            TimedEvent::Timer(id) => self.wake(id),
            TimedEvent::Message(id) => deliver_with_faults(self, id),
            TimedEvent::Load => self.propose_load(),
        }
    }
}

/// Returns the oldest message at a gate that is held neither by a rule nor by a delay.
pub fn next_to_deliver(cluster: &impl Cluster) -> Option<MessageId> {
    let held = cluster.in_flight().held().find(|flight| flight.held == Some(HeldBy::Pause));
    held.map(|flight| flight.envelope.id)
}

/// Delivers a message as its link would: the link can lose or duplicate the message.
pub fn deliver_with_faults(cluster: &mut impl Cluster, id: MessageId) -> Result<(), ControlError> {
    match cluster.view().conditions.delivery_of(&cluster.flight(id)?.envelope) {
        Delivery::Lost => cluster.drop(id),
        Delivery::Once => cluster.deliver(id),
        Delivery::Twice => {
            cluster.duplicate(id)?;
            cluster.deliver(id)
        }
    }
}
