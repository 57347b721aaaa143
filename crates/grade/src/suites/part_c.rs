//! Part C: the order of execution, as clients see it.

mod order;
mod waiting;

use crate::finding::Finding;
use crate::suites::random::{Workload, rounds};
use crate::suites::trial::{Checked, Test, Trial};
use epaxos_protocol::terms::command::{Operation, Outcome};

pub(crate) const TESTS: &[Test] = &[
    Test { claim: "put, get, delete and batches act on one store", replicas: 5, run: one_store },
    Test {
        claim: "a read waits for the writes before it, also for indirect dependencies",
        replicas: 5,
        run: waiting::reads,
    },
    Test {
        claim: "all replicas execute a cycle in one order, by seq",
        replicas: 7,
        run: order::components,
    },
    Test {
        claim: "a long chain is executed when its first Commit arrives",
        replicas: 3,
        run: waiting::chains,
    },
    Test { claim: RANDOM, replicas: 3, run: rounds_and_read_cycles },
    Test { claim: RANDOM, replicas: 5, run: |trial| rounds(trial, 25, Workload::Store) },
];

const RANDOM: &str = "the store is linearizable while messages are late";

/// Random rounds rarely let a read close a cycle. With three replicas, a test can arrange it.
fn rounds_and_read_cycles(trial: &mut Trial) -> Checked {
    rounds(trial, 30, Workload::Store)?;
    order::cycles_through_a_read(trial)
}

fn one_store(trial: &mut Trial) -> Checked {
    let keys = [trial.new_key(), trial.new_key()];
    let [key, other] = &keys;
    trial.read_everywhere(&keys)?;
    let writes = [
        Operation::delete(key),
        trial.put(key),
        trial.put(key),
        Operation::put(key, ""),
        Operation::delete(key),
    ];
    for (write, at) in writes.into_iter().zip(trial.replicas()) {
        trial.request(at, vec![write]);
        trial.read_everywhere(&keys[..1])?;
    }
    let found = |value: &str| Outcome::Found(value.as_bytes().into());
    let batch = [
        (Operation::put(key, "a"), Outcome::Written),
        (Operation::get(key), found("a")),
        (Operation::put(other, "b"), Outcome::Written),
        (Operation::put(key, "c"), Outcome::Written),
        (Operation::get(key), found("c")),
        (Operation::get(other), found("b")),
        (Operation::delete(other), Outcome::Written),
        (Operation::get(other), Outcome::NotFound),
    ];
    check_batch(trial, &batch)?;
    trial.read_everywhere(&keys)?;
    calls_share_an_instance(trial)?;
    clients_leave(trial)
}

/// A replica that batches must give each call its own outcome.
fn calls_share_an_instance(trial: &mut Trial) -> Checked {
    let at = trial.replicas()[0];
    trial.situation = Some(format!("{CLIENTS} clients call {at} at once, each with its own key."));
    let keys: Vec<_> = (0..CLIENTS).map(|_| trial.new_key()).collect();
    for key in &keys {
        let put = trial.put(key);
        trial.request(at, vec![put]);
    }
    trial.finish()?;
    for key in &keys {
        trial.request(at, vec![Operation::get(key)]);
    }
    trial.finish().map(drop)
}

/// The clients of a write, a read and a batch cancel their calls before the commit.
fn clients_leave(trial: &mut Trial) -> Checked {
    let keys = [trial.new_key()];
    let [key] = &keys;
    let get = Operation::get(key);
    for operations in [vec![trial.put(key)], vec![get.clone()], vec![trial.put(key), get]] {
        let at = trial.replicas()[0];
        let first = &operations[0];
        trial.situation = Some(format!("The client of {first} leaves {at} before its answer."));
        trial.propose(at, operations)?;
        trial.cluster.cancel_requests();
        trial.rest(PAUSES_FOR_CANCELLATION)?;
        trial.settle(|_| true)?;
        // A write without an answer may take effect between the reads of one round, but not twice.
        trial.read_everywhere(&keys)?;
        trial.read_everywhere(&keys)?;
    }
    Ok(())
}

/// Checks that a batch is one instance, and has these outcomes.
fn check_batch(trial: &mut Trial, batch: &[(Operation, Outcome)]) -> Checked {
    let at = trial.replicas()[0];
    let operations: Vec<_> = batch.iter().map(|(operation, _)| operation.clone()).collect();
    let commands = trial.request(at, operations.clone());
    let answers = trial.finish()?;
    for ((number, command), (operation, expected)) in (1..).zip(&commands).zip(batch) {
        let outcome = &answers[&command.request];
        if outcome != expected {
            let sentence = format!(
                "{at} answered {operation} = {outcome} as operation {number} of a batch, whose order \
                 gives {expected}"
            );
            let instance =
                trial.cluster.origin(&command.request).and_then(|origin| origin.instance);
            return Err(Finding::from(sentence).by([at]).involving(instance).into());
        }
    }
    if trial.ledger().decisions().any(|(_, decision)| decision.payload.operations().eq(&operations))
    {
        return Ok(());
    }
    let sentence =
        format!("{at} did not propose the requests of a batch as one instance, in order");
    Err(Finding::from(sentence).by([at]).on(operations[0].key()).into())
}

const CLIENTS: usize = 30;

/// No message shows that a replica has noticed a cancellation.
const PAUSES_FOR_CANCELLATION: u32 = 20;
