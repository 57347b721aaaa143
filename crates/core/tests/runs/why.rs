//! Every question about a run has an answer with valid evidence. As long as the log is complete,
//! the answer is complete, too.

use std::collections::BTreeSet;

use epaxos_analysis::explain::answer::{Answer, ClauseLink};
use epaxos_analysis::explain::explain;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_core::script::command::{Inspection, ScriptCommand};
use epaxos_core::script::file::Script;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::sim::plan::Plan;
use epaxos_core::sim::simulation;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{ClusterConfig, Effect, StepInput};
use epaxos_observe::view::View;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::id::{InstanceId, MessageId, ReplicaId};

use epaxos_testkit::size::scaled;

/// Returns the commands of a random run and the configuration of its cluster.
fn run(seed: u64, replicas: usize) -> (ClusterConfig, Vec<ScriptCommand>) {
    let mut plan = Plan::basic(seed, Some(replicas));
    // Answers about truncated instances contain few details.
    plan.config.options.retention = Retention::default();
    // The same applies to messages whose log entries have been replaced.
    (plan.proposals, plan.actions) = (plan.proposals.min(6), plan.actions.min(200));
    let actions = simulation::random_run(&plan).actions;
    let script =
        simulation::replay(&plan, &actions, true).script.expect("the replay returns a script");
    let commands = Script::parse(&script.to_string()).expect("the script is valid").commands;
    (plan.config, commands.into_iter().map(|(_, command)| command).collect())
}

/// Plays a random run. Calls `look` with the view after every 200 commands and at the end.
fn for_each_view(seed: u64, replicas: usize, mut visit: impl FnMut(&View)) {
    let (config, commands) = run(seed, replicas);
    let mut cluster = SimulatedCluster::new(config);
    let mut session = Session::default();
    for (index, command) in commands.iter().enumerate() {
        session.perform(&mut cluster, command).expect("the command is valid");
        if index % 200 == 199 {
            visit(cluster.view());
        }
    }
    visit(cluster.view());
}

fn instances(view: &View) -> BTreeSet<InstanceId> {
    let histories = view.replicas.iter().flat_map(|replica| replica.history.iter());
    histories.map(|(id, _)| id).collect()
}

fn messages(view: &View) -> BTreeSet<MessageId> {
    let effects = view.log.iter().flat_map(|entry| &entry.step.effects);
    let sent = effects.filter_map(|effect| match effect {
        Effect::Send(envelope) => Some(envelope.id),
        _ => None,
    });
    let copies = view.log.iter().filter_map(|entry| match &entry.step.input {
        StepInput::Duplicate(_, copy) => Some(*copy),
        _ => None,
    });
    sent.chain(copies).collect()
}

/// Returns all possible questions, including meaningless ones.
fn questions(view: &View) -> Vec<Question> {
    let observers: Vec<_> =
        ReplicaId::all(view.config.replicas()).map(Some).chain([None]).collect();
    let ids = instances(view);
    let mut questions = Vec::new();
    for id in &ids {
        let mut abouts = vec![
            About::Instance(*id),
            About::Path(*id),
            About::Seq(*id),
            About::Executed(*id),
            About::Ballot(*id),
            About::Noop(*id),
        ];
        abouts.extend(ids.iter().map(|other| About::Dependency(*id, *other)));
        abouts.extend(ids.iter().map(|other| About::Before(*id, *other)));
        for at in &observers {
            questions.extend(abouts.iter().map(|about| Question { about: *about, observer: *at }));
            questions.extend(Question::all(view, *id, *at));
        }
    }
    questions.extend(messages(view).into_iter().map(About::Message).map(Question::new));
    questions.extend((0..=view.log.len()).map(About::Entry).map(Question::new));
    questions
}

