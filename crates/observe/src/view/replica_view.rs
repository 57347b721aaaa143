//! The state of one replica as the monitor sees it, derived from the entries of its steps.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use crate::events::cluster_event::{Effect, ShownState, StepInput};
use crate::events::log::{Entry, EntryId};
use crate::events::results::writes;
use crate::metrics::counters::{Counters, measured};
use crate::view::deferred::HeldBack;
use crate::view::members::{ABSENT, replaced_membership};
use crate::view::silent_peers::SignsOfLife;
use epaxos_protocol::event::{Cause, ChangeEvent, CommandResult, Event, StatusChange, Timer};
use epaxos_protocol::replica::Options;
use epaxos_protocol::replica::{Replica, StoredState};
use epaxos_protocol::state::snapshot::InstalledState;
use epaxos_protocol::state::snapshot::Omitted;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Payload, StateMachine};
use epaxos_protocol::terms::epoch::{Epoch, Membership};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Instance, Path, Phase};
use epaxos_protocol::terms::instance_space::Rows;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_protocol::terms::quorum::ReplicaSet;
use epaxos_protocol::terms::time::Time;

/// One replica as the monitor sees it.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct ReplicaView {
    /// Its instances. They are large, so a growing row moves only pointers to them.
    pub instances: Rows<Box<InstanceView>>,
    /// The executed instances in order, since the replica last started with an empty store, without
    /// truncated ones.
    pub executed: VecDeque<InstanceId>,
    /// How many executed instances before those are truncated.
    pub executed_truncated: u64,
    /// The instances that the replica knows and has not executed.
    pub open: BTreeSet<InstanceId>,
    /// For each instance, the entries with an event about it, the oldest first. The log may have
    /// truncated some of them.
    pub history: Rows<Vec<EntryId>>,
    /// For each row, the executed instances that the replica has truncated.
    pub truncated: Dependencies,
    /// For each row, the prefix in which it has all decisions. `None` if its steps are inferred.
    pub(crate) committed: Option<Dependencies>,
    /// Whether the store survives a crash: see
    /// [`Durable::keeps_store`](epaxos_protocol::state::durable::Durable).
    pub(crate) keeps_store: bool,
    /// Whether the store survives from the first progress report on, as it does since the second release.
    reports_keep_store: bool,
    /// Whether the replica has loaded its store since it was last up. Its next restart keeps the store.
    is_loaded: bool,
    /// If the replica lags: the replica that reported this, and the first instance that it has
    /// truncated and this replica lacks.
    pub lagging: Option<(ReplicaId, InstanceId)>,
    /// The replicas that have not answered this one in time. It sends its requests to others first.
    /// See also [`ReplicaView::unanswering`].
    pub silent: ReplicaSet,
    pub(crate) signs_of_life: SignsOfLife,
    /// The commands that it holds back.
    pub held_back: HeldBack,
    /// The slots of its row that it had reserved when its process ended, and for which its journal has
    /// no proposal. It recovers them after its restart.
    pub(crate) reserved: BTreeSet<u64>,
    /// How many untruncated instances are in each phase, by [`Phase`] order.
    pub phases: [u64; Phase::ALL.len()],
    /// Its store.
    pub store: Store,
    /// What the last report of its state has left out. The store also has the keys written since.
    pub omitted: Omitted,
    /// Its counters.
    pub counters: Counters,
    /// How many steps it has taken part in.
    pub steps: u64,
    /// The last of them.
    pub last: Option<EntryId>,
    /// The latest reported time on its clock.
    pub now: Time,
    /// The latest time at which its clock stood still, because the cluster was paused.
    pub(crate) paused_at: Option<Time>,
    /// Its next timer.
    pub timer: Option<(Time, Timer)>,
    /// Whether it is up.
    pub up: bool,
    /// If the monitor has fallen behind: how many steps of the replica it has skipped so far.
    pub throttled: Option<u64>,
    /// Why the monitor cannot reach the replica. `None` if it can.
    pub unreachable: Option<Arc<str>>,
    /// The message of the panic, if the replica is down because it panicked.
    pub panic: Option<String>,
    /// Its epoch, its incarnation, and its part in a change.
    pub membership: Arc<Membership>,
    /// The later epoch of which it fetches a snapshot.
    pub fetching: Option<Arc<Epoch>>,
    /// The last instances that it executed in the previous epoch, until it truncates the present log.
    pub before_cut: Vec<(InstanceId, InstanceView)>,
}

