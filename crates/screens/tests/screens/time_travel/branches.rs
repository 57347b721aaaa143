//! Time travel, branches and what-if runs. None of them changes the live cluster.

use crate::SMALL;
use epaxos_core::script::command::ScriptCommand;
use epaxos_core::timeline::branch_format::known;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::Mode;
use epaxos_screens::command::ids::Screen;
use epaxos_testkit::monitor::viewer::Viewer;
use proptest::prelude::*;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

pub const LARGE: (u16, u16) = (120, 40);

/// Types a command, presses Enter and returns the resulting screen. Then leaves the prompt.
pub fn command(user: &mut User, line: &str) -> String {
    user.press(":");
    user.type_in(line);
    user.press("Enter");
    let screen = user.text();
    if user.app.mode() != Mode::Normal {
        user.press("Esc");
    }
    screen
}

/// Returns the number of steps of the live cluster.
pub fn live_len(user: &User) -> u64 {
    user.cluster.view().log.len()
}

/// Returns the number of steps before the position on the screen.
pub fn shown_len(user: &User) -> u64 {
    user.view().log.len()
}

#[test]
fn stepping_back_and_forward_restores_the_screen() {
    let mut user = User::conflict(LARGE);
    let steps = live_len(&user);
    for back in 1..=steps {
        user.press("p");
        assert_eq!(shown_len(&user), steps - back);
    }
    assert!(user.text().contains("before the first step"), "{}", user.text());
    user.press("p");
    assert_eq!((shown_len(&user), live_len(&user)), (0, steps));
    for forward in 1..steps {
        user.press("n");
        assert_eq!(shown_len(&user), forward);
        assert!(user.app.context().timeline.replay().is_some());
    }
    user.press("n");
    assert!(user.app.context().timeline.replay().is_none(), "the last step is the live cluster");
    assert!(user.text().contains("this is the live cluster"));
    user.clear_message();
    let mut untouched = User::conflict(LARGE);
    untouched.clear_message();
    assert_eq!(user.text(), untouched.text());
    assert_eq!(live_len(&user), steps);
}

#[test]
fn steps_during_time_travel_appear_on_return() {
    let mut user = User::with(ScriptedCluster::after(&["put x 1", "settle"]), LARGE);
    let steps = live_len(&user);
    user.press("p p p");
    user.cluster.run(&["put y 2 @R3", "settle"]);
    let reports = user.cluster.take_reports();
    user.send(epaxos_screens::app::screen_event::ScreenEvent::Reports(reports));
    assert_eq!(shown_len(&user), steps - 3);
    assert!(live_len(&user) > steps);
    user.press("$");
    assert_eq!(shown_len(&user), live_len(&user));
    assert!(user.app.context().timeline.replay().is_none());
    assert_eq!(user.app.context().timeline.run_tree().main().len(), live_len(&user));
}

#[test]
fn keys_seek_to_decisions_forks_and_bookmarks() {
    let mut user =
        User::with(ScriptedCluster::after(&["put x 1", "settle", "put y 2 @R3", "settle"]), LARGE);
    let steps = live_len(&user);
    user.press("[");
    let second = shown_len(&user);
    assert!(user.text().contains("R3 is asked") || second > 1, "{}", user.text());
    user.press("'");
    user.press("[");
    assert_eq!(shown_len(&user), 1, "the first proposal");
    user.press("]");
    assert_eq!(shown_len(&user), second);
    user.press("0");
    assert_eq!(shown_len(&user), 0);
    command(&mut user, "goto m1");
    assert_eq!(shown_len(&user), second);
    command(&mut user, "goto #2");
    assert_eq!(shown_len(&user), 3);
    user.press("b");
    command(&mut user, "goto start");
    user.press("}");
    assert_eq!(shown_len(&user), 3);
    user.press("{");
    assert!(user.text().contains("no fork in that direction"));
    let screen = command(&mut user, "goto #99");
    assert!(screen.contains("unknown step #99"), "{screen}");
    assert_eq!(live_len(&user), steps);
}

