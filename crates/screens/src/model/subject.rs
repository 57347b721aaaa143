//! The subject: the one instance on which the story and the graph dwell while the cluster runs. It stays
//! until its story is told and read.

pub(crate) mod actions;

use std::time::Duration;

use epaxos_analysis::explain::{Story, joined_ballots};
use epaxos_observe::events::log::EntryId;
use epaxos_observe::view::View;
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::{Path, Phase};

/// The story of the selected instance, and the time for the next one.
#[derive(Debug, Default)]
pub(crate) struct Subject {
    story: Option<Story>,
    /// What the instance waits for, once its next turning point is overdue or its leader is down.
    obstacle: Option<String>,
    /// Whether the user has submitted a proposal that has no instance yet. It will be the next subject.
    awaits_proposal: bool,
    /// Whether the monitor has picked the subject.
    is_picked: bool,
    /// Whether the story stays while the cluster stands still: from a pause to the next step.
    is_held: bool,
    /// The version of the view that the story has read.
    version: u64,
    /// When the story began, and when its last turning point appeared.
    began: Duration,
    turned: Duration,
    /// The first step that may bring the next subject.
    unread: EntryId,
}

impl Subject {
    /// Returns the story of the selected instance. `None` while the user steps, since each step then has a
    /// sentence of its own.
    pub(crate) fn story(&self) -> Option<&Story> {
        self.story.as_ref()
    }

    /// Makes the next proposal of the user the subject.
    pub(super) fn await_proposal(&mut self) {
        self.awaits_proposal = true;
    }

    /// Says whether the story stays while the cluster stands still.
    pub(super) fn set_held(&mut self, is_held: bool) {
        self.is_held = is_held;
    }

    /// Whether a pause has kept a story.
    pub(super) fn has_held_story(&self) -> bool {
        self.is_held && self.story.is_some()
    }

    /// Returns the sentences of the story, each with whether it gives a reason. An obstacle comes last.
    pub(crate) fn story_lines(&self) -> Vec<(&str, bool)> {
        let told = self.story().into_iter().flat_map(|story| &story.lines);
        let obstacle = self.obstacle.as_deref().map(|text| (text, true));
        told.map(|line| (line.text.as_str(), line.is_reason)).chain(obstacle).collect()
    }

    /// Returns the commands whose conflict with a batch gives it its name, as in the story: those of the
    /// rival for the selected instance, and those of the selected instance for all others.
    pub(crate) fn counterpart<'a>(
        &self,
        id: InstanceId,
        selected: Option<InstanceId>,
        view: &'a View,
    ) -> Option<&'a Payload> {
        let selected = selected?;
        view.payload(if id == selected { self.story()?.rival? } else { selected })
    }

    /// Forgets the story.
    pub(crate) fn rest(&mut self, view: &View) {
        *self = Self {
            awaits_proposal: self.awaits_proposal,
            unread: view.log.len(),
            ..Self::default()
        };
    }

    /// Brings the story of an instance up to date. Returns whether it has changed.
    pub(crate) fn tell(&mut self, view: &View, id: Option<InstanceId>, now: Duration) -> bool {
        let before = self.extent();
        let is_stale = std::mem::replace(&mut self.version, view.version) != view.version;
        match self.story.as_mut().filter(|story| Some(story.id) == id) {
            Some(story) if is_stale => story.follow(view),
            Some(_) => {}
            None => self.begin(view, id, now),
        }
        let has_turned = self.extent() != before;
        if has_turned {
            self.turned = now;
        }
        let is_stalled = |story: &&Story| now >= self.stalls_at(view) || is_orphan(view, story.id);
        let stalled = self.story.as_ref().filter(is_stalled);
        let obstacle = stalled.and_then(|story| story.obstacle(view));
        std::mem::replace(&mut self.obstacle, obstacle) != self.obstacle || has_turned
    }

    fn begin(&mut self, view: &View, id: Option<InstanceId>, now: Duration) {
        self.story = id.and_then(|id| Story::of(view, id));
        let Some(story) = &mut self.story else { return };
        self.began = now;
        self.unread = view.log.len();
        // All stories of a load open alike, and the picture shows whom the leader asks.
        if self.is_picked && view.load.is_some() && story.lines.len() == 1 && !story.is_over {
            story.lines.clear();
        }
    }

    /// Returns the instance of the story, and the number of its sentences.
    fn extent(&self) -> Option<(InstanceId, usize)> {
        self.story.as_ref().map(|story| (story.id, story.lines.len()))
    }

    /// Returns the next subject, if the present one has been read and another one is worth telling.
    pub(crate) fn successor(&self, view: &View, now: Duration) -> Option<InstanceId> {
        let due = self.read_at(view).filter(|due| now >= *due)?;
        let present = self.story.as_ref().map(|story| story.id);
        let earliest = view.log.len().saturating_sub(STEPS_MAX);
        let unread = begun_since(view, self.unread.max(earliest));
        let candidates = unread.filter(|id| Some(*id) != present).take(CANDIDATES_MAX);
        let rated = candidates.filter_map(|id| Some((Appeal::of(view, id)?, id)));
        // Of equals, the newest comes first.
        let Some((appeal, id)) = rated.min_by_key(|(appeal, _)| std::cmp::Reverse(*appeal)) else {
            // A quiet cluster ends on its newest instance, and not on the most appealing one.
            return begun_since(view, earliest).next().filter(|id| Some(*id) != present);
        };
        // At full speed commands rarely overlap, so no conflict would end the wait.
        let may_overlap = view.load.is_some() && view.conditions.delays_any();
        let may_wait = may_overlap && present.is_some() && now < due + PATIENCE;
        (appeal.is_recovered || appeal.is_timely && appeal.conflicts || !may_wait).then_some(id)
    }

    /// Whether a person has had the time to read the last sentence.
    fn has_shown_its_end(&self, now: Duration) -> bool {
        now >= self.turned + LINE
    }

    /// Returns when the next turning point is overdue.
    fn stalls_at(&self, view: &View) -> Duration {
        let hop = view.conditions.slow.hop().unwrap_or_default();
        self.turned.saturating_add(STALL).saturating_add(hop.saturating_mul(2))
    }

    /// Returns when a person has read the story. `None` while it goes on.
    fn read_at(&self, view: &View) -> Option<Duration> {
        let Some(story) = &self.story else { return Some(Duration::ZERO) };
        let last = match (story.is_over, self.obstacle.is_some()) {
            (true, _) => self.turned + LINE,
            (false, true) => self.stalls_at(view).saturating_add(LINGER),
            (false, false) => return None,
        };
        let lines = u32::try_from(story.lines.len()).unwrap_or(u32::MAX);
        Some((self.began + LINE * lines.max(LINES_MIN)).max(last))
    }
}

