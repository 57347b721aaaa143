//! Which members can reach each other, and whether any of them has a majority.

use epaxos_observe::network::links::LinkId;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// Returns the sides of a partition: groups between which every link is cut in both directions. Empty
/// if the cuts leave the cluster connected.
pub(crate) fn sides(view: &View) -> Vec<ReplicaSet> {
    let cuts = &view.conditions.cuts;
    if cuts.is_empty() {
        return Vec::new();
    }
    let mut sides: Vec<ReplicaSet> = Vec::new();
    for to in view.ids().filter(|id| !view.replica(*id).is_removed()) {
        let works = |link: LinkId| !cuts.contains(&link) || !cuts.contains(&link.reversed());
        let is_linked = |side: &mut ReplicaSet| side.iter().any(|from| works(LinkId { from, to }));
        let joined =
            sides.extract_if(.., is_linked).flat_map(ReplicaSet::iter).chain([to]).collect();
        sides.push(joined);
    }
    sides.sort_by_key(|side| side.iter().next());
    if sides.len() > 1 { sides } else { Vec::new() }
}

/// Returns the replicas that can vote now. During a change, these include the members of the last epoch,
/// which will enter the latest one.
pub(crate) fn voters(view: &View) -> ReplicaSet {
    let (size, is_changing) = (view.quorums().replicas(), view.change_phase().is_some());
    let votes = |id: &ReplicaId| {
        let replica = view.replica(*id);
        let is_entering = is_changing || replica.fetching.is_some();
        // The monitor cannot tell whether a process that it does not reach is up.
        id.index() < size && replica.up && (replica.membership.is_member() || is_entering)
    };
    view.ids().filter(votes).collect()
}

/// Returns the voters that can answer a request of a replica, with the replica itself.
pub(crate) fn reached_by(view: &View, from: ReplicaId) -> ReplicaSet {
    voters(view).iter().filter(|to| *to == from || can_answer(view, from, *to)).collect()
}

/// Whether the links between two replicas carry a request and its reply.
fn can_answer(view: &View, from: ReplicaId, to: ReplicaId) -> bool {
    let works = |link| !view.conditions.cuts.contains(&link) && view.conditions.loss.of(link) < 100;
    works(LinkId { from, to }) && works(LinkId { from: to, to: from })
}

/// Returns the voters that reach a majority, and can therefore commit.
pub(crate) fn with_majority(view: &View) -> ReplicaSet {
    let needed = view.quorums().slow();
    voters(view).iter().filter(|id| reached_by(view, *id).len() >= needed).collect()
}

/// Returns the first replica after this one that takes proposals.
pub(crate) fn next_serving(view: &View, id: ReplicaId) -> Option<ReplicaId> {
    id.successors(view.replicas.len()).find(|other| view.replica(*other).serves(*other))
}
