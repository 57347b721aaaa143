//! Charts, wide terminals, and clicks on hints.

use epaxos_tui::tui::theme::Theme;

use crate::user::User;
use crate::{LARGE, SIZES, SMALL};

#[test]
fn charts_need_neither_colour_nor_unicode() {
    for (size, _) in SIZES {
        let mut user = User::new(size);
        user.app.context.settings.ascii = true;
        user.app.context.settings.theme = Theme::Mono;
        user.tick(0);
        user.press("4 i");
        user.type_in("burst 20");
        user.press("Enter Esc");
        (1..4).for_each(|second| user.tick(second));
        let text = user.text();
        assert!(text.is_ascii(), "{text}");
        for part in ["answers per second", "fast 100%", "slow 0%", "####"] {
            assert!(text.contains(part), "{part}\n{text}");
        }
    }
}

#[test]
fn a_wide_overview_gives_its_room_to_text() {
    for size in [(180, 55), (200, 60)] {
        let text = User::conflict(size).text();
        let line = "R3 R4.0 committed seq=2 deps={R0.0} (Commit from R4, slow path)";
        assert!(text.contains(line) && text.contains("received") && !text.contains("… "), "{text}");
    }
    let text = User::held((200, 60)).text();
    assert!(text.contains("┌ Deliverable") && text.contains("┌ Instance R4.0"), "{text}");
}

#[test]
fn a_small_graph_screen_has_the_graph() {
    let mut user = User::conflict(SMALL);
    user.press("3 j");
    assert!(user.text().contains("component"), "{}", user.text());
}

#[test]
fn a_click_on_a_hint_runs_its_command() {
    let mut user = User::new(LARGE);
    let text = user.text();
    let (before, _) = text.lines().last().unwrap().split_once("pause").expect(&text);
    user.click(before.chars().count().try_into().unwrap(), LARGE.1 - 1);
    assert!(user.view().conditions.paused);
}
