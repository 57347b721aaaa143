//! Every screen at every size, for many kinds of clusters: drawing does not fail, and no areas
//! overlap.

use epaxos_core::script::file::Script;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::cells::area::SizeClass;
use epaxos_screens::command::ids::{PaneId, Screen};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// A cluster after a random run with crashes, lost, duplicated and delayed messages, and
/// recoveries.
fn random(seed: u64, replicas: usize) -> ScriptedCluster {
    let plan = Plan::basic(seed, Some(replicas));
    let actions = simulation::random_run(&plan).actions;
    let script = simulation::replay(&plan, &actions, true).script.expect("a script");
    let commands = Script::parse(&script.to_string()).expect("a valid script").commands;
    let mut cluster = ScriptedCluster::with_config(plan.config);
    for (_, command) in commands.iter().take(400) {
        cluster.perform(command);
    }
    cluster
}

/// Whether all corners of a frame are intact. Drawing over another pane breaks a corner of its
/// frame.
fn is_whole(buffer: &Buffer, area: Rect, shared: &[u16]) -> bool {
    let corner = |x: u16, y: u16, own: &str| {
        let expected = match x {
            _ if !shared.contains(&y) => own,
            0 => "├",
            _ if x + 1 == buffer.area.right() => "┤",
            // Within a shared edge, only the lower panes have corners.
            _ if y > area.y => return true,
            _ => own,
        };
        buffer[(x, y)].symbol() == expected
    };
    area.width < 2
        || area.height < 2
        || corner(area.left(), area.top(), "┌")
            && corner(area.right() - 1, area.top(), "┐")
            && corner(area.left(), area.bottom() - 1, "└")
            && corner(area.right() - 1, area.bottom() - 1, "┘")
}

/// Draws the current screen at a size and checks that its areas do not overlap.
fn check(user: &mut User, width: u16, height: u16) {
    user.resize(width, height);
    // A window covers the frames. It must only be drawn without a panic.
    if user.app.window().is_some() {
        user.buffer();
    }
    let window = user.app.set_window(None);
    user.send(ScreenEvent::Frame);
    let buffer = user.buffer();
    let layout = user.app.layout();
    user.app.set_window(window);
    user.send(ScreenEvent::Frame);
    let app = &user.app;
    let screen = app.screens().shown;
    let lines = [layout.header, layout.tabs, layout.timeline, layout.message];
    let others = [layout.prompt, layout.hints];
    // Only the panes of the small overview share edges, each with the panes below it.
    let is_shared = |edge: &Rect| {
        screen == Screen::Overview
            && layout.size == SizeClass::Compact
            && layout.panes.iter().any(|(_, below)| below.y == edge.y && !below.is_empty())
    };
    let shared_edge = |area: &Rect| area.rows().skip(1).last().filter(is_shared);
    let shared: Vec<u16> =
        layout.panes.iter().filter_map(|(_, area)| Some(shared_edge(area)?.y)).collect();
    let panes = layout.panes.iter().map(|(_, area)| Rect {
        height: area.height - u16::from(shared_edge(area).is_some()),
        ..*area
    });
    let areas: Vec<Rect> = lines.into_iter().chain(others).chain(panes).collect();
    for (index, area) in areas.iter().enumerate().filter(|(_, area)| !area.is_empty()) {
        let within = app.area().intersection(*area) == *area;
        assert!(within, "{screen:?} at {width}x{height}: {area:?} exceeds the screen");
        let over = areas[..index].iter().find(|other| other.intersects(*area));
        assert!(over.is_none(), "{screen:?} at {width}x{height}: {area:?} overlaps {over:?}");
    }
    let too_small = layout.size == SizeClass::None;
    for (pane, area) in layout.panes.iter().filter(|_| !too_small) {
        // The debug log has a hint below its frame.
        let area = Rect { height: area.height - u16::from(*pane == PaneId::Debug), ..*area };
        assert!(
            is_whole(&buffer, area, &shared),
            "{screen:?} at {width}x{height}: the frame of {pane:?} is broken\n{}",
            user.text()
        );
    }
}

/// Returns the keys that open each screen, each single pane and each display mode.
pub fn view_keys() -> Vec<&'static str> {
    vec![
        "1",
        "1 f",
        "1 Tab f",
        "1 Tab Tab f",
        "1 BackTab",
        "1 BackTab BackTab",
        "1 Tab Tab Tab Tab",
        "2",
        "2 -",
        "2 +",
        "2 + + h",
        "2 b H",
        "2 f",
        "2 V",
        "2 l l l l",
        "3",
        "3 m",
        "3 b",
        "3 t . .",
        "3 w",
        "3 f",
        "3 Tab f",
        "4",
        "5",
        "6",
        "7",
        "8",
        "8 w",
    ]
}

fn users() -> Vec<User> {
    let clusters = vec![
        ScriptedCluster::new(5),
        ScriptedCluster::conflict(),
        ScriptedCluster::held(),
        random(3, 3),
        random(5, 5),
        random(7, 7),
        random(9, 9),
        ScriptedCluster::after(&[
            "burst 300 keys=5 conflict=40",
            "settle",
            "pause",
            "burst 40 conflict=100",
        ]),
    ];
    clusters.into_iter().map(|cluster| User::with(cluster, (100, 30))).collect()
}

/// Checks each size from 1x1 to 200x60 with one pair of screen and cluster, in rotation. Checks all
/// pairs at the sizes where the layout changes.
#[test]
#[ignore = "long"]
fn long_no_screen_has_overlapping_areas_at_any_size() {
    let view_keys = view_keys();
    let mut users: Vec<Vec<User>> = view_keys
        .iter()
        .map(|keys| {
            let mut users = users();
            for user in &mut users {
                user.press(keys);
            }
            users
        })
        .collect();
    let clusters = users[0].len();
    let mut index = 0;
    for width in 1..=200u16 {
        for height in 1..=60u16 {
            index += 1;
            let (view, cluster) = (index % view_keys.len(), index / view_keys.len() % clusters);
            check(&mut users[view][cluster], width, height);
        }
    }
    for (width, height) in [(60, 16), (61, 17), (77, 22), (78, 22), (80, 24), (109, 34), (110, 34)]
    {
        for user in users.iter_mut().flatten() {
            check(user, width, height);
        }
    }
}

#[test]
fn number_keys_open_every_screen() {
    let mut user = User::conflict((120, 40));
    for (number, screen) in (1..).zip(Screen::TABS) {
        user.press(&format!("{number}"));
        assert_eq!(user.shown(), screen);
    }
}

/// Shrinking the terminal to one cell and restoring its size restores the screen.
#[test]
fn shrinking_to_one_cell_and_back_changes_nothing() {
    for keys in view_keys() {
        let mut user = User::conflict((120, 40));
        user.press(keys);
        let before = user.text();
        user.resize(1, 1);
        user.buffer();
        user.resize(120, 40);
        assert_eq!(user.text(), before, "after {keys}");
    }
}
