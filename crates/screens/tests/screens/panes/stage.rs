//! The stage, and slow motion on the screen.

use std::time::Duration;

use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::theme::Theme;
use epaxos_screens::command::ids::PaneId;
use ratatui::buffer::Buffer;

use crate::{LARGE, SMALL, assert_screen};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

const PROJECTOR: (u16, u16) = (100, 30);

fn stage(replicas: usize, script: &[&str], size: (u16, u16)) -> User {
    let mut cluster = ScriptedCluster::new(replicas);
    cluster.run(script);
    cluster.settles = false;
    let mut user = User::with(cluster, size);
    user.press("V");
    user
}

/// Returns the text in the picture of the cluster.
fn picture(user: &User) -> String {
    user.rows_of(PaneId::Cluster).unwrap().join("\n")
}

/// Returns the text in the box of a replica, with its edges.
pub fn card(user: &User, replica: usize) -> Option<String> {
    card_in(&user.buffer(), user, replica)
}

/// Like [`card`], in a frame that is already drawn.
pub fn card_in(buffer: &Buffer, user: &User, replica: usize) -> Option<String> {
    let is_corner = |(x, y): &(u16, u16)| {
        let title: String =
            (1..6).map(|by| buffer.cell((x + by, *y)).map_or("", |it| it.symbol())).collect();
        buffer[(*x, *y)].symbol() == "╭" && title.contains(&format!("R{replica}"))
    };
    let area = user.app.layout().pane(PaneId::Cluster)?;
    let (x, y) = area.positions().map(|at| (at.x, at.y)).find(is_corner)?;
    let right = (x..area.right()).find(|right| buffer[(*right, y)].symbol() == "╮")?;
    let bottom = (y..area.bottom()).find(|bottom| buffer[(x, *bottom)].symbol() == "╰")?;
    let row = |y| (x..=right).map(|x| buffer[(x, y)].symbol()).collect();
    Some((y..=bottom).map(row).collect::<Vec<String>>().join("\n"))
}

/// Lets time pass for the cluster and for the screen.
pub fn pass(user: &mut User, milliseconds: u64) {
    user.cluster.run(&[&format!("sleep {milliseconds}ms")]);
    user.wait(milliseconds);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
}

fn enter(user: &mut User, line: &str) {
    user.send(ScreenEvent::Paste(line.to_owned()));
    user.press("Enter Esc");
}

#[track_caller]
fn assert_card(user: &User, replica: usize, texts: &[&str]) {
    let card = card(user, replica).unwrap_or_else(|| panic!("no box\n{}", user.text()));
    assert!(texts.iter().all(|text| card.contains(text)), "{texts:?}\n{}", user.text());
}

#[test]
fn every_size_has_a_box_for_each_replica_the_logs_and_a_sentence() {
    for (size, replicas) in [SMALL, PROJECTOR, LARGE, (200, 60)]
        .into_iter()
        .flat_map(|it| [3, 5, 7, 9].map(|n| (it, n)))
    {
        let mut user = stage(replicas, &["slow", "put x 1", "sleep 1s"], size);
        for replica in 0..replicas {
            assert!(card(&user, replica).is_some(), "R{replica}\n{}", user.text());
        }
        let fast = user.view().quorums().fast();
        assert_card(&user, 0, &["put x 1", &"■".repeat(fast), &format!("{fast}/{fast}")]);
        assert!(
            user.text().contains("R0.0 X") && user.text().contains("committed it: fast path"),
            "{}",
            user.text()
        );
        user.app.settings_mut().ascii = true;
        assert!(!picture(&user).contains('?'), "{}", user.text());
    }
}

#[test]
fn a_conflict_in_slow_motion_fills_two_quorums() {
    let mut user = stage(5, &["slow"], PROJECTOR);
    user.wait(0);
    enter(&mut user, "put x 1 @R0");
    enter(&mut user, "put x 2 @R4");
    pass(&mut user, 200);
    assert!(
        user.text().contains("▶ SLOW 400ms") && picture(&user).contains("PreAccept put x 2 ►"),
        "{}",
        user.text()
    );
    assert_card(&user, 4, &["put x 2", "PreAccept ■□□ 1/3"]);
    pass(&mut user, 200);
    pass(&mut user, 200);
    assert_eq!(picture(&user).matches("differs").count(), 2, "{}", user.text());
    assert_eq!(picture(&user).matches("same").count(), 2, "{}", user.text());
    assert_screen!("stage_100x30", user);
    pass(&mut user, 200);
    assert_card(&user, 4, &["PreAccept ■≠≠ 3/3", "Accept    ■□□ 1/3"]);
    pass(&mut user, 800);
    assert_card(&user, 4, &["Accept    ■■■ 3/3", "slow path"]);
    pass(&mut user, 400);
    pass(&mut user, 400);
    assert!(!user.app.is_moving());
    let version = user.app.context().version();
    user.tick(60);
    user.tick(61);
    assert!(user.app.context().version().0 <= version.0 + 1, "an idle stage needs no frames");
}

#[test]
fn a_timer_runs_out_in_real_time_and_stands_still_in_a_pause() {
    let mut user = stage(5, &["slow 1s", "delay 10s"], PROJECTOR);
    user.cluster.settles = false;
    user.wait(0);
    enter(&mut user, "put x 1");
    assert_card(&user, 0, &["resend ▮▮▮▮▮ 3s"]);
    user.wait(1_900);
    user.send(ScreenEvent::Tick(Duration::from_secs(2)));
    assert_card(&user, 0, &["resend ▮▮▯▯▯ 1.1s"]);
    user.press("Space");
    user.wait(5_000);
    user.press("Space");
    assert_card(&user, 0, &["resend ▮▮▯▯▯ 1.1s"]);
}

