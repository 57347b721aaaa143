//! A scenario: a lesson or a suite.

use crate::external_cluster::ExternalCluster;
use crate::lesson;
use crate::marks::Marks;
use crate::outside_view::OutsideView;
use crate::processes::Notify;
use crate::setup::Setup;
use crate::suites::Suite;
use epaxos_core::lesson::{Lesson, LessonError};

/// What a submission is run through.
#[derive(Clone, Debug)]
pub enum Scenario {
    /// A lesson, and what can be seen of it.
    Lesson(Box<Lesson>, OutsideView),
    /// A built-in suite.
    Suite(&'static Suite),
}

impl Scenario {
    /// Returns the scenario of a lesson.
    pub fn of_lesson(lesson: Lesson) -> Self {
        let view = OutsideView::of(&lesson);
        Self::Lesson(Box::new(lesson), view)
    }

    /// Returns the title.
    pub(crate) fn title(&self) -> &str {
        match self {
            Self::Lesson(lesson, _) => &lesson.title,
            Self::Suite(suite) => suite.title,
        }
    }

    /// Returns the points of a submission that passes.
    pub(crate) fn maximum(&self) -> u32 {
        match self {
            Self::Lesson(lesson, _) => lesson.points,
            Self::Suite(suite) => suite.points(),
        }
    }

    /// Returns the size of the largest cluster.
    pub fn replicas(&self) -> usize {
        match self {
            Self::Lesson(lesson, _) => lesson.config.replicas(),
            Self::Suite(suite) => suite.replicas(),
        }
    }

    /// Returns the first command that external replicas cannot follow.
    pub fn obstacle(&self) -> Option<&LessonError> {
        if let Self::Lesson(_, view) = self { view.obstacle.as_ref() } else { None }
    }

    /// Returns why a result may not mean what the author of the scenario thinks.
    pub fn warnings(&self) -> &[String] {
        if let Self::Lesson(_, view) = self { &view.warnings } else { &[] }
    }

    /// Runs replicas through the scenario. Returns the cluster too if the setup stops at a failure and
    /// one occurred. An error is the reason why the scenario did not start.
    ///
    /// A suite passes its marks so far to `tested` after each test.
    pub fn run(
        &self,
        setup: &Setup,
        notify: Notify,
        tested: &mut dyn FnMut(&Marks),
    ) -> Result<(Marks, Option<ExternalCluster>), String> {
        match self {
            Self::Suite(suite) => suite.run(setup, notify, tested),
            Self::Lesson(lesson, view) => {
                for _ in 1..setup.repeat.get() {
                    let (marks, cluster) = lesson::run(lesson, view, setup, notify)?;
                    if !marks.is_passed() {
                        return Ok((marks, cluster));
                    }
                }
                lesson::run(lesson, view, setup, notify)
            }
        }
    }
}
