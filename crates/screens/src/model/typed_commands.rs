//! Executes the commands that the user types at the prompt, as far as they concern the shared state.

use crate::command::glossary;
use crate::command::help;
use crate::command::line::Line;
use crate::command::row::Row;
use crate::model::availability::Obstacle;
use crate::model::context::{Context, Navigation, Severity};
use crate::model::questions::actions::ask;
use crate::model::requests::submit::submit;
use epaxos_analysis::explain::check_instances;
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_protocol::terms::id::ReplicaId;

/// Executes a script command of the user.
pub(crate) fn execute_script(cx: &mut Context, command: ScriptCommand) -> Result<(), String> {
    cx.feedback.clear_message();
    match command {
        ScriptCommand::Inspect(Inspection::Why(question)) => {
            // A program must be able to tell a mistake from an answer.
            if !cx.front_end().has_screen() {
                check_instances(cx.view(), &question)?;
            }
            ask(cx, question);
        }
        // The help includes the commands of the monitor, which the cluster does not know.
        ScriptCommand::Inspect(Inspection::Help(name)) => show_help(cx, &name.unwrap_or_default())?,
        command => {
            if matches!(command, ScriptCommand::Step(_)) {
                cx.playback.stop();
            }
            submit(cx, command);
        }
    }
    Ok(())
}

/// Shows the main commands, or explains a command, a topic or a term.
pub(crate) fn show_help(cx: &mut Context, name: &str) -> Result<(), String> {
    let front = cx.front_end();
    let applies = |row: &'static Row| match cx.check(&Line::sample(row)) {
        Ok(()) => true,
        // A later state may allow it.
        Err(Obstacle::NoEffect) => !cx.is_read_only() || !row.is_script(),
        Err(Obstacle::Refused(_)) => false,
    };
    let lines = match name {
        "" if cx.challenge_in_force().is_some() => {
            help::overview(help::IN_CHALLENGE, front, applies)
        }
        "" => help::overview(help::ESSENTIALS, front, applies),
        name => help::about(name, front, &cx.settings.keys)?,
    };
    cx.feedback.clear_message();
    cx.show_result(format!("help {name}").trim_end().to_owned(), Ok(lines));
    Ok(())
}

/// Explains a word of the glossary.
pub(crate) fn explain_term(cx: &mut Context, word: &str) -> Result<(), String> {
    let lines = glossary::find(word)?;
    cx.show_result(format!("glossary {word}").trim_end().to_owned(), Ok(lines));
    Ok(())
}

/// Opens the prompt for commands to a replica.
pub(crate) fn open_prompt_at(cx: &mut Context, replica: ReplicaId) {
    match cx.selection.set_target(replica, cx.timeline.view()) {
        Ok(()) => cx.navigate(Navigation::Prompt(None)),
        Err(sentence) => cx.notify(sentence, Severity::Bad),
    }
}

/// Selects the replica that receives proposals which name none.
pub(crate) fn choose_target(cx: &mut Context, replica: ReplicaId) -> Result<(), String> {
    cx.selection.set_target(replica, cx.timeline.view())?;
    cx.notify(format!("proposals go to {replica} now"), Severity::Plain);
    Ok(())
}
