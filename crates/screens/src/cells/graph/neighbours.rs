//! The selected instance among its neighbours, one in each row. Its arrows leave on the left, and those of
//! its dependents arrive on the right, so no two lines cross:
//!
//! ```text
//! ╭─►R1.0 put x 1
//! ├───R0.0 put x 2◄──╮
//! ╰───►R4.0 put x 3──╯
//! ```

use crate::cells::graph::geometry::{LabelArea, Point, point, signed};
use crate::cells::graph::label::LabelForm;
use crate::cells::graph::layout::{Arrangement, NodeOutline};

/// Places the nodes from the top down, each a column further right. `None` if they do not fit.
pub(crate) fn arrange(nodes: &[NodeOutline], form: LabelForm, size: Point) -> Option<Arrangement> {
    let gaps = signed(nodes.len()) - 1;
    let pitch = if 2 * gaps < size.y { 2 } else { 1 };
    let widths = || (0..).zip(nodes.iter().map(|node| node.widths[form as usize]));
    let spare = size.x - 2 * BRANCH - widths().map(|(index, width)| index + width).max()?;
    // The place ignores the labels if it can, since they change with each phase.
    let left = BRANCH + (size.x / 2 - USUAL_HALF).min(spare).max(0);
    let top = (size.y - 1 - pitch * gaps) / 2;
    let areas =
        widths().map(|(index, width)| LabelArea { x: left + index, y: top + pitch * index, width });
    (spare >= 0 && gaps < size.y).then(|| Arrangement {
        form,
        areas: areas.collect(),
        lanes: Vec::new(),
    })
}

/// Returns the columns of the left and the right trunk.
pub(crate) fn trunks(areas: &[LabelArea]) -> [i64; 2] {
    let left = areas.first().map_or(0, |area| area.x);
    let end = areas.iter().map(|area| area.end()).fold(0, i64::max);
    [left - BRANCH, end - 1 + BRANCH]
}

/// Returns the cells of an edge along the trunk in a column.
pub(crate) fn line(from: LabelArea, to: LabelArea, trunk: i64) -> Vec<Point> {
    let side = |label: LabelArea| point(trunk.clamp(label.x, label.end() - 1), label.y);
    let mut cell = side(from);
    let mut cells = vec![cell];
    for corner in [point(trunk, from.y), point(trunk, to.y), side(to)] {
        while cell != corner {
            let way = corner - cell;
            cell = cell + point(way.x.signum(), way.y.signum());
            cells.push(cell);
        }
    }
    cells
}

/// The least columns from a label to a trunk.
const BRANCH: i64 = 4;

/// Half the width of a usual fan with its caption.
const USUAL_HALF: i64 = 24;
