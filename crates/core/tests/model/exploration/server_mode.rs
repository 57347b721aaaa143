//! Models of replicas in server mode, which keep their ballots, mark peers as silent, and follow rule D6.

use std::time::Duration;

use epaxos_protocol::replica::Deviation::{FollowedD6, KeptBallot, MarkedSilent};
use epaxos_protocol::replica::{Deviation, Input};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::message::{Message, MessageKind};
use epaxos_protocol::util::thresholds::Threshold;
use stateright::{Checker, Model};

use super::{ALWAYS, R0, R2, SmallCluster, State, two_writes};

const R1: ReplicaId = ReplicaId(1);

/// The instance that R0 holds from before its snapshot.
const HELD: InstanceId = InstanceId { replica: R2, slot: 1 };

/// Explores all runs of replicas in server mode. Compares the number of states and the rules that have made a difference
/// with the expected ones.
fn check_in_server_mode(mut model: SmallCluster, states: usize, deviations: &[Deviation]) {
    model.options.is_in_server_mode = true;
    let checker = model.checker().threads(2).spawn_dfs().join();
    for property in ALWAYS {
        checker.assert_no_discovery(property);
    }
    for property in ["a recovered command", "a no-op"] {
        checker.assert_any_discovery(property);
    }
    let found = checker.model().deviations.lock().unwrap().clone();
    assert_eq!((Vec::from_iter(found), checker.unique_state_count()), (deviations.into(), states));
}

fn retransmit_soon(model: &mut SmallCluster) {
    model.options.timeouts.resend = Duration::from_millis(100);
    model.options.timeouts.resend_max = Duration::from_millis(100);
}

/// R2 recovers, and retransmits so often that a replica outside server mode would take a higher ballot.
fn retransmitting() -> SmallCluster {
    let mut model = SmallCluster::new(3, two_writes(0, 1));
    model.wakes = vec![0, 0, 3];
    retransmit_soon(&mut model);
    model.options.thresholds.set(Threshold::RecoveryResends, 1).unwrap();
    model
}

/// R0 holds a write of R2 from before its snapshot, and recovers it only because of rule D6. R1 writes the same key.
/// Random runs of three replicas almost never reach this state.
fn after_a_snapshot() -> SmallCluster {
    let mut proposals = vec![(2, Operation::put("a", "0")), (1, Operation::put("b", "0"))];
    proposals.extend(two_writes(2, 1));
    let mut model = SmallCluster::new(3, proposals);
    model.wakes = vec![1, 0, 0];
    retransmit_soon(&mut model);
    model.prelude = lag_in_turn;
    model.options.thrifty = false;
    let retention = &mut model.options.retention;
    retention.gossip_every = 1;
    retention.retain = 0;
    retention.max_lag = 0;
    model
}

#[test]
fn a_recovery_keeps_its_ballot_after_the_loss_of_a_leader() {
    let model = SmallCluster { lost: vec![R0], ..retransmitting() };
    check_in_server_mode(model, 399, &[KeptBallot, MarkedSilent]);
}

#[test]
#[ignore = "long"]
fn long_a_holder_with_a_snapshot_recovers_after_the_loss_of_the_leader() {
    let model = SmallCluster { lost: vec![R2], wakes: vec![1, 1, 0], ..after_a_snapshot() };
    check_in_server_mode(model, 2_093, &[MarkedSilent, FollowedD6]);
}

/// The leader may be lost at any time. These runs are too numerous, so the number of states is limited.
#[test]
#[ignore = "takes about a minute"]
fn servers_that_may_lose_a_leader_within_a_limit() {
    for (mut model, leader) in [(retransmitting(), R0), (after_a_snapshot(), R2)] {
        model.may_lose = Some(leader);
        model.options.is_in_server_mode = true;
        let checker = model.checker().threads(2).target_state_count(1_500_000).spawn_dfs().join();
        for property in ALWAYS {
            checker.assert_no_discovery(property);
        }
        checker.assert_any_discovery("a recovered command");
    }
}

/// Lets R0 install a snapshot with an instance that R2 has not executed, after it has pre-accepted a write of R2.
fn lag_in_turn(model: &SmallCluster, state: &mut State) {
    use MessageKind::{
        Commit, Executed, FetchSnapshot, PreAccept, PreAcceptReply, SnapshotPart, Truncated,
    };

    let truncate = |state: &mut State, proposal, leader, peer| {
        model.propose(state, proposal);
        deliver(model, state, (leader, peer), PreAccept);
        deliver(model, state, (peer, leader), PreAcceptReply);
        deliver(model, state, (leader, peer), Commit);
        deliver(model, state, (peer, leader), Executed);
    };
    truncate(state, 0, R2, R1);
    model.propose(state, 2);
    // R0 misses the first write.
    state.sent.retain(|(.., message)| message.instance() == HELD);
    deliver(model, state, (R2, R0), PreAccept);
    deliver(model, state, (R0, R2), PreAcceptReply);
    truncate(state, 1, R1, R0);
    deliver(model, state, (R2, R0), Truncated);
    // R0 first asks R2 for a snapshot, and then R1.
    model.wake(state, R0);
    model.wake(state, R0);
    deliver(model, state, (R0, R1), FetchSnapshot);
    deliver(model, state, (R1, R0), SnapshotPart);
    // Only the messages about the held write are still on their way.
    state.sent.retain(|(.., message)| message.instance() == HELD);
    assert_ne!(state.hosts[R0.index()].durable().installed, Dependencies::NONE);
}

/// Delivers and removes the messages of a kind on a link.
fn deliver(
    model: &SmallCluster,
    state: &mut State,
    (from, to): (ReplicaId, ReplicaId),
    kind: MessageKind,
) {
    let chosen =
        state.sent.extract_if(.., |sent| (sent.0, sent.1, sent.2.kind()) == (from, to, kind));
    let chosen: Vec<_> = chosen.map(|(.., message)| Message::clone(&message)).collect();
    assert!(!chosen.is_empty(), "{from} has sent no {kind:?} to {to}");
    for message in chosen {
        model.step(state, to, Input::Receive { from, message });
    }
}
