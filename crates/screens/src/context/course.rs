//! The lessons and the challenge of a run.

use crate::context::challenge::ActiveChallenge;

/// What the user learns from. It is empty in all runs but that of the course.
#[derive(Default)]
pub(crate) struct Course {
    /// The challenge that the displayed run belongs to.
    pub challenge: Option<Box<ActiveChallenge>>,
}
