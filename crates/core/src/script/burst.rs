//! The writes of the command `burst`.

use crate::control::cluster::Cluster;
use crate::control::load::LoadGenerator;
use crate::script::command::Burst;
use epaxos_protocol::command::Operation;
use epaxos_protocol::id::ReplicaId;

/// Returns writes for the replicas in turn, with values from `first_value` on. The result is deterministic, and the
/// writes to the shared key are evenly spread.
pub(super) fn proposals(
    cluster: &impl Cluster,
    Burst { count, keys, conflict: percent }: Burst,
    first_value: u64,
) -> Result<Vec<(ReplicaId, Operation)>, String> {
    let view = cluster.view();
    // A replica that refuses its write would end the burst halfway.
    let takes_writes = |id: &ReplicaId| {
        let replica = view.replica(*id);
        replica.is_available() && replica.membership.is_member() && replica.lagging.is_none()
    };
    let leaders: Vec<_> = view.ids().filter(takes_writes).collect();
    if leaders.is_empty() {
        return Err("no member that could receive the writes is up".to_owned());
    }
    let prefix = cluster.load_generator().map_or("", LoadGenerator::prefix);
    let mut proposals = Vec::new();
    let mut positions = [0u32; 2];
    for index in 0..u64::from(count) {
        let shared = (index + 1) * u64::from(percent) / 100 > index * u64::from(percent) / 100;
        // With a common position, writes to the shared key might always go to the same replica.
        let position = &mut positions[usize::from(shared)];
        let key =
            if shared { format!("{prefix}hot") } else { format!("{prefix}k{}", *position % keys) };
        let at = leaders[*position as usize % leaders.len()];
        *position += 1;
        proposals.push((at, Operation::put(&key, &(first_value + index).to_string())));
    }
    Ok(proposals)
}
