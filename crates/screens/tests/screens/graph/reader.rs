//! Reads the picture of the dependency graph back from the cells of the screen.

use std::collections::BTreeSet;

use epaxos_protocol::terms::id::InstanceId;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Modifier;

use epaxos_testkit::monitor::user::User;

/// What the pane claims.
pub struct DrawnGraph {
    /// The nodes from left to right.
    pub nodes: Vec<DrawnNode>,
    /// The nodes with an arrow from the selected one, each with whether the arrow is that of a named
    /// dependency.
    pub arrows: BTreeSet<(InstanceId, bool)>,
    /// The column of the line at the start of the epoch.
    pub boundary: Option<u16>,
    /// The rows of the pane, with its frame.
    pub rows: Vec<String>,
}

pub struct DrawnNode {
    pub id: InstanceId,
    pub label: String,
    pub area: Rect,
    /// The first column of the frame around it.
    pub frame: Option<u16>,
}

/// Returns the text in each row of an area.
pub fn rows(buffer: &Buffer, area: Rect) -> Vec<String> {
    area.rows().map(|row| row.positions().map(|at| buffer[at].symbol()).collect()).collect()
}

/// Returns the instances that a text names.
pub fn names(text: &str) -> Vec<InstanceId> {
    let words = text.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '.');
    words.filter(|word| word.starts_with('R')).filter_map(|word| word.parse().ok()).collect()
}

fn direction(sign: &str) -> Option<(i16, i16)> {
    let heads = [("◄◁", (-1, 0)), ("►▷", (1, 0)), ("▲△", (0, -1)), ("▼▽", (0, 1))];
    heads.into_iter().find_map(|(signs, way)| signs.contains(sign).then_some(way))
}

impl DrawnGraph {
    /// Reads the pane in a theme with colours. None if it is not visible.
    pub fn of(user: &User) -> Option<Self> {
        let pane = user.app.layout().pane(PaneId::Graph)?;
        // A truncated instance has a sentence in place of a picture.
        if user.rows_in(pane)[0].contains(" truncated, ") {
            let id = user.app.context().selection.instance.unwrap();
            assert!(user.view().replicas.iter().any(|replica| replica.truncated.contains(id)));
            return None;
        }
        let (buffer, area, theme) = (user.buffer(), inner(pane), user.app.context().theme());
        let is_framed = |x: &u16, y: u16| Some(buffer[(*x, y)].bg) == theme.band().bg;
        let mut nodes = Vec::new();
        for Position { x, y } in area.positions().filter(|at| buffer[*at].symbol() == "R") {
            let is_label = |sign: &str| sign.is_ascii() || sign == "…";
            let cells = (x..area.right()).map(|x| &buffer[(x, y)]);
            let cells = cells.take_while(|it| it.fg == buffer[(x, y)].fg && is_label(it.symbol()));
            let label: String = cells.map(ratatui::buffer::Cell::symbol).collect();
            let Some(&id) = names(&label).first() else { continue };
            let width = u16::try_from(label.chars().count()).unwrap();
            let frame = (area.x..=x).rev().take_while(|x| is_framed(x, y)).last();
            nodes.push(DrawnNode { id, label, area: Rect::new(x, y, width, 1), frame });
        }
        nodes.sort_by_key(|node| node.area.x);
        let bright = area.positions().filter(|at| buffer[*at].modifier.contains(Modifier::BOLD));
        let arrows = bright.filter_map(|at| {
            let (x, y) = direction(buffer[at].symbol())?;
            let next = Position::new(at.x.saturating_add_signed(x), at.y.saturating_add_signed(y));
            let target = nodes.iter().find(|node| node.area.contains(next)).expect("a target");
            Some((target.id, "◄►▲▼".contains(buffer[at].symbol())))
        });
        let arrows = arrows.collect();
        let boundary = area.positions().find(|at| buffer[*at].symbol() == "┃").map(|at| at.x);
        Some(Self { nodes, arrows, boundary, rows: rows(&buffer, pane) })
    }

    pub fn footer(&self) -> &str {
        &self.rows[self.rows.len() - 1]
    }

    /// Returns the dependencies that the frame names, without a cause, and the number of further ones.
    pub fn stubs(&self) -> (Vec<InstanceId>, usize) {
        let footer = self.footer();
        let footer = footer.split_once(" waits for ").map_or(footer, |(before, _)| {
            before.rsplit_once(' ').expect("the name of the instance that waits").0
        });
        let list = footer.split_once("instances: ").or_else(|| footer.split_once("→ "));
        let list = list.map(|(_, list)| list).filter(|it| it.starts_with('R') && !it.contains(':'));
        let Some(list) = list.filter(|_| !footer.contains("what") && !footer.contains('←'))
        else {
            return (Vec::new(), 0);
        };
        (
            names(list),
            list.split(' ').find_map(|it| it.strip_prefix('+')?.parse().ok()).unwrap_or(0),
        )
    }

    /// Returns the number in the frame that stands before a word, or 0.
    pub fn number_before(&self, word: &str) -> usize {
        let words: Vec<_> = self.footer().split([' ', ',']).collect();
        words.windows(2).find_map(|it| it[0].parse().ok().filter(|_| it[1] == word)).unwrap_or(0)
    }

    /// Returns the number of earlier instances that the picture leaves out, and that of the others.
    pub fn outside(&self) -> (usize, usize) {
        let earlier =
            self.footer().split_once("◄ ").and_then(|(_, it)| it.split(' ').next()?.parse().ok());
        let rest = ["later", "waiting", "more", "►"].map(|word| self.number_before(word));
        (earlier.unwrap_or(0), rest.iter().sum())
    }
}
