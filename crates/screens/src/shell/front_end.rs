//! What runs the screens. All that differs between front ends follows from this one value.

use std::sync::LazyLock;

use strum::VariantArray;

use crate::command::UiCommand;
use crate::shell::row::{Needs, Row};

/// What shows the monitor, and who gives it input.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
pub enum FrontEnd {
    /// A person at a terminal.
    Terminal,
    /// A program that sends events to the app. Each key acts at once.
    Headless,
    /// A script whose pictures must not depend on the clock.
    Film,
    /// A web page. Only the panes are cells, and the page shows the rest from the outline.
    Page,
    /// Lines of text for a person.
    Plain,
    /// Lines of text from a pipe or a file.
    Pipe,
}

impl FrontEnd {
    pub(crate) fn has_screen(self) -> bool {
        !matches!(self, Self::Plain | Self::Pipe)
    }

    pub(crate) fn is_in_browser(self) -> bool {
        self == Self::Page
    }

    /// Whether the monitor must tell keys from text that was meant for the prompt.
    pub(crate) fn guards_keys(self) -> bool {
        matches!(self, Self::Terminal | Self::Page)
    }

    /// Whether time passes in a branch only with `sleep`.
    pub(crate) fn has_script_time(self) -> bool {
        self == Self::Film || !self.has_screen()
    }

    /// Whether it can execute a command.
    pub(crate) fn offers(self, row: &Row) -> bool {
        match row.needs {
            Needs::Nothing => true,
            Needs::Screen => self.has_screen(),
            Needs::Process => !self.is_in_browser(),
            Needs::Terminal => self.has_screen() && !self.is_in_browser(),
            Needs::Page => self.is_in_browser(),
        }
    }

    /// Whether it can execute the command of a key.
    pub(crate) fn offers_key(self, command: UiCommand) -> bool {
        self.offers(Row::of_key(command))
    }

    /// Returns the names of the commands that it cannot execute.
    pub(crate) fn withheld(self) -> &'static [&'static str] {
        static NAMES: LazyLock<Vec<Vec<&str>>> = LazyLock::new(|| {
            let withheld_by = |front: &FrontEnd| {
                Row::all().filter(|row| !front.offers(row)).map(Row::name).collect()
            };
            FrontEnd::VARIANTS.iter().map(withheld_by).collect()
        });
        &NAMES[self as usize]
    }
}