/// One instance at one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InstanceView {
    /// Its phase.
    pub phase: Phase,
    /// The ballot that the replica joined.
    pub ballot: Ballot,
    /// Its payload.
    pub payload: Payload,
    /// Its attributes.
    pub attributes: Attributes,
    /// How it was committed. None before the commit.
    pub path: Option<Path>,
    /// The entry that last changed its phase.
    pub since: EntryId,
    /// The first entry that showed it as committed.
    pub committed_in: Option<EntryId>,
    /// The cause of the last change of phase before the execution. None if it was skipped.
    pub cause: Option<Cause>,
    /// When the replica first learned of it.
    pub known: Time,
    /// The time from then to the commit. None before the commit, or if the clock stood still.
    pub committed_after: Option<Duration>,
    /// The time from then to the execution. None before the execution, or if the clock stood still.
    pub executed_after: Option<Duration>,
    /// Its position in the replica's execution order. None before the execution.
    pub order: Option<u64>,
    /// The members of its component, in execution order. None before the execution.
    pub component: Option<Arc<[InstanceId]>>,
    /// The instance that its execution was last reported to wait for; see
    /// [`ReplicaView::waits_for`].
    pub blocked_on: Option<InstanceId>,
}

impl ReplicaView {
    pub(crate) fn new(options: &Options) -> Self {
        let replicas = options.quorums.replicas();
        Self {
            instances: Rows::new(replicas),
            executed: VecDeque::new(),
            executed_truncated: 0,
            open: BTreeSet::new(),
            history: Rows::new(replicas),
            truncated: Dependencies::NONE,
            committed: Some(Dependencies::NONE),
            keeps_store: false,
            reports_keep_store: !options.rules.is_first_release,
            is_loaded: false,
            lagging: None,
            silent: ReplicaSet::default(),
            held_back: HeldBack::default(),
            signs_of_life: SignsOfLife::new(options.timeouts.resend),
            reserved: BTreeSet::new(),
            phases: [0; Phase::ALL.len()],
            store: Store::default(),
            omitted: Omitted::default(),
            counters: Counters::default(),
            steps: 0,
            last: None,
            now: Time::default(),
            paused_at: None,
            timer: None,
            up: true,
            throttled: None,
            unreachable: None,
            panic: None,
            membership: Arc::new(Membership::FOUNDER),
            fetching: None,
            before_cut: Vec::new(),
        }
    }

    /// Returns a replica with an ID beyond the first ones, before its first step.
    pub(crate) fn absent(options: &Options) -> Self {
        Self { up: false, membership: Arc::new(Membership::joining(ABSENT)), ..Self::new(options) }
    }

    /// Returns an instance. `None` if the replica does not know it, or has truncated it.
    pub fn instance(&self, id: InstanceId) -> Option<&InstanceView> {
        self.instances.get(id).map(Box::as_ref)
    }

    /// Returns the [`silent`](Self::silent) replicas that do not answer now. The others have answered
    /// late, or have restarted.
    pub fn unanswering(&self) -> ReplicaSet {
        self.signs_of_life.missing(self.silent, self.now)
    }

    /// Returns whether the monitor knows the value of a key, or knows that it has none.
    pub fn knows_key(&self, key: &str) -> bool {
        !self.omitted.may_contain(key) || self.store.get(key).is_some()
    }

    /// Returns whether the replica is up, and the monitor can reach it.
    pub fn is_available(&self) -> bool {
        self.up && self.unreachable.is_none()
    }

