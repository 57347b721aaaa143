//! Part B: slots, `seq` and `deps`, and both paths. The outcomes of operations do not count yet.

use crate::grade::rules::Instance;
use crate::grade::suites::random::{Workload, rounds};
use crate::grade::suites::trial::{Checked, Stop, Test, Trial};
use epaxos_protocol::command::Operation;
use epaxos_protocol::message::MessageKind;

pub const TESTS: &[Test] = &[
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
    Test { claim: RANDOM, replicas: 3, run: until_only_seq_differs },
    Test { claim: RANDOM, replicas: 5, run: |trial| rounds(trial, 30, Workload::Conflicting) },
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
        for at in replicas.into_iter().take(2 + time % 3) {
            let put = trial.put(&key);
            trial.propose(at, vec![put])?;
        }
        trial.trickle()?;
        trial.finish()?;
    }
    let has_conflict = trial.ledger().instances().any(|(_, instance)| {
        let proposed = instance.proposal.as_ref().map(|proposal| proposal.attributes);
        instance.replies.iter().any(|reply| Some(reply.attributes) != proposed)
    });
    if has_conflict { Ok(()) } else { Err(Stop::NotReached("no reply differed from its proposal")) }
}

/// Only from seven replicas on is a fast quorum more than a majority.
fn larger_quorums(trial: &mut Trial) -> Checked {
    for at in trial.replicas() {
        let put = trial.unrelated_put();
        trial.propose(at, vec![put])?;
        trial.trickle()?;
        trial.finish()?;
    }
    leaders_conflict(trial, 4)
}

/// Replies rarely differ from their proposal in seq alone, so the rounds go on for a while until some do.
fn until_only_seq_differs(trial: &mut Trial) -> Checked {
    let differs = |instance: &Instance| {
        let Some(proposal) = &instance.proposal else { return false };
        let mut replies = instance.replies.iter().map(|reply| reply.attributes);
        replies.clone().all(|reply| reply.deps == proposal.attributes.deps)
            && replies.any(|reply| reply.seq != proposal.attributes.seq)
    };
    rounds(trial, 20, Workload::Conflicting)?;
    for _ in 0..60 {
        if trial.ledger().instances().any(|(_, instance)| differs(instance)) {
            break;
        }
        rounds(trial, 1, Workload::Conflicting)?;
    }
    Ok(())
}
