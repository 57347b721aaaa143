//! Changes of the members: on every screen, in answers and exports, and in time travel.

use std::collections::BTreeMap;

use epaxos_analysis::explain::explain;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_analysis::export::{Format, export};
use epaxos_core::timeline::branch_format::BranchFormat;
use epaxos_core::timeline::compare::compare;
use epaxos_core::timeline::goal::Goal;
use epaxos_core::timeline::saved_run::SavedRun;
use epaxos_core::timeline::search::{ScheduleSearch, SearchOutcome};
use epaxos_core::timeline::tree::BranchId;
use epaxos_core::timeline::what_if::StepChange;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::view::View;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::command::ids::PaneId;

use crate::panes::header::header;
use crate::time_travel::branches::command;
use crate::{LARGE, SIZES, SMALL, assert_screen};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::size::sample;

/// R0 and R1 are sealed with open commands, and R0 holds a read back.
const SEALED: &str =
    "put a 1;settle;pause;put x 1 @R0;put x 2 @R1;replace R2;get x @R0;deliver kind=Seal to=R1";
const CUT: &str = "deliver kind=SealReply;deliver kind=Close to=R1;deliver kind=CloseReply";
/// No other replica hears of R2.0 and R2.1 before the cut.
const BEYOND: &str = "hold from=R2;put y 1 @R2;put z 2 @R2;resize 5;settle;release;settle";
/// Of five replicas, only R3 holds the R2.1 of epoch 0. It is removed, and the name returns in epoch 1.
const RETURNS: &str = "hold from=R2;hold from=R3;put y 1 @R2;put z 2 @R2;deliver to=R3 instance=R2.1;resize 3;settle;release;settle";

fn after(replicas: usize, scripts: &[&str], size: (u16, u16)) -> User {
    let mut cluster = ScriptedCluster::new(replicas);
    cluster.run(&scripts.iter().flat_map(|script| script.split(';')).collect::<Vec<_>>());
    User::with(cluster, size)
}

/// A replacement under open commands, and then three, five and three replicas.
fn whole_run() -> User {
    let shrink = "cut R0 R4;put x 4 @R4;resize 3;put x 5;settle;heal;sleep 3s;get x;settle";
    let user = after(3, &[SEALED, "wake R1;run;settle", BEYOND, shrink], LARGE);
    assert_eq!((user.view().epoch_number(), user.view().change_phase()), (3, None));
    user
}

#[track_caller]
fn assert_shows(user: &User, parts: &[&str]) {
    let text = user.text();
    for part in parts {
        assert!(text.contains(part), "{part}\n{text}");
    }
}

#[test]
fn the_overview_shows_each_phase() {
    for (size, name) in SIZES {
        let user = after(3, &[SEALED], size);
        assert_shows(&user, &["epoch 0 SEALING", "R2 JOINING", "R1 SEALED", "limit {R0.1}"]);
        assert_screen!(format!("members_sealed_{name}"), user);

        let user = after(3, &[SEALED, CUT], size);
        assert_shows(&user, &["epoch 0 DRAINING", "R0 DRAINING", "cut {R0.1 R1.0} ═"]);

        let user = after(3, &[SEALED, "hold kind=SnapshotPart;run;settle"], size);
        assert_shows(&user, &["3 replicas", "R2 FETCHING", "epoch 1 ─", "R0.3 X get x"]);
        assert_screen!(format!("members_started_{name}"), user);
    }
}

#[test]
fn the_header_has_the_size_and_the_quorums_of_the_epoch() {
    let mut user = after(3, &["put x 1;settle"], (160, 40));
    assert!(!user.text().contains("epoch"));
    command(&mut user, "resize 5");
    assert_shows(&user, &["5 replicas", "epoch 1", "2 may fail, fast quorum 3", "checks ok"]);
    command(&mut user, "resize 3");
    command(&mut user, "crash R4");
    assert_shows(&user, &["3 replicas", "epoch 2", "1 may fail, fast quorum 2", "R4 REMOVED"]);
    assert!(!header(&user).contains("DOWN") && !header(&user).contains("truncated"));
    user.focus(PaneId::Replicas);
    assert_eq!(user.text().matches("REMOVED").count(), 2);
    command(&mut user, "put x 2");
    user.press("5");
    assert_shows(&user, &["all stores equal", "R3 removed"]);
}

