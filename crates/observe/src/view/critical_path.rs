//! The critical path of a request: the periods that make up its client's wait, each with its cause.
//!
//! The client's replica proposes the command, and waits for the decision on its instance. That decision names
//! dependencies, whose decisions name further ones. The path follows the decisions that have led to the last one, so it
//! leaves out all that the replica has waited for in parallel, and got sooner.
//!
//! A fault may have delayed a dependency before the command began to wait for it. Without that fault, the decision
//! would have come so much sooner. So the wait for a dependency counts as its faults first, and only the rest as a
//! conflict.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::events::cluster_event::Effect;
use crate::events::log::{Entry, EntryId};
use crate::metrics::series::{Request, RequestEnd};
use crate::view::View;
use crate::view::interference::namesake;
use crate::view::wait::{Blocker, Root, Tie, WaitCause, WaitPart};
use crate::view::wait_cause::{Awaited, PRESENT};
use epaxos_protocol::event::{Event, HeldFor};
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;

impl View {
    /// Returns the parts of a client's wait in order. They add up to the wait. Empty if that is unknown.
    pub fn critical_path(&self, request: &Request) -> Arc<[WaitPart]> {
        if let Some(kept) = self.kept_paths.get(request) {
            return kept.clone();
        }
        let Some(wait) = request.wait(self.series.present()) else { return Arc::default() };
        let end = request.end.map_or(PRESENT, |end| end.step);
        let mut path =
            PathBuilder { view: self, request, reached: request.first_step, parts: vec![] };
        if path.add_all(end).is_none() {
            path.add(end, WaitCause::Unknown);
        }
        path.finish(wait).into()
    }

    /// Returns the request of an instance that has waited longest, if its leader has had a client.
    pub fn request_of(&self, id: InstanceId) -> Option<Request> {
        let leader = self.replicas.get(id.replica.index())?;
        let first_step = leader.history.get(id).and_then(|steps| steps.first().copied());
        // A later epoch may use the name again.
        let is_of_instance = |request: &&Request| {
            request.instance.is_some_and(|(own, since)| {
                own == id && first_step.is_none_or(|first| first <= since)
            })
        };
        let commands =
            leader.instance(id).map(|known| known.payload.commands()).unwrap_or_default();
        let open =
            commands.iter().filter_map(|it| self.series.open_request(id.replica, &it.request));
        let ended = self.series.slowest_requests().chain(self.series.latest_requests());
        let kept = open.chain(ended).find(is_of_instance);
        kept.cloned().or_else(|| self.request_in_log(id))
    }

    /// Recovers a request that the series has forgotten from the steps of its instance.
    fn request_in_log(&self, id: InstanceId) -> Option<Request> {
        let leader = self.replica(id.replica);
        let steps = leader.history.get(id)?;
        let proposal = self.log.get(*steps.first()?).filter(|entry| !entry.inferred)?;
        let command = leader.instance(id)?.payload.commands().first()?;
        let answers =
            |effect: &Effect| matches!(effect, Effect::Reply(it) if it.command == *command);
        let mut entries = steps.iter().filter_map(|step| self.log.get(*step));
        let answer = entries.find(|entry| entry.step.effects.iter().any(answers))?;
        let arrival = proposal.time.as_micros().cast_signed();
        let wait = Some(answer.time.saturating_sub(proposal.time));
        Some(Request {
            instance: Some((id, proposal.id)),
            end: Some(RequestEnd { step: answer.id, wait, is_answered: true }),
            ..Request::new(id.replica, command.clone(), proposal.id, arrival)
        })
    }

    /// Returns the time of the steps that the log still has.
    pub(super) fn time_of(&self, steps: Range<EntryId>) -> Duration {
        let time = |step: EntryId| match self.log.get(step.max(self.log.truncated())) {
            Some(entry) => entry.time,
            None => self.series.present(),
        };
        time(steps.end).saturating_sub(time(steps.start))
    }
}

struct PathBuilder<'a> {
    view: &'a View,
    request: &'a Request,
    /// The step up to which the parts reach.
    reached: EntryId,
    parts: Vec<WaitPart>,
}

