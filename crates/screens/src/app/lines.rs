//! Executes lines, whether they are typed, pasted, clicked or chosen in the palette.

use std::mem;

use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::Severity;
use crate::context::challenge::Onward;
use crate::effect::UiEffect;
use crate::glossary::{self, Term};
use crate::ids::Screen;
use crate::overlay::Overlay;
use crate::prompt_command::{self, PromptLine, ScreenCommand};
use crate::shell::line::{Line, without_sign};
use crate::shell::table::{Action, Row, When};
use crate::timeline_command::{Destination, TimelineCommand};
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::typed::TypedLine;

impl App {
    /// Parses a line. The name of a screen or a pane shows it, and a term of the glossary explains it.
    pub(crate) fn parse(&self, text: &str) -> Result<Option<Line>, String> {
        let words = TypedLine::without_comment(without_sign(text));
        let name = match words.as_str() {
            // The manual's words for these panes.
            "dependency graph" => "graph",
            "counters" | "message counters" => "messages",
            name => name,
        };
        let is_place = |name| Screen::parse(name).is_some() || self.screens.has_pane(name);
        let line = match Line::parse(text) {
            // The error of a command without its arguments says more.
            Err(error) if Row::named(name).is_some() => return Err(error),
            Err(_) if is_place(name) => Line::parse(&format!("screen {name}"))?,
            Err(_) if is_term(name) => Line::parse(&format!("glossary {name}"))?,
            parsed => parsed?,
        };
        match line.as_ref().map(|line| &line.action) {
            Some(Action::Show(name)) if !is_place(name) => {
                Err(prompt_command::unknown_screen(name))
            }
            Some(Action::Learn(name)) if !name.is_empty() && !self.teaches(name) => {
                Err(prompt_command::unknown_lesson(name))
            }
            _ => Ok(line),
        }
    }

    fn teaches(&self, name: &str) -> bool {
        self.context.settings.find_lesson(name).is_some() || self.find_challenge(name).is_some()
    }

    /// Executes the line at the prompt, or shows why it is refused.
    pub(crate) fn submit(&mut self) {
        // The command may begin the next line.
        let text = self.prompt.accept();
        self.guard.taken_letter = None;
        self.has_pointed = false;
        // It must not overtake a paste.
        while !self.waiting_lines.is_empty() {
            let lines = mem::take(&mut self.waiting_lines);
            self.execute_lines(lines);
        }
        let result = self.parse(&text).and_then(|line| {
            let Some(line) = line else { return Ok(()) };
            self.guard.check(&line, &self.context)?;
            self.execute_line(line)
        });
        match result {
            Ok(()) => self.context.feedback.warning = prompt_command::warning(&text),
            Err(sentence) => self.reject(&text, sentence),
        }
    }

    /// Puts a line at the prompt, with the reason why it is refused.
    pub(crate) fn reject(&mut self, text: &str, sentence: String) {
        self.overlay = None;
        self.mode = Mode::Prompt;
        self.prompt.begin(text);
        self.prompt.reject(sentence);
    }

    /// Executes lines in order, and shows their errors.
    pub(crate) fn execute_lines(&mut self, lines: Vec<Line>) {
        // The error of a rejected line would hide their results.
        if self.prompt.error().is_some() {
            self.prompt.clear();
        }
        self.overlay.take_if(|window| matches!(window, Overlay::Palette(_)));
        let mut lines = lines.into_iter().peekable();
        while let Some(line) = lines.next() {
            let is_reset = line.is_reset();
            if let Err(sentence) = self.execute_line(line) {
                self.context.show_result(String::new(), Err(sentence));
            }
            self.settle();
            if is_reset {
                self.after_reset.extend(lines.by_ref());
            } else if lines.peek().is_some_and(|next| !self.is_ready_for(next)) {
                self.waiting_lines.extend(lines.by_ref());
            }
        }
    }

