//! Which commands have a colour. In a diagram, a colour is a command, and a letter is a phase.

use std::collections::BTreeSet;

use crate::diagram::mark::Mark;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::InstanceId;

/// The number of colours.
pub const COLOURS: usize = 4;

/// The instances that have a colour, each with its number.
pub struct Colours(Vec<(InstanceId, usize)>);

impl Colours {
    /// Gives each of a few instances a colour. Among many, the selected one and its nearest conflicts get them, or
    /// else the newest ones.
    pub fn new(view: &View, marks: &[Mark], selected: Option<InstanceId>) -> Self {
        let mut instances = instances(marks);
        if instances.len() > COLOURS {
            instances = match instances.iter().position(|id| Some(*id) == selected) {
                Some(own) => with_conflicts(view, &instances, own),
                None => instances.split_off(instances.len() - COLOURS),
            };
        }
        let mut colours = Vec::new();
        for id in instances {
            // By its name, an instance keeps its colour while others come and go.
            let liked = id.replica.index() + usize::from(id.slot.to_le_bytes()[0]);
            let is_free = |colour: &usize| colours.iter().all(|(_, taken)| taken != colour);
            let free = (liked..liked + COLOURS).map(|colour| colour % COLOURS).find(is_free);
            colours.extend(free.map(|colour| (id, colour)));
        }
        Self(colours)
    }

    /// Gives every instance a colour, so that the colours repeat.
    pub(crate) fn for_all(marks: &[Mark]) -> Self {
        Self(instances(marks).into_iter().zip((0..COLOURS).cycle()).collect())
    }

    /// Returns the number of an instance's colour, if it has one.
    pub fn of(&self, instance: Option<InstanceId>) -> Option<usize> {
        self.0.iter().find(|(id, _)| Some(*id) == instance).map(|(_, colour)| *colour)
    }
}

/// Returns the instances of marks, in the order in which they first appear.
fn instances(marks: &[Mark]) -> Vec<InstanceId> {
    let mut seen = BTreeSet::new();
    marks.iter().filter_map(|mark| mark.instance).filter(|id| seen.insert(*id)).collect()
}

/// Returns the instance at an index and the nearest ones that interfere with it, in their order.
fn with_conflicts(view: &View, instances: &[InstanceId], own: usize) -> Vec<InstanceId> {
    let payload = view.payload(instances[own]);
    let interferes = |index: &usize| {
        let both = payload.zip(view.payload(instances[*index]));
        both.is_some_and(|(one, other)| one.interferes_with(other))
    };
    let mut nearest: Vec<usize> = (0..instances.len()).filter(|index| *index != own).collect();
    nearest.sort_by_key(|index| index.abs_diff(own));
    let mut chosen: Vec<usize> = nearest.into_iter().filter(interferes).take(COLOURS - 1).collect();
    chosen.push(own);
    chosen.sort_unstable();
    chosen.into_iter().map(|index| instances[index]).collect()
}
