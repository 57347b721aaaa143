//! The prompt and its commands.

pub mod confirmation; // Which actions the monitor asks about, by the way in which they arrive
pub mod early_answers; // A replica in another process sends an answer and its step on different connections
pub mod every_row; // One prompt: each command of the table works however it is entered, from wherever the user is
pub mod help; // What a newcomer finds: the first screen, the palette and `help`
pub mod leaving; // The questions before the monitor ends, and before it first disturbs an attached cluster
pub mod long_commands; // A long command shows its progress, and `pause`, `cancel` and Ctrl-C act on it at once
pub mod prompt; // The habits of a shell: editing, output that leaves the keys to the prompt, and answers that stay
pub mod screen_commands; // Typed screen commands, custom key bindings, copied text, saved pictures and exports
pub mod suggestions; // Each command that a screen, a lesson or an error suggests is accepted there as written
pub mod switching; // `learn`, `demo`, `reset` and `exit` at the prompt, and the way back to the cluster
pub mod transactions; // Transactions, lists and watches at the prompt and in the panes
pub mod typing_in_panes; // The prompt and the panes share the keyboard
pub mod unknown_names; // Lines that name what does not exist: replicas, steps, instances, messages and commands
