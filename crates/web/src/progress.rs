//! Keeps the progress in lessons in the storage of the browser, which all tabs share.
//!
//! A tab writes only what its visitor has changed, answer by answer, and takes over what the others have stored.

use std::collections::BTreeMap;

use crate::history::Visit;
use crate::{host, storage};
use epaxos_screens::model::context::{LessonProgress, Severity};

type ByTitle = BTreeMap<String, LessonProgress>;

#[derive(Default)]
pub(crate) struct Progress {
    /// The storage as this tab has last seen it.
    json: Option<String>,
    /// The progress of all tabs.
    shared: ByTitle,
    /// The progress in the app after the last exchange. Each tab has its own page of a lesson.
    own: ByTitle,
}

impl Progress {
    /// Stores the changes of this tab, and shows those of the others. Damaged storage stays as it is.
    pub(crate) fn exchange(&mut self, visit: &mut Visit) {
        let json = host::load("progress");
        let now = &visit.app().context().settings.lessons;
        if json == self.json && *now == self.own {
            return;
        }
        let stored = storage::parse::<ByTitle>("progress", json.as_deref());
        if json != self.json
            && let Ok(Some(stored)) = &stored
        {
            self.shared.clone_from(stored);
        }
        self.json = json;
        if *now != self.own {
            LessonProgress::merge(&mut self.shared, &self.own, now);
            match stored {
                Ok(_) => host::store(
                    "progress",
                    &serde_json::to_string(&self.shared).expect("plain data"),
                ),
                Err(reason) => {
                    let warning = format!("your progress is not stored: {reason}");
                    visit
                        .call_app(|app| app.call(|monitor| monitor.notify(warning, Severity::Bad)));
                }
            }
        }
        visit.call_app(|app| app.call(|monitor| monitor.adopt_progress(&self.shared)));
        self.own.clone_from(&visit.app().context().settings.lessons);
    }
}
