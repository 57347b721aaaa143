//! A long run as a run tree.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;

/// Runs bursts of writes on five replicas, with 30 percent of the writes to one key, until the log
/// has `entries` steps.
pub fn long_run(entries: u64) -> RunTree {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    let mut run_tree = RunTree::new(ClusterConfig::new(5));
    let mut session = Session::default();
    while cluster.view().log.len() < entries {
        for line in ["burst 20 keys=50 conflict=30", "settle"] {
            let command = ScriptCommand::parse(line).expect("a command").expect("a command");
            session.perform(&mut cluster, &command).expect("the command is valid");
        }
        run_tree.record_steps(BranchId::MAIN, &cluster.view().log);
    }
    run_tree
}
