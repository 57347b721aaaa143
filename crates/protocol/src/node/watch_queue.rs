//! Watches: the keys with a prefix, and then the changes that this replica executes.
//!
//! A watch reads the store between steps, one page at a time. It ignores the changes of keys that it has not read
//! yet, since a later page has them. Pages and changes share one queue, so the values of a key never go back.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::store::kv::{Change, ChangeLog, Store};
use crate::terms::command::{ANSWER_BYTES_MAX, Key, Listing, Value};

/// The most watches of one node. The node compares each change with the prefix of each.
pub const WATCHES_MAX: usize = 256;

/// The bytes of changes that may wait for one client.
pub(super) const BACKLOG_MAX: usize = 16 << 20;

/// The same for all clients. Each has an equal share.
pub(super) const BACKLOGS_MAX: usize = 256 << 20;

/// The bytes that a change occupies besides its key and its value.
const CHANGE_WEIGHT: usize = 64;

/// The name of a watch at its node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchId(pub(super) u64);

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
    pub open: BTreeMap<WatchId, Watch>,
    /// The watches that the node has ended, each with the reason.
    pub ended: BTreeMap<WatchId, Arc<str>>,
    pub next_id: u64,
}

impl Watches {
    /// Records that the journal entry with this number contains all steps so far.
    pub(crate) fn note_entry(&mut self, entry: u64) {
        for watch in self.open.values_mut() {
            let latest = watch.queue.iter_mut().rev().take_while(|it| it.entry.is_none());
            latest.for_each(|it| it.entry = Some(entry));
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Watch {
    /// The prefix, and the last key of the latest page.
    listing: Listing,
    /// Whether the watch has read the last page.
    is_current: bool,
    /// The number of pages since the reset.
    pub pages: u64,
    /// The reset that the client receives before the queue.
    reset: Option<ResetReason>,
    queue: VecDeque<Queued>,
    /// Whether the queue contains a page.
    has_page: bool,
    /// The weight of all changes in the queue.
    pub backlog: usize,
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
    pub(crate) fn new(prefix: &str, reason: ResetReason) -> Self {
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

    pub(crate) fn reset(&mut self, reason: ResetReason) {
        *self = Self::new(&self.listing.prefix, self.reset.unwrap_or(reason));
    }

    pub(crate) fn needs_page(&self) -> bool {
        !self.is_current && !self.has_page && self.reset.is_none()
    }

    pub(crate) fn read_page(&mut self, store: &Store, entry: Option<u64>) {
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
    pub(crate) fn add(&mut self, log: &ChangeLog, entry: Option<u64>, limit: usize) {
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

    pub(crate) fn take(&mut self, is_stored: impl Fn(u64) -> bool) -> Option<WatchUpdate> {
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
    pub(crate) fn needs_entry(&self) -> bool {
        self.queue.back().is_some_and(|last| last.entry.is_none())
    }
}

fn weigh(change: &Change) -> usize {
    CHANGE_WEIGHT + change.size()
}
