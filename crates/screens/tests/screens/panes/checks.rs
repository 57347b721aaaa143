//! The checks screen, for correct runs and for runs that violate a property.

use std::sync::Arc;
use std::time::Duration;

use epaxos_analysis::check::Property;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, ShownState, Step, StepInput,
};
use epaxos_protocol::host::Restartable;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::time::Time;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::checks::PropertyStatus;
use epaxos_screens::panes::checks::ChecksPane;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::mutations;

/// A cluster that has lost a choice: a mutation makes replicas report a vote in a ballot that they
/// only joined.
pub fn lost_choice() -> ScriptedCluster {
    let mut cluster = before_lost_choice();
    cluster.run(&["deliver kind=RecoverReply to=R3"]);
    cluster
}

/// The cluster of [`lost_choice`] before the delivery that loses the choice.
pub fn before_lost_choice() -> ScriptedCluster {
    let mut cluster = ScriptedCluster::with_rules(&mutations::SINGLE_BALLOT);
    cluster.run(&[
        "pause",
        "put x 1 @R4",
        "deliver kind=PreAccept to=R1",
        "put x 2 @R0",
        "deliver kind=PreAccept instance=R0.0",
        "deliver kind=PreAcceptReply to=R0",
        "drop kind=Accept",
        "wake R2",
        "deliver kind=Recover to=R1",
        "deliver kind=Recover to=R3",
        "deliver kind=RecoverReply to=R2",
        "deliver kind=Validate",
        "deliver kind=ValidateReply",
        "deliver kind=Accept to=R1",
        "deliver kind=Accept to=R3",
        "deliver kind=AcceptReply from=R1",
        "deliver kind=Recover to=R0",
        "drop kind=RecoverReply from=R0",
        "wake R3",
        "deliver kind=Recover from=R3 to=R0",
        "deliver kind=Recover from=R3 to=R4",
    ]);
    cluster
}

/// Reports that R0 skips events because the monitor falls behind.
pub fn throttled(skipped: u64) -> ScreenEvent {
    ScreenEvent::Reports(vec![Report::Event(ClusterEvent::Throttled {
        replica: ReplicaId(0),
        skipped,
    })])
}

/// Reports a snapshot of R0 in its initial state, which ends the throttling.
pub fn snapshot() -> ScreenEvent {
    let host = Restartable::new(ClusterConfig::new(5).options);
    let snapshot = ShownState { skipped: 2_345, ..ShownState::of(host) };
    ScreenEvent::Reports(vec![Report::Event(ClusterEvent::Step(
        Step {
            replica: ReplicaId(0),
            now: Time(9_000),
            input: StepInput::Show(Arc::new(snapshot)),
            effects: Vec::new(),
            timer: None,
        }
        .into(),
    ))])
}

#[test]
fn the_first_violation_opens_the_checks_screen() {
    let mut user = User::with(lost_choice(), (120, 40));
    assert_eq!(user.shown(), Screen::Checks);
    assert_eq!(user.panes().of::<ChecksPane>().selected(user.app.context()), Property::Choice);
    assert!(user.text().contains("choice BROKEN"), "no violation in the header: {}", user.text());

    // Enter opens the affected instance as the replica that violates the property sees it.
    user.press("Enter");
    let instance = InstanceId::new(ReplicaId(0), 0);
    assert_eq!((user.shown(), user.focused()), (Screen::Overview, PaneId::Detail));
    assert_eq!(
        (user.app.context().selection.instance, user.app.context().selection.observer),
        (Some(instance), Some(ReplicaId(3)))
    );
    // Later violations do not reopen the checks screen.
    user.cluster.run(&["run", "settle"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert_eq!(user.shown(), Screen::Overview);
}

#[test]
fn slow_checks_run_periodically() {
    let mut user = User::conflict((120, 40));
    let status = |user: &User| user.app.context().checks().status(Property::Linearizability);
    assert_eq!(status(&user), PropertyStatus::Unknown);
    user.send(ScreenEvent::Tick(Duration::from_secs(1)));
    assert_eq!(status(&user), PropertyStatus::Holds);
    let steps = user.view().log.len();
    user.cluster.run(&["put x 3", "settle"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert_eq!(status(&user), PropertyStatus::HeldAt(steps));
    user.send(ScreenEvent::Tick(Duration::from_secs(3)));
    assert_eq!(status(&user), PropertyStatus::Holds);
}

#[test]
fn enter_on_a_property_without_violations_opens_nothing() {
    let mut user = User::conflict((80, 24));
    user.press("8 j j Enter");
    assert_eq!(user.shown(), Screen::Checks);
    assert!(user.text().contains("no violation of this property"), "{}", user.text());
}
