//! Performs the offers that the user clicks, and says which command each click stands for.

use ratatui::layout::Position;

use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::Severity;
use crate::context::actions::consent;
use crate::offer::{Offer, OfferAction};
use crate::overlay::Overlay;
use crate::shell::line::Line;
use crate::shell::row::Row;

impl App {
    /// Performs an offer. On a cluster in other processes, one that writes or breaks something needs a
    /// second click.
    pub(crate) fn accept(&mut self, offer: &Offer) {
        let typed = match &offer.action {
            OfferAction::Type(typed) => &typed[..],
            _ => &[],
        };
        let parsed = typed.iter().filter_map(|text| self.parse(text).transpose());
        let lines: Vec<Line> = match parsed.collect() {
            Ok(lines) => lines,
            Err(sentence) => return self.context.notify(sentence, Severity::Bad),
        };
        let changes = |line: &Line| line.script().is_some_and(|command| !command.is_read_only());
        let is_harmful =
            lines.iter().any(changes) || offer.command() == Some(UiCommand::CrashOrRestart);
        let is_live = self.context.showing().is_live();
        let is_confirmed = self.guard.asked_about_click.take().as_ref() == Some(offer);
        if is_harmful && is_live && self.context.is_elsewhere() && !is_confirmed {
            self.guard.asked_about_click = Some(offer.clone());
            let question = "the cluster runs in other processes; click again to go ahead";
            return self.context.notify(question, Severity::Bad);
        }
        let disturbs = lines.iter().filter_map(Line::script).any(consent::disturbs);
        if is_confirmed && (disturbs || offer.command() == Some(UiCommand::CrashOrRestart)) {
            self.context.give_consent();
        }
        match &offer.action {
            OfferAction::Execute(command) => {
                self.close_window_for(*command);
                self.execute_clicked(*command);
            }
            OfferAction::ExecuteInPane(command) => {
                self.overlay = None;
                self.point_at_panes();
                self.screens.focus_at(Position::new(offer.area.x, offer.area.y), &self.context);
                self.settle();
                self.execute_clicked(*command);
            }
            OfferAction::Type(typed) => {
                self.execute_lines(lines);
                self.echo(typed);
            }
            OfferAction::Choose(index) => {
                if let Some(Overlay::Palette(palette)) = &mut self.overlay {
                    palette.place.selected = *index;
                    self.execute(UiCommand::Enter);
                }
            }
            OfferAction::RestartLesson => self.screens.panes.lesson.start_again(&mut self.context),
        }
    }

    /// Prepares for a click into a pane. It ends the editing of a filter, and leaves the prompt its keys.
    pub(crate) fn point_at_panes(&mut self) {
        self.has_pointed = true;
        if self.mode != Mode::Prompt {
            self.mode = Mode::Normal;
        }
    }

    /// Executes the command of a click.
    pub(crate) fn execute_clicked(&mut self, command: UiCommand) {
        self.execute(command);
        // Nobody would type the commands that edit a line or move in a list.
        if !self.echo_submitted() && !command.leads_to_a_line() {
            self.echoed = Some(Row::of_key(command).name().to_owned());
        }
    }

    /// Shows the script commands that the present click has caused. Returns whether there are any.
    pub(crate) fn echo_submitted(&mut self) -> bool {
        let lines: Vec<String> =
            self.context.feedback.submitted.iter().map(ToString::to_string).collect();
        self.echo(&lines);
        !lines.is_empty()
    }

    /// Shows the lines that a click stands for, and adds them to the history.
    fn echo(&mut self, lines: &[String]) {
        for line in lines {
            self.prompt.remember(line);
        }
        self.echoed = (!lines.is_empty()).then(|| lines.join("; "));
    }
}
