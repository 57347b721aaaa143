//! Reads the messages and answers of external replicas, and attributes them to inputs.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::grade::external_cluster::{ExternalCluster, InboxItem, PATIENCE};
use epaxos_core::control::gate::Gate;
use epaxos_core::observe::cluster_event::{Effect, StepInput};
use epaxos_protocol::id::ReplicaId;
use epaxos_protocol::message::{Envelope, MessageKind};

impl ExternalCluster {
    /// Processes the inbox until it has been empty for `quiet`. Attributes the messages of the
    /// replica that `input` reached to that input.
    pub(super) fn listen(&mut self, input: Option<(ReplicaId, StepInput)>, quiet: Duration) {
        let (mut effects, mut after, mut answers) = (Vec::new(), Vec::new(), Vec::new());
        let reached = input.as_ref().map(|(replica, _)| *replica);
        // An external replica may never be quiet.
        let limit = if input.is_some() { quiet * INPUT_LIMIT } else { PATIENCE.max(quiet) };
        let until = Instant::now() + limit;
        while Instant::now() < until
            && let Some(item) =
                self.next(if effects.is_empty() { quiet } else { quiet / FOLLOW_UP_PART })
        {
            match item {
                InboxItem::Messages(envelopes) => {
                    for envelope in envelopes {
                        if reached != Some(envelope.id.sender) {
                            self.receive_unprompted(envelope);
                        } else if !self.is_repeated(&envelope, true) {
                            let (envelope, observed) = self.observe(envelope);
                            effects.extend(observed);
                            after.push(envelope);
                        }
                    }
                }
                // Record the messages that led to an answer first.
                InboxItem::Answer(answer) => answers.push(answer),
            }
        }
        if let Some((replica, input)) = input {
            self.step(replica, input, effects);
            for envelope in after {
                self.arrive(envelope);
            }
        }
        for answer in answers {
            self.take_answer(answer);
        }
    }

    /// Processes the next item of the inbox, if one arrives within a moment.
    pub(super) fn poll(&mut self) {
        match self.next_within(TICK) {
            Some(InboxItem::Messages(envelopes)) => {
                for envelope in envelopes {
                    self.receive_unprompted(envelope);
                }
            }
            Some(InboxItem::Answer(answer)) => self.take_answer(answer),
            None => {}
        }
    }

    /// Records a message that belongs to no known input as a step of its own.
    fn receive_unprompted(&mut self, envelope: Envelope) {
        if !self.is_repeated(&envelope, false) {
            let (envelope, observed) = self.observe(envelope);
            self.step(envelope.id.sender, StepInput::Wake, observed);
            self.arrive(envelope);
        }
    }

    /// Gives a message its id. Returns it with the events that it reveals, followed by its sending.
    fn observe(&mut self, envelope: Envelope) -> (Envelope, Vec<Effect>) {
        let envelope = self.numbered(envelope);
        let events = self.inferred.events(&envelope).into_iter().map(Box::new).map(Effect::Event);
        let effects = events.chain([Effect::Send(envelope.clone())]).collect();
        (envelope, effects)
    }

    /// Returns whether a replica only repeats a message during a pause.
    fn is_repeated(&mut self, envelope: &Envelope, of_input: bool) -> bool {
        if !self.view.conditions.paused || self.sleeping {
            return false;
        }
        let Envelope { id, to, message, .. } = envelope;
        let asks = matches!(
            message.kind(),
            MessageKind::PreAccept
                | MessageKind::Accept
                | MessageKind::Recover
                | MessageKind::Validate
        );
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
    fn next_within(&mut self, wait: Duration) -> Option<InboxItem> {
        let deadline = Instant::now() + wait;
        loop {
            self.release_due();
            let left = deadline.saturating_duration_since(Instant::now());
            let Self { runtime, inbox, .. } = self;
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

/// The time between the first and the last copy of a request to several replicas: this value, or
/// this part of the quiet period if that is longer.
const TOGETHER: Duration = Duration::from_millis(60);
const TOGETHER_PART: u32 = 4;

/// After a replica has sent a first message, this part of the quiet period without another one ends
/// the wait.
const FOLLOW_UP_PART: u32 = 5;

/// The longest time in which messages count as effects of one input, in quiet periods.
const INPUT_LIMIT: u32 = 4;

/// The interval between two checks for finished delays.
const TICK: Duration = Duration::from_millis(5);
