//! The one source of all rates and latencies that the monitor shows, as charts, tables or text.
//! Its times are on the clock of the user, except for those of the sites.

mod clients;
mod marks;
mod request;
mod tally;
mod user_clock;

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use crate::events::cluster_event::{Effect, Step, StepInput};
use crate::events::log::{Entry, EntryId};
use crate::metrics::series::clients::Clients;
use crate::metrics::series::request::LATEST_KEPT;
use crate::metrics::series::tally::three_digits;
use crate::metrics::series::user_clock::UserClock;
use crate::network::load::LoadSettings;
use crate::network::slow_motion::SlowMotion;
use epaxos_protocol::event::{ChangeEvent, Event, StatusChange};
use epaxos_protocol::terms::command::RequestId;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::time::Time;

pub use crate::metrics::series::clients::LONG_WAIT;
pub use crate::metrics::series::marks::Mark;
pub use crate::metrics::series::request::{Request, RequestEnd, RequestKey, SLOWEST_KEPT};
pub use crate::metrics::series::tally::{Stage, Tally};

/// The values of the steps so far.
#[derive(Clone, Debug, Default)]
pub struct Series {
    clock: UserClock,
    /// The number of steps so far.
    steps: EntryId,
    /// The recent seconds that have a step, or in which steps were skipped.
    tallies: BTreeMap<u64, Tally>,
    total: Tally,
    /// See [`Self::at_site`].
    sites: Box<[Tally; REPLICAS_MAX]>,
    clients: Clients,
    first_commit: Option<Duration>,
    /// The number of commands that each replica has proposed in its instances.
    led: [u64; REPLICAS_MAX],
    /// The instances that are proposed, and not yet committed.
    open: BTreeMap<InstanceId, Proposal>,
    /// The time of the latest pause.
    paused_at: Option<Time>,
    /// The recent marks up to the latest step, each with its second.
    marks: VecDeque<(u64, Mark)>,
    /// The changes since that step. Only the next step settles their times.
    changes: Vec<Change>,
    /// The load at this point of the run. Unlike that of the view, a replay has it too.
    load: Option<LoadSettings>,
    /// Whether the replicas run in other processes.
    is_attached: bool,
    /// Whether a replica reports no steps at present.
    is_skipping: bool,
    /// Whether the messages of another implementation lack the fields that show its instances.
    pub(crate) lacks_instances: bool,
}

#[derive(Clone, Copy, Debug)]
struct Proposal {
    /// Its time on the clock of the cluster.
    at: Time,
    /// Its time on the clock of its leader.
    at_leader: Time,
    /// The messages of its instance so far.
    messages: u64,
}

/// A change of the settings between two steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Its time. A recording does not have it.
    at: Option<Duration>,
    marks: Vec<Mark>,
    /// The speed of the clocks after it.
    pace: SlowMotion,
    /// The load after it.
    load: Option<LoadSettings>,
    /// Whether the next step is the first one with the clock of its process.
    has_new_clock: bool,
    /// The replica that has become unreachable, together with its clients.
    lost: Option<ReplicaId>,
}

impl Change {
    /// Returns the replica whose process has become unreachable.
    pub fn lost(&self) -> Option<ReplicaId> {
        self.lost
    }
}

impl Series {
    /// For how many seconds the tallies are kept.
    pub const SECONDS_KEPT: u64 = 120;

    /// Returns how long the cluster has run.
    pub fn present(&self) -> Duration {
        self.clock.present()
    }

    /// Returns the time of the latest step on the clock of the cluster.
    pub fn cluster_time(&self) -> Time {
        self.clock.now()
    }

    /// Returns what the clock of a replica has shown then. That of another process began at its own start.
    pub fn time_at(&self, id: ReplicaId) -> Time {
        self.clock.now_at(id)
    }

    /// Returns the load at this point of the run, if the run has recorded it.
    pub fn load(&self) -> Option<LoadSettings> {
        self.load
    }

    /// Returns the last second of the charts. It stops following the present while the cluster is idle,
    /// so that the last commands stay in sight.
    pub fn last_second(&self) -> u64 {
        let present = self.present().as_secs();
        if self.is_skipping || self.clients.oldest().is_some() {
            return present;
        }
        let changed = self.changes.last().and_then(|change| change.at).unwrap_or_default();
        present.min(self.clock.elapsed().max(changed).as_secs().saturating_add(IDLE_MAX))
    }

