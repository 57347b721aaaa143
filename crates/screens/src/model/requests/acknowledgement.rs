//! Says what a breakpoint or a rule means, since a cluster sets it in silence.

use epaxos_core::script::command::ScriptCommand;
use epaxos_observe::control::request::ScriptResult;

/// Adds the confirmation to the output of a user's command.
pub(in crate::model) fn confirmed(command: &ScriptCommand, output: ScriptResult) -> ScriptResult {
    let confirmation = match command {
        ScriptCommand::Break(query) => Some(format!(
            "pausing after each step with {}{}",
            query.joined(" and "),
            as_text(query.texts())
        )),
        ScriptCommand::Hold(rule) if rule.is_any() => Some("holding all messages".to_owned()),
        ScriptCommand::Hold(rule) => Some(format!("holding each message with {rule}")),
        _ => None,
    };
    output.map(|lines| confirmation.into_iter().chain(lines).collect())
}

/// Explains which words are searched as text, because they have no other meaning.
pub(in crate::model) fn as_text<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let words: Vec<String> = words.map(|word| format!("\"{word}\"")).collect();
    match words.as_slice() {
        [] => String::new(),
        words => format!(", with {} in the lines of the trace", words.join(" and ")),
    }
}
