//! The dictionary of a stream: the stream sends the commands of an instance only once.
//!
//! A leader sends the same commands to most of its peers twice: in a PreAccept or an Accept, and in
//! the Commit. Both messages use the same stream, which neither loses nor reorders messages. The
//! second message therefore refers to the first one, by the number of batches that the stream has
//! sent in full since then. The receiver restores the complete message, so that no code outside
//! `net` sees the reference.
//!
//! Both ends keep the same dictionary without negotiation. It contains the last [`BATCHES`] batches
//! that the stream has sent in full in PreAccepts, Accepts and Commits, as far as their total
//! weight does not exceed [`WEIGHT`]. The dictionary of a new stream is empty.
//!
//! On a *bulk* stream, the weight may reach 32 MiB, so a Commit still finds its commands behind a backlog. No message
//! there refers to commands after their Commit. The receiver thus keeps only commands that its log has too.
//!
//! The name of an instance can return in the next epoch. The sender therefore compares the commands too.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::net::formats::invalid_message::InvalidMessage;
use crate::net::wire;
use crate::net::wire::payload::Kind;
use epaxos_protocol::terms::command::{Command, Operation, Payload};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance_space::Row;

/// Maximum number of batches in a dictionary.
const BATCHES: usize = 4096;

/// Maximum total weight of a dictionary. The weight of a batch is the size of its keys and values
/// in bytes, plus [`COMMAND_WEIGHT`] for each command and each part of a transaction. The newest
/// batch stays whatever its weight.
const WEIGHT: usize = 1 << 20;

/// The same for a bulk stream.
const BULK_WEIGHT: usize = 32 << 20;

/// Weight of a command besides its key and its value.
pub(crate) const COMMAND_WEIGHT: usize = 64;

/// The last batches that a stream has sent in full, oldest first: the instance, what one end keeps
/// of the commands, and the weight.
#[derive(Debug)]
struct Dictionary<T> {
    batches: VecDeque<(InstanceId, T, usize)>,
    weight: usize,
    is_bulk: bool,
}

impl<T> Default for Dictionary<T> {
    fn default() -> Self {
        Self { batches: VecDeque::new(), weight: 0, is_bulk: false }
    }
}

impl<T> Dictionary<T> {
    /// Adds a batch. Calls `removed` for each batch that no longer fits.
    fn push(
        &mut self,
        instance: InstanceId,
        commands: &[Command],
        kept: T,
        mut removed: impl FnMut(InstanceId, T),
    ) {
        let weight = commands.iter().map(|command| weigh_command(&command.operation)).sum();
        self.weight += weight;
        let weight_max = if self.is_bulk { BULK_WEIGHT } else { WEIGHT };
        while (self.batches.len() == BATCHES || self.weight > weight_max)
            && let Some((instance, kept, weight)) = self.batches.pop_front()
        {
            self.weight -= weight;
            removed(instance, kept);
        }
        self.batches.push_back((instance, kept, weight));
    }
}

/// The position of a batch in its stream, and its commands.
type SentBatch = (u64, Arc<[Command]>);

/// The dictionary at the sending end of a stream.
#[derive(Debug, Default)]
pub(crate) struct DictionaryEncoder {
    /// The position of each batch, counted from the start of the stream.
    dictionary: Dictionary<u64>,
    /// For each instance whose Commit has not passed yet, its latest batch in the dictionary, with
    /// the position. A Commit is rarely repeated, so the other commands are not worth keeping.
    undecided: BTreeMap<ReplicaId, Row<SentBatch>>,
    /// Number of batches that the stream has sent in full.
    count: u64,
}

impl DictionaryEncoder {
    pub(in crate::net) fn make_bulk(&mut self) {
        self.dictionary.is_bulk = true;
    }

    /// Encodes the payload of a proposal. Refers to the earlier message if the stream has sent it.
    pub(super) fn payload(&mut self, instance: InstanceId, payload: &Payload) -> wire::Payload {
        self.encode(instance, payload, false)
    }

    /// Like [`DictionaryEncoder::payload`], for a Commit.
    pub(super) fn decision(&mut self, instance: InstanceId, payload: &Payload) -> wire::Payload {
        self.encode(instance, payload, true)
    }

