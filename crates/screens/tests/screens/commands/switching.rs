//! `learn`, `demo`, `reset` and `exit` at the prompt, and the way back to the cluster.

use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::FrontEnd;
use epaxos_screens::Hosting;
use epaxos_screens::RunKind;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::effect::UiEffect;

use crate::LARGE;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A user at the prompt of a monitor that can start clusters.
fn at_prompt(cluster: ScriptedCluster) -> User {
    let mut user = User::with(cluster, LARGE);
    user.app.settings_mut().starts_clusters = true;
    user.press(":");
    user
}

fn enter(user: &mut User, line: &str) {
    user.type_in(if user.app.mode() == Mode::Prompt { "" } else { ":" });
    user.type_in(line);
    user.press("Enter");
}

#[track_caller]
fn assert_shows(user: &User, text: &str) {
    assert!(user.text().contains(text), "no {text}:\n{}", user.text());
}

/// Does what a front end does for `UiEffect::Reset`.
fn start_cluster(user: &mut User) {
    assert_eq!(std::mem::take(&mut user.effects), [UiEffect::Reset]);
    user.cluster = ScriptedCluster::new(5);
    user.app.open_cluster(user.cluster.view().config.clone(), Vec::new());
    user.send(ScreenEvent::Frame);
}

/// Clusters in the states in which a user may leave them, each with the lines that lead there.
const STATES: [&[&str]; 4] = [
    &["pause", "put x 1", "step"],
    &["partition R0 R1 / R2 R3 R4", "put x 1"],
    &["put x 1", "crash R1", "crash R2", "crash R3", "screen faults"],
    &["put x 1", "bookmark end", "goto #2"],
];

#[test]
fn a_lesson_leaves_the_cluster_and_its_screen_as_they_were() {
    for lines in STATES {
        let mut user = at_prompt(ScriptedCluster::new(5));
        for line in lines {
            enter(&mut user, line);
        }
        user.clear_message();
        let (before, steps) = (user.text(), user.cluster.view().log.len());
        enter(&mut user, "learn 1");
        assert_shows(&user, "step 1 of");
        assert_shows(&user, "[$] back to live");
        user.press("n");
        enter(&mut user, "crash R4");
        user.press("$");
        assert_shows(&user, "this is your live cluster; 9 returns to the lessons");
        user.clear_message();
        assert_eq!((user.text(), user.cluster.view().log.len()), (before, steps), "{lines:?}");
        user.press("9");
        assert_shows(&user, "step 2 of");
    }
}

#[test]
fn the_live_cluster_continues_behind_a_lesson() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    enter(&mut user, "learn cycle");
    let lesson = user.text();
    user.cluster.run(&["break key=y", "put x 1", "settle", "put y 2"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert_eq!(user.text(), lesson);
    enter(&mut user, "goto now");
    assert_eq!(user.view().log.len(), user.cluster.view().log.len());
    assert_shows(&user, "key=y at #");
}

#[test]
fn learn_lists_the_lessons_and_keeps_the_progress() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    enter(&mut user, "learn 99");
    assert_shows(&user, &format!("unknown lesson \"99\"; choose 1 to {}", BUILT_IN.len()));
    for line in ["learn", "lessons", "lesson"] {
        let mut user = at_prompt(ScriptedCluster::new(5));
        enter(&mut user, line);
        assert_shows(&user, "┌ Lessons");
    }
    enter(&mut user, "learn 1");
    user.press("n");
    enter(&mut user, "theme light");
    enter(&mut user, "learn 3");
    user.press("$");
    let settings = user.app.context().settings.clone();
    assert_eq!(settings.theme.name(), "light");
    let mut later = at_prompt(ScriptedCluster::new(5));
    later.app.settings_mut().lessons = settings.lessons;
    enter(&mut later, "learn 1");
    assert_shows(&later, "step 2 of");
}

