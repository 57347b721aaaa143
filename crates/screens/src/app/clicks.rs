//! Performs the offers that the user clicks, and says which command each click stands for.

use ratatui::layout::Position;

use crate::app::{App, Mode};
use crate::command::action::Action;
use crate::command::action::PlayerAction;
use crate::command::action::ScreenAction;
use crate::command::line::Line;
use crate::command::offer::{Offer, OfferAction};
use crate::command::pane_key::EditKey;
use crate::command::row::Row;
use crate::model::confirmation::rule::{Source, confirm_input};
use crate::model::context::Severity;
use crate::widgets::overlay::Overlay;

/// Performs an offer. On a cluster in other processes, one that writes or breaks something needs a
/// second click.
pub(crate) fn accept(app: &mut App, offer: &Offer) {
    let typed = match &offer.action {
        OfferAction::Type(typed) => &typed[..],
        _ => &[],
    };
    let parsed = typed.iter().filter_map(|text| app.monitor.parse(text).transpose());
    let lines: Vec<Line> = match parsed.collect() {
        Ok(lines) => lines,
        Err(sentence) => return app.monitor.context.notify(sentence, Severity::Bad),
    };
    let actions = lines.iter().map(|line| &line.action).chain(offer.command());
    let actions: Vec<Action> = actions.cloned().collect();
    if !confirm_input(&mut app.monitor.context, &actions, Source::Click) {
        return;
    }
    match &offer.action {
        OfferAction::Execute(command) => {
            app.close_window_for(command);
            execute_clicked(app, command);
        }
        OfferAction::ExecuteInPane(command) => {
            app.overlay = None;
            point_at_panes(app);
            app.screens.focus_at(Position::new(offer.area.x, offer.area.y), &app.monitor.context);
            app.settle();
            execute_clicked(app, command);
        }
        OfferAction::Type(typed) => {
            app.execute_lines(lines);
            echo(app, typed);
        }
        OfferAction::Choose(index) => {
            if let Some(Overlay::Palette(palette)) = &mut app.overlay {
                palette.place.selected = *index;
                app.execute(EditKey::Enter);
            }
        }
    }
}

/// Prepares for a click into a pane. It ends the editing of a filter, and leaves the prompt its keys.
pub(crate) fn point_at_panes(app: &mut App) {
    app.pointer.has_pointed = true;
    if app.mode != Mode::Prompt {
        app.mode = Mode::Normal;
    }
}

/// Performs the action of a click.
fn execute_clicked(app: &mut App, action: &Action) {
    app.execute(action.clone());
    if !echo_submitted(app) {
        let cx = app.context();
        // A key toggles, and a word does not.
        let name = match action {
            Action::Screen(ScreenAction::ToggleStage) if !cx.settings.presenting => {
                Some("overview")
            }
            Action::Player(PlayerAction::PauseOrRun) if cx.player().is_playing() => Some("run"),
            action => Row::of_key(action).map(Row::name),
        };
        app.pointer.echoed = name.map(str::to_owned);
    }
}

/// Shows the script commands that the present click has caused. Returns whether there are any.
pub(crate) fn echo_submitted(app: &mut App) -> bool {
    let lines: Vec<String> =
        app.monitor.context.feedback.submitted.iter().map(ToString::to_string).collect();
    echo(app, &lines);
    !lines.is_empty()
}

/// Shows the lines that a click stands for, and adds them to the history.
fn echo(app: &mut App, lines: &[String]) {
    for line in lines {
        app.prompt.remember(line);
    }
    app.pointer.echoed = (!lines.is_empty()).then(|| lines.join("; "));
}
