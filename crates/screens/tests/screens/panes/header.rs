//! The header: its facts, their units, and their order if the room is short.

use crate::SIZES;
use epaxos_screens::Hosting;
use epaxos_screens::RunKind;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::mutations;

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
        crate::time_travel::branches::command(&mut user, "branch other");
        assert!(!header(&user).contains("ON DISK"), "{}", header(&user));
    }
}

#[test]
fn the_header_always_shows_the_checks() {
    let faults = ["partition R0 R1 / R2 R3 R4", "loss 10", "dup 20", "delay 20ms", "crash R3"];
    for (size, _) in SIZES {
        let mut cluster = ScriptedCluster::after(&["burst 40 conflict=50", "settle"]);
        cluster.run(&faults);
        cluster.run(&["break path=slow", "hold kind=Commit from=R0 to=R1"]);
        let mut user = User::with(cluster, size);
        let header = |user: &User| user.text().lines().next().expect("a header").to_owned();
        user.tick(1);
        assert!(header(&user).contains("check"), "{}", header(&user));
        let mut cluster = ScriptedCluster::with_rules(&mutations::SINGLE_BALLOT);
        cluster.run(&["put x 1"]);
        user = User::with(cluster, size);
        user.press("[");
        assert!(header(&user).contains("check"), "{}", header(&user));
    }
}

#[test]
fn the_header_warns_that_strangers_can_connect() {
    for insecure in [false, true] {
        let mut user = User::new((120, 40));
        user.reopen_as(RunKind::Own(Hosting { insecure, ..Hosting::default() }));
        let text = user.text();
        let header = text.lines().next().expect("a header");
        assert_eq!(header.contains("INSECURE"), insecure, "{header}");
    }
}
