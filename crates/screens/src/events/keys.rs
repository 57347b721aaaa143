//! Gives each key to the open window, to a text field or to the panes.

use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::Severity;
use crate::context::key_route::KeyHolder;
use crate::input::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use crate::overlay::Overlay;
use crate::screens::layout::Screen;
use crate::typing::{Risk, Stroke, StrokeVerdict};

pub(super) fn on_key(app: &mut App, event: KeyEvent) {
    if event.kind == KeyEventKind::Release {
        return;
    }
    app.clicked = None;
    app.guard.asked_about_click = None;
    if event.modifiers.contains(KeyModifiers::ALT) {
        return on_alt(app, event);
    }
    let restores = event.code == KeyCode::Char('r') && event.modifiers == KeyModifiers::CONTROL;
    if restores {
        // The key that quits may still wait.
        interrupt(app);
        if app.context.offers_to_restore() {
            return app.context.restore_and_leave();
        }
    }
    let character = match event.code {
        KeyCode::Char(typed) if !event.modifiers.contains(KeyModifiers::CONTROL) => Some(typed),
        _ => None,
    };
    let guarded = character.zip(app.context.clock).filter(|_| app.context.settings.guards_keys);
    // The letters of a lesson follow each other in any order.
    if let Some((character, now)) = guarded.filter(|_| app.screens.shown != Screen::Lesson)
        && let Some(text) = app.guard.typing.word(character, now)
    {
        return follow(app, vec![text]);
    }
    let to_panes = app.key_route().reaches_panes(&event, &app.context.settings);
    if guarded.is_none() || !to_panes {
        interrupt(app);
    }
    let command = bound_command(app, &event);
    let is_step = command == Some(UiCommand::Enter) && app.is_at_empty_prompt();
    if !is_step && !matches!(command, Some(UiCommand::Step | UiCommand::StepAll)) {
        app.context.playback.release_step_key();
    }
    if let Some((character, at)) = guarded.filter(|_| to_panes) {
        let risk = command.map_or(Risk::None, |command| risk(app, command));
        app.guard.before = Some((app.context.viewpoint(), app.screens.zoomed));
        let verdicts = app.guard.typing.stroke(Stroke { character, at, command, risk });
        return follow(app, verdicts);
    }
    app.guard.asked = None;
    match (command, &mut app.overlay, app.mode) {
        (Some(command), _, _) => app.execute(command),
        (None, Some(Overlay::Palette(palette)), _) => palette.edit(event),
        (None, Some(Overlay::Output(_) | Overlay::Why), _) | (None, None, Mode::Normal) => {}
        (None, None, Mode::Prompt) => app.prompt.type_command(event),
        (None, None, Mode::Filter(list)) => app.change_filter(list, |line| line.edit(event)),
    }
}

/// Executes the keys that wait, because an input follows that cannot continue a word.
pub(super) fn interrupt(app: &mut App) {
    let verdicts = app.guard.typing.interrupt();
    follow(app, verdicts);
}

/// Executes the keys that have waited long enough.
pub(super) fn release_due(app: &mut App) {
    let verdicts = app.context.clock.map(|now| app.guard.typing.release_due(now));
    follow(app, verdicts.unwrap_or_default());
}

/// Terminals send Alt and a key as Esc and the key. If Esc and a key arrive together, from a script
/// or over a slow connection, they look the same. They count as two keys, except for the combinations
/// that edit by words in a text field.
fn on_alt(app: &mut App, event: KeyEvent) {
    let typing = matches!(app.overlay, Some(Overlay::Palette(_)))
        || app.mode != Mode::Normal && !app.is_at_empty_prompt();
    let by_words = match event.code {
        KeyCode::Char('b') => Some(KeyCode::Left),
        KeyCode::Char('f') => Some(KeyCode::Right),
        KeyCode::Char('d') => Some(KeyCode::Delete),
        _ => None,
    };
    let others = event.modifiers - KeyModifiers::ALT;
    match by_words {
        Some(code) if typing && others.is_empty() => {
            on_key(app, KeyEvent::new(code, KeyModifiers::CONTROL));
        }
        _ => {
            on_key(app, KeyEvent::new(KeyCode::Esc, KeyModifiers::NONE));
            app.settle();
            on_key(app, KeyEvent::new(event.code, others));
        }
    }
}

/// Returns the command of a key.
fn bound_command(app: &mut App, event: &KeyEvent) -> Option<UiCommand> {
    let route = app.key_route();
    let bound = route.command(event, &app.context.settings);
    if let (None, KeyCode::Char(typed), KeyHolder::Panes) = (bound, event.code, route.holder) {
        app.context.explain_keyboard(typed);
    }
    bound
}

fn risk(app: &App, command: UiCommand) -> Risk {
    let cx = &app.context;
    let steps = matches!(command, UiCommand::Step | UiCommand::StepAll | UiCommand::Play);
    match command {
        UiCommand::Quit | UiCommand::Branch => Risk::Harm,
        _ if !command.changes_cluster() || !app.can_execute(command) => Risk::None,
        UiCommand::CrashOrRestart => Risk::Harm,
        _ if !steps && cx.change_starts_branch() => Risk::Harm,
        _ => Risk::Change,
    }
}

fn follow(app: &mut App, verdicts: Vec<StrokeVerdict>) {
    for verdict in verdicts {
        let asked = app.guard.asked.take();
        if verdict == StrokeVerdict::Execute(UiCommand::Quit) {
            app.leave_lessons();
        }
        match verdict {
            StrokeVerdict::Execute(UiCommand::Quit) if app.context.is_elsewhere() => {
                app.context.leave_after_question();
            }
            StrokeVerdict::Execute(command) => {
                let is_doubtful = app.context.is_elsewhere() && risk(app, command) == Risk::Harm;
                if is_doubtful && asked != Some(command) {
                    ask(app, command, "the cluster runs in other processes");
                } else {
                    app.execute(command);
                }
            }
            StrokeVerdict::Doubt(key, command) => {
                ask(app, command, &format!("'{key}' came amid other letters"));
            }
            StrokeVerdict::Text(text) => {
                if let Some((viewpoint, zoomed)) = app.guard.before.take() {
                    app.context.return_to(viewpoint);
                    app.screens.zoomed = zoomed;
                }
                (app.mode, app.overlay, app.guard.has_strayed) = (Mode::Prompt, None, true);
                app.prompt.begin(&text);
            }
        }
        app.settle();
    }
}

fn ask(app: &mut App, command: UiCommand, reason: &str) {
    let cx = &app.context;
    let replica = cx.selection.replica();
    let effect = match command {
        UiCommand::Quit => "quit".to_owned(),
        UiCommand::CrashOrRestart if cx.view.replica(replica).up => format!("crash {replica}"),
        UiCommand::CrashOrRestart => format!("restart {replica}"),
        UiCommand::PauseOrRun if !cx.change_starts_branch() => "pause or run".to_owned(),
        _ => "start a branch".to_owned(),
    };
    app.guard.asked = Some(command);
    app.context.notify(format!("{reason}; press the key again to {effect}"), Severity::Bad);
}
