//! Rules for all screens: sizes, colours and readable text.

pub mod accessibility; // Every screen can be read without Unicode, without colours, on a light terminal
pub mod contrast; // All text has a contrast of at least 4.5 to 1, as WCAG 2 defines it, in every theme
pub mod golden; // Snapshots of all screens
pub mod long_text; // An output or a preview that is longer than its place can still be read whole
pub mod readability; // Readability rules for the text of every pane
pub mod sizes; // Every screen at every size, for many kinds of clusters: drawing does not fail, and no areas overlap
pub mod small_terminal; // What 80x24 must show
