//! What a web page needs from the pane: its text as blocks, links to its steps, and progress from other tabs.

use crate::context::{Context, MonitorSettings};
use crate::list::ListState;
use crate::panes::lesson::{LessonPane, Listed, challenge_page, page};
use crate::prose::Block;

impl LessonPane {
    /// Returns the whole text of the pane.
    pub(crate) fn blocks(&self, cx: &Context) -> Vec<Block> {
        let Some(lessons) = &self.lessons else { return Vec::new() };
        match (self.shown_challenge(cx), lessons.shown()) {
            (Some(active), _) => challenge_page::blocks(active, cx),
            (None, Some(active)) => page::blocks(lessons, active, cx),
            (None, None) => page::list_blocks(lessons, cx),
        }
    }

    /// Returns what the list has, while the pane shows it.
    pub(crate) fn listed(&self) -> Option<Listed> {
        self.lessons.as_ref().filter(|lessons| lessons.listing).map(|lessons| lessons.listed)
    }

    /// Leaves only the challenges in the list.
    pub(crate) fn hide_lessons(&mut self) {
        if let Some(lessons) = &mut self.lessons {
            lessons.listed = Listed::Challenges;
            lessons.place = ListState::default();
        }
    }

    /// Shows a step of the lesson, from 1. It stops before the summary, which would record a score.
    pub(crate) fn go_to_step(&mut self, step: usize, cx: &mut Context) {
        if let Some(active) = self.shown_lesson() {
            self.show_page(step.min(active.lesson.steps.len()).saturating_sub(1), cx);
            cx.introduce_step();
        }
    }

    /// Forgets the answers in the lesson, and shows its first step.
    pub(crate) fn start_again(&mut self, cx: &mut Context) {
        if let Some(active) = self.lessons.as_mut().and_then(|lessons| lessons.active.as_mut()) {
            active.answers.clear();
            self.show_page(0, cx);
            cx.introduce_step();
        }
    }

    /// Takes the scores and the answers from the settings.
    pub(crate) fn adopt_progress(&mut self, settings: &MonitorSettings) {
        let Some(lessons) = &mut self.lessons else { return };
        for entry in &mut lessons.entries {
            entry.score = settings.lessons.get(&entry.lesson.title).and_then(|own| own.score);
        }
        if let Some(active) = &mut lessons.active
            && let Some(progress) = settings.lessons.get(&active.lesson.title)
        {
            active.answers = active.valid_answers(progress);
        }
    }
}
