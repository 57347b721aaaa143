//! What differs in a web page: its commands, its keys, its lessons, and the screen of a phone.

use epaxos_core::lesson::{BUILT_IN, Lesson};
use epaxos_core::timeline::link::Link;
use epaxos_screens::chrome::outline::Outline;
use epaxos_screens::command::ids::PaneId;
use epaxos_screens::{MonitorSettings, ScreenEvent, Theme, UiEffect, key_bindings, picture};

use epaxos_testkit::monitor::user::User;

fn visitor(size: (u16, u16)) -> User {
    let mut user = User::conflict(size);
    *user.app.settings_mut() = MonitorSettings::in_browser(Theme::Dark, key_bindings());
    user
}

/// Returns the cells, and what the page shows around them.
fn screen(user: &User) -> String {
    let cells = picture::text(&picture::of(&user.app));
    format!("{cells}\n{:?}", Outline::of(&user.app))
}

fn enter(user: &mut User, line: &str) {
    user.send(ScreenEvent::Paste(line.to_owned()));
    user.press("Enter");
}

fn visible(user: &User) -> Vec<PaneId> {
    user.app.layout().panes.iter().map(|(pane, _)| *pane).collect()
}

#[test]
fn a_page_offers_nothing_that_it_cannot_do() {
    let mut user = visitor((160, 48));
    let page = screen(&user);
    assert!(page.contains("Faults") && !page.contains("Debug") && !page.contains("quit"), "{page}");
    enter(&mut user, "help all");
    let help = user.app.text_to_copy().unwrap();
    assert!(help.contains("\nshare "), "{help}");
    for word in [
        "\nquit",
        "\nexit",
        "\nsuspend",
        "\nrun-live",
        "\nshow-log",
        "\nsave!",
        "Ctrl-",
        "[F1]",
        "\nlog-",
    ] {
        assert!(!help.contains(word), "{word}: {help}");
    }
    user.press("Esc");
    for (begun, absent) in [("run", "run-live"), ("screen d", "debug"), ("su", "suspend")] {
        user.app.edit(begun, begun.len());
        user.press("Tab");
        assert!(!user.app.prompt().text().contains(absent), "{absent}");
    }
    for line in ["quit", "exit", "suspend", "run-live", "screen debug"] {
        user.clear_line();
        enter(&mut user, line);
        assert!(user.app.prompt().error().is_some(), "{line}");
    }
    user.press("Esc Ctrl-D Ctrl-C Ctrl-S Ctrl-Z q ?");
    user.type_in("run-live");
    assert!(!screen(&user).contains("gRPC"));
    assert_eq!(user.effects, []);
}

#[test]
fn share_names_the_displayed_step_and_needs_a_page() {
    let mut user = visitor((120, 40));
    enter(&mut user, "goto #4");
    enter(&mut user, "share");
    let [UiEffect::CopyLink(fragment)] = &user.effects[..] else { panic!("{:?}", user.effects) };
    assert!(matches!(Link::parse(fragment), Ok(Link::Run(_, 5))));
    let mut user = User::conflict((120, 40));
    enter(&mut user, "share");
    assert!(screen(&user).contains("only the web page has links; here, token copies"));
}

#[test]
fn own_lessons_follow_the_built_in_ones_and_can_change() {
    let mut user = visitor((120, 40));
    for text in ["The first text.", "The second text."] {
        let lesson = Lesson::parse(&format!("# Mine\n\nAbout.\n\n## Step\n\n{text}\n")).unwrap();
        user.app.settings_mut().own_lessons = vec![("mine".to_owned(), lesson)];
        enter(&mut user, "learn mine");
        assert!(screen(&user).contains(text), "{}", screen(&user));
    }
    user.send(ScreenEvent::Paste("learn 1\nlearn mine\n".to_owned()));
    assert!(screen(&user).contains("The second text."), "{}", screen(&user));
    user.press("l");
    let own = BUILT_IN.len() + 1;
    let list = screen(&user);
    assert!(list.contains(&format!("\"learn {own}\"")) && list.contains("Mine"), "{list}");
}

#[test]
fn messages_stand_still_on_request() {
    for reduces in [false, true] {
        let mut user = visitor((120, 40));
        enter(&mut user, "stage");
        user.app.settings_mut().reduces_motion = reduces;
        user.wait(10);
        enter(&mut user, "put z 1");
        assert_eq!(user.app.is_moving(), !reduces);
    }
}

#[test]
fn a_narrow_and_tall_screen_has_panes_above_each_other() {
    let mut user = visitor((60, 48));
    assert_eq!(visible(&user), [PaneId::Cluster, PaneId::Logs, PaneId::Graph]);
    user.focus(PaneId::Trace);
    assert_eq!(visible(&user), [PaneId::Cluster, PaneId::Logs, PaneId::Trace]);
    enter(&mut user, "learn 3");
    assert!(matches!(visible(&user)[..], [_, _, PaneId::Lesson]));
    user.resize(60, 14);
    assert!(matches!(visible(&user)[..], [_, PaneId::Lesson]));
}
