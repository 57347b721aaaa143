//! The player, the past and branches.

pub mod bookmarks;
pub mod branches;
pub mod breakpoints;
pub mod load;
pub mod player;
pub mod preview;
pub mod searches;
pub mod speed;
pub mod stepping;
pub mod timers;
