//! At 80x24, each offer does what it says, each line names its command, and no count hides a part.

use epaxos_protocol::terms::instance::Phase;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::area::inner;
use epaxos_screens::chrome::offers;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::command::offer::{Offer, OfferAction};
use epaxos_screens::model::context::Severity;

use crate::viewer::Viewer;
use crate::{LARGE, SMALL};
use epaxos_testkit::size::sample;

fn typed_offers(viewer: &Viewer) -> Vec<Offer> {
    let mut all = offers(&viewer.user.app);
    all.retain(|offer| matches!(offer.action, OfferAction::Type(_)));
    all
}

fn rows(viewer: &Viewer, pane: PaneId) -> Vec<String> {
    let words = |row: &String| {
        let words = row
            .split_whitespace()
            .filter(|word| !word.contains(|sign| ('▁'..='█').contains(&sign)));
        words.collect::<Vec<_>>().join(" ")
    };
    viewer.user.rows_of(pane).unwrap().iter().map(words).collect()
}

#[test]
fn every_offer_of_the_first_screen_keeps_its_promise() {
    let all = typed_offers(&Viewer::new(5, SMALL, &[]));
    assert_eq!(all.len(), 8, "{all:?}");
    for offer in all {
        let mut viewer = Viewer::new(5, SMALL, &[]);
        viewer.click(offer.area.x, offer.area.y);
        let is_executed = |viewer: &Viewer, id: &str| {
            let known = viewer.user.view().instance(id.parse().unwrap());
            known.iter().all(|known| known.is_some_and(|known| known.phase == Phase::Executed))
        };
        match offer.label.as_str() {
            "put x 1" => {
                viewer.watch_for("put x 1 = ok", 1);
                viewer.enter("get x @R3");
                viewer.watch_for("get x = 1", 1);
            }
            "put x 2 @R1" => {
                viewer.watch(1);
                assert!(is_executed(&viewer, "R1.0"));
            }
            "pause" => {
                viewer.enter("put x 1");
                viewer.watch(1);
                assert_eq!(viewer.user.view().in_flight.held().count(), 2);
            }
            "stage" => {
                viewer.enter("put x 1");
                let mut pictures = Vec::new();
                for _ in 0..10 {
                    viewer.glance();
                    pictures.push(viewer.user.rows_of(PaneId::Cluster).unwrap());
                }
                pictures.dedup();
                assert!(pictures.len() > 3, "{}", viewer.user.text());
            }
            "demo" => {
                viewer.watch_for(" DOWN", 15);
                assert!(viewer.user.view().total().slows > 0);
            }
            "learn" => {
                viewer.press("Enter");
                viewer.watch_for("step 1 of", 0);
            }
            "trace" => assert_eq!(viewer.user.rows_of(PaneId::Trace).unwrap().len(), 16),
            other => panic!("no promise is checked for {other}"),
        }
    }
}

#[test]
fn scaled_the_offer_of_the_empty_dashboard_shows_both_paths() {
    for replicas in sample([3, 5, 9]) {
        let mut viewer = Viewer::new(replicas, SMALL, &["metrics"]);
        let offer = typed_offers(&viewer).remove(0);
        assert!(viewer.user.text().contains(&format!("both paths, type {}.", offer.label)));
        viewer.click(offer.area.x, offer.area.y);
        viewer.watch(5);
        let total = viewer.user.view().total();
        assert!(total.slows >= 5 && total.fasts >= 5, "{replicas}: {total:?}");
    }
}

#[test]
fn a_countdown_names_the_command_that_waits() {
    for (size, screen) in [(SMALL, "overview"), (SMALL, "stage"), (LARGE, "overview")] {
        let mut viewer =
            Viewer::new(5, size, &[screen, "partition R0 R1", "put x 1", "put y 2 @R3"]);
        viewer.watch_for("put y 2 = ok", 2);
        viewer.watch_for("put x 1: R0 lacks replies", 2);
        let text = viewer.user.text();
        assert!(text.contains("put y 2 = ok") && !text.contains("► R0 lacks"), "{text}");
    }
    let mut viewer = Viewer::new(5, SMALL, &["partition R0 R1", "put x 1"]);
    viewer.watch_for("put x 1    ► R0 lacks replies", 2);
}

