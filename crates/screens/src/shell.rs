//! The commands of the prompt. Each has one [`row`] in the [`table`], which serves typing, pasting, clicks,
//! key files, `help`, Tab, the palette, the web page and the plain monitor.
//!
//! A row reads the [`arguments`] of a line, and returns an [`action`]. `app/lines.rs` executes that.

pub mod action;
pub mod arguments;
pub mod completion;
pub mod exporting;
pub mod front_end;
pub mod glossary;
pub mod help;
pub mod line;
mod lookup;
pub mod rates;
mod readers;
pub mod row;
pub mod saving;
pub mod suggestion;
pub mod tab;
pub mod table;
pub mod timeline_command;
pub mod usage;
