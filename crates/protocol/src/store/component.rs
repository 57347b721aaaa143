//! The strongly connected component that an instance is executed in.

use std::fmt;
use std::ops::{Deref, Range};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::id::InstanceId;

/// A strongly connected component, and one of its members: all members in execution order, and the
/// position of this member.
///
/// The execution of each member is logged as its own event, which holds a `Component`. A component
/// can have as many members as a run has commands. So the debug output and the comparison of one
/// event cover only the [`neighbours`](Self::neighbours). The output of all events together is then
/// linear in the number of members, and still covers every member.
#[derive(Clone, Serialize, Deserialize)]
pub struct Component {
    members: Arc<[InstanceId]>,
    position: usize,
}

impl Component {
    /// Creates the component of `members`, in execution order, for the event of the member at
    /// `position`.
    pub(crate) fn new(members: Arc<[InstanceId]>, position: usize) -> Self {
        debug_assert!(position < members.len(), "the position is that of a member");
        Self { members, position }
    }

    /// Returns all members in execution order.
    pub fn members(&self) -> &Arc<[InstanceId]> {
        &self.members
    }

    /// Returns the number of members that are executed before this one.
    pub fn position(&self) -> usize {
        self.position
    }

    /// Returns whether this member is executed last, which completes the component.
    pub fn is_last(&self) -> bool {
        self.position + 1 == self.members.len()
    }

    /// Returns this member and the members around it in execution order: `NEIGHBOURS` in total,
    /// or all members of a smaller component.
    pub fn neighbours(&self) -> &[InstanceId] {
        &self.members[neighbours(self.position, self.members.len())]
    }
}

/// Returns the range of positions that [`Component::neighbours`] covers, for the member at
/// `position` in a component with `size` members.
pub fn neighbours(position: usize, size: usize) -> Range<usize> {
    let first = position.saturating_sub(NEIGHBOURS / 2).min(size.saturating_sub(NEIGHBOURS));
    first..size.min(first + NEIGHBOURS)
}

/// The maximum number of members that the debug output lists for one event.
const NEIGHBOURS: usize = 8;

impl Deref for Component {
    type Target = [InstanceId];

    fn deref(&self) -> &[InstanceId] {
        &self.members
    }
}

impl PartialEq for Component {
    fn eq(&self, other: &Self) -> bool {
        (self.position, self.len()) == (other.position, other.len())
            && self.neighbours() == other.neighbours()
    }
}

impl Eq for Component {}

impl fmt::Debug for Component {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.neighbours()).finish()?;
        if self.len() > NEIGHBOURS { write!(f, " of {}", self.len()) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::terms::id::ReplicaId;

    #[test]
    fn neighbours_contain_the_member_and_the_next_one() {
        for size in 1..30 {
            let members: Arc<[_]> =
                (0..size as u64).map(|slot| InstanceId::new(ReplicaId(0), slot)).collect();
            for position in 0..size {
                let component = Component::new(members.clone(), position);
                let neighbours = component.neighbours();
                assert_eq!(neighbours.len(), size.min(NEIGHBOURS));
                assert!(neighbours.contains(&members[position]));
                let next = members.get(position + 1);
                assert!(next.is_none_or(|next| neighbours.contains(next)), "{position} of {size}");
                assert_eq!(component.is_last(), next.is_none());
            }
        }
    }

    /// Recordings hash the debug output of all members, so it must not grow with the square of
    /// their number.
    #[test]
    fn the_debug_output_of_a_component_is_linear_in_its_size() {
        let printed = |size: u64| -> usize {
            let members: Arc<[_]> =
                (0..size).map(|slot| InstanceId::new(ReplicaId(0), 1_000 + slot)).collect();
            let each = (0..members.len()).map(|position| Component::new(members.clone(), position));
            each.map(|component| format!("{component:?}").len()).sum()
        };
        assert!(printed(800) <= 8 * printed(100) + 800, "{} and {}", printed(800), printed(100));
    }
}
