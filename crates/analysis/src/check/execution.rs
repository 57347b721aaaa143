//! Checks the order in which replicas execute the decided instances, and the results.
//!
//! The first replica to execute a write of a key determines the position of that write; every other
//! replica must follow this order. All checks are linear in the number of executed commands, so
//! that the monitor can check a live cluster.

use std::collections::{BTreeMap, VecDeque};

use crate::check::consensus::Consensus;
use crate::check::fact::Fact;
use crate::check::property::Property;
use crate::check::replica_history::Local;
use crate::check::violation::ViolationLog;
use epaxos_protocol::event::CommandResult;
use epaxos_protocol::store::keys::KeyMap;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::{Command, Key, Operation, Outcome, Payload, StateMachine};
use epaxos_protocol::terms::epoch::Epoch;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::instance_space::Rows;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::util::thresholds::Threshold;

/// The executions of all replicas.
#[derive(Clone, Debug)]
pub(super) struct Executions {
    replicas: Vec<Local>,
    /// The state of a replica when it created a snapshot, by replica and number of the snapshot.
    snapshots: BTreeMap<(ReplicaId, u64), Local>,
    instances: Rows<Times>,
    /// For each key, its writes in order.
    writes: KeyMap<KeyWrites>,
    /// For each command of a client, its most recent effect.
    effects: BTreeMap<Command, CommandEffect>,
    /// The number of effects so far.
    ranks: usize,
    /// The number of facts so far, which serves as the clock of this checker.
    clock: u64,
    /// See [`Threshold::RememberedWrites`].
    pub(super) remembered_writes: u64,
    /// Whether the conditions of transactions cannot be evaluated.
    pub(super) trusts_branches: bool,
}

/// The writes of a key in order, without those of truncated instances.
#[derive(Clone, Debug, Default)]
struct KeyWrites {
    dropped: usize,
    kept: VecDeque<InstanceId>,
}

/// The times at which a client requested the commands of an instance and at which the first of them
/// was answered.
#[derive(Clone, Debug, Default)]
struct Times {
    proposed: Option<u64>,
    answered: Option<u64>,
    /// For each operation, by its index in the instance, and each key that it only reads: the number of writes
    /// of the key executed before it.
    reads: BTreeMap<(usize, Key), usize>,
    /// For an instance with a write or a scan: the number of scans executed before it.
    scans: Option<usize>,
}

/// The effect of a command.
#[derive(Clone, Debug)]
struct CommandEffect {
    instance: InstanceId,
    replica: ReplicaId,
    outcome: Outcome,
    /// The position among all accesses of the key. Writes have even numbers, and reads have the odd
    /// numbers between them.
    place: usize,
    /// The position of its first execution among all executions of commands, at any replica.
    rank: usize,
}

/// The execution of one instance at one replica.
struct ExecutionRecord<'a> {
    replica: ReplicaId,
    id: InstanceId,
    payload: &'a Payload,
    results: &'a [CommandResult],
    last_in_component: bool,
}

impl Executions {
    pub(super) fn new(replicas: usize) -> Self {
        Self {
            replicas: (0..replicas).map(|_| Local::new(replicas)).collect(),
            snapshots: BTreeMap::new(),
            instances: Rows::new(replicas),
            writes: KeyMap::default(),
            effects: BTreeMap::new(),
            ranks: 0,
            trusts_branches: false,
            clock: 0,
            remembered_writes: Threshold::RememberedWrites.default_value(),
        }
    }

    /// Returns the executions at the start of an epoch. `first` has just completed the previous one.
    pub(super) fn continued(&self, first: ReplicaId, epoch: &Epoch) -> Self {
        let local = self.replicas[first.index()].continued(epoch);
        let mut writes = KeyMap::default();
        for (key, state) in local.keys.sorted() {
            writes.insert(key.clone(), KeyWrites { dropped: state.writes, kept: VecDeque::new() });
        }
        Self {
            replicas: vec![local; epoch.members.len()],
            snapshots: BTreeMap::new(),
            // A repeated request may have taken effect in a row that is gone.
            instances: Rows::new(REPLICAS_MAX),
            writes,
            effects: self.effects.clone(),
            ..*self
        }
    }

