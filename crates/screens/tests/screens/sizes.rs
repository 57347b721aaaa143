//! Every screen at every size, for many kinds of clusters: drawing does not fail, and no areas
//! overlap.

use epaxos_core::script::file::Script;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation;
use epaxos_screens::context::Severity;
use epaxos_screens::screens::layout::{PaneId, Screen};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::scripted_cluster::ScriptedCluster;
use crate::user::User;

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
fn is_whole(buffer: &Buffer, area: Rect, shared: Option<Rect>) -> bool {
    let corner = |x, y, corner: &str| buffer[(x, y)].symbol() == corner;
    let is_joint =
        |x, y| shared.is_some_and(|edge| edge.y == y && [edge.x, edge.right() - 1].contains(&x));
    let left = |y, own| corner(area.left(), y, if is_joint(area.left(), y) { "├" } else { own });
    let right =
        |y, own| corner(area.right() - 1, y, if is_joint(area.right() - 1, y) { "┤" } else { own });
    area.width < 2
        || area.height < 2
        || left(area.top(), "┌")
            && right(area.top(), "┐")
            && left(area.bottom() - 1, "└")
            && right(area.bottom() - 1, "┘")
}

/// Draws the current screen at a size and checks that its areas do not overlap.
fn check(user: &mut User, width: u16, height: u16) {
    user.resize(width, height);
    // Hide the message while drawing, since a long one covers the frames above it.
    let message = user.app.context.feedback.message.replace((String::new(), Severity::Plain));
    // A window covers them too. It must only be drawn without a panic.
    if user.app.overlay.is_some() {
        user.buffer();
    }
    let window = user.app.overlay.take();
    let buffer = user.buffer();
    user.app.overlay = window;
    user.app.context.feedback.message = message;
    let app = &user.app;
    let layout = app.screens.layout(&user.app.context);
    let screen = app.screens.shown;
    let lines = [layout.header, layout.tabs, layout.timeline, layout.message];
    let others = [layout.prompt, layout.hints];
    // Only the logs share an edge, with the graph below them.
    let shared = layout.pane(PaneId::Logs).and_then(|logs| logs.rows().next_back());
    let shared =
        shared.filter(|edge| layout.pane(PaneId::Graph).is_some_and(|graph| graph.y == edge.y));
    let panes = layout.panes.iter().map(|(pane, area)| {
        let shares_edge = *pane == PaneId::Logs && shared.is_some();
        Rect { height: area.height - u16::from(shares_edge), ..*area }
    });
    let areas: Vec<Rect> = lines.into_iter().chain(others).chain(panes).collect();
    for (index, area) in areas.iter().enumerate().filter(|(_, area)| !area.is_empty()) {
        let within = app.context.area.intersection(*area) == *area;
        assert!(within, "{screen:?} at {width}x{height}: {area:?} exceeds the screen");
        let over = areas[..index].iter().find(|other| other.intersects(*area));
        assert!(over.is_none(), "{screen:?} at {width}x{height}: {area:?} overlaps {over:?}");
    }
    let too_small = layout.size == epaxos_screens::area::SizeClass::None;
    for (pane, area) in layout.panes.iter().filter(|_| !too_small) {
        assert!(
            is_whole(&buffer, *area, shared),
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
    for (number, screen) in (1..).zip(Screen::ALL) {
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
