//! Replicas of another implementation: screens, answers and exports claim only what messages show.

use epaxos_analysis::explain::explain;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_analysis::export::{Format, export};
use epaxos_observe::control::request::Report;
use epaxos_observe::events::cluster_event::{ClusterConfig, ClusterEvent, Effect, Step, StepInput};
use epaxos_observe::view::edges::{EdgeLimits, dependencies, dependents};
use epaxos_protocol::event::{Cause, Event};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_screens::app::screen_event::ScreenEvent;

use epaxos_testkit::monitor::scripted_cluster::ScriptedCluster;
use epaxos_testkit::monitor::user::User;

/// Shows a simulated run as a proxy sees it: a step without a message reveals nothing, and an answer
/// is a step of its own.
fn behind_proxies(cluster: &ScriptedCluster) -> User {
    let config = ClusterConfig { external: true, ..ClusterConfig::new(5) };
    let mut user = User::with(ScriptedCluster::with_config(config), (160, 50));
    for entry in cluster.view().log.iter() {
        let sends = entry.step.effects.iter().any(|effect| matches!(effect, Effect::Send(_)));
        let (mut shown, mut answers) = (Vec::new(), Vec::new());
        for mut effect in entry.step.effects.iter().cloned() {
            match &mut effect {
                Effect::Reply(reply) => {
                    (reply.commit_latency, reply.execute_latency) = (None, None);
                    answers.push(effect);
                }
                Effect::Send(_) => shown.push(effect),
                Effect::Event(event) => match &mut **event {
                    Event::Status(change) if sends => {
                        if let Cause::SlowPath { votes, .. } = &mut change.cause {
                            votes.clear();
                        }
                        shown.push(effect);
                    }
                    Event::Proposed { .. } | Event::Recovering { .. } => shown.push(effect),
                    _ => {}
                },
            }
        }
        let step = Step { effects: shown, timer: None, ..(*entry.step).clone() };
        let answer = Step { input: StepInput::Wake, effects: answers, ..step.clone() };
        let steps = std::iter::once(step).chain(Some(answer).filter(|it| !it.effects.is_empty()));
        let reports = steps.map(|step| Report::Event(ClusterEvent::Step(step.into())));
        user.send(ScreenEvent::Reports(reports.collect()));
    }
    user
}

/// Four answered writes. The last one takes the slow path, and its leader has revealed no other.
fn writes() -> User {
    let mut cluster = ScriptedCluster::after(&["put color blue @R0", "settle", "put x 1 @R0"]);
    cluster.run(&["settle", "pause", "put x 2 @R1", "put x 3 @R4", "step all", "run", "settle"]);
    behind_proxies(&cluster)
}

fn id(name: &str) -> InstanceId {
    name.parse().expect("an instance")
}

/// Statements about state that no message shows.
const CLAIMS: [&str; 14] = [
    "Nothing has been written",
    "stores equal",
    "seq=0",
    "0 executed",
    "not executed",
    "has not executed",
    "has executed",
    "no committed instance",
    "waits for nothing",
    "timer fire",
    "no timer",
    "no values yet",
    "knew no",
    "no longer shows",
];

fn check_claims(text: &str) {
    for claim in CLAIMS {
        assert!(!text.contains(claim), "\"{claim}\" in:\n{text}");
    }
}

#[test]
fn no_screen_claims_unseen_state() {
    for (keys, unknown) in [
        ("1", "INFERRED"),
        ("2", "C committed"),
        ("3", "Execution order unknown"),
        ("4", "unknown"),
        ("4", "? waiting   p50 ?  p99 ?   9.0 messages per command"),
        ("4", "75% fast path"),
        ("5", "not their stores"),
        ("4 Tab Tab", "4 requests, ? waiting"),
        ("7 Left", "its timers are unknown"),
        ("8 G", "Not checked: the executions"),
    ] {
        let mut user = writes();
        user.press("Esc");
        user.press(keys);
        let text = user.text();
        assert!(text.contains(unknown), "\"{unknown}\" in:\n{text}");
        check_claims(&text);
    }
}

#[test]
fn edges_lead_only_to_conflicts_at_every_observer() {
    let user = writes();
    for observer in ReplicaId::all(5) {
        let edges = dependencies(user.view(), observer, id("R4.0"), EdgeLimits::WHOLE);
        assert_eq!(edges, [id("R0.1"), id("R1.0")], "at {observer}");
        assert_eq!(dependents(user.view(), observer, id("R0.1")), [id("R1.0"), id("R4.0")]);
        assert_eq!(dependents(user.view(), observer, id("R0.0")), []);
    }
}

#[test]
fn no_answer_claims_unseen_state() {
    let lost = ["hold kind=PreAcceptReply", "put x 1 @R0", "settle", "crash R0"];
    let mut cluster = ScriptedCluster::after(&lost);
    let undecided = behind_proxies(&cluster);
    cluster.run(&["sleep 10s"]);
    for user in [&writes(), &undecided, &behind_proxies(&cluster)] {
        let ids = ["R0.0", "R0.1", "R1.0", "R4.0"].map(id);
        let one = [About::Instance, About::Seq, About::Executed, About::Ballot, About::Noop];
        let mut subjects: Vec<_> = one.iter().flat_map(|about| ids.map(about)).collect();
        for about in [About::Dependency, About::Before] {
            subjects.extend(ids.iter().flat_map(|one| ids.map(|other| about(*one, other))));
        }
        subjects.extend(ReplicaId::all(5).map(About::Replica));
        subjects.extend((0..user.view().log.len()).map(About::Entry));
        for about in subjects {
            for observer in ReplicaId::all(5).map(Some).chain([None]) {
                let answer = explain(user.view(), &Question { about, observer });
                check_claims(&format!("{} {}", answer.question, answer.paragraph()));
            }
        }
    }
}

#[test]
fn answers_name_the_messages() {
    let user = writes();
    for (about, part) in [
        (About::Path(id("R0.0")), "with an unchanged reply from R1 and R2"),
        (About::Path(id("R4.0")), "do not show why it left the fast path"),
        (About::Dependency(id("R4.0"), id("R0.0")), "No: its dependencies cover R0.0, but they"),
        (About::Dependency(id("R4.0"), id("R0.1")), "Yes: its dependencies include R0.1"),
        (About::Executed(id("R0.0")), "Unknown: the executions"),
        (About::Before(id("R0.1"), id("R4.0")), "R4.0 depends on R0.1"),
    ] {
        let answer = explain(user.view(), &Question::new(about)).paragraph();
        assert!(answer.contains(part), "{answer}");
    }
}

#[test]
fn exports_say_what_is_unknown() {
    let user = writes();
    for format in Format::ALL {
        let text = export(format, user.view());
        check_claims(&text);
        let part = match format {
            Format::Csv => "\nexecuted,,,,,,\n",
            Format::History => "put x 3",
            _ => "executions, stores and timers are unknown",
        };
        assert!(text.contains(part), "{format}: {text}");
    }
    assert!(export(Format::Csv, user.view()).contains("\nproposals,2,1,0,0,1,4\n"));
}