    /// Returns the time over which a rate from a second on counts. It does not reach back beyond the first commit.
    pub fn span_since(&self, second: u64) -> Duration {
        let start = Duration::from_secs(second).max(self.first_commit.unwrap_or_default());
        // A shorter time would turn a few typed commands into thousands per second.
        self.present().saturating_sub(start).max(Duration::from_secs(1))
    }

    /// Returns when the first command was committed.
    pub fn first_commit(&self) -> Option<Duration> {
        self.first_commit
    }

    /// Returns the tally of a second. `None` if nothing happened in it, or if it is too long ago.
    pub fn tally(&self, second: u64) -> Option<&Tally> {
        self.tallies.get(&second)
    }

    /// Whether a second is the unfinished one after a busy one. In a chart, its counts would look like a collapse.
    pub fn is_filling(&self, second: u64) -> bool {
        let before = second.checked_sub(1).and_then(|before| self.tally(before));
        second == self.present().as_secs() && before.is_some_and(|tally| tally.committed() >= BUSY)
    }

    /// Returns the sum of the tallies from a second on.
    pub fn tally_since(&self, second: u64) -> Tally {
        let mut sum = Tally::default();
        self.tallies.range(second..).for_each(|(_, tally)| sum.add(tally));
        sum
    }

    /// Returns the tally of the whole run.
    pub fn total(&self) -> &Tally {
        &self.total
    }

    /// Returns the commands that a replica has led in the whole run. To compare with the distances, their
    /// latencies are on the clocks of the replicas, and rounded to milliseconds.
    pub fn at_site(&self, leader: ReplicaId) -> &Tally {
        &self.sites[leader.index()]
    }

    /// Returns how many commands a replica has led, if that is known.
    pub fn led_by(&self, id: ReplicaId) -> Option<u64> {
        (!self.lacks_instances).then(|| self.led[id.index()])
    }

    /// Returns the number of steps up to the end of a recent second.
    pub fn steps_until(&self, second: u64) -> u64 {
        let mut later = self.tallies.range(second.saturating_add(1)..);
        later.next().map_or(self.steps, |(_, tally)| tally.steps_before)
    }

    /// Returns the recent marks with their seconds, the oldest first.
    pub fn marks(&self) -> impl Iterator<Item = (u64, &Mark)> {
        let unsettled = self.changes.iter().flat_map(|change| {
            let second = change.at.unwrap_or_else(|| self.clock.elapsed()).as_secs();
            change.marks.iter().map(move |mark| (second, mark))
        });
        self.marks.iter().map(|(second, mark)| (*second, mark)).chain(unsettled)
    }

    /// Whether the clocks of the replicas have fallen behind that of the user.
    pub fn was_slowed(&self) -> bool {
        self.clock.elapsed() > Duration::from_micros(self.clock.now().0)
    }

    /// Says that the cluster has run for this real time since the last call. An idle cluster has no steps
    /// that would show it.
    pub fn wait(&mut self, time: Duration) {
        self.clock.wait(time);
        self.flag_partial_seconds();
        self.forget_old_seconds();
    }
}

/// The clients of the run. Those of another implementation do not count as waiting.
impl Series {
    /// Returns the number of clients that wait for an answer, if that is known.
    pub fn waiting(&self) -> Option<u64> {
        let is_known = !self.is_skipping && self.clients.unseen.is_empty();
        is_known.then_some(self.clients.by_age.len() as u64)
    }

    /// Returns how long the oldest client had waited at the end of a recent second, or has waited so far in
    /// the present one. `None` if no client waited.
    pub fn wait_after(&self, second: u64) -> Option<Duration> {
        let next = self.tallies.range(second.saturating_add(1)..).next();
        let arrival = next.map_or(self.clients.oldest(), |(_, tally)| tally.oldest_before)?;
        let end = Duration::from_secs(second.saturating_add(1)).min(self.present());
        u64::try_from(end.as_micros().cast_signed() - arrival).ok().map(Duration::from_micros)
    }

    /// Returns the recent long periods in which clients waited and none got an answer. The last one may still
    /// go on.
    pub fn stalls(&self) -> impl DoubleEndedIterator<Item = Range<Duration>> {
        // Skipped steps may have answers.
        let open = if self.is_skipping {
            None
        } else {
            self.clients.stall_until(self.present(), &self.clock)
        };
        self.clients.stalls.iter().cloned().chain(open)
    }

