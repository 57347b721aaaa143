//! Reads the messages and answers of external replicas, and attributes them to inputs.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use prost::bytes::Bytes;
use tracing::warn;

use crate::external_cluster::{ExternalCluster, InboxItem, PATIENCE};
use crate::finding::Finding;
use crate::proxies::{Content, Observation, Sent};
use crate::rules::Scope;
use epaxos_observe::control::gate::Gate;
use epaxos_observe::events::cluster_event::{Effect, StepInput};
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::{Envelope, MessageKind};

impl ExternalCluster {
    /// Processes the inbox until it has been empty for `quiet`. Attributes the messages of the
    /// replica that `input` reached to that input.
    pub(super) fn listen(&mut self, input: Option<(ReplicaId, StepInput)>, quiet: Duration) {
        let (mut effects, mut after, mut answers) = (Vec::new(), Vec::new(), Vec::new());
        let reached = input.as_ref().map(|(replica, _)| *replica);
        // An external replica may never be quiet.
        let limit = if input.is_some() { quiet * INPUT_LIMIT } else { PATIENCE.max(quiet) };
        let first_wait =
            if self.may_be_starting(input.as_ref()) { PATIENCE.max(quiet) } else { quiet };
        let until = Instant::now() + limit + first_wait.saturating_sub(quiet);
        let mut wait = first_wait;
        while Instant::now() < until
            && let Some(item) = self.next(wait)
        {
            match item {
                InboxItem::Observation(observation) => match self.admit(observation) {
                    Some((envelope, bytes)) if reached != Some(envelope.id.sender) => {
                        self.receive_unprompted(envelope, bytes);
                    }
                    Some((envelope, bytes)) if !self.is_repeated(&envelope, true) => {
                        let (envelope, observed) = self.observe(envelope, bytes);
                        effects.extend(observed);
                        after.push(envelope);
                        wait = quiet / FOLLOW_UP_PART;
                    }
                    _ => {}
                },
                // Record the messages that led to an answer first.
                InboxItem::Answer(request, answer) => {
                    answers.push((request, answer));
                    wait = wait.min(quiet);
                }
            }
        }
        if let Some((replica, input)) = input {
            self.step(replica, input, effects);
            for envelope in after {
                self.arrive(envelope);
            }
        }
        for (request, answer) in answers {
            self.take_answer(&request, answer);
        }
    }

    /// Returns whether an input asks for the first message of a replica, which may yet have to dial.
    fn may_be_starting(&self, input: Option<&(ReplicaId, StepInput)>) -> bool {
        let Some((replica, input)) = input else { return false };
        let asks = match input {
            StepInput::Deliver(envelope) => is_request(envelope),
            _ => matches!(input, StepInput::Propose(_)),
        };
        asks && self.started.is_some() && self.sent[replica.index()] == 0
    }

    /// Processes the next item of the inbox, if one arrives within a moment.
    pub(super) fn poll(&mut self) {
        self.next_news(TICK);
    }

    /// Returns the message of an observation with its bytes, if the network is to carry it.
    pub(super) fn admit(&mut self, observation: Observation) -> Option<(Envelope, Bytes)> {
        let Sent { link, bytes, content } = match observation {
            Observation::Sent(sent) => *sent,
            Observation::Refused(receiver, sentence) => {
                self.find(Finding::from(sentence).by([receiver]));
                return None;
            }
        };
        let needs_content = !matches!(self.rules.scope(), Scope::Messages | Scope::Monitor);
        match content {
            Content::Valid(envelope) => return Some((envelope, bytes)),
            Content::Invalid { problem, stand_in } if needs_content => {
                let instance = stand_in.map(|envelope| envelope.message.instance());
                self.find(Finding::from(problem).by([link.from]).involving(instance));
            }
            Content::Invalid { problem, stand_in: Some(envelope) } => {
                if std::mem::take(&mut self.has_content) {
                    warn!("{problem}; the monitor now shows only messages, and no instances");
                }
                return Some((envelope, bytes));
            }
            Content::Invalid { .. } | Content::Foreign => {
                self.started.as_ref()?.proxies.forward(link, bytes);
            }
        }
        None
    }

    /// Records a message that belongs to no known input as a step of its own. Returns it with its id.
    pub(super) fn receive_unprompted(
        &mut self,
        envelope: Envelope,
        bytes: Bytes,
    ) -> Option<Envelope> {
        if self.is_repeated(&envelope, false) || self.is_needless(&envelope) {
            return None;
        }
        let (envelope, observed) = self.observe(envelope, bytes);
        self.step(envelope.id.sender, StepInput::Wake, observed);
        self.arrive(envelope.clone());
        Some(envelope)
    }

