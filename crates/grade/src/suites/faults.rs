//! The optional part: retransmission, idempotent handlers and recovery.

use std::time::Duration;

use crate::suites::random::{Faults, Workload, round};
use crate::suites::trial::{Checked, Stop, Test, Trial};
use epaxos_protocol::terms::message::{Envelope, MessageKind};

pub(crate) const TESTS: &[Test] = &[
    Test { claim: "duplicate and reordered messages change nothing", replicas: 5, run: duplicates },
    Test { claim: "lost requests and replies are repeated", replicas: 5, run: losses },
    Test {
        claim: "a majority goes on after the others have crashed",
        replicas: 5,
        run: minority_crashes,
    },
    Test {
        claim: "a replica learns a decision whose Commit was lost",
        replicas: 3,
        run: lost_commit,
    },
    Test {
        claim: "a recovery keeps the answered writes of a crashed leader",
        replicas: 5,
        run: leader_crashes,
    },
];

fn duplicates(trial: &mut Trial) -> Checked {
    trial.network.reorders = true;
    let faults = Faults { loss: 0, duplicates: 40 };
    (0..20).try_for_each(|_| round(trial, Workload::Store, faults))
}

fn losses(trial: &mut Trial) -> Checked {
    trial.patience = trial.patience.max(RECOVERY_LIMIT);
    let faults = Faults { loss: 30, duplicates: 0 };
    (0..4).try_for_each(|_| round(trial, Workload::Conflicting, faults))
}

/// A thrifty leader must turn to the replicas that remain.
fn minority_crashes(trial: &mut Trial) -> Checked {
    trial.patience = trial.patience.max(RECOVERY_LIMIT);
    let key = trial.new_key();
    for victim in trial.replicas().into_iter().take(2) {
        trial.crash(victim)?;
    }
    for at in trial.replicas() {
        let put = trial.put(&key);
        trial.request(at, vec![put]);
    }
    trial.read_everywhere(&[key]).map(drop)
}

fn lost_commit(trial: &mut Trial) -> Checked {
    trial.patience = trial.patience.max(RECOVERY_LIMIT);
    let key = trial.new_key();
    let put = trial.put(&key);
    let leader = trial.replicas()[0];
    trial.request(leader, vec![put]);
    let is_answered = trial.await_answers(|envelope| !is_commit(envelope))?;
    trial.settle(|envelope| !is_commit(envelope))?;
    trial.lose(is_commit)?;
    trial.read_everywhere(&[key])?;
    if is_answered {
        Ok(())
    } else {
        Err(Stop::NotReached("the write was not answered in time".to_owned()))
    }
}

/// The leader answers one write on the fast path and one after a conflict, and has begun a third.
/// Nobody receives its Commits.
fn leader_crashes(trial: &mut Trial) -> Checked {
    trial.patience = trial.patience.max(RECOVERY_LIMIT);
    trial.network.reorders = true;
    let keys = [trial.new_key(), trial.new_key(), trial.new_key()];
    let [contested, calm, unfinished] = &keys;
    let [leader, rival, ..] = trial.replicas()[..] else { unreachable!("five run") };
    let passes = |envelope: &Envelope| !is_commit(envelope) || envelope.id.sender != leader;
    // The rival's write is complete, but only its quorum knows of it.
    let put = trial.put(contested);
    trial.request(rival, vec![put]);
    let avoids_leader = |envelope: &Envelope| envelope.to != leader;
    trial.await_answers(avoids_leader)?;
    let writes = [trial.put(contested), trial.put(calm)];
    for put in writes {
        trial.propose(leader, vec![put])?;
    }
    let is_answered = trial.await_answers(passes)?;
    let put = trial.put(unfinished);
    trial.propose(leader, vec![put])?;
    let is_last = |envelope: &Envelope| envelope.message.kind() == MessageKind::PreAccept;
    if let Some(pre_accept) = trial.choose(is_last) {
        trial.deliver(&pre_accept)?;
    }
    trial.settle(|_| false)?;
    trial.crash(leader)?;
    trial.read_everywhere(&keys)?;
    if is_answered {
        Ok(())
    } else {
        Err(Stop::NotReached("the leader's writes were not answered in time".to_owned()))
    }
}

fn is_commit(envelope: &Envelope) -> bool {
    envelope.message.kind() == MessageKind::Commit
}

/// The assignment allows 20 seconds for a recovery.
const RECOVERY_LIMIT: Duration = Duration::from_secs(25);
