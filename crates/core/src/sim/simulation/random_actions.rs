//! Chooses the next action of a simulated run at random, as its plan specifies.

use crate::sim::plan::{DeliveryOrder, Plan};
use crate::sim::schedule::MessageChoice;
use crate::sim::simulation::{ChosenAction, Simulation, key};
use epaxos_observe::control::cluster::ProposedOperation;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::terms::command::{
    Condition, Key, Listing, Operation, RequestId, Sweep, Transaction, Value,
};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::Envelope;

impl Simulation<'_> {
    pub(super) fn percent(&mut self, chance: u8) -> bool {
        self.rng.u8(..100) < chance
    }

    /// Returns the next action, or `None` if this one has no effect.
    pub(super) fn next_action(&mut self) -> Option<ChosenAction> {
        if let Some(selector) = self.next_losses.pop() {
            return selector.find(self.flights.iter()).map(ChosenAction::Drop);
        }
        if let Some(change) = self.random_change() {
            return Some(change);
        }
        let per_mille = self.rng.u32(..1000);
        let crash = u32::from(self.plan.crashes);
        if per_mille < crash {
            let failed = if self.plan.changes > 0 {
                self.hosts().filter(|host| !host.is_up()).count()
            } else {
                self.replica_count() - self.working_replicas().len()
            };
            let is_allowed = failed < self.replica_count() / 2;
            return is_allowed.then(|| self.random_crash()).flatten();
        }
        if per_mille < crash + u32::from(self.plan.restarts) {
            return self.random_replica(|host| !host.is_up()).map(ChosenAction::Restart);
        }
        if self.percent(self.plan.partitions) {
            let all = ReplicaId::all(self.replica_count());
            self.partition = all.filter(|_| self.rng.u8(..3) == 0).collect();
        }
        if self.plan.suspicions > 0 && self.percent(self.plan.suspicions) {
            return self.random_suspicion();
        }
        if self.percent(self.plan.timers) {
            let replica = self.random_replica(|host| host.next_timer().is_some());
            return replica.map(ChosenAction::Wake);
        }
        // With changes, some commands must be left for the later epochs.
        if self.proposals > 0
            && self.rng.u32(..10) < 2
            && (self.plan.changes == 0 || self.percent(40))
        {
            return self.random_proposal();
        }
        self.random_delivery()
    }

    fn random_crash(&mut self) -> Option<ChosenAction> {
        let leader = self.last_leader.filter(|id| self.plan.last_leader_crashes && self.is_up(*id));
        let id = leader.or_else(|| self.random_replica(Restartable::is_up))?;
        let mut sent: Vec<_> = self.flights.iter().filter(|it| it.id.sender == id).collect();
        sent.retain(|_| self.rng.u8(..100) < self.plan.crash_loss);
        // Among equal messages the oldest is lost first, so each selector matches the oldest one at
        // that time.
        self.next_losses = sent.into_iter().map(MessageChoice::oldest).collect();
        Some(ChosenAction::Crash(id))
    }

    /// Returns a report of unreachable replicas, which is often wrong.
    fn random_suspicion(&mut self) -> Option<ChosenAction> {
        let id = self.random_replica(Restartable::is_up)?;
        let (peers, chance) =
            (id.successors(self.replica_count()), [0, 15, 60][self.rng.usize(..3)]);
        let peers = peers.filter(|peer| self.percent(if self.is_up(*peer) { chance } else { 90 }));
        Some(ChosenAction::Unreachable(id, peers.collect()))
    }

    fn random_proposal(&mut self) -> Option<ChosenAction> {
        let leaders: Vec<_> = self.plan.leaders.iter().filter(|id| self.leads(*id)).collect();
        if leaders.is_empty() {
            return None;
        }
        self.proposals -= 1;
        let at = leaders[self.rng.usize(..leaders.len())];
        self.last_leader = Some(at);
        let several = self.percent(self.plan.batches);
        let commands = if several { self.rng.u8(2..=self.plan.batch_max) } else { 1 };
        Some(ChosenAction::Propose(at, (0..commands).map(|_| self.random_command()).collect()))
    }

    /// Returns a sweep. In a quarter of the runs, most are compactions.
    fn next_sweep(&self) -> Sweep {
        if self.plan.seed % 4 == 1 && !self.tickets.is_multiple_of(4) {
            let generations =
                self.hosts().filter_map(|host| Some(host.replica()?.record_generation()));
            // A guess of the next generation lets a short run have two compactions in a row.
            let generation = generations.max().unwrap_or(0) + u64::from(self.tickets % 4 == 3);
            Sweep::Compaction(generation)
        } else if self.tickets.is_multiple_of(3) {
            Sweep::Forced
        } else {
            Sweep::Ordinary
        }
    }

    /// Returns a command of a proposal. Some clients name their requests and repeat them.
    pub(super) fn random_command(&mut self) -> ProposedOperation {
        if self.plan.sweeps && self.percent(30) {
            return Operation::Sweep(self.next_sweep()).into();
        }
        let repeats =
            if self.plan.sweeps || self.plan.transactions { 40 } else { self.plan.repeats };
        if repeats == 0 {
            return self.random_operation().into();
        }
        if !self.repeatable.is_empty() && self.percent(repeats) {
            let again = self.repeatable[self.rng.usize(..self.repeatable.len())].clone();
            // Sometimes a client reuses the number of a request for another operation.
            let operation =
                if self.rng.u8(..10) == 0 { self.random_operation() } else { again.operation };
            return ProposedOperation { operation, ..again };
        }
        let client = ["ann", "bob"][self.rng.usize(..2)];
        let number = 1 + self.repeatable.len() as u64;
        let request = Some(RequestId::named(client, number));
        let proposal = ProposedOperation { operation: self.random_operation(), request };
        self.repeatable.push(proposal.clone());
        proposal
    }

    fn random_operation(&mut self) -> Operation {
        if !self.plan.transactions {
            return self.random_access();
        }
        match self.rng.u8(..10) {
            0 | 1 => {
                Transaction::swap(self.random_key(), self.random_content(), self.random_content())
                    .into()
            }
            2..5 => self.random_transaction().into(),
            5 => Listing::of("").into(),
            6 => {
                let after = self.rng.bool().then(|| self.random_key());
                let prefix = if self.rng.bool() { self.random_key() } else { Key::default() };
                Listing { prefix, after, limit: self.rng.usize(1..3) }.into()
            }
            _ => self.random_access(),
        }
    }

    fn random_transaction(&mut self) -> Transaction {
        let [conditions, then, otherwise] = [1, 0, 0].map(|least| 0..self.rng.u8(least..3));
        let conditions = conditions.map(|_| Condition {
            key: self.random_key(),
            value: self.random_content(),
            is_equal: self.rng.bool(),
        });
        let conditions = conditions.collect();
        let [then, otherwise] =
            [then, otherwise].map(|it| it.map(|_| self.random_access()).collect());
        Transaction::new(conditions, then, otherwise).expect("it has a condition")
    }

    /// Transactions need more than one key.
    fn random_key(&mut self) -> Key {
        key(self.rng.u8(..self.plan.keys + 2 * u8::from(self.plan.transactions)).into())
    }

    /// In a run with transactions there are few values, so that comparisons often hold.
    fn random_value(&mut self) -> Value {
        self.rng.u8(..if self.plan.transactions { 3 } else { 100 }).to_string().as_bytes().into()
    }

    fn random_content(&mut self) -> Option<Value> {
        self.percent(60).then(|| self.random_value())
    }

    fn random_access(&mut self) -> Operation {
        let key = &self.random_key();
        if !self.percent(self.plan.writes) {
            return Operation::get(key);
        }
        match self.rng.u8(..6) {
            0 => Operation::delete(key),
            1..4 if self.plan.sweeps => Operation::delete(key),
            _ => Operation::Put(key.clone(), self.random_value()),
        }
    }

    fn random_delivery(&mut self) -> Option<ChosenAction> {
        let mut index = self.random_index()?;
        let Plan { slow, late_leader, late_leader_from, .. } = self.plan;
        let is_slow = |it: &Envelope| *slow == Some(it.id.sender) || *slow == Some(it.to);
        if is_slow(&self.flights[index]) && self.rng.u8(..10) != 0 {
            index = self.random_index()?;
        }
        let is_late =
            |it: &Envelope| *late_leader == Some(it.to) && it.message.instance().replica == it.to;
        let is_late_message =
            self.action_count >= *late_leader_from && is_late(&self.flights[index]);
        if is_late_message && self.rng.u8(..20) != 0 {
            return None;
        }
        let envelope = &self.flights[index];
        let is_cut_off =
            |id| self.plan.late.get(&id).is_some_and(|until| self.action_count < *until);
        if is_cut_off(envelope.id.sender) != is_cut_off(envelope.to) {
            let is_lost = self.rng.u8(..4) == 0;
            return is_lost.then_some(ChosenAction::Drop(index));
        }
        let is_inside = |id| self.partition.contains(id);
        let is_separated = is_inside(envelope.id.sender) != is_inside(envelope.to);
        if is_separated && self.rng.u8(..4) != 0 {
            return None;
        }
        if is_separated || self.percent(self.plan.loss) {
            return Some(ChosenAction::Drop(index));
        }
        if self.percent(self.plan.duplication) {
            return Some(ChosenAction::Duplicate(index));
        }
        Some(ChosenAction::Deliver(index))
    }

    /// Returns the position of a message that is not frozen.
    fn random_index(&mut self) -> Option<usize> {
        if self.freezer.is_empty() {
            return self.choose_message(self.flights.len(), |nth| nth);
        }
        let is_free = |index: &usize| !self.freezer.holds(&self.flights[*index]);
        let free: Vec<_> = (0..self.flights.len()).filter(is_free).collect();
        self.choose_message(free.len(), |nth| free[nth])
    }

    /// Chooses one of `count` messages. `position` returns the position of the nth oldest one.
    fn choose_message(&mut self, count: usize, position: impl Fn(usize) -> usize) -> Option<usize> {
        let last = count.checked_sub(1)?;
        let is_usual = self.rng.u8(..4) != 0;
        if is_usual && self.plan.topology.is_some() {
            let positions = (0..count).map(position);
            return positions.min_by_key(|index| self.arrivals.get(&self.flights[*index].id));
        }
        Some(position(match self.plan.order {
            DeliveryOrder::Oldest if is_usual => self.rng.usize(..=last.min(2)),
            DeliveryOrder::Newest if is_usual => last - self.rng.usize(..=last.min(2)),
            _ => self.rng.usize(..=last),
        }))
    }
}
