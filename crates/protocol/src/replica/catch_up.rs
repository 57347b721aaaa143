//! Catching up: a replica that has missed decisions fetches them from a replica that has them, up
//! to 256 of a row at a time. If a request or its reply is lost, the next progress report triggers
//! a new request. Recovery continues in parallel, with longer delays.
//!
//! No replica repeats a Commit. A replica that restarts, or whose links were interrupted, therefore
//! asks the others whether it has missed decisions. Otherwise it would lack them until it must
//! execute a command that depends on them, which never happens in an idle cluster.

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::id::{InstanceId, ReplicaId};
use crate::instance::Instance;
use crate::message::{Fetch, Message};
use crate::quorum::ReplicaSet;
use crate::replica::{Output, Replica, send};
use crate::thresholds::Threshold;
use crate::time::Time;

/// A request for missed decisions of one row.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Fetching {
    /// The replica that was asked.
    pub(super) from: ReplicaId,
    /// The end of the requested slots, exclusive.
    pub(super) asked: u64,
    /// The end of all missed slots, exclusive.
    pub(super) end: u64,
    /// The committed prefix of the row when this replica last checked the progress of the request.
    pub(super) committed: u64,
    /// The size of the keys and values received so far, in bytes.
    pub(super) bytes: u64,
}

impl<M: StateMachine> Replica<M> {
    /// Asks replicas whose messages may have been lost for their progress.
    pub(super) fn request_progress(&mut self, peers: ReplicaSet, out: &mut Vec<Output>) {
        if self.options.rules.is_first_release {
            return;
        }
        let executed = self.executed_prefixes();
        // The last executed instance of the first row that has one.
        let last = executed.iter().next().unwrap_or(InstanceId::new(self.options.id, 0));
        let request = self.progress_report(last, true);
        send(peers.iter(), &request, out);
        // Earlier requests may have been lost as well.
        self.fetching.clear();
        self.progress_requested = peers.iter().chain(self.progress_requested.iter()).collect();
    }

    /// Fetches decisions that `from` has and this replica lacks. `known` are the prefixes that
    /// `from` has. If messages may have been `lost`, this replica fetches every missing decision;
    /// otherwise only from `fetch_after` missing decisions on.
    pub(super) fn fetch_missed(
        &mut self,
        now: Time,
        from: ReplicaId,
        known: &Dependencies,
        lost: bool,
        out: &mut Vec<Output>,
    ) {
        let replicas = self.options.quorums.replicas();
        let decided = Dependencies::from_prefixes(|row| self.execution.committed(row), replicas);
        // The sum over all rows. With large commands, replicas may retain fewer instances per row.
        let minimum = if lost { 1 } else { self.options.retention.fetch_after.max(1) };
        if known.slots_beyond(&decided) < minimum {
            return;
        }
        for row in ReplicaId::all(replicas) {
            let (decided, end) = (decided.prefix(row), known.prefix(row));
            if end <= decided {
                continue;
            }
            match self.fetching.get_mut(&row) {
                // Decisions are arriving.
                Some(fetching) if fetching.committed < decided => fetching.committed = decided,
                // Another replica has already answered the same question.
                Some(_) if lost => {}
                _ => self.fetch(row, from, end, out),
            }
            if lost {
                // If the reply is lost too, this replica recovers the first missing instance and
                // then requests the rest.
                self.schedule_recovery(now, InstanceId::new(row, decided));
            }
        }
    }

    /// Requests the first part of the missing decisions of a row before slot `end`.
    pub(super) fn fetch(
        &mut self,
        row: ReplicaId,
        from: ReplicaId,
        end: u64,
        out: &mut Vec<Output>,
    ) {
        let committed = self.execution.committed(row);
        let asked =
            end.min(committed.saturating_add(self.options.thresholds[Threshold::FetchSize]));
        self.fetching.insert(row, Fetching { from, asked, end, committed, bytes: 0 });
        let fetch = Fetch { instance: InstanceId::new(row, committed), until: asked - 1 };
        out.push(Output::Send { to: from, message: Message::Fetch(fetch) });
    }

    /// Requests the next part once a decision completes the current one: all requested decisions
    /// have arrived, or enough bytes for the sender to have stopped.
    pub(super) fn fetch_next_part(&mut self, decision: InstanceId, out: &mut Vec<Output>) {
        let row = decision.replica;
        let decided = self.execution.committed(row);
        let Some(fetching) = self.fetching.get_mut(&row) else { return };
        if decision.slot < fetching.asked && !self.options.rules.is_first_release {
            fetching.bytes += self.durable.instances.get(decision).map_or(0, Instance::bytes);
        }
        if decided < fetching.asked
            && fetching.bytes <= self.options.thresholds[Threshold::FetchBytes]
        {
            return;
        }
        let (from, end) = (fetching.from, fetching.end);
        let end = end.max(self.executed_prefix_of(from, row));
        self.fetching.remove(&row);
        if decided < end {
            self.fetch(row, from, end, out);
        }
    }

    fn executed_prefix_of(&self, replica: ReplicaId, row: ReplicaId) -> u64 {
        self.durable.executed_by[replica.index()].prefix(row)
    }

    /// Fetches the instances of a row from `on` to `end`, if they are many. This replica knows them
    /// only as dependencies. It asks the leader of the row, which knows the row best.
    pub(super) fn fetch_unknown(&mut self, on: InstanceId, end: u64, out: &mut Vec<Output>) {
        let row = on.replica;
        if end >= on.slot.saturating_add(self.options.retention.fetch_after.max(1))
            && !self.fetching.contains_key(&row)
        {
            let from = if row == self.options.id { self.peers().next() } else { Some(row) };
            self.fetch(row, from.expect("a cluster has other replicas"), end, out);
        }
    }

    /// Sends the requested decisions that this replica has.
    pub(super) fn on_fetch(&self, from: ReplicaId, message: &Fetch, out: &mut Vec<Output>) {
        let Fetch { instance: InstanceId { replica: row, slot: first }, until } = *message;
        let last =
            until.min(first.saturating_add(self.options.thresholds[Threshold::FetchSize] - 1));
        let requested = self.durable.instances.row_from(row, first);
        let requested = requested.take_while(|(slot, _)| *slot <= last);
        let instances = requested.map(|(slot, instance)| (InstanceId::new(row, slot), instance));
        self.send_decisions(from, instances, out);
    }

    /// Sends the decisions among these instances, as many as one reply may contain.
    pub(super) fn send_decisions<'a>(
        &self,
        to: ReplicaId,
        instances: impl Iterator<Item = (InstanceId, &'a Instance)>,
        out: &mut Vec<Output>,
    ) {
        let mut bytes = 0;
        for (_, (id, instance)) in (0..self.options.thresholds[Threshold::FetchSize]).zip(instances)
        {
            if bytes > self.options.thresholds[Threshold::FetchBytes] {
                break;
            }
            if let Some(decision) = (self.options.rules.decision)(id, instance) {
                bytes += instance.bytes();
                out.push(Output::Send { to, message: Message::Commit(decision) });
            }
        }
    }
}