    fn encode(
        &mut self,
        instance: InstanceId,
        payload: &Payload,
        is_decided: bool,
    ) -> wire::Payload {
        let Payload::Commands(commands) = payload else { return payload.into() };
        match self.refer(instance, commands, is_decided) {
            Some(since) => wire::Payload { kind: Some(Kind::Earlier(since)) },
            None => payload.into(),
        }
    }

    /// Returns how many batches have followed these commands. Otherwise adds them to the dictionary,
    /// and the caller must send them in full.
    fn refer(
        &mut self,
        instance: InstanceId,
        commands: &Arc<[Command]>,
        is_decided: bool,
    ) -> Option<u32> {
        let InstanceId { replica, slot } = instance;
        let row = self.undecided.entry(replica).or_default();
        if let Some((position, sent)) = row.get(slot)
            && (Arc::ptr_eq(sent, commands) || sent == commands)
        {
            let since = u32::try_from(self.count - 1 - position).expect("a dictionary is small");
            if is_decided {
                row.remove(slot);
            }
            return Some(since);
        }
        if !is_decided {
            row.insert(slot, (self.count, Arc::clone(commands)));
        }
        self.dictionary.push(instance, commands, self.count, |removed, position| {
            // The instance may have a newer batch in the dictionary.
            if let Some(row) = self.undecided.get_mut(&removed.replica)
                && row.get(removed.slot).is_some_and(|(latest, _)| *latest == position)
            {
                row.remove(removed.slot);
            }
        });
        self.count += 1;
        None
    }
}

/// The dictionary at the receiving end of a stream.
#[derive(Debug, Default)]
pub(crate) struct DictionaryDecoder {
    dictionary: Dictionary<ReceivedBatch>,
}

/// The commands that a receiver keeps.
#[derive(Debug)]
enum ReceivedBatch {
    Shared(Arc<[Command]>),
    /// A short command. To release a shared one, long after its last use, costs a cache miss.
    Copied(Command),
    /// Its Commit has passed on a bulk stream.
    Released,
}

/// The maximum size of the key and the value of a copied command, in bytes.
const COPIED_MAX: usize = 46;

impl DictionaryDecoder {
    pub(in crate::net) fn make_bulk(&mut self) {
        self.dictionary.is_bulk = true;
    }

    /// Like [`DictionaryDecoder::payload`], for a Commit.
    pub(super) fn decision(
        &mut self,
        instance: InstanceId,
        payload: Option<wire::Payload>,
        decode: impl FnOnce(Option<wire::Payload>) -> Result<Payload, InvalidMessage>,
    ) -> Result<Payload, InvalidMessage> {
        let since = match payload {
            Some(wire::Payload { kind: Some(Kind::Earlier(since)) }) => since as usize,
            _ => 0,
        };
        let payload = self.payload(instance, payload, decode)?;
        if self.dictionary.is_bulk
            && payload != Payload::Noop
            && let Some((_, batch, _)) = self.dictionary.batches.iter_mut().nth_back(since)
        {
            *batch = ReceivedBatch::Released;
        }
        Ok(payload)
    }

    /// Decodes the payload of an instance. Calls `decode` if the message contains it in full.
    pub(super) fn payload(
        &mut self,
        instance: InstanceId,
        payload: Option<wire::Payload>,
        decode: impl FnOnce(Option<wire::Payload>) -> Result<Payload, InvalidMessage>,
    ) -> Result<Payload, InvalidMessage> {
        if let Some(wire::Payload { kind: Some(Kind::Earlier(since)) }) = payload {
            return self.earlier(instance, since);
        }
        decode(payload).inspect(|payload| self.remember(instance, payload))
    }

    /// Returns the batch that `since` other batches have followed, if it belongs to `instance`.
    fn earlier(&self, instance: InstanceId, since: u32) -> Result<Payload, InvalidMessage> {
        let found = self.dictionary.batches.iter().nth_back(since as usize);
        match found.filter(|(of, ..)| *of == instance) {
            Some((_, ReceivedBatch::Shared(commands), _)) => {
                Ok(Payload::Commands(Arc::clone(commands)))
            }
            Some((_, ReceivedBatch::Copied(command), _)) => Ok(Payload::one(command.clone())),
            _ => Err(InvalidMessage::NotInDictionary(instance)),
        }
    }

