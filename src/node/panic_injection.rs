//! Injected panics, for tests of crash handling.

use epaxos_protocol::command::Key;
use epaxos_protocol::replica::Input;

/// Returns whether an input contains a command that accesses `key`.
pub(super) fn accesses(input: &Input, key: &Key) -> bool {
    match input {
        Input::Propose(commands) => commands.iter().any(|command| command.operation.key() == key),
        Input::Receive { message, .. } => message
            .payload()
            .is_some_and(|payload| payload.operations().any(|operation| operation.key() == key)),
        Input::Wake | Input::Reconnect(_) => false,
    }
}
