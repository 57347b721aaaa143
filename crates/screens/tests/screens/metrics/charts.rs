//! Charts, wide terminals, and clicks on hints.

use std::time::Duration;

use epaxos_screens::cells::theme::Theme;

use crate::{LARGE, SIZES, SMALL};
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

#[test]
fn charts_need_neither_colour_nor_unicode() {
    for (size, _) in SIZES {
        let mut user = User::new(size);
        user.app.settings_mut().ascii = true;
        user.app.settings_mut().theme = Theme::Mono;
        user.tick(0);
        user.press("4 i");
        user.type_in("burst 20");
        user.press("Enter Esc");
        (1..4).for_each(|second| user.tick(second));
        let text = user.text();
        assert!(text.is_ascii(), "{text}");
        for part in ["answers 6", "100% fast path", "...", "###"] {
            assert!(text.contains(part), "{part}\n{text}");
        }
    }
}

/// Returns the screen with single spaces between its words.
fn words(user: &User) -> String {
    user.text().split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn one_put_is_one_component_also_after_a_restart() {
    let lines = ["put x 1", "settle", "crash R2", "restart R2", "settle"];
    for (size, _) in SIZES {
        let mut user = User::with(ScriptedCluster::after(&lines), size);
        user.press("4");
        for empty in ["slow path", "recovered", " Accept"] {
            assert!(!words(&user).contains(empty), "{}", user.text());
        }
        user.press("Tab f");
        for row in ["component size 1 component 1 1 1 1 instances", "chain depth 1 step at R0 1 "] {
            assert!(words(&user).contains(row), "{row}\n{}", user.text());
        }
    }
}

#[test]
fn the_numbers_of_a_batch_name_their_units() {
    let mut cluster = ScriptedCluster::slow(Duration::from_millis(1));
    cluster.run(&["batch 'put x 1' 'put y 1' 'put z 1'", "settle"]);
    let mut user = User::with(cluster, (100, 120));
    user.press("4");
    assert!(words(&user).contains("3.0 commands/batch"), "{}", user.text());
    user.press("Tab f");
    let text = words(&user).replace(" │ │", "\n");
    for part in [
        "answer latency 3 commands 2.0ms",
        "fast path 3 commits 2.0ms",
        "requests all R0 R1 R2 R3 R4\n proposed 3 3 0",
        "instances led all R0 R1 R2 R3 R4\n fast path 1 1 0",
    ] {
        assert!(text.contains(part), "{part}\n{text}");
    }
    for zero in ["slow", "Accept ", "waited", "ignored"] {
        assert!(!text.contains(&format!("\n {zero}")), "{zero}\n{text}");
    }
}

#[test]
fn a_wide_overview_gives_its_room_to_text() {
    for size in [(180, 56), (200, 60)] {
        let text = User::conflict(size).text();
        let (text, _player) = text.split_once("[p] back").unwrap();
        let line = "commits, executes R0.0 R4.0, answers ok";
        assert!(text.contains(line) && text.contains("received") && !text.contains("… "), "{text}");
    }
    let text = User::held((200, 60)).text();
    assert!(text.contains("┌ Deliverable") && text.contains("┌ Instance R4.0"), "{text}");
}

#[test]
fn a_small_graph_screen_has_the_graph() {
    let mut user = User::conflict(SMALL);
    user.press("3 j");
    assert!(user.text().contains("cycle"), "{}", user.text());
}

#[test]
fn a_click_on_a_hint_runs_its_command() {
    let mut user = User::new(LARGE);
    let (x, y) = user.find("pause").unwrap();
    user.click(x, y);
    assert!(user.view().conditions.paused);
}
