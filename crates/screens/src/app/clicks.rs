//! Performs the offers that the user clicks, and says which command each click stands for.

use ratatui::layout::Position;

use crate::app::{App, Mode};
use crate::context::Severity;
use crate::context::actions::consent;
use crate::offer::{Offer, OfferAction};
use crate::overlay::Overlay;
use crate::shell::action::Action;
use crate::shell::action::ScreenAction;
use crate::shell::line::Line;
use crate::shell::pane_key::EditKey;
use crate::shell::row::Row;

impl App {
    /// Performs an offer. On a cluster in other processes, one that writes or breaks something needs a
    /// second click.
    pub(crate) fn accept(&mut self, offer: &Offer) {
        let typed = match &offer.action {
            OfferAction::Type(typed) => &typed[..],
            _ => &[],
        };
        let parsed = typed.iter().filter_map(|text| self.monitor.parse(text).transpose());
        let lines: Vec<Line> = match parsed.collect() {
            Ok(lines) => lines,
            Err(sentence) => return self.monitor.context.notify(sentence, Severity::Bad),
        };
        let changes =
            |line: &Line| line.action.script().is_some_and(|command| !command.is_read_only());
        let is_harmful = lines.iter().any(changes) || offer.is(ScreenAction::CrashOrRestart);
        let is_live = self.monitor.context.showing().is_live();
        let is_confirmed = self.guard.asked_about_click.take().as_ref() == Some(offer);
        if is_harmful && is_live && self.monitor.context.is_elsewhere() && !is_confirmed {
            self.guard.asked_about_click = Some(offer.clone());
            let question = "the cluster runs in other processes; click again to go ahead";
            return self.monitor.context.notify(question, Severity::Bad);
        }
        let disturbs = lines.iter().filter_map(|line| line.action.script()).any(consent::disturbs);
        if is_confirmed && (disturbs || offer.is(ScreenAction::CrashOrRestart)) {
            self.monitor.context.give_consent();
        }
        match &offer.action {
            OfferAction::Execute(command) => {
                self.close_window_for(command);
                self.execute_clicked(command);
            }
            OfferAction::ExecuteInPane(command) => {
                self.overlay = None;
                self.point_at_panes();
                self.screens
                    .focus_at(Position::new(offer.area.x, offer.area.y), &self.monitor.context);
                self.settle();
                self.execute_clicked(command);
            }
            OfferAction::Type(typed) => {
                self.execute_lines(lines);
                self.echo(typed);
            }
            OfferAction::Choose(index) => {
                if let Some(Overlay::Palette(palette)) = &mut self.overlay {
                    palette.place.selected = *index;
                    self.execute(EditKey::Enter);
                }
            }
        }
    }

    /// Prepares for a click into a pane. It ends the editing of a filter, and leaves the prompt its keys.
    pub(crate) fn point_at_panes(&mut self) {
        self.pointer.has_pointed = true;
        if self.mode != Mode::Prompt {
            self.mode = Mode::Normal;
        }
    }

    /// Performs the action of a click.
    fn execute_clicked(&mut self, action: &Action) {
        self.execute(action.clone());
        if !self.echo_submitted() {
            self.pointer.echoed = Row::of_key(action).map(|row| row.name().to_owned());
        }
    }

    /// Shows the script commands that the present click has caused. Returns whether there are any.
    pub(crate) fn echo_submitted(&mut self) -> bool {
        let lines: Vec<String> =
            self.monitor.context.feedback.submitted.iter().map(ToString::to_string).collect();
        self.echo(&lines);
        !lines.is_empty()
    }

    /// Shows the lines that a click stands for, and adds them to the history.
    fn echo(&mut self, lines: &[String]) {
        for line in lines {
            self.prompt.remember(line);
        }
        self.pointer.echoed = (!lines.is_empty()).then(|| lines.join("; "));
    }
}
