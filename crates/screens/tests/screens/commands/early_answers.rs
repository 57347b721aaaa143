//! A replica in another process sends an answer and its step on different connections, in any order.

use epaxos_observe::control::request::Report;
use epaxos_screens::RunKind;
use epaxos_screens::app::Mode;
use epaxos_screens::app::screen_event::ScreenEvent;
use epaxos_screens::model::effect::UiEffect;

use crate::LARGE;
use epaxos_testkit::monitor::user::{User, key};

/// Enters a line at an attached monitor. Returns the reports of the cluster, which have not arrived yet.
fn submit(line: &str) -> (User, Vec<Report>) {
    let mut user = User::new(LARGE);
    user.reopen_as(RunKind::Attached);
    user.app.set_mode(Mode::Prompt);
    user.type_in(line);
    let effects = user.app.update(ScreenEvent::Key(key("Enter")));
    let reports = effects.into_iter().flat_map(|effect| match effect {
        UiEffect::Request(request) => user.cluster.serve(&request),
        _ => Vec::new(),
    });
    let reports = reports.collect();
    (user, reports)
}

#[test]
fn an_answer_names_its_command_wherever_it_arrives_among_the_steps() {
    for (line, answer) in
        [("put y 5 @R3", "put y 5 = ok"), ("batch 'put a 1' 'get a'", "get a = 1")]
    {
        let count = submit(line).1.len();
        // The cluster reports the submission before it sends anything.
        for position in [1, 2, count / 2] {
            let (mut user, reports) = submit(line);
            let (answers, mut reports): (Vec<_>, Vec<_>) =
                reports.into_iter().partition(|report| matches!(report, Report::Answer(_)));
            reports.splice(position..position, answers);
            for report in reports {
                user.send(ScreenEvent::Reports(vec![report]));
                assert!(!user.text().contains("script#1 ="), "{}", user.text());
            }
            assert!(user.text().contains(answer), "{position}\n{}", user.text());
        }
    }
}

#[test]
fn an_answer_whose_step_was_skipped_is_not_lost() {
    let (mut user, mut reports) = submit("get y");
    reports.retain(|report| !matches!(report, Report::Event(_)));
    reports[1..].reverse();
    user.send(ScreenEvent::Reports(reports));
    assert!(user.text().contains("get y = not found"), "{}", user.text());
}
