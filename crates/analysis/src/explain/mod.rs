//! Answers to "why" questions about a run, with evidence from the monitor's record of the run, the
//! event log.
//!
//! Every event names its cause ([`epaxos_protocol::event`]). This module follows the causes back and
//! explains them in one short paragraph. Each clause links to its evidence, if the user can open
//! it. The module never guesses: if the event log no longer keeps an entry, the answer says so.
//!
//! The module is pure. An answer reads the history of the instances involved and at most a few
//! thousand entries of the event log, however long the log is, so a screen can compute it for every
//! frame.
//!
//! Stored lessons quote this text, so do not reword it.

pub mod answer; // Answers: a list of clauses, most with a link to their evidence
pub mod question; // The questions, and the suggested question for an instance

mod attempt; // The state of an attempt to decide an instance
mod ballot; // Explains the ballot of an instance: which replica started a recovery, and when
mod content; // Phrases about the content of messages and the results of commands
mod deferred; // Explains why a leader holds commands back
mod dependency; // Explains why one instance depends on another, or why it does not
mod epoch_end; // Explains what the end of an epoch means for an instance
mod evidence; // Finds evidence in the event log: the entries about an instance, and the fate of a message
mod execution; // Explains why an instance is not executed, or when it was
mod ignored; // Explains why a replica ignored a message
mod inferred; // Describes the steps of replicas of another implementation, and answers questions about them
mod known_conflicts; // Explains why a replica listed a dependency or chose a `seq` in a proposal or a reply
mod membership; // Explains where a replica stands in a change of the members, and for whom it waits
mod membership_step; // Phrases for the steps of a change of the members: its inputs, messages, events and its timer
mod message; // Explains what happened to a message
mod noop; // Explains why an instance is a no-op
mod open_request; // States briefly why a client's request has no answer yet
mod order; // Explains why one instance is executed before another
mod other_epochs; // Answers a question that reaches outside the latest epoch
mod path; // Explains the path on which an instance was decided
mod phrase; // Phrases that several answers share
mod progress; // Explains why an instance is not decided, or why a replica does not know the decision
mod replica; // Explains why a replica is behind the others, or else why its clients wait
mod request_times; // The critical path of a command, above an answer
mod rule; // Explains which rule a recovery applied, and on what evidence
mod sentence; // Describes one entry of the event log in one sentence
mod seq; // Explains the `seq` of an instance
mod slow_path; // Explains why a command leader took the slow path
mod split; // Explains why a leader has split a batch
mod story; // The story of one instance: a short sentence for each turning point from its proposal to its execution
mod undecided; // Where an undecided instance stands: who tries to decide it, at which stage, and who could take over
mod wait; // The words for what a client waits for: its causes, and the parts of its critical path

use crate::explain::answer::{Answer, AnswerBuilder};
use crate::explain::evidence::Evidence;
use crate::explain::phrase::names;
use crate::explain::question::{About, Question};
use epaxos_observe::view::View;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::id::{Ballot, InstanceId};

pub use crate::explain::open_request::{Obstacle, waits_for};
pub use crate::explain::request_times::explain_with_times;
pub use crate::explain::sentence::sentence;
pub use crate::explain::story::{Story, StoryLine};
pub use crate::explain::wait::{main_cause, part_summary, repair_name};

