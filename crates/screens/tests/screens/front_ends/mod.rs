//! The monitor in a pipe and in a web page.

pub mod browser; // What differs in a web page: its commands, its keys, its lessons, and the screen of a phone
pub mod outline; // The monitor within a web page: its outline, its controls, and links to its lessons
pub mod plain; // The monitor without a screen, in virtual time: its turns, its views and its end
pub mod plain_rows; // Every row of the command table, without a screen
pub mod transcripts; // The same lines have the same effect and the same answers
