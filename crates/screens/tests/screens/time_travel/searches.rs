//! Schedule searches, `until`, and background jobs. None of them blocks or interrupts the user.

use epaxos_core::timeline::search::SearchOutcome;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_screens::Task;
use epaxos_screens::TaskResult;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;

use crate::panes::checks::before_lost_choice;
use crate::time_travel::branches::{LARGE, command, live_len, shown_len};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Completes the active search and displays its result.
fn complete_search(user: &mut User) {
    let search = user.tasks.pop().expect("an active search");
    user.finish(search);
}

/// Ends a search as if it had reached its limit.
fn give_up(user: &mut User, search: &Task) {
    user.app.call(|monitor| {
        monitor.finish_task(&search.ticket(), TaskResult::Found(SearchOutcome::Nothing));
    });
}

#[test]
fn a_found_schedule_becomes_a_branch() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4"];
    let mut user = User::with(ScriptedCluster::after(&held), LARGE);
    let steps = live_len(&user);
    command(&mut user, "find path=slow");
    let screen = command(&mut user, "find component>1");
    assert!(screen.contains("a search for path=slow is still running"), "{screen}");
    complete_search(&mut user);
    let screen = command(&mut user, "screen overview");
    assert!(screen.contains("BRANCH alt1 after #9  10 of 10 steps"), "{screen}");
    assert_eq!((user.view().total().slows, live_len(&user)), (1, steps));
    command(&mut user, "find component>1");
    command(&mut user, "cancel");
    let screen = command(&mut user, "cancel");
    assert!(screen.contains("nothing is running"), "{screen}");
    let screen = command(&mut user, "find phase(R7.0)=noop");
    assert!(screen.contains("unknown replica R7"), "{screen}");
    let screen = command(&mut user, "find path=scenic");
    assert!(screen.contains("scenic"), "{screen}");
}

/// While the user types, reads, or looks at another position, a result only causes a message.
#[test]
#[ignore = "long"]
fn long_a_search_result_does_not_interrupt_the_user() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4"];
    let started = || {
        let mut user = User::with(ScriptedCluster::after(&held), LARGE);
        command(&mut user, "find path=slow");
        user
    };
    let result = "path=slow: found in 8 steps, and no run of deliveries only is shorter; ";
    // An open prompt without text does not count as typing.
    for keys in ["j", ":"] {
        let mut user = started();
        user.press(keys);
        complete_search(&mut user);
        assert!(user.text().contains(&format!("{result}this is alt1")), "{}", user.text());
    }

    let typing = |user: &mut User| {
        user.press(":");
        user.type_in("crash R");
    };
    let filtering = |user: &mut User| {
        user.press("Tab /");
        user.type_in("n");
    };
    let reading = |user: &mut User| user.press("?");
    let stepping_back = |user: &mut User| user.press("p");
    let branching = |user: &mut User| drop(command(user, "branch other"));
    let stepping = |user: &mut User| user.press("n");
    let activities: [fn(&mut User); 6] =
        [typing, filtering, reading, stepping_back, branching, stepping];
    for activity in activities {
        let mut user = started();
        activity(&mut user);
        let before = (user.app.context().timeline.position(), user.app.mode(), user.shown());
        complete_search(&mut user);
        assert_eq!((user.app.context().timeline.position(), user.app.mode(), user.shown()), before);
        let name = user.app.context().timeline.run_tree().iter().last().unwrap().1.name.clone();
        let (message, _) =
            user.app.context().feedback.message.clone().expect("a message about the result");
        assert_eq!(message, format!("{result}switch {name} shows it"));
        user.app.set_window(None);
        user.press("C-u Esc Esc");
        command(&mut user, &format!("switch {name}"));
        assert_eq!(user.view().total().slows, 1);
    }
}

#[test]
fn a_condition_that_already_holds_starts_no_search() {
    let mut user = User::conflict(LARGE);
    let steps = live_len(&user);
    let screen = command(&mut user, "find phase(R0.0)=committed");
    assert!(screen.contains("phase(R0.0)=committed: already true at #"), "{screen}");
    assert!(user.tasks.is_empty());
    command(&mut user, "branch");
    let here = user.app.context().timeline.position();
    let screen = command(&mut user, "until phase(R0.0)=committed");
    assert!(screen.contains("phase(R0.0)=committed: already true at #"), "{screen}");
    let screen = command(&mut user, "until path=slow");
    assert!(
        screen.contains("path=slow was not reached"),
        "an earlier step does not count: {screen}"
    );
    assert_eq!((user.app.context().timeline.position(), live_len(&user)), (here, steps));
    let screen = command(&mut user, "find violations");
    assert!(screen.contains("Did you mean violation?"), "{screen}");
    let screen = command(&mut user, "find banana");
    assert!(screen.contains("with \"banana\" in the lines of the trace"), "{screen}");
    let cancelled = user.tasks.pop().expect("an active search");
    let screen = command(&mut user, "cancel");
    assert!(screen.contains("searching for banana; stopped"), "{screen}");
    // The app ignores the result of a cancelled search.
    give_up(&mut user, &cancelled);
    assert!(user.text().contains("searching for banana; stopped"), "{}", user.text());
}

