//! Executes the key commands that act on the cluster, on the displayed time, and on the settings.

use crate::command::UiCommand;
use crate::context::faults::is_faulty;
use crate::context::{Context, Navigation, Severity};
use crate::effect::UiEffect;
use crate::keys::KeyContext;
use crate::rates::RateChange;
use crate::shell::row::{Row, When};
use crate::timeline_command::{Destination, TimelineCommand};
use epaxos_core::observe::links::LinkId;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::words::StepCount;
use epaxos_core::timeline::tree::BranchId;
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Executes a command of the shared state. Returns false for all other commands.
    pub fn handle(&mut self, command: UiCommand) -> bool {
        match command {
            UiCommand::PauseOrRun => self.play_or_pause(),
            UiCommand::Step | UiCommand::StepAll if self.waits_for_release(command) => {}
            UiCommand::Step => self.step(),
            UiCommand::StepAll => self.submit(ScriptCommand::Step { count: StepCount::All }),
            UiCommand::Round => self.submit(ScriptCommand::Round),
            UiCommand::Play => self.play(),
            UiCommand::Faster => self.change_speed(RateChange::Faster),
            UiCommand::Slower => self.change_speed(RateChange::Slower),
            UiCommand::Present => self.toggle_presentation(),
            UiCommand::Release => self.submit(ScriptCommand::Release { which: Vec::new() }),
            UiCommand::Wake => {
                let replica = self.selection.replica();
                self.submit(ScriptCommand::Wake { replica });
            }
            UiCommand::CrashOrRestart => self.crash_or_restart(),
            UiCommand::HealAll => self.submit(ScriptCommand::Heal { from: None, to: None }),
            UiCommand::Observer => self.next_observer(),
            UiCommand::Mouse => self.toggle_mouse(),
            UiCommand::NextTheme => {
                self.settings.theme = self.settings.theme.next();
                self.notify(format!("theme: {}", self.theme().name()), Severity::Plain);
            }
            UiCommand::FollowLink => self.follow_link(),
            _ => return self.handle_time(command),
        }
        true
    }

    /// Executes a command for time travel or branches. Returns false for all other commands.
    fn handle_time(&mut self, command: UiCommand) -> bool {
        self.playback.on &= command != UiCommand::StepBack;
        match command {
            UiCommand::StepBack if self.makes_moves() => self.undo_move(),
            UiCommand::Start if self.challenge.is_some() => self.start_again(),
            UiCommand::StepBack => self.step_back(1),
            UiCommand::PreviousAction => self.go_to_action(false),
            UiCommand::NextAction => self.go_to_action(true),
            UiCommand::PreviousFork => self.go_to_fork(false),
            UiCommand::NextFork => self.go_to_fork(true),
            UiCommand::Start | UiCommand::Now => {
                let start = command == UiCommand::Start;
                let destination = if start { Destination::Start } else { Destination::Now };
                let result = self.execute_timeline_command(TimelineCommand::GoTo(destination));
                self.notify_error(result);
            }
            UiCommand::Bookmark => self.bookmark(None),
            UiCommand::Compare => {
                let result = self.compare(None, None);
                self.notify_error(result);
            }
            UiCommand::Branch => {
                let result = self.begin_branch(None);
                self.notify_error(result);
            }
            UiCommand::WhatIf => {
                let (_, here) = self.timeline.position();
                if let Some(at) = self.selection.focused.entry.or(here.checked_sub(1)) {
                    self.navigate(Navigation::Prompt(Some(format!("what-if #{at} "))));
                }
            }
            _ => return false,
        }
        true
    }

    /// Whether a command of the shared state has an effect now. None for all other commands.
    pub fn can_handle(&self, command: UiCommand) -> Option<bool> {
        let conditions = &self.view.conditions;
        let is_held = || self.view.in_flight.held().next().is_some();
        Some(match command {
            UiCommand::Step => self.can_step(),
            UiCommand::PauseOrRun | UiCommand::Play => self.can_play(),
            UiCommand::Round | UiCommand::StepAll => conditions.paused && is_held(),
            UiCommand::Start if self.challenge.is_some() => true,
            UiCommand::StepBack | UiCommand::PreviousAction | UiCommand::Start => {
                self.timeline.position().1 > 0
            }
            UiCommand::NextAction | UiCommand::NextFork => self.has_next_step(),
            UiCommand::Now if self.timeline.is_live() => self.timeline.replay.is_some(),
            UiCommand::Now if self.settings.has_lessons => self.way_back.is_some(),
            UiCommand::Now => self.has_next_step() || self.timeline.position().0 != BranchId::MAIN,
            UiCommand::WhatIf => !self.view.log.is_empty(),
            UiCommand::Release => !conditions.holds.is_empty(),
            UiCommand::Wake => self.view.replica(self.selection.replica()).timer.is_some(),
            UiCommand::HealAll => {
                LinkId::all(self.replicas()).any(|link| is_faulty(conditions, link))
            }
            UiCommand::Faster => self.can_change_speed(RateChange::Faster),
            UiCommand::Slower => self.can_change_speed(RateChange::Slower),
            UiCommand::Present
            | UiCommand::CrashOrRestart
            | UiCommand::Observer
            | UiCommand::Mouse
            | UiCommand::NextTheme
            | UiCommand::FollowLink
            | UiCommand::PreviousFork
            | UiCommand::Bookmark
            | UiCommand::Compare
            | UiCommand::Branch => true,
            _ => return None,
        })
    }

    /// Returns the script command with the same effect at the moment.
    pub fn script_equivalent(&self, command: UiCommand) -> Option<&'static str> {
        match command {
            UiCommand::PauseOrRun if !self.is_playing() => Some("run"),
            UiCommand::PauseOrRun => Some("pause"),
            UiCommand::Step => Some("step"),
            UiCommand::Round => Some("round"),
            UiCommand::Release => Some("release"),
            UiCommand::HealAll => Some("heal"),
            _ => None,
        }
    }

    /// Whether a command of the table can have an effect now.
    pub(crate) fn is_available(&self, row: &Row) -> bool {
        let conditions = &self.view.conditions;
        let is_held = || self.view.in_flight.held().next().is_some();
        let has_timer = || self.view.replicas.iter().any(|replica| replica.timer.is_some());
        match row.when {
            When::EvenReadOnly => true,
            _ if self.is_read_only() && row.is_script() => false,
            When::Always => self.front_end().offers(row),
            When::Running => self.playback.on || !conditions.paused,
            When::Paused => self.stands_still(),
            When::Playing => self.playback.on || self.has_real_time() && self.is_playing(),
            When::Steppable => {
                !self.is_read_only() && self.can_handle(UiCommand::Step) == Some(true)
            }
            When::Previewable => is_held() || conditions.paused && has_timer(),
            When::Resettable => self.settings.has_lessons || self.check_reset().is_ok(),
            When::OwnReplicas => !self.view.config.external,
            When::Breakpoint => !conditions.breakpoints.is_empty(),
            When::HoldRule => !conditions.holds.is_empty(),
            When::HeldMessage => is_held(),
            When::CutLink => !conditions.cuts.is_empty(),
            When::CrashedReplica => self.view.replicas.iter().any(|replica| !replica.up),
            When::Timer => has_timer(),
            When::Challenge => self.challenge.is_some(),
            When::LessonOrChallenge => self.challenge.is_some() || self.timeline.lesson.is_some(),
        }
    }

    /// Whether a step key is still pressed after steps through a replay reached the end of its run.
    fn waits_for_release(&mut self, command: UiCommand) -> bool {
        let Some(pressed) = &mut self.playback.reached_end else { return false };
        *pressed = true;
        let key = self.key(KeyContext::Normal, command);
        let place =
            if self.timeline.replay.is_some() { "the last step" } else { "the live cluster" };
        let message = format!("this is {place}; release {key} before the next step");
        self.notify(message, Severity::Plain);
        true
    }

    fn crash_or_restart(&mut self) {
        let replica = self.selection.replica();
        self.submit(if self.view.replica(replica).up {
            ScriptCommand::Crash { replica }
        } else {
            ScriptCommand::Restart { replica }
        });
    }

    fn next_observer(&mut self) {
        let next = self.selection.observer.map_or(0, |observer| observer.index() + 1);
        let next = ReplicaId::all(self.replicas()).nth(next);
        self.selection.observer = next;
    }

    fn toggle_mouse(&mut self) {
        self.settings.mouse = !self.settings.mouse;
        let owner = match (self.settings.mouse, self.front_end().is_in_browser()) {
            (true, _) => "monitor",
            (false, true) => "browser",
            (false, false) => "terminal",
        };
        self.notify(format!("the {owner} handles the mouse"), Severity::Plain);
        self.feedback.effects.push(UiEffect::CaptureMouse(self.settings.mouse));
    }
}
