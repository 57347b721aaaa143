//! Whether two steps are equivalent: equal, apart from times and the names of requests.

use std::sync::Arc;

use epaxos_observe::events::cluster_event::{Effect, Step, StepInput};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::{Command, Payload, RequestId};
use epaxos_protocol::terms::message::Message;
use epaxos_protocol::terms::time::Time;

/// Whether the same replica received the same input in both steps, with the same effects.
pub(crate) fn are_equivalent(one: &Step, other: &Step) -> bool {
    // Most compared steps are equal in everything, and need no copies.
    one == other
        || (one.replica == other.replica
            && one.input.name() == other.input.name()
            && normalized(one) == normalized(other))
}

/// Returns the step without its times, request names, and search statistics.
fn normalized(step: &Step) -> Step {
    let mut step = Step { now: Time::default(), timer: None, ..step.clone() };
    match &mut step.input {
        StepInput::Propose(commands) => commands.iter_mut().for_each(remove_name),
        StepInput::Deliver(envelope)
        | StepInput::Drop(envelope)
        | StepInput::Duplicate(envelope, _)
        | StepInput::Lose(envelope) => normalize_message(&mut envelope.message),
        StepInput::Wake
        | StepInput::Crash
        | StepInput::Restart
        | StepInput::Reconnect(_)
        | StepInput::Wipe(_)
        | StepInput::Change(_)
        | StepInput::Unreachable(_)
        | StepInput::Panic(_)
        | StepInput::Show(_)
        | StepInput::Load(_) => {}
    }
    step.effects.retain(|effect| !matches!(effect.event(), Some(Event::Searched { .. })));
    for effect in &mut step.effects {
        match effect {
            Effect::Send(envelope) => normalize_message(&mut envelope.message),
            Effect::Reply(reply) => {
                remove_name(&mut reply.command);
                (reply.commit_latency, reply.execute_latency) = (None, None);
            }
            Effect::Event(event) => normalize_event(event),
        }
    }
    step
}

fn normalize_message(message: &mut Message) {
    match message {
        Message::PreAccept(message) => normalize_payload(&mut message.payload),
        Message::Accept(message) => normalize_payload(&mut message.payload),
        Message::Commit(message) => normalize_payload(&mut message.payload),
        Message::RecoverReply(message) => {
            message.payload.iter_mut().for_each(normalize_payload);
            message.initial.iter_mut().for_each(|initial| normalize_payload(&mut initial.payload));
        }
        Message::Validate(message) => normalize_payload(&mut message.proposal.payload),
        Message::SnapshotPart(message) => {
            let executed = message.content.executed.iter_mut();
            executed.for_each(|commit| normalize_payload(&mut commit.payload));
            // They name the clients.
            message.content.writes.clear();
        }
        Message::PreAcceptReply(_)
        | Message::AcceptReply(_)
        | Message::Recover(_)
        | Message::ValidateReply(_)
        | Message::Waiting(_)
        | Message::Nack(_)
        | Message::Executed(_)
        | Message::Fetch(_)
        | Message::Change(_)
        | Message::Truncated(_)
        | Message::FetchSnapshot(_) => {}
    }
}

fn normalize_event(event: &mut Event) {
    match event {
        Event::Proposed { commands, .. } | Event::HeldBack { commands, .. } => {
            *commands = normalized_commands(commands);
        }
        Event::Repeated { request } => *request = no_name(),
        Event::Status(change) => normalize_payload(&mut change.payload),
        Event::Executed { payload, results, .. } => {
            normalize_payload(payload);
            for applied in results {
                applied.latency = None;
            }
        }
        Event::SnapshotInstalled { state, .. } => {
            for (_, instance) in &mut Arc::make_mut(state).instances {
                let initial = instance.initial.as_mut().map(|initial| &mut initial.payload);
                instance.payload.iter_mut().chain(initial).for_each(normalize_payload);
            }
        }
        _ => {}
    }
}

fn normalize_payload(payload: &mut Payload) {
    if let Payload::Commands(commands) = payload {
        *commands = normalized_commands(commands);
    }
}

fn normalized_commands(commands: &[Command]) -> Arc<[Command]> {
    let unnamed = |command: &Command| Command { request: no_name(), ..command.clone() };
    commands.iter().map(unnamed).collect()
}

fn remove_name(command: &mut Command) {
    command.request = no_name();
}

fn no_name() -> RequestId {
    RequestId::named("", 0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::command::ScriptCommand as Line;
    use crate::script::session::Session;
    use crate::sim::cluster::SimulatedCluster;
    use epaxos_observe::control::cluster::Cluster;
    use epaxos_observe::events::cluster_event::ClusterConfig;

    /// Returns the steps of a run of these commands.
    fn steps(lines: &[&str]) -> Vec<Arc<Step>> {
        let (mut cluster, mut session) =
            (SimulatedCluster::new(ClusterConfig::new(5)), Session::default());
        for line in lines {
            let command = Line::parse(line).expect(line).expect(line);
            session.perform(&mut cluster, &command).expect(line);
        }
        cluster.view().log.iter().map(|entry| entry.step.clone()).collect()
    }

    fn first_difference(one: &[&str], other: &[&str]) -> Option<usize> {
        let (one, other) = (steps(one), steps(other));
        assert_eq!(one.len(), other.len());
        assert_ne!(one, other, "the runs must differ in something");
        one.iter().zip(&other).position(|(one, other)| !are_equivalent(one, other))
    }

    #[test]
    fn times_and_request_names_are_ignored() {
        let plain = ["put x 1 @R0", "settle", "put x 2 @R4", "settle"];
        let late = ["put x 1 @R0", "settle", "sleep 7ms", "put x 2 @R4", "settle"];
        assert_eq!(first_difference(&plain, &late), None);
        let named = ["put x 1 @R0 as=me#4", "settle", "put x 2 @R4", "settle"];
        assert_eq!(first_difference(&plain, &named), None);
        let slow = ["delay 3ms", "put x 1 @R0", "settle", "put x 2 @R4", "settle"];
        assert_eq!(first_difference(&plain, &slow), None);
    }

    #[test]
    fn a_different_value_or_leader_is_a_difference() {
        let plain = ["put x 1 @R0", "settle", "put x 2 @R4", "settle"];
        let value = ["put x 1 @R0", "settle", "put x 3 @R4", "settle"];
        assert_eq!(first_difference(&plain, &value), Some(9));
        let leader = ["put x 1 @R1", "settle", "put x 2 @R4", "settle"];
        assert_eq!(first_difference(&plain, &leader), Some(0));
    }
}
