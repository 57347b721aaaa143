//! The replica whose knowledge the monitor shows by default.

use epaxos_core::{Cluster, ClusterConfig, ScriptCommand, Session, SimulatedCluster};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};

#[test]
fn the_leader_and_then_the_lowest_number_come_first() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    let mut session = Session::default();
    let mut run = |line: &str| {
        let command = ScriptCommand::parse(line).expect(line).expect(line);
        session.perform(&mut cluster, &command).expect(line);
        let view = cluster.view();
        (view.best_informed(InstanceId::new(ReplicaId(3), 0)), view.furthest())
    };
    assert_eq!(run("pause"), (None, ReplicaId(0)));
    assert_eq!(run("put x 1 @R3"), (Some(ReplicaId(3)), ReplicaId(0)));
    // The leader commits and executes first.
    assert_eq!(run("hold kind=Commit"), (Some(ReplicaId(3)), ReplicaId(0)));
    assert_eq!(run("step all"), (Some(ReplicaId(3)), ReplicaId(3)));
    // All replicas have executed it.
    run("release");
    run("step all");
    assert_eq!(run("run"), (Some(ReplicaId(3)), ReplicaId(0)));
}
