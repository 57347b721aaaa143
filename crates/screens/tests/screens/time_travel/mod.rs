//! The player, the past and branches.

pub mod bookmarks; // Bookmarks as chapters, and what is saved or exported of them
pub mod branches; // Time travel, branches and what-if runs
pub mod breakpoints; // Breakpoints and `until` as in a debugger: they say what they mean, and stop whatever plays
pub mod load; // A load on the screen, and in branches
pub mod player; // One player: its controls mean the same in every kind of run, and looking changes no history
pub mod preview; // Enter at the empty prompt does what the line above it says
pub mod searches; // Schedule searches, `until`, and background jobs
pub mod speed; // The one speed on the screen, the clocks of the charts, and the pause of the demo
pub mod stepping; // Stepping through a run: playback, marks of changes, previews and breakpoints
pub mod timers; // Timers belong to the player: a wait is visible, and steps lead through it
