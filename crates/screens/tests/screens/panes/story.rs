//! One subject at a time while the cluster runs, and the answers beside its story.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::{Path, Phase};
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::model::context::Severity;

use crate::graph::key_lanes::last_executed;
use crate::panes::stage::{card, card_in};
use crate::{LARGE, SMALL, assert_screen};
use epaxos_testkit::monitor::picture;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::{sample, scaled};

const LOAD: &str = "load 3/s conflict=80";

fn on_stage(replicas: usize, size: (u16, u16), lines: &[&str]) -> Viewer {
    let mut viewer = Viewer::new(replicas, size, lines);
    viewer.press("V");
    viewer
}

fn subject(viewer: &Viewer) -> InstanceId {
    viewer.user.app.context().selection.instance.expect("a subject")
}

fn phase(viewer: &Viewer, id: InstanceId) -> Phase {
    viewer.user.view().best_known(id).unwrap().phase
}

/// Watches for 20 seconds. Returns each subject with its sentences, in the order in which they appeared.
fn stories(viewer: &mut Viewer) -> Vec<(InstanceId, Vec<String>)> {
    let mut stories: Vec<(InstanceId, Vec<String>)> = Vec::new();
    for _ in 0..200 {
        viewer.glance();
        if stories.last().is_none_or(|(id, _)| *id != subject(viewer)) {
            stories.push((subject(viewer), Vec::new()));
        }
        let (_, told) = stories.last_mut().unwrap();
        for sentence in viewer.sentences() {
            if !told.contains(&sentence) {
                told.push(sentence);
            }
        }
    }
    stories
}

#[test]
fn scaled_twenty_seconds_of_a_load_tell_a_slow_path_in_twelve_sentences() {
    for seed in 0..scaled(6_u64) {
        let (replicas, size) = [(5, LARGE), (5, SMALL), (9, LARGE)][(seed % 3) as usize];
        let mut viewer = on_stage(replicas, size, &[&format!("seed {seed}"), "slow", LOAD]);
        let stories = stories(&mut viewer);
        let sentences: usize = stories.iter().map(|(_, told)| told.len()).sum();
        assert!(sentences <= 12, "seed {seed}: {stories:#?}");
        let parts = [" knew a conflict, ", "executed it", "committed it"];

        let is_whole = |told: &[String]| parts.iter().all(|part| told.concat().contains(part));
        let whole = stories.iter().find(|(_, told)| is_whole(told));
        let (id, _) = whole.unwrap_or_else(|| panic!("seed {seed}: {stories:#?}"));
        assert_eq!(viewer.user.view().best_known(*id).unwrap().path, Some(Path::Slow));
    }
}

#[test]
fn scaled_the_reason_of_a_slow_path_stays_for_two_glances_at_every_size() {
    for (size, is_stage) in sample([(LARGE, true), (SMALL, true), (LARGE, false), (SMALL, false)]) {
        let mut viewer = Viewer::new(5, size, &["slow", LOAD]);
        if is_stage {
            viewer.press("V");
        }
        viewer.watch_for("knew a conflict", 20);
        let id = subject(&viewer);
        for _ in 0..40 {
            viewer.glance();
            assert!(viewer.user.text().contains("knew a conflict"), "{}", viewer.user.text());
            assert_eq!(subject(&viewer), id);
        }
    }
}

#[test]
#[ignore = "long"]
fn long_the_rival_in_the_picture_is_the_one_that_the_story_names() {
    let mut viewer = on_stage(5, LARGE, &["slow", LOAD]);
    let (mut rivals, mut checked) = (BTreeMap::new(), BTreeSet::new());
    for _ in 0..400 {
        viewer.glance();
        let id = subject(&viewer);
        let own = viewer.user.view().payload(id).unwrap().to_string();
        let buffer = viewer.user.buffer();
        let cards = (0..5).map(|at| card_in(&buffer, &viewer.user, at).unwrap());
        let mut titles = cards
            .map(|it| it.split(['─', '╮']).next().unwrap().chars().skip(5).collect::<String>());
        if let Some(other) = titles.find(|it| !it.trim().is_empty() && it.trim() != own) {
            // A later conflict can reach the acceptor first, and replace the expected one.
            rivals.insert(id, other);
        }
        let reason = viewer.sentences().into_iter().find(|it| it.contains("knew a conflict"));
        if let Some((reason, rival)) = reason.zip(rivals.get(&id)) {
            assert!(reason.contains(&format!(", {},", rival.trim())), "{rival}: {reason}");
            checked.insert(id);
        }
    }
    assert!(checked.len() >= 3, "{checked:?}");
}

