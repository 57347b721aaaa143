//! Text, colours and the picture of a graph, as cells of a terminal.

pub mod area; // Areas of the screen, and their division
pub mod glyphs; // The special characters of the screens
pub(crate) mod graph; // The picture of the dependency graph
pub mod text; // Text that fits into columns
pub mod theme; // Themes, which map roles to styles
