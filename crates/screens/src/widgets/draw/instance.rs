//! An instance as plain text, for the clipboard.

use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

/// Returns an instance with its state at each replica, one replica a line. None if no replica knows
/// the instance.
pub(crate) fn as_text(view: &View, id: InstanceId) -> Option<String> {
    let best = view.best_known(id)?;
    let mut lines = vec![format!("{id} {}", best.payload)];
    let known = view.instance(id);
    for (replica, known) in ReplicaId::all(known.len()).zip(known) {
        lines.push(match known {
            None => format!("  {replica} -"),
            Some(known) => {
                let path = known.path.map_or_else(String::new, |path| format!(" {path}"));
                let order = known.order.map(|order| format!(" position {order}"));
                let order = order.unwrap_or_default();
                format!("  {replica} {}{path}{order} {}", known.phase, known.attributes)
            }
        });
    }
    Some(lines.join("\n"))
}
