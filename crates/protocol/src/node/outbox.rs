//! The outputs of a replica that wait until the changes before them are on the disk.

use std::collections::VecDeque;
use std::time::Duration;

use crate::host::step::Effect;
use crate::rules::node::NodeRules;
use crate::state::durable::Durable;
use crate::state::journal::{EarlyProposals, JournalEntry};
use crate::terms::time::Time;

/// The outputs of a replica that stores its state.
///
/// A message is a promise. It may leave only when the state that contains the promise is stored.
/// The replica does not wait for this: it continues, and its outputs wait here. They leave in
/// order, so an output that depends on no change may wait as well.
///
/// No other replica relies on changes without an output, such as a decision that this replica has
/// learned. They wait for the next output, up to [`POSTPONED_MAX`], so that they do not keep the disk
/// busy when a vote arrives. Most proposals need not wait either ([`EarlyProposals`]), so an idle
/// replica writes its proposal and its decision together.
#[derive(Clone, Debug)]
pub(super) struct Outbox {
    rules: &'static NodeRules,
    /// The outputs since the last journal entry.
    current: Vec<Effect>,
    /// The outputs that wait for an entry, each with its number.
    waiting: VecDeque<(u64, Effect)>,
    /// The number of entries so far.
    entries: u64,
    /// The number of entries on the disk.
    stored: u64,
    /// When the changes since the last entry must be stored. `None` if there was no step.
    due: Option<Time>,
    /// The proposals that need not wait.
    early: Option<EarlyProposals>,
    /// The same after entries that are not on the disk yet, each with the number of the entry.
    next_early: VecDeque<(u64, EarlyProposals)>,
}

impl Outbox {
    pub(crate) fn new(rules: &'static NodeRules) -> Self {
        Self {
            rules,
            current: Vec::new(),
            waiting: VecDeque::new(),
            entries: 0,
            stored: 0,
            due: None,
            early: None,
            next_early: VecDeque::new(),
        }
    }

    /// Takes the outputs of a step, after which the durable state is `durable`. Leaves those in
    /// `outputs` that need not wait.
    pub(crate) fn hold(&mut self, now: Time, outputs: &mut Vec<Effect>, durable: &Durable) {
        let (rules, early) = (self.rules, self.early.as_ref());
        let waits = |output: &mut Effect| match output {
            Effect::Send(envelope) => {
                !early.is_some_and(|early| rules.leaves_early(early, &envelope.message, durable))
            }
            Effect::Reply(_) => rules.answer_waits,
            Effect::Event(_) => false,
        };
        self.current.extend(outputs.extract_if(.., waits));
        self.store_by(if self.current.is_empty() { now + POSTPONED_MAX } else { now });
    }

    /// Lets the next entry be due no later than this.
    pub(crate) fn store_by(&mut self, due: Time) {
        self.due = Some(self.due.map_or(due, |earlier| earlier.min(due)));
    }

    /// Returns when the changes since the last entry must be stored.
    pub(crate) fn due(&self) -> Option<Time> {
        self.due
    }

    /// Lets the outputs since the last entry wait for this one. Returns it, unless it is empty.
    pub(crate) fn add_entry(&mut self, entry: JournalEntry) -> Option<JournalEntry> {
        let entry = (!entry.is_empty()).then_some(entry);
        self.entries += u64::from(entry.is_some());
        let early = entry.as_ref().and_then(EarlyProposals::after);
        self.next_early.extend(early.map(|early| (self.entries, early)));
        self.waiting.extend(self.current.drain(..).map(|output| (self.entries, output)));
        self.due = None;
        entry
    }

    /// Records that the first `count` entries are on the disk.
    pub(crate) fn set_stored(&mut self, count: u64) {
        self.stored = self.stored.max(count);
    }

    /// Returns the number of the last entry.
    pub(crate) fn entries(&self) -> u64 {
        self.entries
    }

    /// Returns whether the entry with this number is on the disk.
    pub(crate) fn has_stored(&self, entry: u64) -> bool {
        self.rules.is_stored(entry, self.stored)
    }

    /// Appends the outputs that may leave to `outputs`.
    pub(crate) fn release(&mut self, outputs: &mut Vec<Effect>) {
        let (rules, stored) = (self.rules, self.stored);
        let known = self.next_early.partition_point(|it| rules.permits_early(it.0, stored));
        self.early = self.next_early.drain(..known).next_back().map(|it| it.1).or(self.early);
        let ready = self.waiting.partition_point(|it| rules.is_stored(it.0, stored));
        outputs.extend(self.waiting.drain(..ready).map(|(_, output)| output));
    }

    /// Returns whether no output waits.
    pub(crate) fn is_empty(&self) -> bool {
        self.current.is_empty() && self.waiting.is_empty()
    }

    /// Returns whether the replica is not too far ahead of the disk.
    pub(crate) fn has_room(&self) -> bool {
        self.waiting.len() < WAITING_MAX && self.entries - self.stored < ENTRIES_MAX
    }
}

/// How long changes wait for an output.
const POSTPONED_MAX: Duration = Duration::from_millis(20);

/// The number of waiting outputs at which a node asks for no more inputs.
const WAITING_MAX: usize = 100_000;

/// The number of unstored entries at which a node asks for no more inputs.
const ENTRIES_MAX: u64 = 1000;
