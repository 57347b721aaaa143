//! Advice that follows the last message until the user acts.

use crate::app::{App, Mode};

impl App {
    /// Shows a tip until the next command or click. A monitor without a screen prints it at its start.
    pub fn add_tip(&mut self, tip: &'static str) {
        self.tips.push(tip);
        self.context.feedback.revision += 1;
    }

    /// Removes a tip that has proved unnecessary.
    pub fn remove_tip(&mut self, tip: &str) {
        self.tips.retain(|own| *own != tip);
        self.context.feedback.revision += 1;
    }

    /// Removes all tips after an input, unless the user is still typing what they may advise.
    pub(crate) fn end_tips(&mut self) {
        let is_typing = self.mode == Mode::Prompt
            && !self.prompt.text().is_empty()
            && self.prompt.error().is_none();
        if !is_typing {
            self.tips.clear();
        }
    }
}