    /// Executes the lines that have waited for the effect of earlier ones.
    pub(crate) fn continue_lines(&mut self) {
        if self.waiting_lines.first().is_some_and(|line| self.is_ready_for(line)) {
            let lines = mem::take(&mut self.waiting_lines);
            self.execute_lines(lines);
            self.context.feedback.revision += 1;
        }
    }

    /// The cluster executes its commands in order. All other lines act on what the monitor has seen of it,
    /// and so does a step, which may fire a timer.
    fn is_ready_for(&self, line: &Line) -> bool {
        let is_sent = line.script().is_some_and(|command| {
            !matches!(command, ScriptCommand::Why(_) | ScriptCommand::Step { .. })
        });
        !self.context.has_job() && (is_sent || self.context.requests.is_idle())
    }

    /// Executes a line, or returns why it cannot. The prompt keeps the focus, unless the line leads to
    /// something with keys of its own, such as a lesson.
    pub(crate) fn execute_line(&mut self, line: Line) -> Result<(), String> {
        let is_confirmed = mem::take(&mut self.guard.asked_to_reset);
        if !line.key().is_some_and(UiCommand::acts_on_window) {
            self.overlay = None;
        }
        if self.context.is_film_playing() && !line.key().is_some_and(UiCommand::is_of_player) {
            self.context.finish_film();
        }
        self.check_available(line.row)?;
        match line.action {
            Action::Released(PromptLine::Cluster(command)) => {
                self.context.execute_typed(command)?;
            }
            Action::Released(PromptLine::Screen(ScreenCommand::Reset)) => {
                self.reset(is_confirmed)?;
            }
            Action::Released(PromptLine::Screen(ScreenCommand::Ui(command))) => {
                self.execute_named(command, line.row)?;
            }
            Action::Released(PromptLine::Screen(command)) => self.execute_on_screen(command)?,
            Action::Help(name) => self.context.help(&name)?,
            Action::Learn(name) => match self.context.settings.find_lesson(&name) {
                None if !name.is_empty() => self.take_challenge(&name),
                chosen => self.learn(chosen),
            },
            Action::Show(name) => self.show_named(&name, line.row)?,
            Action::Target(replica) => self.context.set_target(&replica)?,
            Action::Back(count) => self.go_back(count),
            Action::NextOr(command) => match self.onward() {
                Some(Onward::RealRule | Onward::NextChallenge) => {
                    self.execute_at_prompt(UiCommand::NextPart);
                }
                None if self.context.settings.has_lessons => {
                    self.execute_named(UiCommand::NextPart, line.row)?;
                }
                _ => self.context.execute_typed(command)?,
            },
            Action::Again if self.onward().is_some() => self.execute_at_prompt(UiCommand::Start),
            Action::Again => self.screens.panes.lesson.start_again(&mut self.context),
            Action::HandIn => self.hand_in()?,
            Action::Onward => match self.onward().map(Onward::label) {
                Some("hint") if line.row.name() == "solution" => {
                    return Err("the solution follows the last hint; type hint".to_owned());
                }
                Some(label) if label != line.row.name() => {
                    return Err(format!("there is no {} now; type {label}", line.row.name()));
                }
                _ => self.execute_at_prompt(UiCommand::NextPart),
            },
        }
        Ok(())
    }

    /// Goes back by pages of a lesson, by moves of a challenge, or by steps, at most to the start.
    fn go_back(&mut self, count: u32) {
        let turns_pages = self.screens.lesson().is_some() && self.context.timeline.is_in_lesson();
        if !turns_pages && !self.context.makes_moves() {
            self.context.feedback.message = None;
            return self.context.step_back(count.into());
        }
        let command = if turns_pages { UiCommand::PreviousPart } else { UiCommand::StepBack };
        let place = |app: &Self| {
            let page = app.screens.panes.lesson.shown_lesson().map(|active| active.page);
            (page, app.context.timeline.position())
        };
        for _ in 0..count {
            let before = place(self);
            self.execute_at_prompt(command);
            if place(self) == before {
                break;
            }
        }
    }

