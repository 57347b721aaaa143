//! Changes of the members: a layer around the [`Replica`], which knows only one [epoch](crate::terms::epoch).
//!
//! ```text
//!            Seal              Closed               cut executed
//!   working ───────► sealed ───────────► draining ────────────────► working in the next epoch
//!                                                                      ▲
//!   joining, or left behind ───────────► fetching ─────────────────────┘
//!                             Started                 snapshot
//! ```
//!
//! 1. `seal`: a majority stops voting in new slots. It agrees on the next members, and on a *cut* that
//!    contains every slot in which a command can still be committed.
//! 2. The replica decides and executes the cut (`replica/epoch_end.rs`).
//! 3. `start`: the next epoch begins with the resulting store, and an empty log.
//!
//! This file routes the inputs. A [`Restartable`](crate::host::Restartable) runs the layer, and `docs/internals/membership.md` has
//! the rules and the argument for their safety.

mod image;
mod seal;
mod start;

use std::sync::Arc;

use crate::event::{ChangeEvent, Event, Reason, Timer};
use crate::image::ChangeImage;
use crate::replica::{Input, Output, Replica, require};
use crate::rules::membership::MembershipRules;
use crate::terms::command::StateMachine;
use crate::terms::epoch::{Epoch, Membership, Standing};
use crate::terms::id::ReplicaId;
use crate::terms::message::{ChangeMessage, Message, MessageKind};
use crate::terms::quorum::ReplicaSet;
use crate::terms::time::Time;
use crate::util::rng::random_number;

/// A replica across its epochs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Participant<M> {
    /// The replica of the present epoch. It gets no input unless it is a member.
    pub replica: Replica<M>,
    /// A replica of a later epoch that only fetches a snapshot, and then replaces the other one.
    learner: Option<Box<Replica<M>>>,
    /// What a crash loses of a change.
    change: ChangeImage,
}

/// The situation before a step.
struct StepStart {
    /// The position of its first output.
    first: usize,
    membership: Option<Arc<Membership>>,
    silent: ReplicaSet,
}

impl<M: StateMachine> Participant<M> {
    pub(crate) fn new(replica: Replica<M>) -> Self {
        Self { replica, learner: None, change: ChangeImage::default() }
    }

    /// Continues the change in which a replica has restarted. `restart` returns that replica.
    pub(crate) fn restart(
        now: Time,
        out: &mut Vec<Output>,
        restart: impl FnOnce(&mut Vec<Output>) -> Replica<M>,
    ) -> Self {
        let first = out.len();
        let mut this = Self::new(restart(out));

        if this.membership().is_member() {
            this.replica.avoid_unstarted(now);
            this.replica.begin_drain(now, out);
        } else {
            out.extract_if(first.., |it| matches!(it, Output::Send { .. })).for_each(drop);
            this.ask_for_admission(this.replica.others(), out);
        }
        this.end_step(now, &StepStart { first, membership: None, silent: ReplicaSet::NONE }, out);
        this
    }

    /// Processes an input. A message was sent in `epoch`.
    pub(crate) fn step(&mut self, now: Time, epoch: u64, input: Input, out: &mut Vec<Output>) {
        // A joining replica may have an ID that the cluster lacks.
        let may_cross = matches!(
            input,
            Input::Receive { message: Message::Change(_), .. } | Input::Reconnect(_)
        );
        if epoch == 0 && !may_cross && self.is_untouched() {
            return self.replica.step(now, input, out);
        }
        let start = self.begin_step(out);
        match input {
            Input::Receive { from, message } => {
                let (kind, instance) = (message.kind(), message.instance());
                if let Err(reason) = self.route(now, from, epoch, message, out) {
                    self.replica.emit(out, || Event::Ignored { from, kind, instance, reason });
                }
            }
            Input::Wake => self.on_wake(now, out),
            Input::Reconnect(peers) if self.membership().is_member() => {
                self.send_started(peers, out);
                self.replica.step(now, Input::Reconnect(peers & self.replica.others()), out);
            }
            Input::Reconnect(peers) => self.ask_for_admission(peers, out),
            input => {
                if let Input::Unreachable(peers) = input {
                    self.step_learner(now, Input::Unreachable(peers), out);
                }
                if self.membership().is_member() {
                    self.replica.step(now, input, out);
                }
            }
        }
        self.end_step(now, &start, out);
    }

    /// Whether no change has ever reached this replica.
    fn is_untouched(&self) -> bool {
        self.replica.durable().membership.is_none() && self.change.later.is_none()
    }

