//! Starts and controls clusters in the process of the test.

use std::sync::{Arc, Mutex};

use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::timeline::branch_format::{BranchFormat, known};
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::ScriptResult;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::live::cluster::LiveCluster;
use epaxos_server::live::embedded::EmbeddedCluster;
use epaxos_server::live::remote::AttachOptions;
use epaxos_server::replica::driver::UserOperation;
use epaxos_server::replica::event_throttle::Subscriber;
use epaxos_server::{AccessPolicy, ClusterOptions, StartError};
use tokio::runtime::Handle;

use crate::limits;
use crate::waiting::wait_for;

/// Returns the options for many commands without a crash. On a busy machine, they would outlast the recovery timer,
/// and their recoveries would multiply the work.
pub fn without_recovery(replicas: usize) -> ClusterOptions {
    ClusterOptions { recover_after: None, ..ClusterOptions::embedded(replicas) }
}

/// Tests call replicas with clients of their own, and from other processes.
fn open_to_tests(options: &ClusterOptions) -> ClusterOptions {
    let is_private = options.endpoints.is_none() && options.access == AccessPolicy::Local;
    let access = if is_private { AccessPolicy::Everyone } else { options.access.clone() };
    ClusterOptions { access, ..options.clone() }
}

/// Starts replicas that no monitor observes.
pub fn start(options: &ClusterOptions) -> EmbeddedCluster {
    start_embedded(options, None).expect("the loopback has free ports")
}

/// Starts replicas on the current runtime, under the [`limits`] of a test.
pub fn start_embedded(
    options: &ClusterOptions,
    subscriber: Option<Subscriber>,
) -> Result<EmbeddedCluster, StartError> {
    limits::apply();
    EmbeddedCluster::start(&open_to_tests(options), subscriber, &Handle::current())
}

/// Starts replicas with a monitor, under the [`limits`] of a test.
pub fn start_live(options: &ClusterOptions, lockstep: bool) -> Result<LiveCluster, StartError> {
    limits::apply();
    LiveCluster::start(&open_to_tests(options), lockstep)
}

/// Pauses or resumes the delivery of messages between the replicas.
pub async fn set_paused(cluster: &EmbeddedCluster, paused: bool) {
    for replica in ReplicaId::all(cluster.config().replicas()) {
        let conditions = NetworkConditions { paused, ..NetworkConditions::default() };
        let operation = UserOperation::SetConditions(conditions.into());
        cluster.control(replica, operation).await.expect("the replica is up");
    }
}

/// Attaches a monitor with this name.
pub fn attach(endpoints: &[String], name: &str, read_only: bool) -> LiveCluster {
    let (endpoints, name) = (endpoints.to_vec(), name.to_owned());
    let options = AttachOptions { endpoints, credentials: None, read_only, name };
    LiveCluster::attach(&options, false).expect("the cluster runs")
}

/// Executes the lines of a script in a session. Returns their output, or the first error.
pub fn perform_in(session: &mut Session, cluster: &mut LiveCluster, script: &str) -> ScriptResult {
    let mut output = Vec::new();
    for (_, command) in Script::parse(script).expect(script).commands {
        output.extend(session.perform(cluster, &command)?);
    }
    Ok(output)
}

/// Like [`perform_in`], in a new session that has seen all reports so far.
pub fn try_perform(cluster: &mut LiveCluster, script: &str) -> ScriptResult {
    cluster.drain_inbox();
    perform_in(&mut Session::default(), cluster, script)
}

/// Executes a script that must succeed.
#[track_caller]
pub fn perform(cluster: &mut LiveCluster, script: &str) -> Vec<String> {
    try_perform(cluster, script).expect(script)
}

/// Checks that a script fails for this reason.
#[track_caller]
pub fn refused(cluster: &mut LiveCluster, script: &str, reason: &str) {
    let error = try_perform(cluster, script).expect_err(script);
    assert!(error.contains(reason), "{error}");
}

/// Lets the cluster and its load run until the view meets a condition.
pub fn run_until(cluster: &mut LiveCluster, what: &str, is_done: impl Fn(&View) -> bool) {
    wait_for(what, || {
        perform(cluster, "sleep 30ms");
        is_done(cluster.view()).then_some(())
    });
}

/// Waits until the view shows `size` working members in an epoch.
pub fn reach(cluster: &mut LiveCluster, epoch: u64, size: usize) {
    run_until(cluster, &format!("epoch {epoch}"), |view| {
        let is_in = |id: &ReplicaId| {
            view.replica(*id).serves(*id) && view.replica(*id).membership.number() == epoch
        };
        view.ids().filter(is_in).count() == size
    });
}

/// Writes a new key at a replica, and waits until all working members have it, and the same store.
pub fn converge(cluster: &mut LiveCluster, key: &str, at: u8) {
    perform(cluster, &format!("put {key} 1 @R{at}"));
    run_until(cluster, key, |view| {
        let store = &view.replica(ReplicaId(at)).store;
        let mut working = view.ids().filter(|id| view.replica(*id).serves(*id));
        store.get(key).is_some() && working.all(|id| view.replica(id).store == *store)
    });
}

/// Ends a cluster, and checks that time travel and a recording repeat all its steps.
pub fn check_replay(cluster: LiveCluster, run_tree: &Mutex<RunTree>) -> RunTree {
    let view = cluster.shutdown();
    let mut run_tree = run_tree.lock().unwrap().clone();
    assert_eq!((run_tree.main().ended, run_tree.main().len()), (None, view.log.len()));
    let replayed = run_tree.at(BranchId::MAIN, u64::MAX).expect("the run is reproducible");
    assert_eq!(known(replayed.view()), known(&view));
    let recording = BranchFormat::Recording.write(&run_tree, BranchId::MAIN).expect("a run");
    let mut recorded = Recorded::read(recording.as_bytes()).expect("a recording");
    assert_eq!(recorded.damage, None);
    assert_eq!(recorded.verify(), Ok(()));
    run_tree
}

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
