//! Lessons, challenges and the first steps of a newcomer.

pub mod animation;
pub mod challenges;
pub mod first_steps;
pub mod lessons;
