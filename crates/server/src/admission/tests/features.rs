//! The features of peers across restarts, rollbacks and replacements.

use super::changes::{enter, joining};
use super::*;
use crate::net::handshake::history::{COMPACTION, features};

type Folder = Arc<Mutex<KnownFeatures>>;

/// Starts R0 with the features in its folder.
fn start(folder: &Folder) -> PeerAdmission {
    let (zero, _) = replica(0, 1);
    let stored = folder.lock().unwrap().clone();
    let folder = folder.clone();
    zero.recall_features(stored, move |features| *folder.lock().unwrap() = features);
    zero
}

fn one_supports(zero: &PeerAdmission, feature: &str) -> bool {
    zero.all_support([ReplicaId(1)].into_iter(), feature)
}

#[tokio::test(start_paused = true)]
async fn stored_features_count_unless_a_handshake_shows_a_rollback() {
    let folder = Folder::default();
    let (one, _) = replica(1, 1);
    meet(&[&start(&folder), &one]).await;

    let zero = start(&folder);
    assert!(!one_supports(&zero, COMPACTION), "R1 has had no time to speak for itself");
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert!(features().all(|feature| one_supports(&zero, feature)));

    let mut earlier = MetadataMap::new();
    one.identity().write(&mut earlier);
    zero.admit(&earlier).await.unwrap();
    assert!(!one_supports(&zero, COMPACTION));
    assert_eq!(start(&folder).features_of(ReplicaId(1)), Some(Vec::new()));
}

#[tokio::test]
async fn a_new_member_has_its_own_features() {
    for has_answered in [false, true] {
        let zero = start(&Folder::default());
        meet(&[&zero, &replica(1, 1).0]).await;
        zero.forget(ReplicaId(1));
        if has_answered {
            call(&zero, &joining(replica(1, 9).0, 5)).await.unwrap();
        }
        enter(&zero, 1, [0, 5, 0, 0, 0], 5);
        assert_eq!(one_supports(&zero, COMPACTION), has_answered);
    }
}

#[tokio::test]
async fn a_process_keeps_its_features_when_a_monitor_wipes_and_readmits_it() {
    let zero = start(&Folder::default());
    meet(&[&zero, &replica(1, 1).0]).await;
    enter(&zero, 1, [0, 5, 0, 0, 0], 5);
    assert!(one_supports(&zero, COMPACTION));
}