#[test]
fn the_diagram_marks_the_seal_the_cut_and_the_start() {
    for (size, name) in SIZES {
        let mut user = after(3, &["pause;replace R2;deliver kind=Seal to=R1", CUT], size);
        user.press("2");
        assert_shows(&user, &["• sealed", "• epoch 1", "═", "┄"]);
        assert_screen!(format!("members_space_time_{name}"), user);
        user.press("g");
        assert_shows(&user, &["►• wipe"]);
    }
    let mut user = after(3, &[SEALED, CUT], LARGE);
    user.press("2");
    assert_shows(&user, &["• cut"]);
}

#[test]
fn a_name_that_returns_is_no_disagreement() {
    let mut user = after(5, &[RETURNS], LARGE);
    let id = InstanceId::new(ReplicaId(2), 1);
    let payload = |at: usize| user.view().replicas[at].instance(id).unwrap().payload.to_string();
    assert_ne!(payload(2), payload(3));
    assert_eq!(user.app.context().selection.instance, Some(id));
    assert_shows(&user, &["×R2.1", "►R2.1", "same decision on 3/3 replicas", "checks ok"]);
    assert_screen!("members_removed_120x40", user);
    user.app.settings_mut().ascii = true;
    assert_shows(&user, &["xR2.1", "cut {} ---"]);
}

#[test]
fn the_prompt_leaves_a_removed_replica() {
    let mut user = after(5, &[], LARGE);
    for line in ["@R4", "resize 3", "put x 1"] {
        command(&mut user, line);
    }
    assert_shows(&user, &["R0.1 X put x 1"]);
    crate::commands::every_row::go(&mut user, "@R4");
    assert_shows(&user, &["R4 is removed; choose a member"]);
}

#[test]
fn selections_survive_a_position_with_fewer_replicas() {
    let mut user = after(3, &["put x 1;resize 5;settle;put x 2 @R4;settle"], (200, 60));
    for line in ["@R4", "observer R4"] {
        command(&mut user, line);
    }
    for pane in [PaneId::Cluster, PaneId::Replicas, PaneId::Logs] {
        user.focus(pane);
        user.press("G Right Right Right Right");
    }
    user.press("7 G Right Right Right 2 H H H 3 t");
    command(&mut user, "goto #0");
    assert_eq!(user.view().replicas.len(), 3);
    for screen in 1..=8 {
        user.press(&screen.to_string());
        for _ in 0..8 {
            user.press("Tab");
            assert_shows(&user, &["3 replicas"]);
            assert!(user.app.context().selection.replica().index() < 3);
        }
    }
}

#[test]
fn added_replicas_share_the_sites() {
    let mut user =
        after(3, &["topology sosp-3;resize 5;sleep 3s;cut R3 R4;put x 1 @R4;sleep 1s"], LARGE);
    let sites = user.view().conditions.topology.clone().unwrap();
    let [first, second, added] = [0, 1, 4].map(ReplicaId);
    assert_eq!(sites.round_trip(first, added), sites.round_trip(first, second));
    user.press("4");
    assert_shows(&user, &[&format!("R4 {}", sites.site(second))]);
    assert_recording_replays(&user);
}

fn assert_recording_replays(user: &User) {
    let saved = SavedRun::new(user.app.context().timeline.run_tree(), &BTreeMap::new()).unwrap();
    let end = saved.restore().unwrap().0.at(BranchId::MAIN, u64::MAX).unwrap();
    assert_eq!(compare([user.view(), end.view()]).diverged_at, None);
}