#[test]
fn a_command_in_the_past_starts_a_branch() {
    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1", "step 2"]), LARGE);
    let steps = live_len(&user);
    user.press("p p");
    command(&mut user, "put x 9 @R4");
    assert_eq!(user.app.context().timeline.branch().name, "alt1");
    assert!(user.text().contains("BRANCH alt1"), "{}", user.text());
    user.press("T");
    assert!(user.view().in_flight.is_empty());
    let end = shown_len(&user);
    command(&mut user, "rename-branch late");
    command(&mut user, "branch");
    assert_eq!(user.app.context().timeline.branch().name, "alt2");
    let screen = command(&mut user, "delete-branch late");
    assert!(screen.contains("alt2 branches off from late"), "{screen}");
    command(&mut user, "switch main");
    assert!(user.app.context().timeline.replay().is_none());
    assert_eq!((shown_len(&user), live_len(&user)), (steps, steps));
    command(&mut user, "switch late");
    assert_eq!(shown_len(&user), end);
    let listed = command(&mut user, "branches");
    assert!(listed.contains("late: "), "{listed}");
}

#[test]
fn what_if_changes_a_step_in_a_new_branch() {
    let mut user = User::with(ScriptedCluster::after(&["put x 1", "settle"]), LARGE);
    let steps = live_len(&user);
    command(&mut user, "what-if #1 drop as lost");
    assert_eq!(user.app.context().timeline.branch().name, "lost");
    assert!(user.view().total().dropped == 1 && user.cluster.view().total().dropped == 0);
    user.press("$");
    command(&mut user, "what-if #0 change 'put x 2' as other");
    let store = &user.view().replica(epaxos_protocol::terms::id::ReplicaId(0)).store;
    assert_eq!(store.get("x").map(|value| &value[..]), Some(&b"2"[..]));
    let screen = command(&mut user, "what-if #0 drop");
    assert!(screen.contains("#0 delivers no message"), "{screen}");
    assert_eq!(user.app.context().timeline.run_tree().iter().count(), 3);
    user.press("$");
    assert_eq!((shown_len(&user), live_len(&user)), (steps, steps));
    user.press("B");
    assert!(user.text().contains(&format!("what-if #{} ", steps - 1)), "{}", user.text());
}

#[test]
fn clicks_on_the_timeline_seek() {
    let mut user = User::with(ScriptedCluster::after(&["put x 1", "settle"]), LARGE);
    let (start, row) = user.find("━━").expect("the slider");
    let (end, _) = user.find("● #8").expect("its knob");
    assert_eq!(user.find("[p] back"), Some((1, row)));
    user.click(start.midpoint(end), row);
    assert_eq!(shown_len(&user), 4);
    user.click(start, row);
    assert_eq!(shown_len(&user), 0);
    user.click(end, row);
    assert!(user.app.context().timeline.replay().is_none());
}

/// A position looks the same whether the user steps or jumps to it.
#[test]
fn every_screen_shows_the_selected_position() {
    let mut user = User::conflict(LARGE);
    for screen in Screen::TABS {
        if screen == Screen::Debug {
            continue;
        }
        user.press("$");
        command(&mut user, &format!("screen {}", screen.name().to_lowercase()));
        command(&mut user, "goto start");
        (0..3).for_each(|_| drop(command(&mut user, "step")));
        let stepped = command(&mut user, "step");
        user.press("$");
        let jumped = command(&mut user, "goto #3");
        // Compare the rows above the prompt, whose text does not depend on the position.
        let rows = |text: &str| text.lines().take(36).map(str::to_owned).collect::<Vec<_>>();
        for (stepped, jumped) in rows(&stepped).iter().zip(&rows(&jumped)) {
            assert_eq!(stepped, jumped, "{screen:?}");
        }
    }
    assert_eq!(user.app.context().timeline.position().0, BranchId::MAIN);
}

#[test]
fn compare_names_the_divergence_of_two_branches() {
    let held = ["pause", "put x 1 @R0", "put x 2 @R4", "step all"];
    let mut user = User::with(ScriptedCluster::after(&held), LARGE);
    let screen = command(&mut user, "compare");
    assert!(screen.contains("main has no parent branch"), "{screen}");
    command(&mut user, "what-if #2 delay as late");
    let screen = command(&mut user, "compare");
    assert!(screen.contains("The branches diverge after 2 common steps. At #2"), "{screen}");
    assert!(screen.contains("≠ path"), "{screen}");
    user.press("Esc");
    let same = command(&mut user, "compare late main");
    assert!(same.contains("compare late main"), "{same}");
    user.press("Esc");
    user.press("=");
    assert!(user.text().contains("compare main late"));
    // The rows below list both runs side by side.
    let first = |user: &User| user.text().lines().find(|it| it.contains("│#2 ")).map(str::to_owned);
    let mut pages = 0;
    while first(&user).is_none() && pages < 12 {
        user.press("Space");
        pages += 1;
    }
    let first = first(&user).unwrap_or_else(|| user.text());
    assert_eq!(first.matches(" ← ").count(), 2, "{first}");
}

