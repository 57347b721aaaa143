//! The prompt and its commands.

pub mod confirmation;
pub mod early_answers;
pub mod every_row;
pub mod help;
pub mod leaving;
pub mod long_commands;
pub mod prompt;
pub mod screen_commands;
pub mod suggestions;
pub mod switching;
pub mod transactions;
pub mod typing_in_panes;
pub mod unknown_names;
