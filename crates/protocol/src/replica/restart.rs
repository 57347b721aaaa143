//! Crash and restart: which state survives, and how a replica rebuilds the rest.

use crate::replica::requests::Requests;
use crate::replica::state::{
    Asks, Attempts, Conflicts, Fetches, Held, Losses, Peers, Recoveries, Snapshots, Stage,
    Truncation,
};
use crate::replica::store_copy::OpenOrders;
use crate::replica::unstored_changes::Unstored;
use crate::replica::{DurableStore, Options, Output, Replica};
use crate::state::durable::Durable;
use crate::store::execution::Execution;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Phase;
use crate::terms::quorum::{PreAcceptTally, ReplicaSet};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the state that survives a crash. This includes the store only if the log cannot
    /// rebuild it: see [`Durable::keeps_store`].
    pub fn crash(self) -> (Durable, Option<DurableStore<M>>) {
        let Self { durable, mut store, rules, options, .. } = self;
        store.finish_sweep();
        let durable = rules.survives(options.id, durable);
        if rules.keeps_outcomes(&durable) {
            store.requests.close_all();
        } else {
            store.requests = Requests::new(options.id);
        }
        let store = rules.keeps_store(&durable).then_some(store);
        (durable, store)
    }

    /// Returns the store, with the outcomes of requests, as it survives a crash.
    pub(crate) fn into_store(mut self) -> DurableStore<M> {
        self.store.finish_sweep();
        self.store.requests.close_all();
        self.store
    }

    /// Restarts a replica from the state that survived its crash. `machine` must be empty. It
    /// replaces the store if the store did not survive.
    ///
    /// Votes and promises are unchanged. The replica rebuilds the conflict index from the log, and
    /// executes the committed instances that the store lacks: all of them, if the store did not
    /// survive. The crash has lost the counts of replies and the connections of clients. The
    /// replica counts again for the instances that it still leads in its initial ballot. It asks
    /// the other replicas for decisions that it missed.
    pub fn restart(
        options: Options,
        (durable, store): (Durable, Option<DurableStore<M>>),
        machine: M,
        now: Time,
        out: &mut Vec<Output>,
    ) -> Self {
        let has_store = store.is_some();
        let store = store.unwrap_or_else(|| DurableStore::new(options.id, machine));
        let mut replica = Self::rebuild(options, durable, store, has_store);
        replica.start(now, out);
        replica
    }

    /// Returns a replica with this state that has done nothing yet. Without `has_store`, the store is
    /// empty, and the replica will execute its whole log.
    pub(super) fn rebuild(
        options: Options,
        durable: Durable,
        store: DurableStore<M>,
        has_store: bool,
    ) -> Self {
        let mut replica = Self::with_state(options, durable, store);
        if !has_store {
            replica.unstored.iter_mut().for_each(|unstored| unstored.empty_store());
        }
        if replica.rules.fences_at_restart() {
            // The index no longer contains truncated instances, but a late proposal may conflict with them.
            let truncated = replica.durable.truncated;
            replica.durable.fence.merge(&truncated);
        }
        replica.restore_log(has_store);
        replica
    }

    /// Returns a replica that has derived nothing from its log yet.
    pub(super) fn with_state(options: Options, durable: Durable, store: DurableStore<M>) -> Self {
        let replicas = options.quorums.replicas();
        assert!(options.id.index() < replicas, "{} is not in a cluster of {replicas}", options.id);
        assert!(!options.single_acceptor || replicas == 3, "a single acceptor needs 3 replicas");
        let unstored =
            options.journaled.then(|| Box::new(Unstored::since(&durable, &options.thresholds)));
        Self {
            rules: options.rules,
            conflicts: Conflicts::new(&options),
            options,
            durable,
            attempts: Attempts::new(replicas),
            execution: Execution::new(replicas),
            store,
            held: Held::default(),
            losses: Losses::default(),
            peers: Peers::default(),
            recoveries: Recoveries::new(replicas),
            fetches: Fetches::default(),
            asks: Asks::default(),
            truncation: Truncation::new(replicas),
            snapshots: Snapshots::default(),
            unexecuted_bytes: 0,
            unstored,
            orders: OpenOrders::default(),
        }
    }

    /// Builds the state that is derived from the log.
    pub(super) fn restore_log(&mut self, has_store: bool) {
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            self.execution.restore_prefix(row, self.durable.truncated.prefix(row));
        }
        let ids: Vec<_> = self.durable.instances.iter().map(|(id, _)| id).collect();
        for id in ids {
            self.restore_instance(id, has_store);
        }
        self.truncation.follow(&self.durable, &self.options);
    }

    /// Begins the work of a rebuilt replica: executes what is ready, resumes undecided instances, and
    /// asks the others for missed decisions.
    pub(super) fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        if self.rules.hurries_after_restart() {
            self.recoveries.hurry(now, &self.options);
        }
        let pass = self.execution.advance();
        self.execute(now, &pass, out);
        for id in self.undecided().collect::<Vec<_>>() {
            self.resume(now, id);
        }
        // The next commands of this replica depend on them.
        for id in self.forgotten() {
            self.recover_instance(now, id, out);
        }
        self.request_progress(self.others(), out);
    }

    /// Returns the undecided instances that this replica may have proposed before it could store them.
    /// Its log contains none of them, or only promises.
    fn forgotten(&self) -> Vec<InstanceId> {
        let Durable { instances, truncated, next_slot, .. } = &self.durable;
        let own = self.options.id;
        let last = instances.row(own).next_back();
        let end = last.map_or(truncated.prefix(own), |(slot, _)| slot + 1);
        let promised = instances.row(own).filter(|(_, known)| known.phase == Phase::Initial);
        let slots = promised.map(|(slot, _)| slot).chain(end..*next_slot);
        slots.map(|slot| InstanceId::new(own, slot)).collect()
    }

    /// Adds an instance of the log to the state that is derived from the log.
    fn restore_instance(&mut self, id: InstanceId, has_store: bool) {
        let instance = self.durable.instances.get_mut(id).expect("the log contains the instance");
        // A proposal stays a conflict even after its instance is decided as a no-op. Another recovery may
        // have ruled out a fast commit because this replica would report the proposal (rules V3 and W3).
        if let Some(proposal) = &instance.initial
            && self.rules.indexes_proposals_at_restart()
        {
            self.conflicts.index_proposal(id, proposal);
        }
        if instance.payload.is_none() {
            return;
        }
        self.conflicts.record(id, instance, None);
        let decided = instance.phase.is_committed().then(|| self.conflicts.take_decided(id));
        if instance.phase == Phase::Executed && has_store {
            return self.execution.restore(id);
        }
        self.unexecuted_bytes += instance.bytes();
        if let Some(accesses) = decided {
            // The store lacks this instance, even if it was executed before the crash.
            instance.phase = Phase::Committed;
            let order = self.rules.execution_order(self.options.id, &self.durable, id);
            self.execution.commit(id, order, accesses);
        }
    }

    /// Resumes work on an undecided instance: as its leader, or by setting a recovery timer.
    pub(super) fn resume(&mut self, now: Time, id: InstanceId) {
        let instance = self.durable.instances.get(id).expect("the log contains the instance");
        let (leader, ballot) = (self.options.id, instance.ballot);
        let stage = match instance.phase {
            Phase::Committed | Phase::Executed => return,
            _ if id.replica != leader || !ballot.is_initial() => {
                return self.schedule_recovery(now, id);
            }
            // Lost replies come again, since acceptors repeat their replies.
            Phase::PreAccepted => {
                Stage::PreAccepting(PreAcceptTally::new(leader, instance.attributes))
            }
            Phase::Accepted => {
                let voters = ReplicaSet::from_iter([leader]);
                Stage::Accepting { asked: voters, voters }
            }
            Phase::Initial => unreachable!("a leader records its instance first"),
        };
        self.attempts.begin(id, ballot, stage, self.resend_time(now, 0));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::Input;
    use crate::store::kv::Store;
    use crate::terms::attributes::Attributes;
    use crate::terms::command::{Command, Operation, Payload, RequestId};
    use crate::terms::id::Ballot;
    use crate::terms::instance::Proposal;
    use crate::terms::message::{Accept, Message, PreAccept, Recover, Validate};

    fn put(value: &str) -> Payload {
        let request = RequestId::named("ann", value.len() as u64);
        Payload::one(Command { request, operation: Operation::put("x", value) })
    }

    /// A replica votes for a no-op in place of a command and then crashes. The cluster may still
    /// decide the command, so the command conflicts with proposals that do not depend on it.
    #[test]
    fn a_proposal_stays_a_conflict_after_a_vote_for_a_no_op() {
        let options = Options::textbook(ReplicaId(2), 5);
        let mut replica = Replica::new(options.clone(), Store::default());
        let [one, other] = [0, 1].map(|replica| InstanceId::new(ReplicaId(replica), 0));
        let ballot = |replica| Ballot { round: 1, replica: ReplicaId(replica) };
        let attributes = Attributes::FIRST;
        let noop = Attributes { seq: 0, ..attributes };
        let mut out = Vec::new();
        let mut receive = |replica: &mut Replica<Store>, from, message| {
            let input = Input::Receive { from: ReplicaId(from), message };
            out.clear();
            replica.step(Time(0), input, &mut out);
            out.clone()
        };
        let payload = put("1");
        let initial = Ballot::initial(one.replica);
        let first = PreAccept { instance: one, ballot: initial, payload, attributes };
        receive(&mut replica, 0, Message::PreAccept(first));
        receive(&mut replica, 3, Message::Recover(Recover { instance: one, ballot: ballot(3) }));
        let vote =
            Accept { instance: one, ballot: ballot(3), payload: Payload::Noop, attributes: noop };
        receive(&mut replica, 3, Message::Accept(vote));

        let mut replica =
            Replica::restart(options, replica.crash(), Store::default(), Time(0), &mut Vec::new());
        replica.check_invariants();
        receive(&mut replica, 4, Message::Recover(Recover { instance: other, ballot: ballot(4) }));
        let proposal = Proposal { payload: put("22"), attributes };
        let asked = Validate { instance: other, ballot: ballot(4), proposal };
        let out = receive(&mut replica, 4, Message::Validate(asked));
        let replies = out.iter().filter_map(|output| match output {
            Output::Send { message: Message::ValidateReply(reply), .. } => Some(&reply.conflicts),
            _ => None,
        });
        let conflicts: Vec<_> = replies.flatten().map(|conflict| conflict.instance).collect();
        assert_eq!(conflicts, [one]);
    }
}
