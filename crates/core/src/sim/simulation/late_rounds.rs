//! Plays a [`LateRound`]: some messages stay frozen while the rest of the cluster runs far ahead.

use crate::sim::plan::{DeliveryOrder, Frozen, LateRound};
use crate::sim::simulation::frozen_messages::Freezer;
use crate::sim::simulation::{Checked, ChosenAction, Simulation, key};
use epaxos_observe::network::filter::Filter;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

impl Simulation<'_> {
    pub(super) fn play_round(&mut self, round: &LateRound) -> Checked {
        let filters = round.frozen.iter().flat_map(|frozen| self.filters(*frozen)).collect();
        self.freezer = Freezer { filters, until: None };
        self.random_actions()?;
        self.run_ahead(round)?;
        self.thaw(round)
    }

    fn filters(&self, Frozen { leader, kind, from, to }: Frozen) -> impl Iterator<Item = Filter> {
        let instance = leader.map(|id| InstanceId::new(id, self.host(id).durable().next_slot));
        to.iter().map(move |to| Filter { kind, from, to: Some(to), instance })
    }

    /// Proposes commands one after the other, and delivers all other messages in order. The replicas
    /// execute, truncate and forget what they can.
    fn run_ahead(&mut self, round: &LateRound) -> Checked {
        for id in ReplicaId::all(self.replica_count()) {
            self.execute(ChosenAction::Restart(id))?;
        }
        for number in 0..round.ahead {
            let absent = round.absent.filter(|_| number < round.ahead / 2);
            self.deliver_unfrozen(0, absent)?;
            // A lagging replica asks for a snapshot when its timer fires.
            let any = self.percent(round.timers);
            let is_due = |host: &Restartable<_>| any || host.check_serves().is_err();
            if let Some(id) = self.random_replica(|it| it.next_timer().is_some() && is_due(it)) {
                self.execute(ChosenAction::Wake(id))?;
            }
            if let Some(at) = self.random_replica(|host| host.check_leads().is_ok()) {
                let command = if self.percent(round.conflicts) {
                    self.random_command()
                } else {
                    Operation::put(&key(self.keys.len()), "1").into()
                };
                self.execute(ChosenAction::Propose(at, vec![command]))?;
                if self.percent(round.restarts) {
                    self.execute(ChosenAction::Crash(at))?;
                    self.execute(ChosenAction::Restart(at))?;
                }
            }
        }
        self.deliver_unfrozen(0, None)
    }

    /// Delivers all messages that are not frozen, oldest first. Those from and to `absent` are lost.
    /// The messages before `index` must be frozen.
    fn deliver_unfrozen(&mut self, mut index: usize, absent: Option<ReplicaId>) -> Checked {
        while index < self.flights.len() {
            let envelope = &self.flights[index];
            if self.freezer.holds(envelope) {
                index += 1;
            } else if absent.is_some_and(|id| id == envelope.to || id == envelope.id.sender) {
                self.execute(ChosenAction::Drop(index))?;
            } else {
                self.execute(ChosenAction::Deliver(index))?;
            }
        }
        Ok(())
    }

    /// Delivers the frozen messages. Each one can have its full effect before the next one arrives.
    fn thaw(&mut self, round: &LateRound) -> Checked {
        self.freezer.until = Some(self.sent);
        // The number of frozen messages at the front. There can be tens of thousands.
        let mut frozen = 0;
        loop {
            while frozen < self.flights.len() && self.freezer.holds(&self.flights[frozen]) {
                frozen += 1;
            }
            if frozen == 0 {
                return Ok(());
            }
            let index = match round.order {
                DeliveryOrder::Oldest => 0,
                DeliveryOrder::Any => self.rng.usize(..frozen),
                DeliveryOrder::Newest => frozen - 1,
            };
            self.execute(ChosenAction::Deliver(index))?;
            frozen -= 1;
            if !self.percent(round.haste) {
                self.deliver_unfrozen(frozen, None)?;
            }
        }
    }
}
