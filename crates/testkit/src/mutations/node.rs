//! Mutations of the node around the replica.

use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::node::NodeRules;
use epaxos_protocol::terms::message::MessageKind;

use super::STANDARD;

/// Returns the correct rules of the replica, with these rules of its node.
const fn of_node(name: &'static str, node: NodeRules) -> Rules {
    Rules { name, node, ..STANDARD }
}

/// An output leaves while the write that it waits for is still running.
pub const RELEASE_DURING_WRITE: Rules = of_node(
    "release-during-write",
    NodeRules { is_stored: |entry, stored| entry <= stored + 1, ..STANDARD.node },
);

/// Answers do not wait for the disk.
pub const ANSWER_EARLY: Rules =
    of_node("answer-early", NodeRules { answer_waits: false, ..STANDARD.node });

/// Every PreAccept leaves early, whatever the disk contains.
pub const ALL_PROPOSALS_EARLY: Rules = of_node(
    "all-proposals-early",
    NodeRules { leaves_early: |_, sent, _| sent.kind() == MessageKind::PreAccept, ..STANDARD.node },
);

/// An entry permits early proposals before it is stored.
pub const RESERVE_BEFORE_WRITE: Rules =
    of_node("reserve-before-write", NodeRules { permits_early: |_, _| true, ..STANDARD.node });

/// The batcher divides the batch of a client between instances.
pub const SPLIT_BATCHES: Rules =
    of_node("split-batches", NodeRules { keeps_batches: false, ..STANDARD.node });

/// In a split batch, a clean request passes a contended one with the same key.
pub const SPLIT_REORDERS: Rules =
    of_node("split-reorders", NodeRules { split_keeps_order: false, ..STANDARD.node });

/// A recovery without a quorum starts again and again, in ever higher ballots.
pub const RESTLESS_RECOVERY: Rules =
    of_node("restless-recovery", NodeRules { is_in_server_mode: |_| false, ..STANDARD.node });

/// The gate gives a duplicate the name of its original.
pub const SAME_NAME: Rules =
    of_node("same-name", NodeRules { next_copy: |last| last, ..STANDARD.node });
