//! Replicas that fail and return: silences, reserved slots, and the message about a failed command.

use std::sync::Arc;

use epaxos_analysis::explain::question::{About, Question};
use epaxos_analysis::explain::{explain, sentence};
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, ShownState, Step, StepInput,
};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::view::View;
use epaxos_protocol::replica::StoredState;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::time::Time;
use epaxos_screens::action::Action;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::model::effect::UiEffect;

use crate::panes::header::header;
use crate::time_travel::branches::{LARGE, command};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const R0: ReplicaId = ReplicaId(0);
const R1: ReplicaId = ReplicaId(1);

/// Executes commands that the user has not typed.
fn meanwhile(user: &mut User, lines: &[&str]) {
    user.cluster.run(lines);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
}

fn message(user: &User) -> &str {
    user.app.context().feedback.message.as_ref().map_or("", |(text, _)| text)
}

#[test]
fn a_late_reply_ends_the_silence_on_the_screen() {
    let mut user = User::new(LARGE);
    meanwhile(&mut user, &["hold from=R1", "put x 1", "sleep 3s"]);
    assert!(header(&user).contains("R1 silent"), "{}", header(&user));
    meanwhile(&mut user, &["release", "settle"]);
    assert!(user.view().replica(R0).silent.contains(R1), "the leader still avoids R1");
    assert!(!user.text().contains("R1 silent  "), "{}", user.text());
    assert!(!user.text().contains("no answer from R1"), "{}", user.text());
    // The leader reports no second silence, but its request remains unanswered.
    meanwhile(&mut user, &["hold from=R1", "sleep 10s", "put x 2", "sleep 1s", "put x 3"]);
    assert!(header(&user).contains("R1 silent"), "{}", header(&user));
}

#[test]
fn a_restarted_replica_is_not_silent() {
    let mut user = User::new(LARGE);
    meanwhile(&mut user, &["crash R1", "put x 1", "sleep 1s", "restart R1", "settle"]);
    assert!(user.view().replica(R0).silent.contains(R1), "the leader still avoids R1");
    assert!(!header(&user).contains("silent"), "{}", header(&user));
}

/// Three replicas after R0 has restarted from a journal that reserves 16 slots.
fn with_reserved_slots() -> SimulatedCluster {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let stored = StoredState { reserved: 16, ..StoredState::new(R0, 3) };
    let input = ReplayInput::Load(Arc::new(stored));
    cluster.replay(&ReplayStep { replica: R0, now: Time(0), input, unseen: None }).expect("loads");
    cluster.restart(R0).expect("R0 is down");
    cluster.settle().expect("the cluster settles");
    cluster
}

#[test]
fn the_no_ops_of_reserved_slots_have_a_reason() {
    let cluster = with_reserved_slots();
    let view = cluster.view();
    assert_eq!(view.recovered, 16);
    let sentences: Vec<_> = view.log.iter().map(|entry| sentence(view, entry)).collect();
    assert!(sentences[1].contains("recovers 16 slots reserved before its crash"), "{sentences:?}");
    assert!(sentences.last().is_some_and(|it| it.contains("R0 had reserved R0.")), "{sentences:?}");
    let line = "R2 R0.5 executed no-op (slot reserved before a crash)";
    assert!(view.trace.iter().any(|it| it.to_string() == line));
    for about in [About::Instance, About::Path, About::Ballot] {
        let answer = explain(view, &Question::new(about(InstanceId::new(R0, 5)))).paragraph();
        assert!(answer.starts_with("R0 had reserved this slot"), "{answer}");
    }
}