    /// Gives a message its id. Returns it with the events that it reveals, followed by its sending.
    fn observe(&mut self, envelope: Envelope, bytes: Bytes) -> (Envelope, Vec<Effect>) {
        let envelope = self.numbered(envelope);
        self.originals.insert(envelope.id, bytes);
        if let Some(finding) = self.rules.sent(&envelope) {
            self.find(finding);
        }
        let effects = if self.has_content {
            self.inferred.effects(&envelope)
        } else {
            vec![Effect::Send(envelope.clone())]
        };
        (envelope, effects)
    }

    /// Returns whether a replica repeats a request that a suite has only delayed. On a busy machine, such
    /// repetitions and their replies could come faster than this program can carry them.
    fn is_needless(&mut self, envelope: &Envelope) -> bool {
        let has_commands = envelope.message.payload().is_some_and(|own| !own.commands().is_empty());
        if !self.rules.scope().is_suite() || !is_request(envelope) || !has_commands {
            return false;
        }
        let request = (LinkId::of(envelope), envelope.message.clone());
        if self.carried.get(&request).is_some_and(|last| last.elapsed() < REPEAT_AFTER) {
            return true;
        }
        self.carried.insert(request, Instant::now());
        false
    }

    /// Returns whether a replica only repeats a message during a pause.
    fn is_repeated(&mut self, envelope: &Envelope, of_input: bool) -> bool {
        if !self.view.conditions.paused || self.sleeping {
            return false;
        }
        let Envelope { id, to, message, .. } = envelope;
        let asks = is_request(envelope);
        // A replica may reply twice to a duplicate request.
        if of_input && !asks {
            return false;
        }
        let together = TOGETHER.max(self.quiet / TOGETHER_PART);
        let now = Instant::now();
        let copies = self.sent_in_pause.entry((id.sender, message.clone()));
        let (first, receivers) = copies.or_insert_with(|| (now, BTreeSet::new()));
        // After a timeout, a replica sends its request to further replicas.
        let late = asks && first.elapsed() > together;
        late || !receivers.insert(*to)
    }

    /// Returns the next item of the inbox, or `None` after `quiet` without any.
    fn next(&mut self, quiet: Duration) -> Option<InboxItem> {
        let now = self.now();
        let due = self.started.iter().flat_map(|started| &started.gates).filter_map(Gate::next_due);
        // The cluster is not at rest while it delays a message.
        let wait = due.min().map_or(quiet, |due| quiet.max(due.since(now) + quiet));
        self.next_within(wait)
    }

    /// Waits for the next item of the inbox, and releases delayed messages meanwhile.
    pub(super) fn next_within(&mut self, wait: Duration) -> Option<InboxItem> {
        let deadline = Instant::now() + wait;
        loop {
            self.release_due();
            let left = deadline.saturating_duration_since(Instant::now());
            let Self { runtime, inbox, .. } = self;
            if left.is_zero() {
                // A timer of the runtime would take a millisecond.
                return inbox.try_recv().ok();
            }
            let tick = left.min(TICK);
            let item = runtime.block_on(async { tokio::time::timeout(tick, inbox.recv()).await });
            match item {
                Ok(item) => return item,
                Err(_) if left > TICK => {}
                Err(_) => return None,
            }
        }
    }
}

/// Returns whether a message asks for a reply.
fn is_request(envelope: &Envelope) -> bool {
    use MessageKind::{Accept, PreAccept, Recover, Validate};
    matches!(envelope.message.kind(), PreAccept | Accept | Recover | Validate)
}

/// The time between the first and the last copy of a request to several replicas: this value, or
/// this part of the quiet period if that is longer.
const TOGETHER: Duration = Duration::from_millis(60);
const TOGETHER_PART: u32 = 4;

/// After a replica has sent a first message, this part of the quiet period without another one ends
/// the wait.
const FOLLOW_UP_PART: u32 = 5;

/// The longest time in which messages count as effects of one input, in quiet periods.
const INPUT_LIMIT: u32 = 4;

/// The time after which a suite carries a request again. Its receiver may have ignored it.
const REPEAT_AFTER: Duration = Duration::from_secs(2);

/// The interval between two checks for finished delays.
const TICK: Duration = Duration::from_millis(5);
