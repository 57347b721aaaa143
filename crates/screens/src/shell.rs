//! The commands of the prompt. Each has one row in the [`table`], which serves typing, pasting, clicks,
//! `help`, Tab, the palette, the web page and the plain monitor. `app/lines.rs` executes them.
//!
//! Several released parsers and enums know a part of the commands each, and cannot grow. A row wraps them,
//! or has an action of its own.

pub mod arguments;
pub mod front_end;
pub mod help;
pub mod line;
pub mod row;
pub mod table;
