//! Lessons, challenges and the first steps of a newcomer.

pub mod animation; // The step of a lesson plays on the cluster, with the controls of the player
pub mod challenges; // Challenges on the screen: moves, undo, hints, the solution, and the run under the real rule
pub mod first_steps; // A newcomer's way from the README to a recovery
pub mod lessons; // Lessons: stepping forward and back, answering questions, leaving and returning
