//! Opens the run of the course, and performs the actions on its lessons and challenges.

use crate::command::action::CourseAction;
use crate::command::action::Onward;
use crate::model::context::Context;
use crate::model::context::LessonProgress;
use crate::model::context::RunKind;
use crate::model::course::actions::answer_question;
use crate::model::course::actions::choose_challenge;
use crate::model::course::actions::choose_lesson;
use crate::model::course::actions::go_on;
use crate::model::course::actions::list_challenges;
use crate::model::course::actions::open_lessons;
use crate::model::course::actions::open_list;
use crate::model::course::actions::return_to_lesson;
use crate::model::course::actions::start_again;
use crate::model::course::actions::turn_pages_back;
use crate::model::course::challenge::ActiveChallenge;
use crate::model::effect::UiEffect;
use crate::model::monitor::Monitor;
use crate::model::monitor::runs::bring_forward;
use crate::model::monitor::runs::cover;
use crate::model::monitor::runs::new_run;
use crate::model::run_kind::Role;
use crate::model::timeline::actions::take_back;
use crate::model::typed_commands::execute_script;
use epaxos_core::lesson::Lesson;
use epaxos_observe::events::cluster_event::ClusterConfig;
use std::collections::BTreeMap;

impl Monitor {
    /// Replaces the live cluster by lessons, which have a name each. Starts the chosen one, or shows the list.
    #[must_use]
    pub fn with_lessons(mut self, lessons: Vec<(String, Lesson)>, chosen: Option<usize>) -> Self {
        let cx = &mut self.context;
        cx.kind = RunKind::Course;
        cx.way_back = cx.settings.starts_clusters.then(RunKind::default);
        open_lessons(cx, lessons, chosen);
        self
    }

    /// Lists the built-in challenges among those lessons.
    #[must_use]
    pub fn with_challenges(mut self) -> Self {
        list_challenges(&mut self.context);
        self
    }

    /// Takes the lesson with this index, or lists the lessons: the built-in ones, and then those of the settings.
    pub fn learn(&mut self, chosen: Option<usize>) {
        choose_lesson(show_course(self), chosen);
    }

    /// Lists the challenges without the lessons.
    pub fn list_challenges(&mut self) {
        self.learn(None);
        self.context.course.list_only_challenges();
    }

    /// Takes the challenge that a word means, if there is one.
    pub fn take_challenge(&mut self, word: &str) {
        let Some(name) = self.context.settings.find_challenge(word).map(str::to_owned) else {
            return;
        };
        self.learn(None);
        let cx = &mut self.context;
        if let Some(index) = cx.course.lessons().and_then(|lessons| lessons.find_challenge(&name)) {
            choose_challenge(cx, index);
        }
    }

    /// Returns the name of the challenge on the screen.
    pub fn shown_challenge(&self) -> Option<&str> {
        self.context.course.shown_challenge().map(ActiveChallenge::name)
    }

    /// Takes over the progress that another monitor has stored, also in the open lesson.
    pub fn adopt_progress(&mut self, progress: &BTreeMap<String, LessonProgress>) {
        for cx in self.runs_mut() {
            cx.settings.lessons.clone_from(progress);
            cx.course.adopt_progress(&cx.settings);
        }
    }
}

pub(super) fn follow_course(monitor: &mut Monitor, action: CourseAction) -> Result<(), String> {
    let has_course = has_course(monitor);
    let cx = &mut monitor.context;
    let offered = cx.course.shown_challenge().map(ActiveChallenge::onward);
    match action {
        CourseAction::Learn(name) => match cx.settings.find_lesson(&name) {
            None if !name.is_empty() => monitor.take_challenge(&name),
            chosen => monitor.learn(chosen),
        },
        CourseAction::Return | CourseAction::List if !has_course => monitor.learn(None),
        CourseAction::Return => return_to_lesson(show_course(monitor)),
        CourseAction::List => open_list(show_course(monitor)),
        CourseAction::NextOr(command)
            if !cx.kind.is_course() || matches!(offered, Some(Onward::Hint | Onward::Solution)) =>
        {
            execute_script(cx, command)?;
        }
        CourseAction::Onward(Onward::Solution) if offered == Some(Onward::Hint) => {
            return Err("the solution follows the last hint; type hint".to_owned());
        }
        CourseAction::Onward(wanted) if offered != Some(wanted) => {
            let offered = offered.unwrap_or(wanted);
            return Err(format!("there is no {} now; type {}", wanted.label(), offered.label()));
        }
        CourseAction::Next | CourseAction::NextOr(_) | CourseAction::Onward(_) => go_on(cx),
        CourseAction::Previous => turn_pages_back(cx, 1),
        CourseAction::Answer(choice) => answer_question(cx, choice.into()),
        CourseAction::Again => start_again(cx),
        CourseAction::Undo => take_back(cx, 1),
        CourseAction::HandIn => cx.feedback.effects.push(UiEffect::HandIn),
    }
    Ok(())
}

fn has_course(monitor: &Monitor) -> bool {
    monitor.behind.iter().chain([&monitor.context]).any(|cx| cx.kind.is_course())
}

/// Shows the run of the course, which is empty at first. The cluster waits behind it.
fn show_course(monitor: &mut Monitor) -> &mut Context {
    if !has_course(monitor) {
        let config = ClusterConfig::new(monitor.context.view().config.replicas());
        let mut run = new_run(monitor, RunKind::Course, config);
        run.settings.presenting &= !run.front_end().is_in_browser();
        cover(monitor, run);
    }
    bring_forward(monitor, Role::Course);
    &mut monitor.context
}