    /// Returns the first instance in these prefixes that a replica has not executed.
    pub(super) fn first_unexecuted(
        &self,
        replica: ReplicaId,
        prefixes: &Dependencies,
    ) -> Option<InstanceId> {
        let local = &self.replicas[replica.index()];
        let slots = |row| {
            (local.truncated.prefix(row)..prefixes.prefix(row))
                .map(move |slot| InstanceId::new(row, slot))
        };
        ReplicaId::all(self.replicas.len()).flat_map(slots).find(|id| !local.has_executed(*id))
    }

    /// Records that the store of a replica survives crashes from now on.
    pub(super) fn keep_store(&mut self, replica: ReplicaId) {
        self.replicas[replica.index()].keeps_store = true;
    }

    /// Declares that the store of every replica survives crashes from the beginning.
    pub(super) fn keep_stores(&mut self) {
        self.replicas.iter_mut().for_each(|local| local.keeps_store = true);
    }

    /// Whether all replicas have executed an instance and at least one has truncated it.
    pub(super) fn is_finished(&self, id: InstanceId) -> bool {
        self.replicas.iter().all(|local| local.has_executed(id))
            && self.replicas.iter().any(|local| local.truncated.contains(id))
    }

    /// Returns the instance in which a command took effect, once a replica has executed it.
    pub(super) fn instance(&self, command: &Command) -> Option<InstanceId> {
        self.effects.get(command).map(|effect| effect.instance)
    }

    /// Returns the position of a command among all accesses of its key, once a replica has executed
    /// it.
    pub(super) fn place(&self, command: &Command) -> Option<usize> {
        self.effects.get(command).map(|effect| effect.place)
    }

    /// Returns the position of a command among all commands. Since replicas execute interfering commands in one
    /// order, and answer afterwards, these positions are a linear order of all writes.
    pub(super) fn rank(&self, command: &Command) -> Option<usize> {
        self.effects.get(command).map(|effect| effect.rank)
    }

    pub(super) fn observe(
        &mut self,
        replica: ReplicaId,
        fact: &Fact<'_>,
        consensus: &Consensus,
        replies_on_execute: bool,
        report: &mut ViolationLog,
    ) {
        self.clock += 1;
        let local = &mut self.replicas[replica.index()];
        match fact {
            Fact::Restarted => local.restart(consensus),
            Fact::ReportedExecuted => local.keeps_store = true,
            Fact::SentSnapshot { number } => {
                local.keeps_store = true;
                self.keep_snapshot(replica, *number);
            }
            Fact::Installed { from, number } => {
                if let Some(snapshot) = self.snapshots.get(&(*from, *number)) {
                    local.install(snapshot, consensus);
                } else {
                    let sentence =
                        format!("{replica} installs snapshot {number}, which {from} has not sent");
                    report.violation(Property::Convergence, replica, None, sentence);
                }
            }
            Fact::Truncated { up_to, lagging } => self.truncate(replica, up_to, *lagging, report),
            Fact::Proposed { instance, reproposed, .. } => {
                let times = self.instances.get_or_insert_with(*instance, Times::default);
                // Clients requested reproposed commands earlier.
                times.proposed = (!reproposed).then_some(self.clock);
            }
            Fact::Recorded(record) if record.phase == Phase::Committed => {
                local.decide(record.instance, record.payload);
            }
            Fact::TraceCutOff => local.trace_cut_off = true,
            Fact::Executed { instance, payload, results, last_in_component } => {
                let (id, last_in_component) = (*instance, *last_in_component);
                let execution =
                    ExecutionRecord { replica, id, payload, results, last_in_component };
                self.execute(&execution, consensus, report);
            }
            Fact::Replied { command, outcome } if replies_on_execute => {
                self.answer(replica, command, outcome, report);
            }
            _ => {}
        }
    }

    /// Copies the state of a replica, unless it sends an older snapshot again. Forgets snapshots that
    /// no replica needs: a replica installs only what contains all that it has executed.
    fn keep_snapshot(&mut self, replica: ReplicaId, number: u64) {
        let least = self.replicas.iter().map(|local| local.executed).min().unwrap_or_default();
        self.snapshots.retain(|(_, number), _| *number >= least);
        let local = &self.replicas[replica.index()];
        self.snapshots.entry((replica, number)).or_insert_with(|| local.clone());
    }

