//! The state of a cluster as the monitor sees it, derived from the cluster's events.

mod blocking; // Which decisions the execution of a committed instance needs at one replica
pub mod breakpoint; // The breakpoint check of a single replica, which can stop before its next step
pub mod component_search; // Tarjan's search for strongly connected components
mod critical_path; // The critical path of a request: the periods that make up its client's wait, each with its cause
pub(crate) mod default_observer; // The replica whose knowledge is shown if the user has not chosen one
pub(crate) mod deferred; // The commands that a replica holds back, as the monitor sees them
pub mod edges; // The edges of the execution graph, as one replica has it
pub(crate) mod epoch_history; // What the monitor remembers of earlier epochs
pub mod epochs; // The epochs of a cluster as the monitor sees them
pub(crate) mod fields; // The fields that search terms such as `kind:Commit` are compared with
pub mod in_flight; // The messages in flight: sent, but neither delivered nor lost
pub mod interference; // Why two instances interfere: the cause of an edge in the dependency graph
mod kept_paths; // The critical paths of the slowest requests, which outlast their steps
pub mod members; // The members of a cluster as the monitor sees them
pub(crate) mod message_index; // An index of messages by their instance
pub(crate) mod past_conditions; // The network conditions at earlier log entries
mod past_faults; // The lost messages of each instance, and the replicas that were unavailable at earlier log entries
pub(crate) mod replica_view; // The state of one replica as the monitor sees it, derived from the entries of its steps
pub(crate) mod silent_peers; // Which of the replicas that a leader treats as silent really do not answer
pub mod tail; // Where the slowest tenth of the recent requests has waited
pub mod wait; // The parts of a client's wait, and their causes
mod wait_cause; // The one deduction of why a replica lacks a decision, now or during an earlier period
mod wait_root; // Follows the periods of a wait for a decision to their roots

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Arc;

use crate::events::cluster_event::{ClusterConfig, ClusterEvent, Effect, Step, StepInput};
use crate::events::log::{Entry, EntryId, Log, proposed_instance};
use crate::events::trace::TraceLine;
use crate::metrics::counters::Counters;
use crate::metrics::series::{Mark, Series};
use crate::network::conditions::{HeldBy, NetworkConditions};
use crate::network::fields::EventFields;
use crate::network::load::LoadSettings;
use crate::network::query::Query;
use crate::network::slow_motion::SlowMotion;
use crate::view::epoch_history::EpochHistory;
use crate::view::in_flight::{Flight, InFlight};
use crate::view::kept_paths::{KEEP_EVERY, KeptPaths};
use crate::view::members::width;
use crate::view::message_index::MessageIndex;
use crate::view::past_conditions::PastConditions;
use crate::view::past_faults::PastFaults;
use epaxos_protocol::event::{Cause, Event, StatusChange};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, Message};
use epaxos_protocol::terms::quorum::Quorums;

pub use crate::view::breakpoint::BreakpointHit;
pub use crate::view::replica_view::{InstanceView, ReplicaView};

/// Everything that a screen, a trace or a report shows.
#[derive(Clone, Debug)]
pub struct View {
    /// The configuration with which the run began. See [`View::ids`] and [`View::quorums_at`].
    pub config: ClusterConfig,
    /// The replicas, by index. Removed ones stay.
    pub replicas: Vec<ReplicaView>,
    /// The messages in flight.
    pub in_flight: InFlight,
    /// The network conditions.
    pub conditions: NetworkConditions,
    /// The monitor that has set the network conditions, if it is another one.
    pub conditions_by: Option<Arc<str>>,
    past_conditions: PastConditions,
    past_faults: PastFaults,
    kept_paths: KeptPaths,
    pub(crate) epoch_history: EpochHistory,
    /// The load that this cluster proposes. A replay has only its commands.
    pub load: Option<LoadSettings>,
    /// The last step that matched a breakpoint.
    pub breakpoint_hit: Option<BreakpointHit>,
    /// Whether the next match counts. False from a match until the breakpoints are armed again.
    armed: bool,
    /// The number of instances that a recovery was the first to decide.
    pub recovered: u64,
    /// The values of the charts.
    pub series: Series,
    /// The log of steps.
    pub log: Log,
    /// The trace, one line per event, the oldest first.
    pub trace: VecDeque<TraceLine>,
    /// The number of trace lines so far, including truncated ones.
    pub trace_len: u64,
    /// A number that grows with every change. A screen that shows this version is up to date.
    pub version: u64,
    trace_capacity: usize,
    /// Speeds up answers. Its owner adds the entries.
    pub message_index: Option<MessageIndex>,
}

