//! The methods of a node for watches and copies of the store.

use std::sync::Arc;

use crate::node::watch_queue::{
    BACKLOG_MAX, BACKLOGS_MAX, ResetReason, WATCHES_MAX, Watch, WatchId, WatchRefusal, WatchUpdate,
    Watches,
};
use crate::node::{MessageGate, Node, Requester};
use crate::replica::{CopyOrder, ListOrder};
use crate::store::kv::ChangeLog;
use crate::terms::command::{Page, RequestId};
use crate::terms::message::SnapshotContent;
use crate::terms::time::Time;

/// Watches. They change no step of the replica.
#[doc(hidden)]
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

    /// Orders a copy of the store. Request its list afterwards.
    pub fn order_copy(&mut self, order: CopyOrder) {
        self.stepper.host.order_copy(order);
    }

    /// Returns the next part of the ordered copy.
    pub fn read_copy(&mut self) -> Option<SnapshotContent> {
        self.stepper.host.read_copy()
    }

    /// Orders a pinned list. Request the list of its moment afterwards.
    pub fn pin_list(&mut self, order: ListOrder) {
        self.stepper.host.pin_list(order);
    }

    /// Returns the next page of a pinned list. Call this only after the answer to its list, which waits for the disk.
    pub fn read_pinned_page(&mut self, moment: &RequestId) -> Option<Page> {
        self.stepper.host.read_pinned_page(moment)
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
    pub fn end_watches(&mut self, why: &Arc<str>) {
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
