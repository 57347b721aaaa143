//! Lanes from a dependency to the instances that depend on it, within the visible rows.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_observe::view::View;
use epaxos_observe::view::edges::{EdgeLimits, dependencies};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// The lanes of the visible rows, as text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DependencyLanes {
    rows: Vec<String>,
    width: usize,
}

/// A lane: from the row of an instance to the rows of those that depend on it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Lane {
    from: usize,
    to: BTreeSet<usize>,
}

impl Lane {
    fn last(&self) -> usize {
        self.to.last().copied().unwrap_or(self.from)
    }
}

impl DependencyLanes {
    /// Draws the dependencies among `seen`, which are in execution order, as `observer` knows them.
    /// At most `most` lanes run side by side. Edges that other edges imply are omitted, and also
    /// those within a component, which has a bracket instead.
    pub(crate) fn of(view: &View, observer: ReplicaId, seen: &[InstanceId], most: usize) -> Self {
        let row: BTreeMap<InstanceId, usize> =
            seen.iter().enumerate().map(|(row, id)| (*id, row)).collect();
        let instances = &view.replica(observer).instances;
        let component = |id: &InstanceId| instances.get(*id).and_then(|own| own.component.clone());
        let mut before: Vec<BTreeSet<usize>> = Vec::new();
        for (at, id) in seen.iter().enumerate() {
            let own = component(id);
            let together = |other: &InstanceId| own.as_ref().is_some_and(|own| own.contains(other));
            let depends = dependencies(view, observer, *id, EdgeLimits::NEAR);
            let rows = depends.iter().filter(|other| !together(other));
            before.push(rows.filter_map(|id| row.get(id).copied()).filter(|r| *r < at).collect());
        }
        Self::among(&before, most.min(LANES_MOST))
    }

    /// Draws the lanes of rows. `before` has, for each row, the earlier rows that it depends on.
    fn among(before: &[BTreeSet<usize>], most: usize) -> Self {
        // For each row, all direct and indirect dependencies.
        let mut past: Vec<BTreeSet<usize>> = Vec::new();
        for direct in before {
            let mut all = direct.clone();
            for row in direct {
                all.extend(past[*row].iter().copied());
            }
            past.push(all);
        }
        let mut lanes: BTreeMap<usize, Lane> = BTreeMap::new();
        for (at, direct) in before.iter().enumerate() {
            let needed = direct
                .iter()
                .filter(|row| !direct.iter().any(|via| via != *row && past[*via].contains(row)));
            for from in needed {
                let lane = Lane { from: *from, to: BTreeSet::new() };
                lanes.entry(*from).or_insert(lane).to.insert(at);
            }
        }
        Self::draw(before.len(), lanes.values(), most)
    }

    fn draw<'a>(rows: usize, lanes: impl Iterator<Item = &'a Lane>, most: usize) -> Self {
        // For each column, the row from which it is free.
        let mut free: Vec<usize> = Vec::new();
        let mut placed: Vec<(usize, &Lane)> = Vec::new();
        let mut folded = vec![0usize; rows];
        for lane in lanes {
            let column = free.iter().position(|until| *until <= lane.from);
            let column = column.unwrap_or(free.len());
            if column >= most {
                folded[lane.from] += lane.to.len();
                continue;
            }
            if column == free.len() {
                free.push(0);
            }
            free[column] = lane.last();
            placed.push((column, lane));
        }
        let more = folded.iter().any(|count| *count > 0);
        let columns = free.len();
        let row = |row: usize| {
            let line = Self::draw_row(row, columns, &placed);
            match folded[row] {
                0 => line,
                count => format!("{line}+{count}"),
            }
        };
        let width = 1 + columns + if more { 2 } else { 0 };
        Self { rows: (0..rows).map(row).collect(), width }
    }

    fn draw_row(row: usize, columns: usize, placed: &[(usize, &Lane)]) -> String {
        let mut cells = vec![' '; columns];
        // The rightmost column that connects to the instance of this row.
        let mut reach = 0;
        for (column, lane) in placed {
            let ends = lane.to.contains(&row);
            let here = match (lane.from == row, ends, lane.last() == row) {
                (true, ..) => '╮',
                (_, true, true) => '╯',
                (_, true, false) => '┤',
                _ if lane.from < row && row < lane.last() => '│',
                _ => continue,
            };
            // A lane can end in the row in which another one begins.
            cells[*column] = match (cells[*column], here) {
                ('╯', '╮') | ('╮', '╯') => '┤',
                _ => here,
            };
            if lane.from == row || ends {
                reach = reach.max(*column);
            }
        }
        let arrives = placed.iter().any(|(_, lane)| lane.to.contains(&row));
        let is_dependency = placed.iter().any(|(_, lane)| lane.from == row);
        if arrives || is_dependency {
            for cell in cells.iter_mut().take(reach) {
                *cell = match *cell {
                    ' ' => '─',
                    '│' => '┼',
                    '╮' => '┬',
                    '╯' => '┴',
                    other => other,
                };
            }
        }
        // As in the graph, an arrow points to the dependency.
        let node = if is_dependency { '◄' } else { '●' };
        std::iter::once(node).chain(cells).collect()
    }

    /// Returns the lanes of a row.
    pub(crate) fn row(&self, row: usize) -> &str {
        self.rows.get(row).map_or("", String::as_str)
    }

    /// Returns the width of the lanes, in terminal columns.
    pub(crate) fn width(&self) -> usize {
        self.width.max(1)
    }
}

/// The maximum number of lanes side by side. A row shows the number of its omitted lanes.
const LANES_MOST: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    fn drawn(before: &[&[usize]]) -> Vec<String> {
        let before: Vec<BTreeSet<usize>> =
            before.iter().map(|rows| rows.iter().copied().collect()).collect();
        DependencyLanes::among(&before, LANES_MOST).rows
    }

    #[test]
    fn a_lane_leads_from_a_dependency_to_its_dependents() {
        assert_eq!(drawn(&[&[], &[]]), ["●", "●"]);
        assert_eq!(drawn(&[&[], &[0]]), ["◄╮", "●╯"]);
        assert_eq!(drawn(&[&[], &[], &[0]]), ["◄╮", "●│", "●╯"]);
        assert_eq!(drawn(&[&[], &[0], &[0]]), ["◄╮", "●┤", "●╯"]);
    }

    #[test]
    fn implied_edges_are_omitted_and_ended_lanes_free_their_column() {
        assert_eq!(drawn(&[&[], &[0], &[0, 1]]), ["◄╮", "◄┤", "●╯"]);
        assert_eq!(drawn(&[&[], &[], &[0, 1]]), ["◄╮ ", "◄┼╮", "●┴╯"]);
    }

    proptest! {
        #[test]
        fn no_row_is_wider_than_the_reported_width(
            edges in vec(btree_set(0usize..40, 0..6), 0..40)
        ) {
            let before: Vec<BTreeSet<usize>> = edges
                .iter()
                .enumerate()
                .map(|(at, rows)| rows.iter().copied().filter(|row| *row < at).collect())
                .collect();
            let lanes = DependencyLanes::among(&before, LANES_MOST);
            for row in 0..before.len() {
                let width = lanes.row(row).chars().count();
                // The number of omitted lanes follows the lanes.
                prop_assert!(width <= lanes.width() + 1, "{} in {}", width, lanes.width());
            }
        }
    }
}
