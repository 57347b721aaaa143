//! The times of the trace, its whole messages, and its export.

use crate::assert_screen;
use crate::commands::every_row::{go, person};
use crate::front_ends::plain::pipe;
use crate::metrics::dashboard::reading::assert_shows;
use epaxos_screens::UiEffect;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

fn after_two_writes() -> User {
    let lines = ["delay 10ms", "put x 1", "sleep 1s", "put x 2", "sleep 1s"];
    let mut user = person(ScriptedCluster::after(&lines));
    user.resize(80, 24);
    user
}

#[test]
fn the_enlarged_trace_has_times_and_the_gaps_between_the_shown_lines() {
    let mut user = after_two_writes();
    assert!(!user.text().contains("1.030s"), "{}", user.text());
    go(&mut user, "trace");
    assert_shows(&user, &["#17 1.030s R0→R4 Commit"]);
    user.press("Esc b :");
    assert_shows(&user, &["1.030s +10ms #"]);
    assert_screen!("trace_times_80x24", user);
    go(&mut user, "filter event=reply");
    assert_shows(&user, &["0.020s #4 R0 reply", "1.020s +1.0s #13 R0 reply"]);
}

#[test]
fn enter_shows_all_events_of_a_step_or_the_whole_message() {
    let mut user = after_two_writes();
    go(&mut user, "trace; filter event=send kind=PreAcceptReply from=R1");
    user.press("Esc Enter");
    let events = ["R1 ← R0 PreAccept R0.1", "R1 R0.1 pre-accepted", "R1 → R0 PreAcceptReply R0.1"];
    assert_shows(&user, &["Step #10", "2 of 18 steps"]);
    assert_shows(&user, &events);
    user.press("Esc b Enter");
    assert_shows(&user, &["message R1-1, from R1 to R0: PreAcceptReply R0.1 seq=2 deps={R0.0}"]);
    assert_shows(&user, &["command put x 2", "sent #10 at 1.010000s"]);
    assert_shows(&user, &["received #12 at 1.020000s, after 10ms"]);
}

#[test]
fn the_export_has_the_filtered_lines() {
    let mut user = after_two_writes();
    go(&mut user, "filter event=reply; export trace replies.txt");
    let [.., UiEffect::Write(file)] = &user.effects[..] else { panic!("{:?}", user.effects) };
    let text = &file.text;
    let lines: Vec<_> = text.lines().collect();
    assert!(lines[0].starts_with("# 2 of ") && lines[0].ends_with(" lines, with event=reply"));
    assert_eq!(
        lines[1..],
        [
            "   0.020000s         #4 R0 reply script#1: ok",
            "   1.020000s   +1.0s #13 R0 reply script#2: ok"
        ]
    );
}

#[test]
fn a_pipe_filters_the_trace_and_shows_a_message() {
    let mut user = pipe();
    user.enter("delay 10ms; put x 1");
    let lines = user.enter("filter event=reply; trace");
    assert!(
        lines.ends_with("with event=reply\n   0.020000s         #4 R0 reply script#1: ok"),
        "{lines}"
    );
    assert!(user.enter("filter; trace").lines().count() > 20);
    assert!(user.enter("R0-0").contains("received #1 at 0.010000s, after 10ms"));
    user.enter("filter path=medium");
    assert!(user.complaints()[0].contains("is not a path"));
}
