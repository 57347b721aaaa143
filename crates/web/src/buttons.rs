//! The most important keys as buttons, for a touch screen. A row of the monitor is too low for a finger.

use crate::monitor::Monitor;
use epaxos_screens::command::UiCommand;
use epaxos_screens::{App, ScreenEvent};

/// What a button does after it has ended the demo.
#[derive(Clone, Copy)]
pub enum Action {
    Nothing,
    Execute(UiCommand),
    Demo,
}

/// Returns the buttons that have an effect now, each with its label.
pub fn of(app: &App) -> Vec<(&'static str, Action)> {
    use UiCommand::{
        Answer, Back, Lessons, NextPart, Now, OpenPrompt, PauseOrRun, PreviousPart, Step, StepBack,
        Why,
    };
    let cx = &app.context;
    if cx.is_in_demo() {
        return vec![("take over", Action::Nothing), ("lessons", Action::Execute(Lessons))];
    }
    let commands = if app.overlay.is_some() {
        vec![("close", Back)]
    } else if !cx.settings.has_lessons {
        let pause = if cx.view.conditions.paused { "run" } else { "pause" };
        let time = [(pause, PauseOrRun), ("back", StepBack), ("step", Step)];
        [&[("type", OpenPrompt)], &time[..], &[("why", Why), ("lessons", Lessons)]].concat()
    } else if let Some(onward) = app.challenge_onward() {
        vec![
            ("lessons", Lessons),
            ("undo", StepBack),
            ("again", UiCommand::Start),
            (onward, NextPart),
        ]
    } else if app.screens.panes.lesson.shown_lesson().is_none() {
        vec![("cluster", Now), ("start", NextPart)]
    } else {
        let answers = ["a", "b", "c", "d", "e"].into_iter().zip((0..).map(Answer));
        let before = [("lessons", Lessons), ("back", PreviousPart)].into_iter();
        before.chain(answers).chain([("continue", NextPart)]).collect()
    };
    let possible = commands.into_iter().filter(|(_, command)| app.can_execute(*command));
    let demo =
        (app.overlay.is_none() && !cx.settings.has_lessons).then_some(("demo", Action::Demo));
    possible.map(|(label, command)| (label, Action::Execute(command))).chain(demo).collect()
}

pub fn press(monitor: &mut Monitor, label: &str) {
    let Some((_, action)) = of(monitor.shown()).into_iter().find(|(own, _)| *own == label) else {
        return;
    };
    monitor.call(|app| {
        if let Action::Demo = action {
            let result = app.demo();
            app.context.notify_error(result);
        }
    });
    if let Action::Execute(command) = action {
        monitor.send(ScreenEvent::Execute(command));
    }
}