#[test]
fn a_lesson_works_beside_a_read_only_cluster_and_a_recording() {
    let mut user = at_prompt(ScriptedCluster::conflict());
    user.reopen_as(RunKind::ReadOnly);
    enter(&mut user, "learn 1");
    assert!(!user.text().contains("READ-ONLY"), "{}", user.text());
    user.press("$");
    assert_shows(&user, "READ-ONLY");

    let mut user = at_prompt(ScriptedCluster::conflict());
    user.open_recording();
    enter(&mut user, "learn 1");
    assert_shows(&user, "[$] back to the recording");
    user.press("$");
    assert_shows(&user, "RECORDED");
    enter(&mut user, "reset");
    assert_shows(&user, "a recording has no live cluster");
}

#[test]
fn a_monitor_that_begins_with_a_lesson_starts_its_cluster_on_request() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    let mine = Lesson { title: "Mine".to_owned(), ..Lesson::parse(BUILT_IN[0].text).unwrap() };
    user.reopen(ClusterConfig::new(5), |monitor| {
        monitor.with_lessons(vec![("mine".to_owned(), mine)], Some(0))
    });
    user.press("$");
    start_cluster(&mut user);
    enter(&mut user, "put x 1");
    assert_shows(&user, "put x 1 = ok");
    enter(&mut user, "learn");
    assert_shows(&user, &format!("{} Mine", BUILT_IN.len() + 1));
    user.press("$");
    assert_eq!((user.view().total().proposals, &user.effects[..]), (1, &[][..]));
}

#[test]
fn quitting_in_a_lesson_asks_about_the_cluster() {
    for quit in ["exit", "QUIT"] {
        let mut user = at_prompt(ScriptedCluster::after(&["crash R1"]));
        user.reopen_as(RunKind::Attached);
        user.app.settings_mut().saves_runs = true;
        enter(&mut user, "bookmark here");
        enter(&mut user, "learn 1");
        enter(&mut user, quit);
        assert_shows(&user, "are not saved; export them, or quit again");
        assert_eq!(user.effects, []);
        enter(&mut user, quit);
        assert_eq!(user.effects, [UiEffect::Quit]);
    }
}

#[test]
fn the_key_that_quits_asks_in_a_lesson_if_replicas_run_elsewhere() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    user.reopen_as(RunKind::Attached);
    user.app.settings_mut().front_end = FrontEnd::Terminal;
    user.wait(0);
    enter(&mut user, "learn 1");
    user.press("q");
    user.wait(1_000);
    assert_shows(&user, "the replicas continue without the monitor; quit again");
    assert_eq!(user.effects, []);
    user.press("q");
    user.wait(1_000);
    assert_eq!(user.effects, [UiEffect::Quit]);
}

#[test]
fn reset_shows_an_empty_cluster_and_names_what_has_stopped() {
    let mut user = at_prompt(ScriptedCluster::conflict());
    for line in ["theme light", "load 1/s", "screen graph", "goto #3", "learn", "reset"] {
        enter(&mut user, line);
    }
    start_cluster(&mut user);
    assert_shows(&user, "this is a new, empty cluster; the load has stopped");
    assert_shows(&user, "The logs are empty");
    assert_eq!((user.app.context().theme().name(), user.app.mode()), ("light", Mode::Prompt));
    enter(&mut user, "get x");
    assert_eq!(user.view().total().proposals, 1);
}

#[test]
fn reset_counts_the_commands_that_have_no_result() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    user.app.update(ScreenEvent::Paste("sleep 1h\nput x 1".to_owned()));
    enter(&mut user, "reset");
    start_cluster(&mut user);
    assert_shows(&user, "2 waiting commands ended early");
}

#[test]
fn pasted_lines_after_a_reset_reach_the_new_cluster() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    user.send(ScreenEvent::Paste("put a 1\nreset\nput b 2\nput c 3".to_owned()));
    assert_eq!(user.cluster.view().total().proposals, 1);
    start_cluster(&mut user);
    assert_eq!(user.view().total().proposals, 2);
    assert_shows(&user, "put c 3 = ok");
}

