//! Executes lines, whether they are typed, pasted, clicked or chosen in the palette.

use std::mem;

use crate::app::{App, Mode};
use crate::command::action::Action;
use crate::command::action::CourseAction;
use crate::command::action::PastAction;
use crate::command::line::Line;
use crate::model::confirmation::rule::Source;
use crate::model::course::animation::actions::finish_animation;
use crate::widgets::overlay::Overlay;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_core::script::typed::is_step_number;

impl App {
    /// Executes the line at the prompt, or shows why it is refused.
    pub(crate) fn submit_line(&mut self) {
        // The command may begin the next line.
        let text = self.prompt.accept();
        self.guard.taken_letter = None;
        self.pointer.has_pointed = false;
        let stops = |line: Line| {
            matches!(line.action, Action::Cluster(ScriptCommand::Pause) | Action::Cancel)
        };
        // Other lines must not overtake a paste.
        while !self.waiting_lines.is_empty()
            && !self.monitor.parse(&text).ok().flatten().is_some_and(stops)
        {
            let lines = mem::take(&mut self.waiting_lines);
            self.execute_lines(lines);
        }
        // In a file this is a comment. Nobody types one at a prompt.
        let text = if is_step_number(text.trim()) { format!("why {}", text.trim()) } else { text };
        let result = self.monitor.parse(&text).and_then(|line| {
            let Some(line) = line else { return Ok(()) };
            let has_strayed = mem::take(&mut self.guard.has_strayed);
            if has_strayed && self.context().needs_confirmation(&line.action, Source::StrayLine) {
                return Err("you began this line in the panes; Enter runs it, Esc drops it".into());
            }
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
                self.monitor.context.show_result(String::new(), Err(sentence));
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
            self.monitor.context.feedback.revision += 1;
        }
    }

    /// The cluster executes its commands in order, except that `pause` overtakes a long one. All other lines act on
    /// what the monitor has seen of it.
    fn is_ready_for(&self, line: &Line) -> bool {
        let is_sent = line.action.script().is_some_and(|command| {
            !matches!(command, ScriptCommand::Inspect(Inspection::Why(_)) | ScriptCommand::Pause)
        });
        !self.monitor.context.jobs.changes_run()
            && !self.monitor.context.is_replaying()
            && (is_sent || self.monitor.context.timeline.is_idle())
    }

    /// Executes a line, or returns why it cannot. The prompt keeps the keys, unless the line leads to a lesson, which
    /// has keys of its own.
    fn execute_line(&mut self, line: Line) -> Result<(), String> {
        if !line.action.acts_on_window() {
            self.overlay = None;
        }
        if self.monitor.context.is_animation_playing() && !line.action.is_of_player() {
            finish_animation(&mut self.monitor.context);
        }
        self.monitor.check_line(&line, self.allows(&line.action))?;
        self.monitor.context.feedback.clear_message();
        let cx = &self.monitor.context;
        let is_in_lessons = cx.kind.is_course() && cx.course.shown_challenge().is_none();
        let mode = match &line.action {
            Action::Course(CourseAction::Return | CourseAction::List | CourseAction::Answer(_)) => {
                Some(Mode::Normal)
            }
            Action::Course(CourseAction::NextOr(_)) if is_in_lessons => Some(Mode::Normal),
            Action::Course(CourseAction::Learn(_)) => None,
            Action::Course(_) | Action::Past(PastAction::Back(_) | PastAction::Start) => {
                Some(self.mode)
            }
            _ => None,
        };
        self.perform(line.action)?;
        if let Some(mode) = mode {
            self.settle();
            self.mode = mode;
        }
        Ok(())
    }
}
