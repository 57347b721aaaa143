//! The start of an epoch, after the drain or with a snapshot, and the messages between two epochs.
//!
//! A replica that is behind fetches the latest epoch that names it, also after a removal. But the only replica that has
//! started this epoch may fail, and the previous drain may then need the fetching replica's vote. After a whole timer
//! period without news of the latest epoch, the replica therefore follows an earlier one again.

use std::sync::Arc;

use crate::event::{ChangeEvent, Reason};
use crate::image::{ChangeImage, LaterEpoch};
use crate::membership::{Participant, address};
use crate::replica::{Input, Output, Replica, require};
use crate::terms::command::StateMachine;
use crate::terms::epoch::{Epoch, Standing};
use crate::terms::id::{InstanceId, ReplicaId};
use crate::terms::message::{ChangeMessage, Fetch, Message, MessageKind};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::thresholds::Threshold;

/// The replica that starts an epoch.
impl<M: StateMachine> Participant<M> {
    /// E1: starts the next epoch after the drain, if this replica is a member of it.
    pub(super) fn complete(&mut self, now: Time, next: &Arc<Epoch>, out: &mut Vec<Output>) {
        if !self.is_named(next) {
            return self.stop_if_established(next, ReplicaSet::NONE, out);
        }
        self.report(ChangeEvent::Started(next.clone()), out);
        let (previous, deferred) = self.replica.start_epoch(now, next);
        self.announce(now, next, out);
        self.change.previous = previous.into();
        self.replica.lead_deferred(now, deferred, out);
    }

    /// E2: ends the change, and tells the previous and the present members.
    fn announce(&mut self, now: Time, epoch: &Epoch, out: &mut Vec<Output>) {
        let later = std::mem::take(&mut self.change).later.filter(|it| *it.epoch == *epoch);
        self.learner = None;
        self.add_started(later.map_or(ReplicaSet::NONE, |it| it.started), out);
        self.replica.avoid_unstarted(now);
        self.send_started(ReplicaSet::all(epoch.members.len().max(epoch.previous_size)), out);
    }

    /// E3: records that members have started the present epoch.
    pub(super) fn record_started(&mut self, started: ReplicaSet, out: &mut Vec<Output>) {
        let new = started.without(self.membership().started);
        let Some(epoch) = self.membership().epoch.as_ref().filter(|_| !new.is_empty()) else {
            return;
        };
        let removed = ReplicaSet::all(epoch.previous_size).without(self.replica.others());
        if self.add_started(new, out) {
            self.send_started(removed, out);
        }
        self.replica.welcome(new, out);
    }

    /// Returns whether these members establish the epoch.
    fn add_started(&mut self, started: ReplicaSet, out: &mut Vec<Output>) -> bool {
        let own = self.replica.membership_mut();
        let was_established = own.is_established();
        own.started = own.started | started;
        let established = own.epoch.clone().filter(|_| !was_established && own.is_established());
        established.map(|epoch| self.report(ChangeEvent::Established(epoch), out)).is_some()
    }

    /// Reports the present epoch, unless it is the first one.
    pub(super) fn send_started(&self, receivers: ReplicaSet, out: &mut Vec<Output>) {
        if let Some(epoch) = self.membership().epoch.clone() {
            let started = self.membership().started;
            self.send(receivers, ChangeMessage::Started { epoch, started }, out);
        }
    }

    /// E4: answers a message of an earlier epoch, but never with a vote.
    pub(super) fn on_earlier(
        &self,
        from: ReplicaId,
        epoch: u64,
        message: &Message,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        if let Message::Fetch(Fetch { instance, until }) = *message
            && epoch + 1 == self.membership().number()
            && !self.change.previous.is_empty()
        {
            let (first, previous) = (out.len(), &self.change.previous);
            let rest = previous[previous.partition_point(|it| it.instance < instance)..].iter();
            let requested =
                rest.take_while(|it| it.instance <= InstanceId { slot: until, ..instance });
            self.replica.send_commits(from, requested.cloned(), out);
            address(&mut out[first..], epoch);
            return Ok(());
        }
        // A replica that has lost its disk asks under the ID of a member that has started.
        let asks = message.kind() == MessageKind::FetchEpoch;
        if asks || !self.membership().started.contains(from) {
            self.send_started(from.into(), out);
        }
        require(asks, Reason::OtherEpoch)
    }