#[test]
fn compare_begins_with_the_figures_and_then_the_differences() {
    let lines = ["burst 60 keys=60", "settle", "pause", "put x 1 @R0", "put x 2 @R4"];
    let mut user = User::with(ScriptedCluster::after(&lines), LARGE);
    let steps = live_len(&user);
    command(&mut user, "step all");
    command(&mut user, &format!("what-if #{steps} delay as late"));
    let screen = command(&mut user, "compare");
    let words = screen.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("│whole run main late │ │answer p50 0 0 │"), "{screen}");
    assert!(words.contains("fast path share 98% 97%"), "{screen}");
    assert!(screen.contains("R0.12 put x 1") && screen.contains("≠ path"), "{screen}");
    user.press(":");
    user.type_in("compare");
    user.press("Enter PgDn");
    let screen = user.text();
    assert!(screen.contains("R4.12 put x 2"), "{screen}");
    assert!(screen.contains("60 identical instances: R0.0 R0.1 "), "{screen}");
}

/// Branches with the same steps at different times are identical.
#[test]
fn compare_ignores_the_time_of_a_step() {
    let mut user =
        User::with(ScriptedCluster::after(&["put x 1 @R0", "settle", "sleep 7ms"]), LARGE);
    let steps = live_len(&user);
    command(&mut user, &format!("goto #{}", steps - 2));
    command(&mut user, "branch b");
    user.press("T");
    command(&mut user, "put y 2 @R4");
    user.press("$");
    // The branch continues with a write, and main with a crash.
    command(&mut user, "crash R3");
    command(&mut user, "restart R3");
    let crashed = command(&mut user, "compare main b");
    assert!(crashed.contains(&format!("At #{steps}")), "{crashed}");
    let mut user = User::with(ScriptedCluster::after(&["put x 1 @R0", "settle"]), LARGE);
    command(&mut user, "branch b");
    command(&mut user, "sleep 3ms");
    command(&mut user, "put y 2 @R4");
    user.press("$");
    command(&mut user, "put y 2 @R4");
    let same = command(&mut user, "compare main b");
    assert!(same.contains("The branches are identical."), "{same}");
    // The descriptions of different steps differ.
    user.press("Esc");
    command(&mut user, "what-if #1 drop as lost");
    user.press("$");
    command(&mut user, "what-if #1 delay as late");
    for other in ["lost", "late"] {
        let screen = command(&mut user, &format!("compare main {other}"));
        let line = |name: &str| {
            let line = screen.lines().find_map(|line| line.split_once(&format!("  {name}: ")));
            line.map(|(_, description)| description.trim_end_matches([' ', '│']).to_owned())
        };
        assert!(line("main").is_some() && line("main") != line(other), "{screen}");
        user.press("Esc");
    }
}

/// By default, timers fire in a what-if run, so replicas resend lost messages as in a real cluster.
#[test]
fn what_if_lets_timers_fire_until_every_instance_is_decided() {
    let writes = ["pause", "put x 1 @R0", "put x 2 @R4", "step all"];
    for change in ["drop", "crash R0", "delay", "crash R4"] {
        let mut user = User::with(ScriptedCluster::after(&writes), LARGE);
        // The first message of R4 arrives at #3.
        let screen = command(&mut user, &format!("what-if #3 {change} as other"));
        assert!(screen.contains("other is the run with this change;"), "{change}: {screen}");
        let view = user.view();
        for replica in view.replicas.iter().filter(|replica| replica.up) {
            assert_eq!((replica.open.len(), replica.timer), (0, None), "{change}: {screen}");
        }
        assert!(view.in_flight.is_empty());
    }
    // Without a majority, the answer reports that no decision is possible within the limit.
    let lines = ["pause", "crash R1", "crash R2", "put x 1 @R0", "step all"];
    let mut user = User::with(ScriptedCluster::after(&lines), LARGE);
    let screen = command(&mut user, "what-if #3 crash R3 as stuck");
    assert!(screen.contains("up to 30s: timers still fire"), "{screen}");
}