#[test]
fn the_stage_of_a_slow_path_under_a_load() {
    for (replicas, size, name) in [(5, LARGE, "120x40"), (5, SMALL, "80x24"), (9, LARGE, "nine")] {
        let mut viewer = on_stage(replicas, size, &["slow", LOAD]);
        viewer.watch_for("knew a conflict", 20);
        (0..2).for_each(|_| viewer.glance());
        assert_screen!(format!("story_{name}"), viewer.user);
    }
}

#[test]
fn only_the_subject_and_its_rival_have_labels_and_boxes() {
    let lines = ["slow", "put other 9 @R2", "put x 1 @R0", "put x 2 @R4"];
    let mut viewer = on_stage(5, LARGE, &lines);
    (0..2).for_each(|_| viewer.glance());
    let picture = viewer.user.rows_of(PaneId::Cluster).unwrap().join("\n");
    assert!(picture.contains("PreAccept put x 1") && picture.contains("PreAccept put x 2"));
    assert!(!picture.contains("PreAccept put other") && picture.contains('•'), "{picture}");
    // Steps are for looking at everything.
    viewer.press("Space .");
    assert!(viewer.user.text().contains("PreAccept put other 9"), "{}", viewer.user.text());

    let mut viewer = on_stage(5, LARGE, &["slow", "load 10/s"]);
    viewer.watch(2);
    viewer.enter("put mine 1 @R1");
    for _ in 0..30 {
        viewer.glance();
        for card in (0..5).map(|id| card(&viewer.user, id).unwrap()) {
            assert!(card.contains("put mine 1") || !card.contains("deps"), "{card}");
        }
    }
}

#[test]
#[ignore = "long"]
fn long_the_overview_keeps_the_subject_until_it_is_executed() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", LOAD]);
    let (mut before, mut subjects) = (subject(&viewer), BTreeSet::new());
    for _ in 0..300 {
        viewer.glance();
        let id = subject(&viewer);
        let buffer = viewer.user.buffer();
        let text = picture::text(&buffer);
        let layout = viewer.user.app.layout();
        assert!(id == before || phase(&viewer, before) == Phase::Executed, "{text}");
        assert!(text.contains(&format!("Instance {id} ")) && !text.contains("not decided yet"));
        let is_waiting = viewer.user.view().replicas.iter().any(|it| it.open.contains(&id));
        // Beyond its first instances, the graph does not wait for the story.
        let in_graph =
            if text.contains("┊ waiting") { last_executed(&viewer.user) } else { Some(id) };
        for (pane, id) in [(PaneId::Logs, is_waiting.then_some(id)), (PaneId::Graph, in_graph)] {
            let Some(id) = id else { continue };
            let rows = picture::rows(&buffer, inner(layout.pane(pane).unwrap())).concat();
            let mut words = rows.split(|sign: char| !sign.is_ascii_alphanumeric() && sign != '.');
            assert!(words.any(|word| word == id.to_string()), "{id} in {pane:?}\n{text}");
        }
        for pane in [PaneId::Trace, PaneId::Counters] {
            assert!(layout.pane(pane).is_some());
        }
        subjects.insert(id);
        before = id;
    }
    assert!((4..=6).contains(&subjects.len()), "{subjects:?}");
}

