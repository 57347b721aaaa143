//! Routes keys, clicks and reports to the prompt, the panes or the model.

mod keys;
mod mouse;
mod page;

use ratatui::layout::{Position, Rect};

use crate::app::screen_event::ScreenEvent;
use crate::app::{App, Mode};
use crate::chrome::player;
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::keys::KeyContext;
use crate::command::keys::press::KeyPress;
use crate::command::pane_key::PaneKey;
use crate::input::KeyCode;
use crate::model::context::RunKind;
use crate::model::context::Severity;
use crate::model::course::animation::actions::finish_animation;
use crate::model::course::animation::actions::run_animation;
use crate::model::demo::actions::end_demo;
use crate::model::demo::actions::pause_demo;
use crate::model::derived::sync::tick_run;
use crate::model::effect::UiEffect;
use crate::model::monitor::Monitor;
use crate::model::reports::live::on_reports;
use crate::model::requests::preview::actions::request_preview;
use crate::model::run_kind::Role;
use crate::model::timeline::clocks::extend_charts;
use crate::model::timeline::clocks::run_branch;
use crate::widgets::overlay::Overlay;
use crate::widgets::prompt::pasted_lines;
use epaxos_observe::text::count::counted;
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
            extend_charts(cx, passed);
        }
        match event {
            ScreenEvent::Reports(reports) => self.monitor.on_reports(reports),
            ScreenEvent::DemoReports(reports) if cx.kind == RunKind::Demo => {
                on_reports(cx, reports);
                cx.feedback.revision += 1;
            }
            // The demo has ended.
            ScreenEvent::DemoReports(_) => {}
            ScreenEvent::Tick(now) => tick(self, now),
            ScreenEvent::ContinueJob => self.monitor.continue_job(),
            event => {
                process(self, event);
                self.monitor.context.feedback.revision += 1;
            }
        }
        if self.monitor.context.feedback.revision != before {
            self.settle();
        }
        self.continue_lines();
        request_preview(&mut self.monitor.context);
        self.monitor.take_effects()
    }
}

fn tick(app: &mut App, now: Duration) {
    if let Some((ticked, hidden)) = app.monitor.tick_behind(now)
        && let Some((screens, _)) = app.parked.get_mut(&Role::Home)
    {
        screens.changes_with(ticked, hidden);
    }
    let ticked = tick_run(&mut app.monitor.context, now);
    let has_changed = app.screens.changes_with(ticked, &app.monitor.context);
    app.monitor.context.feedback.revision += u64::from(has_changed);
}

/// Performs a control of the player during the demo.
fn steer_demo(app: &mut App, control: Action) {
    if !app.monitor.context.allows(&control) {
        return;
    }
    if control == PastAction::StepBack.into() {
        pause_demo(&mut app.monitor.context);
    }
    app.execute(control);
}

/// Ends a demo that covers another run. Returns whether the input is meant for that run: it begins a line, or works
/// everywhere. Others could change the cluster unseen.
fn return_from_demo(app: &mut App, input: &ScreenEvent) -> bool {
    app.call(Monitor::leave_demo);
    let ScreenEvent::Key(event) = input else { return matches!(input, ScreenEvent::Paste(_)) };
    let Some(key) = KeyPress::pressed(event) else { return false };
    let is_letter =
        matches!(event.code, KeyCode::Char(typed) if typed.is_alphabetic() || typed == '@');
    let begins_line = is_letter && key.is_text();
    // The demo has shown an empty prompt.
    if begins_line {
        app.mode = Mode::Prompt;
        app.prompt.select();
    }
    begins_line || app.monitor.context.settings.command(key, &[KeyContext::Always]).is_some()
}

/// Returns the control of the player that an input means during the demo. Any other input ends the demo.
fn demo_control(app: &App, event: &ScreenEvent) -> Option<Action> {
    if !app.monitor.context.is_in_demo() || !event.is_input() {
        return None;
    }
    command_of(app, event).filter(Action::is_of_player)
}

/// Returns the command of a key, or of a click on the player.
fn command_of(app: &App, event: &ScreenEvent) -> Option<Action> {
    match event {
        ScreenEvent::Key(key) => app.key_route().command(key, &app.monitor.context.settings),
        ScreenEvent::Mouse(mouse) => {
            player::command_at(Position::new(mouse.column, mouse.row), app)
        }
        _ => None,
    }
}

