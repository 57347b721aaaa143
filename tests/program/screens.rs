//! Screens that need a part of the program: a live cluster, the canvas, or the log. The other
//! screens have their tests in `crates/screens`.

mod emulator;
mod log;
mod mockups;
mod wide;
