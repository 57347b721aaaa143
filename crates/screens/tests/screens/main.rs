//! Tests of the monitor without a terminal: its pictures, keys, clicks and commands.

mod appearance; // Rules for all screens: sizes, colours and readable text
mod commands; // The prompt and its commands
mod cost; // The work of a feature grows no faster than its job
mod course; // Lessons, challenges and the first steps of a newcomer
mod front_ends; // The monitor in a pipe and in a web page
mod graph; // The dependency graph and the execution order
mod input; // Keys, clicks and offers
mod metrics; // The charts and the counters
mod panes; // What each pane shows
mod random_runs; // What the screens claim during random runs, compared with the steps
mod time_travel; // The player, the past and branches

/// Compares a text with its file in `snapshots`.
macro_rules! assert_snapshot {
    ($name:expr, $text:expr) => {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/screens/snapshots");
        insta::with_settings!({ snapshot_path => folder, prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!($name, $text);
        });
    };
}

/// Compares a screen with its snapshot.
macro_rules! assert_screen {
    ($name:expr, $user:expr) => {
        crate::assert_snapshot!($name, $user.picture());
    };
}

use {assert_screen, assert_snapshot};

const LARGE: (u16, u16) = (120, 40);
const SMALL: (u16, u16) = (80, 24);

/// Both sizes and their suffixes in snapshot names.
const SIZES: [((u16, u16), &str); 2] = [(LARGE, "120x40"), (SMALL, "80x24")];