    fn execute(
        &mut self,
        execution: &ExecutionRecord<'_>,
        consensus: &Consensus,
        report: &mut ViolationLog,
    ) {
        let ExecutionRecord { replica, id, payload, results, .. } = *execution;
        let local = &mut self.replicas[replica.index()];
        match local.decided.get_mut(id) {
            Some(executed) if !*executed => *executed = true,
            Some(_) => {
                let sentence = format!("{replica} executes {id} a second time");
                return report.violation(Property::Once, replica, id, sentence);
            }
            None => {
                let sentence = format!("{replica} executes {id}, which it has not decided");
                return report.violation(Property::Closure, replica, id, sentence);
            }
        }
        local.executed += 1;
        for (key, _) in payload.ordering_accesses() {
            local.key_state(key).unexecuted.remove(id);
        }
        self.check_closure(execution, consensus, report);
        self.check_scans(execution, report);
        for (index, (command, result)) in payload.commands().iter().zip(results).enumerate() {
            if !result.repeated {
                self.check_effect(execution, index, command, result, consensus, report);
            } else if result.outcome == Outcome::Unknown {
                self.check_unknown(replica, id, command, report);
            }
        }
    }

    /// Checks that a write or a scan follows the same number of scans at all replicas.
    fn check_scans(&mut self, execution: &ExecutionRecord<'_>, report: &mut ViolationLog) {
        let ExecutionRecord { replica, id, payload, .. } = *execution;
        if !payload.affects_scans() {
            return;
        }
        let Local { scans, sweeps, .. } = &mut self.replicas[replica.index()];
        let times = self.instances.get_or_insert_with(id, Times::default);
        let first = *times.scans.get_or_insert(*scans);
        if first != *scans {
            let sentence = format!(
                "{id} follows {first} lists and sweeps at one replica, but {scans} at {replica}"
            );
            report.violation(Property::Order, replica, id, sentence);
        }
        *scans += payload.commands().iter().filter(|it| it.is_scan()).count();
        *sweeps += payload.commands().iter().filter(|it| it.is_sweep()).count();
    }

    /// Checks that all dependencies of an instance are decided and, at the end of its component,
    /// that the interfering ones are executed.
    fn check_closure(
        &mut self,
        execution: &ExecutionRecord<'_>,
        consensus: &Consensus,
        report: &mut ViolationLog,
    ) {
        let ExecutionRecord { replica, id, payload, last_in_component, .. } = *execution;
        let replicas = self.replicas.len();
        let local = &mut self.replicas[replica.index()];
        let Some((_, attributes)) = consensus.decision(id) else { return };
        for row in ReplicaId::all(replicas) {
            let decided = local.prefix[row.index()];
            if attributes.deps.prefix(row) > decided {
                let missing = InstanceId::new(row, decided);
                let sentence =
                    format!("{replica} executes {id} but has not decided its dependency {missing}");
                report.violation(Property::Closure, replica, id, sentence);
            }
        }
        for (key, writes) in payload.ordering_accesses() {
            if !local.key_state(key).unexecuted.is_empty() {
                local.prerequisites.add(id, (key, writes), &attributes.deps);
            }
        }
        if !last_in_component {
            return;
        }
        for missing in local.prerequisites.take() {
            let key_state = local.keys.get(&missing.key);
            let first = key_state.and_then(|key_state| key_state.unexecuted.first(&missing));
            if let Some(other) = first {
                let id = missing.of;
                let sentence = format!("{replica} executes {id} before its dependency {other}");
                report.violation(Property::Closure, replica, id, sentence);
            }
        }
    }

    /// Checks the effect of one command.
    fn check_effect(
        &mut self,
        execution: &ExecutionRecord<'_>,
        index: usize,
        command: &Command,
        result: &CommandResult,
        consensus: &Consensus,
        report: &mut ViolationLog,
    ) {
        let ExecutionRecord { replica, id, .. } = *execution;
        let operation = &command.operation;
        let store = &mut self.replicas[replica.index()].store;
        let expected = match (operation, &result.outcome) {
            (Operation::Transaction(transaction), Outcome::Transacted(it))
                if self.trusts_branches =>
            {
                Outcome::Transacted(transaction.apply_branch(it.succeeded, store).into())
            }
            _ => store.apply(operation),
        };
        if expected != result.outcome {
            let sentence = format!(
                "{operation} of {id} returns {} at {replica}, but the store gives {expected}",
                result.outcome
            );
            report.violation(Property::Answers, replica, id, sentence);
        }

        let mut place = 0;
        for access in distinct_accesses(operation) {
            place = self.check_access(execution, index, access, consensus, report);
        }
        self.ranks += 1;
        let rank = self.rank(command).unwrap_or(self.ranks);
        let outcome = result.outcome.clone();
        self.check_once(
            command,
            CommandEffect { instance: id, replica, outcome, place, rank },
            report,
        );
    }

