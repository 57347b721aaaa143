//! Executes the commands that the user types at the prompt, as far as they concern the shared state.

use crate::context::actions::checking::Obstacle;
use crate::context::{Context, Navigation, Severity};
use crate::shell::glossary;
use crate::shell::help;
use crate::shell::line::Line;
use crate::shell::row::Row;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Executes a script command of the user.
    pub(crate) fn execute_script(&mut self, command: ScriptCommand) -> Result<(), String> {
        self.feedback.clear_message();
        match command {
            // Without a screen, the cluster prints the answer.
            ScriptCommand::Inspect(Inspection::Why(question)) if self.front_end().has_screen() => {
                if let Some(&id) = question.instances().first()
                    && self.view().best_known(id).is_some()
                {
                    self.selection.select_for_answer(Some(id));
                }
                self.ask(question);
            }
            // The help includes the commands of the monitor, which the cluster does not know.
            ScriptCommand::Inspect(Inspection::Help(name)) => {
                self.show_help(&name.unwrap_or_default())?
            }
            command => {
                self.playback.on &= !matches!(command, ScriptCommand::Step(_));
                self.submit(command);
            }
        }
        Ok(())
    }

    /// Shows the main commands, or explains a command, a topic or a term.
    pub(crate) fn show_help(&mut self, name: &str) -> Result<(), String> {
        let front = self.front_end();
        let applies = |row: &'static Row| match self.check(&Line::sample(row)) {
            Ok(()) => true,
            // A later state may allow it.
            Err(Obstacle::NoEffect) => !self.is_read_only() || !row.is_script(),
            Err(Obstacle::Refused(_)) => false,
        };
        let lines = match name {
            "" if self.challenge_in_force().is_some() => {
                help::overview(help::IN_CHALLENGE, front, applies)
            }
            "" => help::overview(help::ESSENTIALS, front, applies),
            name => help::about(name, front, &self.settings.keys)?,
        };
        self.feedback.clear_message();
        self.show_result(format!("help {name}").trim_end().to_owned(), Ok(lines));
        Ok(())
    }

    /// Explains a word of the glossary.
    pub(crate) fn explain_term(&mut self, word: &str) -> Result<(), String> {
        let lines = glossary::find(word)?;
        self.show_result(format!("glossary {word}").trim_end().to_owned(), Ok(lines));
        Ok(())
    }

    /// Opens the prompt for commands to a replica.
    pub(crate) fn open_prompt_at(&mut self, replica: ReplicaId) {
        match self.selection.set_target(replica, self.timeline.view()) {
            Ok(()) => self.navigate(Navigation::Prompt(None)),
            Err(sentence) => self.notify(sentence, Severity::Bad),
        }
    }

    /// Selects the replica that receives proposals which name none.
    pub(crate) fn choose_target(&mut self, replica: ReplicaId) -> Result<(), String> {
        self.selection.set_target(replica, self.timeline.view())?;
        self.notify(format!("proposals go to {replica} now"), Severity::Plain);
        Ok(())
    }
}
