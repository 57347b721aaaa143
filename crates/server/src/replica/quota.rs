//! The quota of the store. A replica checks the requests of its own clients before it proposes them. It
//! executes every decided command, since replicas with different quotas must reach the same state.

use tracing::warn;

use crate::net::convert::ClientRequest;
use crate::net::server::PendingRequest;
use crate::net::throttle::Throttle;
use epaxos_protocol::command::{Command, Operation, Value};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::kv::Store;
use epaxos_protocol::node::Grouping;
use epaxos_protocol::replica::Replica;

const LOG_TARGET: &str = "epaxos_tui::node::quota";

/// Refuses the writes that would let the store grow beyond its limit.
#[derive(Debug, Default)]
pub(super) struct StoreQuota {
    max_bytes: Option<u64>,
    /// The growth by the admitted requests that are not proposed yet, in bytes.
    admitted: u64,
    refused: u64,
    log: Throttle,
}

/// The size of a store, and its limit.
#[derive(Clone, Copy, Debug)]
pub struct QuotaStatus {
    /// The size in bytes.
    pub bytes: u64,
    /// The limit, if there is one.
    pub max_bytes: Option<u64>,
    /// The number of refused requests.
    pub refused: u64,
}

impl StoreQuota {
    pub fn new(max_bytes: Option<u64>) -> Self {
        Self { max_bytes, ..Self::default() }
    }

    pub fn status(&self, replica: Option<&Replica<Store>>) -> QuotaStatus {
        let Self { max_bytes, refused, .. } = *self;
        QuotaStatus { bytes: replica.map_or(0, store_bytes), max_bytes, refused }
    }

    /// Records that the backlog of the replica contains all admitted requests.
    pub fn note_proposed(&mut self) {
        self.admitted = 0;
    }

    /// Answers and removes the requests for which the store has no room. A batch stays or leaves whole.
    pub fn admit(
        &mut self,
        host: &Restartable<Store>,
        requests: &mut Vec<PendingRequest>,
        grouping: Grouping,
    ) {
        // The node refuses all requests of a replica that leads no commands, and gives that reason.
        let replica = host.replica().filter(|_| host.check_leads().is_ok());
        let (Some(replica), Some(max_bytes)) = (replica, self.max_bytes) else { return };
        let used = store_bytes(replica) + replica.backlog_bytes() + self.admitted;
        let mut room = max_bytes.saturating_sub(used);

        // Far below the limit, no key needs a lookup.
        let most: u64 = requests.iter().map(|it| growth_max(&it.request)).sum();
        if most <= room {
            self.admitted += most;
            return;
        }
        let mut take = |bytes: u64| {
            let fits = bytes <= room;
            if fits {
                (room, self.admitted) = (room - bytes, self.admitted + bytes);
            }
            fits
        };
        let growth_of = |it: &PendingRequest| growth(replica, &it.request);
        let refused: Vec<_> = match grouping {
            Grouping::Independent => requests.extract_if(.., |it| !take(growth_of(it))).collect(),
            _ if take(requests.iter().map(growth_of).sum()) => Vec::new(),
            Grouping::Together | Grouping::Alone => std::mem::take(requests),
        };
        if refused.is_empty() {
            return;
        }
        let why = format!(
            "the store of {} has no room for a write: it uses {} of {max_bytes} bytes; delete keys, or \
             raise --max-store-bytes",
            host.id(),
            store_bytes(replica) + replica.backlog_bytes() + self.admitted,
        );
        self.log.log(|more| warn!(target: LOG_TARGET, "{why}{more}"));
        self.refused += refused.len() as u64;
        for mut request in refused {
            request.responder.reject_as_full(&why);
        }
    }
}

/// Returns the approximate memory of the store, in bytes. Records beyond the keys do not count: sweeps
/// bound them, and a store without room could never reach its next sweep.
fn store_bytes(replica: &Replica<Store>) -> u64 {
    let store = replica.machine();
    let records = replica.write_records().min(store.len()) as u64;
    store.bytes() + store.len() as u64 * KEY_BYTES + records * RECORD_BYTES
}

/// Returns the bytes that a request adds to the store if its keys are new.
fn growth_max(request: &ClientRequest) -> u64 {
    growth_in(request, |_| None)
}

/// Returns the bytes that a request adds to the present store. A repetition adds none: its client must
/// learn the outcome of the first request.
fn growth(replica: &Replica<Store>, request: &ClientRequest) -> u64 {
    let ClientRequest { id, operation } = request;
    let bytes = growth_in(request, |key| replica.machine().get(key).map(Value::len));
    let command = id.clone().map(|request| Command { request, operation: operation.clone() });
    if bytes > 0 && command.is_some_and(|command| replica.is_repetition(&command)) {
        0
    } else {
        bytes
    }
}

/// Returns the most bytes that a request adds to a store whose values have these lengths. A transaction
/// may take either branch.
fn growth_in(request: &ClientRequest, length_of: impl Fn(&str) -> Option<usize>) -> u64 {
    let record = if request.id.is_some() { RECORD_BYTES } else { 0 };
    let of_put = |operation: &Operation| {
        let Operation::Put(key, value) = operation else { return 0 };
        match length_of(key) {
            Some(present) => value.len().saturating_sub(present) as u64,
            None => operation.size() as u64 + KEY_BYTES + record,
        }
    };
    let Operation::Transaction(transaction) = &request.operation else {
        return of_put(&request.operation);
    };
    let of_branch = |succeeded| transaction.branch(succeeded).iter().map(&of_put).sum::<u64>();
    of_branch(true).max(of_branch(false))
}

/// The memory for a key in the store besides its text and its value, in bytes.
const KEY_BYTES: u64 = 192;

/// The memory for the record of a key that named clients have written a few times, in bytes.
const RECORD_BYTES: u64 = 320;