/// An attached monitor learns what a new process has done only from its snapshot.
#[test]
fn a_snapshot_shows_reserved_slots_and_executions_but_no_order() {
    let mut cluster = with_reserved_slots();
    for value in ["1", "2"] {
        cluster.propose(R0, vec![Operation::put("x", value)]).expect("R0 is up");
        cluster.settle().expect("the cluster settles");
    }
    let host = cluster.host(R0).clone();
    let input = StepInput::Show(Arc::new(ShownState { skipped: 1, ..ShownState::of(host) }));
    let step = Step { replica: R0, now: Time(0), input, effects: Vec::new(), timer: None };
    let mut view = View::new(ClusterConfig::new(3));
    view.apply(ClusterEvent::Step(step.into()));
    let id = |slot| InstanceId::new(R0, slot);
    assert_eq!([15, 16].map(|slot| view.is_reserved(id(slot))), [true, false]);
    for (about, part) in [
        (About::Instance(id(5)), "R0 had reserved this slot"),
        (About::Executed(id(17)), "in a step that the monitor has not seen"),
        (About::Before(id(17), id(16)), "has not seen in which order. R0.17 depends on R0.16."),
    ] {
        let answer = explain(&view, &Question { about, observer: Some(R0) }).paragraph();
        assert!(answer.contains(part), "{answer}");
    }
}

#[test]
fn a_failed_proposal_suggests_a_replica_until_its_receiver_is_back() {
    let mut user = User::with(ScriptedCluster::after(&["crash R0"]), LARGE);
    command(&mut user, "put x 1");
    assert_eq!(message(&user), "R0 is down; try @R1, which is up");
    meanwhile(&mut user, &["crash R1"]);
    assert_eq!(message(&user), "R0 is down; try @R2, which is up");
    meanwhile(&mut user, &["restart R0"]);
    assert_eq!(message(&user), "R0 is up again");
    command(&mut user, "batch \"put x 1\" @R1");
    assert_eq!(message(&user), "R1 is down; try @R2, which is up");
    // Only a proposal can go to another replica.
    command(&mut user, "wake R1");
    assert_eq!(message(&user), "R1 is down");
    meanwhile(&mut user, &["restart R1"]);
    assert_eq!(message(&user), "R1 is up again");
}

/// Sends a command that the cluster never gets, and answers it with an error.
fn fail(user: &mut User, line: &str, error: &str) {
    let command = ScriptCommand::parse(line).expect("valid").expect("a command");
    let effects = user.app.update(ScreenEvent::Execute(Action::Cluster(command)));
    let Some(UiEffect::Request(request)) = effects.first() else { panic!("{effects:?}") };
    let output = Report::CommandOutput { request: request.id, result: Err(error.to_owned()) };
    user.send(ScreenEvent::Reports(vec![output]));
}

#[test]
fn an_error_ends_with_the_outage_of_its_replica_in_any_wording() {
    for (line, error, afterwards) in [
        ("wake R1", "no answer", "R1 is up again"),
        ("preview R1", "no answer", "R1 is up again"),
        ("resize 7 @R1", "no answer", "R1 is up again"),
        ("replace R2 @R1", "no answer", "R1 is up again"),
        ("wake R2", "R1 is not the cause", "R1 is not the cause"),
    ] {
        let mut user = User::with(ScriptedCluster::after(&["crash R1"]), LARGE);
        fail(&mut user, line, error);
        assert_eq!(message(&user), error);
        user.meanwhile(&["restart R1"]);
        assert_eq!(message(&user), afterwards, "{line}");
    }
}

#[test]
fn a_refused_connection_may_precede_the_end_of_the_session() {
    let reachability = |failure: Option<&str>| {
        let event = ClusterEvent::Reachability { replica: R0, failure: failure.map(Into::into) };
        vec![Report::Event(event)]
    };
    let mut user = User::new(LARGE);
    fail(&mut user, "put x 1", "Connection refused");
    user.send(ScreenEvent::Reports(reachability(Some("R0 has stopped"))));
    assert_eq!(message(&user), "R0 is unreachable: Connection refused; try @R1, which is up");
    user.send(ScreenEvent::Reports(reachability(None)));
    assert_eq!(message(&user), "R0 is up again");
}
