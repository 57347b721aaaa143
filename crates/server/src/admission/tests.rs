mod changes;
mod founding;

use std::time::Duration;

use tonic::Code;

use super::peers::{Peer, PeerRejection, membership_status};
use super::*;
use crate::net::peers::handshake::{SUPPORTS, insert};
use crate::net::service::not_ready::TroubleKind;
use epaxos_protocol::terms::id::REPLICAS_MAX;

/// Returns the handshakes of one of five replicas, and the reported sentences.
fn replica(replica: u8, incarnation: u128) -> (PeerAdmission, Arc<Mutex<Vec<String>>>) {
    let endpoints = ["a:1", "b:2", "c:3", "d:4", "e:5"].map(str::to_owned).into();
    let me =
        Hello { replica: ReplicaId(replica), endpoints, incarnation: LogIncarnation(incarnation) };
    let reported = Arc::new(Mutex::new(Vec::new()));
    let sentences = reported.clone();
    let report = move |sentence: &str| sentences.lock().unwrap().push(sentence.to_owned());
    (PeerAdmission::new(me, RejectionReporter::new(report), None), reported)
}

/// Lets one replica call another. Returns the stream if both accept each other.
async fn call(from: &PeerAdmission, to: &PeerAdmission) -> Option<Admitted> {
    let metadata = from.introduce(to.identity().replica).await;
    match to.admit(&metadata).await {
        Ok(admitted) => {
            let checked = from.check_answer(to.identity().replica, &admitted.answer);
            checked.is_ok().then_some(admitted)
        }
        Err(status) => {
            from.ended(to.identity().replica, &status);
            None
        }
    }
}

const AMNESIA: &str = "R2 came back without its data; it could contradict its own votes. Start it \
                       with its own data directory (--data), or replace it: start it with --join and an empty \
                       directory, and run 'epaxos-tui members replace R2'.";

fn is_member(replica: &PeerAdmission) -> bool {
    *replica.membership().borrow() == MembershipStatus::Member
}

#[tokio::test]
async fn a_restarted_replica_is_rejected_and_both_sides_report_it_once() {
    let ((zero, reports_zero), (two, _)) = (replica(0, 1), replica(2, 1));
    drop(call(&two, &zero).await.expect("the replicas accept each other"));
    let (again, reported) = replica(2, 2);
    for _ in 0..3 {
        assert!(call(&again, &zero).await.is_none());
        assert!(call(&zero, &again).await.is_none());
    }
    let sentence = format!("R0 rejects R2: {AMNESIA}");
    assert_eq!(*reported.lock().unwrap(), std::slice::from_ref(&sentence));
    assert_eq!(*reports_zero.lock().unwrap(), [sentence]);
    assert_eq!(again.rejection().as_deref(), Some(AMNESIA));
    assert!(is_member(&zero) && zero.rejection().is_none());
    // The first incarnation is still admitted.
    assert!(call(&two, &zero).await.is_some());
}

/// The called replica learns the incarnation of the caller, and the caller that of the called one.
#[tokio::test]
async fn both_caller_and_called_replica_remember_an_incarnation() {
    for calls in [true, false] {
        let ((zero, _), (two, _), (again, _)) = (replica(0, 1), replica(2, 1), replica(2, 2));
        let met = if calls { call(&zero, &two).await } else { call(&two, &zero).await };
        drop(met.expect("the replicas accept each other"));
        assert!(call(&zero, &again).await.is_none());
        assert!(is_member(&again), "it learns of the rejection from its own call");
        assert!(call(&again, &zero).await.is_none());
        assert_eq!(again.rejection().as_deref(), Some(AMNESIA));
    }
}

