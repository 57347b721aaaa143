//! How the event loop of a replica stores its state: it restarts from the stored state, stores each
//! change, and sends the outputs that depend on a change after it is on the disk.

use std::sync::Arc;

use tokio::runtime::Handle;

use crate::node::driver::Driver;
use crate::node::driver::outbox::Outbox;
use crate::node::storage_writer::Stored;
use epaxos_core::observe::cluster_event::StepInput;
use epaxos_protocol::kv::Store;
use epaxos_protocol::replica::{Replica, StoredState};

impl Driver {
    /// Restarts the replica from the state that an earlier process has stored, if there is one.
    pub(super) fn resume_stored(&mut self) {
        if self.host.is_up() {
            return;
        }
        if self.subscribers.is_reporting()
            && let Some(store) = self.host.durable_store()
        {
            let durable = self.host.durable().clone();
            let stored = StoredState { reserved: durable.next_slot, durable, store };
            self.report_input(StepInput::Load(Arc::new(stored)));
        }
        if let Err(error) = self.restart() {
            self.fail_storage(error.to_string().into());
        }
    }

    /// Stores the changes since the last call if an output depends on them, or if they have waited
    /// for one.
    pub(super) fn store_due_changes(&mut self) {
        if self.outbox.as_mut().is_some_and(Outbox::needs_changes) {
            let is_idle = self.is_idle();
            self.store_since_last(is_idle);
            // If the write has held up inputs, the next ones would probably do so, too.
            if is_idle && !self.queue.is_empty() {
                self.outbox.iter_mut().for_each(Outbox::avoid_blocking);
            }
            let replica = self.host.replica();
            self.outbox.iter().for_each(|it| it.begin_due_checkpoint(|| copy_small(replica?)));
        }
    }

    /// Returns whether no input waits, the replica takes part in at most one decision, and another
    /// thread can receive the next inputs.
    fn is_idle(&self) -> bool {
        self.queue.is_empty()
            && self.host.replica().is_some_and(|replica| replica.undecided_count() <= 1)
            && Handle::current().metrics().num_workers() > 1
    }

    /// Stores the changes since the last call. Sends the outputs that need not wait.
    pub(super) fn store_changes(&mut self) {
        self.store_since_last(false);
    }

    fn store_since_last(&mut self, is_idle: bool) {
        let Some(outbox) = &mut self.outbox else { return };
        for effect in outbox.store(self.host.take_journal_entry(), is_idle) {
            self.emit(effect);
        }
    }

    /// Stores the changes since the last call, at the end of the event loop.
    pub(super) fn store_last_changes(&mut self) {
        if let Some(outbox) = &mut self.outbox {
            outbox.store(self.host.take_last_journal_entry(), false);
        }
    }

    /// Sends the outputs that have waited for a write.
    pub(super) fn on_stored(&mut self, stored: Stored) {
        match stored {
            Ok(stored) => {
                let outbox = self.outbox.as_mut().expect("only an outbox stores");
                for effect in outbox.release(stored) {
                    self.emit(effect);
                }
            }
            Err(reason) => self.fail_storage(reason),
        }
    }

    /// Stops the replica for good, because it could forget its promises. The outputs that wait for
    /// the disk never leave.
    fn fail_storage(&mut self, reason: Arc<str>) {
        let Some(outbox) = &mut self.outbox else { return };
        outbox.fail(reason);
        self.reject_waiting_clients();
        if self.host.crash() {
            self.report_input(StepInput::Crash);
        }
    }
}

/// Returns a copy of the state that the journal of a replica contains. `None` if the copy would take
/// long.
fn copy_small(replica: &Replica<Store>) -> Option<Box<StoredState<Store>>> {
    let items = replica.journaled_items() + replica.machine().len();
    if items <= COPIED_MAX { replica.copy_journaled().map(Box::new) } else { None }
}

/// The number of keys and instances up to which the event loop copies its state for a checkpoint. The
/// copy takes a few milliseconds.
const COPIED_MAX: usize = 100_000;
