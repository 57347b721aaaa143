//! Executes lines, whether they are typed, pasted, clicked or chosen in the palette.

use std::mem;

use crate::app::{App, Mode};
use crate::command::UiCommand;
use crate::context::Severity;
use crate::context::showing::Showing;
use crate::effect::UiEffect;
use crate::ids::PaneId;
use crate::overlay::Overlay;
use crate::shell::action::{Action, Onward};
use crate::shell::glossary::{self, Term};
use crate::shell::line::{self, Line, without_sign};
use crate::shell::row::{Row, When};
use crate::shell::suggestion;
use crate::shell::timeline_command::{Destination, TimelineCommand};
use epaxos_core::script::command::{Inspection, ScriptCommand};

impl App {
    /// Parses a line. A term of the glossary explains itself.
    pub(crate) fn parse(&self, text: &str) -> Result<Option<Line>, String> {
        let line = Line::parse(text).or_else(|error| {
            let words = line::without_comment(without_sign(text));
            match Row::named("glossary") {
                Some(glossary) if is_term(&words) => Line::read(glossary, &words).map(Some),
                _ => Err(error),
            }
        })?;
        match line.as_ref().map(|line| &line.action) {
            Some(Action::Learn(name)) if !name.is_empty() && !self.teaches(name) => {
                Err(suggestion::for_lesson(name))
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
        let stops = |line: Line| {
            matches!(
                line.action,
                Action::Script(ScriptCommand::Pause) | Action::Time(TimelineCommand::Cancel)
            )
        };
        // Other lines must not overtake a paste.
        while !self.waiting_lines.is_empty() && !self.parse(&text).ok().flatten().is_some_and(stops)
        {
            let lines = mem::take(&mut self.waiting_lines);
            self.execute_lines(lines);
        }
        let result = self.parse(&text).and_then(|line| {
            let Some(line) = line else { return Ok(()) };
            self.guard.check(&line, &self.context)?;
            self.execute_line(line)
        });
        if let Err(sentence) = result {
            self.reject(&text, sentence);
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
            let is_reset = line.action == Action::Reset;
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

    /// The cluster executes its commands in order, except that `pause` overtakes a long one. All other lines act on
    /// what the monitor has seen of it.
    fn is_ready_for(&self, line: &Line) -> bool {
        let is_sent = line.script().is_some_and(|command| {
            !matches!(command, ScriptCommand::Inspect(Inspection::Why(_)) | ScriptCommand::Pause)
        });
        !self.context.has_job() && (is_sent || self.context.timeline.is_idle())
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
        line.replicas.iter().try_for_each(|replica| self.context.view().check_replica(*replica))?;
        self.context.feedback.message = None;
        self.perform(line.action, line.row, is_confirmed)
    }

    fn perform(
        &mut self,
        action: Action,
        row: &'static Row,
        is_confirmed: bool,
    ) -> Result<(), String> {
        let cx = &mut self.context;
        match action {
            Action::Script(command) => cx.execute_typed(command),
            Action::Key(UiCommand::Now) | Action::Time(TimelineCommand::GoTo(Destination::Now))
                if cx.way_back.is_some() =>
            {
                self.go_home();
            }
            // The key toggles, but the word must not pause.
            Action::Key(UiCommand::Play) if cx.has_real_time() && cx.player().is_playing() => {
                cx.notify("it is playing already; pause stops it", Severity::Plain);
            }
            Action::Key(command) => self.execute_named(command, row)?,
            Action::Time(TimelineCommand::Share) if cx.front_end().is_in_browser() => {
                let link = self.link()?;
                self.context.feedback.effects.push(UiEffect::CopyLink(link));
            }
            Action::Time(TimelineCommand::Cancel) => self.cancel()?,
            Action::Time(command) => cx.execute_timeline_command(command)?,
            Action::Target(replica) => cx.choose_target(replica)?,
            Action::Stop => self.execute_named(UiCommand::Play, row)?,
            Action::Speed(change) => cx.set_rate(change),
            Action::Until(goal) => cx.execute_until(goal)?,
            Action::Back(count) => self.go_back(count),
            Action::Observe(observer) => cx.selection.observer = observer,
            Action::Enlarge(pane) => self.enlarge(pane)?,
            Action::Filter(text) => {
                self.screens.focus_on_list(cx);
                let list = self.screens.focused(cx);
                self.change_filter(list, |line| line.set(&text));
            }
            Action::Theme(theme) => cx.settings.theme = theme,
            Action::Help(name) => cx.help(&name)?,
            Action::Glossary(word) => cx.explain_term(&word)?,
            Action::Learn(name) => match cx.settings.find_lesson(&name) {
                None if !name.is_empty() => self.take_challenge(&name),
                chosen => self.learn(chosen),
            },
            Action::NextOr(command) => self.next_or(command, row)?,
            Action::Again if self.screens.panes.lesson.shown_challenge(cx).is_some() => {
                self.execute_at_prompt(UiCommand::Start);
            }
            Action::Again => self.screens.panes.lesson.start_again(cx),
            Action::Onward(wanted) => self.go_onward(wanted)?,
            Action::HandIn => cx.feedback.effects.push(UiEffect::HandIn),
            Action::Save(save) => cx.feedback.effects.push(UiEffect::Save(save)),
            Action::Export(export) => cx.feedback.effects.push(UiEffect::Export(export)),
            Action::Demo => self.demo()?,
            Action::Reset => self.reset(is_confirmed)?,
        }
        Ok(())
    }

    /// Ends what takes long, and drops the pasted lines that wait for it.
    pub(crate) fn cancel(&mut self) -> Result<(), String> {
        self.context.cancel()?;
        self.waiting_lines.clear();
        Ok(())
    }

    /// Goes on in the lesson or after the challenge. Elsewhere, executes a script command.
    fn next_or(&mut self, command: ScriptCommand, row: &'static Row) -> Result<(), String> {
        match self.onward() {
            Some(Onward::RealRule | Onward::NextChallenge) => {
                self.execute_at_prompt(UiCommand::NextPart);
                Ok(())
            }
            None if self.context.settings.has_lessons => {
                self.execute_named(UiCommand::NextPart, row)
            }
            _ => {
                self.context.execute_typed(command);
                Ok(())
            }
        }
    }

    fn go_onward(&mut self, wanted: Onward) -> Result<(), String> {
        match self.onward() {
            Some(Onward::Hint) if wanted == Onward::Solution => {
                Err("the solution follows the last hint; type hint".to_owned())
            }
            Some(offered) if offered != wanted => {
                Err(format!("there is no {} now; type {}", wanted.label(), offered.label()))
            }
            _ => {
                self.execute_at_prompt(UiCommand::NextPart);
                Ok(())
            }
        }
    }

    /// Goes back by pages of a lesson, by moves of a challenge, or by steps, at most to the start.
    fn go_back(&mut self, count: u32) {
        let turns_pages = self.screens.lesson().is_some() && self.context.showing().is_lesson();
        if !turns_pages && self.context.showing() != Showing::Challenge {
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
    fn execute_named(&mut self, command: UiCommand, row: &'static Row) -> Result<(), String> {
        if self.can_execute(command) {
            self.execute_at_prompt(command);
            if command.needs_keys() {
                self.mode = Mode::Normal;
            }
            return Ok(());
        }
        match (command, Line::read(row, "")) {
            (UiCommand::Now, _) if self.context.showing().is_live() => {
                self.context.notify("this is the present already", Severity::Plain);
                Ok(())
            }
            // Without a selection, the script command of this name needs arguments.
            (_, Err(incomplete)) if row.is_script() => Err(incomplete),
            (UiCommand::Answer(_), _) => {
                let meant = row.aliases.iter().find_map(|letter| suggestion::abbreviated(letter));
                let advice =
                    meant.map(|name| format!("; did you mean {name}?")).unwrap_or_default();
                Err(format!("no open question has this choice{advice}"))
            }
            _ => Err(format!("{} has no effect here now", row.name())),
        }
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

    fn enlarge(&mut self, pane: PaneId) -> Result<(), String> {
        self.leave_list();
        if self.screens.enlarge(pane, &self.context) {
            return Ok(());
        }
        let name = self.screens.panes.get(pane).titles()[0].to_lowercase();
        Err(format!("no screen has the pane {name} now; glossary {name} describes it"))
    }
}

/// Whether a line can only ask for a term. The glossary also has examples, such as `x=1` and `put x`, whose
/// explanation would look like a result.
fn is_term(line: &str) -> bool {
    let is_of_protocol =
        |term: Term| term.panes().next().is_none() && term.term.eq_ignore_ascii_case(line);
    let begins_command = line.split(' ').next().and_then(Row::named).is_some();
    // The screen shows its letters as capitals. A small one abbreviates a command.
    let is_abbreviation = line.len() <= 2
        && line.chars().all(|letter| letter.is_ascii_lowercase())
        && (line.len() == 1 || suggestion::abbreviated(line).is_some());
    glossary::has(line)
        && !is_abbreviation
        && Row::named(line).is_none()
        && !line.contains(char::is_numeric)
        && (!begins_command || glossary::terms().any(is_of_protocol))
}