    /// Drops the decisions of the previous epoch with the first truncation of this one.
    pub(super) fn forget_previous(&mut self) {
        if !self.change.previous.is_empty()
            && self.replica.durable().truncated != self.membership().base()
        {
            self.change.previous = Arc::default();
        }
    }
}

/// The replica that others have left behind.
impl<M: StateMachine> Participant<M> {
    /// Handles the report that replicas have started this epoch or a later one.
    pub(super) fn on_started(
        &mut self,
        now: Time,
        from: ReplicaId,
        epoch: &Arc<Epoch>,
        started: ReplicaSet,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        require(from.index() < epoch.members.len(), Reason::NotAMember)?;
        let (own, is_named) = (self.membership(), self.is_named(epoch));
        let has_started = is_named && started.contains(self.replica.id());
        if !self.rules().is_new(epoch.number, own.number(), has_started) {
            // Otherwise this replica has an old copy of its state, and has forgotten its votes.
            require(own.epoch.as_ref() == Some(epoch), Reason::NotAMember)?;
            self.record_started(started, out);
            return Ok(());
        }
        require(self.replica.options().permits_size(epoch.members.len()), Reason::OtherEpoch)?;
        if own.is_member() && epoch.number == own.number() + 1 && own.decision().is_none() {
            self.close(now, epoch.clone(), out)?;
        }
        if is_named {
            if let Standing::Removed(_) = self.membership().standing {
                // It was admitted again while it still joined. It has kept its votes, as in a crash.
                self.replica.membership_mut().standing = Standing::Member;
            }
            return self.follow(now, from, epoch, started, out);
        }
        self.change.foreign = epoch.number;
        self.stop_if_established(epoch, started, out);
        Ok(())
    }

    /// E5: asks a replica that has started a later epoch for the rest of the cut, or for a snapshot.
    fn follow(
        &mut self,
        now: Time,
        from: ReplicaId,
        epoch: &Arc<Epoch>,
        started: ReplicaSet,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        if let Some(later) = &mut self.change.later {
            if later.epoch == *epoch {
                // The first replica may lack the previous log.
                let asks_again = !later.started.contains(from);
                (later.from, later.started, later.unheard) =
                    (from, later.started | started | from.into(), 0);
                if asks_again && self.learner.is_none() {
                    self.replica.fetch_cut(from, &epoch.cut(), out);
                }
                return Ok(());
            }
            // The only replica of the latest epoch may have failed. The epoch before it then needs this one.
            require(epoch.number > later.epoch.number || later.unheard > 1, Reason::OtherEpoch)?;
        }
        let executed = self.replica.executed();
        self.change.later =
            Some(LaterEpoch { epoch: epoch.clone(), from, started, executed, unheard: 0 });
        (self.learner, self.change.due, self.change.tries) = (None, None, 0);
        if self.membership().decision() == Some(epoch) && self.replica.missing().is_none() {
            self.replica.fetch_cut(from, &epoch.cut(), out);
        } else {
            self.begin_learning(now, from, epoch, out);
        }
        Ok(())
    }

    fn begin_learning(
        &mut self,
        now: Time,
        from: ReplicaId,
        epoch: &Arc<Epoch>,
        out: &mut Vec<Output>,
    ) {
        self.report(ChangeEvent::Fetching(epoch.clone(), from), out);
        let (first, mut learner) = (out.len(), self.replica.learner(now, epoch));
        learner.fetch_base(now, from, out);
        address(&mut out[first..], epoch.number);
        self.learner = Some(Box::new(learner));
    }

    /// Whether a message is a part of the snapshot that this replica fetches.
    pub(super) fn expects_part(&self, epoch: u64, kind: MessageKind) -> bool {
        kind == MessageKind::SnapshotPart
            && self.learner().is_some_and(|it| it.durable().membership().number() == epoch)
    }

