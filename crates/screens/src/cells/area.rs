//! Areas of the screen, and their division.

use ratatui::layout::Rect;

/// The size of the terminal, which decides about the number of panes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SizeClass {
    /// All panes side by side, with frames around everything.
    Large,
    /// The panes that fit into 80 by 24.
    Compact,
    /// One pane.
    Small,
    /// Too small for any pane.
    None,
}

/// Returns the area within the frame of `area`.
pub fn inner(area: Rect) -> Rect {
    Rect {
        x: area.x.saturating_add(1).min(area.right()),
        y: area.y.saturating_add(1).min(area.bottom()),
        width: area.width.saturating_sub(2),
        height: area.height.saturating_sub(2),
    }
}

/// Removes up to `height` rows from the top of an area, and returns them.
pub(crate) fn take_top(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    let top = Rect { height, ..*area };
    area.y += height;
    area.height -= height;
    top
}

/// Removes up to `height` rows from the bottom of an area, and returns them.
pub(crate) fn take_bottom(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    area.height -= height;
    Rect { y: area.y + area.height, height, ..*area }
}

/// Splits an area into its first `width` columns, or fewer if it is narrower, and the rest.
pub(crate) fn split(area: Rect, width: u16) -> (Rect, Rect) {
    let width = width.min(area.width);
    let right = Rect { x: area.x + width, width: area.width - width, ..area };
    (Rect { width, ..area }, right)
}

/// Returns the area of a window on a screen.
pub fn window(screen: Rect) -> Rect {
    let width = screen.width.saturating_sub(4).min(100);
    let height = screen.height.saturating_sub(4).min(30);
    Rect {
        x: screen.x + (screen.width - width) / 2,
        // The three rows from the prompt on stay in sight.
        y: screen.y + (screen.height - height).saturating_sub(1) / 2,
        width,
        height,
    }
}

/// Returns the area of a window for this many lines, directly above the message and the prompt. It leaves
/// the header in sight.
pub(crate) fn above_prompt(mut screen: Rect, lines: usize) -> Rect {
    const HEIGHT_MAX: u16 = 30;
    /// Longer lines are hard to read.
    const WIDTH_MAX: u16 = 120;
    screen.width = screen.width.min(WIDTH_MAX);
    take_top(&mut screen, 1);
    take_bottom(&mut screen, 4);
    let needed = u16::try_from(lines.saturating_add(2)).unwrap_or(u16::MAX);
    take_bottom(&mut screen, needed.min(HEIGHT_MAX))
}
