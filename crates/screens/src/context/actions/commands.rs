//! Executes the key commands that act on the cluster, on the displayed time, and on the settings.

use crate::command::UiCommand;
use crate::context::faults::is_faulty;
use crate::context::player::Ahead;
use crate::context::showing::Showing;
use crate::context::{Context, Navigation, Severity};
use crate::effect::UiEffect;
use crate::keys::KeyContext;
use crate::shell::rates::RateChange;
use crate::shell::row::{Row, When};
use crate::shell::timeline_command::{Destination, TimelineCommand};
use epaxos_core::observe::filter::Filter;
use epaxos_core::observe::links::LinkId;
use epaxos_core::script::command::StepCount;
use epaxos_core::script::command::{NetworkChange, ScriptCommand};

impl Context {
    /// Executes a command of the shared state. Returns false for all other commands.
    pub(crate) fn handle(&mut self, command: UiCommand) -> bool {
        match command {
            UiCommand::PauseOrRun => self.play_or_pause(),
            UiCommand::Step | UiCommand::StepAll if self.waits_for_release(command) => {}
            UiCommand::Step => self.step(),
            UiCommand::StepAll => self.submit(ScriptCommand::Step(StepCount::All)),
            UiCommand::Round => self.submit(ScriptCommand::Round),
            UiCommand::Play => self.play(),
            UiCommand::Faster => self.change_speed(RateChange::Faster),
            UiCommand::Slower => self.change_speed(RateChange::Slower),
            UiCommand::Present => self.toggle_presentation(),
            UiCommand::Release => self.submit(ScriptCommand::Release(Filter::default())),
            UiCommand::Wake => {
                let replica = self.selection.replica();
                self.submit(ScriptCommand::Wake { replica });
            }
            UiCommand::CrashOrRestart => self.submit(self.selection.crash_or_restart(self.view())),
            UiCommand::HealAll => self.submit(NetworkChange::Heal(None).into()),
            UiCommand::Observer => self.selection.next_observer(self.timeline.view()),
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
        let mut result = Ok(());
        match command {
            UiCommand::StepBack if self.showing() == Showing::Challenge => self.undo_move(),
            UiCommand::StepBack => self.step_back(1),
            UiCommand::Start if self.showing().is_of_challenge() => self.start_again(),
            UiCommand::Start => result = self.go_to_destination(&Destination::Start),
            UiCommand::Now => result = self.go_to_destination(&Destination::Now),
            UiCommand::PreviousAction => self.go_along(self.timeline.nearest_action(false)),
            UiCommand::NextAction => self.go_along(self.timeline.nearest_action(true)),
            UiCommand::PreviousFork => self.go_along(self.timeline.nearest_fork(false)),
            UiCommand::NextFork => self.go_along(self.timeline.nearest_fork(true)),
            UiCommand::Bookmark => {
                result = self.execute_timeline_command(TimelineCommand::Bookmark(None));
            }
            UiCommand::Compare => result = self.compare(None, None),
            UiCommand::Branch => result = self.begin_branch(None),
            UiCommand::WhatIf => {
                let (_, here) = self.timeline.position();
                if let Some(at) = self.selection.focused.entry.or(here.checked_sub(1)) {
                    self.navigate(Navigation::Prompt(Some(format!("what-if #{at} "))));
                }
            }
            _ => return false,
        }
        self.notify_error(result);
        true
    }

    /// Whether a command of the shared state has an effect now. None for all other commands.
    pub(crate) fn can_handle(&self, command: UiCommand) -> Option<bool> {
        let conditions = &self.view().conditions;
        let is_held = || self.view().in_flight.held().next().is_some();
        Some(match command {
            UiCommand::Step => self.player().can_step(),
            UiCommand::PauseOrRun | UiCommand::Play => {
                self.ahead() != Ahead::Nothing || self.film().is_some()
            }
            UiCommand::Round | UiCommand::StepAll => conditions.paused && is_held(),
            UiCommand::Start if self.showing().is_of_challenge() => true,
            UiCommand::StepBack | UiCommand::PreviousAction | UiCommand::Start => {
                self.timeline.position().1 > 0
            }
            UiCommand::NextAction | UiCommand::NextFork => self.has_next_step(),
            UiCommand::Now => match self.showing() {
                _ if self.settings.has_lessons => self.way_back.is_some(),
                Showing::Live | Showing::Demo => false,
                Showing::Recording => self.has_next_step(),
                _ => true,
            },
            UiCommand::WhatIf => !self.view().log.is_empty(),
            UiCommand::Release => !conditions.holds.is_empty(),
            UiCommand::Wake => self.view().replica(self.selection.replica()).timer.is_some(),
            UiCommand::HealAll => {
                LinkId::all(self.replicas()).any(|link| is_faulty(conditions, link))
            }
            UiCommand::Faster => self.player().can_change_speed(RateChange::Faster),
            UiCommand::Slower => self.player().can_change_speed(RateChange::Slower),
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
            UiCommand::PauseOrRun if !self.player().is_playing() => Some("run"),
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
        let conditions = &self.view().conditions;
        let is_held = || self.view().in_flight.held().next().is_some();
        let has_timer = || self.view().replicas.iter().any(|replica| replica.timer.is_some());
        match row.when {
            When::EvenReadOnly => true,
            _ if self.is_read_only() && row.is_script() => false,
            When::Always => self.front_end().offers(row),
            When::Running => self.playback.on || !conditions.paused,
            When::Paused => self.stands_still(),
            When::Playing => self.playback.on || self.has_real_time() && self.player().is_playing(),
            When::Steppable => {
                !self.is_read_only() && self.can_handle(UiCommand::Step) == Some(true)
            }
            When::Previewable => is_held() || conditions.paused && has_timer(),
            When::Resettable => self.settings.has_lessons || self.check_reset().is_ok(),
            When::OwnReplicas => !self.view().config.external,
            When::Breakpoint => !conditions.breakpoints.is_empty(),
            When::HoldRule => !conditions.holds.is_empty(),
            When::HeldMessage => is_held(),
            When::CutLink => !conditions.cuts.is_empty(),
            When::CrashedReplica => self.view().replicas.iter().any(|replica| !replica.up),
            When::Timer => has_timer(),
            When::Challenge => self.showing().is_of_challenge(),
            When::LessonOrChallenge => {
                self.course.challenge.is_some() || self.timeline.lesson.is_some()
            }
        }
    }

    /// Whether a step key is still pressed after steps through a replay reached the end of its run.
    fn waits_for_release(&mut self, command: UiCommand) -> bool {
        let Some(pressed) = &mut self.playback.reached_end else { return false };
        *pressed = true;
        let key = self.key(KeyContext::Normal, command);
        let place = if self.showing().is_live() { "the live cluster" } else { "the last step" };
        let message = format!("this is {place}; release {key} before the next step");
        self.notify(message, Severity::Plain);
        true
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
