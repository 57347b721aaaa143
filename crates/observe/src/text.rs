//! Words and numbers as people read and write them.

pub mod abridge; // Keeps an error readable if it quotes a huge input
pub mod count; // Numbers with nouns
pub mod former_names; // The names and phrases in stored files of earlier releases
pub mod json_error; // Errors in JSON that people have edited
pub mod nearest; // Finds the name that a misspelled word means
pub mod quoting; // The one reader of words, for commands, filters, goals and completion
pub mod schema; // The schema of the trace: all events with their fields, in the order in which they are written
pub mod time; // Times as words