/// Checks the properties that every answer must have.
fn check(view: &View, question: &Question, answer: &Answer) {
    assert!(answer.question.ends_with('?'), "{question}: {answer:?}");
    assert!(!answer.clauses.is_empty(), "{question}: {answer:?}");
    for clause in &answer.clauses {
        assert!(clause.text.ends_with('.'), "{question}: {clause:?}");
        assert!(!clause.text.contains(char::is_control), "{question}: {clause:?}");
        assert!(
            clause.text.chars().next().is_some_and(char::is_uppercase),
            "{question}: {clause:?}"
        );
        let exists = match clause.link {
            None => true,
            Some(ClauseLink::Entry(id)) => view.log.get(id).is_some(),
            Some(ClauseLink::Message(id)) => view.in_flight.get(id).is_some(),
            Some(ClauseLink::Replica(id)) => id.index() < view.config.replicas(),
            Some(ClauseLink::Instance(id, _)) => {
                // The instance may be unknown, for example if an execution waits for it.
                id.replica.index() < view.config.replicas()
            }
        };
        assert!(exists, "{question}: {clause:?}");
    }
    let Some(at) = question.observer else { return };
    let known = |id| view.replica(at).instances.get(id);
    match question.about {
        About::Seq(id) => {
            let seq = known(id).map(|known| format!(" have seq={} at {at}?", known.attributes.seq));
            assert!(
                seq.is_none_or(|seq| answer.question.ends_with(&seq)),
                "{question}: {answer:?}"
            );
        }
        About::Dependency(id, on) => {
            let depends = known(id).map(|known| known.attributes.deps.contains(on));
            let denied = answer.question.contains(" not depend on ");
            assert!(depends.is_none_or(|depends| denied != depends), "{question}: {answer:?}");
        }
        _ => {}
    }
}

#[test]
fn scaled_every_question_has_a_complete_answer_if_the_log_is_complete() {
    for (seed, replicas) in (0..scaled(SEEDS)).flat_map(|seed| [3, 5, 7].map(|n| (seed, n))) {
        for_each_view(seed, replicas, |view| {
            assert_eq!(view.log.truncated(), 0);
            for question in questions(view) {
                let answer = explain(view, &question);
                check(view, &question, &answer);
                let text = answer.paragraph();
                let lost = ["no longer shows", "no longer keeps", "too long", "has not reported"];
                let lost = lost.iter().find(|lost| text.contains(*lost));
                assert!(lost.is_none(), "seed {seed}, {replicas} replicas, {question}: {text}");
            }
        });
    }
}

#[test]
fn scaled_every_question_has_an_answer_if_the_log_is_truncated() {
    for seed in 0..scaled(SEEDS) {
        let (config, commands) = run(seed, 5);
        let mut view = View::with_capacity(config.clone(), 12, 100);
        let mut cluster = SimulatedCluster::new(config);
        cluster.record_events();
        let mut session = Session::default();
        for command in &commands {
            session.perform(&mut cluster, command).expect("the command is valid");
            cluster.take_events().into_iter().for_each(|event| drop(view.apply(event)));
        }
        for question in questions(&view) {
            check(&view, &question, &explain(&view, &question));
        }
    }
}

/// Questions about an empty run or about unknown instances and messages.
#[test]
fn questions_about_unknown_subjects_have_answers() {
    let view = View::new(ClusterConfig::new(3));
    for about in [
        About::Instance(InstanceId::new(ReplicaId(0), 0)),
        About::Path(InstanceId::new(ReplicaId(8), 0)),
        About::Before(InstanceId::new(ReplicaId(0), 0), InstanceId::new(ReplicaId(8), 1)),
        About::Message(MessageId { sender: ReplicaId(1), number: 0, copy: 0 }),
        About::Message(MessageId { sender: ReplicaId(7), number: 0, copy: 0 }),
        About::Entry(0),
        About::Entry(u64::MAX),
    ] {
        for at in [None, Some(ReplicaId(2)), Some(ReplicaId(5))] {
            let question = Question { about, observer: at };
            check(&view, &Question::new(about), &explain(&view, &question));
        }
    }
}

#[test]
fn questions_are_parsed_as_written() {
    for_each_view(0, 5, |view| {
        for question in questions(view) {
            // Answers about messages and steps do not depend on the observer.
            let Ok(Some(ScriptCommand::Inspect(Inspection::Why(typed)))) =
                ScriptCommand::parse(&format!("why {question}"))
            else {
                panic!("{question} is not a question");
            };
            assert_eq!(typed, question);
        }
    });
}

const SEEDS: u64 = 12;
