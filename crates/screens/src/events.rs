//! Gives each event to the part of the monitor that it concerns.

mod keys;
mod mouse;
mod page;

use ratatui::layout::{Position, Rect};

use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::Severity;
use crate::effect::UiEffect;
use crate::input::KeyCode;
use crate::overlay::Overlay;
use crate::prompt::pasted_lines;
use crate::render::player;
use crate::screen_event::ScreenEvent;
use epaxos_core::observe::count::counted;

impl App {
    /// Processes an event, and returns the actions to perform outside the screen.
    pub fn update(&mut self, event: ScreenEvent) -> Vec<UiEffect> {
        let before = self.context.feedback.revision;
        self.context.feedback.submitted.clear();
        if let Some(now) = self.context.clock {
            let passed = self.context.derived.charts.advance(now);
            self.context.extend_charts(passed);
        }
        let mut hidden = self.hidden.as_deref_mut().filter(|side| side.is_home());
        match (event, &mut hidden) {
            (ScreenEvent::Reports(reports), Some(cluster)) => cluster.on_reports(reports),
            (ScreenEvent::Tick(now), _) => {
                if let Some(cluster) = hidden {
                    cluster.tick(now);
                }
                let ticked = self.context.tick(now);
                let changed = self.screens.changes_with(ticked, &self.context);
                self.context.feedback.revision += u64::from(changed);
            }
            (event, _) => {
                self.process(event);
                self.context.feedback.revision += 1;
            }
        }
        if self.context.feedback.revision != before {
            self.settle();
        }
        self.continue_lines();
        self.context.request_preview();
        // A later effect may end the program, or read the stored wins.
        let wins = self.store_new_wins();
        let hidden = self.hidden.iter_mut().map(|side| &mut side.context);
        let contexts = hidden.chain([&mut self.context]);
        let effects = contexts.flat_map(|cx| std::mem::take(&mut cx.feedback.effects));
        wins.into_iter().chain(effects).collect()
    }

    /// Whether an input is a control of the player during the demo. Any other input ends the demo.
    pub fn pauses_demo(&self, event: &ScreenEvent) -> bool {
        self.demo_control(event).is_some()
    }

    fn demo_control(&self, event: &ScreenEvent) -> Option<UiCommand> {
        if !self.context.is_in_demo() || !event.is_input() {
            return None;
        }
        self.command_of(event).filter(|command| command.is_of_player())
    }

    /// Returns the command of a key, or of a click on the player.
    fn command_of(&self, event: &ScreenEvent) -> Option<UiCommand> {
        match event {
            ScreenEvent::Key(key) => self.key_route().command(key, &self.context.settings),
            ScreenEvent::Mouse(mouse) => {
                player::command_at(Position::new(mouse.column, mouse.row), self)
            }
            _ => None,
        }
    }

    /// Shows the result of a lesson's step before an input acts on it. Returns whether that is all the input
    /// does: Enter must not skip a text unread.
    fn finish_film_for(&mut self, event: &ScreenEvent) -> bool {
        if !self.context.is_within_film() || !event.is_input() {
            return false;
        }
        let command = self.command_of(event);
        let only_finishes = matches!(event, ScreenEvent::Key(key) if key.code == KeyCode::Enter)
            && command == Some(UiCommand::NextPart);
        let watches_on =
            command.is_some_and(|own| own.is_of_player() || matches!(own, UiCommand::Go(_)));
        if only_finishes || self.context.playback.on && !watches_on {
            self.context.finish_film();
            self.settle();
        }
        only_finishes
    }

    fn process(&mut self, event: ScreenEvent) {
        if let Some(control) = self.demo_control(&event) {
            return self.context.steer_demo(control);
        }
        // The user has aimed at the screen as it was before the input.
        let offer = mouse::clicked_offer(self, &event);
        if self.finish_film_for(&event) {
            return;
        }
        let has_ended_demo = event.is_input() && self.context.end_demo();
        // The demo has hidden the tips.
        let ends_tips = event.is_input() && !has_ended_demo;
        if event.is_input() {
            self.context.feedback.answers.begin();
            self.echoed = None;
        }
        match event {
            ScreenEvent::Key(key) => keys::on_key(self, key),
            // The end of the demo rearranges the screen.
            ScreenEvent::Mouse(_) if has_ended_demo && offer.is_none() => {}
            ScreenEvent::Mouse(mouse) => {
                keys::interrupt(self);
                self.context.feedback.submitted.clear();
                mouse::on_mouse(self, mouse, offer);
            }
            ScreenEvent::Paste(text) => {
                keys::interrupt(self);
                self.on_paste(&text);
            }
            ScreenEvent::Frame => {
                self.context.run_branch();
                self.context.run_film();
                keys::release_due(self);
            }
            ScreenEvent::Resize(width, height) => {
                self.context.surface.area = Rect::new(0, 0, width, height);
            }
            ScreenEvent::Reports(reports) => self.context.on_reports(reports),
            ScreenEvent::Execute(command) => self.execute(command),
            ScreenEvent::ContinueJob => self.context.continue_job(),
            ScreenEvent::Tick(_) => {}
        }
        if ends_tips {
            self.end_tips();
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
            match self.parse(line) {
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
        self.context.notify(counted(commands.len(), "pasted command"), Severity::Plain);
        self.waiting_lines.extend(commands);
    }
}
