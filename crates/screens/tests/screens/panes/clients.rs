//! From a slow tail on the dashboard to the request, its critical path and the step that caused it.

use crate::assert_screen;
use crate::commands::every_row::{go, person};
use crate::front_ends::plain::pipe;
use crate::metrics::dashboard::reading::assert_shows;
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;
use epaxos_testkit::monitor::viewer::Viewer;

/// R4 loses the Commit of R3.0, and asks for it with its step for `put y 1`.
const LOST_COMMIT: [&str; 11] = [
    "delay 10ms",
    "hold kind=Commit to=R4",
    "put x 1 @R3",
    "sleep 50ms",
    "drop kind=Commit",
    "release",
    "put x 2 @R4",
    "sleep 400ms",
    "put y 1 @R4",
    "sleep 100ms",
    "settle",
];

const SLOWEST: &str = "put x 2 R4.0 fast 20ms 420ms lost Commit to R4, for put x 1";

fn after_a_lost_commit() -> User {
    let mut user = person(ScriptedCluster::after(&LOST_COMMIT));
    user.resize(80, 24);
    user
}

#[test]
fn the_p99_leads_to_the_slowest_request_its_path_and_the_lost_message() {
    let mut user = after_a_lost_commit();
    go(&mut user, "metrics");
    assert_shows(&user, &["p99 420ms", "loss, until --ask-after 300ms"]);
    let (x, y) = user.find("p99").unwrap();
    user.click(x, y);
    assert_shows(
        &user,
        &["Clients, slowest first", "3 requests, 0 waiting", &format!("►{SLOWEST}")],
    );
    assert_screen!("clients_80x24", user);

    user.press("Enter");
    assert_shows(&user, &["put x 2 (R4.0) was answered after 420ms.", "20ms ▇ its messages"]);
    assert_shows(&user, &["►400ms"]);
    assert_shows(
        &user,
        &["waited for put x 1 (R3.0): its Commit to R4 was lost", "(--ask-after 300ms)"],
    );
    assert_screen!("critical_path_80x24", user);

    user.press("Enter");
    assert_shows(&user, &["►×", "#8 R3 → R4 Commit R3.0: dropped"]);
}

#[test]
fn enter_at_the_prompt_asks_why_unless_it_steps() {
    let mut user = after_a_lost_commit();
    go(&mut user, "clients");
    assert!(!user.text().contains("Esc Enter why"), "{}", user.text());
    user.press("Enter");
    assert_shows(&user, &["put x 2 (R4.0) was answered after 420ms."]);

    go(&mut user, "pause; put z 1; clients");
    assert_shows(&user, &["Esc Enter why"]);
    let steps = user.view().log.len();
    user.press("Enter");
    assert_eq!(user.view().log.len(), steps + 1);
}

#[test]
fn a_replica_that_is_not_behind_says_why_its_clients_wait() {
    let said = pipe().enter("partition R0; put x 1; put y 1; why R0");
    let answer = "Why do clients wait at R0?\nR0 has executed all that other replicas have, but owes 2 answers. \
                  The oldest request is put x 1: R0.0 is pre-accepted, and R0 reaches no majority.";
    assert!(said.ends_with(answer), "{said}");
}

#[test]
fn the_list_has_open_and_failed_requests_in_both_orders() {
    let lines = ["delay 1ms", "crash R1", "put x 1", "clients"];
    let mut viewer = Viewer::new(5, (80, 24), &lines);
    viewer.watch(1);
    for line in ["hold kind=PreAccept", "put y 1 @R2"] {
        viewer.enter(line);
    }
    viewer.watch(2);
    viewer.enter("put z 1 @R3");
    viewer.enter("crash R3");
    viewer.watch(1);
    let order = |viewer: &Viewer| {
        let mut keys = ["put x", "put y", "put z"];
        keys.sort_by_key(|key| viewer.user.find(key).unwrap().1);
        keys
    };
    assert_shows(&viewer.user, &["R2.0 >3.0s a rule holds its PreAccept"]);
    assert_shows(
        &viewer.user,
        &["R0.0 fast 302ms 302ms R1 was down", "R3.0 failed its replica R3 failed"],
    );
    assert_eq!(order(&viewer), ["put y", "put x", "put z"]);
    viewer.press("Esc S");
    assert_eq!(order(&viewer), ["put z", "put y", "put x"]);
}

#[test]
fn a_filter_takes_terms_and_words_of_the_cause() {
    let mut user = after_a_lost_commit();
    for (filter, count) in [
        ("lost", 1),
        ("loss", 1),
        ("answer>100ms", 1),
        ("key=x", 2),
        ("leader = R4", 2),
        ("path=slow", 0),
    ] {
        go(&mut user, &format!("clients; filter {filter}"));
        assert_shows(&user, &[&format!("{count} of 3 requests")]);
    }
}