    /// Checks the position of one operation among the accesses of a key, and returns it.
    fn check_access(
        &mut self,
        execution: &ExecutionRecord<'_>,
        index: usize,
        (key, is_write): (&Key, bool),
        consensus: &Consensus,
        report: &mut ViolationLog,
    ) -> usize {
        let ExecutionRecord { replica, id, payload, .. } = *execution;
        let operation = &payload.commands()[index].operation;
        let times = self.instances.get_or_insert_with(id, Times::default);
        let (proposed, answered) = (times.proposed.unwrap_or(0), times.answered);
        let key_state = self.replicas[replica.index()].key_state(key);
        let before = key_state.writes;
        let overtaken = if is_write { key_state.latest } else { key_state.latest_write };
        key_state.latest = key_state.latest.max(proposed);
        if is_write {
            key_state.writes += 1;
            key_state.latest_write = key_state.latest_write.max(proposed);
        }
        if answered.is_some_and(|answered| answered < overtaken) {
            let sentence = format!(
                "{replica} executes {operation} of {id} after a command that a client sent when \
                 {id} was already answered"
            );
            report.violation(Property::RealTime, replica, id, sentence);
        }

        if is_write {
            let writes = self.writes.get_or_insert_with(key, |_| KeyWrites::default());
            while writes.kept.front().is_some_and(|first| consensus.truncated().contains(*first)) {
                writes.kept.pop_front();
                writes.dropped += 1;
            }
            match before.checked_sub(writes.dropped).map(|place| writes.kept.get(place)) {
                Some(None) => writes.kept.push_back(id),
                // A replica that lagged executes instances that the others have truncated.
                None => {}
                Some(Some(other)) if *other == id => {}
                Some(Some(other)) => {
                    let sentence = format!(
                        "{replica} executes {operation} of {id} where others execute {other}"
                    );
                    report.violation(Property::Order, replica, id, sentence);
                }
            }
            2 * before
        } else {
            let times = self.instances.get_or_insert_with(id, Times::default);
            let first = *times.reads.entry((index, key.clone())).or_insert(before);
            if first != before {
                let sentence = format!(
                    "{operation} of {id} follows {first} writes of its key at one replica, but \
                     {before} at {replica}"
                );
                report.violation(Property::Order, replica, id, sentence);
            }
            (2 * before).saturating_sub(1)
        }
    }

    /// Checks that a write takes effect only once.
    fn check_once(&mut self, command: &Command, effect: CommandEffect, report: &mut ViolationLog) {
        let CommandEffect { instance: id, replica, .. } = effect;
        let Some(earlier) = self.effects.insert(command.clone(), effect) else { return };
        if command.operation.is_write() && earlier.instance != id {
            let sentence = format!(
                "{} ({}) takes effect in both {} and {id}",
                command.request, command.operation, earlier.instance
            );
            report.violation(Property::Once, replica, id, sentence);
        }
    }

    /// Checks that a replica reports an unknown outcome only for a write, and only after enough
    /// other writes of its key, or after two sweeps.
    fn check_unknown(
        &self,
        replica: ReplicaId,
        id: impl Into<Option<InstanceId>>,
        command: &Command,
        report: &mut ViolationLog,
    ) {
        let Command { request, operation } = command;
        let key_state = self.replicas[replica.index()].keys.get(operation.key());
        let writes = key_state.map_or(0, |key_state| key_state.writes);
        let may_be_swept = self.replicas[replica.index()].sweeps > 1;
        if !operation.is_write() || writes as u64 <= self.remembered_writes && !may_be_swept {
            let sentence = format!(
                "{replica} reports an unknown outcome for {request} ({operation}), after {writes} \
                 writes of its key"
            );
            report.violation(Property::Answers, replica, id, sentence);
        }
    }