    /// Applies a log entry of the replica.
    pub(crate) fn apply(&mut self, entry: &Entry) {
        let step = &entry.step;
        self.now = step.now;
        self.steps += 1;
        self.last = Some(entry.id);
        self.timer = step.timer;
        self.counters.count(step, self.paused_at);
        let is_report = |effect: &Effect| match effect {
            Effect::Send(envelope) => {
                matches!(envelope.message.kind(), MessageKind::Executed | MessageKind::SnapshotPart)
            }
            Effect::Reply(_) | Effect::Event(_) => false,
        };
        self.apply_input(entry);
        // The report of a restart comes after it, and so does not keep the store of before.
        self.keeps_store |= self.reports_keep_store && step.effects.iter().any(is_report);
        for event in entry.events() {
            self.record_history(entry.id, event);
            match event {
                Event::Status(change) => self.change(entry, change),
                Event::Executed { instance, payload, results, order, component } => {
                    self.write(payload, results);
                    self.execute(entry.id, *instance, *order, component.members());
                }
                Event::Blocked { instance, on, .. } => {
                    if let Some(view) = self.instances.get_mut(*instance) {
                        view.blocked_on = Some(*on);
                    }
                }
                Event::Truncated { up_to, .. } => {
                    self.truncate(up_to);
                    self.reserved = self.reserved.split_off(&up_to.prefix(step.replica));
                    self.keeps_store = true;
                }
                Event::Lagging { by, instance } => self.lagging = Some((*by, *instance)),
                Event::CaughtUp => self.lagging = None,
                Event::Change(event) => self.change_members(entry.id, event),
                Event::Members { membership, silent } => {
                    (self.membership, self.silent, self.keeps_store) =
                        (membership.clone(), *silent, true);
                }
                Event::SnapshotInstalled { state, .. } => self.install(entry.id, state),
                // At its restart, a replica recovers only the slots for which it has no proposal.
                Event::Recovering { instance, .. }
                    if matches!(step.input, StepInput::Restart) && !entry.inferred =>
                {
                    self.reserved.insert(instance.slot);
                }
                Event::Silent { peer, .. } => self.find_silent(*peer),
                Event::AnswersAgain { peer } => _ = self.silent.remove(*peer),
                Event::Proposed { .. }
                | Event::HeldBack { .. }
                | Event::Repeated { .. }
                | Event::Searched { .. }
                | Event::Recovering { .. }
                | Event::Joined { .. }
                | Event::RuleApplied { .. }
                | Event::TimerFired(_)
                | Event::Ignored { .. } => {}
            }
        }
        self.signs_of_life.step(step, self.silent);
        self.held_back.step(step);
    }

    fn apply_input(&mut self, entry: &Entry) {
        if let Some(membership) = replaced_membership(&entry.step.input) {
            if membership.epoch != self.membership.epoch || !membership.is_member() {
                self.empty_log(entry.id, Dependencies::NONE);
            }
            (self.membership, self.fetching) = (membership, None);
        }
        match &entry.step.input {
            StepInput::Crash => self.stop(),
            StepInput::Panic(sentence) => {
                self.stop();
                self.panic = Some(sentence.clone());
            }
            StepInput::Restart => self.restart(),
            StepInput::Unreachable(peers) => peers.iter().for_each(|peer| self.find_silent(peer)),
            StepInput::Show(snapshot) => self.show(entry, snapshot),
            StepInput::Load(stored) => self.load(entry.id, stored),
            StepInput::Wipe(_) => {
                self.stop();
                (self.keeps_store, self.is_loaded) = (false, false);
                self.restart();
                self.keeps_store = true;
            }
            _ => {}
        }
    }

