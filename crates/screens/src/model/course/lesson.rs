//! A lesson in progress: the current page, the user's answers, and the branch with its run.

use std::collections::BTreeMap;

use crate::model::context::LessonProgress;
use crate::model::course::animation::{Quiz, StepAnimation};
use epaxos_core::lesson::play::Scene;
use epaxos_core::lesson::{Lesson, LessonChoice, LessonError, LessonQuestion, LessonStep};
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;

/// A lesson in progress.
#[derive(Clone, Debug)]
pub struct ActiveLesson {
    /// Its index in the list.
    pub index: usize,
    /// Its content.
    pub lesson: Lesson,
    /// The index of the current step. After the last step, the summary follows.
    pub page: usize,
    /// The user's answers, by step.
    pub answers: BTreeMap<usize, usize>,
    /// Whether the user was reminded of the question on this page.
    pub(crate) reminded: bool,
    /// The cluster after each step.
    scenes: Vec<Scene>,
    /// The branch with the steps up to the latest page. [`BranchId::MAIN`] before the first page.
    branch: BranchId,
    /// The view after all events that were copied into the branch.
    recorded: View,
    /// How many scenes were copied into the branch.
    recorded_scenes: usize,
}

impl ActiveLesson {
    /// Plays a lesson, and starts before its first page.
    pub(crate) fn new(index: usize, lesson: Lesson) -> Result<Self, LessonError> {
        let (scenes, recorded) = (lesson.play()?, View::new(lesson.config.clone()));
        Ok(Self {
            index,
            lesson,
            page: 0,
            answers: BTreeMap::new(),
            reminded: false,
            scenes,
            branch: BranchId::MAIN,
            recorded,
            recorded_scenes: 0,
        })
    }

    /// Takes over the answers of an unfinished attempt, or of any if other monitors share the progress. A new
    /// attempt would erase their answers. Returns the page at which to continue.
    pub(crate) fn resume(&mut self, progress: &LessonProgress, is_shared: bool) -> usize {
        let answers = self.valid_answers(progress);
        let is_open =
            answers.len() == progress.answers.len() && progress.page < self.lesson.steps.len();
        if !is_open && !is_shared {
            return 0;
        }
        self.answers = answers;
        progress.page
    }

    /// Returns the saved answers that still exist. The author may have changed the lesson since.
    pub(crate) fn valid_answers(&self, progress: &LessonProgress) -> BTreeMap<usize, usize> {
        let present = |(step, choice): (&usize, &usize)| {
            let text = progress.answer_texts.get(step).map(String::as_str);
            Some((*step, self.lesson.saved_choice(*step, *choice, text)?))
        };
        progress.answers.iter().filter_map(present).collect()
    }

    /// Updates the progress of the user in this lesson.
    pub(crate) fn record(&self, progress: &mut LessonProgress) {
        let score = self.is_complete().then(|| self.score()).or(progress.score);
        let answer_texts = self.chosen().map(|(step, it)| (step, it.text.clone())).collect();
        let (page, answers) = (self.page, self.answers.clone());
        *progress = LessonProgress { page, answers, answer_texts, score };
    }

    /// Returns the user's choices, each with its step.
    fn chosen(&self) -> impl Iterator<Item = (usize, &LessonChoice)> {
        self.answers.iter().filter_map(|(step, choice)| {
            let question = self.lesson.steps.get(*step)?.question.as_ref()?;
            Some((*step, question.choices.get(*choice)?))
        })
    }

    /// Returns the current step. None on the summary.
    pub fn step(&self) -> Option<&LessonStep> {
        self.lesson.steps.get(self.page)
    }

    /// Whether the current page is the summary.
    pub fn is_complete(&self) -> bool {
        self.page >= self.lesson.steps.len()
    }

    /// Returns the cluster after the current step, or after the last step on the summary.
    pub(crate) fn scene(&self) -> &Scene {
        &self.scenes[self.page.min(self.scenes.len() - 1)]
    }

    /// Returns the question of the current step and the user's answer.
    pub fn question(&self) -> Option<(&LessonQuestion, Option<usize>)> {
        let question = self.step()?.question.as_ref()?;
        Some((question, self.answers.get(&self.page).copied()))
    }

    /// Returns how many questions the user answered correctly at the first attempt.
    pub(crate) fn score(&self) -> usize {
        self.chosen().filter(|(_, choice)| choice.right).count()
    }

    pub(crate) fn quiz(&self) -> Quiz {
        let steps = &self.lesson.steps;
        let is_open =
            |page: &usize| steps[*page].question.is_some() && !self.answers.contains_key(page);
        match (self.page..steps.len()).find(is_open) {
            None => Quiz::Over,
            Some(page) if page == self.page => Quiz::Open,
            Some(_) => Quiz::Ahead,
        }
    }

    /// Returns the animation of the current step.
    pub(crate) fn animation(&self) -> StepAnimation {
        let start = self.scenes[..self.page].last().map_or(0, Scene::at);
        StepAnimation::new(self.branch, start, self.scene().cluster.clone())
    }

    /// Goes to a page, and copies the steps up to it into the branch. Creates the branch at the
    /// first page, and again if the user has deleted it.
    pub(crate) fn go_to(&mut self, page: usize, name: &str, run_tree: &mut RunTree) {
        self.page = page.min(self.scenes.len());
        self.reminded = false;
        if self.branch == BranchId::MAIN || run_tree.get(self.branch).is_none() {
            self.create_branch(name, run_tree);
        }
        // The branch contains only the steps up to this page, so that it does not reveal later
        // ones.
        let visible = self.scenes.len().min(self.page + 1);
        for scene in self.scenes.get(self.recorded_scenes..visible).unwrap_or_default() {
            for event in &scene.events {
                run_tree.record_event(self.branch, event);
                self.recorded.apply(event.clone());
                run_tree.record_steps(self.branch, &self.recorded.log);
            }
        }
        self.recorded_scenes = self.recorded_scenes.max(visible);
    }

    fn create_branch(&mut self, name: &str, run_tree: &mut RunTree) {
        let conditions = NetworkConditions::default();
        let named = run_tree.branch(BranchId::MAIN, 0, &conditions, Some(name));
        // The user can have another branch with this name.
        let branch = named.or_else(|_| run_tree.branch(BranchId::MAIN, 0, &conditions, None));
        self.branch = branch.expect("a branch can start before the first step");
        (self.recorded_scenes, self.recorded) = (0, View::new(self.lesson.config.clone()));
    }
}

/// Returns the letters of the choices: `a, b or c`.
pub(crate) fn letters(question: &LessonQuestion) -> String {
    let letters: Vec<String> =
        ('a'..).take(question.choices.len()).map(|letter| letter.to_string()).collect();
    match letters.as_slice() {
        [others @ .., last] => format!("{} or {last}", others.join(", ")),
        [] => String::new(),
    }
}
