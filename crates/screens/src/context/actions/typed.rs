//! Executes the commands that the user types at the prompt, as far as they concern the shared state.

use crate::context::{Context, Navigation, Severity};
use crate::shell::glossary;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Executes a typed script command.
    pub(crate) fn execute_typed(&mut self, command: ScriptCommand) {
        if let ScriptCommand::Inspect(Inspection::Why(question)) = command {
            self.feedback.message = None;
            if let Some(&id) = question.instances().first()
                && self.view().best_known(id).is_some()
            {
                self.selection.select_for_answer(Some(id));
            }
            self.ask(question);
            return;
        }
        self.feedback.message = None;
        // As its key does, a step ends the playback.
        self.playback.on &= !matches!(command, ScriptCommand::Step(_));
        self.submit(command);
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
