//! An instance waits for a dependency whose Commit is late, and is executed when it arrives.

use std::time::{Duration, Instant};

use crate::rules::{Instance, Ledger};
use crate::suites::trial::{Checked, Stop, Trial};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

/// How a read depends on a write.
#[derive(Clone, Copy)]
enum Path {
    Put,
    Delete,
    SecondOfBatch,
    BetweenReads,
    /// Through an instance whose Commit arrives.
    Indirect,
    /// Directly, and through a lower slot than its deps name.
    Both,
    /// Only through such a lower slot. The named slot is executed already.
    LowerSlot,
}

/// A write is answered, but its Commit is late at the reader. That also blocks the writer's replies, which a
/// thrifty reader may need, so each peer is the writer in turn.
pub(crate) fn reads(trial: &mut Trial) -> Checked {
    use Path::{BetweenReads, Both, Delete, Indirect, LowerSlot, Put, SecondOfBatch};
    let mut is_reached = false;
    for path in [Put, Delete, SecondOfBatch, BetweenReads, Indirect, Both, LowerSlot] {
        let mut peers = trial.replicas();
        let reader = peers.remove(0);
        for _ in 0..peers.len() {
            peers.rotate_left(1);
            is_reached |= read_after_write(trial, path, [peers[0], peers[1], reader])?;
        }
    }
    if is_reached {
        Ok(())
    } else {
        Err(Stop::NotReached("no write was answered in time".to_owned()))
    }
}

/// Returns whether the write was answered before the read.
fn read_after_write(
    trial: &mut Trial,
    path: Path,
    [writer, follower, reader]: [ReplicaId; 3],
) -> Checked<bool> {
    let keys = [trial.new_key(), trial.new_key(), trial.new_key()];
    let [key, second, third] = &keys;
    let get = Operation::get;
    let passes = |envelope: &Envelope| !is_commit(envelope, writer, reader);
    trial.situation = Some(format!(
        "{writer} writes {key}, and its Commit to {reader} is late. {reader} reads meanwhile."
    ));
    let first = trial.put(key);
    trial.request(writer, vec![first]);
    trial.finish()?;
    let write = match path {
        Path::Delete => vec![Operation::delete(key)],
        Path::SecondOfBatch => vec![trial.put(second), trial.put(key)],
        Path::BetweenReads => vec![get(key), trial.put(key), get(key)],
        _ => vec![trial.put(key)],
    };
    let is_answered = trial.perform(writer, write, passes)?;
    let (between, read) = match path {
        Path::Indirect => (vec![vec![trial.put(key), trial.put(second)]], vec![get(second)]),
        Path::Both => {
            (vec![vec![trial.put(key)], vec![trial.put(second)]], vec![get(second), get(key)])
        }
        Path::LowerSlot => (
            vec![vec![trial.put(key), trial.put(second)], vec![trial.put(third)]],
            vec![get(second), get(third)],
        ),
        _ => (vec![], vec![get(key)]),
    };
    if !between.is_empty() {
        trial.situation = Some(format!(
            "{follower} writes after {writer}, whose Commit to {reader} is late. {reader} reads \
             meanwhile, and must wait for the writes of both."
        ));
    }
    for operations in between {
        trial.perform(follower, operations, passes)?;
    }
    trial.propose(reader, read)?;
    trial.settle(passes)?;
    trial.read_everywhere(&keys[..1])?;
    Ok(is_answered)
}

/// One replica lacks the first Commit of a chain, in which each instance depends on the previous one.
pub(crate) fn chains(trial: &mut Trial) -> Checked {
    // A simple replica searches the whole chain again after each Commit.
    trial.patience *= 4;
    let key = trial.new_key();
    let links = (0..SHORT_CHAIN).map(|_| vec![trial.put(&key)]).collect();
    // The builder needs the late replica, so a slow one gets a shorter chain.
    let [builder, late, first] = leader_and_peers(trial)?;
    let chain = build_chain(trial, [first, builder, late], links, SHORT_CHAIN_TIME)?;
    trial.read_everywhere(&[key])?;
    if chain.length < SHORT_CHAIN { Err(stayed_short(chain.length)) } else { deep_chain(trial) }
}

/// A chain at the moment before its first Commit is released.
struct Chain {
    length: usize,
    /// Whether the late replica has shown that it has read the other Commits.
    is_read: bool,
    /// Whether it has left the read unanswered. It may have fetched the first decision from a peer.
    is_waiting: bool,
}

fn stayed_short(length: usize) -> Stop {
    not_seen(length, " in time")
}

fn not_seen(length: usize, rest: &str) -> Stop {
    Stop::NotReached(format!("the chain reached {length} of {DEEP_CHAIN} instances{rest}"))
}