    /// Refuses a command that belongs elsewhere. The cluster judges its own commands, because it may be
    /// ahead of the screen.
    fn check_available(&self, row: &Row) -> Result<(), String> {
        let is_listing = self.screens.panes.lesson.listed().is_some();
        let place = match row.when {
            When::Challenge => "in a challenge; learn lists them",
            When::LessonOrChallenge => "in a lesson or a challenge; learn lists them",
            When::Playing => "after play",
            _ => return Ok(()),
        };
        if is_listing || !self.context.is_available(row) {
            return Err(format!("{} works only {place}", row.name()));
        }
        Ok(())
    }

    /// Returns the way on that the challenge on the screen offers.
    fn onward(&self) -> Option<Onward> {
        Some(self.screens.panes.lesson.shown_challenge(&self.context)?.onward())
    }

    /// Executes the command of a key, or returns why it has no effect.
    fn execute_named(&mut self, command: UiCommand, row: &Row) -> Result<(), String> {
        let is_live = self.context.timeline.replay.is_none();
        if command == UiCommand::Now && is_live && !self.can_execute(command) {
            self.context.notify("this is the present already", Severity::Plain);
            return Ok(());
        }
        if !self.can_execute(command) {
            let name = row.name();
            return Err(match (command, ScriptCommand::parse(name)) {
                // The script command of this name says which arguments it needs.
                (_, Err(error)) if row.is_script() => error.to_string(),
                (UiCommand::Answer(_), _) => "no open question has this choice".to_owned(),
                _ => format!("{name} has no effect here now"),
            });
        }
        // The key toggles, but the word must not pause.
        if row.name() == "play" && self.context.has_real_time() && self.context.is_playing() {
            self.context.notify("it is playing already; pause stops it", Severity::Plain);
            return Ok(());
        }
        if command == UiCommand::Now && self.context.way_back.is_some() {
            self.go_home();
            return Ok(());
        }
        self.execute_at_prompt(command);
        if command.needs_keys() {
            self.mode = Mode::Normal;
        }
        Ok(())
    }

    /// Executes the command of a key as the panes would, and gives the focus back.
    fn execute_at_prompt(&mut self, command: UiCommand) {
        self.context.feedback.message = None;
        let mode = mem::take(&mut self.mode);
        self.execute(command);
        self.settle();
        if self.mode == Mode::Normal {
            self.mode = mode;
        }
    }

    fn show_named(&mut self, name: &str, row: &Row) -> Result<(), String> {
        if let Some(screen) = Screen::parse(name) {
            return self.execute_named(UiCommand::Show(screen), row);
        }
        self.context.feedback.message = None;
        self.leave_list();
        if self.screens.show_pane(name, &self.context) {
            return Ok(());
        }
        Err(format!("no screen has the pane {name} now; glossary {name} describes it"))
    }

    fn execute_on_screen(&mut self, command: ScreenCommand) -> Result<(), String> {
        match command {
            ScreenCommand::Demo => self.demo()?,
            ScreenCommand::Time(TimelineCommand::Share)
                if self.context.front_end().is_in_browser() =>
            {
                let link = self.link()?;
                self.context.feedback.effects.push(UiEffect::CopyLink(link));
            }
            ScreenCommand::Time(TimelineCommand::GoTo(Destination::Now))
                if self.context.way_back.is_some() =>
            {
                self.go_home();
            }
            ScreenCommand::Filter(text) => {
                self.screens.focus_on_list(&self.context);
                let list = self.screens.focused(&self.context);
                self.change_filter(list, |line| line.set(&text));
            }
            command => self.context.execute_screen_command(command)?,
        }
        Ok(())
    }
}

/// Whether a line can only ask for a term. The glossary also has examples, such as `x=1` and `put x`, whose
/// explanation would look like a result.
fn is_term(line: &str) -> bool {
    let is_of_protocol =
        |term: Term| term.panes().next().is_none() && term.term.eq_ignore_ascii_case(line);
    let begins_command = line.split(' ').next().and_then(Row::named).is_some();
    glossary::has(line)
        && !line.contains(char::is_numeric)
        && (!begins_command || glossary::terms().any(is_of_protocol))
}