#[tokio::test]
async fn a_second_process_is_distinguished_from_a_restarted_one() {
    let ((zero, reported), (two, _), (second, _)) = (replica(0, 1), replica(2, 1), replica(2, 2));
    let open = call(&two, &zero).await.expect("the replicas accept each other");
    assert!(call(&second, &zero).await.is_none());
    let sentence = "another process already runs as R2; stop one, or give it another --id";
    assert_eq!(second.rejection().as_deref(), Some(sentence));
    assert_eq!(*reported.lock().unwrap(), [format!("R0 rejects R2: {sentence}")]);
    drop(open);
    assert!(call(&second, &zero).await.is_none());
    assert_eq!(second.rejection().as_deref(), Some(AMNESIA));
}

#[tokio::test]
async fn a_restarted_cluster_recovers_while_an_old_process_is_still_up() {
    let ((zero, _), (one, _)) = (replica(0, 1), replica(1, 1));
    drop((call(&zero, &one).await, call(&one, &zero).await));
    let (zero, _) = replica(0, 2);
    // The old R1 is still up. It rejects the new R0, which does not record the old incarnation.
    assert!(call(&one, &zero).await.is_none());
    assert!(call(&zero, &one).await.is_none());
    assert!(!is_member(&zero));
    let (one, _) = replica(1, 2);
    assert!(call(&one, &zero).await.is_some());
    assert!(!is_member(&zero), "R0 does not know yet that R1 accepts it");
    assert!(call(&zero, &one).await.is_some());
    assert!(is_member(&zero) && is_member(&one));
}

#[tokio::test]
async fn a_replica_with_another_configuration_does_not_stop_the_others() {
    let (zero, reported) = replica(0, 1);
    let endpoints = ["a:1", "b:2", "x:3"].map(str::to_owned).into();
    let me = Hello { replica: ReplicaId(2), endpoints, incarnation: LogIncarnation(1) };
    let other = PeerAdmission::new(me, RejectionReporter::new(|_| {}), None);
    for _ in 0..3 {
        assert!(call(&zero, &other).await.is_none());
        assert!(call(&other, &zero).await.is_none());
    }
    assert!(!is_member(&zero) && !is_member(&other), "neither knows which configuration is wrong");
    for peer in 3..5 {
        let (peer, _) = replica(peer, 1);
        assert!(call(&zero, &peer).await.is_some());
    }
    assert!(is_member(&zero), "three of five agree");
    assert_eq!(reported.lock().unwrap().len(), 2, "one sentence for each direction: {reported:?}");
}

#[tokio::test]
async fn an_answer_must_come_from_the_dialled_replica() {
    let ((zero, _), (two, _)) = (replica(0, 1), replica(2, 1));
    let answer = two.introduce(ReplicaId(0)).await;
    let error = zero.check_answer(ReplicaId(1), &answer).unwrap_err().to_string();
    assert_eq!(error, "R2 answered instead of R1; check the endpoints");
    let error = zero.check_answer(ReplicaId(1), &MetadataMap::new()).unwrap_err().to_string();
    assert!(error.starts_with("the metadata has no epaxos-replica"), "{error}");
}

/// Returns the peers of a replica in a cluster of `count`. Each item of `rejecting` is a peer that
/// rejects it: the number of replicas in the peer's configuration, and the duration in seconds. The
/// other peers accept it.
fn peers(count: usize, rejecting: &[(usize, u64)], incarnation: bool) -> Vec<Peer> {
    let first = Time::default();
    let mut peers = vec![Peer::default(); REPLICAS_MAX];
    peers[rejecting.len()..count - 1].iter_mut().for_each(|peer| peer.accepted = true);
    for (peer, (replicas, seconds)) in peers.iter_mut().zip(rejecting) {
        let last = first + Duration::from_secs(*seconds);
        let (reason, replicas) = ("no".into(), *replicas);
        peer.rejection = Some(PeerRejection {
            reason,
            incarnation,
            kind: TroubleKind::Other,
            is_copy: false,
            by: metadata::read(&metadata::write(&replica(0, 1).0.peers(), None), ReplicaId(1))
                .unwrap(),
            replicas,
            first,
            last,
        });
    }
    peers
}

