//! The header: its facts, their units, and their order if the room is short.

use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;
use epaxos_screens::Hosting;
use epaxos_screens::RunKind;

/// Returns the first line of the screen.
pub fn header(user: &User) -> String {
    user.text().lines().next().expect("a line").to_owned()
}

#[test]
fn more_room_gives_longer_words() {
    for (width, parts) in [
        (60, &["5 replicas", "checks ok"][..]),
        (80, &["5 replicas", "fast 1 slow 2"]),
        (120, &["instances: fast 1 slow 2", "2 may fail, fast quorum 3"]),
        (160, &["instances: fast 1 slow 2", "2 may fail, fast quorum 3, slow quorum 3"]),
    ] {
        let header = header(&User::conflict((width, 40)));
        assert!(parts.iter().all(|part| header.contains(part)), "{header}");
        assert!(!header.contains("recovered") && !header.contains("DISK"), "{header}");
    }
}

#[test]
fn an_instance_counts_as_recovered_only_if_a_recovery_decides_it_first() {
    for (held, counts) in
        [("PreAcceptReply", "fast 0 slow 0 recovered 1"), ("Commit", "fast 1 slow 0  ")]
    {
        let hold = format!("hold kind={held}");
        let cluster =
            ScriptedCluster::after(&[&hold, "put x 1", "settle", "crash R0", "sleep 20s"]);
        let user = User::with(cluster, (200, 40));
        assert!(user.view().total().recoveries > 0);
        assert!(header(&user).contains(counts), "{}", header(&user));
    }
}

#[test]
fn replicas_that_are_down_have_names_if_these_fit() {
    let mut cluster = ScriptedCluster::new(9);
    cluster.run(&["crash R1", "crash R3", "crash R5", "crash R8", "cut R0 R2", "loss 10"]);
    let mut user = User::with(cluster, (80, 24));
    assert!(header(&user).contains("R1 R3 R5 R8 DOWN"), "{}", header(&user));
    user.resize(60, 24);
    assert!(header(&user).contains("4 DOWN  R0→R2 cut  10% lost  checks ok"), "{}", header(&user));
}

#[test]
fn a_data_folder_is_shown_except_in_a_branch() {
    for width in [80, 120] {
        let mut user = User::conflict((width, 40));
        user.reopen_as(RunKind::Own(Hosting { has_data: true, ..Hosting::default() }));
        assert!(header(&user).contains("ON DISK"), "{}", header(&user));
        crate::times::command(&mut user, "branch other");
        assert!(!header(&user).contains("ON DISK"), "{}", header(&user));
    }
}