impl View {
    /// Returns the view of a cluster before its first step.
    pub fn new(config: ClusterConfig) -> Self {
        Self::with_capacity(config, LOG_CAPACITY, TRACE_CAPACITY)
    }

    /// Returns a view that keeps up to `entries` log entries and `lines` trace lines.
    pub fn with_capacity(config: ClusterConfig, entries: usize, lines: usize) -> Self {
        let replicas = config.replicas();
        Self {
            replicas: (0..replicas).map(|_| ReplicaView::new(&config.options)).collect(),
            in_flight: InFlight::default(),
            conditions: NetworkConditions::default(),
            conditions_by: None,
            past_conditions: PastConditions::default(),
            past_faults: PastFaults::default(),
            kept_paths: KeptPaths::default(),
            epoch_history: EpochHistory::default(),
            load: None,
            breakpoint_hit: None,
            armed: true,
            recovered: 0,
            series: Series::default(),
            log: Log::new(entries).inferred(config.external),
            trace: VecDeque::new(),
            trace_len: 0,
            version: 0,
            trace_capacity: lines,
            message_index: None,
            config,
        }
    }

    /// Applies an event, and returns the new lines of the trace.
    pub fn apply(&mut self, event: ClusterEvent) -> Vec<TraceLine> {
        let lines = self.apply_event(event);
        let slow = self.conditions.slow;
        self.series.set_speed(slow, !slow.is_off() && self.waits_for_timer());
        lines
    }

    fn apply_event(&mut self, event: ClusterEvent) -> Vec<TraceLine> {
        self.version += 1;
        let lost = match event {
            ClusterEvent::Lost(id) => self.in_flight.get(id).map(|flight| flight.envelope.clone()),
            _ => None,
        };
        self.in_flight.apply(&event);
        match event {
            ClusterEvent::Step(step) => self.apply_step(step),
            ClusterEvent::Conditions(conditions) => {
                self.change_conditions(conditions);
                Vec::new()
            }
            ClusterEvent::ChangedBy { by, conditions } => {
                self.change_conditions(conditions);
                self.conditions_by = Some(by);
                Vec::new()
            }
            ClusterEvent::Reachability { replica, failure } => {
                self.widen((replica.index() + 1) | 1);
                let before =
                    std::mem::replace(&mut self.replicas[replica.index()].unreachable, failure);
                if before.is_some() && self.replica(replica).is_available() {
                    self.record_return(replica);
                }
                let is_reachable = self.replica(replica).unreachable.is_none();
                if before.is_none() != is_reachable {
                    self.series.set_reachable(replica, is_reachable);
                    self.record_availability(self.log.len());
                }
                self.record_skipping();
                Vec::new()
            }
            ClusterEvent::Lost(_) => lost.map_or_else(Vec::new, |envelope| self.lose(envelope)),
            ClusterEvent::Armed => {
                self.armed = true;
                Vec::new()
            }
            ClusterEvent::Throttled { replica, skipped } => {
                self.widen((replica.index() + 1) | 1);
                self.replicas[replica.index()].throttled = Some(skipped);
                self.record_skipping();
                Vec::new()
            }
            ClusterEvent::Load(load) => {
                self.load = load;
                self.series.set_load(load);
                Vec::new()
            }
            ClusterEvent::Held(..) => Vec::new(),
        }
    }

    /// Adds replicas and rows until there are `count`.
    fn widen(&mut self, count: usize) {
        if count > self.replicas.len() {
            self.replicas.resize_with(count, || ReplicaView::absent(&self.config.options));
            for replica in &mut self.replicas {
                replica.instances.widen(count);
                replica.history.widen(count);
            }
        }
    }

    /// Returns all replicas that the run has had so far.
    pub fn ids(&self) -> impl DoubleEndedIterator<Item = ReplicaId> + Clone + use<> {
        ReplicaId::all(self.replicas.len())
    }

    /// Checks a replica that a user has named. The error is one sentence.
    pub fn check_replica(&self, replica: ReplicaId) -> Result<(), String> {
        if replica.index() < self.replicas.len() {
            return Ok(());
        }
        let last = ReplicaId::from_index(self.replicas.len() - 1);
        Err(format!("unknown replica {replica}; the cluster has R0 to {last}"))
    }