    fn change_members(&mut self, entry: EntryId, event: &ChangeEvent) {
        match event {
            ChangeEvent::Fetching(epoch, _) => self.fetching = Some(epoch.clone()),
            ChangeEvent::Started(epoch) => {
                let last = self.executed.iter().rev().take(BEFORE_CUT_MAX).rev();
                let last = last.filter_map(|id| Some((*id, self.instance(*id)?.clone()))).collect();
                self.empty_log(entry, epoch.base());
                self.before_cut = last;
            }
            ChangeEvent::Entered(epoch) => self.empty_log(entry, epoch.base()),
            ChangeEvent::Removed(_) => self.fetching = None,
            _ => {}
        }
    }

    /// Replaces the log by that of a new epoch with this base.
    fn empty_log(&mut self, entry: EntryId, base: Dependencies) {
        self.replace_log(entry, &Dependencies::NONE, std::iter::empty());
        self.history.clear();
        self.reserved.clear();
        (self.truncated, self.lagging, self.fetching) = (base, None, None);
        self.executed_truncated = self.instances_truncated();
        self.committed = self.committed.map(|_| base);
    }

    /// Applies the commands that the replica has executed to the store.
    fn write(&mut self, payload: &Payload, results: &[CommandResult]) {
        let executed = payload.commands().iter().zip(results);
        for operation in executed.flat_map(|(command, result)| writes(command, result)) {
            self.store.apply(operation);
        }
    }

    /// Records that an entry has an event about an instance.
    pub(crate) fn record_history(&mut self, entry: EntryId, event: &Event) {
        let Some(instance) = event.instance().filter(|id| !self.truncated.contains(*id)) else {
            return;
        };
        let history = self.history.get_or_insert_with(instance, Vec::new);
        if history.last() != Some(&entry) {
            history.push(entry);
        }
    }

    pub(crate) fn change(&mut self, entry: &Entry, change: &StatusChange) {
        self.open.insert(change.instance);
        let before = self.instances.get(change.instance);
        if let Some(before) = before {
            // The monitor may see an earlier reply only after it has delivered the Commit.
            if entry.inferred && before.phase.is_committed() && !change.to.is_committed() {
                return;
            }
            self.phases[before.phase as usize] -= 1;
        }
        self.phases[change.to as usize] += 1;
        let known = before.map_or(self.now, |before| before.known);
        let view = InstanceView {
            phase: change.to,
            ballot: change.ballot,
            payload: change.payload.clone(),
            attributes: change.after,
            path: change.path(),
            since: entry.id,
            committed_in: change.to.is_committed().then_some(entry.id),
            cause: Some(change.cause.clone()),
            known,
            // An inferred step has the time at which the monitor relayed its messages.
            committed_after: Some(known)
                .filter(|_| change.to.is_committed() && !entry.inferred)
                .and_then(|known| self.measured_since(known)),
            executed_after: None,
            order: None,
            component: None,
            blocked_on: None,
        };
        self.instances.insert(change.instance, Box::new(view));
        self.committed.take_if(|_| entry.inferred);
        self.extend_committed(change.instance.replica);
    }

    /// Extends the committed prefix of a row over the decisions that follow it.
    fn extend_committed(&mut self, row: ReplicaId) {
        let Some(committed) = &mut self.committed else { return };
        committed.merge(&self.truncated);
        for id in (committed.prefix(row)..).map(|slot| InstanceId::new(row, slot)) {
            if !self.instances.get(id).is_some_and(|known| known.phase.is_committed()) {
                break;
            }
            committed.add(id);
        }
    }

    /// Removes all instances that the replica has truncated.
    fn truncate(&mut self, up_to: &Dependencies) {
        for row in ReplicaId::all(self.history.rows()) {
            // Iterates over existing instances only: millions may have been skipped.
            let end = up_to.prefix(row);
            self.history.remove_before(row, end);
            while let Some(slot) = self.instances.first(row).filter(|slot| *slot < end) {
                if let Some(removed) = self.instances.remove(InstanceId::new(row, slot)) {
                    self.phases[removed.phase as usize] -= 1;
                }
            }
        }
        self.truncated.merge(up_to);
        self.before_cut.clear();
        // A truncated instance behind a retained one stays, so that `executed` remains contiguous.
        while self.executed.front().is_some_and(|id| up_to.contains(*id)) {
            self.executed.pop_front();
            self.executed_truncated += 1;
        }
    }

