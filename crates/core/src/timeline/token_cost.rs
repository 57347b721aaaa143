//! Refuses a token whose replay would take much memory or time, although it unpacks to little.
//!
//! A thousand gets of one large value are a few bytes in a token. Their trace, which a digest covers, has the
//! value a thousand times.

use crate::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{Effect, Step};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_protocol::event::Event;
use epaxos_protocol::terms::command::{Client, Command, Outcome, Payload};

/// Returns whether the trace of a run stays within the limits. Replays it, and formats nothing.
pub(super) fn is_cheap(run: &RunTree) -> bool {
    let steps = run.steps(BranchId::MAIN, 0);
    if steps.flat_map(commands).filter(|it| it.operation.is_list()).count() > LISTS_MAX {
        return false;
    }
    let (mut cluster, mut all) = (run.start(), 0);
    for at in 0..run.main().len() {
        let replayed = run.replay_step(BranchId::MAIN, at, &mut cluster);
        // Whoever opens the token stops here, too.
        let Some(entry) = replayed.ok().and(cluster.view().log.get(at)) else { break };
        let bytes = traced_bytes(&entry.step);
        all += bytes;
        if bytes > STEP_BYTES_MAX || all > RUN_BYTES_MAX {
            return false;
        }
    }
    true
}

/// Returns the commands that a step brings into a run.
fn commands(step: &ReplayStep) -> impl Iterator<Item = &Command> {
    let (proposed, durable) = match &step.input {
        ReplayInput::Propose(commands) => (&commands[..], None),
        ReplayInput::Load(state) => (&[][..], Some(&state.durable)),
        ReplayInput::Show(shown) => (&[][..], Some(shown.host.durable())),
        _ => (&[][..], None),
    };
    let log = durable.into_iter().flat_map(|it| it.instances.iter());
    let unseen = step.unseen.as_ref().and_then(|it| it.message.payload());
    let payloads = log.filter_map(|(_, it)| it.payload.as_ref()).chain(unseen);
    proposed.iter().chain(payloads.flat_map(Payload::commands))
}

/// Returns about the bytes of the commands and outcomes in the lines of a step.
fn traced_bytes(step: &Step) -> usize {
    let of_command = |Command { request, operation }: &Command| match &request.client {
        Client::Named(name) => ITEM_BYTES + name.len() + operation.size(),
        Client::Anonymous(_) => ITEM_BYTES + operation.size(),
    };
    let of_commands = |commands: &[Command]| commands.iter().map(of_command).sum::<usize>();
    let of_outcome = |outcome: &Outcome| match outcome {
        Outcome::Listed(page) => outcome.size() + ITEM_BYTES * page.entries.len(),
        _ => outcome.size(),
    };
    let of_effect = |effect: &Effect| match (effect, effect.event()) {
        (Effect::Reply(reply), _) => of_command(&reply.command) + of_outcome(&reply.outcome),
        (_, Some(Event::Proposed { commands, .. } | Event::HeldBack { commands, .. })) => {
            of_commands(commands)
        }
        (_, Some(Event::Status(change))) => of_commands(change.payload.commands()),
        (_, Some(Event::Executed { payload, results, .. })) => {
            of_commands(payload.commands())
                + results.iter().map(|it| of_outcome(&it.outcome)).sum::<usize>()
        }
        _ => ITEM_BYTES,
    };
    step.effects.iter().map(of_effect).sum()
}

/// The bytes of a command, an entry of a page or another event, without keys and values.
const ITEM_BYTES: usize = 16;

const STEP_BYTES_MAX: usize = 16 << 20;

const RUN_BYTES_MAX: usize = 128 << 20;

/// Each list copies up to a thousand entries, and one step could execute all.
const LISTS_MAX: usize = 2000;
