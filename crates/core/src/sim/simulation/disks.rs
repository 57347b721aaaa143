//! The simulated disk of a replica. It stores the journal some steps late, and a crash of the process
//! loses the entries that it has not stored.
//!
//! What is not on the disk has not happened for the rest of the cluster. The steps of a replica therefore
//! wait here, and reach the checker when their changes are stored.

use std::collections::VecDeque;

use epaxos_protocol::event::Event;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::host::step::{Effect, Step};
use epaxos_protocol::replica::{JournalError, Options, StoredState};
use epaxos_protocol::state::journal::{EarlyProposals, JournalEntry};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::MessageId;

/// The disk of one replica.
#[derive(Debug)]
pub(super) struct Disk {
    options: Options,
    /// The state that the disk contains.
    stored: StoredState<Store>,
    /// The entries that it has not stored, oldest first.
    unstored: VecDeque<JournalEntry>,
    /// The number of entries from the present process.
    pub entries: u64,
    /// The number of these that the disk has confirmed.
    pub confirmed: u64,
    /// What the confirmed entries permit.
    pub early: Option<EarlyProposals>,
    /// The steps that are not confirmed, each with the number of the entry that has its changes. `None`
    /// while the node keeps them.
    steps: VecDeque<(Option<u64>, Step)>,
}

impl Disk {
    /// Returns an empty disk for the replica with these options.
    pub(crate) fn new(options: Options) -> Self {
        Self {
            stored: StoredState::new(options.id, options.quorums.replicas()),
            options,
            unstored: VecDeque::new(),
            entries: 0,
            confirmed: 0,
            early: None,
            steps: VecDeque::new(),
        }
    }

    pub(crate) fn add_step(&mut self, step: Step) {
        self.steps.push_back((None, step));
    }

    /// Adds an entry with the changes of all steps so far.
    pub(crate) fn write(&mut self, entry: JournalEntry) {
        self.unstored.push_back(entry);
        self.entries += 1;
        self.cover_steps();
    }

    /// Records that the entries so far contain the changes of all steps.
    pub(crate) fn cover_steps(&mut self) {
        for (entry, _) in self.steps.iter_mut().rev().take_while(|(entry, _)| entry.is_none()) {
            *entry = Some(self.entries);
        }
    }

    pub(crate) fn unstored(&self) -> usize {
        self.unstored.len()
    }

    /// Stores and confirms the first `count` waiting entries.
    pub(crate) fn store(&mut self, count: usize) -> Result<(), JournalError> {
        self.confirm(count);
        self.unstored.drain(..count).try_for_each(|entry| self.stored.apply(entry, &self.options))
    }

    /// Confirms the first `count` waiting entries. A correct disk also stores them.
    pub(crate) fn confirm(&mut self, count: usize) {
        let confirmed = self.entries - (self.unstored.len() - count) as u64;
        if confirmed > self.confirmed {
            self.confirmed = confirmed;
            let mut entries = self.unstored.range(..count).rev();
            self.early = entries.find_map(EarlyProposals::after).or(self.early);
        }
    }

    /// Takes the oldest step if its changes are confirmed.
    pub(crate) fn take_confirmed(&mut self) -> Option<Step> {
        let is_confirmed = self.steps.front()?.0? <= self.confirmed;
        is_confirmed.then(|| self.steps.pop_front()).flatten().map(|(_, step)| step)
    }

    /// Takes a message out of its unconfirmed step, after the events that announce proposals. `None` if
    /// the step is confirmed.
    pub(crate) fn take_message(&mut self, id: MessageId) -> Option<Vec<Effect>> {
        let is_it = |effect: &Effect| matches!(effect, Effect::Send(sent) if sent.id == id);
        let (_, step) = self.steps.iter_mut().find(|(_, step)| step.effects.iter().any(is_it))?;
        let is_taken = |effect: &mut Effect| {
            is_it(effect) || matches!(effect.event(), Some(Event::Proposed { .. }))
        };
        Some(step.effects.extract_if(.., is_taken).collect())
    }

    /// Returns an error if the journal does not rebuild the state of the replica.
    pub(crate) fn compare(&self, host: &Restartable<Store>) -> Result<(), String> {
        let (mut rebuilt, kept) = (self.stored.clone(), host.clone().take_journal_entry());
        for entry in self.unstored.iter().cloned().chain([kept]) {
            rebuilt.apply(entry, &self.options).map_err(|error| error.to_string())?;
        }
        let parts = [
            ("log", rebuilt.durable == *host.durable()),
            ("store", host.durable_store().is_none_or(|store| rebuilt.store == store)),
        ];
        let wrong = parts.iter().find(|(_, same)| !same);
        wrong.map_or(Ok(()), |(part, _)| {
            Err(format!("the journal of {} does not rebuild its {part}", host.id()))
        })
    }

    /// Loses all that is not stored. Returns the replica in the state that the disk contains.
    pub(crate) fn crash(&mut self) -> Restartable<Store> {
        let Options { id, rules, .. } = self.options;
        let mut host = Restartable::stored(self.options.clone(), self.stored.clone());
        // Some wrong rules lose a part of the state.
        let durable = (rules.survives)(id, host.durable().clone());
        let stored = StoredState { durable, reserved: 0, store: self.stored.store.clone() };
        host.load(stored.clone());
        *self = Self { stored, ..Self::new(self.options.clone()) };
        host
    }
}
