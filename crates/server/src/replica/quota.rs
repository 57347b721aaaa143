//! The quota of the store. A replica checks the requests of its own clients before it proposes them. It
//! executes every decided command, since replicas with different quotas must reach the same state.

use std::collections::BTreeMap;
use std::iter::Sum;

use tracing::warn;

use crate::net::formats::convert::ClientRequest;
use crate::net::server::PendingRequest;
use crate::net::service::throttle::Throttle;
use crate::replica::peer_health::count;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::node::Grouping;
use epaxos_protocol::replica::{Replica, record_growth_max};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{Command, Condition, Operation, Value};

/// Refuses the writes that would let the store grow beyond its limit.
#[derive(Debug, Default)]
pub(super) struct StoreQuota {
    max_bytes: Option<u64>,
    /// The growth by the admitted requests that are not proposed yet, in bytes.
    admitted: u64,
    refused: u64,
    log: Throttle,
    /// The rounds for which the records have taken much room.
    crowded: u32,
    /// Their generation at the last look, and for how many earlier looks it was the same.
    generation: Option<u64>,
    looks: u32,
    /// For how many more rounds the last refusal counts as a lack of room.
    pressure: u32,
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
    pub(crate) fn new(max_bytes: Option<u64>) -> Self {
        Self { max_bytes, ..Self::default() }
    }

    pub(crate) fn status(&self, replica: Option<&Replica<Store>>) -> QuotaStatus {
        let Self { max_bytes, refused, .. } = *self;
        QuotaStatus { bytes: replica.map_or(0, store_bytes), max_bytes, refused }
    }

    /// Records that the backlog of the replica contains all admitted requests, apart from so many bytes.
    pub(crate) fn note_proposed(&mut self, waiting_bytes: u64) {
        self.admitted = waiting_bytes;
    }

    /// Answers and removes the requests for which the store has no room. A batch stays or leaves whole.
    pub(crate) fn admit(
        &mut self,
        host: &Restartable<Store>,
        requests: &mut Vec<PendingRequest>,
        grouping: Grouping,
    ) {
        // The node refuses all requests of a replica that leads no commands, and gives that reason.
        let replica = host.replica().filter(|_| host.check_leads().is_ok());
        let (Some(replica), Some(max_bytes)) = (replica, self.max_bytes) else { return };
        let used = store_bytes(replica) + replica.backlog_bytes() + self.admitted;

        // Far below the limit, no key needs a lookup.
        let most: Growth = requests.iter().map(|it| growth_in(&it.request, |_| None)).sum();
        if used + most.values + most.records <= max_bytes {
            self.admitted += most.values + most.records;
            return;
        }
        let mut taken = 0;
        let mut take = |Growth { values, records }| {
            let fits = (values == 0 || used + taken + values <= max_bytes)
                && (records == 0 || used + taken + records <= max_bytes + max_bytes / SLACK);
            taken += if fits { values + records } else { 0 };
            fits
        };
        let growth_of = |it: &PendingRequest| growth(replica, &it.request);
        let refused: Vec<_> = match grouping {
            Grouping::Independent => requests.extract_if(.., |it| !take(growth_of(it))).collect(),
            _ if take(requests.iter().map(growth_of).sum()) => Vec::new(),
            Grouping::Together | Grouping::Alone => std::mem::take(requests),
        };
        self.admitted += taken;
        if refused.is_empty() {
            return;
        }
        let records = match replica.long_record_bytes() {
            0 => String::new(),
            bytes => format!(", and keeps {bytes} of them to recognize repeated writes"),
        };
        let may_shrink = replica.long_record_bytes() > max_bytes / COMPACTED_PART;
        let remedy = if may_shrink { "retry in a few seconds, " } else { "" };
        let why = format!(
            "the store of {} has no room for a write: it uses {} of {max_bytes} bytes{records}; \
             {remedy}delete keys, or raise --max-store-bytes",
            host.id(),
            used + taken,
        );
        self.log.log(|more| warn!("{why}{more}"));
        self.pressure = PRESSURE_ROUNDS;
        self.refused += refused.len() as u64;
        // Another replica may have the same request open.
        let caveat = "an earlier call with the same identity and number may still take effect";
        let for_named = format!("{why}; {caveat}");
        for PendingRequest { request, mut responder } in refused {
            responder.reject_as_full(if request.id.is_some() { &for_named } else { &why });
        }
    }

