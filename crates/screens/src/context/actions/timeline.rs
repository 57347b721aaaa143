//! Time travel and branches. The monitor replays the run in a simulated cluster and shows the
//! replay. Meanwhile, the live cluster continues or stays paused. Commands act on the replay.

use crate::context::checks::Checks;
use crate::context::jobs::AfterSeek;
use crate::context::selection::Selection;
use crate::context::timeline::{LiveState, Replay};
use crate::context::timers::Timers;
use crate::context::{Context, Navigation, Severity};
use crate::effect::UiEffect;
use crate::following::Following;
use crate::timeline_command::{Destination, TimelineCommand};
use epaxos_core::control::cluster::Cluster;
use epaxos_core::observe::cluster_event::{ClusterEvent, StepInput};
use epaxos_core::observe::count::counted;
use epaxos_core::observe::replay_step::ReplayInput;
use epaxos_core::observe::view::View;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::link;
use epaxos_core::timeline::tree::{Branch, BranchId, RunTree};
use epaxos_core::timeline::what_if::StepChange;

impl Context {
    /// Replaces the live cluster by a recorded run, and shows its end.
    pub fn open_recording(&mut self, run_tree: RunTree) {
        self.timeline.run_tree = run_tree;
        if let Err(sentence) = self.jump(BranchId::MAIN, u64::MAX) {
            self.notify(sentence, Severity::Bad);
        }
        if let Some(replay) = &mut self.timeline.replay {
            replay.live = None;
        }
    }

    /// Records an event of the live cluster, also while a replay is shown.
    pub(super) fn record_event(&mut self, event: ClusterEvent) {
        let is_elsewhere = self.is_elsewhere();
        let run_tree = &mut self.timeline.run_tree;
        run_tree.record_event(BranchId::MAIN, &event);
        let (view, checks) = match &mut self.timeline.replay {
            Some(replay) => match &mut replay.live {
                Some(live) => (&mut live.view, &mut live.checks),
                None => return,
            },
            None => (&mut self.view, &mut self.checks),
        };
        if is_elsewhere && begins_process(&event, view) {
            view.series.expect_new_clock();
            run_tree.record_view(BranchId::MAIN, view);
        }
        checks.event(&event);
        view.apply(event);
        run_tree.record_view(BranchId::MAIN, view);
    }

    /// Shows the position after the first `at` steps of a branch. The end of the run is the live
    /// cluster.
    pub(super) fn go_to(&mut self, branch: BranchId, at: u64) -> Result<(), String> {
        let len = self.timeline.run_tree.get(branch).map_or(0, Branch::len);
        let at = at.min(len);
        if branch == BranchId::MAIN {
            self.timeline.run_tree.check_whole()?;
        }
        if branch == BranchId::MAIN
            && at == len
            && self.timeline.is_live()
            && self.timeline.can_replay_to_end()
        {
            self.show_live();
            return Ok(());
        }
        if self.is_at_open_end() && self.timeline.position() == (branch, at) {
            return Ok(());
        }
        if let Some(parked) =
            self.timeline.parked.take_if(|end| (end.branch, end.at) == (branch, at))
        {
            self.show_replay(branch, at, parked.cluster);
            return Ok(());
        }
        let next =
            self.timeline.replay.as_ref().is_some_and(|it| it.branch == branch && it.at + 1 == at);
        if next {
            self.replay_next_step()
        } else if self.is_far(branch, at) {
            self.start_seek(branch, at, AfterSeek::Show);
            Ok(())
        } else {
            self.jump(branch, at)
        }
    }

    pub(super) fn jump(&mut self, branch: BranchId, at: u64) -> Result<(), String> {
        let at = at.min(self.timeline.run_tree.get(branch).map_or(0, Branch::len));
        let cluster = self.timeline.run_tree.at(branch, at);
        let mut cluster = cluster.map_err(|error| error.to_string())?;
        // The user knows these answers already.
        cluster.take_answers();
        cluster.record_events();
        self.show_replay(branch, at, cluster);
        Ok(())
    }

