//! The faults of links, as the network conditions describe them.

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::LinkId;

/// Whether a link has a fault: a cut, losses, duplicates or delays.
pub fn is_faulty(conditions: &NetworkConditions, link: LinkId) -> bool {
    conditions.cuts.contains(&link)
        || conditions.loss.of(link) > 0
        || conditions.duplicates.of(link) > 0
        || !conditions.link_delays.of(link).is_none()
}

/// Whether the network has a fault or a hold rule. Distances, slow motion and a pause are none.
pub(crate) fn has_any(conditions: &NetworkConditions) -> bool {
    let (topology, slow, paused) = Default::default();
    !NetworkConditions { topology, slow, paused, ..conditions.clone() }.is_open()
}