/// In a branch, `until` also lets timers fire. A command that needs a timer names this timer.
#[test]
fn a_branch_names_the_timer_that_a_command_needs() {
    let lines = ["put x 1 @R0", "settle", "crash R1", "put x 2 @R0", "settle"];
    let steps = live_len(&User::with(ScriptedCluster::after(&lines[..3]), LARGE));
    let mut user = User::with(ScriptedCluster::after(&lines), LARGE);
    command(&mut user, &format!("goto #{}", steps - 1));
    let screen = command(&mut user, "put x 3 @R0");
    assert!(screen.contains("R0 waits for its timer"), "{screen}");
    assert!(screen.contains("sleep 301ms fires it"), "{screen}");
    let screen = command(&mut user, "until phase(R0.1)=executed");
    assert!(screen.contains("phase(R0.1)=executed at #"), "{screen}");
    // `until` has paused the branch.
    for line in ["run", "crash R2", "crash R3", "put x 4 @R0"] {
        command(&mut user, line);
    }
    let screen = command(&mut user, "until phase(R0.2)=executed");
    assert!(screen.contains("within 30s; only timers still fire"), "{screen}");
}

/// Holding down a key that steps forward stops at the live cluster and delivers no message there.
#[test]
fn a_held_key_stops_at_the_live_cluster() {
    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1", "step 1"]), LARGE);
    let steps = live_len(&user);
    for keys in ["n", "T"] {
        user.press("p p");
        for _ in 0..20 {
            user.press(keys);
        }
        assert!(user.app.context().timeline.replay().is_none());
        let screen = user.text();
        assert!(screen.contains(&format!("release {keys} before the next step")), "{screen}");
        // Time passes while the key stays down.
        for second in 1..5 {
            user.tick(second);
            user.press(keys);
        }
        assert_eq!(live_len(&user), steps);
    }
    // After a pause, the same key takes a step.
    user.tick(6);
    user.tick(7);
    user.press("n");
    assert_eq!(live_len(&user), steps + 1);
    // After another key, it also takes a step.
    user.press("p n j n");
    assert_eq!(live_len(&user), steps + 2);
}

#[test]
fn steps_stop_at_the_end_of_a_recording() {
    let cluster = ScriptedCluster::after(&["pause", "put x 1", "step 1"]);
    let mut run_tree = RunTree::new(ClusterConfig::new(5));
    run_tree.record_steps(BranchId::MAIN, &cluster.view().log);
    let mut user = User::with(ScriptedCluster::new(5), LARGE);
    user.reopen(ClusterConfig::new(5), |monitor| monitor.with_recording(run_tree));
    for keys in ["n", "p n n n", "T"] {
        user.press(keys);
        assert!(user.text().contains("this is the end of the recording"), "{}", user.text());
        assert_eq!(user.app.context().timeline.run_tree().iter().count(), 1);
    }
    // A branch can continue.
    user.press("b n");
    assert!(shown_len(&user) > 2);
}

/// Rejected commands and commands without effect start no branch and take no step.
#[test]
fn rejected_or_harmless_commands_start_no_branch() {
    let mut user =
        User::with(ScriptedCluster::after(&["put x 1", "settle", "put y 2 @R3", "settle"]), LARGE);
    let steps = live_len(&user);
    command(&mut user, "goto #3");
    for (line, expected) in [
        ("goto #3", ""),
        ("deliver R0-99", "no message R0-99 is on its way"),
        ("drop kind=Accept", "no held message matches"),
        ("restart R1", "R1 is already up"),
        ("put x 1 @R7", "unknown replica R7"),
        ("release kind=Commit", "no rule"),
        ("unbreak path=slow", "no breakpoint"),
        ("break path=slow", "pausing after each step with path=slow"),
        ("break", "break path=slow"),
        ("status R0.0", "R0 R0.0"),
        ("run", ""),
    ] {
        let screen = command(&mut user, line);
        assert!(screen.contains(expected), "{line}: {screen}");
        user.press("Esc");
        assert_eq!(
            (user.app.context().timeline.run_tree().iter().count(), shown_len(&user)),
            (1, 4),
            "{line}"
        );
    }
    assert!(user.cluster.view().conditions.breakpoints.is_empty());
    command(&mut user, "crash R4");
    assert_eq!(user.app.context().timeline.branch().name, "alt1");
    assert_eq!(user.view().conditions.breakpoints.len(), 1);
    // At the end of a branch, such commands take no step either.
    let len = shown_len(&user);
    command(&mut user, "break kind=Accept");
    command(&mut user, "deliver R0-99");
    assert_eq!((shown_len(&user), live_len(&user)), (len, steps));
}