    /// Shows a simulated cluster at a position.
    pub fn show_replay(&mut self, branch: BranchId, at: u64, cluster: SimulatedCluster) {
        self.stop_job();
        let mut checks = Checks::new(&cluster.view().config);
        checks.restart(cluster.view());
        let view = std::mem::replace(&mut self.view, cluster.view().clone());
        let checks = std::mem::replace(&mut self.checks, checks);
        let session = Session::default();
        let live = match self.timeline.replay {
            Some(_) => self.leave_replay(),
            None => Some(LiveState {
                last_hit: view.breakpoint_hit.clone(),
                view,
                checks,
                selection: self.selection.clone(),
            }),
        };
        self.timeline.replay =
            Some(Box::new(Replay { branch, at, cluster, session, ran_until: None, live }));
        self.after_switch();
    }

    /// Ends the displayed replay, and returns the live cluster behind it.
    fn leave_replay(&mut self) -> Option<LiveState> {
        let is_open_end = self.is_at_open_end();
        let mut replay = self.timeline.replay.take()?;
        let live = replay.live.take();
        if is_open_end {
            self.timeline.parked = Some(replay);
        }
        live
    }

    /// Whether the screen shows the end of a branch that can follow the clock.
    pub(super) fn is_at_open_end(&self) -> bool {
        let exists = self.timeline.run_tree.get(self.timeline.position().0).is_some();
        exists && self.timeline.replay.is_some() && self.has_real_time() && self.can_pass_time()
    }

    /// Replays the next step of the displayed branch.
    fn replay_next_step(&mut self) -> Result<(), String> {
        let Some(replay) = &mut self.timeline.replay else { return Ok(()) };
        let run_tree = &self.timeline.run_tree;
        let result = run_tree.replay_step(replay.branch, replay.at, &mut replay.cluster);
        result.map_err(|error| error.to_string())?;
        replay.at += 1;
        // Settings that the user changed after this step belong to the same position.
        self.timeline.run_tree.apply_settings(replay.branch, replay.at, &mut replay.cluster);
        replay.cluster.take_answers();
        // No event has the recorded marks.
        let series = replay.cluster.view().series.clone();
        for event in replay.cluster.take_events() {
            if let ClusterEvent::Step(step) = &event {
                self.checks.step(step);
            }
            self.follow_event(&event);
            self.view.apply(event);
        }
        self.view.series = series;
        self.timeline.last_step_start = self.view.log.len().checked_sub(1);
        self.playback.on &= self.has_steps_to_play();
        Ok(())
    }

    /// Shows the live cluster.
    pub(super) fn show_live(&mut self) {
        self.stop_job();
        if !self.timeline.is_live() {
            return;
        }
        let Some(live) = self.leave_replay() else { return };
        (self.view, self.checks) = (live.view, live.checks);
        self.after_switch();
        // The observer and the target are choices of the user, not positions.
        let Selection { observer, target, .. } = self.selection;
        self.selection = live.selection;
        self.selection.observer = observer;
        self.selection.target = target;
        self.timeline.last_step_start = None;
        // The live cluster hit a breakpoint in the meantime.
        if self.view.breakpoint_hit != live.last_hit {
            self.report_breakpoint();
        }
    }

    /// Shows the live cluster, and names the way back to a branch.
    fn return_to_present(&mut self) {
        let left = self.timeline.branch();
        let way_back = left.fork.map(|_| format!("; switch {} returns to the branch", left.name));
        self.show_live();
        self.notify(
            format!("this is the live cluster{}", way_back.unwrap_or_default()),
            Severity::Plain,
        );
    }

