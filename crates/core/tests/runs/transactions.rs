//! The record of named writes keeps the results of transactions, and random runs reach them.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::counter::Counter;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation::random_run;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::stored_writes::KEPT_READ_BYTES_MAX;

use epaxos_testkit::size::{capped, sample};

/// Sends each line as the request with its number, each to the next replica. Returns the answers.
fn answers(requests: &[(u64, &str)]) -> Vec<String> {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let settle = ScriptCommand::parse("settle").unwrap().unwrap();
    for ((number, line), at) in requests.iter().zip((0..3).cycle()) {
        let operation = Operation::from_words(&line.split(' ').collect::<Vec<_>>()).unwrap();
        let command = Command { request: RequestId::named("ann", *number), operation };
        cluster.propose_commands(ReplicaId(at), vec![command]).unwrap();
        Session::default().perform(&mut cluster, &settle).unwrap();
    }
    let events = cluster.view().trace.iter().map(|line| line.to_json(3));
    let replies = events.filter(|event| event["event"] == "reply");
    replies.map(|event| event["value"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_repetition_gets_the_first_reads_unless_they_are_large() {
    let (take, large) = ("txn get a and del a", "v".repeat(KEPT_READ_BYTES_MAX));
    let found = answers(&[(1, "put a 1"), (2, take), (3, "put a 2"), (2, take), (4, "get a")]);
    assert_eq!(found, ["ok", "succeeded {a=1}", "ok", "succeeded {a=1}", "2"]);
    let found = answers(&[(1, &format!("put a {large}")), (2, take), (2, take)]);
    assert_eq!(found, ["ok", &format!("succeeded {{a={large}}}"), "succeeded {a=(omitted)}"]);
}

#[test]
fn scaled_random_runs_with_transactions_are_decided_and_right() {
    let plans: Vec<_> = (0..2_000)
        .map(|seed| Plan::from_seed(seed, None))
        .filter(|plan| plan.transactions)
        .collect();
    assert_eq!(plans.len(), 360);
    let mut repeated = 0;
    let mut installed = 0;
    for plan in sample(plans) {
        let run = random_run(&plan);
        assert_eq!(
            (run.finding, run.coverage[Counter::Undecided]),
            (None, 0),
            "seed {}",
            plan.seed
        );
        repeated += run.coverage[Counter::Repeated];
        installed += run.coverage[Counter::Installed];
    }
    assert!(repeated > capped(400) && installed > 0, "{repeated}, {installed}");
}
