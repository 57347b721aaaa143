//! Part C: the order of execution, as clients see it.

use std::time::{Duration, Instant};

use crate::grade::finding::Finding;
use crate::grade::rules::Ledger;
use crate::grade::suites::random::{Workload, rounds};
use crate::grade::suites::trial::{Checked, Stop, Test, Trial};
use epaxos_protocol::command::{Operation, Outcome};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::{Envelope, MessageKind};

pub const TESTS: &[Test] = &[
    Test { claim: "put, get, delete and batches act on one store", replicas: 5, run: one_store },
    Test {
        claim: "a read waits for the writes before it, also for indirect dependencies",
        replicas: 5,
        run: reads_wait,
    },
    Test { claim: "all replicas execute a cycle in one order, by seq", replicas: 5, run: cycles },
    Test {
        claim: "a long chain is executed when its first Commit arrives",
        replicas: 3,
        run: chain,
    },
    Test { claim: RANDOM, replicas: 3, run: |trial| rounds(trial, 30, Workload::Store) },
    Test { claim: RANDOM, replicas: 5, run: |trial| rounds(trial, 25, Workload::Store) },
];

const RANDOM: &str = "the store is linearizable while messages are late";

fn one_store(trial: &mut Trial) -> Checked {
    let keys = [trial.new_key(), trial.new_key()];
    let [key, other] = &keys;
    trial.read_everywhere(&keys)?;
    let writes = [trial.put(key), trial.put(key), Operation::put(key, ""), Operation::delete(key)];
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
    trial.read_everywhere(&keys).map(drop)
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
            return Err(Finding::about(operation.key(), sentence).into());
        }
    }
    let mut decisions = trial.ledger().instances().filter_map(|(_, own)| own.decision.as_ref());
    if decisions.any(|decision| decision.payload.operations().eq(&operations)) {
        return Ok(());
    }
    let sentence =
        format!("{at} did not propose the requests of a batch as one instance, in order");
    Err(Finding::about(operations[0].key(), sentence).into())
}

/// A write is answered, but its Commit is late at the reader. The read depends on it directly, or through
/// later instances whose Commits do arrive.
fn reads_wait(trial: &mut Trial) -> Checked {
    let mut reached = 0;
    for (write_kind, path) in (0..4).flat_map(|kind| (0..4).map(move |path| (kind, path))) {
        let keys = [trial.new_key(), trial.new_key()];
        let [key, other] = &keys;
        let [writer, follower, reader, ..] = trial.replicas()[..] else { unreachable!("five run") };
        let passes = |envelope: &Envelope| !is_commit(envelope, writer, reader);
        let first = trial.put(key);
        trial.request(writer, vec![first]);
        trial.finish()?;
        let write = match write_kind {
            0 => vec![trial.put(key)],
            1 => vec![Operation::delete(key)],
            2 => vec![trial.unrelated_put(), trial.put(key)],
            _ => vec![Operation::get(key), trial.put(key), Operation::get(key)],
        };
        trial.request(writer, write);
        reached += usize::from(trial.await_answers(passes)?);
        let (between, read) = match path {
            0 => (vec![], vec![Operation::get(key)]),
            1 => (vec![vec![trial.put(key), trial.put(other)]], vec![Operation::get(other)]),
            // The last slot of the follower's row stands for the earlier one, on which it does not depend.
            _ => (
                vec![vec![trial.put(key)], vec![trial.put(other)]],
                vec![Operation::get(other), Operation::get(key)],
            ),
        };
        for operations in between {
            trial.request(follower, operations);
            trial.await_answers(passes)?;
        }
        trial.propose(reader, read)?;
        trial.settle(passes)?;
        trial.read_everywhere(&keys)?;
    }
    if reached > 0 { Ok(()) } else { Err(Stop::NotReached("no write was answered in time")) }
}

/// Several leaders write one key at once. Each replica receives the Commits in its own order.
fn cycles(trial: &mut Trial) -> Checked {
    let mut has_cycle = false;
    for time in 0..20 {
        let key = trial.new_key();
        let replicas = trial.replicas();
        for at in replicas.into_iter().take(2 + time % 4) {
            let put = trial.put(&key);
            trial.propose(at, vec![put])?;
        }
        trial.settle(|envelope| envelope.message.kind() != MessageKind::Commit)?;
        let outcomes = trial.read_everywhere(std::slice::from_ref(&key))?;
        has_cycle |= check_last_write(trial.ledger(), &key, &outcomes[0])?;
    }
    if has_cycle { Ok(()) } else { Err(Stop::NotReached("no instances depended on each other")) }
}

/// Checks that the write whose value remains has the highest seq of its component. Returns whether that
/// component is a cycle.
fn check_last_write(ledger: &Ledger, key: &str, remains: &Outcome) -> Checked<bool> {
    let decided = ledger.instances().filter_map(|(id, own)| Some((id, own.decision.as_ref()?)));
    let mut writes: Vec<_> = decided
        .filter_map(|(id, decision)| {
            let (written, value) = decision.payload.operations().next()?.change()?;
            (**written == *key).then_some((id, decision.attributes, value == remains.value()))
        })
        .collect();
    let mut component: Vec<_> = writes.extract_if(.., |(.., is_last)| *is_last).collect();
    let Some(&(last, attributes, _)) = component.first() else { return Ok(false) };
    // The last write comes after all others, so those that depend on it share its component.
    while let Some(index) = writes
        .iter()
        .position(|(_, own, _)| component.iter().any(|(member, ..)| own.deps.contains(*member)))
    {
        component.push(writes.swap_remove(index));
    }
    let Some((other, higher, _)) = component.iter().find(|(_, own, _)| own.seq > attributes.seq)
    else {
        return Ok(component.len() > 1);
    };
    let sentence = format!(
        "order: {key} keeps the value of {last} with seq={}, but {other} of the same component has \
         seq={}, and comes after it",
        attributes.seq, higher.seq
    );
    Err(Finding::from(sentence).into())
}

/// One replica lacks the first Commit of a chain, in which each instance depends on the previous one.
fn chain(trial: &mut Trial) -> Checked {
    let [first, builder, late] = trial.replicas()[..] else { unreachable!("three run") };
    let passes = |envelope: &Envelope| !is_commit(envelope, first, late);
    let key = trial.new_key();
    // A simple replica searches the whole chain again after each Commit.
    trial.patience *= 4;
    let deadline = Instant::now() + CHAIN_TIME;
    let mut length = 0;
    while length < CHAIN_LENGTH && Instant::now() < deadline {
        let put = trial.put(&key);
        trial.request(if length == 0 { first } else { builder }, vec![put]);
        if !trial.await_answers(passes)? {
            break;
        }
        length += 1;
    }
    trial.propose(late, vec![Operation::get(&key)])?;
    trial.settle(passes)?;
    trial.read_everywhere(&[key])?;
    if length >= CHAIN_LENGTH_MIN {
        Ok(())
    } else {
        Err(Stop::NotReached("the chain stayed short"))
    }
}

fn is_commit(envelope: &Envelope, from: ReplicaId, to: ReplicaId) -> bool {
    envelope.message.kind() == MessageKind::Commit
        && envelope.id.sender == from
        && envelope.to == to
}

/// Short enough for a recursive search in Python, which allows 1,000 calls.
const CHAIN_LENGTH: usize = 150;

const CHAIN_LENGTH_MIN: usize = 10;

/// A replica with a timer for batches gets a shorter chain.
const CHAIN_TIME: Duration = Duration::from_secs(8);
