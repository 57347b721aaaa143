//! Truncation: replicas report what they have executed, and each one removes from its log what all
//! of them have executed, except for the last commands of each row.
//!
//! Every replica executes an undecided instance after the truncated ones, with or without a dependency
//! on them. But a recovery may have chosen a no-op *because* this replica knows a conflict, and will
//! therefore never confirm the proposal. A replica that forgets instances thus adds them to its
//! [fence](crate::durable::Durable::fence). `docs/protocol.md` has the argument.
//!
//! A replica must never execute again what it has reported as executed. Its store must therefore
//! survive a crash from its first report on.

use crate::attributes::Dependencies;
use crate::command::StateMachine;
use crate::event::Event;
use crate::id::{InstanceId, ReplicaId};
use crate::instance::Phase;
use crate::log_size::LogSize;
use crate::message::{Executed, Message};
use crate::replica::{Output, Replica, send};
use crate::thresholds::Threshold;
use crate::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the executed prefix of each row.
    pub fn executed_prefixes(&self) -> Dependencies {
        let replicas = self.options.quorums.replicas();
        Dependencies::from_prefixes(|row| self.execution.executed(row), replicas)
    }

    /// Whether this replica has truncated an instance.
    pub(super) fn is_truncated(&self, id: InstanceId) -> bool {
        self.durable.truncated.contains(id)
    }

    /// Reports progress to all replicas after every `gossip_every` commands or `gossip_bytes`
    /// bytes. `last` is the instance that was executed last.
    pub(super) fn gossip(&mut self, last: InstanceId, out: &mut Vec<Output>) {
        let every = self.options.retention.gossip_every.max(1);
        if self.unreported.commands >= every
            || self.unreported.bytes >= self.options.retention.gossip_bytes.max(1)
        {
            // After a report due to bytes, the count of commands continues.
            self.unreported = LogSize { commands: self.unreported.commands % every, bytes: 0 };
            self.broadcast_progress(last, out);
            self.maybe_truncate(out);
        }
    }

    /// Sends a progress report to all other replicas.
    pub(super) fn broadcast_progress(&mut self, last: InstanceId, out: &mut Vec<Output>) {
        let message = self.progress_report(last, false);
        send(self.peers(), &message, out);
    }

    /// Returns a progress report. `catching_up` asks the receiver to reply with its own progress.
    /// From now on, the store must survive a crash.
    pub(super) fn progress_report(&mut self, instance: InstanceId, catching_up: bool) -> Message {
        self.durable.has_reported = true;
        let (executed, decided) = (self.executed_prefixes(), self.last_decided());
        let truncated = self.durable.truncated;
        Message::Executed(Box::new(Executed {
            instance,
            executed,
            decided,
            truncated,
            catching_up,
        }))
    }

    /// Returns, for each row, the prefix that ends with the last committed instance. It may contain
    /// undecided instances.
    fn last_decided(&self) -> Dependencies {
        let last = |row: ReplicaId| {
            let prefix = self.execution.committed(row);
            let beyond = self.durable.instances.row_from(row, prefix);
            let mut decided = beyond.filter(|(_, instance)| instance.phase.is_committed());
            decided.next_back().map_or(prefix, |(slot, _)| slot + 1)
        };
        Dependencies::from_prefixes(last, self.options.quorums.replicas())
    }

    /// Handles a progress report from another replica.
    pub(super) fn on_executed(
        &mut self,
        now: Time,
        from: ReplicaId,
        message: &Executed,
        out: &mut Vec<Output>,
    ) {
        let executed = &mut self.durable.executed_by[from.index()];
        executed.merge(&message.executed);
        let executed = *executed;
        self.truncated_by[from.index()].merge(&message.truncated);
        if self.is_lagging(from) {
            self.lagging = self.find_lagging();
        }
        self.forget_installed();
        if self.is_lagging(from) {
            self.send_truncated(from, out);
        } else if message.catching_up
            && let Some(last) = self.last_decided().first_beyond(&executed)
        {
            let answer = self.progress_report(last, false);
            out.push(Output::Send { to: from, message: answer });
        }
        self.maybe_truncate(out);
        // A few missing decisions are normally on their way. After an interruption they may be
        // lost.
        let lost = self.progress_requested.remove(from) || message.catching_up;
        let mut known = if lost { message.decided } else { executed };
        if self.options.rules.is_first_release {
            known = self.rows_to_fetch(&known);
        }
        self.fetch_missed(now, from, &known, lost, out);
    }

    /// Truncates the log if enough instances can go.
    ///
    /// Does nothing while a recovery of this replica validates or waits: it depends on the
    /// decisions of other instances, and a truncated one no longer shows whether it was a no-op.
    pub(super) fn maybe_truncate(&mut self, out: &mut Vec<Output>) {
        if !self.validating.is_empty() {
            return;
        }
        let own = self.executed_prefixes();
        self.release_snapshot(&own);
        let mut by_all = own;
        for peer in self.peers() {
            let executed = &self.durable.executed_by[peer.index()];
            by_all = (self.options.rules.truncates)(&by_all, executed);
        }
        if !self.durable.truncated.covers(&by_all) {
            let by_all = self.without_retained(&by_all);
            if self.is_worth_truncating(&by_all) {
                self.truncate(&by_all, out);
            }
        }
        self.truncate_without_lagging(&own, out);
    }

    /// Shortens the prefixes in `executed` so that each row retains its last `retain` commands, or
    /// fewer if these exceed `retain_bytes`, and what the receivers of a snapshot need.
    pub(super) fn without_retained(&self, executed: &Dependencies) -> Dependencies {
        let executed = self.without_snapshot_tail(executed);
        let replicas = self.options.quorums.replicas();
        let truncated = &self.durable.truncated;
        let last = |row: ReplicaId| {
            let end = executed.prefix(row).max(truncated.prefix(row));
            let LogSize { commands, bytes } = self.retained[row.index()];
            let mut commands = commands.saturating_sub(self.options.retention.retain);
            let mut bytes = bytes.saturating_sub(self.options.retention.retain_bytes);
            if end == truncated.prefix(row) || commands == 0 && bytes == 0 {
                return truncated.prefix(row);
            }
            let excess = self.durable.instances.row(row).take_while(|(slot, instance)| {
                let fits = *slot < end && (instance.weight() <= commands || bytes > 0);
                commands = commands.saturating_sub(instance.weight());
                bytes = bytes.saturating_sub(instance.bytes());
                fits
            });
            excess.last().map_or(truncated.prefix(row), |(slot, _)| slot + 1)
        };
        Dependencies::from_prefixes(last, replicas)
    }

    /// Whether truncating up to `up_to` removes enough to be worth the work.
    pub(super) fn is_worth_truncating(&self, up_to: &Dependencies) -> bool {
        let size = self.options.thresholds[Threshold::TruncationSize];
        let stride = (self.options.retention.retain / 4).clamp(1, size);
        let truncated = &self.durable.truncated;
        let slots = up_to.slots_beyond(truncated);
        if slots == 0 || slots >= stride {
            return slots > 0;
        }
        // These are few instances, so reading them is cheap.
        let rows = ReplicaId::all(self.options.quorums.replicas());
        let removed = rows.flat_map(|row| {
            let retained = self.durable.instances.row_from(row, truncated.prefix(row));
            retained.take_while(move |(slot, _)| *slot < up_to.prefix(row))
        });
        let bytes: u64 = removed.map(|(_, instance)| instance.bytes()).sum();
        bytes > self.options.retention.retain_bytes / 4
    }

    /// Truncates each row up to `up_to`.
    pub(super) fn truncate(&mut self, up_to: &Dependencies, out: &mut Vec<Output>) {
        let before = self.durable.truncated;
        self.durable.truncated.merge(up_to);
        let after = self.durable.truncated;
        for row in ReplicaId::all(self.options.quorums.replicas()) {
            for slot in before.prefix(row)..after.prefix(row) {
                let instance = self.durable.instances.remove(InstanceId::new(row, slot));
                let instance = instance.expect("an executed instance stays until its truncation");
                debug_assert_eq!(instance.phase, Phase::Executed, "truncated before execution");
                self.retained[row.index()] -= LogSize::of(&instance);
                self.note_truncation(InstanceId::new(row, slot), instance);
            }
        }
        self.lagging = self.find_lagging();
        self.forget_keys();
        self.emit(out, || Event::Truncated { up_to: after, lagging: self.lagging });
    }

    /// Forgets the keys that only truncated instances access, if there may be many such keys.
    /// Checking this for each truncated command would cost a lookup of its key.
    ///
    /// The fence takes the place of the forgotten keys. A proposal takes the fast path only if it
    /// covers the fence, which it does if its leader has truncated as much. This replica therefore
    /// forgets a key only after all other replicas have truncated these instances as well. Lagging
    /// replicas do not count: their requests are ignored.
    fn forget_keys(&mut self) {
        let growth = self.options.thresholds[Threshold::KeyGrowth];
        if !self.keys.has_grown(growth, self.options.retention.retain) {
            return;
        }
        let mut truncated = self.durable.truncated;
        for peer in self.peers().filter(|peer| !self.is_lagging(*peer)) {
            let theirs = &self.truncated_by[peer.index()];
            truncated = (self.options.rules.forgets_keys)(&truncated, theirs);
        }
        let Self { keys, index, execution, durable, options, .. } = self;
        let freed = keys.free_unused(|key| !index.forget(key, &truncated));
        if !freed.is_empty() {
            (options.rules.extends_fence)(&mut durable.fence, &truncated);
        }
        for key in freed {
            execution.forget(*key);
        }
    }
}
