//! The commands of the screen. Keys, clicks, the palette and the prompt execute them.

use crate::ids::Screen;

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
    /// Whether the user continues with keys afterwards. Then the prompt closes after the typed command.
    pub(crate) fn needs_keys(self) -> bool {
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
        matches!(
            self,
            Self::Go(_) | Self::Copy | Self::Back | Self::FollowLink | Self::Save | Self::Mouse
        )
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
}
