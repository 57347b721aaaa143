//! The options of a node.

use crate::node::BatchLimits;
use crate::terms::command::Key;

/// The options of a node, apart from those of its replica. The defaults are those of a server.
#[derive(Clone, Debug)]
pub struct NodeOptions {
    /// The size up to which the node combines requests.
    pub batch: BatchLimits,
    /// The number of the first message.
    pub first_message: u64,
    /// The number of the first anonymous request. [`Node::resume`](super::Node::resume) skips those that
    /// earlier processes have used, if they began with 0.
    pub first_request: u64,
    /// The key at which the replica panics once, for tests of crash handling.
    pub panic_key: Option<Key>,
    /// Whether the replica follows the rules of a server while its gate is not paused. Only a program that must
    /// repeat the steps of a script or a recording turns this off.
    pub server_mode: bool,
    /// Whether the node proposes the sweeps that free the deduplication records of deleted keys.
    pub proposes_sweeps: bool,
    /// Whether the program spreads the work of a large sweep over time, with `Node::continue_sweep`. Otherwise
    /// `Node::advance` does it when nothing else waits.
    pub paces_sweeps: bool,
}

impl Default for NodeOptions {
    fn default() -> Self {
        Self {
            batch: BatchLimits::SERVER,
            first_message: 0,
            first_request: 0,
            panic_key: None,
            server_mode: true,
            proposes_sweeps: true,
            paces_sweeps: false,
        }
    }
}
