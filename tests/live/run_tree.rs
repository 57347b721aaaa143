//! Records the run of a live cluster, as a monitor does.

use std::sync::{Arc, Mutex};

use epaxos_core::control::cluster::Cluster;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_server::live::cluster::LiveCluster;

/// Returns a tree whose main branch receives all further events of the cluster.
pub fn record(cluster: &mut LiveCluster) -> Arc<Mutex<RunTree>> {
    let run_tree = Arc::new(Mutex::new(RunTree::new(cluster.view().config.clone())));
    let shared = run_tree.clone();
    cluster.on_events(move |event, view| {
        let mut run_tree = shared.lock().unwrap();
        run_tree.record_event(BranchId::MAIN, event);
        run_tree.record_steps(BranchId::MAIN, &view.log);
    });
    run_tree
}
