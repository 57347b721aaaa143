//! The part of a replica's state that must survive a crash.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::terms::attributes::Dependencies;
use crate::terms::epoch::Membership;
use crate::terms::instance::Instance;
use crate::terms::instance_space::Rows;

/// The state that must survive a crash. A replica that loses any of it may contradict its own
/// votes, and must not rejoin the cluster under the same ID.
///
/// [`Replica::step`](crate::replica::Replica::step) changes this state before it appends the messages that depend on the change. A
/// host is therefore safe if it stores the state before it carries out the outputs of the step.
///
/// The key-value store and the outcomes of client requests are not included: a restarted replica
/// rebuilds them by executing its log again. This is impossible once the replica has truncated its
/// log, and unsafe once other replicas may have truncated theirs. From then on [`DurableStore`](crate::replica::DurableStore)
/// must survive as well.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Durable {
    /// The log.
    pub instances: Rows<Instance>,
    /// The slot of the next instance that this replica leads. The replica never reuses a slot.
    pub next_slot: u64,
    /// For each row, the executed prefix that this replica has removed from its log.
    pub truncated: Dependencies,
    /// Dependencies of every instance that this replica leads or pre-accepts. They cover all instances
    /// that it may have known and that its conflict index lacks: those of forgotten keys, all truncated
    /// ones after a restart or a snapshot, and the reserved slots after a crash. They also cover the
    /// instances that it truncates without a lagging replica (see `replica/lagging.rs`). The fence only
    /// grows.
    pub fence: Dependencies,
    /// For each replica, the prefixes that it has reported as executed.
    pub executed_by: Vec<Dependencies>,
    /// Whether this replica has reported its executed prefixes to other replicas. They may truncate
    /// these prefixes from then on, and an instance that they recover need not depend on them. This
    /// replica must therefore never execute those instances again. Also set if the store began with a backup.
    pub has_reported: bool,
    /// The prefixes that this replica has taken over with a snapshot, although it may never have known
    /// all their instances. While another replica has not executed them, this replica cannot tell
    /// whether they conflict with an older instance, and takes no part in the recovery of an older
    /// one. `NONE` when all replicas have executed them.
    pub installed: Dependencies,
    /// The epoch, and the promises in its change. `None` stands for [`Membership::FOUNDER`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub membership: Option<Arc<Membership>>,
}

impl Durable {
    /// Returns the state of a new replica in a cluster of `replicas`.
    pub fn new(replicas: usize) -> Self {
        let none = Dependencies::NONE;
        Self {
            instances: Rows::new(replicas),
            next_slot: 0,
            truncated: none,
            fence: none,
            executed_by: vec![none; replicas],
            has_reported: false,
            installed: none,
            membership: None,
        }
    }

    /// Returns what the replica has stored about the members.
    #[inline]
    pub fn membership(&self) -> &Membership {
        static FOUNDER: Membership = Membership::FOUNDER;
        self.membership.as_deref().unwrap_or(&FOUNDER)
    }

    /// Whether the store must survive a crash, since the log can no longer rebuild it.
    pub fn keeps_store(&self) -> bool {
        self.has_reported || self.truncated != Dependencies::NONE || self.membership.is_some()
    }
}
