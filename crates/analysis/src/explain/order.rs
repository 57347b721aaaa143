//! Explains why one instance is executed before another.

use std::collections::{BTreeMap, VecDeque};

use crate::explain::answer::{AnswerBuilder, ClauseLink};
use crate::explain::evidence::Evidence;
use crate::explain::phrase::{named, names, no_tie, tie};
use epaxos_observe::text::count::counted;
use epaxos_observe::view::InstanceView;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Phase;

/// Adds the clauses of the answer, and returns the question as a sentence.
pub(super) fn explain(
    builder: &mut AnswerBuilder<'_>,
    one: InstanceId,
    other: InstanceId,
) -> String {
    let evidence = builder.evidence;
    let names = (named(evidence, one), named(evidence, other));
    if one == other {
        builder
            .add("Both names mean the same instance.".to_owned(), ClauseLink::Instance(one, None));
        return format!("Why is {} before itself?", names.0);
    }
    let place = |at: ReplicaId, id| evidence.instance(at, id).and_then(|known| known.order);
    let both = |at: &ReplicaId| place(*at, one).is_some() && place(*at, other).is_some();
    let at = builder.requested_observer().unwrap_or_else(|| {
        let best = builder.observer(one);
        if both(&best) { best } else { evidence.replicas().find(both).unwrap_or(best) }
    });
    let (Some(mine), Some(theirs)) = (place(at, one), place(at, other)) else {
        explain_unexecuted(builder, at, one, other);
        return format!("Is {} executed before {}?", names.0, names.1);
    };
    let (first, second) = if mine < theirs { (one, other) } else { (other, one) };
    if first == other {
        let text = format!("The opposite is true: {at} executed {first} before {second}.");
        builder.add(text, ClauseLink::Instance(first, Some(at)));
    }
    explain_executed(builder, at, first, second);
    format!("Why is {} executed before {}?", names.0, names.1)
}

/// Explains the order of two instances whose executions at a replica the monitor has not both seen.
fn explain_unexecuted(
    builder: &mut AnswerBuilder<'_>,
    at: ReplicaId,
    one: InstanceId,
    other: InstanceId,
) {
    let evidence = builder.evidence;
    // A snapshot says which instances are executed, but not in which order.
    if evidence.is_executed(at, one) && evidence.is_executed(at, other) {
        let text = format!("{at} has executed both, but the monitor has not seen in which order.");
        builder.add(text, ClauseLink::Instance(one, Some(at)));
        if let (Some(mine), Some(theirs)) =
            (evidence.instance(at, one), evidence.instance(at, other))
        {
            builder.add(required((one, mine), (other, theirs), "must"), None);
        }
        return;
    }
    for (id, later) in [(one, other), (other, one)] {
        if evidence.is_executed(at, id) {
            let text =
                format!("{at} has executed {id} but not {later}, so {id} comes first at {at}.");
            return builder.add(text, ClauseLink::Instance(id, Some(at)));
        }
    }
    let text = format!("{at} has executed neither {one} nor {other} yet.");
    builder.add(text, ClauseLink::Instance(one, Some(at)));
    let known = |id| evidence.instance(at, id).filter(|known| known.phase.is_committed());
    let (Some(mine), Some(theirs)) = (known(one), known(other)) else {
        let missing: Vec<_> = [one, other].into_iter().filter(|id| known(*id).is_none()).collect();
        let text = format!(
            "The order follows from the decided attributes, and {at} does not know them yet for \
             {}.",
            names(missing)
        );
        return builder.add(text, ClauseLink::Instance(one, Some(at)));
    };
    let text = required((one, mine), (other, theirs), "will");
    builder.add(text, ClauseLink::Instance(one, Some(at)));
}

/// Returns what the attributes of two decided instances say about their order. `will` is the verb for
/// the future execution.
pub(super) fn required(
    (one, mine): (InstanceId, &InstanceView),
    (other, theirs): (InstanceId, &InstanceView),
    will: &str,
) -> String {
    match (depends(mine, theirs, other), depends(theirs, mine, one)) {
        (true, true) => {
            let (first, why) = lower((one, mine), (other, theirs));
            format!("They depend on each other, and {first} {will} be executed first: {why}.")
        }
        (true, false) => format!("{one} depends on {other}."),
        (false, true) => format!("{other} depends on {one}."),
        (false, false) => "Neither depends on the other directly.".to_owned(),
    }
}

