//! Mutations of truncation, snapshots and the fence.

use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::membership::MembershipRules;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::message::SnapshotContent;

use super::STANDARD;

/// A replica truncates instances that others have not executed.
pub const TRUNCATE_EARLY: Rules =
    Rules { name: "truncate-early", truncates: |own, _| *own, ..STANDARD };

/// A replica forgets a key while others keep its instances.
pub const FORGET_KEYS_EARLY: Rules =
    Rules { name: "forget-keys-early", forgets_keys: |own, _| *own, ..STANDARD };

/// Commands do not depend on instances that were truncated despite a lagging replica.
pub const NO_FENCE: Rules = Rules { name: "no-fence", fence: |_| &Dependencies::NONE, ..STANDARD };

/// Commands depend on instances that are truncated despite a lagging replica only until the truncation.
pub const SHORT_FENCE: Rules = Rules {
    name: "short-fence",
    fence: |durable| {
        let is_truncated = durable.truncated.covers(&durable.fence);
        if is_truncated { &Dependencies::NONE } else { &durable.fence }
    },
    ..STANDARD
};

/// A replica installs a snapshot without the writes of named clients.
pub const SNAPSHOT_WITHOUT_REQUESTS: Rules = Rules {
    name: "snapshot-without-requests",
    takes_over: |content| SnapshotContent { writes: Vec::new(), ..content },
    ..STANDARD
};

/// A replica installs a snapshot without the executed instances that are not truncated.
pub const SNAPSHOT_WITHOUT_LOG: Rules = Rules {
    name: "snapshot-without-log",
    takes_over: |content| SnapshotContent { executed: Vec::new(), ..content },
    ..STANDARD
};

/// After the installation of a snapshot, a replica takes part in all recoveries.
pub const HIDE_CONFLICT: Rules =
    Rules { name: "hide-conflict", may_hide_conflict: |_, _| false, ..STANDARD };

/// Rule D6 exempts a replica among five as it does among three. Without a membership change, only a replica in server
/// mode follows that rule.
pub const D6_AMONG_FIVE: Rules = Rules {
    name: "d6-among-five",
    membership: MembershipRules {
        may_withhold: |own, id, replicas| id.replica != own && replicas > 5,
        ..STANDARD.membership
    },
    ..STANDARD
};

/// A replica forgets keys without extending its fence.
pub const UNFENCED_KEYS: Rules = Rules {
    name: "unfenced-keys",
    extends_fence: Rules::UNSAFE_FORGETTING.extends_fence,
    ..STANDARD
};

/// The fence ends when all replicas have truncated its instances.
pub const FENCE_ENDS: Rules =
    Rules { name: "fence-ends", ends_fence: Rules::UNSAFE_FORGETTING.ends_fence, ..STANDARD };

/// A proposal does not depend on the instances that its leader has truncated.
pub const BARE_PROPOSALS: Rules = Rules {
    name: "bare-proposals",
    covers_fences: Rules::UNSAFE_FORGETTING.covers_fences,
    ..STANDARD
};

/// A validation does not look for conflicts again after the last reply.
pub const NO_LATE_CONFLICTS: Rules = Rules {
    name: "no-late-conflicts",
    adds_late_conflict: Rules::UNSAFE_FORGETTING.adds_late_conflict,
    ..STANDARD
};
