//! Catching up: a replica that has missed decisions fetches them from a replica that has them, up
//! to 256 of a row at a time. If a request or its reply is lost, the next progress report triggers
//! a new request. Recovery continues in parallel, with longer delays.
//!
//! No replica repeats a Commit. A replica that restarts, or whose links were interrupted, therefore
//! asks the others whether it has missed decisions. Otherwise it would lack them until it must
//! execute a command that depends on them, which never happens in an idle cluster.
//!
//! It also asks when a peer opens another stream to it, or a heartbeat shows what it lacks:
//!
//! 1. It sends `Executed` with the flag *catching up*.
//! 2. A replica with decisions beyond the reported prefixes replies with `Executed`. The reply has the last decided
//!    slots, since a decision may not be executed yet.
//! 3. The first reply counts. The asking replica sends `Fetch` to its sender, for each row in which it lacks decisions.
//! 4. It receives up to 256 `Commit`s or about 1 MiB of keys and values, and then fetches the next part.
//!
//! A replica skips step 1 if it lacks 64 decisions or more: in all rows together according to an `Executed`, or in one
//! row that blocks an execution.

use crate::replica::{Deviation, Output, Replica};
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::instance::Instance;
use crate::terms::message::{Commit, Fetch, Message};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

impl<M: StateMachine> Replica<M> {
    /// Returns the prefix of each row in which this replica has all decisions.
    #[doc(hidden)]
    pub fn committed_prefixes(&self) -> Dependencies {
        Dependencies::from_prefixes(
            |row| self.execution.committed(row),
            self.options.quorums.replicas(),
        )
    }

    /// Returns the rows whose first undecided slot is in use, or is needed for an execution.
    #[doc(hidden)]
    pub fn open_rows(&self) -> ReplicaSet {
        let is_open = |row: &ReplicaId| {
            let first = InstanceId::new(*row, self.execution.committed(*row));
            self.durable.instances.get(first).is_some() || self.recoveries.contains(first)
        };
        ReplicaId::all(self.options.quorums.replicas()).filter(is_open).collect()
    }

    /// Asks replicas whose messages may have been lost for their progress.
    pub(super) fn request_progress(&mut self, peers: ReplicaSet, out: &mut Vec<Output>) {
        if !self.rules.requests_progress() {
            return;
        }
        let executed = self.executed_prefixes();
        // The last executed instance of the first row that has one.
        let last = executed.iter().next().unwrap_or(InstanceId::new(self.options.id, 0));
        let request = self.progress_report(last, true);
        out.extend(peers.iter().map(|to| Output::send(to, request.clone())));
        self.fetches.request_progress(peers);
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
        let decided = self.committed_prefixes();
        // The sum over all rows. With large commands, replicas may retain fewer instances per row.
        // A replica ignores messages beyond its reach, so it must not wait for a larger gap.
        let reach = self.options.thresholds[Threshold::SlotsAhead];
        let minimum = if lost { 1 } else { self.options.retention.fetch_after.min(reach).max(1) };
        if known.slots_beyond(&decided) < minimum {
            return;
        }
        for row in ReplicaId::all(replicas) {
            let (decided, end) = (decided.prefix(row), known.prefix(row));
            if end <= decided {
                continue;
            }
            if !lost && self.is_congested(row) && self.fetches.is_expected(now, row) {
                // With an open request, a replica outside server mode might not ask again either.
                if !self.fetches.is_open(row) {
                    out.push(Output::Deviate(Deviation::SkippedFetch));
                }
                continue;
            }
            // After a loss, another replica may have answered the same question.
            // After a snapshot, the link may be slow, and must not carry the reply twice.
            let is_asked = (lost || self.closes_gap()) && self.fetches.is_open(row);
            if !self.fetches.check_arriving(row, decided) && !is_asked {
                self.fetch(row, from, end, out);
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
        let first = InstanceId::new(row, self.execution.committed(row));
        let fetch = self.fetches.open(from, first, end, &self.options);
        out.push(Output::send(from, Message::Fetch(fetch)));
    }

    /// Requests the next part if a decision completes the current one.
    pub(super) fn fetch_next_part(&mut self, id: InstanceId, out: &mut Vec<Output>) {
        let (row, bytes) = (id.replica, self.durable.instances[id].bytes());
        let decided = self.execution.committed(row);
        if let Some((from, end)) = self.fetches.record_decision(id, bytes, decided, &self.options) {
            let end = end.max(self.durable.executed_by[from.index()].prefix(row));
            if decided < end {
                self.fetch(row, from, end, out);
            }
        }
    }

    /// Fetches the instances of a row from `on` to `end`, if they are many. This replica knows them
    /// only as dependencies. It asks the leader of the row, which knows the row best.
    pub(super) fn fetch_unknown(&mut self, on: InstanceId, end: u64, out: &mut Vec<Output>) {
        let row = on.replica;
        if end >= on.slot.saturating_add(self.options.retention.fetch_after.max(1))
            && !self.fetches.is_open(row)
            && !self.closes_gap()
        {
            let from =
                if row == self.options.id { self.options.others().next() } else { Some(row) };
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
        let instances = (0..self.options.thresholds[Threshold::FetchSize]).zip(instances);
        self.send_commits(
            to,
            instances.filter_map(|(_, (id, it))| self.rules.decision(id, it)),
            out,
        );
    }

    /// Sends as many of these decisions as one reply may contain.
    pub(crate) fn send_commits(
        &self,
        to: ReplicaId,
        decisions: impl Iterator<Item = Commit>,
        out: &mut Vec<Output>,
    ) {
        let mut bytes = 0;
        for (_, decision) in (0..self.options.thresholds[Threshold::FetchSize]).zip(decisions) {
            if bytes > self.options.thresholds[Threshold::FetchBytes] {
                break;
            }
            bytes += decision.payload.bytes();
            out.push(Output::send(to, Message::Commit(decision)));
        }
    }
}
