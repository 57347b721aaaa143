//! What executed commands have done, and their outcomes in a short form.

use std::sync::Arc;

use epaxos_protocol::event::CommandResult;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, Page};

/// Returns the puts and deletes with which a command has changed the store: none for a repeated request
/// or a sweep, and for a transaction those of the branch that it took.
pub fn writes<'a>(
    command: &'a Command,
    result: &CommandResult,
) -> impl Iterator<Item = &'a Operation> + use<'a> {
    let executed = match (&command.operation, &result.outcome) {
        _ if result.repeated => &[],
        (Operation::Transaction(it), Outcome::Transacted(done)) => it.branch(done.succeeded),
        (operation, _) => std::slice::from_ref(operation),
    };
    executed.iter().filter(|operation| operation.change().is_some())
}

/// Formats an outcome. Of a long page, it names the first keys and the number of the others.
pub fn brief(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Listed(page) if page.entries.len() > ENTRIES_SHOWN => {
            let (shown, hidden) = page.entries.split_at(ENTRIES_SHOWN);
            let start = Page { entries: shown.to_vec(), has_more: false };
            let mut text = Outcome::Listed(Arc::new(start)).to_string();
            text.pop();
            let next = if page.has_more { " ..." } else { "" };
            format!("{text} and {} more{next}}}", hidden.len())
        }
        _ => outcome.to_string(),
    }
}

/// The most entries of a page in a line of the trace or of a pane.
pub const ENTRIES_SHOWN: usize = 8;