/// Only neighbours share a key, so no search has a shortcut. A replica fails if it crashes, gives a wrong answer or
/// gives up, but not if it is slow.
fn deep_chain(trial: &mut Trial) -> Checked {
    let keys: Vec<_> = (0..=DEEP_CHAIN).map(|_| trial.new_key()).collect();
    let links =
        keys.windows(2).map(|pair| vec![trial.put(&pair[1]), trial.put(&pair[0])]).collect();
    // The read commits while the chain waits.
    let [late, builder, first] = leader_and_peers(trial)?;
    let Chain { length, is_read, is_waiting } =
        build_chain(trial, [first, builder, late], links, DEEP_CHAIN_TIME)?;
    let limit = trial.stretched(EXECUTION_TIME);
    if !trial.deliver_until(|_| true, |trial| trial.open_requests() == 0, limit)? {
        let unrelated = Operation::get(&trial.new_key());
        let probe = trial.request(late, vec![unrelated]).remove(0).request;
        let is_idle = |trial: &Trial| trial.cluster.origin(&probe).is_some();
        if trial.deliver_until(|_| true, is_idle, PROBE_TIME)? {
            trial.finish()?;
        }
    }
    trial.check_answers()?;
    if trial.open_requests() > 0 {
        Err(not_seen(length, &format!(", and {late} was still executing it")))
    } else if length < DEEP_CHAIN {
        Err(stayed_short(length.max(SHORT_CHAIN)))
    } else if !is_read {
        Err(not_seen(length, &format!(", but {late} had not read them in time")))
    } else if !is_waiting {
        Err(not_seen(length, &format!(", but {late} did not wait for the late Commit")))
    } else {
        Ok(())
    }
}

/// Returns a replica, a peer that it asks, and the third one.
fn leader_and_peers(trial: &mut Trial) -> Checked<[ReplicaId; 3]> {
    let [leader, one, other] = trial.replicas()[..] else { unreachable!("three run") };
    let put = trial.unrelated_put();
    trial.propose(leader, vec![put])?;
    let is_asked = trial
        .network
        .held()
        .iter()
        .any(|own| own.to == one && own.message.kind() == MessageKind::PreAccept);
    trial.finish()?;
    Ok(if is_asked { [leader, one, other] } else { [leader, other, one] })
}

/// Commits as many links as time allows, and reads the last one at the replica that lacks the first.
fn build_chain(
    trial: &mut Trial,
    [first, builder, late]: [ReplicaId; 3],
    links: Vec<Vec<Operation>>,
    limit: Duration,
) -> Checked<Chain> {
    let passes = |envelope: &Envelope| !is_commit(envelope, first, late);
    trial.situation = Some(format!(
        "A Commit from {first} to {late} is late, and a chain of up to {} instances depends on it.",
        links.len()
    ));
    let deadline = Instant::now() + trial.stretched(limit);
    let mut length = 0;
    let mut write = links[0][0].clone();
    for link in links {
        write = link[0].clone();
        trial.request(if length == 0 { first } else { builder }, link);
        if !trial.await_answers(passes)? {
            break;
        }
        length += 1;
        if Instant::now() > deadline {
            break;
        }
    }
    let read = Operation::get(write.key());
    trial.propose(late, vec![read.clone()])?;
    // The first Commit has a link of its own, on which it would overtake the backlog of a slow replica.
    let is_read = |trial: &Trial| has_read_chain(trial.ledger(), late, &write, &read);
    trial.deliver_until(passes, is_read, deadline.saturating_duration_since(Instant::now()))?;
    trial.settle(passes)?;
    Ok(Chain { length, is_read: is_read(trial), is_waiting: trial.open_requests() > 0 })
}

/// Returns whether the late replica has reacted to a message that follows the chain on the builder's link: to the
/// PreAccept of the last write, or to the reply for its own read. Its other link is blocked.
fn has_read_chain(ledger: &Ledger, late: ReplicaId, write: &Operation, read: &Operation) -> bool {
    let has_replied = |write: &Instance| write.replies.iter().any(|reply| reply.from == late);
    let has_quorum = |read: &Instance| read.decision.is_some() || !read.accepts.is_empty();
    ledger.last_with(write).is_some_and(has_replied)
        || ledger.last_with(read).is_some_and(has_quorum)
}

fn is_commit(envelope: &Envelope, from: ReplicaId, to: ReplicaId) -> bool {
    envelope.message.kind() == MessageKind::Commit
        && envelope.id.sender == from
        && envelope.to == to
}

/// Even a simple replica executes this many in time.
const SHORT_CHAIN: usize = 150;

/// Too deep for a recursive search in Python, which allows 1,000 calls.
const DEEP_CHAIN: usize = 1_050;

/// A replica with a timer for batches gets a shorter chain.
const SHORT_CHAIN_TIME: Duration = Duration::from_secs(6);
const DEEP_CHAIN_TIME: Duration = Duration::from_secs(40);

/// The time after which an unrelated read finds out whether a replica still works on the deep chain.
const EXECUTION_TIME: Duration = Duration::from_secs(4);
const PROBE_TIME: Duration = Duration::from_secs(1);