impl PathBuilder<'_> {
    /// Adds the parts up to the step `end`. `None` if the view lacks what the rest needs.
    fn add_all(&mut self, end: EntryId) -> Option<()> {
        let replica = self.view.replica(self.request.at);
        let held = replica.held_back.get(&self.request.command.request).filter(|_| end == PRESENT);
        let Some((own, proposed)) = self.request.instance.filter(|_| held.is_none()) else {
            self.add(end, held.and_then(hold_cause).or_else(|| self.hold_at_arrival())?);
            return Some(());
        };
        // The instance may be truncated, or its name be that of a later epoch.
        let first_step = replica.history.get(own).and_then(|steps| steps.first());
        let known =
            replica.instance(own).filter(|_| first_step.is_none_or(|it| *it <= proposed))?;
        self.add_earlier_attempts(own, proposed);
        let committed = known.committed_in.filter(|step| *step <= end).unwrap_or(end);
        self.add_wait(own, committed);
        if committed == end {
            return Some(());
        }
        let last = match self.request.end {
            None => replica.waits_for(own)?,
            Some(end) => decided_in(self.view.log.get(end.step).filter(|_| end.is_answered)?)?,
        };
        let mut namer = own;
        if let Some(discoveries) = replica.discoveries(own, last) {
            for (id, step) in discoveries.way.into_iter().filter(|(_, step)| *step <= end) {
                self.add_dependency(id, &self.blocker(id, own, Tie::Chain), step);
            }
            namer = discoveries.namer;
        } else {
            // The replica cannot have waited for an instance before it was proposed.
            self.add(self.proposal_of(last)?, WaitCause::Unknown);
        }
        let payloads = self.payload(namer).zip(self.payload(last));
        let is_named = payloads.is_some_and(|(namer, last)| namer.interferes_with(last));
        let tie = if is_named { Tie::Chain } else { Tie::Prefix };
        self.add_dependency(last, &self.blocker(last, own, tie), end);
        Some(())
    }

    /// Adds what came before the proposal of an instance: a hold, and instances that have become no-ops.
    fn add_earlier_attempts(&mut self, id: InstanceId, proposed: EntryId) {
        let history = &self.view.replica(self.request.at).history;
        let proposal = self.view.log.get(proposed);
        let replaced =
            proposal.into_iter().flat_map(|it| it.events()).find_map(|event| match event {
                Event::Proposed { instance, instead_of, .. } if *instance == id => *instead_of,
                _ => None,
            });
        let earlier = replaced.and_then(|noop| Some((noop, *history.get(noop)?.first()?)));
        if let Some((noop, since)) = earlier.filter(|(_, since)| *since < proposed) {
            self.add_earlier_attempts(noop, since);
            return self.add_wait(noop, proposed);
        }
        let starts_epoch = proposal.is_some_and(|entry| entry.changes().next().is_some());
        let cause = if starts_epoch { Some(WaitCause::Change) } else { self.hold_at_arrival() };
        // The decision that has ended the hold may have been late itself.
        if cause == Some(WaitCause::HeldBack)
            && let Some(awaited) = proposal.and_then(|entry| decided_in(entry))
            && let Some(since) = self.proposal_of(awaited)
        {
            self.add(since, WaitCause::HeldBack);
            self.add_dependency(awaited, &self.blocker(awaited, id, Tie::Chain), proposed);
        }
        self.add(proposed, cause.unwrap_or(WaitCause::Unknown));
    }

    fn hold_at_arrival(&self) -> Option<WaitCause> {
        self.view.log.get(self.request.first_step)?.events().find_map(hold_cause)
    }

    fn proposal_of(&self, id: InstanceId) -> Option<EntryId> {
        self.view.replicas.get(id.replica.index())?.history.get(id)?.first().copied()
    }

    /// Returns the commands of an instance, unless they are unknown or it is a no-op.
    fn payload(&self, id: InstanceId) -> Option<&Payload> {
        self.view.payload(id).filter(|payload| **payload != Payload::Noop)
    }

    /// Describes an instance that `own` waits for. It has the tie `otherwise` if the two do not interfere.
    fn blocker(&self, id: InstanceId, own: InstanceId, otherwise: Tie) -> Blocker {
        let Some(payload) = self.payload(id) else { return Blocker { operation: None, tie: None } };
        let own = self.payload(own);
        let is_conflict = own.is_some_and(|own| own.interferes_with(payload));
        let operation = namesake(payload, own).map(|command| &command.operation);
        Blocker {
            operation: operation.filter(|operation| operation.size() <= KEPT_BYTES_MAX).cloned(),
            tie: Some(if is_conflict { Tie::Conflict } else { otherwise }),
        }
    }

    fn awaited(&self, id: InstanceId) -> Awaited<'_> {
        Awaited { view: self.view, at: self.request.at, id }
    }

    /// Adds the wait for the decision on an instance of the command, up to the step `end`.
    fn add_wait(&mut self, id: InstanceId, end: EntryId) {
        if end > self.reached {
            let parts = self.awaited(id).parts(self.reached..end);
            self.parts.extend(parts);
            self.reached = end;
        }
    }

    /// Adds the wait for the decision on another instance, up to the step `end`.
    fn add_dependency(&mut self, id: InstanceId, blocker: &Blocker, end: EntryId) {
        if end <= self.reached {
            return;
        }
        let start = self.proposal_of(id).map_or(self.reached, |step| step.min(self.reached));
        let mut parts = self.awaited(id).parts(start..end);
        // The command has waited only for the end of the instance's life.
        let mut surplus = self.view.time_of(start..self.reached);
        for is_fault in [false, true] {
            for part in parts.iter_mut().filter(|part| part.root.is_fault() == is_fault) {
                let cut = part.took.min(surplus);
                part.took -= cut;
                surplus -= cut;
            }
        }
        self.parts.extend(parts.into_iter().map(|part| WaitPart {
            blocker: Some(blocker.clone()),
            root: if part.root == Root::RoundTrip { Root::Conflict } else { part.root },
            ..part
        }));
        self.reached = end;
    }

    /// Adds a part in which the command has no instance, or which is unknown.
    fn add(&mut self, end: EntryId, cause: WaitCause) {
        if end <= self.reached {
            return;
        }
        let root = match cause {
            WaitCause::HeldBack => Root::Conflict,
            WaitCause::Change => Root::Change,
            _ => Root::Unknown,
        };
        self.parts.push(WaitPart {
            took: self.view.time_of(self.reached..end),
            end: (end != PRESENT).then_some(end),
            ..WaitPart::of(cause, root)
        });
        self.reached = end;
    }

    /// Puts the time without steps in front, and joins parts that say the same.
    fn finish(self, wait: Duration) -> Vec<WaitPart> {
        let seen: Duration = self.parts.iter().map(|part| part.took).sum();
        let unseen = WaitPart {
            took: wait.saturating_sub(seen),
            ..WaitPart::of(WaitCause::Unknown, Root::Unknown)
        };
        let last = self.parts.last().cloned();
        let mut joined: Vec<WaitPart> = Vec::new();
        for part in std::iter::once(unseen).chain(self.parts) {
            // The last part says what the client waits for now, even if no time has passed.
            let is_lasting = part.end.is_none() && Some(&part) == last.as_ref();
            if part.took.is_zero() && !is_lasting {
                continue;
            }
            match joined.last_mut().filter(|before| continues(before, &part)) {
                Some(before) => join(before, part),
                None => joined.push(part),
            }
        }
        // In a pause, a request takes no time at all.
        if joined.is_empty() {
            joined.extend(last);
        }
        joined
    }
}

