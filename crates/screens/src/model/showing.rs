//! What the screen shows. [`Context::showing`](crate::model::context::Context::showing) derives it.

use crate::model::course::animation::Quiz;

/// The kind of the displayed cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Showing {
    Live,
    /// The live cluster, while the demo plays on it.
    Demo,
    /// An earlier step of the live cluster.
    Past,
    /// A step of a run whose cluster has ended.
    Recording,
    /// A step of any other branch, also of one that leaves a lesson.
    Branch,
    /// The list of lessons, over an empty run.
    Lessons,
    /// The present step of a lesson, with what the lesson still asks.
    Lesson(Quiz),
    /// The user's own moves in a challenge.
    Challenge,
    /// Moves that the user only watches: the solution of a challenge, or a win under the real rule.
    Solution,
}

impl Showing {
    /// Whether commands go to the live cluster. All others are simulated.
    pub(crate) fn is_live(self) -> bool {
        matches!(self, Self::Live | Self::Demo)
    }

    pub(crate) fn is_lesson(self) -> bool {
        matches!(self, Self::Lesson(_))
    }

    pub(crate) fn is_of_challenge(self) -> bool {
        matches!(self, Self::Challenge | Self::Solution)
    }

    /// Returns what a lesson still asks. On the user's own branch, the panes hide nothing.
    pub(crate) fn quiz(self) -> Quiz {
        match self {
            Self::Lesson(quiz) => quiz,
            _ => Quiz::Over,
        }
    }

    /// Says why nothing follows the displayed step.
    pub(crate) fn end(self) -> &'static str {
        match self {
            Self::Challenge | Self::Solution => "this is the end of the solution",
            // Only the branch of a lesson ends. The user's own ones go on.
            Self::Lesson(_) | Self::Branch => {
                "the lesson waits here; branch continues its run in the simulator"
            }
            Self::Live | Self::Demo | Self::Past => {
                "this is the last recorded step; goto now shows the live cluster"
            }
            Self::Recording | Self::Lessons => {
                "this is the end of the recording; branch continues it in the simulator"
            }
        }
    }
}