/// Returns the instances whose proposal or recovery has begun since a step, the newest first.
fn begun_since(view: &View, first: EntryId) -> impl Iterator<Item = InstanceId> {
    let steps = (first..view.log.len()).rev().filter_map(|step| view.log.get(step));
    steps.flat_map(|entry| entry.events()).filter_map(|event| match event {
        Event::Proposed { instance, .. } | Event::Recovering { instance, .. } => Some(*instance),
        _ => None,
    })
}

/// Whether an instance has lost its leader before any vote, and no recovery has begun.
fn is_orphan(view: &View, id: InstanceId) -> bool {
    view.best_known(id).is_some_and(|known| known.phase == Phase::PreAccepted)
        && !view.replica(id.replica).up
        && joined_ballots(view, id).iter().all(Option::is_none)
}

/// What makes an instance a good subject, the most important property first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Appeal {
    is_recovered: bool,
    /// Whether it has just begun. If messages are too fast for the eye, whether it has ended.
    is_timely: bool,
    conflicts: bool,
}

impl Appeal {
    fn of(view: &View, id: InstanceId) -> Option<Self> {
        let known = view.best_known(id)?;
        let phase =
            if view.conditions.slow.is_off() { Phase::Executed } else { Phase::PreAccepted };
        let mut ballots = view.instance(id).into_iter().flatten().map(|it| it.ballot);
        Some(Self {
            is_recovered: ballots.any(|ballot| !ballot.is_initial()),
            is_timely: known.phase == phase,
            conflicts: match known.path {
                Some(path) => path == Path::Slow,
                None => Story::of(view, id)?.rival.is_some(),
            },
        })
    }
}

/// The time to read one sentence.
const LINE: Duration = Duration::from_millis(1_700);

/// A shorter story stays as long as one of this many sentences.
const LINES_MIN: u32 = 3;

/// How long a stalled story stays with its obstacle, at least.
const LINGER: Duration = Duration::from_secs(3);

/// How much longer than a round trip a story may take for its next turning point.
const STALL: Duration = Duration::from_secs(2);

/// How long the monitor waits for a conflict under a load, before it takes any instance.
const PATIENCE: Duration = Duration::from_secs(3);

/// The most steps, and the most instances in them, among which the next subject is chosen.
const STEPS_MAX: u64 = 500;
const CANDIDATES_MAX: usize = 16;
