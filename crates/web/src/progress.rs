//! Keeps the progress in lessons in the storage of the browser, which all tabs share.
//!
//! A tab writes only what its visitor has changed, answer by answer, and takes over what the others have stored.

use std::collections::BTreeMap;

use crate::host;
use crate::monitor::Monitor;
use epaxos_screens::ScreenEvent;
use epaxos_screens::context::LessonProgress;

type ByTitle = BTreeMap<String, LessonProgress>;

#[derive(Default)]
pub struct Progress {
    /// The storage as this tab has last seen it.
    json: Option<String>,
    /// The progress of all tabs.
    shared: ByTitle,
    /// The progress in the app after the last exchange. Each tab has its own page of a lesson.
    own: ByTitle,
}

impl Progress {
    /// Stores the changes of this tab, and shows those of the others. Damaged storage is ignored.
    pub fn exchange(&mut self, monitor: &mut Monitor) {
        let json = host::load("progress");
        let now = &monitor.app().context.settings.lessons;
        if json == self.json && *now == self.own {
            return;
        }
        if json != self.json
            && let Some(stored) = json.as_deref().and_then(|json| serde_json::from_str(json).ok())
        {
            self.shared = stored;
        }
        self.json = json;
        if *now != self.own {
            for (title, now) in now {
                let before = self.own.remove(title).unwrap_or_default();
                merge(self.shared.entry(title.clone()).or_default(), &before, now);
            }
            host::store("progress", &serde_json::to_string(&self.shared).expect("plain data"));
        }
        monitor.app_mut().adopt_progress(self.shared.clone());
        monitor.send(ScreenEvent::Frame);
        self.own.clone_from(&monitor.app().context.settings.lessons);
    }
}

/// Applies the changes from `before` to `now`. If two tabs answer one question, the first answer counts.
fn merge(shared: &mut LessonProgress, before: &LessonProgress, now: &LessonProgress) {
    if now.page != before.page {
        shared.page = now.page;
    }
    if now.score != before.score {
        shared.score = now.score;
    }
    for step in before.answers.keys().filter(|step| !now.answers.contains_key(step)) {
        shared.answers.remove(step);
        shared.answer_texts.remove(step);
    }
    for (step, choice) in &now.answers {
        if !before.answers.contains_key(step) && !shared.answers.contains_key(step) {
            shared.answers.insert(*step, *choice);
            shared
                .answer_texts
                .extend(now.answer_texts.get(step).map(|text| (*step, text.clone())));
        }
    }
}
