//! Paints the edges of a picture as vectors, along the same cells.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use crate::cells::graph::geometry::Point;
use crate::cells::graph::picture::GraphPicture;
use crate::cells::graph::shapes::{Place, Shape};
use crate::cells::theme::Theme;

/// Removes the edges from the cells, and returns them as shapes. The captions have already kept clear of those cells.
pub(crate) fn replace_edges(
    picture: &GraphPicture,
    buffer: &mut Buffer,
    area: Rect,
    theme: Theme,
) -> Vec<Shape> {
    let mut shapes = Vec::new();
    let position = |cell: &Point| {
        let at = Position::new(
            area.x + u16::try_from(cell.x).ok()?,
            area.y + u16::try_from(cell.y).ok()?,
        );
        area.contains(at).then_some(at)
    };
    for edge in &picture.edges {
        let cells: Vec<Position> = edge.cells.iter().filter_map(position).collect();
        let [source, first, .., target] = cells[..] else { continue };
        let last = cells[cells.len() - 2];
        let mut places = vec![middle(source, first)];
        for three in cells.windows(3) {
            buffer[three[1]].set_char(' ');
            if three[0].x != three[2].x && three[0].y != three[2].y {
                places.push(middle(three[1], three[1]));
            }
        }
        let tip = middle(last, target);
        places.push(tip);
        let style = if picture.selected == Some(edge.from) { theme.strong() } else { theme.dim() };
        let [line, head] =
            if edge.is_listed { ["edge", "head"] } else { ["edge implied", "head hollow"] };
        shapes.push(Shape::line(line, &places, style));
        shapes.push(Shape::head(head, middle(last, last), tip, style));
    }
    shapes
}

/// Returns the place between the centres of two cells.
fn middle(one: Position, other: Position) -> Place {
    [one.x + other.x, one.y + other.y].map(|sum| f64::from(sum + 1) / 2.0)
}