#[test]
fn the_selection_comes_before_the_typed_command_and_that_before_a_pick() {
    let mut viewer = Viewer::new(5, LARGE, &["slow", LOAD]);
    viewer.watch(1);
    viewer.enter("put mine 1 @R2");
    let typed = subject(&viewer);
    assert_eq!(viewer.user.view().payload(typed).unwrap().to_string(), "put mine 1");
    viewer.watch(4);
    assert_eq!(subject(&viewer), typed);
    viewer.enter("batch 'put a 1' 'put b 2' @R3");
    assert_eq!(viewer.user.view().payload(subject(&viewer)).unwrap().commands().len(), 2);
    viewer.press("Esc");
    viewer.press("g");
    let selected = subject(&viewer);
    viewer.watch(20);
    assert!(selected != typed && subject(&viewer) == selected);
}

#[test]
#[ignore = "long"]
fn long_at_full_speed_each_story_has_just_ended() {
    let mut viewer = on_stage(5, LARGE, &["load 20/s conflict=50"]);
    let stories = stories(&mut viewer);
    assert!((2..=4).contains(&stories.len()), "{stories:#?}");
    assert!(stories.iter().all(|(_, told)| told.concat().contains("executed it")), "{stories:#?}");
}

#[test]
fn a_stuck_subject_says_why_and_gives_way() {
    let cases: [(&[&str], &str); 3] = [
        (&["hold from=R4 kind=PreAccept"], "A rule holds its PreAccept."),
        (&["partition R4"], "R4 tries to decide it, but can get only 1 of 3 votes."),
        (&["hold instance=R3.0", "put mine 0 @R3", "put y 1 @R3", "put y 2 @R3", "sleep 2s"], ""),
    ];
    for (faults, reason) in cases {
        let mut viewer = on_stage(5, LARGE, &["slow"]);
        for line in faults {
            viewer.enter(line);
        }
        if reason.is_empty() {
            viewer.watch_for("R3 waits until R3.0, put mine 0, is committed.", 8);
        } else {
            viewer.enter("put mine 1 @R4");
            viewer.watch_for(reason, 4);
        }
        let stuck = subject(&viewer);
        viewer.enter("load 3/s");
        viewer.watch(2);
        assert_eq!(subject(&viewer), stuck, "the reason needs time to be read");
        viewer.watch(10);
        assert!(subject(&viewer) != stuck && phase(&viewer, stuck) < Phase::Executed);
    }
}

#[test]
fn a_pause_keeps_the_whole_sentence_of_each_step() {
    let mut viewer = on_stage(5, LARGE, &["pause", "put x 1", "step"]);
    viewer.watch(5);
    let text = viewer.user.text();
    assert!(viewer.sentences().is_empty() && text.contains("R1 pre-accepts R0.0"), "{text}");
}

#[test]
#[ignore = "long"]
fn long_answers_and_errors_stand_beside_the_story() {
    for (size, screen) in [(LARGE, "1"), (SMALL, "1"), (LARGE, "2"), (SMALL, "3")] {
        let mut viewer = on_stage(5, size, &["put mine 4", "load 20/s"]);
        viewer.press(screen);
        viewer.watch(1);
        viewer.enter("get mine");
        viewer.watch(8);
        assert!(viewer.user.text().contains("get mine = 4"), "{}", viewer.user.text());
        viewer.user.app.call(|monitor| monitor.notify("wrote counters.csv", Severity::Good));
        assert!(viewer.user.text().contains("wrote counters.csv"));
        let error = format!("{}an error of several rows", "x ".repeat(60));
        viewer.user.app.call(|monitor| monitor.notify(error, Severity::Bad));
        let text = viewer.user.text();
        assert!(text.contains("several rows") && text.contains("committed it: fast"), "{text}");
    }
}

#[test]
fn scaled_a_write_whose_leader_crashes_has_an_unknown_outcome_and_then_its_fate() {
    for lines in
        sample([&["slow", "put x 1", "crash R0"][..], &["slow", LOAD, "put x 1", "crash R0"]])
    {
        let mut viewer = on_stage(5, LARGE, lines);
        viewer.watch_for("put x 1: outcome unknown", 0);
        assert!(!viewer.user.text().contains("failed"));
        viewer.watch_for("R0 went down before it could commit.", 0);
        viewer.watch_for("The others wait for a timeout, and will then recover it.", 4);
        viewer.watch_for("began a recovery", 40);
        viewer.watch_for("put x 1 was ", 10);
    }
    let mut viewer = on_stage(5, LARGE, &["slow", "put x 1", "crash R0"]);
    viewer
        .watch_for("put x 1 was executed, after a recovery, although its client got no answer", 30);
    assert_screen!("story_recovery_120x40", viewer.user);
}

