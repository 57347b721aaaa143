//! The rounds of a replica in its own process. In each one it looks for what no message would tell it: that a
//! decision is lost, that its disk hangs, or that it has waited for too long.

use std::time::Duration;

use tokio::time::Instant;

use crate::net::peers::heartbeat::{Flow, Pulse, Role};
use crate::net::peers::link::PeerLink;
use crate::net::peers::reachability::PROBE_INTERVAL;
use crate::replica::driver::Driver;
use crate::replica::driver::lag::ProgressHistory;
use crate::replica::driver::stragglers::Blockers;
use crate::replica::peer_health::{Neighbours, count};
use crate::replica::status::Vitals;
use epaxos_protocol::node::MessageGate;
use epaxos_protocol::replica::Replica;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{InstanceId, REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::time::Time;

/// What the rounds have found. Each number says for how many of them something has lasted.
#[derive(Debug, Default)]
pub(super) struct Rounds {
    /// When the next one is due. `None` if all replicas share this process.
    pub due: Option<Instant>,
    pub neighbours: Neighbours,
    pub vitals: Vitals,
    pub history: ProgressHistory,
    pub blockers: Blockers,
    /// Whether entries of the journal wait for the disk, and none has reached it since the last round.
    pub is_writing: bool,
    /// The entries that the storage has received, and those that it has stored.
    pub entries: (u64, u64),
    writing: u32,
    sealed: u32,
    /// For the first undecided slot of each row.
    undecided: [u32; REPLICAS_MAX],
    /// The epoch and the committed prefixes in the last round.
    progress: (u64, Dependencies),
    unready: u32,
}

impl Rounds {
    /// Returns for how long the disk has finished no write.
    pub(crate) fn disk_wait(&self) -> Duration {
        PROBE_INTERVAL * self.writing
    }

    /// Returns for how long the log has been sealed.
    pub(crate) fn seal_wait(&self) -> Duration {
        PROBE_INTERVAL * self.sealed
    }

    pub(crate) fn disk_hangs(&self) -> bool {
        self.disk_wait() >= DISK_WAIT_MAX
    }

    /// Returns what the replica has waited for so long that it does not count as ready.
    pub(crate) fn overdue(&self) -> Option<String> {
        if self.seal_wait() >= SEAL_WAIT_MAX {
            return Some(
                "the end of a membership change; 'epaxos-tui members' shows who is missing"
                    .to_owned(),
            );
        }
        let is_late =
            |row: &ReplicaId| PROBE_INTERVAL * self.undecided[row.index()] >= DECISION_WAIT_MAX;
        let row = ReplicaId::all(REPLICAS_MAX).find(is_late)?;
        Some(format!("the decision of {}", InstanceId::new(row, self.progress.1.prefix(row))))
    }
}

impl Driver {
    /// Makes a round, if one is due.
    pub(super) fn make_round(&mut self, now: Time) {
        if self.rounds.due.is_none_or(|due| due > Instant::now()) {
            return;
        }
        self.rounds.due = Some(Instant::now() + PROBE_INTERVAL);
        let (me, linked) = (self.id(), self.linked());
        let pulses = self.links.iter().map(|link| link.as_ref()?.contact()?.pulse().get());
        let pulses: Vec<_> = pulses.collect();
        self.rounds.neighbours.observe(me, linked, |id| pulses[id.index()]);
        self.judge_peers();
        self.count_waits();
        self.record_progress();
        self.follow_congestion();
        self.take_over_from_stragglers(now);
        self.flow.refusal = self.straggles(now);
        self.follow_hedges();
        self.flow.waiting.shed();
        self.locate_unreachable();
        if let Some(linker) = &self.linker {
            linker.admission.report_missing();
            if self.node.exclusion().is_some() {
                linker.admission.expire();
            }
        }
        if !self.node.gate().is_paused() {
            self.fetch_lost(now);
            self.node.point_out_withheld(now);
            self.end_stale_watches();
            self.free_records(now);
        }
        self.rounds.vitals.pulse.set(Some(self.pulse()));
        let figures = (!self.node.has_room()).then(|| (self.status(), self.statistics()));
        self.rounds.vitals.while_busy.send_replace(figures);
    }

    pub(super) fn judge_peers(&mut self) {
        let (peers, tolerated) = (self.peers(), self.peers().len() / 2);
        let deaf = self.rounds.neighbours.deaf().without(self.linked());
        let failed = self.rounds.neighbours.failed((self.unreachable | deaf) & peers, tolerated);
        // A replica that fetches a snapshot of a later epoch may have further peers.
        self.failed = failed | self.unreachable.without(peers);
    }

    fn count_waits(&mut self) {
        let Self { node, rounds, .. } = self;
        let is_pending = rounds.entries.0 > rounds.entries.1;
        count(&mut rounds.writing, std::mem::replace(&mut rounds.is_writing, is_pending));

        let (own, replica) = (node.host().membership(), node.host().replica());
        let runs = own.is_member() && !node.gate().is_paused();
        let progress =
            (own.number(), replica.map_or(Dependencies::NONE, Replica::committed_prefixes));
        let before = std::mem::replace(&mut rounds.progress, progress);
        count(&mut rounds.sealed, runs && own.seal.is_some() && before.0 == progress.0);
        let open = replica.map(Replica::open_rows).unwrap_or_default();
        for (row, waited) in ReplicaId::all(REPLICAS_MAX).zip(&mut rounds.undecided) {
            count(
                waited,
                runs && open.contains(row) && before.1.prefix(row) == progress.1.prefix(row),
            );
        }
    }

    /// Asks a peer for the decisions or the epoch that its pulse shows. No replica repeats a Commit, and the
    /// stream on which it was lost may never come back.
    fn fetch_lost(&mut self, now: Time) {
        let (me, (epoch, committed)) = (self.id(), &self.rounds.progress);
        let peer = self.rounds.neighbours.peer_to_ask(me, *epoch, committed);
        let (host, gate) = (self.node.host(), self.node.gate());
        // What a monitor holds or delays is not lost.
        let is_held = || gate.next_due().is_some() || !gate.held().is_empty();
        let takes_part = host.check_serves().is_ok() && self.node.exclusion().is_none();
        if let Some(peer) = peer.filter(|_| takes_part && !is_held()) {
            self.node.reconnect(now, peer.into());
        }
    }

    /// Ends the watches of a replica that cannot follow its cluster. Their clients would take old values for
    /// present ones.
    fn end_stale_watches(&mut self) {
        let why = self.obstacle().or_else(|| self.lag().map(Into::into));
        let waited = PROBE_INTERVAL * count(&mut self.rounds.unready, why.is_some());
        if let Some(why) = why.filter(|_| waited >= WATCH_WAIT_MAX) {
            self.node.end_watches(&why);
        }
    }

    fn pulse(&self) -> Pulse {
        let host = self.node.host();
        let is_present = host.is_up() && host.membership().is_member() && host.lagging().is_none();
        let role = if self.rounds.disk_hangs() {
            Role::Hangs
        } else if !is_present || self.node.exclusion().is_some() || self.node.gate().is_paused() {
            Role::Abstains
        } else if self.has_majority() {
            Role::Serves
        } else {
            Role::Votes
        };
        Pulse {
            role,
            epoch: host.membership().number(),
            reaches: self.linked(),
            vouches: self.rounds.neighbours.serving(),
            awaits: self.peers().without(self.started_peers()),
            decided: host.replica().map_or(Dependencies::NONE, Replica::last_decided),
            flow: Flow {
                sends_to: self.links_with(PeerLink::is_sending),
                congested: self.links_with(PeerLink::is_congested),
                is_behind: self.lag().is_some(),
                settled: self.rounds.history.settled(),
                received: self.flow.received,
            },
        }
    }
}

/// How long a write may take.
const DISK_WAIT_MAX: Duration = Duration::from_secs(3);

/// How long a change of the members may take. It needs a few round trips, or a recovery after a failure.
const SEAL_WAIT_MAX: Duration = Duration::from_secs(5);

/// How long an instance may stay undecided. That is enough for the first two attempts to recover it.
const DECISION_WAIT_MAX: Duration = Duration::from_secs(20);

/// How long a watch outlasts the readiness of its replica.
const WATCH_WAIT_MAX: Duration = Duration::from_secs(2);
