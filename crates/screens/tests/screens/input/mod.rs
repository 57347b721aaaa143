//! Keys, clicks and offers.

pub mod enlarging;
pub mod keyboard;
pub mod mouse;
pub mod offers;
pub mod random_input;
