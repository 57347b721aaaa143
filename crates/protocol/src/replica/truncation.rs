//! Truncation: replicas report what they have executed, and each one removes from its log what all
//! of them have executed, except for the last commands of each row.
//!
//! Every replica executes an undecided instance after the truncated ones, with or without a dependency
//! on them. But a recovery may have chosen a no-op *because* this replica knows a conflict, and will
//! therefore never confirm the proposal. A replica that forgets instances thus adds them to its
//! [fence](crate::state::durable::Durable::fence). `docs/internals/safety.md` has the argument.
//!
//! A replica must never execute again what it has reported as executed. Its store must therefore
//! survive a crash from its first report on.
//!
//! The retention limits count commands and bytes, not instances, since one instance may have a thousand commands. A
//! replica truncates at least 16 instances at a time, or fewer if they are large or it retains few. If its index may
//! have many unused keys, it also forgets the keys that only truncated instances access.
//!
//! # Cost of the fence
//!
//! A proposal that does not cover the fence of an acceptor takes the slow path. Two rules make this rare, and safety
//! needs neither:
//!
//! * A leader adds all instances that it has truncated to its proposals, so `deps` names a slot in every truncated row.
//!   These instances are executed already, and delay nothing.
//! * A replica forgets keys only after all others, except lagging ones, have reported that they have truncated the
//!   instances of these keys.
//!
//! A `PreAccept` then misses a fence only if a later report of its leader has overtaken it, or if the fence has grown
//! for a restart, a snapshot or a lagging replica. The fast path returns when the leader has truncated as much.

use crate::event::Event;
use crate::replica::{Output, Replica};
use crate::state::log_size::LogSize;
use crate::terms::attributes::Dependencies;
use crate::terms::command::StateMachine;
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{Executed, Message};
use crate::terms::time::Time;

impl<M: StateMachine> Replica<M> {
    /// Returns the executed prefix of each row.
    pub fn executed_prefixes(&self) -> Dependencies {
        let replicas = self.options.quorums.replicas();
        Dependencies::from_prefixes(|row| self.execution.executed(row), replicas)
    }

    /// Returns the amount of the log that is executed and not truncated.
    pub fn retained(&self) -> LogSize {
        self.truncation.retained()
    }

    /// Reports progress to all replicas after every `gossip_every` commands or `gossip_bytes`
    /// bytes. `last` is the instance that was executed last.
    pub(super) fn gossip(&mut self, last: InstanceId, out: &mut Vec<Output>) {
        if self.truncation.take_report(&self.options.retention) {
            self.broadcast_progress(last, out);
            self.maybe_truncate(out);
        }
    }

    /// Sends a progress report to all other replicas.
    pub(super) fn broadcast_progress(&mut self, last: InstanceId, out: &mut Vec<Output>) {
        let message = self.progress_report(last, false);
        self.send(self.others(), &message, out);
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
    #[doc(hidden)]
    pub fn last_decided(&self) -> Dependencies {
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
        self.truncation.record_report(from, message, &mut self.durable, &self.options);
        let executed = self.durable.executed_by[from.index()];
        self.forget_installed();
        self.check_caught_up(message);
        if self.is_lagging(from) {
            self.send_truncated(from, out);
        } else if message.catching_up
            && let Some(last) = self.last_decided().first_beyond(&executed)
        {
            let answer = self.progress_report(last, false);
            out.push(Output::send(from, answer));
        }
        self.maybe_truncate(out);
        // A few missing decisions are normally on their way. After an interruption they may be
        // lost.
        let lost = self.fetches.record_progress(from) || message.catching_up;
        let known = self.rows_to_fetch(if lost { &message.decided } else { &executed });
        // A request to a replica that lacks the decisions would replace one to the snapshot's sender.
        let lacks = || !self.executed_prefixes().covers(&message.truncated);
        if !(self.closes_gap() && lacks()) {
            self.fetch_missed(now, from, &known, lost, out);
        }
    }

    /// Truncates the log if enough instances can go.
    ///
    /// Does nothing while a recovery of this replica validates or waits: it depends on the
    /// decisions of other instances, and a truncated one no longer shows whether it was a no-op.
    fn maybe_truncate(&mut self, out: &mut Vec<Output>) {
        if !self.attempts.validating().is_empty() {
            return;
        }
        let own = self.executed_prefixes();
        let Self { options, durable, truncation, snapshots, .. } = self;
        snapshots
            .release(durable, options, |it, most| truncation.retains_more(most, it, &own, durable));
        let by_all = self.options.others().fold(own, |by_all, peer| {
            self.rules.truncates(&by_all, &self.durable.executed_by[peer.index()])
        });
        if let Some(up_to) = self.excess(&by_all) {
            self.truncate(&up_to, out);
        }
        self.truncate_without_lagging(&own, out);
    }

    /// Returns how much of the `executed` prefixes neither the limits nor a snapshot retain. `None` if
    /// it is too little.
    pub(super) fn excess(&self, executed: &Dependencies) -> Option<Dependencies> {
        self.truncation.excess(&self.snapshots.unneeded(executed), &self.durable, &self.options)
    }

    /// Truncates each row up to `up_to`. May forget keys, whose place the fence then takes.
    pub(super) fn truncate(&mut self, up_to: &Dependencies, out: &mut Vec<Output>) {
        let Self { options, durable, truncation, unstored, .. } = self;
        truncation.truncate(up_to, durable, options, |id, instance| {
            if let Some(unstored) = unstored {
                unstored.note_truncation(id, instance);
            }
        });
        let forgettable = truncation.forgettable(durable, options);
        let forgotten = self.conflicts.forget_keys(&forgettable, options);
        if !forgotten.is_empty() {
            self.rules.extends_fence(&mut durable.fence, &forgettable);
        }
        for key in forgotten {
            self.execution.forget(*key);
        }
        let (up_to, lagging) = (durable.truncated, truncation.lagging());
        self.emit(out, || Event::Truncated { up_to, lagging });
    }
}
