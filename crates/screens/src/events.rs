//! Gives each event to the part of the monitor that it concerns.

mod keys;
mod mouse;
mod page;

use ratatui::layout::{Position, Rect};

use crate::app::{App, Mode};
use crate::context::RunKind;
use crate::context::Severity;
use crate::context::run_kind::Role;
use crate::effect::UiEffect;
use crate::input::KeyCode;
use crate::keys::KeyContext;
use crate::keys::press::KeyPress;
use crate::monitor::Monitor;
use crate::overlay::Overlay;
use crate::prompt::pasted_lines;
use crate::render::player;
use crate::screen_event::ScreenEvent;
use crate::shell::action::Action;
use crate::shell::action::CourseAction;
use crate::shell::action::PastAction;
use crate::shell::pane_key::PaneKey;
use epaxos_core::observe::count::counted;
use std::time::Duration;

impl App {
    /// Like [`App::update`], at a time since the start.
    pub fn update_at(&mut self, now: Duration, event: ScreenEvent) -> Vec<UiEffect> {
        self.monitor.set_clock(now);
        self.update(event)
    }

    /// Processes an event, and returns the actions to perform outside the screen.
    pub fn update(&mut self, event: ScreenEvent) -> Vec<UiEffect> {
        let cx = &mut self.monitor.context;
        let before = cx.feedback.revision;
        cx.feedback.submitted.clear();
        if let Some(now) = cx.clock {
            let passed = cx.derived.charts.advance(now);
            cx.extend_charts(passed);
        }
        match event {
            ScreenEvent::Reports(reports) => self.monitor.on_reports(reports),
            ScreenEvent::DemoReports(reports) if cx.kind == RunKind::Demo => {
                cx.on_reports(reports);
                cx.feedback.revision += 1;
            }
            // The demo has ended.
            ScreenEvent::DemoReports(_) => {}
            ScreenEvent::Tick(now) => self.tick(now),
            ScreenEvent::ContinueJob => self.monitor.continue_job(),
            event => {
                self.process(event);
                self.monitor.context.feedback.revision += 1;
            }
        }
        if self.monitor.context.feedback.revision != before {
            self.settle();
        }
        self.continue_lines();
        self.monitor.context.request_preview();
        self.monitor.take_effects()
    }

    fn tick(&mut self, now: Duration) {
        if let Some((ticked, hidden)) = self.monitor.tick_behind(now)
            && let Some((screens, _)) = self.parked.get_mut(&Role::Home)
        {
            screens.changes_with(ticked, hidden);
        }
        let ticked = self.monitor.context.tick(now);
        let has_changed = self.screens.changes_with(ticked, &self.monitor.context);
        self.monitor.context.feedback.revision += u64::from(has_changed);
    }

    /// Performs a control of the player during the demo.
    fn steer_demo(&mut self, control: Action) {
        if !self.monitor.context.allows(&control) {
            return;
        }
        if control == PastAction::StepBack.into() {
            self.monitor.context.pause_demo();
        }
        self.execute(control);
    }

    /// Ends a demo that covers another run. Returns whether the input is meant for that run: it begins a line, or works
    /// everywhere. Others could change the cluster unseen.
    fn return_from_demo(&mut self, input: &ScreenEvent) -> bool {
        self.call(Monitor::leave_demo);
        let ScreenEvent::Key(event) = input else { return matches!(input, ScreenEvent::Paste(_)) };
        let Some(key) = KeyPress::pressed(event) else { return false };
        let is_letter =
            matches!(event.code, KeyCode::Char(typed) if typed.is_alphabetic() || typed == '@');
        let begins_line = is_letter && key.is_text();
        // The demo has shown an empty prompt.
        if begins_line {
            self.mode = Mode::Prompt;
            self.prompt.select();
        }
        begins_line || self.monitor.context.settings.command(key, &[KeyContext::Always]).is_some()
    }

    /// Returns the control of the player that an input means during the demo. Any other input ends the demo.
    fn demo_control(&self, event: &ScreenEvent) -> Option<Action> {
        if !self.monitor.context.is_in_demo() || !event.is_input() {
            return None;
        }
        self.command_of(event).filter(Action::is_of_player)
    }

    /// Returns the command of a key, or of a click on the player.
    fn command_of(&self, event: &ScreenEvent) -> Option<Action> {
        match event {
            ScreenEvent::Key(key) => self.key_route().command(key, &self.monitor.context.settings),
            ScreenEvent::Mouse(mouse) => {
                player::command_at(Position::new(mouse.column, mouse.row), self)
            }
            _ => None,
        }
    }

