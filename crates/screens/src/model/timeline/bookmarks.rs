//! The bookmarks of a run, as its chapters: those of the run itself first, and then those of each branch.

use std::ops::Range;

use crate::command::action::Destination;
use crate::model::timeline::Timeline;
use epaxos_core::timeline::tree::{Branch, BranchId};
use epaxos_observe::text::count::counted;
use epaxos_protocol::terms::command::text;

/// A branch, and the number of steps before a position in it.
type Position = (BranchId, u64);

impl Timeline {
    /// Bookmarks the displayed position, and returns the name.
    pub(crate) fn bookmark(&mut self, name: Option<String>) -> String {
        let mut names = (1..=self.bookmarks.len() + 1).map(|number| format!("m{number}"));
        let name = name
            .or_else(|| names.find(|name| !self.bookmarks.contains_key(name)))
            .unwrap_or_default();
        self.bookmarks.insert(name.clone(), self.position());
        name
    }

    /// Returns the bookmarks in their order.
    pub(crate) fn chapters(&self) -> Vec<(Position, &str)> {
        let mut all: Vec<_> =
            self.bookmarks.iter().map(|(name, at)| (*at, name.as_str())).collect();
        all.sort_unstable();
        all
    }

    /// Returns the bookmarks that a branch passes, each with the number of steps before it.
    pub(crate) fn bookmarks_along(&self, branch: BranchId) -> impl Iterator<Item = (u64, &str)> {
        let along =
            self.chapters().into_iter().filter(move |(at, _)| self.run_tree.passes(branch, *at));
        along.map(|((_, at), name)| (at, name))
    }

    /// Returns the steps from a bookmark to the next one, or to the end of its branch.
    pub(crate) fn chapter(&self, name: &str) -> Result<(BranchId, Range<u64>), String> {
        let (branch, start) = self.resolve_destination(&Destination::Bookmark(name.to_owned()))?;
        let next = self.bookmarks_along(branch).map(|(at, _)| at).filter(|at| *at > start).min();
        let end = next.or_else(|| self.run_tree.get(branch).map(Branch::len)).unwrap_or(0);
        if start >= end {
            return Err(format!(
                "no step follows the bookmark {name}; a range such as start..{name} ends there"
            ));
        }
        Ok((branch, start..end))
    }

    /// Returns the position of the next or the previous bookmark.
    pub(crate) fn nearest_bookmark(&self, forward: bool) -> Result<Position, &'static str> {
        let here = self.place_among_chapters();
        let has_left = here != self.position();
        let mut all = self.chapters().into_iter().map(|(at, _)| at);
        match () {
            () if self.bookmarks.is_empty() => Err(NONE),
            () if forward => all.find(|at| *at > here).ok_or("no bookmark follows"),
            () => all
                .rfind(|at| *at < here || has_left && *at == here)
                .ok_or("no bookmark comes before"),
        }
    }

    /// Returns the displayed position. A branch without bookmarks is an aside in the chapter in which it starts.
    fn place_among_chapters(&self) -> Position {
        let mut here = self.position();
        while !self.bookmarks.values().any(|(branch, _)| *branch == here.0)
            && let Some((parent, shared)) = self.run_tree.get(here.0).and_then(|branch| branch.fork)
        {
            here = (parent, shared.min(here.1));
        }
        here
    }

    /// Names the bookmark at a position, with its number.
    pub(crate) fn describe_bookmark(&self, position: Position) -> Option<String> {
        let all = self.chapters();
        let is_there = |(at, _): &(Position, &str)| {
            at.1 == position.1 && self.run_tree.passes(position.0, *at)
        };
        let index = all.iter().position(is_there)?;
        Some(format!("bookmark {} of {}: {}", index + 1, all.len(), text(all[index].1.as_bytes())))
    }

    /// Describes each bookmark in a line, and marks that of the displayed chapter.
    pub(crate) fn list_bookmarks(&self) -> Vec<String> {
        let all = self.chapters();
        let here = self.place_among_chapters();
        let present = all.iter().rposition(|(at, _)| *at <= here);
        let line = |(index, ((branch, at), name)): (usize, &(Position, &str))| {
            let mark = if present == Some(index) { "►" } else { " " };
            let branch = self.run_tree.get(*branch).map_or("", |branch| branch.name.as_str());
            format!("{mark} {}: after {} of {branch}", text(name.as_bytes()), counted(*at, "step"))
        };
        let lines: Vec<_> = all.iter().enumerate().map(line).collect();
        if lines.is_empty() { vec![NONE.to_owned()] } else { lines }
    }
}

const NONE: &str = "the run has no bookmark; bookmark NAME marks this step";
