//! The question before an attached monitor first disturbs its cluster, which may have other clients.

use std::time::Duration;

use crate::command::front_end::FrontEnd;
use crate::model::context::RunKind;
use crate::model::context::{Context, Severity};
use epaxos_core::script::command::ScriptCommand;

/// Whether other clients of the cluster would notice a command. A proposal is what any client does.
pub(crate) fn disturbs(command: &ScriptCommand) -> bool {
    let is_harmless = command.is_read_only()
        || matches!(
            command,
            ScriptCommand::Propose { .. }
                | ScriptCommand::Settle
                | ScriptCommand::Sleep(_)
                | ScriptCommand::Load(None)
        );
    !is_harmless
}

/// Records that the user has confirmed a disturbance in another way.
pub(crate) fn give_consent(cx: &mut Context) {
    cx.feedback.consent.is_given = true;
}

/// Returns whether a command may go to the displayed cluster. If not, asks the user. An action of several commands
/// calls this before its first effect.
pub(super) fn has_consent_to(cx: &mut Context, command: &ScriptCommand) -> bool {
    // A program cannot answer, and means what it sends.
    let has_person = matches!(cx.front_end(), FrontEnd::Terminal | FrontEnd::Plain);
    let is_shared = cx.kind == RunKind::Attached && cx.showing().is_live();
    if !has_person || !is_shared || !disturbs(command) {
        return true;
    }
    let now = cx.clock.unwrap_or_default();
    let consent = &mut cx.feedback.consent;
    consent.questions.retain(|(_, asked_at)| now.saturating_sub(*asked_at) < QUESTION_TIME);
    consent.is_given |= consent.questions.iter().any(|(asked, _)| asked == command);
    if consent.is_given {
        return true;
    }
    consent.questions.push((command.clone(), now));
    let question = format!("{command} affects all clients of this cluster; repeat it to go ahead");
    cx.notify(question, Severity::Bad);
    false
}

/// How long the question waits for its answer. A later key is another slip.
const QUESTION_TIME: Duration = Duration::from_secs(30);