#[test]
fn a_write_that_a_recovery_replaces_is_called_not_executed() {
    let lines =
        ["pause", "put x 2 @R1", "put x 1", "drop from=R0 to=R2", "deliver from=R0", "crash R0"];
    let mut viewer = on_stage(5, LARGE, &lines);
    viewer.watch_for("outcome unknown", 0);
    viewer.enter("run");
    viewer.watch_for("put x 1 was not executed: R0.0 became a no-op", 30);
    viewer.watch_for("proposed a no-op", 0);
    viewer.watch(5);
    assert!(
        viewer
            .user
            .view()
            .replicas
            .iter()
            .all(|it| it.store.get("x").is_none_or(|it| **it == *b"2"))
    );
}

#[test]
fn a_write_that_no_replica_accepts_is_not_unknown() {
    let viewer = on_stage(5, LARGE, &["crash R0", "put x 1"]);
    let text = viewer.user.text();
    assert!(text.contains("R0 is down") && !text.contains("unknown"), "{text}");
}

/// A slow path takes five messages from its proposal to its last execution, and five seconds to read.
#[test]
#[ignore = "long"]
fn long_the_slower_the_messages_the_less_time_a_finished_story_has() {
    for (slow, most_percent) in [("slow", 70), ("slow 800ms", 40)] {
        let mut viewer = on_stage(5, SMALL, &[slow, LOAD]);
        let mut finished = 0;
        for _ in 0..100 {
            (0..7).for_each(|_| viewer.glance());
            finished += u32::from(viewer.sentences().concat().contains("executed it"));
        }
        assert!(finished <= most_percent, "{slow}: {finished} %");
    }
}

#[test]
fn a_question_makes_its_instance_the_subject() {
    let mut viewer =
        Viewer::new(5, LARGE, &["slow", "put x 1", "put x 2", "load 3/s", "put x 3", "why R0.1"]);
    viewer.watch(10);
    assert_eq!(viewer.user.app.context().selection.instance.unwrap().to_string(), "R0.1");
    viewer.enter("put z 1 @R2");
    viewer.watch_for("Instance R2.", 0);
}

#[test]
fn a_burst_becomes_the_subject_at_once() {
    Viewer::new(5, SMALL, &["put x 1", "slow", "burst 2 conflict=100"])
        .watch_for(" put hot 0  ► ", 0);
}

#[test]
#[ignore = "long"]
fn long_the_demo_cuts_no_sentence() {
    for (replicas, size) in [(3, SMALL), (5, SMALL), (9, SMALL), (5, (100, 30)), (5, LARGE)] {
        let mut viewer = Viewer::new(replicas, size, &["demo"]);
        for _ in 0..140 {
            (0..5).for_each(|_| viewer.glance());
            let layout = viewer.user.app.layout();
            let story = layout.pane(PaneId::Detail).map(inner);
            let areas = story.into_iter().chain([layout.message]);
            let words = areas.flat_map(|area| viewer.user.rows_in(area)).collect::<String>();
            assert!(!words.contains('…'), "{}", viewer.user.text());
        }
    }
}

#[test]
fn a_story_without_room_for_an_explanation_ends_its_sentence_before_it() {
    let mut viewer = Viewer::new(5, SMALL, &["stage", "slow", "put z 1 @R0", "put z 2 @R1"]);
    viewer.watch_for("All executed it ", 10);
    let sentences = viewer.sentences();
    assert!(sentences[0].ends_with("slow path."), "{}", viewer.user.text());
    assert_eq!(sentences[1..], ["All executed it after put z 1."], "{}", viewer.user.text());
}
