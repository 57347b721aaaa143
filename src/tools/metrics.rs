//! Converts the counters of a cluster to JSON, for `--metrics`.

use serde_json::{Value, json};

use epaxos_observe::metrics::counters::Counters;
use epaxos_observe::view::View;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::terms::id::ReplicaId;

/// Returns the counters of every replica and their sum. The names are stable; `docs/reference/metrics.md` lists
/// them.
pub fn to_json(view: &View) -> Value {
    let replicas: Vec<_> =
        view.ids().map(|id| replica_to_json(id, &view.replica(id).counters)).collect();
    let options = &view.config.options;
    json!({
        "cluster": {
            "replicas": view.config.replicas(),
            "fast_quorum": options.quorums.fast(),
            "slow_quorum": options.quorums.slow(),
            "thrifty": options.thrifty,
            "batch": view.config.batch,
            "reply_on": match options.reply_on {
                ReplyOn::Execute => "execute",
                ReplyOn::Commit => "commit",
            },
        },
        "total": view.total().to_json(),
        "replicas": replicas,
    })
}

/// Returns the counters of one replica, with its name.
pub fn replica_to_json(id: ReplicaId, counters: &Counters) -> Value {
    let mut json = counters.to_json();
    json["replica"] = json!(id.to_string());
    json
}
