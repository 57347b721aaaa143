//! Parses lines, and performs the actions that need no screen.

use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::glossary;
use crate::command::glossary::Term;
use crate::command::line;
use crate::command::line::Line;
use crate::command::line::without_sign;
use crate::command::row::Row;
use crate::command::suggestion;
use crate::model::availability::Obstacle;
use crate::model::confirmation::rule::withdraw_question;
use crate::model::effect::UiEffect;
use crate::model::jobs::actions::cancel;
use crate::model::jobs::schedule_search::start_search;
use crate::model::jobs::task::actions::continue_job;
use crate::model::jobs::task::actions::start_rerun;
use crate::model::jobs::task::actions::start_token;
use crate::model::jobs::until::actions::execute_until;
use crate::model::monitor::Monitor;
use crate::model::monitor::course::follow_course;
use crate::model::monitor::runs::quit;
use crate::model::monitor::runs::request_demo;
use crate::model::monitor::runs::reset;
use crate::model::player::actions::control_player;
use crate::model::timeline::actions::travel;
use crate::model::timeline::export::start_export;
use crate::model::typed_commands::choose_target;
use crate::model::typed_commands::execute_script;
use crate::model::typed_commands::explain_term;
use crate::model::typed_commands::show_help;
use epaxos_analysis::export::space_time::DiagramPart;
use epaxos_core::script::typed::check_first_word;

impl Monitor {
    /// Parses a line. A term of the glossary explains itself.
    pub(crate) fn parse(&self, text: &str) -> Result<Option<Line>, String> {
        check_first_word(text)?;
        let line = Line::parse(text).or_else(|error| {
            let words = line::without_comment(without_sign(text));
            match Row::named("glossary") {
                Some(glossary) if is_term(&words) => Line::read(glossary, &words).map(Some),
                _ => Err(error),
            }
        })?;
        let settings = &self.context.settings;
        let is_taught =
            |name| settings.find_lesson(name).is_some() || settings.find_challenge(name).is_some();
        match line.as_ref().map(|line| &line.action) {
            Some(Action::Course(CourseAction::Learn(name)))
                if !name.is_empty() && !is_taught(name) =>
            {
                Err(suggestion::for_lesson(name))
            }
            _ => Ok(line),
        }
    }

    /// Refuses a line that names an unknown replica, or that lacks arguments and has no selection in their place.
    pub(crate) fn check_line(&self, line: &Line, is_allowed: bool) -> Result<(), String> {
        line.replicas.iter().try_for_each(|replica| self.context.view().check_replica(*replica))?;
        if is_allowed || !self.context.front_end().offers(line.row) {
            return Ok(());
        }
        line.missing_arguments().map_or(Ok(()), Err)
    }

    /// Performs an action, or returns why it cannot.
    pub fn perform(&mut self, action: Action) -> Result<(), String> {
        let cx = &mut self.context;
        let is_confirmed = cx.asks_about(&action);
        withdraw_question(cx);
        if let Err(Obstacle::Refused(reason)) = cx.check(&action) {
            return Err(reason);
        }
        match action {
            Action::Cluster(command) => execute_script(cx, command)?,
            Action::Player(control) => control_player(cx, control),
            Action::NOW if cx.kind.is_course() && cx.way_back.is_some() => self.go_home(),
            Action::Past(action) => travel(cx, action)?,
            Action::Course(action) => follow_course(self, action)?,
            Action::Target(replica) => choose_target(cx, replica)?,
            Action::Until(goal) => execute_until(cx, goal),
            Action::Find(goal) => start_search(cx, goal)?,
            Action::Cancel => cancel(cx)?,
            Action::Help(name) => show_help(cx, &name)?,
            Action::Glossary(word) => explain_term(cx, &word)?,
            Action::Export(export, steps) => {
                let diagram =
                    DiagramPart { filter: cx.trace_filter.clone(), ..DiagramPart::default() };
                start_export(cx, export, steps, diagram)?;
            }
            Action::Token => start_token(cx),
            Action::RunLive => start_rerun(cx),
            Action::Share => {
                let link = self.link()?;
                self.context.feedback.effects.push(UiEffect::CopyLink(link));
            }
            Action::Demo => request_demo(self)?,
            Action::Reset => reset(self, is_confirmed)?,
            Action::Quit => quit(self, is_confirmed),
            Action::Screen(_) | Action::Pane(_) | Action::Edit(_) => {
                return Err("this command needs the screen".to_owned());
            }
        }
        Ok(())
    }

    /// Does a slice of a job of the displayed run.
    pub(crate) fn continue_job(&mut self) {
        let waiting = continue_job(&mut self.context);
        let result =
            waiting.and_then(|action| action.map_or(Ok(()), |action| self.perform(action)));
        self.context.notify_error(result);
    }
}

/// Whether a line can only ask for a term. The glossary also has examples, such as `x=1` and `put x`, whose
/// explanation would look like a result.
fn is_term(line: &str) -> bool {
    let is_of_protocol = glossary::terms().any(|term: Term| {
        let mut names = term.term.split(", ");
        term.panes().next().is_none() && names.any(|name| name.eq_ignore_ascii_case(line))
    });
    let begins_command = line.split(' ').next().and_then(Row::named).is_some();
    // The screen shows its letters as capitals. A small one abbreviates a command.
    let is_abbreviation = line.len() <= 2
        && line.chars().all(|letter| letter.is_ascii_lowercase())
        && (line.len() == 1 || suggestion::abbreviated(line).is_some());
    glossary::has(line)
        && !is_abbreviation
        && Row::named(line).is_none()
        && (is_of_protocol || !begins_command && !line.contains(char::is_numeric))
}
