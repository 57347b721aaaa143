//! The commands of the prompt. Each has one `row` in the `table`, which serves typing, pasting, clicks,
//! key files, `help`, Tab, the palette, the web page and the plain monitor.
//!
//! A row reads the `arguments` of a line, and returns an [`action`]. A key binds one.

pub mod action; // What the user asks for, with a line, a key or a click
mod arguments; // The text after the name of a command, as its row reads it
pub mod completion; // Completes words at the prompt
pub mod exporting; // The formats of exported files
pub(crate) mod front_end; // The kinds of front ends, and the commands that each can perform
pub mod glossary; // The glossary: the meaning of every abbreviation, column, letter and sign on the screen
pub(crate) mod help; // The output of `help`: an overview of one screen, a topic, a command, or a term
pub mod ids; // The names of the screens and of the panes
pub(crate) mod key_names; // The names that key files have for actions without a command, or with one of another name
pub mod keys; // The key bindings
pub(crate) mod line; // Parses a line with the table
mod lookup; // Finds the rows of the table
pub mod offer; // What the screen offers to do
pub mod pane_key; // The keys that act on a pane or on the edited line
pub(crate) mod rates; // The rates of the automatic playback
mod readers; // Reads the arguments that need more than a line in the table
pub(crate) mod row; // A row of the table: how it is built, and how it describes its command
pub mod saving; // The files for pictures of the screen
mod signs; // The meaning of a sign that contains numbers, such as a ballot
pub(crate) mod suggestion; // Finds the command that an unknown word may mean
pub(crate) mod tab; // What Tab offers for the arguments of each command
pub(crate) mod table; // The table of all commands, by topic
