//! What runs the screens. All that differs between front ends follows from this one value.

use std::sync::LazyLock;

use strum::VariantArray;

use crate::command::action::Action;
use crate::command::action::Needs;
use crate::command::line::Line;
use crate::command::row::Row;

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

    /// Whether it can perform an action.
    pub(crate) fn performs(self, action: &Action) -> bool {
        match action.needs() {
            Needs::Nothing => true,
            Needs::Screen => self.has_screen(),
            Needs::Process => !self.is_in_browser(),
            Needs::Terminal => self.has_screen() && !self.is_in_browser(),
            Needs::Page => self.is_in_browser(),
        }
    }

    /// Says why it cannot perform an action.
    pub(crate) fn refusal(self, action: &Action) -> String {
        let place = if self == Self::Pipe { "in a terminal" } else { "without --plain" };
        let needs_screen = format!("this command needs the screen; start the program {place}");
        match action {
            Action::Share => {
                "only the web page has links; here, token copies this branch".to_owned()
            }
            Action::RunLive => {
                "a web page has no gRPC; give the link of share to epaxos-tui replay --live"
                    .to_owned()
            }
            _ if self.is_in_browser() => "this command needs the program in a terminal".to_owned(),
            _ if action.is_view() => {
                format!("{needs_screen}, or use logs, graph, trace or metrics")
            }
            _ => needs_screen,
        }
    }

    /// Whether it can execute a command.
    pub(crate) fn offers(self, row: &'static Row) -> bool {
        row.is_script() || self.performs(&Line::sample(row))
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
