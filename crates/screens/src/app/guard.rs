//! What the monitor remembers to tell keys from text.

use crate::command::UiCommand;
use crate::context::actions::viewpoint::Viewpoint;
use crate::offer::Offer;
use crate::prompt_command::{PromptLine, ScreenCommand};
use crate::typing::Typing;

/// Protects the cluster from text that is typed into the panes.
#[derive(Default)]
pub(crate) struct Guard {
    pub typing: Typing,
    /// What the screen showed before the last letter, and whether one pane filled it.
    pub before: Option<(Viewpoint, bool)>,
    /// The command about which the monitor has just asked.
    pub asked: Option<UiCommand>,
    /// The offer about which the monitor has just asked.
    pub asked_about_click: Option<Offer>,
    /// Whether the last command was `reset`, and the monitor has asked about it.
    pub asked_to_reset: bool,
    /// Whether the line at the prompt began in the panes.
    pub has_strayed: bool,
}

impl Guard {
    /// Asks once about a line that began in the panes, unless it does no harm.
    pub fn check(&mut self, line: &PromptLine, is_live: bool) -> Result<(), String> {
        let is_harmless = matches!(line, PromptLine::Cluster(command)
            if command.is_read_only() || is_live && command.proposal().is_some());
        let is_lesson = matches!(line, PromptLine::Screen(ScreenCommand::Learn(_)));
        if std::mem::take(&mut self.has_strayed) && !is_harmless && !is_lesson {
            return Err("you began this line in the panes; Enter runs it, Esc drops it".to_owned());
        }
        Ok(())
    }
}
