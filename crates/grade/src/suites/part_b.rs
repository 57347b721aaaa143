//! Part B: slots, `seq` and `deps`, and both paths. The outcomes of operations do not count yet.

use crate::suites::random::{Workload, rounds};
use crate::suites::trial::{Checked, Stop, Test, Trial};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;

pub(crate) const TESTS: &[Test] = &[
    Test {
        claim: "an instance depends on the interfering ones before it",
        replicas: 5,
        run: pairs_interfere,
    },
    Test {
        claim: "after a conflict, a majority accepts the union of the replies",
        replicas: 5,
        run: |trial| leaders_conflict(trial, 10),
    },
    Test { claim: "the quorums grow with the cluster", replicas: 7, run: larger_quorums },
    Test { claim: RANDOM, replicas: 3, run: |trial| agreement(trial, 25) },
    Test { claim: RANDOM, replicas: 5, run: |trial| agreement(trial, 25) },
];

const RANDOM: &str = "replicas agree on the log while messages are late";

/// Each kind of operation follows each other one: at the same leader, and at one that lacks the Commit.
fn pairs_interfere(trial: &mut Trial) -> Checked {
    let kinds: [fn(&mut Trial, &str) -> Operation; 3] =
        [Trial::put, |_, key| Operation::get(key), |_, key| Operation::delete(key)];
    for (first, second) in kinds.iter().flat_map(|first| kinds.map(|second| (*first, second))) {
        for next in 0..2 {
            let replicas = trial.replicas();
            let key = trial.new_key();
            for (at, kind) in [(replicas[0], first), (replicas[next], second)] {
                let operation = kind(trial, &key);
                trial.propose(at, vec![operation])?;
                trial.settle(|envelope| envelope.message.kind() != MessageKind::Commit)?;
            }
            trial.finish()?;
        }
    }
    Ok(())
}

/// Several leaders write one key before any message moves. Each reply then arrives alone.
fn leaders_conflict(trial: &mut Trial, times: usize) -> Checked {
    for time in 0..times {
        let key = trial.new_key();
        let replicas = trial.replicas();
        let leaders = if time == 0 { replicas.len() } else { 2 + time % 3 };
        for at in &replicas[..leaders] {
            let put = trial.put(&key);
            trial.propose(*at, vec![put])?;
        }
        if time == 0 {
            // Each reply to this leader has a dependency that no other one has.
            trial.settle(|envelope| envelope.id.sender == replicas[0])?;
        }
        trial.settle(|_| true)?;
        trial.finish()?;
    }
    let has_conflict = trial.ledger().instances().any(|(_, instance)| {
        let proposed = instance.proposal.as_ref().map(|proposal| proposal.attributes);
        instance.replies.iter().any(|reply| Some(reply.attributes) != proposed)
    });
    if has_conflict {
        Ok(())
    } else {
        Err(Stop::NotReached("no reply differed from its proposal".to_owned()))
    }
}

/// Only from seven replicas on is a fast quorum more than a majority.
fn larger_quorums(trial: &mut Trial) -> Checked {
    for at in trial.replicas() {
        let put = trial.unrelated_put();
        trial.propose(at, vec![put])?;
        trial.settle(|_| true)?;
        trial.finish()?;
    }
    leaders_conflict(trial, 4)
}

/// Random rounds rarely have replies that differ from their proposal in one attribute alone.
fn agreement(trial: &mut Trial, count: usize) -> Checked {
    let replicas = trial.replicas();
    let leader = replicas[0];
    for peer in &replicas[1..] {
        // The leader's write gets the same seq at the peer, and other deps.
        let key = trial.new_key();
        let requests = [(leader, Operation::get(&key)), (leader, trial.put(&key))];
        behind_unknown_read(trial, *peer, requests)?;
        // Its read gets the same deps, and a higher seq.
        for writer in replicas.iter().filter(|writer| *writer != peer) {
            let key = trial.new_key();
            let requests = [(*writer, trial.put(&key)), (leader, Operation::get(&key))];
            behind_unknown_read(trial, *peer, requests)?;
        }
    }
    rounds(trial, count, Workload::Conflicting)
}

/// Proposes two operations on a key, while only `peer` knows of a read. The replies of `peer` arrive first.
fn behind_unknown_read(
    trial: &mut Trial,
    peer: ReplicaId,
    requests: [(ReplicaId, Operation); 2],
) -> Checked {
    trial.propose(peer, vec![Operation::get(requests[0].1.key())])?;
    for (at, operation) in requests {
        trial.propose(at, vec![operation])?;
        trial.wave(|envelope| envelope.id.sender == at, 1)?;
    }
    trial.settle(|envelope| envelope.id.sender == peer)?;
    trial.finish().map(drop)
}