    /// Returns the requests whose clients wait, the oldest first. Skipped steps may have answered them all.
    pub fn open_requests(&self) -> impl DoubleEndedIterator<Item = &Request> {
        let calls = self.clients.by_age.iter().filter(|_| !self.is_skipping);
        calls.filter_map(|(_, call)| self.clients.get(call))
    }

    /// Returns a request whose client waits at a replica.
    pub fn open_request(&self, at: ReplicaId, id: &RequestId) -> Option<&Request> {
        self.clients.get(&(at, id.clone()))
    }

    /// Returns the slowest of all requests that have ended, the slowest first.
    pub fn slowest_requests(&self) -> impl Iterator<Item = &Request> {
        self.clients.ended.slowest()
    }

    /// Returns the last requests that have ended, the latest first.
    pub fn latest_requests(&self) -> impl ExactSizeIterator<Item = &Request> {
        self.clients.ended.latest()
    }

    /// Returns the latest and the slowest requests that have ended, each once.
    pub fn ended_requests(&self) -> impl Iterator<Item = &Request> {
        self.latest_requests().chain(self.clients.ended.earlier())
    }

    /// Returns the slowest tenth of the latest answered requests and of those that still wait, in no order. A wait
    /// without any time has no cause, and is left out.
    pub fn slowest_tenth(&self) -> Vec<&Request> {
        let answered = self.latest_requests().filter_map(|own| Some((own.answered_after()?, own)));
        let open = self.open_requests().take(LATEST_KEPT).map(|own| (own.age(self.present()), own));
        let mut waits: Vec<_> = answered.chain(open).collect();
        let tenth = waits.len().div_ceil(10);
        if tenth < waits.len() {
            waits.select_nth_unstable_by_key(tenth, |(wait, own)| Reverse((*wait, own.first_step)));
        }
        let slowest = waits.into_iter().take(tenth).filter(|(wait, _)| !wait.is_zero());
        slowest.map(|(_, request)| request).collect()
    }

    /// Returns how many requests have ended, including those that the monitor has forgotten.
    pub fn ended_count(&self) -> u64 {
        self.clients.ended.count
    }

    /// Returns how many requests the monitor has seen, including those that it has forgotten.
    pub fn request_count(&self) -> u64 {
        self.clients.ended.count + self.clients.by_age.len() as u64
    }
}

/// The settings of the run.
impl Series {
    /// Follows the speed of the clocks, like [`View::pace`](crate::view::View::pace). A monitor cannot
    /// hurry the clocks of other processes.
    pub(crate) fn set_speed(&mut self, slow: SlowMotion, waits_for_timer: bool) {
        let is_hurried = waits_for_timer && self.load.is_none() && !self.is_attached;
        let pace = if is_hurried { SlowMotion::default() } else { slow };
        match self.changes.last_mut() {
            Some(change) => change.pace = pace,
            None => self.clock.set_pace(pace),
        }
    }

    /// Marks a change of the load.
    pub fn set_load(&mut self, load: Option<LoadSettings>) {
        if std::mem::replace(&mut self.load, load) != load {
            self.change(vec![Mark::of_load(load)]);
        }
    }

    pub(crate) fn set_skipping(&mut self, is_skipping: bool) {
        self.is_skipping = is_skipping;
        self.flag_partial_seconds();
    }

    /// Records a change at the present.
    pub(crate) fn change(&mut self, marks: Vec<Mark>) {
        if !marks.is_empty() {
            self.changes.push(Change { marks, ..self.present_change() });
        }
    }

    pub(crate) fn set_reachable(&mut self, id: ReplicaId, is_reachable: bool) {
        let marks = vec![Mark::of_reachability(id, is_reachable)];
        let lost = (!is_reachable).then_some(id);
        self.changes.push(Change { marks, lost, ..self.present_change() });
        self.clients.fail(id, self.steps.saturating_sub(1), &self.clock);
    }

    /// Says that the next step takes place at the present, whatever its time. It is the first one of
    /// another process, whose clock began at its own start.
    pub fn expect_new_clock(&mut self) {
        self.changes.push(Change { has_new_clock: true, ..self.present_change() });
    }

    fn present_change(&self) -> Change {
        Change {
            at: self.clock.watched(),
            marks: Vec::new(),
            pace: self.changes.last().map_or_else(|| self.clock.pace(), |last| last.pace),
            load: self.load,
            has_new_clock: false,
            lost: None,
        }
    }

