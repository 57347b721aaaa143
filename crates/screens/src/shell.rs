//! The commands of the prompt. Each has one [`row`] in the [`table`], which serves typing, pasting, clicks,
//! key files, `help`, Tab, the palette, the web page and the plain monitor.
//!
//! A row reads the [`arguments`] of a [`line`], and returns an [`action`]. `app/lines.rs` executes that.

pub mod action;
pub mod arguments;
pub mod front_end;
pub mod help;
pub mod line;
mod lookup;
mod readers;
pub mod row;
pub mod suggestion;
pub mod tab;
pub mod table;