    /// Passes a message to the handler for its epoch, or returns the reason to ignore it.
    fn route(
        &mut self,
        now: Time,
        from: ReplicaId,
        epoch: u64,
        message: Message,
        out: &mut Vec<Output>,
    ) -> Result<(), Reason> {
        let (kind, own) = (message.kind(), self.membership().number());
        let epoch = self.rules().epoch_of(kind, epoch, own);
        let is_over =
            matches!(&self.membership().standing, Standing::Removed(by) if epoch <= by.number);
        require(!is_over, Reason::NotAMember)?;
        if epoch < own {
            return self.on_earlier(from, epoch, &message, out);
        }
        if let Some(ChangeMessage::Started { epoch, started }) = message.change() {
            return self.on_started(now, from, epoch, *started, out);
        }
        if epoch > own || self.expects_part(epoch, kind) {
            return self.on_later(now, from, epoch, message, out);
        }
        require(self.membership().is_member(), Reason::NotAMember)?;
        require(self.replica.others().contains(from), Reason::NotAMember)?;
        // The host knows only the largest size of an epoch.
        require(self.replica.range().message(&message), Reason::TooFarAhead)?;
        if kind != MessageKind::FetchSnapshot {
            self.record_started(from.into(), out);
        }
        match message {
            Message::Change(message) => self.on_change(now, from, *message, out)?,
            _ if !self.replica.votes_in(kind, message.instance()) => {
                self.send_closed(from.into(), out);
                return Err(Reason::Sealed);
            }
            message => self.replica.step(now, Input::Receive { from, message }, out),
        }
        Ok(())
    }

    fn begin_step(&self, out: &[Output]) -> StepStart {
        StepStart {
            first: out.len(),
            membership: self.replica.durable().membership.clone(),
            silent: self.replica.silent(),
        }
    }

    /// Continues the drain, and starts the next epoch after it.
    fn end_step(&mut self, now: Time, start: &StepStart, out: &mut Vec<Output>) {
        if self.is_untouched() {
            return;
        }
        let (first, membership) = (start.first, self.membership());
        if let Some(next) = membership.decision().filter(|_| membership.is_member()).cloned()
            && self.replica.drain(now, &next.cut(), out)
        {
            address(&mut out[first..], self.membership().number());
            self.complete(now, &next, out);
        }
        address(&mut out[first..], self.membership().number());
        self.forget_previous();
        self.update_timer(now);
        let silent = self.replica.silent();
        if let Some(own) = &self.replica.durable().membership
            && (Some(own), silent) != (start.membership.as_ref(), start.silent)
        {
            self.replica.emit(out, || Event::Members { membership: own.clone(), silent });
        }
    }

    /// Returns the next timer and its time.
    pub(crate) fn next_timer(&self) -> Option<(Time, Timer)> {
        let own = self.replica.next_timer().filter(|_| self.membership().is_member());
        let Some(due) = self.change.due else { return own };
        let learner = self.learner.as_ref().and_then(|learner| learner.next_timer());
        [own, learner, Some((due, Timer::CHANGE))].into_iter().flatten().min()
    }

    /// Keeps the timer set exactly while this replica waits for a step of a change.
    fn update_timer(&mut self, now: Time) {
        let own = self.membership();
        let is_changing = own.is_member() && (own.seal.is_some() || self.awaits_starts());
        if !is_changing && self.change.later.is_none() {
            self.change.due = None;
        } else if self.change.due.is_none() {
            let wait =
                self.replica.resend_time(now, self.change.tries.saturating_add(1)).since(now);
            // The random part keeps the replicas from outbidding each other.
            let purpose = [self.replica.id().0.into(), own.number(), self.change.tries.into()];
            let random = random_number(self.replica.options().seed, purpose) % 1000;
            self.change.due = Some(now + wait + wait / 1000 * random as u32);
        }
    }

    fn on_wake(&mut self, now: Time, out: &mut Vec<Output>) {
        if self.membership().is_member() {
            self.replica.step(now, Input::Wake, out);
        }
        self.step_learner(now, Input::Wake, out);
        if self.change.due.take_if(|due| *due <= now).is_some() {
            self.replica.emit(out, || Event::TimerFired(Timer::CHANGE));
            self.change.tries = self.change.tries.saturating_add(1);
            self.repeat_seal(out);
            self.repeat_start(now, out);
        }
    }

    /// Returns the replica that fetches a snapshot of a later epoch.
    pub(crate) fn learner(&self) -> Option<&Replica<M>> {
        self.learner.as_deref()
    }

    /// Returns the later epoch that names this replica, and that another one has started.
    pub(crate) fn later(&self) -> Option<&Arc<Epoch>> {
        self.change.later.as_ref().map(|later| &later.epoch)
    }

    /// Returns the replica and the learner, to change their options.
    pub(crate) fn replicas_mut(&mut self) -> impl Iterator<Item = &mut Replica<M>> {
        std::iter::once(&mut self.replica).chain(self.learner.as_deref_mut())
    }

    fn membership(&self) -> &Membership {
        self.replica.durable().membership()
    }

    fn rules(&self) -> &'static MembershipRules {
        &self.replica.options().rules.membership
    }

    fn report(&self, event: ChangeEvent, out: &mut Vec<Output>) {
        self.replica.emit(out, || Event::Change(event));
    }

    /// Sends a message to all `receivers` except this replica. They need not be members.
    fn send(&self, receivers: ReplicaSet, message: ChangeMessage, out: &mut Vec<Output>) {
        let message = Message::Change(Box::new(message));
        let receivers = receivers.without(self.replica.id().into());
        out.extend(receivers.iter().map(|to| Output::send(to, message.clone())));
    }
}

/// Names the epoch in all messages that have none yet.
fn address(outputs: &mut [Output], epoch: u64) {
    for output in outputs {
        if let Output::Send { epoch: named, .. } = output {
            named.get_or_insert(epoch);
        }
    }
}
