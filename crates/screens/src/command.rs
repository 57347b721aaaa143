//! The commands of the prompt. Each has one `row` in the `table`, which serves typing, pasting, clicks,
//! key files, `help`, Tab, the palette, the web page and the plain monitor.
//!
//! A row reads the `arguments` of a line, and returns an [`action`]. A key binds one.

pub mod action;
mod arguments;
pub mod completion;
pub mod exporting;
pub(crate) mod front_end;
pub mod glossary;
pub(crate) mod help;
pub mod ids;
pub(crate) mod key_names;
pub mod keys;
pub(crate) mod line;
mod lookup;
pub mod offer;
pub mod pane_key;
pub(crate) mod rates;
mod readers;
pub(crate) mod row;
pub mod saving;
pub(crate) mod suggestion;
pub(crate) mod tab;
pub(crate) mod table;
