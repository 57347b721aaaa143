//! The monitor in a pipe and in a web page.

pub mod browser;
pub mod outline;
pub mod plain;
pub mod plain_rows;
pub mod transcripts;
