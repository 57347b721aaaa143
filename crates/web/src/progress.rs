//! Keeps the progress in lessons in the storage of the browser.

use std::collections::BTreeMap;

use crate::host;
use epaxos_screens::context::LessonProgress;

type ByTitle = BTreeMap<String, LessonProgress>;

/// The progress as this page has last read or written it.
pub struct Progress(ByTitle);

impl Progress {
    /// Reads the progress. Damaged storage counts as empty.
    pub fn load() -> Self {
        let stored = host::load_progress().and_then(|json| serde_json::from_str(&json).ok());
        Self(stored.unwrap_or_default())
    }

    pub fn stored(&self) -> &ByTitle {
        &self.0
    }

    /// Writes what has changed. Keeps what other tabs have stored about other lessons.
    pub fn store(&mut self, now: &ByTitle) {
        if self.0 == *now {
            return;
        }
        let mut all = Self::load().0;
        all.extend(now.clone().into_iter().filter(|(title, own)| self.0.get(title) != Some(own)));
        host::store_progress(&serde_json::to_string(&all).expect("plain data always serializes"));
        self.0.clone_from(now);
    }
}