    /// Returns the speed at which a monitor runs the clocks of its own cluster. Slow motion has nothing to
    /// slow down while only timers are left. A load keeps it, because its rate follows the clocks.
    pub fn pace(&self) -> SlowMotion {
        let is_waiting = self.load.is_none() && self.waits_for_timer();
        if is_waiting { SlowMotion::default() } else { self.conditions.slow }
    }

    /// Whether time alone brings a further step: by a message that no rule holds, a timer, or the load.
    pub fn can_move(&self) -> bool {
        self.in_flight.iter().any(|flight| flight.held != Some(HeldBy::Rule))
            || self.replicas.iter().any(|replica| replica.up && replica.timer.is_some())
            || self.load.is_some()
    }

    fn waits_for_timer(&self) -> bool {
        self.in_flight.in_transit() + self.in_flight.delayed() == 0
            && self.replicas.iter().any(|replica| replica.up && replica.timer.is_some())
    }

    fn record_skipping(&mut self) {
        let skips =
            |replica: &ReplicaView| replica.throttled.is_some() && replica.unreachable.is_none();
        self.series.set_skipping(self.replicas.iter().any(skips));
    }

    /// Returns the quorums in the present epoch of a replica.
    pub fn quorums_at(&self, id: ReplicaId) -> Quorums {
        self.replica(id)
            .membership
            .epoch
            .as_ref()
            .map_or(self.config.options.quorums, |it| it.quorums())
    }

    /// Records that a replica is back. The others have not asked it since.
    fn record_return(&mut self, id: ReplicaId) {
        for replica in &mut self.replicas {
            replica.signs_of_life.record(id);
        }
    }

    fn record_availability(&mut self, since: EntryId) {
        let unavailable = self.ids().filter(|id| !self.replica(*id).is_available()).collect();
        self.past_faults.set_unavailable(since, unavailable);
    }

    fn change_conditions(&mut self, conditions: NetworkConditions) {
        if self.conditions.paused || conditions.paused {
            for replica in &mut self.replicas {
                replica.paused_at = Some(replica.now);
            }
        }
        self.conditions_by = None;
        self.series.change(Mark::of_conditions(
            &self.conditions,
            &conditions,
            self.quorums().replicas(),
        ));
        let replaced = std::mem::replace(&mut self.conditions, conditions);
        self.past_conditions.replace(replaced, self.log.len());
    }

    /// Records a message that its sender gave up. The sender takes no step, but the log has an
    /// entry.
    fn lose(&mut self, envelope: Envelope) -> Vec<TraceLine> {
        let replica = envelope.id.sender;
        let ReplicaView { now, timer, .. } = *self.replica(replica);
        let input = StepInput::Lose(envelope);
        self.apply_step(Step { replica, now, input, effects: Vec::new(), timer }.into())
    }

    fn apply_step(&mut self, step: Arc<Step>) -> Vec<TraceLine> {
        self.widen(width(&step));
        let time = self.series.advance(&step);
        let entry = self.log.append_at(step, time);
        if matches!(entry.step.input, StepInput::Restart) {
            self.record_return(entry.step.replica);
        }
        let replica = &mut self.replicas[entry.step.replica.index()];
        if self.conditions.paused {
            replica.paused_at = Some(entry.step.now);
        }
        // The clock of a new process begins again.
        replica.paused_at = replica.paused_at.filter(|paused| *paused <= entry.step.now);
        self.series.add(&entry, replica.paused_at);
        self.count_decisions(&entry);
        let replica = &mut self.replicas[entry.step.replica.index()];
        let epoch = replica.membership.number();
        replica.apply(&entry);
        self.epoch_history.record(&entry, epoch, &replica.membership);
        if matches!(entry.step.input, StepInput::Show(_)) {
            self.record_skipping();
        }
        self.series.lacks_instances |= entry.inferred && self.hides_instance(&entry.step);
        if entry.inferred
            && let Some(change) = self.delivered_decision(&entry.step)
        {
            let receiver = &mut self.replicas[entry.step.replica.index()];
            receiver.change(&entry, &change);
            receiver.record_history(entry.id, &Event::Status(change));
        }
        self.past_faults.add(&entry, self.log.truncated());
        // Messages and proposals are nearly all steps, and start or stop no replica.
        if !matches!(entry.step.input, StepInput::Deliver(_) | StepInput::Propose(_)) {
            self.record_availability(entry.id);
        }
        if self.log.len().is_multiple_of(KEEP_EVERY) {
            self.kept_paths =
                self.kept_paths.renewed(&self.series, |slow| self.critical_path(slow));
        }
        let mut lines = TraceLine::of(&entry, self.trace_len);
        if self.replicas.iter().any(|replica| !replica.reserved.is_empty()) {
            for line in &mut lines {
                line.is_reserved = line.instance().is_some_and(|id| self.is_reserved(id));
            }
        }
        self.check_breakpoints(&entry);
        self.trace_len += lines.len() as u64;
        self.trace.extend(lines.iter().cloned());
        // A trace line keeps its log entry in memory, so it goes with the entry.
        let first = self.log.truncated();
        let is_too_long = |trace: &VecDeque<TraceLine>| {
            let is_truncated = trace.front().is_some_and(|line| line.entry.id < first);
            is_truncated || trace.len() > self.trace_capacity
        };
        while is_too_long(&self.trace) {
            self.trace.pop_front();
        }
        lines
    }