    /// Discards what belongs to the previous view. All that was derived from it updates itself.
    fn after_switch(&mut self) {
        self.timeline.switches += 1;
        self.selection.fit(&self.view);
        self.view.version = self.timeline.switches << VERSION_SHIFT;
        self.requests.preview.forget_all();
        self.subject.rest(&self.view);
        self.timers = Timers::default();
        // The playback shows recorded steps, and must not deliver messages after them.
        self.playback.on &= self.has_steps_to_play();
        self.timeline.stopped = None;
        self.timeline.last_step_start = self.view.log.len().checked_sub(1);
        let known = |id: &_| self.view.replicas.iter().any(|it| it.instances.get(*id).is_some());
        if self.selection.follow || !self.selection.instance.as_ref().is_some_and(known) {
            self.select_newest();
            self.selection.release();
        }
        self.feedback.revision += 1;
    }

    /// Goes back by some steps, at most to the start.
    pub(crate) fn step_back(&mut self, count: u64) {
        self.playback.on = false;
        let (branch, at) = self.timeline.position();
        if self.timeline.replay.is_none()
            && let Err(reason) = self.timeline.run_tree.check_whole()
        {
            return self.notify(reason, Severity::Bad);
        }
        // The latest steps were not recorded, so the previous position is the end of the recorded
        // ones.
        if self.timeline.replay.is_none()
            && let Some(ended) = self.timeline.run_tree.main().ended
        {
            self.go_to_and_report(branch, at);
            let steps = counted(at, "step");
            return self.notify(format!("the replay has only {steps}: {ended}"), Severity::Plain);
        }
        let result = match at {
            0 => Err("this is the start of the run".to_owned()),
            _ => self.go_to(branch, at.saturating_sub(count)),
        };
        self.report_position(result);
    }

    /// Goes to a position, and describes its last step.
    pub fn go_to_and_report(&mut self, branch: BranchId, at: u64) {
        let result = self.go_to(branch, at);
        self.report_position(result);
    }

    /// Whether the displayed branch has a recorded step after this position.
    pub fn has_next_step(&self) -> bool {
        self.timeline.replay.is_some() && !self.timeline.is_at_end()
    }

    /// Goes to the next or the previous step that is not a delivery.
    pub(super) fn go_to_action(&mut self, forward: bool) {
        let (branch, at) = self.timeline.position();
        let run_tree = &self.timeline.run_tree;
        let is_action = |at: &u64| {
            let step = run_tree.step(branch, at - 1);
            step.is_some_and(|step| !matches!(step.input, ReplayInput::Deliver(_)))
        };
        let destination = if forward {
            (at + 1..=self.timeline.branch().len()).find(is_action)
        } else {
            (1..at).rev().find(is_action).or((at > 0).then_some(0))
        };
        let result = match destination {
            Some(destination) => self.go_to(branch, destination),
            None if forward => self.go_to(branch, u64::MAX),
            None => Err("this is the start of the run".to_owned()),
        };
        self.report_position(result);
    }

    /// Goes to the next or the previous fork.
    pub(super) fn go_to_fork(&mut self, forward: bool) {
        let (branch, at) = self.timeline.position();
        let forks = self.timeline.run_tree.forks(branch);
        let destination = if forward {
            forks.into_iter().find(|fork| *fork > at)
        } else {
            forks.into_iter().rev().find(|fork| *fork < at)
        };
        let none = || "no fork in that direction".to_owned();
        let result = destination.ok_or_else(none).and_then(|at| self.go_to(branch, at));
        self.report_position(result);
    }

    /// Describes the displayed position, or shows the error.
    pub fn report_position(&mut self, result: Result<(), String>) {
        if let Err(sentence) = result {
            return self.notify(sentence, Severity::Bad);
        }
        // A running job shows its own progress.
        if self.has_job() {
            return;
        }
        if self.timeline.replay.is_none() {
            self.notify("this is the live cluster", Severity::Plain);
            return;
        }
        let (_, at) = self.timeline.position();
        let sentence = at.checked_sub(1).and_then(|last| self.view.log.get(last));
        let sentence = sentence.map(|entry| epaxos_core::explain::sentence(&self.view, entry));
        let sentence = sentence.unwrap_or_else(|| "before the first step".to_owned());
        self.notify(sentence, Severity::Plain);
        // The narration has this sentence already.
        self.feedback.message.take_if(|_| self.settings.presenting || self.challenge.is_some());
        self.navigate(Navigation::LastStep);
    }

