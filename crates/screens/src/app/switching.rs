//! Switches between the live cluster, the lessons, the demo and a new cluster.
//!
//! Lessons have a [`Context`] and [`Screens`] of their own, and the demo has an [`App`] of its own, unless
//! the user has done nothing yet. Neither can therefore change the cluster of the user.

use std::mem;

use crate::app::guard::Guard;
use crate::app::side::Side;
use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::{Context, Severity, WayBack};
use crate::effect::UiEffect;
use crate::ids::Screen;
use crate::input::KeyCode;
use crate::keys::{KeyContext, KeyPress};
use crate::screen_event::ScreenEvent;
use crate::screens::Screens;
use epaxos_core::observe::cluster_event::ClusterConfig;

impl App {
    /// Returns the cluster or the recording, displayed or not. None if the monitor has only lessons.
    pub(crate) fn home(&self) -> Option<&Context> {
        let hidden = self.hidden.as_ref().map(|side| &side.context);
        [&self.context].into_iter().chain(hidden).find(|cx| !cx.settings.has_lessons)
    }

    /// Returns the side that gets the reports of the cluster.
    pub(crate) fn home_mut(&mut self) -> &mut Context {
        match &mut self.hidden {
            Some(side) if side.is_home() => &mut side.context,
            _ => &mut self.context,
        }
    }

    /// Whether the cluster or the recording has branches or bookmarks, which would end with this app.
    pub fn has_work(&self) -> bool {
        self.home().is_some_and(|cx| cx.timeline.has_work())
    }

    /// Exchanges the displayed side with another one.
    fn show_side(&mut self, mut side: Box<Side>) {
        let (from, to) = (&mut self.context, &mut side.context);
        let was_presenting = to.settings.presenting;
        to.settings.adopt(&from.settings);
        // A page opens on the stage, which is no wish of the user about the lessons.
        if to.front_end().is_in_browser() {
            to.settings.presenting = was_presenting;
        }
        (to.surface.area, to.clock) = (from.surface.area, from.clock);
        to.feedback.effects.splice(0..0, mem::take(&mut from.feedback.effects));
        to.feedback.revision = to.feedback.revision.max(from.feedback.revision) + 1;
        (from.feedback.message, from.playback.on) = (None, false);
        side.screens.panes.log = self.screens.panes.log.clone();
        mem::swap(&mut self.context, &mut side.context);
        mem::swap(&mut self.screens, &mut side.screens);
        let mode = if side.is_at_prompt { Mode::Prompt } else { Mode::Normal };
        side.is_at_prompt = mem::replace(&mut self.mode, mode) == Mode::Prompt;
        (self.overlay, self.clicked, self.guard) = (None, None, Guard::default());
        self.hidden = Some(side);
    }

    /// Returns a side for another cluster, which has no events yet.
    fn new_side(&self, config: ClusterConfig) -> Box<Side> {
        let context = Context::new(config, self.context.settings.for_other_cluster());
        Box::new(Side { context, screens: Screens::default(), is_at_prompt: true })
    }

    /// Shows the lessons as the user has left them. Returns false if they were never open.
    pub(crate) fn return_to_lessons(&mut self) -> bool {
        if let Some(lessons) = self.hidden.take_if(|side| !side.is_home()) {
            let way_back = self.way_here();
            self.show_side(lessons);
            self.context.way_back = Some(way_back);
        }
        self.context.settings.has_lessons
    }

    /// Takes the lesson with this index, or lists the lessons: the built-in ones, and then those of the
    /// settings. The cluster waits behind them.
    pub fn learn(&mut self, chosen: Option<usize>) {
        if !self.return_to_lessons() {
            let way_back = self.way_here();
            self.show_side(
                self.new_side(ClusterConfig::new(self.context.view().config.replicas())),
            );
            self.context.way_back = Some(way_back);
            self.context.settings.presenting &= !self.context.front_end().is_in_browser();
        }
        self.screens.panes.lesson.choose_built_in(chosen, &mut self.context);
        self.screens.panes.lesson.list_challenges(&self.context.settings.own_challenges);
    }

    fn way_here(&self) -> WayBack {
        match &self.context {
            cx if cx.settings.has_lessons => WayBack::Lesson,
            cx if cx.timeline.is_live() => WayBack::Live,
            _ => WayBack::Recording,
        }
    }

    /// Shows the cluster or the recording that waits behind the lessons, if there is one. The keys stay
    /// where they are, so that the user can repeat a key that has led to a question.
    pub fn leave_lessons(&mut self) {
        if let Some(mut home) = self.hidden.take_if(|side| side.is_home()) {
            home.is_at_prompt = self.mode == Mode::Prompt;
            self.show_side(home);
        }
    }

    /// Goes from the lessons to the cluster or the recording. Requests a cluster if there is neither.
    pub(crate) fn go_home(&mut self) {
        let Some(home) = self.hidden.take_if(|side| side.is_home()) else {
            return self.context.feedback.effects.push(UiEffect::Reset);
        };
        self.show_side(home);
        self.context.release_views();
        // What has happened in the meantime matters more.
        if self.context.feedback.message.is_none() {
            let here = self.way_here().name();
            let is_away = self.context.timeline.is_live() && !self.context.showing().is_live();
            let away = if is_away { "; for the present, type now" } else { "" };
            self.context
                .notify(format!("this is {here}; {}{away}", self.to_lessons()), Severity::Plain);
        }
    }

