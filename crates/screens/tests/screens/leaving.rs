//! The question before the monitor ends.

use epaxos_core::observe::network::NetworkConditions;
use epaxos_screens::context::ShownCluster;
use epaxos_screens::effect::UiEffect;

use crate::LARGE;
use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;

#[test]
fn quitting_asks_only_if_a_bookmark_would_be_lost() {
    for (cluster, asks) in [(ShownCluster::Own, false), (ShownCluster::Attached, true)] {
        let mut user = User::conflict(LARGE);
        user.app.context.settings.saves_runs = true;
        user.app.context.settings.cluster = cluster;
        user.press("i");
        user.type_in("bookmark here");
        user.press("Enter Esc q");
        assert_eq!(user.text().contains("are not saved"), asks, "{}", user.text());
    }
}

fn attached(lines: &[&str]) -> User {
    let mut user = User::with(ScriptedCluster::after(lines), LARGE);
    user.app.context.settings.cluster = ShownCluster::Attached;
    user
}

#[test]
fn a_crash_stays_if_the_user_quits_again() {
    for quit in ["q", "C-c", "i q u i t Enter"] {
        let mut user = attached(&["crash R1"]);
        user.press(quit);
        assert!(user.text().contains("R1 stays down; quit again to leave it so, or Ctrl-R"));
        assert_eq!(user.effects, []);
        user.press(quit.trim_start_matches("i "));
        assert_eq!(user.effects, [UiEffect::Quit], "{quit}");
        assert!(!user.cluster.view().replicas[1].up);
    }
}

#[test]
fn the_monitor_offers_to_restore_the_cluster() {
    let faults = ["hold kind=Commit", "cut R0 R1", "loss 5", "dup 5", "delay 5ms kind=Accept"];
    let mut user = attached(&[&faults[..], &["crash R1", "pause"]].concat());
    user.press("C-r");
    assert!(user.effects.is_empty() && user.view().conditions.paused, "nobody has asked");
    user.press("q C-r");
    assert_eq!(user.effects, [UiEffect::Quit]);
    assert_eq!(user.cluster.view().conditions, NetworkConditions::default());
    assert!(user.cluster.view().replicas[1].up);
}
