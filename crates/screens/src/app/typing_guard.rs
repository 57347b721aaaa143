//! What the monitor remembers to tell keys from text.

use std::collections::BTreeMap;

use crate::app::typing::Typing;
use crate::app::typing::word::Word;
use crate::model::context::LessonProgress;
use crate::model::timeline::viewpoint::Viewpoint;
use crate::screens::SavedScreens;
use crate::widgets::overlay::Overlay;

/// Protects the cluster from text that is typed into the panes.
#[derive(Default)]
pub(crate) struct Guard {
    pub typing: Typing,
    /// The last letters, while they may begin a command.
    pub word: Option<Word>,
    /// What the screen showed before them, unless the first has had a lasting effect.
    pub before: Option<Box<BeforeLetter>>,
    /// The last letter that a window has taken from the empty prompt, because a program may press keys.
    pub taken_letter: Option<char>,
    /// Whether the line at the prompt began in the panes.
    pub has_strayed: bool,
}

/// All that a key can change without a lasting effect.
pub(crate) struct BeforeLetter {
    pub viewpoint: Viewpoint,
    pub screens: SavedScreens,
    pub window: Option<Overlay>,
    pub progress: BTreeMap<String, LessonProgress>,
    pub draft: String,
    /// Whether the step of a lesson was playing. A command acts on its result.
    pub was_animation_playing: bool,
}
