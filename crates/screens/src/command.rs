//! The commands of the screen. Keys, clicks, the palette and the prompt execute them.

use crate::ids::Screen;
use epaxos_core::observe::former_names::Named;

/// A movement of the selection or of the visible part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Movement {
    /// One row up.
    Up,
    /// One row down.
    Down,
    /// One column to the left.
    Left,
    /// One column to the right.
    Right,
    /// A page up.
    PageUp,
    /// A page down.
    PageDown,
    /// Half a page up.
    HalfUp,
    /// Half a page down.
    HalfDown,
    /// To the first row.
    Top,
    /// To the last row.
    Bottom,
}

impl Movement {
    /// Returns the number of rows or columns, given the number on a page. Negative numbers mean up
    /// and left. The first and the last row are at the minimum and the maximum.
    pub fn by(self, page: usize) -> isize {
        let page = isize::try_from(page).unwrap_or(isize::MAX).max(1);
        match self {
            Self::Up | Self::Left => -1,
            Self::Down | Self::Right => 1,
            Self::PageUp => -page,
            Self::PageDown => page,
            Self::HalfUp => -(page / 2).max(1),
            Self::HalfDown => (page / 2).max(1),
            Self::Top => isize::MIN,
            Self::Bottom => isize::MAX,
        }
    }
}

/// A key of the log widget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the key table describes each key")]
pub enum LogKey {
    Up,
    Down,
    Left,
    Right,
    Minus,
    Plus,
    Hide,
    Focus,
    Off,
    PageUp,
    PageDown,
    Escape,
}

/// A command that a key can execute. The key table describes each command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the key table describes each command")]
pub enum UiCommand {
    PauseOrRun,
    Step,
    StepBack,
    PreviousAction,
    NextAction,
    PreviousFork,
    NextFork,
    Start,
    Now,
    Bookmark,
    Branch,
    Compare,
    WhatIf,
    Round,
    StepAll,
    Play,
    Faster,
    Slower,
    Present,
    Open,
    Drop,
    Duplicate,
    Hold,
    Release,
    Wake,
    CrashOrRestart,
    Cut,
    CutBothWays,
    LoseMore,
    DelayMore,
    DuplicateMore,
    HealLink,
    HealAll,
    Go(Movement),
    FocusNext,
    FocusBack,
    Show(Screen),
    Observer,
    Zoom,
    Mouse,
    OpenPrompt,
    OpenFilter,
    OpenPalette,
    Why,
    ExplainPane,
    FollowLink,
    Matrix,
    Waiting,
    Walk,
    WalkForward,
    WalkBack,
    Cone,
    Fold,
    ZoomIn,
    ZoomOut,
    HideLane,
    ShowLanes,
    Enter,
    Complete,
    CompleteBack,
    HistoryBack,
    HistoryForward,
    LogWidget(LogKey),
    NextPart,
    PreviousPart,
    Answer(u8),
    Lesson,
    Lessons,
    Back,
    Copy,
    Save,
    Export,
    NextTheme,
    Redraw,
    Suspend,
    Quit,
}

impl UiCommand {
    /// Returns all commands.
    pub fn all() -> impl Iterator<Item = UiCommand> {
        NAMES.iter().map(|(command, _)| *command)
    }

