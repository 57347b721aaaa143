//! Chooses the keys that get a lane: the busiest ones, in an order that stays while the load stays.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use crate::cells::glyphs;
use crate::cells::graph::relation::KnownInstance;
use crate::cells::text;
use epaxos_protocol::terms::command::{self, Key};

/// The instances of one lane.
pub(super) struct KeyMembers<'a> {
    /// `None` for all instances without another lane.
    pub key: Option<&'a Key>,
    /// Their indices, in ascending order.
    pub members: Vec<usize>,
}

impl KeyMembers<'_> {
    pub(super) fn name(&self) -> String {
        self.key.map_or(OTHERS.to_owned(), |key| command::text(text::short_key(key).as_bytes()))
    }

    /// Returns the end of a long name. Keys often share their beginning.
    pub(super) fn name_within(&self, columns: usize) -> String {
        let name = self.name();
        if text::width(&name) <= columns {
            return name;
        }
        let ends = name.char_indices().rev().map(|(at, _)| &name[at..]);
        let end = ends.take_while(|end| text::width(end) < columns).last();
        end.map(|end| format!("{}{end}", glyphs::CUT)).unwrap_or_default()
    }
}

/// Returns at most `rows` lanes, which have every instance at least once.
pub(super) fn lanes<'a>(
    instances: &[KnownInstance<'a>],
    rows: usize,
    previous: &[Key],
) -> Vec<KeyMembers<'a>> {
    let mut lanes = ranked(instances, rows, previous);
    if lanes.len() == rows && !without_lane(&lanes, instances.len()).is_empty() {
        lanes.pop();
    }
    let members = without_lane(&lanes, instances.len());
    if !members.is_empty() && rows > 0 {
        lanes.push(KeyMembers { key: None, members });
    }
    lanes
}

fn without_lane(lanes: &[KeyMembers], count: usize) -> Vec<usize> {
    let has_lane = |index: &usize| lanes.iter().any(|lane| lane.members.contains(index));
    (0..count).filter(|index| !has_lane(index)).collect()
}

fn ranked<'a>(
    instances: &[KnownInstance<'a>],
    most: usize,
    previous: &[Key],
) -> Vec<KeyMembers<'a>> {
    let mut by_key: BTreeMap<&Key, Vec<usize>> = BTreeMap::new();
    for (index, instance) in instances.iter().enumerate() {
        for (key, _) in instance.known.iter().flat_map(|(_, known)| known.payload.accesses()) {
            let members = by_key.entry(key).or_default();
            if members.last() != Some(&index) {
                members.push(index);
            }
        }
    }
    let lane = |(key, members)| KeyMembers { key: Some(key), members };
    let kept = previous.iter().filter_map(|key| by_key.remove_entry(key));
    let mut lanes: Vec<_> = kept.map(lane).collect();
    let mut new: Vec<_> = by_key.into_iter().map(lane).collect();
    new.sort_by_key(|lane| Reverse((lane.members.len(), lane.members.last().copied())));
    lanes.extend(new.into_iter().take(most));
    // Keys of equal traffic would change places in every frame, if a small lead were enough.
    for at in 1..lanes.len() {
        let count = lanes[at].members.len();
        let passed =
            lanes[..at].iter().rev().take_while(|above| count > LEAD * above.members.len());
        let to = at - passed.count();
        lanes[to..=at].rotate_right(1);
    }
    lanes.truncate(most);
    lanes
}

/// A key passes another one if it has more than this many times as many instances.
const LEAD: usize = 3;

/// The name of the shared lane. A key with parentheses has quotation marks, so none looks like it.
const OTHERS: &str = "(rest)";
