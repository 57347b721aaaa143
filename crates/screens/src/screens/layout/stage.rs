//! The first screen for an audience: a large picture of the cluster, and one strip below it.

use ratatui::layout::Rect;

use crate::cells::area::{SizeClass, split, take_bottom};
use crate::command::ids::PaneId;
use crate::screens::layout::overview::{HELD, ORDER};
use crate::screens::layout::request::{LayoutRequest, Panes};

/// The strip has the logs. Another pane appears there while it has the focus.
pub(super) fn panes(mut area: Rect, size: SizeClass, request: LayoutRequest) -> Panes {
    let focus = if ORDER.contains(&request.focus) { request.focus } else { PaneId::Cluster };
    let is_usual = matches!(focus, PaneId::Cluster | PaneId::Logs | PaneId::Messages);
    if request.zoomed {
        return (ORDER, vec![(focus, area)]);
    }
    let is_small = matches!(size, SizeClass::Small | SizeClass::None);
    if is_small && area.height < 4 * STRIP_MIN {
        return (ORDER, vec![(if is_usual { PaneId::Cluster } else { focus }, area)]);
    }
    let height = if is_usual { (area.height / 4).max(STRIP_MIN) } else { area.height * 2 / 5 };
    let strip = take_bottom(&mut area, height);
    let mut panes = vec![(PaneId::Cluster, area)];
    match focus {
        PaneId::Messages if is_small => panes.push((focus, strip)),
        PaneId::Messages => {
            let (logs, held) = split(strip, strip.width - HELD);
            panes.extend([(PaneId::Logs, logs), (PaneId::Messages, held)]);
        }
        _ => panes.push((if is_usual { PaneId::Logs } else { focus }, strip)),
    }
    (ORDER, panes)
}

/// Returns the rows of the narration in a terminal of this height. A slow path has four sentences.
pub(super) fn narration_rows(height: u16) -> u16 {
    match height {
        ..27 => 2,
        27..34 => 3,
        34..40 => 4,
        40.. => 5,
    }
}

/// The height in which the logs show their heading and two instances.
const STRIP_MIN: u16 = 5;