    /// Returns what a replica of another implementation learns from a Commit. It sends nothing that would
    /// prove this, so the change is no event, and no check relies on it.
    fn delivered_decision(&self, step: &Step) -> Option<StatusChange> {
        let StepInput::Deliver(Envelope { id, message: Message::Commit(commit), .. }) = &step.input
        else {
            return None;
        };
        let decided = self.replica(id.sender).instance(commit.instance)?;
        let own = self.replica(step.replica).instance(commit.instance);
        let from = own.map_or(Phase::Initial, |own| own.phase);
        (!from.is_committed()).then(|| StatusChange {
            instance: commit.instance,
            from,
            to: Phase::Committed,
            ballot: decided.ballot,
            payload: commit.payload.clone(),
            before: own.map(|own| own.attributes).unwrap_or_default(),
            after: commit.attributes,
            cause: Cause::Committed { from: id.sender, path: commit.path },
        })
    }

    /// Whether an applied step has sent a proposal or a decision from which nothing was inferred.
    fn hides_instance(&self, step: &Step) -> bool {
        let phase = |id: InstanceId| {
            let has_row = id.replica.index() < self.replicas.len();
            has_row.then(|| self.replica(step.replica).instance(id))?.map(|known| known.phase)
        };
        step.effects.iter().any(|effect| match effect {
            Effect::Send(Envelope { message: Message::PreAccept(sent), .. }) => {
                phase(sent.instance).is_none()
            }
            Effect::Send(Envelope { message: Message::Commit(sent), .. }) => {
                !phase(sent.instance).is_some_and(Phase::is_committed)
            }
            _ => false,
        })
    }

    /// Counts the instances that a step is the first to commit. No replica may have applied it yet.
    fn count_decisions(&mut self, entry: &Entry) {
        for event in entry.events() {
            if let Event::Status(change) = event
                && change.path().is_some()
                && !matches!(change.cause, Cause::Committed { .. })
                && !self.best_known(change.instance).is_some_and(|known| known.phase.is_committed())
            {
                self.recovered += u64::from(matches!(change.cause, Cause::RecoveryQuorum { .. }));
                self.series.add_decision(entry, change);
            }
        }
    }

    /// Returns whether an instance is a slot that its leader had reserved when its process ended, and
    /// for which it has no proposal. See [`journal`](epaxos_protocol::state::journal).
    pub fn is_reserved(&self, id: InstanceId) -> bool {
        let leader = self.replicas.get(id.replica.index());
        leader.is_some_and(|leader| leader.reserved.contains(&id.slot))
    }

    /// Checks whether an entry matches a breakpoint.
    fn check_breakpoints(&mut self, entry: &Arc<Entry>) {
        // Only the first match counts: other replicas may take further steps before the cluster
        // pauses.
        if self.conditions.breakpoints.is_empty() || !self.armed {
            return;
        }
        if let Some(hit) = self.first_match(&self.conditions.breakpoints, entry) {
            self.breakpoint_hit = Some(hit);
            self.armed = false;
        }
    }

    /// Returns the first of these breakpoints that the latest entry matches.
    pub fn first_match(&self, breakpoints: &[Query], entry: &Arc<Entry>) -> Option<BreakpointHit> {
        let fields = self.entry_fields(entry);
        let at = breakpoints.iter().find(|at| at.matches(&fields, || TraceLine::texts(entry)))?;
        Some(BreakpointHit { entry: entry.id, at: at.clone() })
    }