#[test]
fn a_search_in_vain_names_its_limit_and_a_better_goal() {
    let mut user = User::conflict(LARGE);
    let advice = "\"conflict\" names no event; for a conflict, search for path=slow";
    command(&mut user, "find conflict");
    let said = |user: &User| user.app.context().feedback.message.clone().expect("a message").0;
    assert!(said(&user).ends_with(advice), "{}", said(&user));
    let cancelled = user.tasks.pop().expect("an active search");
    give_up(&mut user, &cancelled);
    let end = "no schedule found for conflict: the search has reached its limit";
    assert_eq!(said(&user), format!("{end}; {advice}"));
}

#[test]
fn until_stops_when_its_condition_holds() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4"];
    let mut user = User::with(ScriptedCluster::after(&held), LARGE);
    command(&mut user, "branch");
    let screen = command(&mut user, "until phase(R0.0)=committed");
    assert!(screen.contains("phase(R0.0)=committed at #"), "{screen}");
    let screen = command(&mut user, "until phase(R3.0)=noop");
    assert!(screen.contains("no message is left to deliver"), "{screen}");
    // On the live cluster, `until` sets a breakpoint.
    command(&mut user, "goto now");
    let screen = command(&mut user, "until path=slow");
    assert!(screen.contains("break path=slow at #"), "{screen}");
    assert!(user.cluster.view().conditions.paused);
}

/// `until` also stops at the exact step in a branch that holds no messages.
#[test]
fn until_stops_a_running_branch_at_the_exact_step() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4"];
    let mut user = User::with(ScriptedCluster::after(&held), LARGE);
    command(&mut user, "branch");
    command(&mut user, "branch other");
    let screen = command(&mut user, "until phase(R0.0)=accepted");
    let paused =
        (shown_len(&user), screen.contains(&format!("=accepted at #{}", shown_len(&user) - 1)));
    command(&mut user, "switch alt1");
    command(&mut user, "hold kind=AcceptReply");
    command(&mut user, "run");
    command(&mut user, "switch main");
    let mut user = User::with(ScriptedCluster::after(&["put x 0 @R1", "settle"]), LARGE);
    command(&mut user, "goto #0");
    command(&mut user, "hold");
    assert_eq!(
        (user.app.context().timeline.branch().name.as_str(), user.view().conditions.paused),
        ("alt1", false)
    );
    command(&mut user, "put x 1 @R0");
    command(&mut user, "branch");
    let before = shown_len(&user);
    // Messages that no rule holds are delivered step by step.
    command(&mut user, "pause");
    command(&mut user, "release");
    let screen = command(&mut user, "until phase(R0.0)=executed");
    let at = shown_len(&user) - 1;
    assert!(screen.contains(&format!("phase(R0.0)=executed at #{at}")), "{screen}");
    assert!(at > before && paused.1, "{paused:?}");
    assert!(!user.view().in_flight.is_empty(), "the messages of this step are still in flight");
}

/// On the live cluster, `until` accepts the conditions of a search and removes its breakpoint at
/// the end.
#[test]
fn until_removes_its_breakpoint_from_the_live_cluster() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4"];
    let mut user = User::with(ScriptedCluster::after(&held), LARGE);
    let breaks = |user: &User| user.cluster.view().conditions.breakpoints.len();
    let screen = command(&mut user, "until phase(R0.0)=accepted");
    let last = live_len(&user) - 1;
    assert!(screen.contains(&format!("phase(R0.0)=accepted at #{last}")), "{screen}");
    let screen = command(&mut user, "until path=slow");
    assert!(screen.contains(&format!("break path=slow at #{}", live_len(&user) - 1)), "{screen}");
    assert_eq!(breaks(&user), 0, "removed when the condition holds");
    let screen = command(&mut user, "until noop");
    assert!(screen.contains("noop was not reached, and no message is left to deliver"), "{screen}");
    let screen = command(&mut user, "until component>7");
    let idle = "component>7 was not reached, and no message is left to deliver";
    assert!(screen.contains(idle), "{screen}");
    assert_eq!(breaks(&user), 0, "removed when the cluster is idle");
    // A breakpoint that the user has set stays.
    command(&mut user, "break component>8");
    command(&mut user, "until component>8");
    assert_eq!(breaks(&user), 1);
    command(&mut user, "unbreak");
    // On a running cluster, `until` waits until the user intervenes or the cluster is idle.
    command(&mut user, "run");
    command(&mut user, "until component>9");
    assert_eq!(breaks(&user), 1);
    command(&mut user, "run");
    assert_eq!(breaks(&user), 0, "removed by run");
    command(&mut user, "until component>9");
    command(&mut user, "cancel");
    assert_eq!(breaks(&user), 0);
    command(&mut user, "until component>9");
    user.tick(1);
    user.tick(2);
    let screen = user.text();
    assert!(screen.contains("component>9 was not reached, and the cluster is idle"), "{screen}");
    assert_eq!(breaks(&user), 0);
}