    /// Replaces the view of the replica by a snapshot.
    fn show(&mut self, entry: &Entry, snapshot: &ShownState) {
        self.throttled = None;
        self.up = snapshot.host.is_up();
        let reserved = |(id, instance): (InstanceId, &Instance)| {
            (id.replica == entry.step.replica && is_reserved(instance)).then_some(id.slot)
        };
        let (silent, missing) = if let Some(excerpt) = &snapshot.excerpt {
            self.install(entry.id, &excerpt.state);
            self.keeps_store = excerpt.keeps_store;
            let instances = excerpt.state.instances.iter();
            self.reserved = instances.filter_map(|(id, it)| reserved((*id, it))).collect();
            (excerpt.silent, excerpt.missing.as_ref())
        } else {
            let (durable, replica) = (snapshot.host.durable(), snapshot.host.replica());
            self.keeps_store = durable.keeps_store();
            self.replace_log(entry.id, &durable.truncated, durable.instances.iter());
            self.reserved = durable.instances.iter().filter_map(reserved).collect();
            if let Some(replica) = replica {
                (self.store, self.omitted) = (replica.machine().clone(), Omitted::default());
                self.executed_truncated = replica.executed();
            }
            (replica.map(Replica::silent).unwrap_or_default(), replica.and_then(Replica::missing))
        };
        for peer in silent.without(self.silent).iter() {
            // Without a timer, the replica waits for no answer. The skipped steps may contain some.
            match entry.step.timer {
                None => self.signs_of_life.record(peer),
                Some(_) => self.signs_of_life.forget(peer),
            }
        }
        self.silent = silent;
        if self.up {
            let missing = missing.and_then(|it| it.first_beyond(&self.truncated));
            let before = self.lagging.map(|(by, _)| by);
            self.lagging = missing.map(|id| (before.unwrap_or(id.replica), id));
        }
    }

    /// Replaces the view of the replica by the state that it has loaded. Its next restart continues
    /// with this state.
    fn load(&mut self, entry: EntryId, stored: &StoredState<Store>) {
        let StoredState { durable, store, .. } = stored;
        self.up = false;
        self.keeps_store = durable.keeps_store();
        self.is_loaded = true;
        self.replace_log(entry, &durable.truncated, durable.instances.iter());
        self.executed_truncated = store.executed();
        (self.store, self.omitted) = (store.machine().clone(), Omitted::default());
    }

    /// Replaces the log and the store of the replica by those that it has after the installation of
    /// a snapshot.
    fn install(&mut self, entry: EntryId, state: &InstalledState) {
        let instances = state.instances.iter().map(|(id, instance)| (*id, instance));
        self.replace_log(entry, &state.truncated, instances);
        self.keeps_store = true;
        self.executed_truncated = state.executed;
        self.store = Store::from_contents(state.values.clone());
        self.omitted = state.omitted.clone();
    }

    fn replace_log<'a>(
        &mut self,
        entry: EntryId,
        truncated: &Dependencies,
        instances: impl Iterator<Item = (InstanceId, &'a Instance)>,
    ) {
        self.truncate(truncated);
        self.instances = Rows::new(self.history.rows());
        self.open.clear();
        self.phases = [0; Phase::ALL.len()];
        for (id, instance) in instances {
            let Some(view) = InstanceView::from_snapshot(instance, entry, self.now) else {
                continue;
            };
            self.phases[view.phase as usize] += 1;
            if view.phase != Phase::Executed {
                self.open.insert(id);
            }
            self.instances.insert(id, Box::new(view));
        }
        self.committed = self.committed.map(|_| Dependencies::NONE);
        ReplicaId::all(self.history.rows()).for_each(|row| self.extend_committed(row));
        // The new log does not contain the execution order.
        self.executed.clear();
    }

