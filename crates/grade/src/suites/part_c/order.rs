//! Every replica finds the same components, and orders each by the decided seq.

use crate::finding::Finding;
use crate::rules::Ledger;
use crate::suites::trial::{Checked, Stop, Trial};
use epaxos_analysis::check::Property;
use epaxos_protocol::terms::command::{Operation, Outcome};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

pub(crate) fn components(trial: &mut Trial) -> Checked {
    // The situations with the fewest possible causes of a failure come first.
    let mut has_cycle = write_one_key(trial, 2)? | write_one_key(trial, 2)?;
    // Whoever also writes this key gets a high seq.
    let old_key = trial.new_key();
    for at in trial.replicas() {
        let put = trial.put(&old_key);
        trial.perform(at, vec![put], |_| true)?;
    }
    let leader = trial.replicas()[0];
    for peer in 0..4 {
        for higher in [Higher::Follower, Higher::Rival] {
            follower_knows_more(trial, leader, peer, higher, &old_key)?;
        }
    }
    // Distant replicas are likely to ask each other.
    for leaders in [[0, 3], [3, 0], [2, 6], [6, 2]] {
        has_cycle |= write_with_different_seq(trial, leaders.map(ReplicaId), &old_key)?;
    }
    // A search may take the rows in either direction.
    for second in [0, 6] {
        has_cycle |= write_around_slow_leader(trial, [3, second].map(ReplicaId))?;
    }
    for leaders in [3, 4, 5] {
        has_cycle |= write_one_key(trial, leaders)?;
    }
    for leaders in [3, 4, 3, 4] {
        has_cycle |= write_ring(trial, leaders)?;
    }
    if has_cycle {
        Ok(())
    } else {
        Err(Stop::NotReached("no instances depended on each other".to_owned()))
    }
}

fn write_one_key(trial: &mut Trial, leaders: usize) -> Checked<bool> {
    let key = trial.new_key();
    trial.situation = Some(format!(
        "{leaders} leaders write {key} at once. Each replica gets the Commits in its own order."
    ));
    for at in trial.replicas().into_iter().take(leaders) {
        let put = trial.put(&key);
        trial.propose(at, vec![put])?;
    }
    commit_and_read(trial, &[key])
}

/// In a cycle of two, the second write gets a higher seq than the first, whichever row it has.
fn write_with_different_seq(
    trial: &mut Trial,
    [first, second]: [ReplicaId; 2],
    old_key: &str,
) -> Checked<bool> {
    let key = trial.new_key();
    trial.situation =
        Some(format!("{first} and {second} write {key} at once, with different seq."));
    let puts = vec![trial.put(&key), trial.put(old_key)];
    trial.propose(first, puts)?;
    let put = trial.put(&key);
    trial.propose(second, vec![put])?;
    commit_and_read(trial, &[key])
}

/// The second write follows the first, which reaches it only through a third one that overlaps both.
fn write_around_slow_leader(trial: &mut Trial, [first, second]: [ReplicaId; 2]) -> Checked<bool> {
    let key = trial.new_key();
    let put = trial.put(&key);
    trial.propose(first, vec![put])?;
    let Some(slow) = asked_by(trial, first).into_iter().filter(|peer| *peer != second).max() else {
        return commit_and_read(trial, &[key]);
    };
    trial.situation = Some(format!(
        "{first} and then {second} write {key}. A slow write of {slow} overlaps both, and may close a cycle."
    ));
    let put = trial.put(&key);
    trial.propose(slow, vec![put])?;
    trial.settle(|envelope| {
        envelope.id.sender == first || envelope.id.sender == slow && envelope.to == first
    })?;
    let put = trial.put(&key);
    trial.propose(second, vec![put])?;
    trial.settle(|envelope| envelope.id.sender != slow || envelope.to == first)?;
    trial.settle(|envelope| is_pre_accept(envelope) || envelope.to != slow)?;
    trial.propose(second, vec![Operation::get(&key)])?;
    trial.settle(|envelope| !is_commit(envelope) || envelope.id.sender != slow)?;
    commit_and_read(trial, &[key])
}

/// Each leader shares one key with the next one. A component then has members that do not depend on each other
/// directly, and each key shows the order of two.
fn write_ring(trial: &mut Trial, leaders: usize) -> Checked<bool> {
    let keys: Vec<_> = (0..leaders).map(|_| trial.new_key()).collect();
    let names = keys.join(", ");
    trial.situation = Some(format!(
        "{leaders} leaders each write two of {names} at once, so that they interfere in a ring."
    ));
    for (index, at) in (0..leaders).zip(trial.replicas()) {
        let puts = vec![trial.put(&keys[index]), trial.put(&keys[(index + 1) % leaders])];
        trial.propose(at, puts)?;
    }
    commit_and_read(trial, &keys)
}

