//! Checks the lines of one component. Each line names only the neighbours of its instance, so that
//! the size of a trace is linear in the number of its events. Together the lines name all members.

use crate::check::recorded::error::NotATrace;
use crate::check::recorded::line::Line;
use epaxos_protocol::store::component::neighbours;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// A component that a replica is executing, up to the last line read.
#[derive(Debug)]
pub(super) struct Members {
    replica: ReplicaId,
    size: usize,
    /// The position of the member that comes next.
    next: usize,
    /// The neighbours named by the last line.
    named: Vec<InstanceId>,
    /// The position of the first of these neighbours.
    first: usize,
}

impl Members {
    /// Checks a line of the trace. `under_way` is the component that a replica has started to
    /// execute but not finished. The lines of its members must be adjacent; only replies to clients
    /// may come between them.
    pub(super) fn follow(
        under_way: &mut Option<Self>,
        replica: ReplicaId,
        line: &Line,
    ) -> Result<(), NotATrace> {
        if line.event() == "execute" {
            let members = Self::read(under_way.take(), replica, line)?;
            *under_way = Some(members).filter(|members| members.next < members.size);
            return Ok(());
        }
        match under_way {
            None => Ok(()),
            Some(members) if line.event() == "reply" && members.replica == replica => Ok(()),
            Some(Self { replica, size, next, .. }) => {
                let why = format!("{replica} has executed only {next} of {size} members so far");
                Err(line.wrong(&why))
            }
        }
    }

    fn read(before: Option<Self>, replica: ReplicaId, line: &Line) -> Result<Self, NotATrace> {
        let count = |name| line.number(name).map(|it| usize::try_from(it).unwrap_or(usize::MAX));
        let (size, place) = (count("component_size")?, count("component_place")?);
        let wrong = |why: String| Err(line.wrong(&why));
        let (expected, same) = before.as_ref().map_or((0, true), |before| {
            (before.next, (before.replica, before.size) == (replica, size))
        });
        if !same || place != expected || place >= size {
            return wrong(match &before {
                Some(Self { replica, size, next, .. }) => format!(
                    "{replica} executes member {place} of {size}, but member {next} comes next"
                ),
                None => format!("member {place} of {size} comes first, instead of member 0"),
            });
        }
        let instance: InstanceId = line.named("instance")?;
        let texts = line.texts("component")?;
        let named: Vec<InstanceId> = texts.iter().filter_map(|text| text.parse().ok()).collect();
        let range = neighbours(place, size);
        if named.len() != range.len() || named.get(place - range.start) != Some(&instance) {
            let count = range.len();
            return wrong(format!(
                "\"component\" must name {count} members, and {instance} at place {} of them",
                place - range.start
            ));
        }
        if let Some(before) = before {
            // The neighbours named by two lines must be the same.
            let again = &before.named[range.start - before.first..];
            if !named.starts_with(again) {
                return wrong("\"component\" contradicts the previous line".to_owned());
            }
        }
        Ok(Self { replica, size, next: place + 1, named, first: range.start })
    }
}