/// `until violation` needs no breakpoint. It also pauses a running cluster.
#[test]
fn until_violation_pauses_the_live_cluster() {
    for paused in [true, false] {
        let mut cluster = before_lost_choice();
        // Hold all other messages until the violation.
        for kind in MessageKind::ALL.into_iter().filter(|kind| kind.name() != "RecoverReply") {
            cluster.run(&[&format!("hold kind={kind}")]);
        }
        if !paused {
            cluster.run(&["hold kind=RecoverReply", "run"]);
        }
        let mut user = User::with(cluster, LARGE);
        assert!(user.app.context().checks().violations().is_empty());
        command(&mut user, "until violation");
        if !paused {
            assert!(user.app.context().checks().violations().is_empty());
            command(&mut user, "release kind=RecoverReply");
        }
        let wrong = user.app.context().checks().violations().first().expect("a violation").at;
        let (message, _) = user.app.context().feedback.message.clone().expect("a message");
        assert_eq!(message, format!("violation at #{}", wrong - 1));
        assert!(user.cluster.view().conditions.paused);
        assert_eq!((user.shown(), live_len(&user) >= wrong), (Screen::Checks, true));
    }
}

/// The app replays a long run in small parts and handles keys in between.
#[test]
#[ignore = "long"]
fn long_jobs_do_not_block_the_user() {
    let mut cluster = ScriptedCluster::new(5);
    cluster.run(&["burst 600 conflict=20", "settle"]);
    let mut user = User::with(cluster, LARGE);
    let steps = live_len(&user);
    assert!(steps > 5_000, "{steps}");
    user.runs_jobs = false;
    user.press("p");
    assert!(user.app.context().has_job());
    assert!(user.text().contains("replaying to #"), "{}", user.text());
    user.press("2");
    assert_eq!(user.shown(), Screen::SpaceTime);
    user.press("Esc");
    assert!(!user.app.context().has_job() && user.app.context().timeline.replay().is_none());
    assert!(user.text().contains("% done; stopped"), "{}", user.text());
    user.runs_jobs = true;
    user.press("p");
    assert_eq!(shown_len(&user), steps - 1);
    // Nearby positions need no second replay.
    user.runs_jobs = false;
    user.press("p p p");
    assert_eq!((shown_len(&user), user.app.context().has_job()), (steps - 4, false));
    user.runs_jobs = true;

    command(&mut user, "burst 10001");
    assert!(user.text().contains("has at most 10000 commands"), "{}", user.text());
    assert_eq!(user.app.context().timeline.run_tree().iter().count(), 1);
    // `command` would press Esc, which stops a job.
    let typed = |user: &mut User, line: &str| {
        user.press(":");
        user.type_in(line);
        user.press("Enter");
    };
    user.runs_jobs = false;
    typed(&mut user, "burst 400");
    // The writes take four slices, and their messages more.
    for _ in 0..3 {
        user.send(ScreenEvent::ContinueJob);
    }
    assert!(user.app.context().has_job());
    typed(&mut user, "put x 1");
    assert!(user.text().contains("burst 400 is still running"), "{}", user.text());
    let progress =
        |user: &User| (user.app.context().timeline.branch().len(), user.view().in_flight.len());
    user.press("Esc");
    let (len, in_flight) = progress(&user);
    assert!(in_flight > 0 && user.view().conditions.paused, "the branch is paused");
    user.runs_jobs = true;
    user.press("Esc T");
    assert!(progress(&user).0 > len && progress(&user).1 == 0);
    user.runs_jobs = false;
    user.press("Esc $");
    typed(&mut user, "what-if #700 drop as lost");
    assert!(user.app.context().has_job());
    user.runs_jobs = true;
    user.press("F1 Esc");
    assert_eq!(user.app.context().timeline.branch().name, "lost");
    assert_eq!(user.view().total().dropped, 1);
}

/// A branch cannot be deleted while a search that starts in it is active.
#[test]
fn the_starting_branch_of_a_search_cannot_be_deleted() {
    let mut user =
        User::with(ScriptedCluster::after(&["pause", "put x 1 @R0", "put x 2 @R4"]), LARGE);
    command(&mut user, "branch from-here");
    command(&mut user, "find path=slow");
    command(&mut user, "switch main");
    let screen = command(&mut user, "delete-branch from-here");
    assert!(screen.contains("a search for path=slow starts in this branch"), "{screen}");
    let stale = user.tasks.pop().expect("an active search");
    command(&mut user, "cancel");
    command(&mut user, "find component>1");
    give_up(&mut user, &stale);
    assert!(command(&mut user, "cancel").contains("searching for component>1; stopped"));
}
