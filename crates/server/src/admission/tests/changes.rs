//! Handshakes across changes of the members.

use super::*;
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::epoch::{Epoch, Member, Standing};

fn follow(replica: &PeerAdmission, own: Membership) {
    replica.follow(Arc::new(own), &replica.identity().endpoints);
}

fn joining(replica: PeerAdmission, incarnation: u128) -> PeerAdmission {
    follow(&replica, Membership::joining(epoch::Incarnation(incarnation)));
    replica
}

/// Lets a replica be in an epoch with these incarnations, which the first members have `started`.
fn enter(replica: &PeerAdmission, number: u64, members: [u128; 5], started: usize) {
    let member = |it| Member { endpoint: String::new(), incarnation: epoch::Incarnation(it) };
    let members = members.map(member).to_vec();
    let incarnation = members[replica.identity().replica.index()].incarnation;
    let epoch =
        Some(Arc::new(Epoch { number, members, previous_size: 5, earlier: Dependencies::NONE }));
    follow(
        replica,
        Membership { incarnation, epoch, started: ReplicaSet::all(started), ..Membership::FOUNDER },
    );
}

fn has_ended(stream: &mut Admitted) -> bool {
    (&mut stream.ends).now_or_never().is_some()
}

#[tokio::test]
async fn a_joining_replica_leaves_no_trace() {
    let (zero, one) = (stored(0, starts([1]), [0; 5]), stored(1, starts([7, 8]), [0; 5]));
    meet(&[&zero, &one]).await;
    let before = (zero.roster(), zero.peers().starts.clone());
    for id in [1, 2] {
        let new = joining(empty(id, 1), 5);
        assert!(call(&new, &zero).await.is_some() && call(&zero, &new).await.is_some());
        assert!(new.roster().is_empty() && zero.waiting().borrow().contains(ReplicaId(id)));
    }
    assert_eq!(zero.roster(), before.0);
    assert_eq!(zero.peers().starts, before.1);
}

#[tokio::test]
async fn an_enrolled_replica_drops_strangers_and_empty_founders() {
    let ([zero, ..], [_, stranger, ..]) = (cluster(1).await, cluster(2).await);
    let (new, empty) = (joining(replica(4, 9).0, 5), replica(2, 3).0);
    let mut streams = Vec::new();
    for peer in [&stranger, &zero, &empty] {
        streams.push(call(peer, &new).await.unwrap());
        call(&new, peer).await.unwrap();
    }
    assert_eq!(new.enroll(ReplicaId(0)), Some([1, 2].map(ReplicaId).into_iter().collect()));
    assert_eq!(streams.iter_mut().map(has_ended).collect::<Vec<_>>(), [true, false, true]);
    assert_eq!(new.roster(), zero.roster());
    assert!(call(&stranger, &new).await.is_none() && is_member(&stranger));
}

#[tokio::test]
async fn a_new_member_enrolls_another_one_only_after_it_has_called_again() {
    for is_embedded in [false, true] {
        let [zero, ..] = cluster(1).await;
        let [late, early] = [3, 4].map(|id| joining(replica(id, 9).0, id.into()));
        let mut before = call(&early, &late).await.unwrap();
        let _streams = (call(&zero, &early).await, call(&zero, &late).await);
        early.enroll(ReplicaId(0)).unwrap();
        if is_embedded {
            late.set_embedded();
        } else {
            assert_eq!(late.enroll(ReplicaId(4)), None);
            assert!(late.roster().is_empty());
        }
        assert_eq!(has_ended(&mut before), !is_embedded);
        let _again = if is_embedded { None } else { call(&early, &late).await };
        assert_eq!(late.enroll(ReplicaId(4)), Some(ReplicaSet::NONE));
        assert_eq!(late.roster(), zero.roster());
    }
}

#[tokio::test]
async fn a_successor_accepts_a_sleeping_founder_but_no_empty_or_foreign_one() {
    let ([zero, sleeper, ..], [_, stranger, ..]) = (cluster(1).await, cluster(2).await);
    let new = joining(replica(4, 9).0, 5);
    let _stream = call(&zero, &new).await;
    new.enroll(ReplicaId(0));
    for replica in [&new, &stranger] {
        enter(replica, 4, [2, 0, 3, 4, 5], 5);
    }
    assert!(call(&new, &sleeper).await.is_some() && call(&sleeper, &new).await.is_some());
    let _stream = call(&new, &sleeper).await;
    let endpoints = [3, 4].map(|epoch| sleeper.later_endpoint(ReplicaId(4), epoch));
    assert_eq!(endpoints, [Some("e:5".to_owned()), None]);
    for (other, reason) in [(replica(1, 3).0, "without its data"), (stranger, "different clusters")]
    {
        let status = new.admit(&other.introduce(ReplicaId(4)).await).await.unwrap_err();
        assert!(status.message().contains(reason), "{status}");
    }
}

#[tokio::test]
async fn a_replaced_replica_is_accepted_until_the_epoch_is_established() {
    let [zero, .., old] = cluster(1).await;
    enter(&zero, 1, [0, 0, 0, 0, 5], 2);
    zero.forget(ReplicaId(4));
    let mut stream = call(&old, &zero).await.unwrap();
    assert!(!has_ended(&mut stream));
    enter(&zero, 1, [0, 0, 0, 0, 5], 3);
    assert!(has_ended(&mut stream) && call(&old, &zero).await.is_none());
    assert!(old.rejection().unwrap().contains("no longer a member") && is_member(&zero));
    let wiped = joining(old, 6);
    assert!(is_member(&wiped) && call(&wiped, &zero).await.is_some());
}

#[tokio::test]
async fn a_removed_replica_listens_only_to_later_epochs() {
    let [zero, .., removed] = cluster(1).await;
    enter(&zero, 1, [0, 0, 0, 0, 5], 3);
    let standing = Standing::Removed(zero.peers().membership().epoch.clone().unwrap());
    follow(&removed, Membership { standing, ..Membership::FOUNDER });
    assert!(call(&zero, &removed).await.is_none() && is_member(&zero));
    enter(&zero, 2, [0; 5], 3);
    assert!(call(&zero, &removed).await.is_some());
}

#[tokio::test]
async fn starts_belong_to_an_incarnation() {
    let zero = stored(0, starts([1]), [0; 5]);
    meet(&[&zero, &stored(1, starts([7, 8]), [0; 5])]).await;
    enter(&zero, 1, [0, 5, 0, 0, 0], 5);
    for (own, is_latest) in [(starts([3, 4]), true), (starts([3, 9]), false)] {
        let new = joining(stored(1, own, [0; 5]), 5);
        assert_eq!(call(&zero, &new).await.is_some(), is_latest);
    }
}

#[tokio::test]
async fn a_stranger_does_not_keep_a_replica_from_hearing_of_a_change() {
    let [zero, one, ..] = cluster(1).await;
    let [.., stranger] = cluster(2).await;
    zero.peers().all.iter_mut().for_each(|peer| peer.accepted = false);
    assert!(call(&zero, &stranger).await.is_none());
    let _before = call(&one, &zero).await.unwrap();
    assert!(!is_member(&zero), "without a change, it needs a majority");

    enter(&one, 1, [0; 5], 0);
    let after = call(&one, &zero).await.unwrap();
    assert!(is_member(&zero));
    drop(after);
    assert!(!is_member(&zero), "no stream can bring the news any more");
}