#[track_caller]
fn assert_has_no_stand_in(text: &str) {
    // A narrow column would show only the beginning.
    assert!(!text.contains(&InstanceId::NONE.to_string()[..6]), "{text}");
}

fn ask_everything(view: &View, first_entry: u64) {
    let steps = (first_entry..view.log.len()).map(About::Entry);
    let messages = view.in_flight.iter().map(|flight| About::Message(flight.envelope.id));
    let subjects = steps.chain(messages).chain(view.ids().map(About::Replica));
    let mut questions: Vec<_> = subjects.map(Question::new).collect();
    for id in view.ids().flat_map(|row| (0..7).map(move |slot| InstanceId::new(row, slot))) {
        for observer in [None, view.ids().last()] {
            questions.extend(Question::all(view, id, observer));
        }
    }
    for question in questions {
        let answer = explain(view, &question);
        assert!(!answer.clauses.is_empty(), "{question}");
        assert_has_no_stand_in(&format!("{answer:?}"));
    }
}

#[test]
fn scaled_every_step_has_screens_answers_and_exports() {
    let mut user = whole_run();
    ask_everything(user.view(), 0);
    for step in sample(0..user.view().log.len()) {
        user.go_to(step + 1);
        let (width, height) = if step % 2 == 0 { LARGE } else { SMALL };
        user.resize(width, height);
        let is_boundary = user.view().log.get(step).unwrap().changes().next().is_some();
        for screen in (0..8).filter(|screen| is_boundary || *screen == step / 2 % 8) {
            user.press(&format!("{} Tab", screen + 1));
            let text = user.text();
            assert_has_no_stand_in(&text);
            assert!(!text.contains("DIFFER:") && !text.contains("BROKEN"), "{text}");
            assert_ne!(user.app.context().selection.instance, Some(InstanceId::NONE));
        }
        ask_everything(user.view(), step);
        // The last page contains all steps.
        for format in Format::ALL.into_iter().filter(|it| is_boundary && *it != Format::Html) {
            assert_has_no_stand_in(&export(format, user.view()));
        }
    }
    for format in [Format::Html, Format::Mermaid, Format::Shiviz, Format::SpaceTime] {
        let text = export(format, user.view());
        assert_has_no_stand_in(&text);
        assert!(text.contains("R4") && text.contains("starts epoch 3"), "{format}");
    }
}

#[test]
fn a_branch_is_exported_with_its_changes() {
    let user = whole_run();
    assert_recording_replays(&user);
    let write = |format: BranchFormat| {
        format.write(user.app.context().timeline.run_tree(), BranchId::MAIN).unwrap()
    };
    let script = write(BranchFormat::Script);
    for line in ["wipe R2", "replace R2 @R0", "wipe R4", "resize 5 @R0", "resize 3 @R0"] {
        assert!(script.lines().any(|it| it == line), "{line}\n{script}");
    }
    assert!(write(BranchFormat::Rust).contains("R4 z = 2"));
}

#[test]
fn what_if_compare_and_search_cross_epochs() {
    let user = after(3, &["put x 1;resize 5;settle;put x 2 @R4;settle"], LARGE);
    let original = user.view().clone();
    let mut tree = user.app.context().timeline.run_tree().clone();
    for (crashed, epoch) in [(0, "0"), (2, "1")] {
        let crash = StepChange::Crash(Some(ReplicaId(crashed)));
        let (_, changed) = tree.what_if(BranchId::MAIN, 1, &crash, None).unwrap();
        let rows = compare([&original, changed.view()]).rows;
        assert_eq!(rows.iter().find(|row| row.label == "epoch").unwrap().values, ["1", epoch]);
    }

    let sealed = tree.at(BranchId::MAIN, 4).unwrap();
    let mut search = ScheduleSearch::new(&sealed, Goal::parse("event=start-epoch").unwrap());
    assert!(matches!(search.advance(10_000), Some(SearchOutcome::Run { .. })));
}
