//! The counters of simulated runs.

use strum::{EnumCount, IntoStaticStr, VariantArray};

/// Something that runs count. Its name is that in the report of a search.
#[derive(EnumCount, VariantArray, IntoStaticStr, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counter {
    /// Completed runs.
    #[strum(serialize = "schedules")]
    Schedules,
    /// Steps of all replicas.
    #[strum(serialize = "steps")]
    Steps,
    /// Instances committed on the fast path.
    #[strum(serialize = "fast commits")]
    FastCommits,
    /// Instances committed on the slow path.
    #[strum(serialize = "slow commits")]
    SlowCommits,
    /// Recoveries started.
    #[strum(serialize = "recoveries")]
    Recoveries,
    /// Instances that a recovery committed.
    #[strum(serialize = "recovered commits")]
    Recovered,
    /// Executions of no-ops, at any replica.
    #[strum(serialize = "no-ops executed")]
    Noops,
    /// Instances that repeat commands whose first instance was committed as a no-op.
    #[strum(serialize = "proposed again")]
    ProposedAgain,
    /// Executions of components with more than one instance, at any replica.
    #[strum(serialize = "components over 1")]
    Components,
    /// The size of the largest component.
    #[strum(serialize = "largest component")]
    LargestComponent,
    /// Times that an instance waited for another one of which the replica had received no message.
    #[strum(serialize = "blips")]
    Blips,
    /// Lost messages.
    #[strum(serialize = "messages lost")]
    Dropped,
    /// Duplicated messages.
    #[strum(serialize = "messages duplicated")]
    Duplicated,
    /// Crashes.
    #[strum(serialize = "crashes")]
    Crashes,
    /// Restarts.
    #[strum(serialize = "restarts")]
    Restarts,
    /// Fired timers.
    #[strum(serialize = "timers")]
    Timers,
    /// Truncations.
    #[strum(serialize = "truncated")]
    Truncations,
    /// Truncations that did not wait for all replicas.
    #[strum(serialize = "truncated despite lag")]
    PartialTruncations,
    /// Times that a replica discovered that it lags.
    #[strum(serialize = "lagging")]
    Lagging,
    /// Times that such a replica caught up.
    #[strum(serialize = "caught up")]
    CaughtUp,
    /// Snapshots that lagging replicas installed.
    #[strum(serialize = "snapshots installed")]
    Installed,
    /// Requests that a replica received again.
    #[strum(serialize = "requests repeated")]
    Repeated,
    /// Fetch messages for missing decisions.
    #[strum(serialize = "fetches")]
    Fetches,
    /// Times that a leader held commands back.
    #[strum(serialize = "held back")]
    HeldBack,
    /// Batches that a node has split.
    #[strum(serialize = "batches split")]
    Splits,
    /// Reports of unreachable replicas.
    #[strum(serialize = "unreachable reported")]
    Suspicions,
    /// Runs with a steady load.
    #[strum(serialize = "steady loads")]
    SteadyLoads,
    /// Runs in which a majority had to serve while the other faults stayed.
    #[strum(serialize = "runs with lasting faults")]
    Lasting,
    /// Those of them in which it did not, because a replica withholds.
    #[strum(serialize = "excused, withholding")]
    ExcusedWithholding,
    /// The same for a replica at its memory limit, and runs that end with one full of withheld instances.
    #[strum(serialize = "excused, memory limit")]
    ExcusedMemoryLimit,
    /// The same for two lagging replicas.
    #[strum(serialize = "excused, two lagging")]
    ExcusedTwoLagging,
    /// Withheld instances that a replica has pointed out to its peers.
    #[strum(serialize = "withheld and pointed out")]
    PointedOut,
    /// Runs that have established a new epoch.
    #[strum(serialize = "runs with a change")]
    Changed,
    /// Those of them whose disks store changes late, and lose the rest in a crash.
    #[strum(serialize = "changed with late disks")]
    ChangedWithLateDisks,
    /// Established epochs after the first one of a run.
    #[strum(serialize = "established epochs")]
    Epochs,
    /// Lost disks.
    #[strum(serialize = "lost disks")]
    Wipes,
    /// No-ops beyond a cut, at any replica.
    #[strum(serialize = "no-ops beyond a cut")]
    Voided,
    /// Starts of an epoch with a snapshot.
    #[strum(serialize = "starts from a snapshot")]
    Entered,
    /// Histories of a key for which the linearizability check reached no verdict.
    #[strum(serialize = "histories undecided")]
    Undecided,
}
