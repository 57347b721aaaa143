//! Executes the commands that the user types at the prompt, as far as they concern the shared state.

use crate::context::{Context, Navigation, Severity};
use crate::effect::UiEffect;
use crate::glossary;
use crate::prompt_command::ScreenCommand;
use epaxos_core::script::grammar::ScriptCommand;
use epaxos_core::script::why::QuestionSubject;
use epaxos_core::script::words::StepCount;
use epaxos_protocol::id::ReplicaId;

impl Context {
    /// Executes a typed script command, or returns why it is invalid.
    pub fn execute_typed(&mut self, command: ScriptCommand) -> Result<(), String> {
        if let ScriptCommand::Why(asked) = &command {
            let question = asked.question()?;
            self.feedback.message = None;
            if let QuestionSubject::Instance(id) = asked.what
                && self.view.best_known(id).is_some()
            {
                self.selection.select_for_answer(Some(id));
            }
            self.ask(question);
            return Ok(());
        }
        self.feedback.message = None;
        match command {
            ScriptCommand::Step { count: StepCount::Some(count @ 1..) } => self.take_steps(count),
            command => self.submit(command),
        }
        Ok(())
    }

    /// Executes a typed command of the screen, or returns why it is invalid.
    pub fn execute_screen_command(&mut self, command: ScreenCommand) -> Result<(), String> {
        match command {
            ScreenCommand::Observe(observer) => {
                if let Some(id) = observer.filter(|id| id.index() >= self.replicas()) {
                    return Err(self.unknown_replica(id));
                }
                self.feedback.message = None;
                self.selection.observer = observer;
            }
            ScreenCommand::Theme(theme) => {
                self.feedback.message = None;
                self.settings.theme = theme;
            }
            ScreenCommand::Speed(rate) => {
                self.set_rate(&rate)?;
                self.report_rate();
            }
            ScreenCommand::Time(command) => self.execute_timeline_command(command)?,
            ScreenCommand::Glossary(word) => {
                let lines = glossary::find(&word)?;
                self.feedback.message = None;
                self.show_result(format!("glossary {word}").trim_end().to_owned(), Ok(lines));
            }
            ScreenCommand::Export(export) => {
                self.feedback.message = None;
                self.feedback.effects.push(UiEffect::Export(export));
            }
            ScreenCommand::Save(save) => {
                self.feedback.message = None;
                self.feedback.effects.push(UiEffect::Save(save));
            }
            // These need the panes.
            ScreenCommand::Ui(_)
            | ScreenCommand::Filter(_)
            | ScreenCommand::Demo
            | ScreenCommand::Learn(_)
            | ScreenCommand::Reset => {}
        }
        Ok(())
    }

    /// Opens the prompt for commands to a replica.
    pub(crate) fn open_prompt_at(&mut self, replica: ReplicaId) {
        if let Err(sentence) = self.check_target(replica) {
            return self.notify(sentence, Severity::Bad);
        }
        self.selection.target = replica;
        self.navigate(Navigation::Prompt(None));
    }

    /// Sends later proposals to a clicked replica, if it can take them.
    pub(crate) fn aim_at(&mut self, replica: ReplicaId) {
        if self.view.replica(replica).serves(replica) {
            self.selection.target = replica;
        }
    }

    fn check_target(&self, id: ReplicaId) -> Result<(), String> {
        match self.view.replicas.get(id.index()) {
            None => Err(self.unknown_replica(id)),
            Some(it) if it.is_removed() => Err(format!("{id} is removed; choose a member")),
            Some(_) => Ok(()),
        }
    }

    /// Selects the replica that receives proposals which name none.
    pub fn set_target(&mut self, replica: &str) -> Result<(), String> {
        let replica: ReplicaId = replica.parse().map_err(|error| format!("{error}"))?;
        self.check_target(replica)?;
        self.selection.target = replica;
        self.notify(format!("proposals go to {replica} now"), Severity::Plain);
        Ok(())
    }
}