    /// Handles a message of a later epoch.
    pub(super) fn on_later(
        &mut self,
        now: Time,
        from: ReplicaId,
        epoch: u64,
        message: Message,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let kind = message.kind();
        match &mut self.change.later {
            // Its sender may not have started either.
            _ if kind == MessageKind::FetchSnapshot => {}
            Some(later) if later.epoch.number == epoch => later.unheard = 0,
            _ if self.change.foreign == epoch => return Err(Reason::NotAMember),
            _ => self.send(from.into(), ChangeMessage::FetchEpoch, out),
        }
        let fits = |it: &Replica<M>| it.others().contains(from) && it.range().message(&message);
        require(
            self.expects_part(epoch, kind) && self.learner().is_some_and(fits),
            Reason::OtherEpoch,
        )?;
        self.step_learner(now, Input::Receive { from, message }, out);
        Ok(())
    }

    /// E6: passes an input to the learner. With its snapshot, it takes the place of the replica.
    pub(super) fn step_learner(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        let (Some(learner), Some(later)) = (&mut self.learner, &self.change.later) else { return };
        let (epoch, mut outputs) = (later.epoch.clone(), Vec::new());
        learner.step(now, input, &mut outputs);
        address(&mut outputs, epoch.number);
        let Some(learner) = self.learner.take_if(|it| it.installed_snapshots() > 0) else {
            return out.append(&mut outputs);
        };
        let mut open = std::mem::replace(&mut self.replica, *learner).open_commands();
        self.report(ChangeEvent::Entered(epoch.clone()), out);
        out.append(&mut outputs);
        self.announce(now, &epoch, out);
        open.retain(self.rules().proposes_open);
        self.replica.step(now, Input::Propose(open), out);
    }

    /// Asks again who has started. Fetches a snapshot if the drain makes no progress after a second Fetch.
    pub(super) fn repeat_start(&mut self, now: Time, out: &mut Vec<Output>) {
        let executed = self.replica.executed();
        if let Some(later) = &mut self.change.later {
            let LaterEpoch { epoch, from, started, executed: before, .. } = later.clone();
            (later.executed, later.unheard) = (executed, later.unheard.saturating_add(1));
            let all = ReplicaSet::all(epoch.members.len().max(epoch.previous_size));
            self.send(all, ChangeMessage::FetchEpoch, out);
            if self.learner.is_none() && before == executed {
                if self.change.tries > 1 {
                    self.begin_learning(now, from, &epoch, out);
                } else {
                    started.iter().for_each(|peer| self.replica.fetch_cut(peer, &epoch.cut(), out));
                }
            }
        } else if self.awaits_starts()
            || self.membership().decision().is_some_and(|it| !self.is_named(it))
        {
            self.send(self.replica.others(), ChangeMessage::FetchEpoch, out);
        }
    }

    /// Whether to ask who has started the present epoch. After a majority has, the others get only a few
    /// reminders, so that an idle cluster comes to rest.
    pub(super) fn awaits_starts(&self) -> bool {
        let (own, most) =
            (self.membership(), self.replica.options().thresholds[Threshold::RecoveryResends]);
        let lacks_one = own.epoch.as_ref().is_some_and(|it| own.started.len() < it.members.len());
        !own.is_established() || lacks_one && u64::from(self.change.tries) <= most
    }

    /// Lets a joining replica ask whether it has missed an epoch that names it.
    pub(super) fn ask_for_admission(&self, peers: ReplicaSet, out: &mut Vec<Output>) {
        if self.membership().standing == Standing::Joining {
            self.send(peers, ChangeMessage::FetchEpoch, out);
        }
    }

    /// E8: ends all work for the epochs before one that lacks this replica, once they are not needed.
    fn stop_if_established(
        &mut self,
        epoch: &Arc<Epoch>,
        started: ReplicaSet,
        out: &mut Vec<Output>,
    ) {
        if !self.rules().stops(epoch, started)
            || self.later().is_some_and(|it| it.number > epoch.number)
        {
            return;
        }
        (self.learner, self.change) =
            (None, ChangeImage { foreign: epoch.number, ..ChangeImage::default() });
        if self.membership().is_member() {
            self.replica.membership_mut().standing = Standing::Removed(epoch.clone());
            self.replica.abandon_work();
            self.report(ChangeEvent::Removed(epoch.clone()), out);
        }
    }

    fn is_named(&self, epoch: &Epoch) -> bool {
        self.rules().is_named(epoch, self.replica.id(), self.membership().incarnation)
    }
}
