//! What the monitor remembers to tell keys from text.

use std::collections::BTreeMap;

use crate::app::typing::Typing;
use crate::app::typing::word::Word;
use crate::command::action::Action;
use crate::command::line::Line;
use crate::command::offer::Offer;
use crate::model::actions::viewpoint::Viewpoint;
use crate::model::context::{Context, LessonProgress};
use crate::screens::SavedScreens;
use crate::widgets::overlay::Overlay;
use epaxos_core::script::command::ScriptCommand;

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
    /// The command about which the monitor has just asked.
    pub asked: Option<Action>,
    /// The offer about which the monitor has just asked.
    pub asked_about_click: Option<Offer>,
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
    pub was_film_playing: bool,
}

impl Guard {
    /// Asks once about a line that began in the panes, if it stops or discards live replicas, or disturbs
    /// other processes.
    pub(crate) fn check(&mut self, line: &Line, cx: &Context) -> Result<(), String> {
        let harms_replicas = line.action.script().is_some_and(|command| match command {
            ScriptCommand::Crash { .. }
            | ScriptCommand::Wipe { .. }
            | ScriptCommand::Members { .. } => true,
            other => cx.is_elsewhere() && !other.is_read_only() && other.proposal().is_none(),
        });
        let names_harmful_key =
            line.action.script().is_none() && cx.is_elsewhere() && line.action.changes_cluster();
        let is_harmful = line.action == Action::Reset
            || (harms_replicas || names_harmful_key) && cx.showing().is_live();
        if std::mem::take(&mut self.has_strayed) && is_harmful {
            return Err("you began this line in the panes; Enter runs it, Esc drops it".to_owned());
        }
        Ok(())
    }
}
