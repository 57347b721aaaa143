//! Views follow new steps, unless the user holds them. `now` and actions on the cluster release them.

use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::panes::space_time::SpaceTimePane;
use epaxos_screens::panes::trace::TracePane;

use crate::time_travel::branches::{LARGE, command};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Whether the trace, the space-time diagram and the selected instance follow new steps.
fn follows(user: &User) -> [bool; 3] {
    [
        user.panes().of::<TracePane>().list.follow,
        user.panes().of::<SpaceTimePane>().cursor.steps.follow,
        user.app.context().selection.follow,
    ]
}

/// Whether the trace and the space-time diagram select the last step.
fn at_the_end(user: &User) -> [bool; 2] {
    let view = user.view();
    let last = view.log.len().checked_sub(1);
    let line = user.panes().of::<TracePane>().list.selected_step(view).map(|entry| entry.id);
    [
        line == last,
        user.panes().of::<SpaceTimePane>().cursor.steps.selected_step(view).map(|entry| entry.id)
            == last,
    ]
}

/// A user whose cluster has stopped at a breakpoint.
fn at_breakpoint() -> User {
    let mut user =
        User::with(ScriptedCluster::after(&["put y 1", "settle", "break path=fast"]), LARGE);
    command(&mut user, "put x 1 @R1");
    assert!(user.app.context().timeline.stopped().is_some() && user.view().conditions.paused);
    assert_eq!(follows(&user), [false; 3], "the lists show the step that hit the breakpoint");
    user
}

#[test]
fn continuing_after_a_breakpoint_resumes_following() {
    for continuation in ["run", "step all", "put z 1 @R3"] {
        let mut user = at_breakpoint();
        command(&mut user, "unbreak");
        assert_eq!(follows(&user), [false; 3], "the cluster has not continued yet");
        command(&mut user, continuation);
        assert_eq!(follows(&user), [true; 3], "{continuation}");
        assert_eq!(at_the_end(&user), [true; 2], "{continuation}");
    }
    let mut user = at_breakpoint();
    command(&mut user, "unbreak");
    user.press("Space");
    assert_eq!(follows(&user), [true; 3], "a key has the same effect");
}

#[test]
fn a_list_scrolled_after_a_breakpoint_stays_until_the_cluster_continues() {
    let mut user = at_breakpoint();
    user.press("Tab");
    while user.focused() != PaneId::Trace {
        user.press("Tab");
    }
    user.press("k k");
    let line = user.panes().of::<TracePane>().list.selected_step(user.view()).map(|entry| entry.id);
    command(&mut user, "unbreak");
    assert_eq!(
        user.panes().of::<TracePane>().list.selected_step(user.view()).map(|entry| entry.id),
        line
    );
    command(&mut user, "run");
    assert_eq!((follows(&user), at_the_end(&user)), ([true; 3], [true; 2]));
}

#[test]
fn continuing_or_going_back_after_a_link_resumes_following() {
    for back in [false, true] {
        let mut user = User::conflict(LARGE);
        user.press("2 G w");
        assert!(user.panes().of::<SpaceTimePane>().cursor.steps.follow);
        user.press("j Enter");
        assert!(
            !user.panes().of::<SpaceTimePane>().cursor.steps.follow
                && user.shown() == Screen::SpaceTime
        );
        if back {
            user.press("Esc");
            assert!(
                user.panes().of::<SpaceTimePane>().cursor.steps.follow,
                "going back restores following"
            );
        }
        command(&mut user, "put z 1 @R3");
        assert!(at_the_end(&user)[1]);
        let proposed = InstanceId::new(ReplicaId(3), 0);
        assert_eq!(user.app.context().selection.instance, Some(proposed));
    }
}

#[test]
fn the_target_of_a_link_stays_until_the_user_acts() {
    let mut user = User::conflict(LARGE);
    user.press("2 k k w j Enter");
    let target = user
        .panes()
        .of::<SpaceTimePane>()
        .cursor
        .steps
        .selected_step(user.view())
        .map(|entry| entry.id);
    user.meanwhile(&["put z 1 @R3", "settle"]);
    assert_eq!(
        user.panes()
            .of::<SpaceTimePane>()
            .cursor
            .steps
            .selected_step(user.view())
            .map(|entry| entry.id),
        target
    );
    command(&mut user, "put z 2 @R3");
    assert_eq!(at_the_end(&user), [true; 2]);
}

/// Lists have no fixed limit, such as ten rows.
#[test]
fn lists_scroll_to_their_last_item() {
    let mut user = User::with(ScriptedCluster::after(&["burst 60 keys=30", "settle"]), LARGE);
    user.press("3 G");
    assert!(user.text().contains("59 "), "{}", user.text());
    user.press("5 G");
    assert!(user.text().contains("k9"), "{}", user.text());
    user.press("2 g");
    assert!(user.text().contains("#0 "), "{}", user.text());
}

#[test]
fn scrolling_back_stops_following_and_the_end_resumes_it() {
    let mut user = User::conflict(LARGE);
    user.focus(PaneId::Trace);
    assert!(user.panes().of::<TracePane>().list.follow);
    user.press("k k");
    assert!(!user.panes().of::<TracePane>().list.follow);
    let seen = user.panes().of::<TracePane>().list.selected_step(user.view()).map(|entry| entry.id);
    user.meanwhile(&["put z 1", "settle"]);
    assert_eq!(
        user.panes().of::<TracePane>().list.selected_step(user.view()).map(|entry| entry.id),
        seen
    );
    user.press("G");
    assert!(user.panes().of::<TracePane>().list.follow);
}