    /// Executes a command for time travel or branches.
    pub(crate) fn execute_timeline_command(
        &mut self,
        command: TimelineCommand,
    ) -> Result<(), String> {
        match command {
            TimelineCommand::Find(goal) => self.find(goal),
            TimelineCommand::Until(words) => self.execute_until(Goal::parse(&words)?),
            TimelineCommand::Token => {
                self.feedback.message = None;
                self.feedback.effects.push(UiEffect::CopyToken);
                Ok(())
            }
            TimelineCommand::Share if !self.front_end().is_in_browser() => {
                Err("only the web page has links; here, token copies this branch".to_owned())
            }
            TimelineCommand::Share => {
                let (branch, at) = self.timeline.position();
                let fragment = link::fragment_of(&self.timeline.run_tree, branch, at)?;
                self.feedback.effects.push(UiEffect::CopyLink(fragment));
                Ok(())
            }
            TimelineCommand::RunLive if self.front_end().is_in_browser() => {
                Err("a web page has no gRPC; give the link of share to epaxos-tui replay --live"
                    .into())
            }
            TimelineCommand::RunLive => {
                let name = self.timeline.branch().name.clone();
                self.notify(format!("repeating {name} on a new cluster"), Severity::Plain);
                self.feedback.effects.push(UiEffect::RunLive);
                Ok(())
            }
            command => self.execute_local_command(command),
        }
    }

    fn execute_local_command(&mut self, command: TimelineCommand) -> Result<(), String> {
        let (branch, at) = self.timeline.position();
        match command {
            TimelineCommand::GoTo(destination) => {
                let (branch, at) = self.timeline.resolve_destination(&destination)?;
                let is_now = destination == Destination::Now;
                if is_now && self.timeline.is_live() {
                    self.return_to_present();
                } else {
                    self.go_to(branch, at)?;
                    self.report_position(Ok(()));
                }
                if is_now {
                    self.release_views();
                }
                Ok(())
            }
            TimelineCommand::Branch(name) => self.begin_branch(name.as_deref()),
            TimelineCommand::Branches => {
                self.list_branches();
                Ok(())
            }
            TimelineCommand::Switch(name) => {
                let branch = self.timeline.run_tree.named(&name)?;
                self.go_to(branch, u64::MAX)?;
                self.report_position(Ok(()));
                Ok(())
            }
            TimelineCommand::Delete(name) => {
                let deleted = self.timeline.run_tree.named(&name)?;
                if let Some(search) = &self.jobs.search
                    && search.starts_in(deleted)
                {
                    return Err(format!(
                        "a search for {} starts in this branch; cancel stops it",
                        search.goal
                    ));
                }
                if deleted == branch && deleted != BranchId::MAIN {
                    let fork = self.timeline.branch().fork;
                    let (from, at) = fork.unwrap_or((BranchId::MAIN, at));
                    if self.seek_first(from, at, &TimelineCommand::Delete(name.clone())) {
                        return Ok(());
                    }
                    self.go_to(from, at)?;
                }
                self.timeline.run_tree.delete(deleted)?;
                self.timeline.bookmarks.retain(|_, (of, _)| *of != deleted);
                self.notify(format!("deleted {name}"), Severity::Plain);
                Ok(())
            }
            TimelineCommand::Rename(old, new) => {
                let id = old.map_or(Ok(branch), |old| self.timeline.run_tree.named(&old))?;
                self.timeline.run_tree.rename(id, &new)
            }
            TimelineCommand::WhatIf(entry, change, name) => {
                self.what_if(entry, &change, name.as_deref())
            }
            TimelineCommand::Bookmark(name) => {
                self.bookmark(name);
                Ok(())
            }
            TimelineCommand::Compare(one, other) => self.compare(one.as_deref(), other.as_deref()),
            TimelineCommand::Cancel => self.cancel(),
            // The caller executes these.
            TimelineCommand::RunLive
            | TimelineCommand::Token
            | TimelineCommand::Share
            | TimelineCommand::Find(_)
            | TimelineCommand::Until(_) => Ok(()),
        }
    }