/// Playback of the past takes no steps on the live cluster.
#[test]
fn playback_stops_at_the_live_cluster() {
    let mut user = User::with(ScriptedCluster::after(&["pause", "put x 1", "step 1"]), LARGE);
    let steps = live_len(&user);
    command(&mut user, "goto start");
    user.press("s");
    for second in 1..40u64 {
        let tick = std::time::Duration::from_secs(second);
        user.send(epaxos_screens::app::screen_event::ScreenEvent::Tick(tick));
    }
    assert!(user.app.context().timeline.replay().is_none() && !user.app.context().playback.is_on());
    assert_eq!(live_len(&user), steps);
}

/// The app announces a breakpoint hit on the live cluster when the user returns from the past.
#[test]
fn a_breakpoint_hit_during_time_travel_is_announced_on_return() {
    let mut user =
        User::with(ScriptedCluster::after(&["put x 1", "settle", "break path=fast"]), LARGE);
    user.press("p p");
    user.cluster.run(&["put y 2 @R1", "settle"]);
    let reports = user.cluster.take_reports();
    user.send(epaxos_screens::app::screen_event::ScreenEvent::Reports(reports));
    assert!(user.app.context().timeline.stopped().is_none());
    user.press("$");
    assert!(user.app.context().timeline.stopped().is_some(), "{}", user.text());
}

/// Generates sequences of script commands.
fn command_lines() -> impl Strategy<Value = Vec<&'static str>> {
    let lines = vec![
        "put x 1 @R0",
        "put x 2 @R3",
        "get y @R4",
        "burst 3 conflict=50",
        "step",
        "step 3",
        "round",
        "settle",
        "sleep 300ms",
        "wake R0",
        "crash R1",
        "restart R1",
        "dup R0-0",
        "drop R0-1",
        "hold kind=Commit",
        "release",
        "loss 30",
        "pause",
        "run",
    ];
    proptest::collection::vec(proptest::sample::select(lines), 1..12)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    /// After any commands, the same number of steps back and forward returns to the same screen.
    /// Each position has the same state in both directions.
    #[test]
    fn stepping_back_and_forward_returns_to_the_same_state(
        lines in command_lines(),
        back in 1usize..30,
    ) {
        let mut cluster = ScriptedCluster::new(5);
        for line in lines {
            cluster.perform(&ScriptCommand::parse(line).expect(line).expect(line));
        }
        let mut user = User::with(cluster, LARGE);
        let state = |user: &User| {
            let view = user.view();
            let flights = view.in_flight.iter().map(|flight| flight.envelope.id.to_string());
            let flights: Vec<_> = flights.collect();
            let up: Vec<_> = view.replicas.iter().map(|it| (it.up, it.timer)).collect();
            (view.log.len(), known(view), flights, up, view.conditions.clone())
        };
        let screen = |user: &mut User| {
            user.clear_message();
            // A longer sentence may take the place of the notice, and only an event lays out the panes again.
            user.app.update(epaxos_screens::ScreenEvent::Resize(LARGE.0, LARGE.1));
            user.text()
        };
        user.press("j");
        let (before, steps) = (screen(&mut user), usize::try_from(live_len(&user)).unwrap());
        let back = back.min(steps);
        let mut states = vec![state(&user)];
        for _ in 0..back {
            user.press("p");
            states.push(state(&user));
        }
        for expected in states.iter().rev().skip(1) {
            user.press("n");
            prop_assert_eq!(&state(&user), expected);
        }
        prop_assert!(user.app.context().timeline.replay().is_none());
        for (now, then) in screen(&mut user).lines().zip(before.lines()) {
            prop_assert_eq!(now, then);
        }
        prop_assert_eq!(usize::try_from(live_len(&user)).unwrap(), steps);
    }
}

#[test]
#[ignore = "long"]
fn long_back_counts_steps_pages_and_moves() {
    for start in [
        &["put x 1"][..],
        &["learn 3", "next", "next", "next"],
        &["learn slow-path", "step", "step", "step"],
    ] {
        let place =
            |lines: &[&str]| Viewer::new(5, SMALL, &[start, lines].concat()).user.view().log.len();
        assert_eq!(place(&["back 2"]), place(&["back", "back"]));
        assert_eq!(place(&["back 4000000000"]), place(&["back"; 10]));
        assert!(place(&["back 3"]) < place(&[]));
    }
    assert!(!Viewer::new(5, SMALL, &["help back"]).user.text().contains("one level"));
}
