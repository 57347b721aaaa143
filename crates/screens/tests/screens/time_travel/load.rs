//! A load on the screen, and in branches.

use epaxos_observe::control::request::Report;
use epaxos_screens::app::screen_event::ScreenEvent;

use crate::LARGE;
use epaxos_testkit::monitor::user::User;

fn run(user: &mut User, line: &str) {
    user.press("i");
    user.type_in(line);
    user.press("Enter Esc");
}

fn header(user: &User) -> String {
    user.text().lines().next().expect("a header").to_owned()
}

#[test]
fn the_header_shows_a_load_and_its_answers_leave_the_message_alone() {
    let mut user = User::new(LARGE);
    run(&mut user, "load 0.5/s conflict=20");
    assert!(header(&user).contains("load 0.5/s"), "{}", header(&user));
    run(&mut user, "put y 1");
    let message = user.app.context().feedback.message.clone();
    assert!(message.as_ref().is_some_and(|(text, _)| text == "put y 1 = ok"), "{message:?}");
    user.cluster.run(&["sleep 20s"]);
    let reports = user.cluster.take_reports();
    user.send(ScreenEvent::Reports(reports));
    assert!(user.view().total().proposals > 5);
    assert_eq!(user.app.context().feedback.message, message);
    run(&mut user, "load off");
    assert!(!header(&user).contains("load"), "{}", header(&user));
}

#[test]
#[ignore = "long"]
fn long_a_late_answer_names_its_command_after_much_load() {
    let mut user = User::new(LARGE);
    for line in ["hold instance=R0.0", "put y 1", "load 1000/s", "sleep 700ms", "release"] {
        run(&mut user, line);
    }
    let message = user.app.context().feedback.message.clone();
    assert_eq!(message.map(|(text, _)| text).as_deref(), Some("put y 1 = ok"));
}

#[test]
#[ignore = "long"]
fn long_a_branch_has_its_own_load() {
    let mut user = User::new(LARGE);
    for line in ["load 5/s conflict=100", "sleep 2s", "goto #30"] {
        run(&mut user, line);
    }
    assert_eq!(user.view().load, None);
    run(&mut user, "load 20/s conflict=100");
    assert!(header(&user).contains("alt1"), "{}", header(&user));
    assert!(user.text().contains("try sleep 2s"), "{}", user.text());
    run(&mut user, "sleep 1s");
    let total = user.view().total();
    assert!(total.proposals > 10 && total.repeated == 0, "{total:?}");
    run(&mut user, "sleep 1h");
    assert!(user.text().contains("at most 10000 commands of the load"), "{}", user.text());
    run(&mut user, "until key=a");
    assert!(user.text().contains("not reached within 30s of the load"), "{}", user.text());
    run(&mut user, "delay 50ms");
    run(&mut user, "until path=slow");
    assert!(user.text().contains("path=slow at #"), "{}", user.text());
}

#[test]
fn a_late_answer_of_the_demo_leaves_that_of_the_user_alone() {
    let mut user = User::new(LARGE);
    user.cluster.run(&["hold instance=R4.0"]);
    user.app.call(epaxos_screens::Monitor::start_demo);
    user.tick(0);
    user.tick(5);
    assert!(user.text().contains("write z at once"), "{}", user.text());
    run(&mut user, "put mine 1");
    assert!(user.text().contains("put mine 1 = ok"), "{}", user.text());
    user.cluster.run(&["release", "sleep 5s"]);
    let reports = user.cluster.take_reports_and_answers();
    assert!(reports.iter().any(|report| matches!(report, Report::Answer(_))));
    user.send(ScreenEvent::Reports(reports));
    assert!(user.text().contains("put mine 1 = ok"), "{}", user.text());
}