#[test]
fn a_partition_has_sides_and_no_crosses() {
    let script = ["partition R0 R1 / R2 R3 R4", "put x 1 @R0", "put y 2 @R3", "sleep 2s"];
    let mut user = stage(5, &script, PROJECTOR);
    assert_card(&user, 0, &["PreAccept ■■□ 2/3"]);
    assert!(user.text().contains("R0 needs 3 votes for put x 1, and can get only 2. Type heal"));
    assert_screen!("stage_partition_100x30", user);
    user.app.settings_mut().ascii = true;
    user.app.settings_mut().theme = Theme::Light;
    user.resize(80, 24);
    assert_screen!("stage_partition_ascii_light_80x24", user);
    let user = User::with(ScriptedCluster::after(&script), (200, 60));
    let header = user.text().lines().next().unwrap().to_owned();
    assert!(
        header.contains("R0 R1 | R2 R3 R4: majority at R2 R3 R4") && !header.contains("silent"),
        "{header}"
    );
    assert!(!picture(&user).contains('✗') && picture(&user).contains('━'), "{}", user.text());
}

#[test]
fn no_message_appears_beyond_the_border() {
    let script = ["partition R0 R1 R2 R3", "pause", "put x 1", "wake R0"];
    for size in [SMALL, PROJECTOR, LARGE] {
        let user = stage(9, &script, size);
        let text = picture(&user);
        assert!(text.contains("PreAccept") || text.contains("●P"), "{text}");
        // The side of R0 is on the right.
        for row in text.lines() {
            let left = &row[..row.find(['━', '┃', '┗', '┓']).unwrap_or(0)];
            assert!(!left.contains("put x 1"), "{text}");
        }
    }
}

#[test]
fn a_link_that_is_cut_both_ways_breaks_once() {
    let user = stage(5, &["cut R1 R3", "cut R3 R1"], PROJECTOR);
    assert_eq!(picture(&user).matches('✗').count(), 1, "{}", user.text());
}

#[test]
fn idle_links_of_nine_replicas_are_not_drawn() {
    let is_line = |sign: char| ('\u{2801}'..='\u{28ff}').contains(&sign);
    assert!(!picture(&stage(9, &[], LARGE)).contains(is_line));
    assert!(picture(&stage(9, &["pause", "put x 1"], LARGE)).contains(is_line));
}

#[test]
fn a_fault_that_stops_commits_names_the_way_on() {
    let cases: [(&[&str], &str, &str); 4] = [
        (
            &["crash R0", "crash R1", "crash R2"],
            "needs 3 of the 5 replicas, and only 2 can vote.",
            "restart R0",
        ),
        (
            &["partition R0 R1 / R2 R3 / R4"],
            "No replica reaches 3 of the 5, so nothing can commit.",
            "heal",
        ),
        (
            &["wipe R2"],
            "R2 has an empty disk, and takes no part until the members change.",
            "replace R2",
        ),
        (
            &["wipe R1", "wipe R2"],
            "R1 R2 have empty disks, and take no part until the members change.",
            "replace R1 R2",
        ),
    ];
    for (script, cause, remedy) in cases {
        let mut user = User::with(ScriptedCluster::after(script), LARGE);
        assert!(
            user.text().contains(&format!("{cause} Type {remedy} to go on.")),
            "{}",
            user.text()
        );
        assert_eq!(user.text().contains("NO MAJORITY"), !remedy.starts_with("replace"));
        enter(&mut user, remedy);
        pass(&mut user, 5_000);
        assert!(
            !user.text().contains("to go on") && !user.text().contains("NO MAJORITY"),
            "{}",
            user.text()
        );
    }
}

#[test]
fn a_click_catches_a_travelling_message_and_offers_its_keys() {
    let mut user = stage(5, &["slow"], PROJECTOR);
    user.wait(0);
    enter(&mut user, "put x 1");
    pass(&mut user, 200);
    let (x, y) = user.find("PreAccept put x 1 ►").unwrap();
    user.click(x + 3, y);
    for text in ["PAUSED", "if R0-1 is delivered: R2 pre-accepts", "Enter deliver", "d drop"] {
        assert!(user.text().contains(text), "{text}\n{}", user.text());
    }
    user.press("d");
    let left: Vec<_> = user.view().in_flight.iter().map(|it| it.envelope.id.to_string()).collect();
    assert_eq!(left, ["R0-0"]);
}

#[test]
fn a_click_on_a_box_selects_the_replica_and_offers_its_keys() {
    let mut user = stage(5, &[], PROJECTOR);
    let (x, y) = user.find("╭ R3").unwrap();
    user.click(x + 10, y + 1);
    assert!(user.text().contains("R3: write  read  conflict  c crash"), "{}", user.text());
    user.press("c");
    assert_card(&user, 3, &["DOWN"]);
    assert!(user.text().contains("R3: c restart"), "{}", user.text());
}

#[test]
fn a_step_back_empties_the_quorum_again() {
    let mut user = stage(5, &["put x 1", "settle"], PROJECTOR);
    assert_card(&user, 0, &["3/3", "fast path"]);
    user.press("p p p p p");
    assert_card(&user, 0, &["PreAccept ■■□ 2/3"]);
}
