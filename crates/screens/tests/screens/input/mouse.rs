//! Clicks into the panes, and where the keys go afterwards.

use crate::LARGE;
use crate::SMALL;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::FrontEnd;
use epaxos_screens::app::Mode;
use epaxos_testkit::monitor::viewer::Viewer;

#[test]
fn a_click_chooses_the_leader_and_leaves_the_keys_at_the_prompt() {
    for (size, place) in [(SMALL, "at R1"), (LARGE, "at R1"), ((200, 60), "R1  │")] {
        let mut viewer = Viewer::new(5, size, &["put x 1"]);
        viewer.user.app.settings_mut().front_end = FrontEnd::Terminal;
        viewer.watch(3);
        let (column, row) = viewer.user.find(place).unwrap();
        viewer.click(column, row);
        viewer.watch_for("R1>   proposals go to R1", 0);
        viewer.watch_for("R1: write  read  conflict  crash", 0);
        for key in "c r a s h Space R 3 Enter".split(' ') {
            viewer.press(key);
            viewer.watch(2);
        }
        let view = viewer.user.view();
        assert!(view.ids().all(|id| view.replica(id).up == (id != ReplicaId(3))));
        viewer.enter("put y 2");
        viewer.watch_for("R1.0 X", 1);
    }
}

#[test]
fn no_click_into_a_pane_takes_the_keys() {
    for screen in ["overview", "space-time", "graph", "metrics", "store", "faults", "checks"] {
        let mut viewer = Viewer::new(5, SMALL, &["put x 1", "pause", "put x 2", screen]);
        for (column, row) in [(20, 4), (50, 10), (10, 17), (70, 17), (79, 0), (79, 20)] {
            viewer.click(column, row);
            assert_eq!(viewer.user.app.mode(), Mode::Prompt, "{screen} at {column}, {row}");
        }
    }
}