#[test]
fn the_counts_of_a_recovery_omit_nothing() {
    let lines = ["put x 1", "pause", "put x 2 @R1", "step", "crash R1", "run"];
    let mut viewer = Viewer::new(5, SMALL, &lines);
    viewer.watch_for("after a recovery", 10);
    let text = viewer.user.text();
    assert!(text.contains("fast 1 slow 0 recovered 1") && text.contains(" 34 sent "), "{text}");
    let counters = ["Accept+Reply 4+3", "Commit 8", "Recover+Reply 4+3", "Validate +1 more 12"];
    assert_eq!(rows(&viewer, PaneId::Counters), counters);

    viewer.watch(2);
    viewer.enter("put x 3 @R2");
    let counters = rows(&viewer, PaneId::Counters);
    assert!(
        counters[0].starts_with("PreAccept+Reply") && counters[3].starts_with("Recover +1 more")
    );
    viewer.enter("messages");
    assert_eq!(
        rows(&viewer, PaneId::Counters).iter().filter(|row| row.contains(" sent ")).count(),
        9
    );
}

#[test]
fn a_narrow_cell_shows_the_added_dependency() {
    // After a burst, long names leave even less room.
    for (start, added) in [("get y", "+R2.0"), ("burst 60", "+R2.12")] {
        let mut viewer = Viewer::new(5, SMALL, &["put x 1 @R3", "put x 2 @R1", start]);
        viewer.watch(2);
        for line in ["pause", "put x 3", "put x 4 @R2", "step 3"] {
            viewer.enter(line);
        }
        let held = rows(&viewer, PaneId::Messages);
        let ends: Vec<_> = held[1..].iter().map(|row| row.rsplit(' ').next().unwrap()).collect();
        assert_eq!(ends, ["deps", "same", added, "same"], "{}", viewer.user.text());
        assert!(
            rows(&viewer, PaneId::Trace)[0].contains(&format!("deps {added}")),
            "{}",
            viewer.user.text()
        );
    }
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
fn a_sentence_of_any_length_covers_no_view() {
    let lines = ["put x 1", "put x 2 @R1", "pause", "put x 3", "put x 4 @R2", "step"];
    let mut viewer = Viewer::new(5, SMALL, &lines);
    viewer.watch(1);
    let heights = |viewer: &Viewer| {
        [PaneId::Logs, PaneId::Trace, PaneId::Graph].map(|pane| rows(viewer, pane).len())
    };
    assert_eq!((heights(&viewer), viewer.user.find(" if R0-").unwrap().1), ([5, 4, 5], 20));
    viewer
        .user
        .app
        .call(|monitor| monitor.notify(format!("{}end", "word ".repeat(40)), Severity::Plain));
    viewer.user.send(ScreenEvent::Frame);
    let text = viewer.user.text();
    assert_eq!(heights(&viewer), [5, 4, 4]);
    assert!(text.lines().nth(18).unwrap().starts_with('└') && text.contains("word end"), "{text}");
}

#[test]
fn the_title_of_the_logs_stays_and_earlier_answers_leave() {
    for size in [SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &["put x 1"]);
        let title = |viewer: &Viewer| {
            let text = viewer.user.text();
            text.split_once("┌ Logs").unwrap().1.lines().next().unwrap().to_owned()
        };
        let first = title(&viewer);
        for line in ["put x 2 @R1", "put y 1", "pause", "put x 3", "run", "get x"] {
            viewer.enter(line);
            assert_eq!(title(&viewer), first);
        }
        viewer.watch(5);
        viewer.watch_for("earlier: put x 3 = ok", 0);
        viewer.watch(6);
        let text = viewer.user.text();
        assert!(text.contains("get x = 3") && !text.contains("earlier:"), "{text}");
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