    /// Whether a step matches a filter.
    pub fn entry_matches(&self, entry: &Arc<Entry>, filter: &Query) -> bool {
        filter.is_empty()
            || filter.matches(&EventFields::of_entry(entry, self), || TraceLine::texts(entry))
    }

    /// Returns the fields of a log entry: of its input and its effects, except sent messages. Each
    /// sent message has a later entry.
    pub(crate) fn entry_fields<'a>(&'a self, entry: &'a Entry) -> EventFields<'a> {
        let own = |id| self.payload_at(entry.step.replica, id);
        let (mut fields, is_complete) = EventFields::of_step(&entry.step, own);
        fields.entry = Some(entry.id);
        fields.use_clock_of_user(entry.id, self);
        if !is_complete {
            fields.add_payloads(|id| self.payload(id));
        }
        fields
    }

    /// Returns the payload of an instance, if any replica knows it.
    pub fn payload(&self, id: InstanceId) -> Option<&Payload> {
        ReplicaId::all(self.replicas.len()).find_map(|at| self.payload_at(at, id))
    }

    fn payload_at(&self, at: ReplicaId, id: InstanceId) -> Option<&Payload> {
        let exists = id.replica.index() < self.replicas.len();
        let known = exists.then(|| self.replica(at).instances.get(id)).flatten();
        known.map(|known| &known.payload)
    }

    /// Returns the instance that was proposed last.
    pub fn newest_proposal(&self) -> Option<InstanceId> {
        self.log.iter().rev().find_map(|entry| proposed_instance(entry))
    }

    /// Returns the sum of all replicas' counters.
    pub fn total(&self) -> Counters {
        let mut total = Counters::default();
        self.replicas.iter().for_each(|replica| total.add(&replica.counters));
        total
    }

    /// Returns the first of the replicas that have executed the most components. Every replica executes
    /// the same ones, so a sum over the replicas would count each several times.
    pub fn furthest_replica(&self) -> ReplicaId {
        let components =
            |id: &ReplicaId| self.replica(*id).counters.components.values().sum::<u64>();
        let replicas = ReplicaId::all(self.replicas.len());
        replicas.min_by_key(|id| Reverse(components(id))).unwrap_or_default()
    }

    /// Returns an instance as each replica in [its epoch](Self::epoch_of) has it, by replica.
    pub fn instance(&self, id: InstanceId) -> Vec<Option<&InstanceView>> {
        let epoch = self.epoch_of(id);
        let all = self.replicas.iter();
        all.map(|it| it.instance(id).filter(|_| Some(it.membership.number()) == epoch)).collect()
    }

    /// Returns the messages in flight about an instance of an epoch, among the first [`FLIGHTS_SEARCHED`].
    pub fn flights(&self, id: InstanceId, epoch: u64) -> impl Iterator<Item = &Flight> {
        let indexed = self.message_index.as_ref().map(|index| index.flights(&self.in_flight, id));
        let scanned =
            self.in_flight.iter().take(if indexed.is_some() { 0 } else { FLIGHTS_SEARCHED });
        let flights = indexed.into_iter().flatten().chain(scanned);
        flights.filter(move |it| it.envelope.message.instance() == id && it.envelope.epoch == epoch)
    }

    /// Returns the network conditions at an entry. None if too many changes followed.
    pub fn conditions_at(&self, entry: EntryId) -> Option<&NetworkConditions> {
        self.past_conditions.at(entry, &self.conditions)
    }

    /// Returns the entry of the log in which a replica crashed, if it was down when `entry` happened.
    pub fn crash_before(&self, replica: ReplicaId, entry: EntryId) -> Option<EntryId> {
        self.past_faults.crash_before(replica, entry).filter(|crash| *crash >= self.log.truncated())
    }

    /// Returns one replica.
    pub fn replica(&self, id: ReplicaId) -> &ReplicaView {
        &self.replicas[id.index()]
    }

    /// Returns how many trace lines are truncated.
    pub fn trace_truncated(&self) -> u64 {
        self.trace_len - self.trace.len() as u64
    }
}

/// The longest scan of the messages in flight, in messages.
pub const FLIGHTS_SEARCHED: usize = 10_000;

/// How many log entries a view keeps by default.
const LOG_CAPACITY: usize = 100_000;

/// How many trace lines a view keeps by default.
const TRACE_CAPACITY: usize = 200_000;