    /// Returns the changes since the latest step.
    pub fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Replaces those changes by the ones that the live run had at this position.
    pub fn restore_changes(&mut self, changes: &[Change]) {
        if let Some(last) = changes.last() {
            self.load = last.load;
            self.changes = changes.to_vec();
        }
    }

    /// Passes the time up to a step, with the changes on the way. Returns the time of the step.
    pub(crate) fn advance(&mut self, step: &Step) -> Duration {
        let has_new_clock = self.changes.last().is_some_and(|last| last.has_new_clock);
        self.is_attached |= has_new_clock;
        let next = if has_new_clock { None } else { self.clock.time_of(step) };
        for change in std::mem::take(&mut self.changes) {
            let time = match change.at {
                Some(at) => self.clock.time_at(at),
                // At least the time at the faster speed has passed.
                None if change.pace.hop() < self.clock.pace().hop() => self.clock.now(),
                None => next.unwrap_or_default(),
            };
            self.clock.advance_to(next.map_or(time, |next| next.min(time)));
            self.clock.set_pace(change.pace);
            if change.marks.contains(&Mark::pause()) {
                self.paused_at = Some(self.clock.now());
            }
            change.marks.into_iter().for_each(|mark| self.mark(mark));
            // A replay has only the change, and not its event.
            if let Some(lost) = change.lost {
                self.clients.fail(lost, self.steps.saturating_sub(1), &self.clock);
            }
        }
        self.clock.follow(step, next);
        self.clock.elapsed()
    }

    fn mark(&mut self, mark: Mark) {
        self.marks.push_back((self.clock.elapsed().as_secs(), mark));
        if self.marks.len() > MARKS_MAX {
            self.marks.pop_front();
        }
    }
}

/// The steps of the run.
impl Series {
    /// Adds the step to which the series has advanced. `paused_at` is the latest time at which the clock of its
    /// replica stood still.
    pub(crate) fn add(&mut self, entry: &Entry, paused_at: Option<Time>) {
        let step = &entry.step;
        if paused_at == Some(step.now) && !matches!(step.input, StepInput::Lose(_)) {
            self.paused_at = Some(self.clock.now());
        }
        self.flag_partial_seconds();
        if let Some(mark) = Mark::of_step(step) {
            self.mark(mark);
        }
        // This also begins the tally of a new second, which needs the clients from before the step.
        self.count(|tally| {
            for effect in &step.effects {
                if let Effect::Send(envelope) = effect {
                    tally.sent[envelope.message.kind().index()] += 1;
                }
            }
        });
        // Skipped steps may have answers.
        if self.is_skipping {
            self.clients.quiet_since = None;
        }
        self.add_input(entry);
        let mut messages = 0;
        for effect in &step.effects {
            match effect {
                Effect::Event(event) => self.add_event(event, entry),
                Effect::Reply(reply) => {
                    let measured = self.clients.answer(entry, reply, &self.clock);
                    self.reach(Stage::Answer, step.replica, 1, measured);
                    // A repeated answer has no commit of its own.
                    let commit = measured.map(|all| reply.commit_latency.unwrap_or(all).min(all));
                    let commit = self.without_pause(measured).and(commit);
                    self.reach(Stage::CommitOfAnswer, step.replica, 1, commit);
                }
                Effect::Send(envelope) => match self.open.get_mut(&envelope.message.instance()) {
                    Some(open) => open.messages += 1,
                    None => messages += 1,
                },
            }
        }
        if messages > 0 {
            self.count(|tally| tally.messages += messages);
        }
        self.steps = entry.id + 1;
    }

    fn add_input(&mut self, entry: &Entry) {
        let Entry { step, inferred, .. } = entry;
        match &step.input {
            // A proposal without effects was refused. Another implementation refuses without a step.
            StepInput::Propose(commands) if !step.effects.is_empty() && !inferred => {
                for command in commands {
                    self.clients.arrive(entry, command.clone(), step.now, &self.clock);
                }
            }
            StepInput::Show(shown) => {
                // Their commits may have been skipped.
                let open = std::mem::take(&mut self.open);
                let messages: u64 = open.values().map(|open| open.messages).sum();
                self.count(|tally| tally.messages += messages);
                self.clients.show(entry, shown, &self.clock);
            }
            StepInput::Crash | StepInput::Panic(_) | StepInput::Wipe(_) | StepInput::Load(_) => {
                self.fail_clients(step.replica);
            }
            _ => {}
        }
    }

    fn fail_clients(&mut self, at: ReplicaId) {
        let failures = self.clients.fail(at, self.steps, &self.clock);
        self.count(|tally| tally.failures += failures);
    }

