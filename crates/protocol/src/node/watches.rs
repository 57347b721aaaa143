//! Watches: the keys with a prefix, and then the changes that this replica executes.
//!
//! A watch reads the store between steps, one page at a time. It ignores the changes of keys that it has not read
//! yet, since a later page has them. Pages and changes share one queue, so the values of a key never go back.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::command::{ANSWER_BYTES_MAX, Key, Listing, Value};
use crate::kv::{Change, ChangeLog, Store};
use crate::node::{MessageGate, Node, Requester};
use crate::time::Time;

/// The most watches of one node. The node compares each change with the prefix of each.
pub const WATCHES_MAX: usize = 256;

/// The bytes of changes that may wait for one client.
const BACKLOG_MAX: usize = 16 << 20;

/// The same for all clients. Each has an equal share.
const BACKLOGS_MAX: usize = 256 << 20;

/// The bytes that a change occupies besides its key and its value.
const CHANGE_WEIGHT: usize = 64;

/// The name of a watch at its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchId(u64);

/// A message to the client of a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchUpdate {
    /// The client must discard its copy of the keys. The state follows.
    Reset(ResetReason),
    /// The next keys of the state, in key order. Changes of earlier keys may arrive between two pages.
    State(Vec<(Key, Value)>),
    /// The state is complete. From now on, the copy equals an earlier or the present store of the replica.
    Current,
    /// The changes of one or more commands, in order. Only a command whose changes exceed [`ANSWER_BYTES_MAX`]
    /// spans several updates.
    Changes(Vec<Change>),
}

impl WatchUpdate {
    /// Returns the bytes of all keys and values.
    pub fn size(&self) -> usize {
        match self {
            Self::Reset(_) | Self::Current => 0,
            Self::State(entries) => {
                entries.iter().map(|(key, value)| key.len() + value.len()).sum()
            }
            Self::Changes(changes) => changes.iter().map(Change::size).sum(),
        }
    }
}

/// Why a client receives the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetReason {
    /// The watch begins.
    Start,
    /// A snapshot has replaced the store, so the replica has not executed some changes.
    Snapshot,
    /// Too many changes waited for the client.
    SlowClient,
}

/// Why a node begins no watch.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WatchRefusal {
    /// The node refuses all requests, for this reason.
    #[error("{0}")]
    Unavailable(Arc<str>),
    /// The node has [`WATCHES_MAX`] watches.
    #[error("the replica serves {WATCHES_MAX} watches; end one, or ask another replica")]
    TooMany,
}

/// The watches of a node.
#[derive(Clone, Debug, Default)]
pub(super) struct Watches {
    open: BTreeMap<WatchId, Watch>,
    /// The watches that the node has ended, each with the reason.
    ended: BTreeMap<WatchId, Arc<str>>,
    next_id: u64,
}

impl Watches {
    /// Records that the journal entry with this number contains all steps so far.
    pub fn note_entry(&mut self, entry: u64) {
        for watch in self.open.values_mut() {
            let latest = watch.queue.iter_mut().rev().take_while(|it| it.entry.is_none());
            latest.for_each(|it| it.entry = Some(entry));
        }
    }
}

#[derive(Clone, Debug)]
struct Watch {
    /// The prefix, and the last key of the latest page.
    listing: Listing,
    /// Whether the watch has read the last page.
    is_current: bool,
    /// The number of pages since the reset.
    pages: u64,
    /// The reset that the client receives before the queue.
    reset: Option<ResetReason>,
    queue: VecDeque<Queued>,
    /// Whether the queue contains a page.
    has_page: bool,
    /// The weight of all changes in the queue.
    backlog: usize,
}

#[derive(Clone, Debug)]
struct Queued {
    update: WatchUpdate,
    /// The journal entry that must be on the disk first. `None` until the node has created it.
    entry: Option<u64>,
    /// The weight of the changes.
    weight: usize,
}

impl Watch {
    fn new(prefix: &str, reason: ResetReason) -> Self {
        Self {
            listing: Listing::of(prefix),
            is_current: false,
            pages: 0,
            reset: Some(reason),
            queue: VecDeque::new(),
            has_page: false,
            backlog: 0,
        }
    }

    fn reset(&mut self, reason: ResetReason) {
        *self = Self::new(&self.listing.prefix, self.reset.unwrap_or(reason));
    }

    fn needs_page(&self) -> bool {
        !self.is_current && !self.has_page && self.reset.is_none()
    }

    fn read_page(&mut self, store: &Store, entry: Option<u64>) {
        let page = store.page(&self.listing);
        self.listing.after = page.continues_after().cloned();
        (self.is_current, self.has_page) = (!page.has_more, !page.entries.is_empty());
        self.pages += 1;
        let state = self.has_page.then_some(WatchUpdate::State(page.entries));
        let updates = state.into_iter().chain(self.is_current.then_some(WatchUpdate::Current));
        self.queue.extend(updates.map(|update| Queued { update, entry, weight: 0 }));
    }

    /// Returns whether the key has the prefix, and no later page will contain it.
    fn covers(&self, key: &Key) -> bool {
        let Listing { prefix, after, .. } = &self.listing;
        key.starts_with(&**prefix) && (self.is_current || Some(key) <= after.as_ref())
    }

    /// Queues the changes of a step. Resets the watch if a command finds a backlog above `limit`.
    fn add(&mut self, log: &ChangeLog, entry: Option<u64>, limit: usize) {
        for command in log.commands() {
            let mut rest: usize =
                command.clone().filter(|it| self.covers(&it.key)).map(weigh).sum();
            if rest == 0 {
                continue;
            }
            if self.backlog > limit {
                return self.reset(ResetReason::SlowClient);
            }
            self.backlog += rest;
            for change in command {
                if self.covers(&change.key) {
                    self.push(change, entry, rest);
                    rest -= weigh(change);
                }
            }
        }
    }

