//! Keys, clicks and offers.

pub mod enlarging; // The name of a view, or a click on its title, enlarges it
pub mod keyboard; // Key bindings on keyboards with other scripts
pub mod mouse; // Clicks into the panes, and where the keys go afterwards
pub mod offers; // Every hint is an offer: a click and its keys do the same, and that is what its label says
pub mod random_input; // No sequence of random keys, clicks and sizes makes the monitor panic