    /// Checks a truncation: a majority must have executed the truncated instances, and so must all
    /// replicas except the lagging ones.
    fn truncate(
        &mut self,
        replica: ReplicaId,
        up_to: &Dependencies,
        lagging: ReplicaSet,
        report: &mut ViolationLog,
    ) {
        let replicas = self.replicas.len();
        let own = &self.replicas[replica.index()];
        let missing_at = |other: ReplicaId| {
            let local = &self.replicas[other.index()];
            ReplicaId::all(replicas).find_map(|row| {
                let slots = own.truncated.prefix(row)..up_to.prefix(row);
                slots.map(|slot| InstanceId::new(row, slot)).find(|id| !local.has_executed(*id))
            })
        };
        for other in ReplicaId::all(replicas).filter(|other| !lagging.contains(*other)) {
            if let Some(missing) = missing_at(other) {
                let sentence =
                    format!("{replica} truncates {missing}, which {other} has not executed");
                report.violation(Property::Truncation, replica, missing, sentence);
            }
        }
        // A snapshot adds the lagging replicas of its sender. These may lack only older instances.
        let counts = |other: &ReplicaId| !own.has_installed || missing_at(*other).is_some();
        let left_out: ReplicaSet = lagging.iter().filter(counts).collect();
        if left_out.len() > replicas / 2 {
            let sentence =
                format!("{replica} truncates {up_to}, but {left_out} lag and are no minority");
            report.violation(Property::Truncation, replica, None, sentence);
        }
        let local = &mut self.replicas[replica.index()];
        for row in ReplicaId::all(replicas) {
            for slot in local.truncated.prefix(row)..up_to.prefix(row) {
                local.decided.remove(InstanceId::new(row, slot));
            }
        }
        local.truncated.merge(up_to);
        local.keeps_store = true;
    }

    /// Forgets a truncated instance. If `forget_effects` is set, also forgets the effects of its
    /// commands; they are needed only to search for a linear order of all requests.
    pub(super) fn forget(&mut self, id: InstanceId, payload: &Payload, forget_effects: bool) {
        self.instances.remove(id);
        for command in payload.commands().iter().filter(|_| forget_effects) {
            self.forget_effect(id, command);
        }
    }

    fn forget_effect(&mut self, id: InstanceId, command: &Command) {
        if self.effects.get(command).is_some_and(|effect| effect.instance == id) {
            self.effects.remove(command);
        }
    }

    /// Checks a reply to a client.
    fn answer(
        &mut self,
        replica: ReplicaId,
        command: &Command,
        outcome: &Outcome,
        report: &mut ViolationLog,
    ) {
        if *outcome == Outcome::Unknown {
            return self.check_unknown(replica, None, command, report);
        }
        let Some(effect) = self.effects.get(command) else {
            let sentence = format!("{} is answered before it is executed", command.request);
            return report.violation(Property::Answers, replica, None, sentence);
        };
        if effect.replica == replica && !outcome.reports(&effect.outcome) {
            let sentence = format!(
                "{} receives {outcome}, but the result of {} is {}",
                command.request, command.operation, effect.outcome
            );
            report.violation(Property::Answers, replica, effect.instance, sentence);
        }
        let times = self.instances.get_or_insert_with(effect.instance, Times::default);
        times.answered.get_or_insert(self.clock);
    }

    pub(super) fn finish(&self, consensus: &Consensus, report: &mut ViolationLog) {
        for (one, local) in self.replicas.iter().enumerate() {
            let replica = ReplicaId::from_index(one);
            if !local.trace_cut_off {
                for id in local.overdue(consensus) {
                    let sentence =
                        format!("{replica} has not executed {id}, which waits for nothing");
                    report.violation(Property::Progress, replica, id, sentence);
                }
            }
            for (other, theirs) in self.replicas.iter().enumerate().skip(one + 1) {
                if local.store != theirs.store && local.executed_same(theirs) {
                    let sentence = format!(
                        "{replica} and {} differ in their stores after the same instances",
                        ReplicaId::from_index(other)
                    );
                    report.violation(Property::Convergence, replica, None, sentence);
                }
            }
        }
    }
}

/// Returns each key of an operation once, with whether the operation may write it.
fn distinct_accesses(operation: &Operation) -> impl Iterator<Item = (&Key, bool)> {
    let all = operation.accesses();
    let firsts = all.clone().enumerate();
    let firsts =
        firsts.filter(|(at, (key, _))| !operation.accesses().take(*at).any(|it| it.0 == *key));
    firsts.map(move |(_, (key, _))| (key, all.clone().any(|it| it == (key, true))))
}