    /// Goes from the list of lessons to the cluster or the recording behind it. The list has no run that
    /// another screen could show. Returns false if it is not open, or if nothing waits behind it.
    pub(crate) fn leave_list(&mut self) -> bool {
        let leaves = self.screens.panes.lesson.listed().is_some() && self.home().is_some();
        if leaves {
            self.go_home();
        }
        leaves
    }

    /// Shows another screen. Says so if it is not about the user's own cluster.
    pub(crate) fn show_screen(&mut self, screen: Screen) {
        self.leave_list();
        let leaves_lesson = self.screens.shown == Screen::Lesson && self.home().is_some();
        let cx = &mut self.context;
        self.screens.handle(UiCommand::Show(screen), cx);
        if let Some(way_back) = cx.way_back.filter(|_| leaves_lesson) {
            let home = cx.offer(UiCommand::Now, format!("returns to {}", way_back.name()));
            cx.notify(
                format!("this is the cluster of the lesson; {}", home.text()),
                Severity::Plain,
            );
        }
    }

    /// Says how the user returns to the lessons.
    fn to_lessons(&self) -> String {
        let key = self.context.key(KeyContext::Normal, UiCommand::Lesson);
        let key = if key.is_empty() { UiCommand::Lesson.name() } else { &key };
        format!("{key} returns to the lessons")
    }

    /// Requests a new cluster, or returns why there can be none. Asks once if the user would lose more
    /// than the run.
    pub(crate) fn reset(&mut self, is_confirmed: bool) -> Result<(), String> {
        if !is_confirmed {
            self.after_reset.clear();
        }
        self.home().map_or(Ok(()), Context::check_reset)?;
        if !self.context.settings.starts_clusters {
            return Err("this monitor cannot start another cluster".to_owned());
        }
        let cost = self
            .home()
            .and_then(|cx| cost_of_reset(cx.timeline.has_work(), cx.settings.has_outputs));
        if !is_confirmed && let Some(cost) = cost {
            self.guard.asked_to_reset = true;
            self.context.notify(format!("{cost}; reset again to go ahead"), Severity::Bad);
        } else {
            self.waiting_lines.clear();
            self.leave_lessons();
            self.context.feedback.effects.push(UiEffect::Reset);
        }
        Ok(())
    }

    /// Shows the empty cluster that [`UiEffect::Reset`] has requested. `remarks` say what has become of
    /// the previous run.
    pub fn open_cluster(&mut self, config: ClusterConfig, remarks: Vec<String>) {
        let mut said = vec!["this is a new, empty cluster".to_owned()];
        let mut side = self.new_side(config);
        if self.context.settings.has_lessons {
            self.show_side(side);
            said.push(self.to_lessons());
        } else {
            said.extend(self.context.abandon());
            side.context.settings.insecure = self.context.settings.insecure;
            let lessons = self.hidden.take();
            self.show_side(side);
            self.hidden = lessons;
        }
        said.extend(remarks);
        self.context.notify(said.join("; "), Severity::Plain);
        self.settle();
        let lines = mem::take(&mut self.after_reset);
        self.execute_lines(lines);
    }

    /// Starts the demo on an untouched cluster, or else requests another one for it.
    pub fn demo(&mut self) -> Result<(), String> {
        self.context.feedback.message = None;
        if self.context.is_untouched() {
            self.screens.show_overview();
            self.context.start_demo();
        } else if self.context.settings.starts_clusters {
            self.context.playback.on = false;
            self.context.feedback.effects.push(UiEffect::Demo);
        } else {
            return Err("the demo needs an empty cluster, and this monitor cannot start one".into());
        }
        Ok(())
    }

    /// Returns the monitor that plays the demo on the cluster that [`UiEffect::Demo`] has requested.
    #[must_use]
    pub fn demo_beside(&self, config: ClusterConfig) -> Self {
        let mut demo = Self::of(Context::new(config, self.context.settings.for_other_cluster()));
        demo.mode = Mode::Prompt;
        demo.context.settings.presenting |= self.context.front_end().is_in_browser();
        demo.context.way_back = Some(self.way_here());
        demo.context.start_demo();
        demo
    }

    /// Takes the screen back from [`App::demo_beside`] after an input. Returns the input if it is meant
    /// for this monitor: it begins a line, or works everywhere. Others could change the cluster unseen.
    pub fn return_from_demo(&mut self, input: ScreenEvent) -> Option<ScreenEvent> {
        let here = self.way_here().name();
        self.context.notify(format!("the demo has ended; this is {here} again"), Severity::Plain);
        let is_meant = match &input {
            ScreenEvent::Key(event) => {
                let key = KeyPress::pressed(event)?;
                let is_letter = matches!(event.code, KeyCode::Char(typed) if typed.is_alphabetic() || typed == '@');
                let begins_line = is_letter && key.is_text();
                // The demo has shown an empty prompt.
                if begins_line {
                    self.mode = Mode::Prompt;
                    self.prompt.select();
                }
                begins_line || self.context.settings.command(key, &[KeyContext::Always]).is_some()
            }
            other => matches!(other, ScreenEvent::Paste(_)),
        };
        is_meant.then_some(input)
    }
}

/// Describes what a new cluster would cost the user, apart from the run.
fn cost_of_reset(has_work: bool, has_outputs: bool) -> Option<String> {
    let work = "discards the branches and bookmarks of this run";
    let files = "completes the output files, which will not include the new cluster";
    let costs = [(has_work, work), (has_outputs, files)];
    let costs: Vec<_> = costs.into_iter().filter_map(|(is, cost)| is.then_some(cost)).collect();
    (!costs.is_empty()).then(|| format!("reset {}", costs.join(", and ")))
}
