//! Screens that need a part of the program: a live cluster, the canvas, or the log. The other
//! screens have their tests in `crates/screens`.

mod emulator;
mod log;
mod mockups;
#[allow(dead_code, reason = "these tests use a part")]
#[path = "../../crates/screens/tests/screens/picture.rs"]
mod picture;
#[allow(dead_code, reason = "these tests use a part")]
#[path = "../../crates/screens/tests/screens/scripted_cluster.rs"]
mod scripted_cluster;
#[allow(dead_code, reason = "these tests use a part")]
#[path = "../../crates/screens/tests/screens/user.rs"]
mod user;
mod wide;