    /// Shows the result of a lesson's step before an input acts on it. Returns whether that is all the input
    /// does: Enter must not skip a text unread.
    fn finish_film_for(&mut self, event: &ScreenEvent) -> bool {
        if !self.monitor.context.is_within_film() || !event.is_input() {
            return false;
        }
        let command = self.command_of(event);
        let only_finishes = matches!(event, ScreenEvent::Key(key) if key.code == KeyCode::Enter)
            && command == Some(Action::Course(CourseAction::Next));
        let watches_on = command
            .is_some_and(|own| own.is_of_player() || matches!(own, Action::Pane(PaneKey::Go(_))));
        if only_finishes || self.monitor.context.playback.on && !watches_on {
            self.monitor.context.finish_film();
            self.settle();
        }
        only_finishes
    }

    fn process(&mut self, event: ScreenEvent) {
        if let Some(control) = self.demo_control(&event) {
            return self.steer_demo(control);
        }
        if self.monitor.context.kind == RunKind::Demo {
            let is_meant = if event.is_input() {
                self.return_from_demo(&event)
            } else {
                !matches!(event, ScreenEvent::Mouse(_))
            };
            if !is_meant {
                return;
            }
        }
        // The user has aimed at the screen as it was before the input.
        let offer = mouse::clicked_offer(self, &event);
        if self.finish_film_for(&event) {
            return;
        }
        let has_ended_demo = event.is_input() && self.monitor.context.end_demo();
        // The demo has hidden the tips.
        let ends_tips = event.is_input() && !has_ended_demo;
        if event.is_input() {
            self.monitor.context.feedback.answers.begin();
            self.pointer.echoed = None;
        }
        match event {
            ScreenEvent::Key(key) => keys::on_key(self, key),
            // The end of the demo rearranges the screen.
            ScreenEvent::Mouse(_) if has_ended_demo && offer.is_none() => {}
            ScreenEvent::Mouse(mouse) => {
                keys::interrupt(self);
                self.monitor.context.feedback.submitted.clear();
                mouse::on_mouse(self, mouse, offer);
            }
            ScreenEvent::Paste(text) => {
                keys::interrupt(self);
                self.on_paste(&text);
            }
            ScreenEvent::Frame => {
                self.monitor.context.run_branch();
                self.monitor.context.run_film();
                keys::release_due(self);
            }
            ScreenEvent::Resize(width, height) => {
                self.monitor.context.surface.area = Rect::new(0, 0, width, height);
            }
            ScreenEvent::Execute(command) => self.execute(command),
            ScreenEvent::Reports(_)
            | ScreenEvent::DemoReports(_)
            | ScreenEvent::Tick(_)
            | ScreenEvent::ContinueJob => {}
        }
        // The user may still be typing what a tip advises.
        let is_typing = self.mode == Mode::Prompt
            && !self.prompt.text().is_empty()
            && self.prompt.error().is_none();
        if ends_tips && !is_typing {
            self.monitor.tips.clear();
        }
    }

    /// Inserts a single line into the text field. Executes several lines as commands; if one is
    /// invalid, shows that one and executes none.
    fn on_paste(&mut self, text: &str) {
        let lines = pasted_lines(text);
        match (lines.as_slice(), &mut self.overlay, self.mode) {
            ([], ..) => {}
            ([line], Some(Overlay::Palette(palette)), _) => palette.insert(line),
            (lines, None, Mode::Filter(list)) => {
                self.change_filter(list, |filter| filter.insert(&lines.join(" ")));
            }
            ([line], _, mode) => {
                if mode == Mode::Normal {
                    self.prompt.select();
                }
                self.mode = Mode::Prompt;
                self.prompt.insert(line);
            }
            (lines, ..) => self.paste_commands(lines),
        }
    }

    fn paste_commands(&mut self, lines: &[String]) {
        let mut commands = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            match self.monitor.parse(line) {
                Ok(command) => commands.extend(command),
                Err(sentence) => {
                    let (number, count) = (index + 1, lines.len());
                    let place = format!("pasted line {number} of {count}; no line was executed");
                    return self.reject(line, format!("{sentence} ({place})"));
                }
            }
        }
        for line in lines {
            self.prompt.remember(line);
        }
        self.monitor.context.notify(counted(commands.len(), "pasted command"), Severity::Plain);
        self.waiting_lines.extend(commands);
    }
}
