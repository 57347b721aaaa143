//! The critical path of a request: the periods that make up its client's wait, each with its cause.
//!
//! The client's replica proposes the command, and waits for the decision on its instance. That decision names
//! dependencies, whose decisions name further ones. The path follows the decisions that have led to the last one, so it
//! leaves out all that the replica has waited for in parallel, and got sooner.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use crate::events::cluster_event::Effect;
use crate::events::log::{Entry, EntryId};
use crate::metrics::series::{Request, RequestEnd};
use crate::view::View;
use crate::view::wait::{WaitCause, WaitPart};
use crate::view::wait_cause::{Awaited, PRESENT};
use epaxos_protocol::event::{Event, HeldFor};
use epaxos_protocol::terms::id::InstanceId;

impl View {
    /// Returns the parts of a client's wait in order. They add up to the wait. Empty if that is unknown.
    pub fn critical_path(&self, request: &Request) -> Arc<[WaitPart]> {
        if let Some(kept) = self.kept_paths.get(&request.key()) {
            return kept.clone();
        }
        let Some(wait) = request.wait(self.series.present()) else { return Arc::default() };
        let end = request.end.map_or(PRESENT, |end| end.step);
        let mut path =
            PathBuilder { view: self, request, reached: request.first_step, parts: vec![] };
        if path.add_all(end).is_none() {
            path.add(end, None, WaitCause::Unknown);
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

    /// Now and then, keeps the path of one more of the slowest requests. The limit bounds the cost of a step.
    pub(super) fn keep_paths(&mut self) {
        if !self.log.len().is_multiple_of(KEEP_EVERY) {
            return;
        }
        let mut slowest = self.series.slowest_requests();
        let Some(new) = slowest.find(|request| !self.kept_paths.contains_key(&request.key()))
        else {
            return;
        };
        self.kept_paths.insert(new.key(), self.critical_path(new));
        let wanted: BTreeSet<_> = self.series.slowest_requests().map(Request::key).collect();
        self.kept_paths.retain(|key, _| wanted.contains(key));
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
            self.add(end, None, held.and_then(hold_cause).or_else(|| self.hold_at_arrival())?);
            return Some(());
        };
        // The instance may be truncated, or its name be that of a later epoch.
        let first_step = replica.history.get(own).and_then(|steps| steps.first());
        let known =
            replica.instance(own).filter(|_| first_step.is_none_or(|it| *it <= proposed))?;
        self.add_earlier_attempts(own, proposed);
        let committed = known.committed_in.filter(|step| *step <= end).unwrap_or(end);
        self.add_wait(own, false, committed);
        if committed == end {
            return Some(());
        }
        let last = match self.request.end {
            None => replica.waits_for(own)?,
            Some(end) => decided_in(self.view.log.get(end.step).filter(|_| end.is_answered)?)?,
        };
        if let Some(discoveries) = replica.discoveries(own, last) {
            for (id, step) in discoveries.into_iter().filter(|(_, step)| *step <= end) {
                self.add_wait(id, true, step);
            }
        } else {
            // The replica cannot have waited for an instance before it was proposed.
            let steps = self.view.replica(last.replica).history.get(last);
            self.add(*steps?.first()?, None, WaitCause::Unknown);
        }
        self.add_wait(last, true, end);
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
            return self.add_wait(noop, false, proposed);
        }
        let starts_epoch = proposal.is_some_and(|entry| entry.changes().next().is_some());
        let cause = if starts_epoch { Some(WaitCause::Change) } else { self.hold_at_arrival() };
        self.add(proposed, None, cause.unwrap_or(WaitCause::Unknown));
    }

    fn hold_at_arrival(&self) -> Option<WaitCause> {
        self.view.log.get(self.request.first_step)?.events().find_map(hold_cause)
    }

    /// Adds the wait for a decision, up to the step `end`.
    fn add_wait(&mut self, id: InstanceId, is_dependency: bool, end: EntryId) {
        let awaited = Awaited { view: self.view, at: self.request.at, id };
        for (end, cause) in awaited.periods(self.reached..end) {
            self.add(end, Some((id, is_dependency)), cause);
        }
    }

    fn add(&mut self, end: EntryId, awaited: Option<(InstanceId, bool)>, cause: WaitCause) {
        if end <= self.reached {
            return;
        }
        let part = WaitPart {
            took: self.duration(self.reached..end),
            awaited: awaited.map(|(id, _)| id),
            is_dependency: awaited.is_some_and(|(_, is_dependency)| is_dependency),
            more: 0,
            cause,
            end: (end != PRESENT).then_some(end),
        };
        self.reached = end;
        self.parts.push(part);
    }

    /// Returns the time of the steps that the log still has.
    fn duration(&self, steps: Range<EntryId>) -> Duration {
        let time = |step: EntryId| match self.view.log.get(step.max(self.view.log.truncated())) {
            Some(entry) => entry.time,
            None => self.view.series.present(),
        };
        time(steps.end).saturating_sub(time(steps.start))
    }

    /// Puts the time without steps in front, and joins parts that say the same.
    fn finish(self, wait: Duration) -> Vec<WaitPart> {
        let seen: Duration = self.parts.iter().map(|part| part.took).sum();
        let unseen = WaitPart {
            took: wait.saturating_sub(seen),
            awaited: None,
            is_dependency: false,
            more: 0,
            cause: WaitCause::Unknown,
            end: None,
        };
        let last = self.parts.last().copied();
        let mut joined: Vec<WaitPart> = Vec::new();
        for part in std::iter::once(unseen).chain(self.parts) {
            // The last part says what the client waits for now, even if no time has passed.
            let is_lasting = Some(part) == last && part.end.is_none();
            if part.took.is_zero() && !is_lasting {
                continue;
            }
            if !joined.last_mut().is_some_and(|before| join(before, part)) {
                joined.push(part);
            }
        }
        // In a pause, a request takes no time at all.
        if joined.is_empty() {
            joined.extend(last);
        }
        joined
    }
}

/// Extends a part by the next one, if both have one cause. Returns whether it did.
fn join(before: &mut WaitPart, next: WaitPart) -> bool {
    let travels = |part: &WaitPart| matches!(part.cause, WaitCause::Travel(_));
    let is_same = before.awaited == next.awaited;
    let is_usual = travels(before) && travels(&next);
    let continues = (is_same && (is_usual || before.cause == next.cause))
        || (is_usual && before.is_dependency && next.is_dependency);
    if continues {
        *before = WaitPart {
            took: before.took + next.took,
            more: before.more + usize::from(!is_same),
            cause: if next.took > before.took { next.cause } else { before.cause },
            ..next
        };
    }
    continues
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

/// The distance of the steps at which a path is kept.
const KEEP_EVERY: u64 = 128;