    /// Adds a payload that a message has contained in full.
    fn remember(&mut self, instance: InstanceId, payload: &Payload) {
        let Payload::Commands(commands) = payload else { return };
        let kept = match &**commands {
            [command] if command.operation.size() <= COPIED_MAX => {
                ReceivedBatch::Copied(command.clone())
            }
            _ => ReceivedBatch::Shared(Arc::clone(commands)),
        };
        self.dictionary.push(instance, commands, kept, |_, _| {});
    }
}

/// Returns the weight of a command: its keys and values, and a constant for itself and for each part
/// of a transaction.
#[inline]
pub(crate) fn weigh_command(operation: &Operation) -> usize {
    let parts = match operation {
        Operation::Transaction(it) => it.conditions().len() + it.operations().count(),
        _ => 0,
    };
    (1 + parts) * COMMAND_WEIGHT + operation.size()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::formats::bytes::{DecodeError, StreamDecoder, StreamEncoder};
    use crate::net::formats::convert::MessageCodec;
    use epaxos_protocol::terms::attributes::Attributes;
    use epaxos_protocol::terms::command::{Operation, RequestId};
    use epaxos_protocol::terms::id::{Ballot, MessageId};
    use epaxos_protocol::terms::instance::Path;
    use epaxos_protocol::terms::message::{Commit, Envelope, Message, PreAccept};
    use proptest::prelude::*;
    use prost::Message as _;

    const WRITER: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 3 };
    const READER: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: 3 };

    fn commands(number: u64, size: usize) -> Arc<[Command]> {
        let operation = Operation::Put("k".into(), vec![0; size].into());
        [Command { request: RequestId::anonymous(WRITER.me, number), operation }].into()
    }

    fn envelope(message: Message) -> Envelope {
        let id = MessageId { sender: WRITER.me, number: 0, copy: 0 };
        Envelope { id, to: READER.me, message, epoch: 0 }
    }

    fn pre_accept(slot: u64, commands: &Arc<[Command]>) -> Envelope {
        envelope(Message::PreAccept(PreAccept {
            instance: InstanceId::new(WRITER.me, slot),
            ballot: Ballot::initial(WRITER.me),
            payload: Payload::Commands(Arc::clone(commands)),
            attributes: Attributes::default(),
        }))
    }

    fn commit(slot: u64, commands: &Arc<[Command]>) -> Envelope {
        envelope(Message::Commit(Commit {
            instance: InstanceId::new(WRITER.me, slot),
            payload: Payload::Commands(Arc::clone(commands)),
            attributes: Attributes::default(),
            path: Path::Fast,
        }))
    }

    #[test]
    fn a_stream_sends_commands_once_and_the_receiver_shares_them() {
        let (mut encoder, mut decoder) = (StreamEncoder::new(WRITER), StreamDecoder::new(READER));
        let batch = commands(0, 1000);
        let first = encoder.encode(&pre_accept(0, &batch));
        let second = encoder.encode(&commit(0, &batch));
        assert!(first.len() > 1000 && second.len() < 40, "{} and {}", first.len(), second.len());
        let reference = second.clone();
        let read = [&first, &second].map(|bytes| decoder.decode(bytes).unwrap().message);
        let [Some(Payload::Commands(first)), Some(Payload::Commands(second))] =
            [&read[0], &read[1]].map(Message::payload)
        else {
            panic!("both carry commands: {read:?}")
        };
        assert_eq!(*first, batch);
        assert!(Arc::ptr_eq(first, second));
        // A receiver without the first message rejects the reference.
        let error = InvalidMessage::NotInDictionary(InstanceId::new(WRITER.me, 0));
        assert_eq!(
            error.to_string(),
            "the commands of R0.0 are not in the dictionary of this stream"
        );
        assert_eq!(StreamDecoder::new(READER).decode(&reference), Err(DecodeError::Invalid(error)));
    }

    #[test]
    fn a_bulk_stream_keeps_the_commands_of_a_backlog_until_their_commit() {
        let mut encoder = StreamEncoder::new(WRITER);
        let mut decoder = StreamDecoder::new(READER);
        encoder.make_bulk();
        decoder.make_bulk();
        let batch = commands(0, WEIGHT / 2);
        for slot in 0..8 {
            decoder.decode(&encoder.encode(&pre_accept(slot, &batch))).unwrap();
        }
        let reference = encoder.encode(&commit(0, &batch));
        assert!(reference.len() < 40);
        assert_eq!(decoder.decode(&reference), Ok(commit(0, &batch)));
        assert!(decoder.decode(&reference).is_err());
    }

    #[test]
    fn a_reference_must_match_the_instance() {
        let mut dictionary = DictionaryDecoder::default();
        let (one, other) = (InstanceId::new(WRITER.me, 0), InstanceId::new(WRITER.me, 1));
        let full = Payload::Commands(commands(0, 1));
        let bytes = wire::Payload::from(&full).encode_to_vec();
        let written = wire::Payload::decode(&bytes[..]).unwrap();
        dictionary.payload(one, Some(written), |full| READER.payload(full)).unwrap();
        let earlier = |since| Some(wire::Payload { kind: Some(Kind::Earlier(since)) });
        let decode = |_| unreachable!("the message refers to the dictionary");
        assert_eq!(dictionary.payload(one, earlier(0), decode), Ok(full));
        for (instance, since) in [(other, 0), (one, 1), (one, u32::MAX)] {
            let decoded = dictionary.payload(instance, earlier(since), decode);
            assert_eq!(decoded, Err(InvalidMessage::NotInDictionary(instance)));
        }
    }

    #[test]
    fn the_dictionary_stays_within_its_limits() {
        let mut dictionary = DictionaryEncoder::default();
        let sends_in_full = |dictionary: &mut DictionaryEncoder, slot, batch: &Arc<[Command]>| {
            let payload = Payload::Commands(Arc::clone(batch));
            let written = dictionary.payload(InstanceId::new(WRITER.me, slot), &payload);
            !matches!(written.kind, Some(Kind::Earlier(_)))
        };
        let large = commands(0, WEIGHT / 4);
        assert!((0..4).all(|slot| sends_in_full(&mut dictionary, slot, &large)));
        // Each batch weighs slightly more than a quarter of the limit.
        assert!(!sends_in_full(&mut dictionary, 3, &large));
        assert!(sends_in_full(&mut dictionary, 0, &large));
        let small = commands(0, 1);
        let last = 10 + BATCHES as u64;
        assert!((10..last).all(|slot| sends_in_full(&mut dictionary, slot, &small)));
        assert!(!sends_in_full(&mut dictionary, 10, &small));
        assert!(sends_in_full(&mut dictionary, last, &small));
        assert!(sends_in_full(&mut dictionary, 10, &small));
        assert_eq!(dictionary.undecided[&WRITER.me].len(), BATCHES);
        assert_eq!(dictionary.dictionary.batches.len(), BATCHES);
        // A batch above the limit stays in the dictionary until the next one.
        let huge = commands(0, 2 * WEIGHT);
        assert!(sends_in_full(&mut dictionary, 0, &huge));
        assert!(!sends_in_full(&mut dictionary, 0, &huge));
        assert_eq!(dictionary.undecided[&WRITER.me].len(), 1);
    }

    proptest! {
        /// The receiver restores any sequence of messages.
        #[test]
        #[ignore = "long"]
        fn long_every_sequence_of_messages_is_restored(
            messages in proptest::collection::vec((0..8u64, 0..3usize, any::<bool>()), 0..200),
            is_bulk: bool,
        ) {
            let batches = [1, WEIGHT / 3, WEIGHT / 2].map(|size| commands(size as u64, size));
            let mut encoder = StreamEncoder::new(WRITER);
            let mut decoder = StreamDecoder::new(READER);
            if is_bulk {
                encoder.make_bulk();
                decoder.make_bulk();
            }
            for (slot, batch, decided) in messages {
                let make = if decided { commit } else { pre_accept };
                let envelope = make(slot, &batches[batch]);
                let bytes = encoder.encode(&envelope);
                prop_assert_eq!(decoder.decode(&bytes).unwrap(), envelope);
            }
        }
    }
}
