//! Leads a typed word that is no command to the thing that it names: a screen, a pane, a lesson, a challenge,
//! or a term of the glossary.

use crate::app::App;
use crate::command::UiCommand;
use crate::glossary;
use crate::ids::Screen;
use crate::prompt_command::{self, PromptLine, ScreenCommand};
use epaxos_core::script::grammar::ScriptCommand;

impl App {
    /// Goes to what a line names. `None` if it names nothing, or if its first word is a command, whose
    /// error then says more.
    pub(super) fn follow_words(&mut self, line: &str) -> Option<Result<(), String>> {
        let line = line.to_lowercase();
        let (first, rest) = line.split_once(' ').unwrap_or((&line, ""));
        let ui = |command| Ok(Some(PromptLine::Screen(ScreenCommand::Ui(command))));
        let is_command =
            ScriptCommand::explain(first).is_some() || prompt_command::names().contains(&first);
        if ["learn", "challenge"].contains(&first) && self.find_challenge(rest.trim()).is_some() {
            self.take_challenge(rest.trim());
            return Some(Ok(()));
        }
        if let Some(command) = self.challenge_command(&line) {
            return Some(command.map(|command| self.execute(command)));
        }
        let meant = match (first, rest.trim()) {
            ("challenge" | "challenges", "") => self.parse("learn"),
            ("lesson" | "lessons" | "tutorial", rest) => self.parse(format!("learn {rest}").trim()),
            ("help", term) if glossary::has(term) => self.parse(&format!("glossary {term}")),
            _ if is_command => return None,
            ("next" | "continue", "") if self.screens.lesson().is_some() => ui(UiCommand::NextPart),
            ("next", "") => self.parse("step"),
            ("stage", "") => ui(UiCommand::Present),
            ("legend", "") => ui(UiCommand::ExplainPane),
            _ => match Screen::parse(&line) {
                Some(screen) => ui(UiCommand::Show(screen)),
                None if self.screens.show_pane(&line, &self.context) => {
                    self.context.feedback.message = None;
                    return Some(Ok(()));
                }
                None if glossary::has(&line) => self.parse(&format!("glossary {line}")),
                None => return None,
            },
        };
        Some(meant.and_then(|line| line.map_or(Ok(()), |line| self.execute_line(line))))
    }
}