    /// Starts a branch at the displayed position, and shows it.
    pub(super) fn begin_branch(&mut self, name: Option<&str>) -> Result<(), String> {
        let (from, at) = self.timeline.position();
        let conditions = self.view.conditions.clone();
        if self.timeline.replay.is_none()
            && let Some(ended) = self.timeline.run_tree.get(from).and_then(|it| it.ended)
        {
            return Err(format!("a branch cannot start here: {ended}"));
        }
        if self.timeline.replay.is_none()
            && self.seek_first(from, at, &TimelineCommand::Branch(name.map(str::to_owned)))
        {
            return Ok(());
        }
        let id = self.timeline.run_tree.branch(from, at, &conditions, name)?;
        // A displayed replay is already at this position.
        match self.timeline.replay.as_ref().map(|replay| replay.cluster.clone()) {
            Some(mut cluster) => {
                cluster.take_answers();
                self.show_replay(id, at, cluster);
            }
            None => self.jump(id, at)?,
        }
        // The load of the live cluster does not follow into a branch, and the charts mark its end.
        if let Some(replay) = &mut self.timeline.replay
            && self.view.load.is_none()
        {
            replay.cluster.set_load(None).map_err(|error| error.to_string())?;
            self.record_branch_events();
        }
        let name = self.timeline.branch().name.clone();
        self.notify(format!("this is {name}, in the simulator"), Severity::Good);
        Ok(())
    }

    pub(super) fn bookmark(&mut self, name: Option<String>) {
        let count = self.timeline.bookmarks.len();
        let taken = |name: &String| self.timeline.bookmarks.contains_key(name);
        let free = || (1..=count + 1).map(|n| format!("m{n}")).find(|name| !taken(name));
        let name = name.or_else(free).unwrap_or_default();
        let place = self.timeline.position();
        self.timeline.bookmarks.insert(name.clone(), place);
        let name = shlex::try_quote(&name).unwrap_or_default();
        self.notify(format!("goto {name} returns to this position"), Severity::Good);
    }

    /// Changes a step in a new branch, and shows the result. Without a number, this is the selected
    /// step or the last one.
    fn what_if(
        &mut self,
        at: Option<u64>,
        change: &StepChange,
        name: Option<&str>,
    ) -> Result<(), String> {
        self.check_no_challenge()?;
        let (of, here) = self.timeline.position();
        let default = || self.selection.focused.entry.or(here.checked_sub(1));
        let at = at.or_else(default).ok_or("the run has no step to change")?;
        let command = TimelineCommand::WhatIf(Some(at), change.clone(), name.map(str::to_owned));
        if self.seek_first(of, at, &command) {
            return Ok(());
        }
        let what_if = self.timeline.run_tree.start_what_if(of, at, change, name)?;
        self.continue_what_if(Box::new(what_if))
    }
}

/// Whether an event may be the first step that a view gets from a process.
fn begins_process(event: &ClusterEvent, view: &View) -> bool {
    let ClusterEvent::Step(step) = event else { return false };
    matches!(step.input, StepInput::Show(_) | StepInput::Load(_))
        || view.replicas.get(step.replica.index()).is_none_or(|replica| replica.steps == 0)
}

/// The version numbers of different displayed positions are this many bits apart, so that they
/// never coincide.
const VERSION_SHIFT: u32 = 40;