#[test]
fn reset_refuses_stored_data_and_other_processes_also_from_a_lesson() {
    let external = ClusterConfig { external: true, ..ClusterConfig::new(5) };
    for (config, kind, reason) in [
        (
            ClusterConfig::new(5),
            RunKind::Own(Hosting { has_data: true, ..Hosting::default() }),
            "never deletes stored data",
        ),
        (ClusterConfig::new(5), RunKind::Attached, "other processes"),
        (ClusterConfig::new(5), RunKind::ReadOnly, "other processes"),
        (external, RunKind::default(), "other processes"),
    ] {
        let mut user = at_prompt(ScriptedCluster::with_config(config));
        user.reopen_as(kind);
        for before in ["reset", "learn 1"] {
            enter(&mut user, before);
            enter(&mut user, "reset");
            assert_shows(&user, reason);
        }
        user.press("Esc $");
        enter(&mut user, "demo");
        user.tick(1);
        assert_eq!(user.effects, [UiEffect::Demo]);
        assert!(user.cluster.view().log.is_empty(), "the demo has a cluster of its own");
    }
}

#[test]
fn reset_asks_before_it_ends_output_files_or_branches() {
    for (line, has_outputs, cost) in [
        ("put x 1", true, "reset completes the output files"),
        ("bookmark here", false, "reset discards the branches and bookmarks"),
        ("branch", false, "reset discards the branches and bookmarks"),
    ] {
        let mut user = at_prompt(ScriptedCluster::conflict());
        user.reopen_as(RunKind::Own(Hosting { has_outputs, ..Hosting::default() }));
        for between in [line, "theme dark"] {
            enter(&mut user, between);
            enter(&mut user, "reset");
            assert_shows(&user, cost);
            assert_eq!(user.effects, []);
        }
        user.press("Up Enter");
        assert_eq!(user.effects, [UiEffect::Reset]);
    }
}

#[test]
fn the_demo_plays_on_an_untouched_cluster() {
    let mut user = at_prompt(ScriptedCluster::new(5));
    user.press("4 ?");
    user.type_in("demo");
    user.press("Enter");
    user.tick(1);
    assert_shows(&user, "Any other key takes over");
    assert_eq!((user.shown(), &user.effects[..]), (Screen::Overview, &[][..]));
    assert!(!user.cluster.view().log.is_empty());
}

#[test]
fn the_demo_leaves_a_used_cluster_alone() {
    for lines in STATES {
        let mut user = at_prompt(ScriptedCluster::new(5));
        for line in lines {
            enter(&mut user, line);
        }
        let steps = user.cluster.view().log.len();
        enter(&mut user, "demo");
        user.tick(1);
        assert_eq!(
            (user.cluster.view().log.len(), &user.effects[..]),
            (steps, &[UiEffect::Demo][..])
        );

        for (name, effects) in
            [("Enter", vec![UiEffect::EndDemo]), ("C-c", vec![UiEffect::EndDemo, UiEffect::Quit])]
        {
            user.app.call(|monitor| monitor.open_demo(ClusterConfig::new(5)));
            user.tick(2);
            assert_shows(&user, "Any other key returns to your live cluster");
            assert!(matches!(user.effects.last(), Some(UiEffect::DemoRequest(_))));
            user.effects.clear();
            user.press(name);
            assert_eq!((user.cluster.view().log.len(), &user.effects), (steps, &effects), "{name}");
            assert_shows(&user, "the demo has ended; this is your live cluster again");
        }
    }
}

#[test]
fn a_monitor_that_cannot_start_a_cluster_says_so() {
    for line in ["demo", "reset"] {
        let mut user = User::conflict(LARGE);
        enter(&mut user, line);
        assert_shows(&user, "this monitor cannot start");
        assert_eq!(user.effects, []);
    }
}
