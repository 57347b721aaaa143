//! Rules for all screens: sizes, colours and readable text.

pub mod accessibility;
pub mod contrast;
pub mod golden;
pub mod long_text;
pub mod readability;
pub mod sizes;
pub mod small_terminal;
