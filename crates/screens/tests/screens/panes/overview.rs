//! The first screen: the logs, the picture of the cluster, the counters of messages, and the demo.

use std::time::Duration;

use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::area::inner;
use epaxos_screens::command::ids::PaneId;

use crate::{LARGE, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;
use epaxos_testkit::size::sample;

const WIDE: (u16, u16) = (200, 60);

/// Returns the lines within the frame of a pane.
fn lines(user: &User, pane: PaneId) -> Vec<String> {
    let area = user.app.layout().pane(pane);
    let (area, buffer) = (inner(area.expect("the pane is visible")), user.buffer());
    area.rows().map(|row| row.positions().map(|at| buffer[at].symbol()).collect()).collect()
}

/// Returns the entries in the log of a replica, with single blanks between their words.
fn log(user: &User, replica: usize) -> Vec<String> {
    let replicas = user.view().replicas.len();
    let entry = |line: &String| {
        let cells: Vec<char> = line.chars().collect();
        let [start, end] = [replica, replica + 1].map(|index| cells.len() * index / replicas);
        String::from_iter(&cells[start..end]).split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let is_entry = |row: &String| !row.is_empty() && !row.starts_with("seq ");
    lines(user, PaneId::Logs)[1..].iter().map(entry).filter(is_entry).collect()
}

/// Returns the column and the row of a text in the picture of the cluster.
fn in_picture(user: &User, text: &str) -> Option<(usize, usize)> {
    let mut rows = lines(user, PaneId::Cluster).into_iter().enumerate();
    rows.find_map(|(row, line)| Some((line[..line.find(text)?].chars().count(), row)))
}

#[test]
fn the_four_panes_and_every_replica_are_visible_at_every_size() {
    for (size, replicas) in
        [SMALL, LARGE, WIDE].into_iter().flat_map(|it| [3, 5, 7, 9].map(|n| (it, n)))
    {
        for first in ["run", "pause"] {
            let mut cluster = ScriptedCluster::new(replicas);
            cluster.run(&["put x 1", "settle", first, "put x 2 @R1"]);
            let user = User::with(cluster, size);
            let expected =
                [(PaneId::Graph, "R1.0"), (PaneId::Counters, "PreAccept"), (PaneId::Trace, "R1.0")];
            for (pane, text) in expected {
                assert!(lines(&user, pane).concat().contains(text), "{pane:?}\n{}", user.text());
            }
            for replica in 0..replicas {
                let first = &log(&user, replica)[0];
                let has_command = first.contains("put x 1") || first.contains("x=1");
                assert!(first.starts_with("•R0.0 X"), "{}", user.text());
                assert!(has_command || (size, replicas) == (SMALL, 9), "{}", user.text());
            }
        }
    }
}

#[test]
fn each_log_has_the_order_and_the_knowledge_of_its_replica() {
    let user = User::held(LARGE);
    assert_eq!(log(&user, 0), ["•R0.0 P put x 1", "►R4.0 P put x 2"]);
    assert_eq!(log(&user, 1), ["►R4.0 P put x 2", "•R0.0 P put x 1"]);
    assert_eq!(log(&user, 2), ["•R0.0 P put x 1"]);
    assert!(log(&user, 3).is_empty());
    // R0 has added a dependency, which the leader does not know yet.
    assert!(user.text().contains("at R4, but R0 adds R0.0"), "{}", user.text());
    let user = User::conflict(LARGE);
    for (index, replica) in user.view().replicas.iter().enumerate() {
        let log = log(&user, index);
        assert_eq!(log.len(), 3);
        for (entry, id) in log.iter().zip(&replica.executed) {
            assert!(entry.contains(&format!("{id} X put ")), "{log:?}");
        }
    }
}

#[test]
fn a_long_log_shows_where_each_replica_stands() {
    let mut script = vec!["burst 30", "settle", "crash R3"];
    script.extend(["put y 1 @R1"; 20].into_iter().chain(["sleep 1s", "pause"]));
    script.extend(["put z 1 @R0"; 50]);
    let mut user = User::with(ScriptedCluster::after(&script), LARGE);
    for (index, replica) in user.view().replicas.iter().enumerate().skip(1) {
        let last = format!("{} ", replica.executed.back().unwrap());
        assert!(log(&user, index).iter().any(|it| it.contains(&last)), "{}", user.text());
    }
    // R0 has executed nothing for 50 proposals, so these are its news.
    let newest = user.view().replicas[0].open.last().unwrap();
    assert_eq!(log(&user, 0).last().unwrap(), &format!("►{newest} P put z 1"));
    assert!(lines(&user, PaneId::Logs)[0].contains("at R0 ↑"), "{}", user.text());
    assert!(lines(&user, PaneId::Logs)[0].contains("R3 DOWN"));
    // The selection is visible in every log that has it.
    user.focus(PaneId::Logs);
    user.press("g j");
    let selected = format!("►{} ", user.view().replicas[0].executed[1]);
    for index in 0..5 {
        assert!(log(&user, index).iter().any(|it| it.starts_with(&selected)), "{}", user.text());
    }
    let leader = log(&user, 0);
    assert_eq!(leader.last().unwrap(), &format!("+{} more", 100 - (leader.len() - 1)));
}

#[test]
fn held_messages_show_their_dependencies_whole() {
    let script = ["put x 1 @R1", "put x 2 @R2", "put x 3 @R3", "settle", "pause", "put x 4"];
    let user = User::with(ScriptedCluster::after(&script), (150, 40));
    assert!(lines(&user, PaneId::Messages)[1].contains("{R1.0 R2.0 R3.0}"), "{}", user.text());
}

#[test]
fn a_restarted_replica_has_each_instance_once() {
    let script = ["put a 1", "put b 1", "settle", "crash R2", "restart R2", "settle"];
    let user = User::with(ScriptedCluster::after(&script), LARGE);
    assert_eq!(log(&user, 2), ["R0.0 X put a 1", "►R0.1 X put b 1"]);
    assert_eq!(user.view().replicas[2].executed_total(), 2);
}

#[test]
fn a_narrow_log_still_counts_the_commands_of_a_batch() {
    let user =
        User::with(ScriptedCluster::after(&["batch 'put alpha 100' 'put b 2'", "settle"]), SMALL);
    assert!(log(&user, 0)[0].ends_with("… +1"), "{}", user.text());
}

#[test]
fn ascii_gives_each_cell_one_character() {
    let mut user = User::with(ScriptedCluster::after(&["put 日本 値", "settle"]), LARGE);
    user.app.settings_mut().ascii = true;
    assert!(user.buffer().content.iter().all(|cell| cell.symbol().len() == 1));
    assert_eq!(log(&user, 0), [">R0.0 X put ???? ??"]);
}

#[test]
fn load_off_in_the_past_ends_the_live_load() {
    let mut user = User::with(ScriptedCluster::after(&["load 5/s", "sleep 1s"]), LARGE);
    user.press("0 :");
    user.type_in("load off");
    user.press("Enter");
    assert!(user.cluster.view().load.is_none() && user.text().contains("LOOKING BACK"));
}

#[test]
fn a_click_in_a_log_selects_the_instance_and_the_replica() {
    let mut user = User::held(LARGE);
    let (x, y) = user.find("at R2").unwrap();
    user.click(x, y + 1);
    assert_eq!(user.app.context().selection.instance.unwrap().to_string(), "R0.0");
    user.press("c");
    assert!(!user.view().replicas[2].up);
}

#[test]
fn the_counters_have_only_kinds_that_occurred() {
    let words = |user: &User| -> Vec<String> {
        let lines = lines(user, PaneId::Counters);
        let words = lines.iter().map(|it| it.split_whitespace().collect::<Vec<_>>().join(" "));
        words.filter(|it| !it.is_empty()).collect()
    };
    let mut user = User::new(LARGE);
    user.tick(0);
    user.press(":");
    user.type_in("put x 1");
    user.press("Enter Esc");
    user.tick(1);
    assert_eq!(words(&user), ["PreAccept 2 ▄", "PreAcceptReply 2 ▄", "Commit 4 ▇"]);
    user.tick(60);
    assert_eq!(words(&user), ["PreAccept 2", "PreAcceptReply 2", "Commit 4"]);
    user.focus(PaneId::Counters);
    user.press("f");
    let full = ["all R0 R1 R2 R3 R4", "PreAccept sent 2 2 0 0 0 0", "received 2 0 1 1 0 0"];
    assert_eq!(words(&user)[..3], full);
    assert_eq!(
        words(&User::conflict(SMALL)),
        ["PreAccept+Reply 6+6 ▄", "Accept+Reply 4+4 ▃", "Commit 12 ▇"]
    );
}

#[test]
fn a_message_travels_in_the_picture_after_its_cause_and_then_all_is_still() {
    let mut user = User::new(WIDE);
    user.wait(0);
    user.press(":");
    user.type_in("put x 1");
    user.press("Enter");
    assert!(user.text().contains("put x 1 = ok"), "the picture does not delay the cluster");
    let mut seen = Vec::new();
    while user.app.is_moving() {
        user.wait(20);
        seen.extend(
            ["●P", "○P", "●C"].into_iter().filter(|sign| in_picture(&user, sign).is_some()),
        );
        assert!(user.app.context().clock < Some(Duration::from_secs(2)));
    }
    seen.dedup();
    assert_eq!(seen, ["●P", "○P", "●C"]);
    assert_eq!(lines(&user, PaneId::Cluster), lines(&User::new(WIDE), PaneId::Cluster));
}

#[test]
fn the_picture_shows_held_messages_cuts_and_crashes() {
    let script = ["pause", "put x 1", "drop to=R1", "crash R3", "cut R0 R4"];
    let user = User::with(ScriptedCluster::after(&script), WIDE);
    let distance = |a, b| {
        let [(ax, ay), (bx, by)] = [a, b].map(|it| in_picture(&user, it).expect(it));
        ax.abs_diff(bx) + 2 * ay.abs_diff(by)
    };
    assert!(2 * distance("●P", "R2") < distance("●P", "R0"), "{}", user.text());
    assert!(in_picture(&user, "✗R3").is_some(), "{}", user.text());
    assert!(lines(&user, PaneId::Cluster).concat().matches('✗').count() >= 2, "{}", user.text());
}

#[test]
fn distant_sites_are_distant_in_the_picture() {
    for name in ["revisited-5", "sosp-5", "fantoch-aws-5"] {
        let user = User::with(ScriptedCluster::after(&[&format!("topology {name}")]), WIDE);
        let topology = user.view().conditions.topology.clone().unwrap();
        let place = |id| in_picture(&user, &format!("{id} ")).expect("every replica has a name");
        let mut links: Vec<_> = epaxos_observe::network::links::LinkId::all(5).collect();
        links.sort_by_key(|link| topology.round_trip(link.from, link.to));
        let [nearest, farthest] = [links[0], links[links.len() - 1]].map(|link| {
            let ((ax, ay), (bx, by)) = (place(link.from), place(link.to));
            ax.abs_diff(bx).pow(2) + (3 * ay.abs_diff(by)).pow(2)
        });
        assert!(2 * nearest < farthest, "{}", user.text());
    }
}

/// Plays the demo in virtual time until its sentence contains a text.
fn play_until(user: &mut User, now: &mut Duration, text: &str) {
    while !user.text().contains(text) {
        *now += Duration::from_millis(500);
        assert!(now.as_secs() < 120, "{text} does not appear\n{}", user.text());
        user.cluster.run(&["sleep 500ms"]);
        let reports = user.cluster.take_reports();
        user.send(ScreenEvent::Reports(reports));
        user.send(ScreenEvent::Tick(*now));
    }
}

#[test]
#[ignore = "long"]
fn long_the_demo_does_what_it_says_and_a_key_takes_over() {
    for replicas in sample([3, 5, 9]) {
        let mut config = epaxos_observe::events::cluster_event::ClusterConfig::new(replicas);
        config.options.adaptive_timeouts = true;
        let (mut user, mut now) =
            (User::with(ScriptedCluster::with_config(config), WIDE), Duration::ZERO);
        user.cluster.settles = false;
        user.press(":");
        user.app.call(epaxos_screens::Monitor::start_demo);
        play_until(&mut user, &mut now, "write z at once");
        let before = user.view().total();
        assert!(before.fasts > 0, "{}", user.text());
        play_until(&mut user, &mut now, "R2 crashes before it commits R2.");
        assert!(user.view().total().slows > before.slows && !user.view().replicas[2].up);
        play_until(&mut user, &mut now, "a recovery.");
        let text = user.text();
        assert!(user.view().total().recoveries > 0 && text.contains("recovery path"), "{text}");
        play_until(&mut user, &mut now, "R2 restarts");
        play_until(&mut user, &mut now, "Every replica leads");
        assert!(!user.text().contains("silent"), "{}", user.text());
        play_until(&mut user, &mut now, "crashes");
        user.type_in("put");
        assert_eq!(user.app.prompt().text(), "put");
        assert!(user.view().replicas.iter().all(|it| it.up) && user.view().conditions.is_open());
        assert!(user.view().load.is_none() && user.app.context().checks().violations().is_empty());
    }
}

#[test]
fn the_title_of_the_logs_stays() {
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
    }
}

#[test]
fn one_write_and_the_attributes_of_a_conflict_are_whole() {
    let earlier = ["put a 1 @R1", "put b 1 @R2", "put c 1 @R3", "put d 1 @R4", "put e 1"];
    for (size, view) in [(LARGE, "overview"), (SMALL, "trace")] {
        let viewer = Viewer::new(5, size, &[&earlier[..], &["put x 1", view]].concat());
        let trace = lines(&viewer.user, PaneId::Trace).concat();
        assert!(trace.contains("put x 1") && trace.matches("R0.1").count() == 9, "{trace}");
    }
    let mut user = User::with(ScriptedCluster::after(&[&earlier[..], &["settle"]].concat()), LARGE);
    user.meanwhile(&["pause", "put x 1", "put x 2 @R4", "deliver from=R4 to=R1", "step 3"]);
    let logs = lines(&user, PaneId::Logs).concat();
    let counts =
        ["seq 1 {}", "seq 2 {+R0.1}", "seq 2 {+R4.1}"].map(|words| logs.matches(words).count());
    assert_eq!(counts, [4, 1, 1], "{}", user.text());
    user.meanwhile(&["step all"]);
    let logs = lines(&user, PaneId::Logs).concat();
    assert_eq!(
        ["{+R0.1}", "{+R4.1}"].map(|words| logs.matches(words).count()),
        [5, 5],
        "{}",
        user.text()
    );
    assert!(user.text().contains("┌ Instance R4.1"), "nothing is held\n{}", user.text());
}

#[test]
fn no_pane_moves_while_the_user_steps_or_goes_back() {
    for size in [SMALL, LARGE, WIDE] {
        let mut viewer = Viewer::new(5, size, &["pause", "put x 1", "put x 2 @R4", "put y 3 @R2"]);
        let corners = |viewer: &Viewer| {
            let layout = viewer.user.app.layout();
            [PaneId::Logs, PaneId::Graph, PaneId::Trace, PaneId::Counters]
                .map(|pane| layout.pane(pane).unwrap().as_position())
        };
        let before = corners(&viewer);
        for line in ["step"; 36].into_iter().chain(["back 20", "back 14"]) {
            viewer.enter(line);
            assert_eq!(corners(&viewer), before, "{}", viewer.user.text());
        }
    }
}

#[test]
fn the_welcome_has_a_pane_of_its_own_beside_the_four_views() {
    for size in [SMALL, LARGE] {
        let user = User::new(size);
        assert!(lines(&user, PaneId::Detail).concat().contains("write a value"));
        for title in ["Welcome", "Logs", "Dependencies", "Trace", "Messages"] {
            assert!(user.text().contains(&format!(" {title} ─")), "{}", user.text());
        }
    }
}

#[test]
fn an_answer_that_a_pane_shows_opens_no_window() {
    let mut viewer = Viewer::new(5, LARGE, &["put x 1", "put x 2 @R1", "why R0.0"]);
    let text = viewer.user.text();
    assert!(viewer.user.app.window().is_none() && text.contains("Why did R0.0"), "{text}");
    viewer.enter("why R1.0 seq");
    assert!(viewer.user.app.window().is_some());
    assert!(Viewer::new(5, SMALL, &["put x 1", "why R0.0"]).user.app.window().is_some());
}

#[test]
fn the_graph_has_both_writes_of_a_paused_conflict() {
    let earlier = ["put x 1", "put y 1 @R1", "put x 3 @R2", "put x 7 @R1", "put x 4 @R4"];
    let mut viewer =
        Viewer::new(5, SMALL, &[&earlier[..], &["pause", "put x 5", "put x 6 @R3"]].concat());
    while !viewer.user.view().in_flight.is_empty() {
        let graph = lines(&viewer.user, PaneId::Graph).concat();
        assert!(graph.contains("put x 5") && graph.contains("put x 6"), "{}", viewer.user.text());
        viewer.enter("step");
    }
}

#[test]
fn the_graph_screen_always_has_the_graph() {
    for size in [(60, 16), SMALL, LARGE] {
        let mut viewer = Viewer::new(5, size, &["load 20/s conflict=50", "graph"]);
        viewer.watch(1);
        assert!(
            lines(&viewer.user, PaneId::Graph).concat().contains("◄─"),
            "{}",
            viewer.user.text()
        );
    }
    let mut user = User::conflict(SMALL);
    user.press("3");
    for pane in [PaneId::Detail, PaneId::Why, PaneId::Execution] {
        user.focus(pane);
        assert!(lines(&user, PaneId::Graph).concat().contains("cycle"), "{}", user.text());
    }
}

#[test]
fn a_stop_at_a_component_selects_a_member_and_draws_the_cycle() {
    // The cycle waits for an earlier write, whose Commit is the step that executes it.
    let start = ["hold instance=R1.0 kind=Commit to=R2", "put x 0 @R1", "pause"];
    let conflict = ["put x 1", "put x 2 @R4", "deliver from=R4 to=R1", "step all"];
    for size in [SMALL, LARGE] {
        let end = ["break component>1", "release", "step all"];
        let viewer = Viewer::new(5, size, &[&start[..], &conflict, &end].concat());
        let text = viewer.user.text();
        let hit = viewer.user.view().breakpoint_hit.as_ref().unwrap().entry;
        let input = &viewer.user.view().log.get(hit).unwrap().step.input;
        assert_eq!(input.instance(), Some("R1.0".parse().unwrap()), "{text}");
        assert_eq!(viewer.user.app.context().selection.instance, Some("R0.0".parse().unwrap()));
        assert!(text.contains("cycle") || text.contains("component of 2"), "{text}");
    }
}
