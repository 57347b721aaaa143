//! The questions before the monitor ends, and before it first disturbs an attached cluster.

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_screens::FrontEnd;
use epaxos_screens::RunKind;
use epaxos_screens::model::effect::UiEffect;

use crate::LARGE;
use crate::commands::typing_in_panes::type_at;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

#[test]
fn quitting_asks_only_if_a_bookmark_would_be_lost() {
    for (cluster, asks) in [(RunKind::default(), false), (RunKind::Attached, true)] {
        let mut user = User::conflict(LARGE);
        user.app.settings_mut().saves_runs = true;
        user.reopen_as(cluster);
        user.press("i");
        user.type_in("bookmark here");
        user.press("Enter Esc q");
        assert_eq!(user.text().contains("are not saved"), asks, "{}", user.text());
    }
}

fn attached(lines: &[&str]) -> User {
    let mut user = User::with(ScriptedCluster::after(lines), LARGE);
    user.reopen_as(RunKind::Attached);
    user
}

#[test]
fn a_pause_is_no_reason_to_ask_since_it_ends_with_the_monitor() {
    let mut user = attached(&["crash R1", "pause"]);
    user.press("C-c");
    assert_eq!(user.effects, [UiEffect::Quit]);
}

const QUESTION: &str = "affects all clients of this cluster; repeat it to go ahead";

fn attached_person() -> User {
    let mut user = attached(&[]);
    user.app.settings_mut().front_end = FrontEnd::Terminal;
    user
}

fn is_disturbed(user: &User) -> bool {
    let view = user.cluster.view();
    view.conditions != NetworkConditions::default()
        || view.load.is_some()
        || view.replicas.iter().any(|replica| !replica.up || !replica.membership.is_member())
}

#[test]
fn the_first_disturbance_of_an_attached_cluster_needs_a_repetition() {
    for line in [
        "pause",
        "crash R1",
        "hold kind=Commit",
        "loss 5",
        "load 5/s",
        "slow",
        "wipe R1",
        "until key=x",
    ] {
        let mut user = attached_person();
        user.press("i");
        user.type_in(line);
        user.press("Enter");
        assert!(user.text().contains(QUESTION) && !is_disturbed(&user), "{line}: {}", user.text());
        user.type_in(line);
        user.press("Enter");
        assert!(!user.text().contains(QUESTION), "{line}: {}", user.text());
        assert!(is_disturbed(&user), "{line}: {}", user.text());
    }
}

#[test]
fn the_monitor_asks_once_and_not_about_a_proposal() {
    let mut user = attached_person();
    user.press("i");
    let mut enter = |line: &str| {
        user.type_in(line);
        user.press("Enter");
        user.text().contains(QUESTION)
    };
    let asked = ["put x 1", "pause", "crash R1", "crash R1", "pause", "restart R1"].map(&mut enter);
    assert_eq!(asked, [false, true, true, false, false, false]);
}

#[test]
fn one_key_does_not_pause_an_attached_cluster() {
    let mut user = attached_person();
    type_at(&mut user, 1000, " ");
    assert!(user.text().contains(QUESTION) && !is_disturbed(&user), "{}", user.text());
    user.wait(30_000);
    type_at(&mut user, 1000, " ");
    assert!(!is_disturbed(&user), "the question has expired");
    type_at(&mut user, 1000, " ");
    assert!(user.cluster.view().conditions.paused, "{}", user.text());
}