/// Whether two neighbouring parts have one cause.
fn continues(before: &WaitPart, next: &WaitPart) -> bool {
    let travels = |part: &WaitPart| matches!(part.cause, WaitCause::Travel(_));
    let is_usual = travels(before) && travels(next);
    let is_same = before.awaited == next.awaited && (is_usual || before.cause == next.cause);
    let are_conflicts = is_usual
        && before.root == Root::Conflict
        && before.blocker.is_some()
        && next.blocker.is_some();
    before.root == next.root && (is_same || are_conflicts)
}

fn join(before: &mut WaitPart, next: WaitPart) {
    *before = WaitPart {
        took: before.took + next.took,
        more: before.more + usize::from(before.awaited != next.awaited),
        cause: if next.took > before.took { next.cause } else { before.cause },
        repair: next.repair.or(before.repair),
        ..next
    };
}

fn hold_cause(event: &Event) -> Option<WaitCause> {
    match event {
        Event::HeldBack { cause: HeldFor::Change, .. } => Some(WaitCause::Change),
        Event::HeldBack { .. } => Some(WaitCause::HeldBack),
        _ => None,
    }
}

/// Returns the instance that a step has committed.
fn decided_in(entry: &Entry) -> Option<InstanceId> {
    entry.events().find_map(|event| match event {
        Event::Status(change) if change.to.is_committed() => Some(change.instance),
        _ => None,
    })
}

/// A path outlasts the log, so it must not keep large values in memory.
const KEPT_BYTES_MAX: usize = 1_024;