#[test]
fn a_lasting_rejection_by_a_majority_is_final() {
    let rejected = MembershipStatus::Rejected(Trouble::other("no"));
    let excluded = MembershipStatus::Excluded("no".into());
    for (replicas, rejecting, of_incarnation, of_configuration) in [
        (5, &[][..], MembershipStatus::Member, MembershipStatus::Member),
        (5, &[(5, 9), (5, 9)], rejected.clone(), MembershipStatus::Member),
        (5, &[(5, 9), (5, 9), (5, 0)], rejected.clone(), rejected.clone()),
        (5, &[(5, 9), (5, 9), (5, 2)], excluded.clone(), excluded.clone()),
        (3, &[(3, 9)], rejected.clone(), MembershipStatus::Member),
        (3, &[(3, 9), (3, 9)], excluded.clone(), excluded.clone()),
        // The replica has five in its configuration, the peers three: two are a majority of three.
        (5, &[(3, 9), (3, 9)], excluded.clone(), excluded.clone()),
        // The replica has three in its configuration, the peers five: two are a majority of three.
        (3, &[(5, 9), (5, 9)], excluded.clone(), excluded.clone()),
    ] {
        assert_eq!(
            membership_status(&peers(replicas, rejecting, true), replicas, false),
            of_incarnation,
            "{rejecting:?}"
        );
        assert_eq!(
            membership_status(&peers(replicas, rejecting, false), replicas, false),
            of_configuration,
            "{rejecting:?}"
        );
    }
}

#[test]
fn a_possible_change_only_excuses_the_lack_of_an_accepting_majority() {
    let rejected = MembershipStatus::Rejected(Trouble::other("no"));
    let mut outnumbered = peers(3, &[(3, 0); 2], false);
    assert_eq!(membership_status(&outnumbered, 3, false), rejected);
    assert_eq!(membership_status(&outnumbered, 3, true), MembershipStatus::Member);

    outnumbered[0].rejection.as_mut().unwrap().kind = TroubleKind::Moved;
    assert!(matches!(membership_status(&outnumbered, 3, true), MembershipStatus::Rejected(_)));
    assert_eq!(membership_status(&peers(3, &[(3, 0)], true), 3, true), rejected);
    let lasting = peers(3, &[(3, 9); 2], false);
    assert_eq!(membership_status(&lasting, 3, true), MembershipStatus::Excluded("no".into()));
}

/// Lets all replicas call each other.
async fn meet(replicas: &[&PeerAdmission]) {
    for from in replicas {
        for to in replicas.iter().filter(|to| to.identity().replica != from.identity().replica) {
            call(from, to).await;
        }
    }
}

/// Returns five replicas that have met. All have this incarnation.
async fn cluster(incarnation: u128) -> [PeerAdmission; 5] {
    let replicas = [0, 1, 2, 3, 4].map(|id| replica(id, incarnation).0);
    meet(&replicas.each_ref()).await;
    replicas
}

#[tokio::test]
async fn a_replica_of_another_cluster_stops_only_itself() {
    let ([zero, one, two, three, _], [.., stranger]) = (cluster(1).await, cluster(2).await);
    meet(&[&stranger, &zero, &one, &two, &three]).await;
    assert!([&zero, &one, &two, &three].into_iter().all(is_member));
    let reason = stranger.rejection().expect("no replica accepts it");
    assert!(reason.contains("and R4 have the data of different clusters"), "{reason}");
}

#[tokio::test]
async fn a_new_cluster_starts_although_a_stranger_has_rejected_its_first_replica() {
    let ([zero, one, two], [.., stranger]) =
        ([0, 1, 2].map(|id| replica(id, 1).0), cluster(2).await);
    meet(&[&zero, &stranger]).await;
    assert!(!is_member(&zero), "R0 may have lost its data");
    meet(&[&zero, &one, &two]).await;
    assert!([&zero, &one, &two].into_iter().all(is_member));
    assert!(call(&replica(4, 1).0, &zero).await.is_some());
    assert!(is_member(&zero), "the true R4 has not rejected R0");
}