    /// Appends a change to the last update, if that has room for the `rest` of its command.
    fn push(&mut self, change: &Change, entry: Option<u64>, rest: usize) {
        if let Some(last) = self.queue.back_mut()
            && last.entry == entry
            && last.weight + rest <= ANSWER_BYTES_MAX
            && let WatchUpdate::Changes(changes) = &mut last.update
        {
            changes.push(change.clone());
            last.weight += weigh(change);
        } else {
            let update = WatchUpdate::Changes(vec![change.clone()]);
            self.queue.push_back(Queued { update, entry, weight: weigh(change) });
        }
    }

    fn take(&mut self, is_stored: impl Fn(u64) -> bool) -> Option<WatchUpdate> {
        if let Some(reason) = self.reset.take() {
            return Some(WatchUpdate::Reset(reason));
        }
        self.queue.front()?.entry.filter(|entry| is_stored(*entry))?;
        let Queued { update, weight, .. } = self.queue.pop_front()?;
        self.backlog -= weight;
        self.has_page &= !matches!(update, WatchUpdate::State(_));
        Some(update)
    }

    /// Returns whether an update waits for a journal entry that does not exist yet.
    fn needs_entry(&self) -> bool {
        self.queue.back().is_some_and(|last| last.entry.is_none())
    }
}

fn weigh(change: &Change) -> usize {
    CHANGE_WEIGHT + change.size()
}

/// Watches. They change no step of the replica.
impl<C: Requester, G: MessageGate> Node<C, G> {
    /// Begins to watch the keys with a prefix in the store of this replica. To include all completed writes, wait
    /// for the answer to a list first. Then call [`Node::read_watched_page`] and [`Node::next_update`].
    pub fn watch(&mut self, prefix: &str) -> Result<WatchId, WatchRefusal> {
        self.check_leads().map_err(WatchRefusal::Unavailable)?;
        let Watches { open, ended, next_id } = &mut self.watches;
        if open.len() + ended.len() >= WATCHES_MAX {
            return Err(WatchRefusal::TooMany);
        }
        let id = WatchId(*next_id);
        *next_id += 1;
        open.insert(id, Watch::new(prefix, ResetReason::Start));
        self.restart_recording();
        Ok(id)
    }

    /// Forgets a watch, also one that the node has ended.
    pub fn unwatch(&mut self, id: WatchId) {
        self.watches.open.remove(&id);
        self.watches.ended.remove(&id);
        self.restart_recording();
    }

    /// Reads one page for a watch whose client has taken the previous one. Returns `false` if none needs a page.
    /// Pass other inputs between two calls, so that a large store delays no request.
    pub fn read_watched_page(&mut self, now: Time) -> bool {
        let entry = self.covering_entry();
        let waiting = self.watches.open.values_mut().filter(|watch| watch.needs_page());
        let (Some(watch), Some(replica)) =
            (waiting.min_by_key(|watch| watch.pages), self.stepper.host.replica())
        else {
            return false;
        };
        watch.read_page(replica.machine(), entry);
        self.store_for_watches(now);
        true
    }

    /// Takes the next update of a watch, if the disk has all that it reveals. Call this only when the client has
    /// room. Returns the reason if the watch has ended.
    pub fn next_update(&mut self, id: WatchId) -> Result<Option<WatchUpdate>, Arc<str>> {
        let Some(watch) = self.watches.open.get_mut(&id) else {
            let why = self.watches.ended.get(&id).cloned();
            return Err(why.unwrap_or_else(|| "the watch has ended".into()));
        };
        Ok(watch.take(|entry| self.outbox.as_ref().is_none_or(|outbox| outbox.has_stored(entry))))
    }

    /// Passes the changes of a step to the watches.
    pub(super) fn update_watches(&mut self, now: Time) {
        if self.watches.open.is_empty() {
            return;
        }
        let (log, entry) = (self.restart_recording(), self.covering_entry());
        let limit = BACKLOG_MAX.min(BACKLOGS_MAX / self.watches.open.len());
        for watch in self.watches.open.values_mut() {
            match &log {
                Some(log) => watch.add(log, entry, limit),
                // Only a new store has no log.
                None => watch.reset(ResetReason::Snapshot),
            }
        }
        self.store_for_watches(now);
    }

    /// Ends all watches, and discards their updates.
    pub(super) fn end_watches(&mut self, why: &Arc<str>) {
        let open = std::mem::take(&mut self.watches.open);
        self.watches.ended.extend(open.into_keys().map(|id| (id, why.clone())));
        self.restart_recording();
    }

    /// Returns the recorded changes, and lets the store record further ones only if a watch is open.
    fn restart_recording(&mut self) -> Option<ChangeLog> {
        self.stepper.host.machine_mut()?.record_changes(!self.watches.open.is_empty())
    }

    /// Returns the journal entry that contains all steps so far, if it exists.
    fn covering_entry(&self) -> Option<u64> {
        self.outbox.as_ref().map_or(Some(0), |it| it.due().is_none().then(|| it.entries()))
    }

    /// An update is an output, so the changes before it must not be postponed.
    fn store_for_watches(&mut self, now: Time) {
        if let Some(outbox) = &mut self.outbox
            && self.watches.open.values().any(Watch::needs_entry)
        {
            outbox.store_by(now);
        }
    }
}

#[cfg(test)]
mod tests;