    /// Adds the first commit of an instance, which belongs to the latest step.
    pub(crate) fn add_decision(&mut self, entry: &Entry, change: &StatusChange) {
        let Some(path) = change.path() else { return };
        let commands = change.payload.commands().len() as u64;
        let proposal = self.open.remove(&change.instance);
        self.count(|tally| tally.messages += proposal.map_or(0, |open| open.messages));
        if commands == 0 {
            return;
        }
        self.first_commit.get_or_insert(self.clock.elapsed());
        let leader = change.instance.replica;
        let measured = match proposal {
            // The times of inferred steps are those of the network that relays their messages.
            _ if entry.inferred => None,
            Some(open) if entry.step.replica == leader => {
                Some(entry.step.now.since(open.at_leader))
            }
            Some(open) => Some(self.clock.now().since(open.at)),
            None => None,
        };
        self.reach(Stage::Commit(Some(path)), leader, commands, measured);
    }

    fn add_event(&mut self, event: &Event, entry: &Entry) {
        let step = &entry.step;
        match event {
            Event::Status(change) if change.instance.replica == step.replica => {
                if let Some(path) = change.path() {
                    self.clients.commit(entry, path, change.payload.commands());
                }
            }
            Event::Proposed { instance, commands, .. } => {
                self.clients.propose(entry, *instance, commands);
                self.led[step.replica.index()] += commands.len() as u64;
                self.open.insert(
                    *instance,
                    Proposal { at: self.clock.now(), at_leader: step.now, messages: 0 },
                );
            }
            Event::Executed { results, .. } => {
                for measured in results.iter().filter_map(|result| result.latency) {
                    self.reach(Stage::Execution, step.replica, 1, Some(measured));
                }
            }
            Event::Lagging { .. } | Event::Change(ChangeEvent::Removed(_)) => {
                self.fail_clients(step.replica);
            }
            _ => {}
        }
    }

    /// Counts commands that reach a stage in the latest step, after this time on the replicas' clocks.
    fn reach(&mut self, stage: Stage, leader: ReplicaId, count: u64, measured: Option<Duration>) {
        let measured = self.without_pause(measured);
        let latency = measured.map(|time| three_digits(self.clock.convert(time)));
        self.count(|tally| tally.add_commands(stage, count, latency));
        let rounded =
            measured.and_then(|time| ((time.as_micros() + 500) / 1000 * 1000).try_into().ok());
        self.sites[leader.index()].add_commands(stage, count, rounded);
    }

    /// Returns a time that ends with the latest step, unless it includes a pause, and so says nothing.
    fn without_pause(&self, measured: Option<Duration>) -> Option<Duration> {
        measured.filter(|time| self.paused_at.is_none_or(|at| self.clock.now().since(at) > *time))
    }

    /// Changes the tally of the latest step's second, and that of the whole run.
    fn count(&mut self, change: impl Fn(&mut Tally)) {
        change(self.tally_mut(self.clock.elapsed().as_secs()));
        change(&mut self.total);
    }

    fn tally_mut(&mut self, second: u64) -> &mut Tally {
        if self.tallies.last_key_value().is_none_or(|(last, _)| *last < second) {
            self.forget_old_seconds();
        }
        self.tallies
            .entry(second)
            .or_insert_with(|| Tally::after(self.steps, self.clients.oldest()))
    }

    /// While the monitor cannot see every commit, each second since the last known one may lack some.
    fn flag_partial_seconds(&mut self) {
        if !self.is_skipping && !self.lacks_instances {
            return;
        }
        let present = self.last_second();
        let known = self.tallies.last_key_value().map_or(present, |(second, _)| *second);
        for second in known.clamp(present.saturating_sub(Self::SECONDS_KEPT), present)..=present {
            self.tally_mut(second).is_partial = true;
        }
        self.total.is_partial = true;
    }

    fn forget_old_seconds(&mut self) {
        let first = self.last_second().saturating_sub(Self::SECONDS_KEPT);
        while let Some(old) = self.tallies.first_entry().filter(|entry| *entry.key() < first) {
            old.remove();
        }
    }
}

/// The most idle seconds at the end of the charts.
const IDLE_MAX: u64 = 30;

/// The commits from which a second is busy. Fewer are single commands, which a user wants to see at once.
const BUSY: u64 = 3;

/// Far more marks than an axis has columns.
const MARKS_MAX: usize = 1_000;
