//! The screens of a cluster of which the monitor has only a part.

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{
    ClusterConfig, ClusterEvent, ShownState, Step, StepInput,
};
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;

use crate::LARGE;
use epaxos_testkit::monitor::user::User;

#[test]
fn the_monitor_says_that_it_shows_a_part_and_does_not_go_back() {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(5));
    for key in ["a", "b", "c", "d"] {
        cluster.propose(ReplicaId(0), vec![Operation::put(key, "1")]).unwrap();
    }
    cluster.settle().unwrap();
    let shown = ReplicaId::all(5).map(|replica| {
        let host = cluster.host(replica);
        let excerpt = Some(host.excerpt(if replica.0 == 0 { 150 } else { 250 }).into());
        let input = StepInput::Show(ShownState { excerpt, ..ShownState::of(host.blank()) }.into());
        let step = Step { replica, now: Time(0), input, effects: Vec::new(), timer: None };
        Report::Event(ClusterEvent::Step(step.into()))
    });
    let mut user = User::new(LARGE);
    user.app.call(|monitor| monitor.show_screen(Screen::Store));
    user.send(ScreenEvent::Reports(shown.collect()));
    let text = user.text();
    assert!(text.contains("a part: 2 keys, 3 left out") && !text.contains('≠'), "{text}");
    let words = |line: &str| line.split_whitespace().collect::<String>();
    assert!(text.lines().any(|line| words(line).contains("b?1111")), "{text}");

    user.press("i");
    for command in ["goto start", "branch other"] {
        user.type_in(command);
        user.press("Enter");
        assert!(user.text().contains("only a part of the state"), "{}", user.text());
        assert!(user.app.context().timeline.replay().is_none());
        user.press("Esc i");
    }
}