    /// Returns the name of the command at the prompt and in key files.
    pub fn name(self) -> &'static str {
        let named = NAMES.iter().find(|(command, _)| *command == self);
        named.map(|(_, name)| *name).expect("every command has a name")
    }

    /// Whether the user continues with keys afterwards. Then the prompt closes after the typed command.
    pub fn needs_keys(self) -> bool {
        matches!(
            self,
            Self::Lesson
                | Self::Lessons
                | Self::NextPart
                | Self::PreviousPart
                | Self::Answer(_)
                | Self::FollowLink
        )
    }

    /// Whether the user may press the key on the way to a command at the prompt or in the palette.
    pub(crate) fn leads_to_a_line(self) -> bool {
        matches!(
            self,
            Self::OpenPrompt
                | Self::OpenPalette
                | Self::Go(_)
                | Self::Complete
                | Self::CompleteBack
                | Self::HistoryBack
                | Self::HistoryForward
                | Self::Enter
                | Self::Back
        )
    }

    /// Whether the command acts on the open window. Any other one closes it.
    pub(crate) fn acts_on_window(self) -> bool {
        matches!(self, Self::Go(_) | Self::Copy | Self::Back | Self::FollowLink | Self::Save)
    }

    /// Whether the command is a control of the player.
    pub(crate) fn is_of_player(self) -> bool {
        matches!(
            self,
            Self::StepBack
                | Self::PauseOrRun
                | Self::Play
                | Self::Step
                | Self::Slower
                | Self::Faster
                | Self::Now
        )
    }

    /// Whether the command acts on the displayed cluster.
    pub(crate) fn changes_cluster(self) -> bool {
        matches!(
            self,
            Self::PauseOrRun
                | Self::Step
                | Self::Round
                | Self::StepAll
                | Self::Play
                | Self::Drop
                | Self::Duplicate
                | Self::Hold
                | Self::Release
                | Self::Wake
                | Self::CrashOrRestart
                | Self::Cut
                | Self::CutBothWays
                | Self::LoseMore
                | Self::DelayMore
                | Self::DuplicateMore
                | Self::HealLink
                | Self::HealAll
        )
    }

    /// Returns the command with this name.
    pub fn parse(name: &str) -> Option<Self> {
        let name = Named::KeyCommand.present(name);
        NAMES.iter().find(|(_, other)| *other == name).map(|(command, _)| *command)
    }
}