#[tokio::test]
async fn a_replica_knows_the_incarnations_that_its_peers_know() {
    let [zero, one, two] = [0, 1, 2].map(|id| replica(id, 1).0);
    meet(&[&zero, &two]).await;
    meet(&[&zero, &one]).await;
    let (again, _) = replica(2, 2);
    meet(&[&one, &again]).await;
    assert_eq!(again.rejection().as_deref(), Some(AMNESIA));
}

/// Lets a founder continue from a folder with these starts, and with these used slots of R0 to R4.
fn stored(id: u8, starts: Starts, slots: [u64; 5]) -> PeerAdmission {
    let peers = ReplicaId(id).successors(5).map(|peer| (peer, LogIncarnation(1))).collect();
    with_folder(replica(id, 1).0.identity(), peers, starts, slots)
}

fn with_folder(
    me: &Hello,
    peers: KnownIncarnations,
    starts: Starts,
    slots: [u64; 5],
) -> PeerAdmission {
    let footprints = slots.map(|slots| Footprint { slots, ..Footprint::default() }).to_vec();
    let past = StoredPast {
        peers,
        starts,
        at_start: footprints.clone(),
        footprints: Box::new(move || Box::pin(std::future::ready(Some(footprints.clone())))),
        record_peers: Box::new(drop),
        record_starts: Box::new(drop),
    };
    PeerAdmission::new(me.clone(), RejectionReporter::new(|_| {}), Some(past))
}

/// Returns a replica whose folder has no roster.
fn empty(id: u8, incarnation: u128) -> PeerAdmission {
    with_folder(replica(id, incarnation).0.identity(), Vec::new(), starts([9]), [0; 5])
}

/// Returns the starts with these random numbers.
fn starts(randoms: impl IntoIterator<Item = u32>) -> Starts {
    let mut starts = Starts::default();
    randoms.into_iter().for_each(|random| starts.add_own(random));
    starts
}

#[test]
fn a_rejection_keeps_its_kind_in_any_wording() {
    for (name, kind) in [
        ("outdated", TroubleKind::Outdated),
        ("moved", TroubleKind::Moved),
        ("restarted", TroubleKind::Other),
    ] {
        let replica = stored(1, starts([7]), [0; 5]);
        let mut status = Status::failed_precondition("other words");
        stored(0, starts([1]), [0; 5]).identity().write(status.metadata_mut());
        status.metadata_mut().insert("epaxos-rejection", name.parse().unwrap());
        replica.ended(ReplicaId(0), &status);
        assert_eq!(replica.trouble(), Some(Trouble { kind, reason: "other words".into() }));
    }
}

#[tokio::test]
async fn a_folder_that_lacks_a_known_start_is_an_old_copy() {
    for (own, is_latest) in [
        (starts([7, 8]), true),
        (starts([7, 8, 9]), true),
        (starts([7]), false),
        (starts([7, 9]), false),
        (starts([7, 9, 8]), false),
        // The known start is too old to tell.
        (starts(100..200), true),
    ] {
        let zero = stored(0, starts([1]), [0; 5]);
        meet(&[&zero, &stored(1, starts([7, 8]), [0; 5])]).await;
        let one = stored(1, own.clone(), [0; 5]);
        meet(&[&zero, &one]).await;
        assert_eq!(is_member(&one), is_latest, "{own:?}");
        assert!(is_member(&zero));
    }
}

#[tokio::test]
async fn a_folder_that_lacks_known_slots_is_an_old_copy_whichever_replica_calls() {
    for calls in [true, false] {
        let zero = stored(0, starts([1]), [0, 30, 0, 0, 0]);
        let one = stored(1, starts([7]), [0, 29, 0, 0, 0]);
        assert!(if calls { call(&one, &zero).await } else { call(&zero, &one).await }.is_none());
        meet(&[&one, &stored(2, starts([2]), [0; 5])]).await;
        let reason = one.rejection().expect("no other peer clears it");
        assert!(reason.contains("R0 knows its instance R1.29, and the copy does not"), "{reason}");
        assert!(is_member(&zero));
    }
}

