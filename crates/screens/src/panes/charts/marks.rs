//! The marks below the charts, and their labels. Marks that are close together share one label.

use std::ops::Range;

use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use crate::cells::theme::Theme;
use crate::widgets::draw::offers::columns;
use crate::widgets::frame::Frame;
use epaxos_observe::metrics::series::Mark;

/// A mark and its column.
pub(crate) type Placed<'a> = (u16, &'a Mark);

/// A row in which no label covers another.
pub(crate) struct LabelRow {
    area: Rect,
    taken: Vec<Range<u16>>,
}

impl LabelRow {
    pub(crate) fn new(area: Rect, y: u16) -> Self {
        Self { area: Rect { y, height: 1, ..area }, taken: Vec::new() }
    }

    pub(crate) fn is_free(&self, columns: Range<u16>) -> bool {
        self.taken.iter().all(|taken| taken.end <= columns.start || taken.start >= columns.end)
    }

    pub(crate) fn put(&mut self, frame: &mut Frame, x: u16, label: &Line) {
        // A label can lie on a bar, whose colours it must not keep.
        let label = label.clone().style(Style::reset().patch(label.style));
        let (end, _) = frame.buffer_mut().set_line(x, self.area.y, &label, self.area.right() - x);
        self.taken.push(x..end);
    }

    /// Returns the free columns between the last label and a mark.
    fn room_before(&self, x: u16) -> u16 {
        let ends = self.taken.iter().map(|taken| taken.end).filter(|end| *end <= x);
        x.saturating_sub(ends.max().map_or(self.area.x, |end| end + GAP) + 1)
    }
}

/// Draws marks, which are in the order of their columns.
pub(crate) fn render(frame: &mut Frame, row: &mut LabelRow, marks: &[Placed], theme: Theme) {
    for (x, mark) in marks {
        if mark.is_fault || row.is_free(*x..x + 1) {
            row.put(frame, *x, &Line::styled("▲", style(mark, theme)));
        }
    }
    let mut rest = marks;
    while !rest.is_empty() {
        let room_after = |count: usize| {
            let end = rest.get(count).map_or(row.area.right(), |(next, _)| next.saturating_sub(1));
            end.saturating_sub(rest[count - 1].0 + 2)
        };
        // A group ends at the first room for a label, which so stays near its marks.
        let ends_group = |count: &usize| {
            fitting(&rest[..*count], rest[count - 1].0, room_after(*count), theme).is_some()
        };
        let count = (1..rest.len()).find(ends_group).unwrap_or(rest.len());
        let group = &rest[..count];
        let after = room_after(count);
        let first = group[0].0;
        let last = group[count - 1].0;
        let before = row.room_before(first);
        if after >= before || label(group, brief, 0, theme).width() <= after.into() {
            if let Some(label) = fitting(group, last, after, theme) {
                row.put(frame, last + 2, &label);
            }
        } else if let Some(label) = fitting(group, first, before, theme) {
            row.put(frame, first - 1 - columns(&label.to_string()), &label);
        }
        rest = &rest[count..];
    }
}

/// Returns the fullest label that fits beside a column. It prefers faults, and then new marks, but always
/// names one mark of that column.
fn fitting(group: &[Placed], beside: u16, room: u16, theme: Theme) -> Option<Line<'static>> {
    let fits = |line: &Line| line.width() <= room.into();
    if usize::from(room) < LABEL_MIN {
        return None;
    }
    let mut ranked: Vec<_> = (0..group.len()).rev().collect();
    ranked.sort_by_key(|index| !group[*index].1.is_fault);
    let nearest = ranked.iter().position(|index| group[*index].0 == beside)?;
    ranked[..=nearest].rotate_right(1);
    let most = group.len().min(usize::from(room) / LABEL_MIN);
    (1..=most).rev().find_map(|count| {
        let mut kept = ranked[..count].to_vec();
        kept.sort_unstable();
        let kept: Vec<_> = kept.into_iter().map(|index| group[index]).collect();
        [whole, brief, bare]
            .into_iter()
            .map(|words| label(&kept, words, group.len() - count, theme))
            .find(fits)
    })
}

fn label(
    marks: &[Placed],
    words: fn(&Mark) -> &str,
    omitted: usize,
    theme: Theme,
) -> Line<'static> {
    let mut line = Line::default();
    for (_, mark) in marks {
        if !line.spans.is_empty() {
            line.push_span(", ");
        }
        line.push_span(Span::styled(words(mark).to_owned(), style(mark, theme)));
    }
    if omitted > 0 {
        line.push_span(Span::styled(format!(" +{omitted}"), theme.dim()));
    }
    line
}

fn whole(mark: &Mark) -> &str {
    &mark.label
}

/// Returns a label without its option, such as `conflict=50`.
fn brief(mark: &Mark) -> &str {
    match mark.label.rsplit_once(' ') {
        Some((command, option)) if option.contains('=') => command,
        _ => &mark.label,
    }
}

/// Returns a label without its amount, such as `10/s`.
fn bare(mark: &Mark) -> &str {
    match mark.label.split_once(' ') {
        Some((command, rest)) if rest.starts_with(|first: char| first.is_ascii_digit()) => command,
        _ => &mark.label,
    }
}

fn style(mark: &Mark, theme: Theme) -> Style {
    if mark.is_fault { theme.bad() } else { theme.text() }
}

/// The columns between a label and an earlier mark, to which it must not seem to belong.
const GAP: u16 = 2;

/// The width of the shortest label, with its separator.
const LABEL_MIN: usize = 5;
