//! The keys that act on a pane or on the edited line. No line names them.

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

/// A key that acts on the selection or the picture of a pane.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the key table of each pane describes its keys")]
pub enum PaneKey {
    Go(Movement),
    Open,
    Drop,
    Duplicate,
    Hold,
    Cut,
    CutBothWays,
    LoseMore,
    DelayMore,
    DuplicateMore,
    HealLink,
    Sort,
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
    LogWidget(LogKey),
}

impl PaneKey {
    /// Whether it acts on the displayed cluster.
    pub(crate) fn changes_cluster(self) -> bool {
        matches!(
            self,
            Self::Drop
                | Self::Duplicate
                | Self::Hold
                | Self::Cut
                | Self::CutBothWays
                | Self::LoseMore
                | Self::DelayMore
                | Self::DuplicateMore
                | Self::HealLink
        )
    }
}

/// A key of a text field or a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the key table describes each key")]
pub enum EditKey {
    Enter,
    Back,
    Complete,
    CompleteBack,
    HistoryBack,
    HistoryForward,
}