/// Each of three replicas asks its neighbour first, so only a read joins two writes into one component. A replica that
/// skips the read may order them differently. Thrifty leaders fix the direction, and the tie-break decides which reader
/// shows the mistake, so all are tried.
pub(crate) fn cycles_through_a_read(trial: &mut Trial) -> Checked {
    for distance in [1, 2] {
        for reader in ReplicaId::all(3) {
            let key = trial.new_key();
            trial.situation = Some(format!(
                "{reader} reads {key} while the others write it. The read may close a cycle, and then \
                 decides the order of the writes at every replica."
            ));
            for at in ReplicaId::all(3) {
                let operation = if at == reader { Operation::get(&key) } else { trial.put(&key) };
                trial.propose(at, vec![operation])?;
            }
            let is_onward = |envelope: &Envelope| {
                envelope.to.index() == (envelope.id.sender.index() + distance) % 3
            };
            trial.settle(|envelope| is_onward(envelope) && is_pre_accept(envelope))?;
            trial.settle(|envelope| !is_onward(envelope) && !is_commit(envelope))?;
            commit_and_read(trial, &[key])?;
        }
    }
    Ok(())
}

/// Whose write has the higher seq.
#[derive(Clone, Copy)]
enum Higher {
    /// The follower's reply exceeds the decision in seq too.
    Follower,
    /// The decision has a higher seq than the write that depends on it.
    Rival,
}

/// A leader decides without the reply of a follower, which has added a dependency on its own write. From seven
/// replicas on, even a thrifty leader does that: the reply of a rival differs, and a majority suffices.
fn follower_knows_more(
    trial: &mut Trial,
    leader: ReplicaId,
    peer: usize,
    higher: Higher,
    old_key: &str,
) -> Checked {
    let is_proposal = |envelope: &Envelope| is_pre_accept(envelope) && envelope.id.sender == leader;
    let key = trial.new_key();
    let rival_key = trial.new_key();
    let puts = vec![trial.put(&key), trial.put(&rival_key)];
    trial.propose(leader, puts)?;
    let mut asked = asked_by(trial, leader).into_iter().cycle().skip(peer);
    let Some((follower, rival)) = asked.next().zip(asked.next()) else {
        return trial.finish().map(drop);
    };
    trial.situation = Some(format!(
        "{leader} and {follower} write {key} at once. The reply of {follower} is late, so {leader} may \
         decide other attributes than {follower} has recorded."
    ));
    let mut of_follower = vec![trial.put(&key)];
    let mut of_rival = vec![trial.put(&rival_key)];
    match higher {
        Higher::Follower => of_follower.push(trial.put(old_key)),
        Higher::Rival => of_rival.push(trial.put(old_key)),
    }
    trial.propose(follower, of_follower)?;
    trial.propose(rival, of_rival)?;
    let is_late = |envelope: &Envelope| {
        envelope.id.sender == follower && [leader, rival].contains(&envelope.to)
    };
    trial.settle(is_proposal)?;
    trial.settle(|envelope| {
        is_pre_accept(envelope) && envelope.id.sender == follower && !is_late(envelope)
    })?;
    trial.settle(|envelope| !is_commit(envelope) && !is_late(envelope))?;
    // A search from this read finds both writes at once.
    trial.propose(rival, vec![Operation::get(&key)])?;
    trial.settle(|envelope| !is_commit(envelope) || envelope.id.sender != leader)?;
    commit_and_read(trial, &[key]).map(drop)
}

/// Delivers the Commits last, and checks the value of each key. Returns whether one comes from a cycle.
fn commit_and_read(trial: &mut Trial, keys: &[String]) -> Checked<bool> {
    trial.settle(|envelope| !is_commit(envelope))?;
    trial.settle(|_| true)?;
    let mut has_cycle = false;
    for (key, outcome) in keys.iter().zip(trial.read_everywhere(keys)?) {
        has_cycle |= check_last_write(trial.ledger(), key, &outcome)?;
    }
    Ok(has_cycle)
}

/// Returns the receivers of a leader's held PreAccepts, in order.
fn asked_by(trial: &Trial, leader: ReplicaId) -> Vec<ReplicaId> {
    let proposals =
        trial.network.held().iter().filter(|own| is_pre_accept(own) && own.id.sender == leader);
    let mut asked: Vec<_> = proposals.map(|envelope| envelope.to).collect();
    asked.sort();
    asked
}

fn is_pre_accept(envelope: &Envelope) -> bool {
    envelope.message.kind() == MessageKind::PreAccept
}

fn is_commit(envelope: &Envelope) -> bool {
    envelope.message.kind() == MessageKind::Commit
}

/// Checks that the write whose value remains has the highest seq of its component. Returns whether that
/// component is a cycle.
fn check_last_write(ledger: &Ledger, key: &str, remains: &Outcome) -> Checked<bool> {
    let mut writes: Vec<_> = ledger
        .decisions()
        .filter_map(|(id, decision)| {
            let mut changes = decision.payload.operations().filter_map(Operation::change);
            let (_, value) = changes.find(|(written, _)| ***written == *key)?;
            Some((id, decision.attributes, value == remains.value()))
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
        "{key} keeps the value of {last} with seq={}, but {other} of the same component has \
         seq={}, and comes after it",
        attributes.seq, higher.seq
    );
    Err(Finding::breaking(Property::Order.name(), &sentence).involving([last, *other]).into())
}
