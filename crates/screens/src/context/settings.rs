//! The settings of the monitor.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::command::UiCommand;
use crate::keys::{KeyBindings, KeyContext, KeyPress, Keyboard};
use crate::shell::front_end::FrontEnd;
use crate::theme::Theme;
use epaxos_core::challenge::Challenge;
use epaxos_core::lesson::{BUILT_IN, Lesson, find_lesson};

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
    /// Whether processes on other hosts may connect to the replicas without a certificate.
    pub insecure: bool,
    /// Whether the replicas of this process store their state in a data folder.
    pub has_data: bool,
    /// Whether options such as `--record` write the run of the live cluster to files.
    pub has_outputs: bool,
    /// Whether the front end performs the effects that start a cluster.
    pub starts_clusters: bool,
    /// The cluster on the screen.
    pub cluster: ShownCluster,
    /// Whether the monitor is in presentation mode.
    pub presenting: bool,
    /// Whether the monitor teaches lessons.
    pub has_lessons: bool,
    /// The progress in each lesson, by its title.
    pub lessons: BTreeMap<String, LessonProgress>,
    /// Whether the monitor saves its run when it ends.
    pub saves_runs: bool,
    /// What shows the monitor. Where a person types, the monitor tells keys from text that was meant for the prompt,
    /// which needs the [`Context::clock`](crate::context::Context::clock).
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

/// Where the replicas on the screen run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ShownCluster {
    /// In this process. They end with the monitor.
    #[default]
    Own,
    /// In other processes. They continue without the monitor.
    Attached,
    /// In other processes, and this monitor cannot change anything.
    ReadOnly,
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
            insecure: false,
            has_data: false,
            has_outputs: false,
            starts_clusters: false,
            cluster: ShownCluster::default(),
            presenting: false,
            has_lessons: false,
            lessons: BTreeMap::new(),
            saves_runs: false,
            front_end: FrontEnd::Headless,
            reduces_motion: false,
            own_lessons: Vec::new(),
            own_challenges: Vec::new(),
        }
    }

    /// Creates the settings of a web page. It leaves function keys and Ctrl with a letter to the browser.
    pub fn in_browser(theme: Theme, keys: KeyBindings) -> Self {
        let keys = keys.for_browser(|command| FrontEnd::Page.offers_key(command));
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

    /// Returns the settings for another cluster in this process, without those that describe this one.
    pub(crate) fn for_other_cluster(&self) -> Self {
        let (insecure, has_data, has_outputs, has_lessons) = Default::default();
        let cluster = ShownCluster::Own;
        Self { insecure, has_data, has_outputs, cluster, has_lessons, ..self.clone() }
    }

    /// Takes over the choices of the user, and keeps what describes this cluster.
    pub(crate) fn adopt(&mut self, other: &Self) {
        let Self { insecure, has_data, has_outputs, cluster, has_lessons, .. } = *self;
        *self = Self { insecure, has_data, has_outputs, cluster, has_lessons, ..other.clone() };
    }

    /// Returns the command of a key in the first of `contexts` that binds it. On a keyboard with
    /// another script, the position of the key counts, not the character.
    pub(crate) fn command(&self, key: KeyPress, contexts: &[KeyContext]) -> Option<UiCommand> {
        let english = || key.in_english(&self.keyboard);
        let bound = self.keys.command(key, contexts);
        bound.or_else(|| self.keys.command(english()?, contexts))
    }
}

/// Finds a lesson or a challenge from a file by its name, or by that of the file. Case and signs matter only
/// if several names differ in nothing else.
pub(crate) fn position_of<T>(named: &[(String, T)], word: &str) -> Option<usize> {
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
