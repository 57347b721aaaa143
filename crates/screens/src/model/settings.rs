//! The settings of the monitor.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::cells::theme::Theme;
use crate::command::front_end::FrontEnd;
use crate::command::keys::{KeyBindings, Keyboard};
use epaxos_core::challenge::CHALLENGES;
use epaxos_core::challenge::Challenge;
use epaxos_core::lesson::{BUILT_IN, Lesson, find_lesson};
use epaxos_core::timeline::tree::RunTree;

/// The settings of the monitor. They survive everything that the user does with the cluster.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub struct MonitorSettings {
    /// The colour theme.
    pub theme: Theme,
    /// The key bindings.
    pub keys: KeyBindings,
    /// The layout of the user's keyboard.
    pub keyboard: Keyboard,
    /// Whether to draw with ASCII characters only.
    pub ascii: bool,
    /// Whether the monitor receives mouse events.
    pub mouse: bool,
    /// Whether the front end performs the effects that start a cluster.
    pub starts_clusters: bool,
    /// Repeats a run on a new cluster with gRPC, and returns the result as a sentence. It may block.
    pub rerun: fn(&RunTree) -> Result<String, String>,
    /// Whether the monitor is in presentation mode.
    pub presenting: bool,
    /// The progress in each lesson, by its title.
    pub lessons: BTreeMap<String, LessonProgress>,
    /// Whether the monitor saves its run when it ends.
    pub saves_runs: bool,
    /// The names of the runs in the state folder.
    pub kept_runs: BTreeSet<String>,
    /// What shows the monitor. Where a person types, the monitor tells keys from text that was meant for the prompt,
    /// which needs the [`Context::clock`](crate::model::context::Context::clock).
    pub front_end: FrontEnd,
    /// Whether messages stand on their links, and do not travel along them.
    pub reduces_motion: bool,
    /// The lessons that follow the built-in ones in the list, each with its name.
    pub own_lessons: Vec<(String, Lesson)>,
    /// The same for challenges.
    pub own_challenges: Vec<(String, Challenge)>,
}

/// How far the user has come in a lesson.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LessonProgress {
    /// The current step, from 0.
    pub page: usize,
    /// The chosen answer for each step with an answered question.
    pub answers: BTreeMap<usize, usize>,
    /// The texts of these answers, which identify them if the order of the choices changes.
    #[serde(default)]
    pub answer_texts: BTreeMap<usize, String>,
    /// The score when the user last completed the lesson.
    pub score: Option<usize>,
}

impl MonitorSettings {
    /// Creates the settings with a theme and key bindings.
    pub fn new(theme: Theme, keys: KeyBindings) -> Self {
        Self {
            theme,
            keys,
            keyboard: Keyboard::default(),
            ascii: false,
            mouse: true,
            starts_clusters: false,
            rerun: |_run| Err("this program cannot start another cluster".to_owned()),
            presenting: false,
            lessons: BTreeMap::new(),
            saves_runs: false,
            kept_runs: BTreeSet::new(),
            front_end: FrontEnd::Headless,
            reduces_motion: false,
            own_lessons: Vec::new(),
            own_challenges: Vec::new(),
        }
    }

    /// Creates the settings of a web page. It leaves function keys and Ctrl with a letter to the browser.
    pub fn in_browser(theme: Theme, keys: KeyBindings) -> Self {
        let keys = keys.for_browser(|action| FrontEnd::Page.performs(action));
        Self { starts_clusters: true, front_end: FrontEnd::Page, ..Self::new(theme, keys) }
    }

    /// Returns the index of the lesson with this number or name, as the list has it.
    pub(crate) fn find_lesson(&self, word: &str) -> Option<usize> {
        let count = BUILT_IN.len() + self.own_lessons.len();
        let numbered = word.parse().ok().filter(|number| (1..=count).contains(number));
        let own = position_of(&self.own_lessons, word);
        let index = numbered.map(|number| number - 1).or(own.map(|index| BUILT_IN.len() + index));
        index.or_else(|| find_lesson(&word.to_ascii_lowercase()))
    }

    /// Returns the name of the challenge that a word means, in capital or small letters.
    pub fn find_challenge(&self, word: &str) -> Option<&str> {
        let listed = &self.own_challenges;
        let own = position_of(listed, word).map(|index| listed[index].0.as_str());
        let mut built_in = CHALLENGES.iter().map(|source| source.name);
        own.or_else(|| built_in.find(|name| name.eq_ignore_ascii_case(word)))
    }

    /// Adds a challenge from a file, in place of an earlier one with the same name.
    pub fn add_challenge(&mut self, name: String, challenge: Challenge) {
        match self.own_challenges.iter_mut().find(|(own, _)| *own == name) {
            Some((_, earlier)) => *earlier = challenge,
            None => self.own_challenges.push((name, challenge)),
        }
    }
}

/// Finds a lesson or a challenge from a file by its name, or by that of the file. Case and signs matter only
/// if several names differ in nothing else.
fn position_of<T>(named: &[(String, T)], word: &str) -> Option<usize> {
    let stem = word.rsplit_once('.').map_or(word, |(stem, _)| stem);
    let find = |word: &str, sign: &str| {
        let form =
            |text: &str| text.replace(|own: char| !own.is_alphanumeric(), sign).to_lowercase();
        named.iter().position(|(name, _)| form(name) == form(word))
    };
    let has_extension = [".lesson", ".challenge", ".txt", ".md"].contains(&&word[stem.len()..]);
    let word = if has_extension { stem } else { word };
    let same = named.iter().position(|(name, _)| name == word);
    same.or_else(|| find(word, "-")).or_else(|| find(word, ""))
}
