//! Handshakes of replicas with empty folders.

use super::*;

/// Lets all replicas call each other, as often as a roll call needs.
async fn keep_meeting(replicas: &[&PeerAdmission]) {
    for _ in 0..3 {
        meet(replicas).await;
    }
}

fn missing(replica: &PeerAdmission) -> Option<String> {
    let obstacle = replica.founding_obstacle()?;
    Some(obstacle.split_once(" waits for ")?.1.split_once(':')?.0.to_owned())
}

#[tokio::test]
async fn no_stream_opens_before_all_members_have_met() {
    let all = [0, 1, 2, 3, 4].map(|id| empty(id, 2));
    let [zero, one, two, three, _] = &all;
    keep_meeting(&[zero, one, two, three]).await;
    assert!(call(zero, one).await.is_none());
    assert_eq!(missing(zero).as_deref(), Some("R4"));
    keep_meeting(&all.each_ref()).await;
    assert!(call(zero, one).await.is_some());
    assert_eq!(all.each_ref().map(missing), [const { None }; 5]);
}

#[tokio::test]
async fn empty_replicas_do_not_reject_one_with_data() {
    let keeper = stored(4, starts([1]), [0; 5]);
    let [zero, one, two, three] = [0, 1, 2, 3].map(|id| empty(id, 2));
    zero.peers().set_origin(Some(7));
    keep_meeting(&[&zero, &one, &two, &three, &keeper]).await;
    assert!(is_member(&keeper));
    let reason = one.rejection().expect("R4 knows better");
    assert!(reason.starts_with("R1 waits for R0, R4: "), "{reason}");
    assert_eq!(one.roster().0.iter().flatten().count(), 1);
}

#[tokio::test]
async fn a_member_may_change_its_folder_during_the_roll_call() {
    let [zero, one, two, three, four] = [0, 1, 2, 3, 4].map(|id| empty(id, 2));
    keep_meeting(&[&zero, &one, &two, &three]).await;
    keep_meeting(&[&zero, &two, &three, &four]).await;
    assert_eq!(missing(&zero).as_deref(), Some("R1"), "its first answer is not enough");
    let other = empty(1, 3);
    keep_meeting(&[&zero, &other, &two, &three, &four]).await;
    assert!(call(&other, &zero).await.is_some());
    assert_eq!(zero.roster().0[1], Some(LogIncarnation(3)));
}

/// Earlier releases have founded a cluster with a majority.
#[tokio::test]
async fn the_first_start_of_a_member_needs_only_one_peer_of_a_working_cluster() {
    let peers = [1, 2].map(|id| (ReplicaId(id), LogIncarnation(1))).to_vec();
    let zero = with_folder(replica(0, 1).0.identity(), peers, starts([1]), [0; 5]);
    let late = empty(3, 2);
    assert!(call(&late, &zero).await.is_some());
    assert_eq!(missing(&late), None);
}