    /// Returns how many instances the replica has executed since it last started with an empty
    /// store.
    pub fn executed_total(&self) -> u64 {
        self.executed_truncated + self.executed.len() as u64
    }

    /// Returns how many executed instances the replica has truncated.
    pub fn instances_truncated(&self) -> u64 {
        self.truncated.slots_beyond(&Dependencies::NONE)
    }

    /// Marks the replica as down, and removes its volatile state.
    fn find_silent(&mut self, peer: ReplicaId) {
        self.silent.insert(peer);
        self.signs_of_life.forget(peer);
    }

    fn stop(&mut self) {
        self.fetching = None;
        self.up = false;
        self.silent = ReplicaSet::default();
    }

    /// Marks the replica as up. Without a durable store, it executes all instances again. The store
    /// is durable if any replica has truncated its log.
    fn restart(&mut self) {
        self.up = true;
        self.panic = None;
        self.lagging = None;
        if std::mem::take(&mut self.is_loaded) || self.keeps_store {
            return;
        }
        (self.store, self.omitted) = (Store::default(), Omitted::default());
        self.executed.clear();
        self.executed_truncated = 0;
        let executed = self.instances.iter().filter(|(_, view)| view.phase == Phase::Executed);
        self.open.extend(executed.map(|(id, _)| id));
        let executed = std::mem::take(&mut self.phases[Phase::Executed as usize]);
        self.phases[Phase::Committed as usize] += executed;
        for view in self.instances.values_mut().filter(|view| view.phase == Phase::Executed) {
            view.phase = Phase::Committed;
            view.order = None;
            view.component = None;
        }
    }

    fn execute(
        &mut self,
        entry: EntryId,
        id: InstanceId,
        order: u64,
        component: &Arc<[InstanceId]>,
    ) {
        // If the replica panicked, the monitor may have missed the commit.
        let Some(known) = self.instances.get(id).map(|view| view.known) else { return };
        let took = self.measured_since(known);
        let Some(view) = self.instances.get_mut(id) else { return };
        self.open.remove(&id);
        self.executed.push_back(id);
        self.phases[view.phase as usize] -= 1;
        self.phases[Phase::Executed as usize] += 1;
        view.phase = Phase::Executed;
        view.since = entry;
        view.executed_after = took;
        view.order = Some(order);
        view.component = Some(component.clone());
        view.blocked_on = None;
    }

    /// Returns the time since `time`, if the clock has measured it.
    fn measured_since(&self, time: Time) -> Option<Duration> {
        measured(Some(self.now.since(time)), self.now, self.paused_at)
    }

    /// Returns how many instances are in `phase`.
    pub fn in_phase(&self, phase: Phase) -> u64 {
        self.phases[phase as usize]
    }
}

/// Returns whether an instance in a replica's own row is a reserved slot: the replica has no
/// proposal for it, and a recovery has found no commands.
fn is_reserved(own: &Instance) -> bool {
    let is_empty = own.payload.as_ref().is_none_or(|payload| *payload == Payload::Noop);
    own.initial.is_none() && is_empty && !own.ballot.is_initial()
}

impl InstanceView {
    /// Returns an instance of a snapshot. None if the replica does not know its payload. The cause
    /// of its last change is unknown.
    fn from_snapshot(instance: &Instance, entry: EntryId, now: Time) -> Option<Self> {
        let payload = instance.payload.clone()?;
        Some(Self {
            phase: instance.phase,
            ballot: instance.ballot,
            payload,
            attributes: instance.attributes,
            path: instance.path,
            since: entry,
            committed_in: instance.phase.is_committed().then_some(entry),
            cause: None,
            known: now,
            committed_after: None,
            executed_after: None,
            order: None,
            component: None,
            blocked_on: None,
        })
    }
}

/// The number of instances that stay visible after their epoch.
const BEFORE_CUT_MAX: usize = 8;
