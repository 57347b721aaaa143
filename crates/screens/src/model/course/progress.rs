//! Merges the progress of several monitors, which share a state folder or the storage of a browser.

use std::collections::BTreeMap;

use crate::model::course::challenge::progress_key;
use crate::model::settings::LessonProgress;

impl LessonProgress {
    /// Applies to the `shared` progress what one monitor has changed from `before` to `now`. All are by title.
    pub fn merge(
        shared: &mut BTreeMap<String, Self>,
        before: &BTreeMap<String, Self>,
        now: &BTreeMap<String, Self>,
    ) {
        for (title, now) in now {
            let before = before.get(title).cloned().unwrap_or_default();
            let shared = shared.entry(title.clone()).or_default();
            if *shared == before {
                shared.clone_from(now);
            } else if title.starts_with(&progress_key("")) {
                // The score of a challenge is its fewest moves.
                shared.score = shared.score.into_iter().chain(now.score).min();
            } else if now.has_work_since(&before) || shared.answers == before.answers {
                shared.apply(&before, now);
            }
        }
    }

    /// Merely opening a lesson turns to its first question, and clears the answers of a finished one. That must not
    /// undo the attempt of another monitor.
    fn has_work_since(&self, before: &Self) -> bool {
        !self.answers.is_empty() || self.score != before.score
    }

    /// If two monitors answer one question, the first stored answer counts.
    fn apply(&mut self, before: &Self, now: &Self) {
        if now.page != before.page {
            self.page = now.page;
        }
        if now.score != before.score {
            self.score = now.score;
        }
        let has_changed = |step: &usize| before.answers.get(step) != now.answers.get(step);
        for step in before.answers.keys().filter(|step| has_changed(step)) {
            self.answers.remove(step);
            self.answer_texts.remove(step);
        }
        for (step, choice) in &now.answers {
            if has_changed(step) && !self.answers.contains_key(step) {
                self.answers.insert(*step, *choice);
                self.answer_texts
                    .extend(now.answer_texts.get(step).map(|text| (*step, text.clone())));
            }
        }
    }
}