#[test]
#[ignore = "long"]
fn long_the_list_is_bounded_keeps_the_slowest_and_says_so() {
    let mut user = after_a_lost_commit();
    go(&mut user, "delay 0ms; burst 2200; clients");
    let kept = "kept: the last 2000 requests, and the 100 slowest of the run";
    assert_shows(&user, &["2100 of 2203 requests", SLOWEST, kept]);
}

#[test]
fn the_list_stands_still_under_the_selection() {
    let mut user = after_a_lost_commit();
    go(&mut user, "delay 0ms; burst 30; clients");
    assert_shows(&user, &["33 requests", SLOWEST]);
    user.press("Esc S Down");
    let rows = user.text().lines().skip(3).take(5).collect::<String>();
    user.meanwhile(&["put newer 1", "settle"]);
    assert_shows(&user, &["view pinned"]);
    assert_eq!(user.text().lines().skip(3).take(5).collect::<String>(), rows);
    user.press("$");
    assert_shows(&user, &["►put newer 1"]);
}

#[test]
fn the_past_has_the_requests_and_the_path_of_its_own_time() {
    let mut user = after_a_lost_commit();
    go(&mut user, "back 8; clients");
    assert_shows(&user, &["R4.0 fast 20ms >", "lost Commit to R4, for put x 1"]);
    go(&mut user, "R4.0");
    assert_shows(&user, &["put x 2 (R4.0) has waited for 4"]);
}

#[test]
fn a_pipe_has_the_list_the_path_and_the_what_if() {
    let mut user = pipe();
    user.enter("delay 10ms; loss 100 R0 R1; put x 1; loss 0 R0 R1; put y 1 @R2");
    let row = "  put x 1: client script#1, instance R0.0, path fast, commit 320ms, answer 320ms, \
               cause lost PreAccept to R1";
    assert_eq!(user.enter("filter key=x"), "trace and clients show what matches key=x");
    let list = user.enter("clients");
    assert_eq!(list, format!("Clients, slowest first: 1 of 2 requests, 0 waiting\n{row}"));
    let path = "put x 1 (R0.0) was answered after 320ms.\n  300ms  its PreAccept to R1 was lost at #1 (resend timer 300ms)\n";
    assert!(user.enter("R0.0").starts_with(path));
    let changed = user.enter("what-if #1 deliver; clients");
    assert!(changed.contains("answer 20ms"), "{changed}");
    user.enter("what-if #0 deliver");
    assert_eq!(user.complaints(), ["Error: line 11: #0 loses no message"]);
}

#[test]
fn a_killed_process_is_called_by_its_name() {
    let mut user =
        person(ScriptedCluster::after(&["cut R0 R1", "put x 1 @R2", "put y 1", "sleep 1s"]));
    user.resize(160, 40);
    let kill = |user: &mut User, id| {
        let event =
            ClusterEvent::Reachability { replica: ReplicaId(id), failure: Some("refused".into()) };
        user.send(ScreenEvent::Reports(vec![Report::Event(event)]));
    };
    assert_shows(&user, &["2 may fail"]);
    kill(&mut user, 1);
    assert_shows(&user, &["1 more may fail"]);
    for question in ["why R1", "why R0.0 @R1"] {
        go(&mut user, question);
        let answer = user.app.context().answer_text().unwrap();
        assert!(answer.contains("refused") && !answer.contains("reconnect"), "{answer}");
    }
    go(&mut user, "crash R3");
    assert_shows(&user, &["no more may fail"]);
    go(&mut user, "crash R4; crash R2");
    assert!(user.text().contains("NO MAJORITY") && !user.text().contains("may fail"));
}

#[test]
fn under_a_load_the_dashboard_names_the_list() {
    let mut viewer = Viewer::new(5, (80, 24), &["delay 20ms", "load 20/s", "metrics"]);
    viewer.watch(1);
    assert_shows(&viewer.user, &["for the slowest requests, type clients"]);
}

#[test]
fn the_number_of_a_step_asks_about_it() {
    let mut user = after_a_lost_commit();
    go(&mut user, "#8");
    assert_shows(&user, &["What happened at #8?"]);
}

#[test]
fn the_trace_names_the_replica_that_is_out_of_reach() {
    let mut user = person(ScriptedCluster::new(5));
    user.resize(120, 40);
    go(&mut user, "unreachable R4 R1");
    assert_shows(&user, &["R4 unreachable", "cannot reach {R1}"]);
}