/// Returns the introduction of a replica that names only these features.
async fn naming(features: &str, from: &PeerAdmission, to: &PeerAdmission) -> MetadataMap {
    let mut metadata = from.introduce(to.identity().replica).await;
    metadata.remove(SUPPORTS);
    if !features.is_empty() {
        insert(&mut metadata, SUPPORTS, features);
    }
    metadata
}

const FEATURES: &str = "compaction fence forced-sweep history members sweep transactions";

#[tokio::test]
async fn a_peer_that_lacks_any_feature_is_refused_whichever_replica_calls() {
    let without_one = FEATURES.split(' ').map(|lacking| {
        let others: Vec<_> = FEATURES.split(' ').filter(|name| *name != lacking).collect();
        (others.join(" "), lacking.to_owned())
    });
    for (named, lacking) in without_one.chain([(String::new(), FEATURES.replace(' ', ", "))]) {
        let (zero, reported) = replica(0, 1);
        let earlier = naming(&named, &replica(1, 1).0, &zero).await;
        let reason = format!(
            "R1 runs an earlier release, without these features: {lacking}. Upgrade R1. For a rolling upgrade, \
             first bring every replica to release e264324a"
        );
        let status = zero.admit(&earlier).await.unwrap_err();
        assert_eq!((status.code(), status.message()), (Code::FailedPrecondition, &*reason));
        assert_eq!(zero.check_answer(ReplicaId(1), &earlier).unwrap_err().to_string(), reason);
        assert_eq!(*reported.lock().unwrap(), [format!("R0 rejects R1: {reason}")]);
        assert!(is_member(&zero) && zero.roster().0[1].is_none());
    }
}

#[tokio::test]
async fn a_peer_may_name_further_features_and_omit_its_history() {
    let (zero, _) = replica(0, 1);
    let mut later = MetadataMap::new();
    replica(1, 1).0.identity().write(&mut later);
    insert(&mut later, SUPPORTS, &format!("future {FEATURES}"));
    assert!(zero.admit(&later).await.is_ok() && zero.check_answer(ReplicaId(1), &later).is_ok());

    insert(&mut later, "epaxos-roster", "- 12");
    let status = zero.admit(&later).await.unwrap_err();
    assert_eq!(status.message(), "epaxos-roster is \"- 12\", not incarnations");
}

#[tokio::test]
async fn the_introduction_has_what_the_last_release_reads() {
    let metadata = replica(1, 1).0.introduce(ReplicaId(0)).await;
    assert_eq!(metadata.get(SUPPORTS).unwrap(), FEATURES);
}

#[tokio::test]
async fn a_replica_is_admitted_once_it_adopts_the_origin() {
    let [member, empty] = [0, 1].map(|id| replica(id, 1).0);
    member.peers().set_origin(Some(7));
    for origin in [None, Some(8), Some(7)] {
        empty.peers().set_origin(origin);
        assert_eq!(call(&empty, &member).await.is_some(), origin == Some(7));
    }
}

/// No peer may record the start of the copy.
#[tokio::test]
async fn the_true_folder_is_accepted_after_an_old_copy() {
    let (zero, two) = (stored(0, starts([1]), [0, 30, 0, 0, 0]), stored(2, starts([2]), [0; 5]));
    meet(&[&zero, &two, &stored(1, starts([7]), [0, 30, 0, 0, 0])]).await;
    let copy = stored(1, starts([7, 8]), [0, 29, 0, 0, 0]);
    meet(&[&copy, &zero, &two]).await;
    assert!(!is_member(&copy));
    let one = stored(1, starts([7, 9]), [0, 30, 0, 0, 0]);
    meet(&[&one, &zero, &two]).await;
    assert!(is_member(&one));
}