/// Shows the result of a lesson's step before an input acts on it. Returns whether that is all the input
/// does: Enter must not skip a text unread.
fn finish_animation_for(app: &mut App, event: &ScreenEvent) -> bool {
    if !app.monitor.context.is_within_animation() || !event.is_input() {
        return false;
    }
    let command = command_of(app, event);
    let only_finishes = matches!(event, ScreenEvent::Key(key) if key.code == KeyCode::Enter)
        && command == Some(Action::Course(CourseAction::Next));
    let watches_on = command
        .is_some_and(|own| own.is_of_player() || matches!(own, Action::Pane(PaneKey::Go(_))));
    if only_finishes || app.monitor.context.playback.is_on() && !watches_on {
        finish_animation(&mut app.monitor.context);
        app.settle();
    }
    only_finishes
}

fn process(app: &mut App, event: ScreenEvent) {
    if let Some(control) = demo_control(app, &event) {
        return steer_demo(app, control);
    }
    if app.monitor.context.kind == RunKind::Demo {
        let is_meant = if event.is_input() {
            return_from_demo(app, &event)
        } else {
            !matches!(event, ScreenEvent::Mouse(_))
        };
        if !is_meant {
            return;
        }
    }
    // The user has aimed at the screen as it was before the input.
    let offer = mouse::clicked_offer(app, &event);
    if finish_animation_for(app, &event) {
        return;
    }
    let has_ended_demo = event.is_input() && end_demo(&mut app.monitor.context);
    // The demo has hidden the tips.
    let ends_tips = event.is_input() && !has_ended_demo;
    if event.is_input() {
        app.monitor.context.feedback.answers.begin();
        app.pointer.echoed = None;
    }
    match event {
        ScreenEvent::Key(key) => keys::on_key(app, key),
        // The end of the demo rearranges the screen.
        ScreenEvent::Mouse(_) if has_ended_demo && offer.is_none() => {}
        ScreenEvent::Mouse(mouse) => {
            keys::interrupt(app);
            app.monitor.context.feedback.submitted.clear();
            mouse::on_mouse(app, mouse, offer);
        }
        ScreenEvent::Paste(text) => {
            keys::interrupt(app);
            on_paste(app, &text);
        }
        ScreenEvent::Frame => {
            run_branch(&mut app.monitor.context);
            run_animation(&mut app.monitor.context);
            keys::release_due(app);
        }
        ScreenEvent::Resize(width, height) => {
            app.screens.surface.area = Rect::new(0, 0, width, height);
        }
        ScreenEvent::Execute(command) => app.execute(command),
        ScreenEvent::Reports(_)
        | ScreenEvent::DemoReports(_)
        | ScreenEvent::Tick(_)
        | ScreenEvent::ContinueJob => {}
    }
    // The user may still be typing what a tip advises.
    let is_typing =
        app.mode == Mode::Prompt && !app.prompt.text().is_empty() && app.prompt.error().is_none();
    if ends_tips && !is_typing {
        app.monitor.tips.clear();
    }
}

/// Inserts a single line into the text field. Executes several lines as commands; if one is
/// invalid, shows that one and executes none.
fn on_paste(app: &mut App, text: &str) {
    let lines = pasted_lines(text);
    match (lines.as_slice(), &mut app.overlay, app.mode) {
        ([], ..) => {}
        ([line], Some(Overlay::Palette(palette)), _) => palette.insert(line),
        (lines, None, Mode::Filter(list)) => {
            app.change_filter(list, |filter| filter.insert(&lines.join(" ")));
        }
        ([line], _, mode) => {
            if mode == Mode::Normal {
                app.prompt.select();
            }
            app.mode = Mode::Prompt;
            app.prompt.insert(line);
        }
        (lines, ..) => paste_commands(app, lines),
    }
}

fn paste_commands(app: &mut App, lines: &[String]) {
    let mut commands = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        match app.monitor.parse(line) {
            Ok(command) => commands.extend(command),
            Err(sentence) => {
                let (number, count) = (index + 1, lines.len());
                let place = format!("pasted line {number} of {count}; no line was executed");
                return app.reject(line, format!("{sentence} ({place})"));
            }
        }
    }
    for line in lines {
        app.prompt.remember(line);
    }
    app.monitor.context.notify(counted(commands.len(), "pasted command"), Severity::Plain);
    app.waiting_lines.extend(commands);
}
