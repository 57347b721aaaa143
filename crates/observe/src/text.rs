//! Words and numbers as people read and write them.

pub mod abridge;
pub mod count;
pub mod former_names;
pub mod json_error;
pub mod nearest;
pub mod quoting;
pub mod schema;
pub mod time;