/// All commands with their names. A changed name would break the key files of the users.
const NAMES: &[(UiCommand, &str)] = &[
    (UiCommand::PauseOrRun, "pause-or-run"),
    (UiCommand::Step, "step"),
    (UiCommand::StepBack, "step-back"),
    (UiCommand::PreviousAction, "previous-action"),
    (UiCommand::NextAction, "next-action"),
    (UiCommand::PreviousFork, "previous-fork"),
    (UiCommand::NextFork, "next-fork"),
    (UiCommand::Start, "start"),
    (UiCommand::Now, "now"),
    (UiCommand::Bookmark, "bookmark"),
    (UiCommand::Branch, "branch"),
    (UiCommand::Compare, "compare"),
    (UiCommand::WhatIf, "what-if"),
    (UiCommand::Round, "round"),
    (UiCommand::StepAll, "step-all"),
    (UiCommand::Play, "play"),
    (UiCommand::Faster, "faster"),
    (UiCommand::Slower, "slower"),
    (UiCommand::Present, "present"),
    (UiCommand::Open, "open"),
    (UiCommand::Drop, "drop"),
    (UiCommand::Duplicate, "duplicate"),
    (UiCommand::Hold, "hold-kind"),
    (UiCommand::Release, "release"),
    (UiCommand::Wake, "wake"),
    (UiCommand::CrashOrRestart, "crash-or-restart"),
    (UiCommand::Cut, "cut"),
    (UiCommand::CutBothWays, "cut-both-ways"),
    (UiCommand::LoseMore, "lose-more"),
    (UiCommand::DelayMore, "delay-more"),
    (UiCommand::DuplicateMore, "duplicate-more"),
    (UiCommand::HealLink, "heal-link"),
    (UiCommand::HealAll, "heal-all"),
    (UiCommand::Go(Movement::Up), "go-up"),
    (UiCommand::Go(Movement::Down), "go-down"),
    (UiCommand::Go(Movement::Left), "go-left"),
    (UiCommand::Go(Movement::Right), "go-right"),
    (UiCommand::Go(Movement::PageUp), "go-page-up"),
    (UiCommand::Go(Movement::PageDown), "go-page-down"),
    (UiCommand::Go(Movement::HalfUp), "go-half-up"),
    (UiCommand::Go(Movement::HalfDown), "go-half-down"),
    (UiCommand::Go(Movement::Top), "go-top"),
    (UiCommand::Go(Movement::Bottom), "go-bottom"),
    (UiCommand::FocusNext, "next-pane"),
    (UiCommand::FocusBack, "previous-pane"),
    (UiCommand::Show(Screen::ALL[0]), "show-overview"),
    (UiCommand::Show(Screen::ALL[1]), "show-space-time"),
    (UiCommand::Show(Screen::ALL[2]), "show-graph"),
    (UiCommand::Show(Screen::ALL[3]), "show-metrics"),
    (UiCommand::Show(Screen::ALL[4]), "show-store"),
    (UiCommand::Show(Screen::ALL[5]), "show-log"),
    (UiCommand::Show(Screen::ALL[6]), "show-faults"),
    (UiCommand::Show(Screen::ALL[7]), "show-checks"),
    (UiCommand::Observer, "next-observer"),
    (UiCommand::Zoom, "full"),
    (UiCommand::Mouse, "mouse"),
    (UiCommand::OpenPrompt, "prompt"),
    (UiCommand::OpenFilter, "filter"),
    (UiCommand::OpenPalette, "palette"),
    (UiCommand::Why, "why"),
    (UiCommand::ExplainPane, "explain-pane"),
    (UiCommand::FollowLink, "follow-link"),
    (UiCommand::Matrix, "matrix"),
    (UiCommand::Waiting, "waiting"),
    (UiCommand::Walk, "walk"),
    (UiCommand::WalkForward, "walk-forward"),
    (UiCommand::WalkBack, "walk-back"),
    (UiCommand::Cone, "cone"),
    (UiCommand::Fold, "fold"),
    (UiCommand::ZoomIn, "zoom-in"),
    (UiCommand::ZoomOut, "zoom-out"),
    (UiCommand::HideLane, "hide-lane"),
    (UiCommand::ShowLanes, "show-lanes"),
    (UiCommand::Enter, "enter"),
    (UiCommand::Complete, "complete"),
    (UiCommand::CompleteBack, "complete-back"),
    (UiCommand::HistoryBack, "history-back"),
    (UiCommand::HistoryForward, "history-forward"),
    (UiCommand::LogWidget(LogKey::Up), "log-up"),
    (UiCommand::LogWidget(LogKey::Down), "log-down"),
    (UiCommand::LogWidget(LogKey::Left), "log-left"),
    (UiCommand::LogWidget(LogKey::Right), "log-right"),
    (UiCommand::LogWidget(LogKey::Minus), "log-minus"),
    (UiCommand::LogWidget(LogKey::Plus), "log-plus"),
    (UiCommand::LogWidget(LogKey::Hide), "log-hide"),
    (UiCommand::LogWidget(LogKey::Focus), "log-focus"),
    (UiCommand::LogWidget(LogKey::Off), "log-off"),
    (UiCommand::LogWidget(LogKey::PageUp), "log-page-up"),
    (UiCommand::LogWidget(LogKey::PageDown), "log-page-down"),
    (UiCommand::LogWidget(LogKey::Escape), "log-escape"),
    (UiCommand::NextPart, "next-part"),
    (UiCommand::PreviousPart, "previous-part"),
    (UiCommand::Answer(0), "answer-a"),
    (UiCommand::Answer(1), "answer-b"),
    (UiCommand::Answer(2), "answer-c"),
    (UiCommand::Answer(3), "answer-d"),
    (UiCommand::Answer(4), "answer-e"),
    (UiCommand::Lesson, "lesson"),
    (UiCommand::Lessons, "lessons"),
    (UiCommand::Back, "back"),
    (UiCommand::Copy, "copy"),
    (UiCommand::Save, "save"),
    (UiCommand::Export, "export"),
    (UiCommand::NextTheme, "next-theme"),
    (UiCommand::Redraw, "redraw"),
    (UiCommand::Suspend, "suspend"),
    (UiCommand::Quit, "quit"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_and_names_are_unique() {
        for (index, (command, name)) in NAMES.iter().enumerate() {
            assert_eq!((UiCommand::parse(name), command.name()), (Some(*command), *name));
            let mut earlier = NAMES[..index].iter();
            assert!(earlier.all(|(other, taken)| other != command && taken != name));
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{name}");
        }
    }
}