/// Answers a question from the view. Every question gets an answer, even if it only says that no
/// replica knows the instance.
pub fn explain(view: &View, question: &Question) -> Answer {
    let question = question.resolved(view);
    let evidence = Evidence::of(view);
    let mut builder = AnswerBuilder::new(evidence, question.observer());
    if let Some(replica) = question.replicas().into_iter().find(|id| !evidence.exists(*id)) {
        let last = view.ids().last().unwrap_or_default();
        let text = format!("{replica} does not exist. The replicas are R0 to {last}.");
        builder.add(text, None);
        return builder.build(format!("What about {replica}?"));
    }
    if let Some(id) =
        question.instances().into_iter().find(|id| other_epochs::explain_outside(&mut builder, *id))
    {
        if question.instances().len() > 1 && view.epoch().is_some() {
            let text = "Every command of an epoch executes after those of all earlier ones.";
            builder.add(text.to_owned(), None);
        }
        return builder.build(format!("What about {id}?"));
    }
    let is_truncated = |id: &InstanceId| {
        evidence.exists(id.replica) && evidence.truncated_at(*id).next().is_some()
    };
    if let Some(id) = question.instances().into_iter().find(is_truncated) {
        let text = format!(
            "Every replica that does not lag has executed {id}. {} truncated it, so its history is \
             no longer available.",
            names(evidence.truncated_at(id))
        );
        builder.add(text, None);
        if matches!(question.about, About::Dependency(_, on) if on == id) {
            let text = "A command depends on the instances that its leader has truncated, and on those \
                        that an acceptor may have forgotten, even if they do not interfere.";
            builder.add(text.to_owned(), None);
        }
        return builder.build(format!("What about {id}?"));
    }
    if let Some(id) = question.instances().into_iter().find(|id| !evidence.is_known(*id)) {
        let text = if view.config.external {
            inferred::why_unknown(evidence, id)
        } else {
            format!("No replica knows {id}.")
        };
        builder.add(text, None);
        return builder.build(format!("What about {id}?"));
    }
    let about = question.about;
    if !view.config.external {
        let question = answer(&mut builder, about);
        return builder.build(question);
    }
    let question =
        inferred::explain(&mut builder, about).unwrap_or_else(|| answer(&mut builder, about));
    builder.add(inferred::CAVEAT.to_owned(), None);
    builder.build(question)
}

/// Adds the clauses of the answer, and returns the question as a sentence.
fn answer(builder: &mut AnswerBuilder<'_>, about: About) -> String {
    match about {
        About::Instance(id) | About::Path(id) => {
            let question = path::explain(builder, id);
            split::explain_instance(builder, id);
            question
        }
        About::Dependency(id, on) => dependency::explain(builder, id, on),
        About::Seq(id) => seq::explain(builder, id),
        About::Executed(id) => execution::explain(builder, id),
        About::Before(id, other) => order::explain(builder, id, other),
        About::Ballot(id) => ballot::explain(builder, id),
        About::Noop(id) => noop::explain(builder, id),
        About::Message(id) => message::explain(builder, id),
        About::Entry(id) => sentence::explain(builder, id),
        About::Replica(id) => deferred::explain(builder, id)
            .or_else(|| membership::explain(builder, id))
            .unwrap_or_else(|| replica::explain(builder, id)),
    }
}

/// Refuses a question about an instance that no replica knows or has truncated.
pub fn check_instances(view: &View, question: &Question) -> Result<(), String> {
    let unknown = question.instances().into_iter().find(|id| !is_known(view, *id));
    unknown.map_or(Ok(()), |id| Err(format!("no replica knows {id}")))
}

/// Returns whether any replica knows or has truncated an instance. Questions about such an instance
/// have an answer.
pub fn is_known(view: &View, instance: InstanceId) -> bool {
    let evidence = Evidence::of(view);
    evidence.is_known(instance)
        || view.epochs().any(|it| {
            it.earlier.contains(instance) || view.voided_at(it.number, instance).is_some()
        })
        || (evidence.exists(instance.replica) && view.epoch_of(instance).is_some())
        || (evidence.exists(instance.replica) && evidence.truncated_at(instance).next().is_some())
}

/// Returns the first proposal of an instance's command leader, if the event log still shows it.
pub fn proposal(view: &View, instance: InstanceId) -> Option<&Attributes> {
    Evidence::of(view).proposal(instance).map(|proposed| proposed.fact)
}

/// Returns for each replica the ballot of the last recovery of an instance that it has joined. A promise
/// changes no phase, so only the event log has it.
pub fn joined_ballots(view: &View, instance: InstanceId) -> Vec<Option<Ballot>> {
    let evidence = Evidence::of_instance(view, instance);
    let joined = |at| evidence.ballot(at, instance).map(|(ballot, _)| ballot);
    view.ids().map(|at| joined(at).filter(|ballot| !ballot.is_initial())).collect()
}
