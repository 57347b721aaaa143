//! The log screen with the log of the program.

use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_tui::tui::log_pane;

use epaxos_testkit::monitor::user::User;

fn open(size: (u16, u16)) -> User {
    let mut user = User::new(size);
    user.app = user.app.with_log(log_pane());
    user.send(ScreenEvent::Frame);
    user.press("6");
    user
}

#[test]
fn an_empty_log() {
    for (width, height) in [(120, 40), (80, 24)] {
        insta::with_settings!({ prepend_module_to_snapshot => false, omit_expression => true }, {
            insta::assert_snapshot!(format!("log_{width}x{height}"), open((width, height)).picture());
        });
    }
}

#[test]
fn the_log_fits_every_size() {
    let mut user = open((1, 1));
    for width in [1, 59, 60, 61, 78, 99, 100, 110, 200] {
        for height in [1, 15, 16, 17, 22, 34, 60] {
            user.resize(width, height);
            assert_eq!(user.text().contains("┌ Debug log "), width >= 60 && height >= 16);
        }
    }
}

#[test]
fn a_scrolled_log_says_so_until_now() {
    let mut user = open((80, 24));
    user.press("PgUp");
    assert!(user.text().contains("┌ Debug log: view pinned, [$] now"), "{}", user.text());
    user.press("$");
    assert!(!user.text().contains("view pinned"), "{}", user.text());
}

#[test]
fn the_log_takes_keys_and_outlasts_the_cluster() {
    let mut user = open((120, 40));
    user.app.open_cluster(ClusterConfig::new(3), Vec::new());
    user.press("Esc 6");
    assert!(user.text().contains("┌ Targe"), "{}", user.text());
    user.press("h");
    assert!(!user.text().contains("┌ Targe"), "{}", user.text());
}

#[test]
fn a_scrolled_log_has_a_way_back_in_the_past() {
    let mut user = User::conflict((80, 24));
    user.app = user.app.with_log(log_pane());
    user.send(ScreenEvent::Frame);
    user.press("p 6 PgUp");
    let text = user.text();
    let (column, row) = user.find(" follow").expect(&text);
    user.click(column + 1, row);
    let text = user.text();
    assert!(!text.contains("view pinned") && text.contains("BACK"), "{text}");
}