    /// Returns the generation for a compaction, if the replica should propose one now. Call this in each round.
    pub(crate) fn due_compaction(&mut self, replica: &Replica<Store>) -> Option<u64> {
        // The time between two compactions begins when the work of the first has ended.
        let max_bytes = self.max_bytes.filter(|_| !replica.is_sweeping())?;
        self.pressure = self.pressure.saturating_sub(1);
        let room =
            if self.pressure > 0 { 0 } else { max_bytes.saturating_sub(store_bytes(replica)) };
        let is_crowded = replica.long_record_bytes() > room.max(max_bytes / COMPACTED_PART);
        if !is_crowded {
            self.generation = None;
        }
        if count(&mut self.crowded, is_crowded) % ROUNDS_PER_LOOK != 1 {
            return None;
        }
        let generation = replica.record_generation();
        let looks = count(&mut self.looks, self.generation.replace(generation) == Some(generation));
        let retry_looks = if generation == 0 { 0 } else { RETRY_LOOKS };
        // Each replica waits longer than the one before it, so that usually one proposes.
        (looks >= retry_looks + u32::from(replica.id().0)).then_some(generation)
    }
}

/// Returns the approximate memory of the store, in bytes. Short records beyond the keys do not count:
/// sweeps bound them, and a store without room could never reach its next sweep.
fn store_bytes(replica: &Replica<Store>) -> u64 {
    let store = replica.machine();
    let records = replica.write_records().min(store.len()) as u64;
    store.bytes()
        + store.len() as u64 * KEY_BYTES
        + records * RECORD_BYTES
        + replica.long_record_bytes()
}

/// The most bytes that a request adds to the store.
#[derive(Clone, Copy, Debug, Default)]
struct Growth {
    /// For keys and values.
    values: u64,
    /// For the record of a named write. These may exceed the quota a little, so that a full store still
    /// accepts writes that do not let a value grow.
    records: u64,
}

impl Sum for Growth {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, it| Self {
            values: sum.values + it.values,
            records: sum.records + it.records,
        })
    }
}

/// Returns the growth of the present store. A repetition adds nothing: its client must learn the outcome of
/// the first request.
fn growth(replica: &Replica<Store>, request: &ClientRequest) -> Growth {
    let ClientRequest { id, operation } = request;
    let command = id.clone().map(|request| Command { request, operation: operation.clone() });
    if command.is_some_and(|command| replica.is_repetition(&command))
        || frees_space(replica.machine(), operation)
    {
        return Growth::default();
    }
    growth_in(request, |key| replica.machine().get(key).map(Value::len))
}

/// Returns whether a write would make the keys and values smaller now, and cannot make them larger later.
fn frees_space(store: &Store, operation: &Operation) -> bool {
    let compare = |operations: &[Operation]| {
        let changes: BTreeMap<_, _> = operations.iter().filter_map(Operation::change).collect();
        let size = |key: &str, value: Option<&Value>| {
            value.map_or(0, |value| (key.len() + value.len()) as u64 + KEY_BYTES)
        };
        let before: u64 = changes.keys().map(|key| size(key, store.get(key))).sum();
        let after: u64 = changes.iter().map(|(key, value)| size(key, *value)).sum();
        after.cmp(&before)
    };
    let Operation::Transaction(transaction) = operation else {
        return compare(std::slice::from_ref(operation)).is_lt();
    };
    let holds = |Condition { key, value, is_equal }: &Condition| {
        (store.get(key) == value.as_ref()) == *is_equal
    };
    let succeeds = transaction.conditions().iter().all(holds);
    compare(transaction.branch(succeeds)).is_lt() && compare(transaction.branch(!succeeds)).is_le()
}

/// Returns the growth of a store whose values have these lengths. A transaction may take either branch.
fn growth_in(request: &ClientRequest, length_of: impl Fn(&str) -> Option<usize>) -> Growth {
    let record = if request.id.is_some() { RECORD_BYTES } else { 0 };
    let of_put = |operation: &Operation| {
        let Operation::Put(key, value) = operation else { return 0 };
        match length_of(key) {
            Some(present) => value.len().saturating_sub(present) as u64,
            None => operation.size() as u64 + KEY_BYTES + record,
        }
    };
    let values = match &request.operation {
        Operation::Transaction(it) => {
            let of_branch = |succeeded| it.branch(succeeded).iter().map(&of_put).sum::<u64>();
            of_branch(true).max(of_branch(false))
        }
        operation => of_put(operation),
    };
    let records = request.id.as_ref().map_or(0, |id| record_growth_max(id, &request.operation));
    Growth { values, records }
}

/// Records may exceed the quota by this part of it.
const SLACK: u64 = 16;

/// Long records are worth a compaction if they take more than this part of the quota.
const COMPACTED_PART: u64 = 64;

/// The looks between two compactions. No compaction drops the answer of a younger write.
const RETRY_LOOKS: u32 = 5;

/// Enough rounds for three compactions.
const PRESSURE_ROUNDS: u32 = 40 * ROUNDS_PER_LOOK;

/// The rounds between two looks at the records, about a second.
const ROUNDS_PER_LOOK: u32 = 7;

/// The memory for a key in the store besides its text and its value, in bytes.
const KEY_BYTES: u64 = 192;

/// The memory for the record of a key that named clients have written a few times, in bytes.
const RECORD_BYTES: u64 = 320;
