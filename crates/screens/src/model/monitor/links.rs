//! The links of a web page: the place that the visitor is at, and a run within its lesson.

use crate::model::course::actions::play_page;
use crate::model::course::challenge::actions::show_received;
use crate::model::course::list::Listed;
use crate::model::monitor::Monitor;
use epaxos_core::lesson::BUILT_IN;
use epaxos_core::timeline::link::{self, LinkedLesson};
use epaxos_core::timeline::opened_run::OpenedRun;

impl Monitor {
    /// Returns the end of a link to the demo, the list, the lesson or the cluster on the screen.
    pub fn place(&self) -> String {
        if let Some(lesson) = linked_lesson(self) {
            return format!("#lesson={}", lesson.name);
        }
        let place = match self.context.course.listed() {
            Some(Listed::All) => "#lessons",
            Some(Listed::Challenges) => "#challenges",
            None if self.context.is_in_demo() => "",
            None => "#play",
        };
        place.to_owned()
    }

    /// Returns the end of a link to the step on the screen.
    pub fn link(&self) -> Result<String, String> {
        if self.context.course.listed().is_some() {
            return Ok(self.place());
        }
        let cx = &self.context;
        let (branch, at) = match cx.course.step() {
            Some(step) if cx.is_animation_playing() => step.end(),
            _ => cx.timeline.position(),
        };
        let fragment = link::fragment_of(cx.timeline.run_tree(), branch, at)?;
        // A run under the real rule is no attempt at its challenge.
        let belongs = cx.course.challenge().is_none() || cx.challenge_in_force().is_some();
        Ok(match linked_lesson(self) {
            Some(lesson) if belongs => lesson.added_to(&fragment),
            _ => fragment,
        })
    }

    /// Whether the screen shows the user's own steps in a lesson or a challenge.
    pub fn shows_own_steps(&self) -> bool {
        let cx = &self.context;
        match cx.course.shown_challenge() {
            Some(active) => {
                active.shows_own_moves() && cx.timeline.position().1 > active.first_move()
            }
            None => self.context.lesson().is_some() && !cx.showing().is_lesson(),
        }
    }

    /// Opens the lesson or the challenge of a link. Returns false if the monitor has no such one.
    pub fn open_linked(&mut self, linked: &LinkedLesson) -> bool {
        if let Some(index) = self.context.settings.find_lesson(&linked.name) {
            self.learn(Some(index));
            if let Some((step, active)) = linked.step.zip(self.context.lesson()) {
                // It stops before the summary, which would record a score.
                let page = step.min(active.lesson.steps.len()).saturating_sub(1);
                play_page(&mut self.context, page);
            }
        } else if self.context.settings.find_challenge(&linked.name).is_some() {
            self.take_challenge(&linked.name);
        } else {
            return false;
        }
        true
    }

    /// Shows a run as a branch of the open lesson or challenge. Returns false if it has another cluster.
    pub fn follow_run(&mut self, run: &OpenedRun) -> bool {
        show_received(&mut self.context, &run.recorded.run_tree, run.at)
    }
}

fn linked_lesson(monitor: &Monitor) -> Option<LinkedLesson> {
    if let Some(name) = monitor.shown_challenge() {
        return Some(LinkedLesson::new(name.to_owned(), None));
    }
    let active = monitor.context.lesson()?;
    let own = active.index.checked_sub(BUILT_IN.len());
    let own = own.and_then(|index| monitor.context.settings.own_lessons.get(index));
    let name = own.map_or_else(|| (active.index + 1).to_string(), |(name, _)| name.clone());
    Some(LinkedLesson::new(name, Some(active.page + 1)))
}