/// Explains why a replica executed one instance before another.
fn explain_executed(
    builder: &mut AnswerBuilder<'_>,
    at: ReplicaId,
    first: InstanceId,
    second: InstanceId,
) {
    let evidence = builder.evidence;
    let (Some(one), Some(other)) = (evidence.instance(at, first), evidence.instance(at, second))
    else {
        return;
    };
    let component = one.component.as_deref().unwrap_or_default();
    if component.contains(&second) {
        let direct = depends(one, other, second) && depends(other, one, first);
        let how = if direct { "on each other" } else { "on each other through others" };
        let text = format!(
            "{first} and {second} depend {how}, so they form one component of {}, which is \
             executed together.",
            counted(component.len(), "instance")
        );
        builder.add(text, ClauseLink::Instance(first, Some(at)));
        let (_, why) = lower((first, one), (second, other));
        builder.add(format!("Within the component, {why}."), ClauseLink::Entry(one.since));
        return;
    }
    if let Some(path) = route(evidence, at, second, first) {
        let tie = tie(&one.payload, &other.payload);
        let text = match (path.as_slice(), tie) {
            ([], Some(tie)) => format!("{second} depends on {first}, because {tie}"),
            ([], None) => format!("{second} depends on {first}"),
            (path, _) => format!("{second} depends on {first} through {}", names(path)),
        };
        let text = format!("{text}. An instance is executed after its dependencies.");
        return builder.add(text, ClauseLink::Instance(second, Some(at)));
    }
    if let Some(tie) = tie(&one.payload, &other.payload) {
        let text = format!(
            "They interfere, because {tie}, but the chain of dependencies between them is too \
                 long to show."
        );
        return builder.add(text, ClauseLink::Instance(second, Some(at)));
    }
    let why = no_tie(&one.payload, &other.payload);
    let text = format!("Their order does not matter, because {why}.");
    builder.add(text, ClauseLink::Instance(second, Some(at)));
    if other.attributes.deps.contains(first) {
        let text = format!(
            "But {second} lists {first} as a dependency, so it had to wait for that decision."
        );
        builder.add(text, ClauseLink::Instance(second, Some(at)));
    }
    let text = if one.since == other.since {
        format!(
            "{at} could execute both at #{} and took the one with the lower seq, replica and slot \
             first.",
            one.since
        )
    } else {
        format!(
            "{at} could execute {first} at #{}, but {second} only at #{}.",
            one.since, other.since
        )
    };
    builder.add(text, ClauseLink::Entry(one.since));
}

/// Returns whether an instance has an edge to another one in the execution graph.
pub(super) fn depends(one: &InstanceView, other: &InstanceView, on: InstanceId) -> bool {
    one.attributes.deps.contains(on) && one.payload.interferes_with(&other.payload)
}

/// Returns which of two instances is executed first in a component, and why.
fn lower(
    one: (InstanceId, &InstanceView),
    other: (InstanceId, &InstanceView),
) -> (InstanceId, String) {
    let key =
        |(id, known): (InstanceId, &InstanceView)| (known.attributes.seq, id.replica, id.slot);
    let (first, second) = if key(one) < key(other) { (one, other) } else { (other, one) };
    let (a, b) = (first.0, second.0);
    let (mine, theirs) = (first.1.attributes.seq, second.1.attributes.seq);
    let why = match Tiebreak::between(first, second) {
        Tiebreak::Seq => format!("the smaller seq goes first ({a} has {mine}, {b} has {theirs})"),
        Tiebreak::Replica => format!(
            "both have seq={mine}, so the lower replica goes first ({} before {})",
            a.replica, b.replica
        ),
        Tiebreak::Slot => format!(
            "both have seq={mine} and belong to {}, so the lower slot goes first ({} before {})",
            a.replica, a.slot, b.slot
        ),
    };
    (a, why)
}

/// What orders two members of a component.
pub(super) enum Tiebreak {
    Seq,
    Replica,
    Slot,
}

impl Tiebreak {
    pub(super) fn between(
        (one, mine): (InstanceId, &InstanceView),
        (other, theirs): (InstanceId, &InstanceView),
    ) -> Self {
        if mine.attributes.seq != theirs.attributes.seq {
            Self::Seq
        } else if one.replica != other.replica {
            Self::Replica
        } else {
            Self::Slot
        }
    }
}

/// Returns the instances on the shortest chain of dependencies between two instances, without its
/// ends, as a replica has committed them. Returns `None` if there is no chain, or none within
/// [`ROW_SEARCHED`].
pub(super) fn route(
    evidence: Evidence<'_>,
    at: ReplicaId,
    from: InstanceId,
    to: InstanceId,
) -> Option<Vec<InstanceId>> {
    let mut came: BTreeMap<InstanceId, InstanceId> = BTreeMap::new();
    let mut front = VecDeque::from([from]);
    let mut looked = 0;
    while let Some(id) = front.pop_front() {
        let known = evidence.instance(at, id)?;
        let target = evidence.instance(at, to).filter(|target| target.phase.is_committed());
        let ties = target.is_none_or(|target| known.payload.interferes_with(&target.payload));
        if known.attributes.deps.contains(to) && ties {
            let back = std::iter::successors(Some(id), |id| came.get(id).copied());
            let mut path: Vec<_> = back.take_while(|id| *id != from).collect();
            path.reverse();
            return Some(path);
        }
        for last in known.attributes.deps.iter() {
            let slots = (0..=last.slot).rev().take(ROW_SEARCHED);
            for next in slots.map(|slot| InstanceId::new(last.replica, slot)) {
                looked += 1;
                if looked > ROW_SEARCHED * ROW_SEARCHED {
                    return None;
                }
                if next == from || came.contains_key(&next) {
                    continue;
                }
                let edge = evidence.instance(at, next).filter(|next| {
                    next.phase >= Phase::Committed && known.payload.interferes_with(&next.payload)
                });
                if edge.is_some() {
                    came.insert(next, id);
                    front.push_back(next);
                }
            }
        }
    }
    None
}

/// The longest search for a chain of dependencies, in instances per row. Its square limits the
/// whole search.
const ROW_SEARCHED: usize = 32;
