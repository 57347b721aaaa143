mod epochs;
mod sizes;

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;
use prost::Message as _;

use super::*;
use crate::net::formats::limits::{KEY_MAX, VALUE_MAX};
use epaxos_protocol::state::validity::ClusterRange;
use epaxos_protocol::terms::command::Outcome;
use epaxos_protocol::terms::instance::{Phase, Proposal};
use epaxos_protocol::terms::message::{
    Conflict, FetchSnapshot, Nack, Recover, RecoverReply, SnapshotContent, SnapshotPart,
    SnapshotProgress, Validate, ValidateReply, Waiting,
};
use epaxos_protocol::terms::stored_writes::{ClientNumbers, RecentWrite, StoredWrites};

const REPLICAS: usize = 5;

/// R1 sends to R3, in a cluster of five replicas.
const WRITER: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: REPLICAS };
const READER: MessageCodec = MessageCodec { me: ReplicaId(3), replicas: REPLICAS };

/// Encodes a message on a new stream.
fn encode(envelope: Envelope) -> wire::Envelope {
    let bytes = WRITER.write(envelope, &mut DictionaryEncoder::default()).encode_to_vec();
    wire::Envelope::decode(&bytes[..]).expect("an encoded message can be decoded")
}

/// Decodes a message on a new stream.
fn decode(envelope: wire::Envelope) -> Result<Envelope, InvalidMessage> {
    READER.read(envelope, &mut DictionaryDecoder::default())
}

fn replica() -> impl Strategy<Value = ReplicaId> {
    (0..5_u8).prop_map(ReplicaId)
}

fn instance() -> impl Strategy<Value = InstanceId> {
    (replica(), 0..SLOT_LIMIT).prop_map(|(replica, slot)| InstanceId { replica, slot })
}

fn ballot() -> impl Strategy<Value = Ballot> {
    (0..ROUND_LIMIT, replica()).prop_map(|(round, replica)| Ballot { round, replica })
}

fn attributes() -> impl Strategy<Value = Attributes> {
    (0..SLOT_LIMIT, vec(instance(), 0..6))
        .prop_map(|(seq, deps)| Attributes { seq, deps: deps.into_iter().collect() })
}

fn operation() -> impl Strategy<Value = Operation> {
    let key = || ".{1,9}".prop_map(epaxos_protocol::terms::command::Key::from);
    prop_oneof![
        (key(), vec(any::<u8>(), 0..20)).prop_map(|(key, value)| Operation::Put(key, value.into())),
        key().prop_map(Operation::Get),
        key().prop_map(Operation::Delete),
    ]
}

fn command() -> impl Strategy<Value = Command> {
    let client = prop_oneof![
        ".{1,9}".prop_map(|name| Client::Named(name.into())),
        replica().prop_map(Client::Anonymous),
    ];
    (client, any::<u64>(), operation()).prop_map(|(client, number, operation)| Command {
        request: RequestId { client, number },
        operation,
    })
}

fn payload() -> impl Strategy<Value = Payload> {
    prop_oneof![
        Just(Payload::Noop),
        vec(command(), 1..5).prop_map(|commands| Payload::Commands(commands.into())),
    ]
}

fn message() -> impl Strategy<Value = Message> {
    let parts = (0..13, instance(), ballot(), payload(), attributes(), any::<bool>());
    let valid = parts.prop_map(|(kind, mut instance, mut ballot, payload, attributes, fast)| {
        if kind == 0 {
            // Only the command leader sends a PreAccept.
            instance.replica = WRITER.me;
        }
        if ballot.is_initial() && payload == Payload::Noop {
            // Only recovering replicas propose a no-op.
            ballot.round = 1;
        }
        if ballot.is_initial() {
            ballot.replica = instance.replica;
        }
        let others = attributes.deps.iter().filter(|last| last.replica != instance.replica);
        let attributes = Attributes { deps: others.collect(), ..attributes };
        (kind, instance, ballot, payload, attributes, fast)
    });
    valid.prop_map(|(kind, instance, ballot, payload, attributes, fast)| match kind {
        0 => Message::PreAccept(PreAccept { instance, ballot, payload, attributes }),
        1 => Message::PreAcceptReply(PreAcceptReply { instance, ballot, attributes }),
        2 => Message::Accept(Accept { instance, ballot, payload, attributes }),
        3 => Message::AcceptReply(AcceptReply { instance, ballot }),
        4 => {
            let path = if fast { Path::Fast } else { Path::Recovery };
            Message::Commit(Commit { instance, payload, attributes, path })
        }
        5 => Message::Recover(Recover { instance, ballot }),
        6 => Message::RecoverReply(Box::new(RecoverReply {
            instance,
            ballot,
            phase: if fast { Phase::PreAccepted } else { Phase::Accepted },
            accepted_ballot: if fast { Ballot::initial(instance.replica) } else { ballot },
            payload: Some(payload.clone()),
            attributes,
            initial: fast.then_some(Proposal { payload, attributes }),
        })),
        7 => {
            let proposal = Proposal { payload, attributes };
            Message::Validate(Validate { instance, ballot, proposal })
        }
        8 => {
            let conflicts = vec![Conflict { instance, committed: fast }];
            Message::ValidateReply(ValidateReply { instance, ballot, conflicts })
        }
        9 => Message::Waiting(Waiting { instance, holders: 3 }),
        10 => Message::Nack(Nack { instance, ballot }),
        11 => Message::FetchSnapshot(FetchSnapshot { instance, number: 7, part: 2 }),
        _ => {
            let path = if fast { Path::Fast } else { Path::Slow };
            let executed = Commit { instance, payload, attributes, path };
            Message::SnapshotPart(Box::new(snapshot_part(executed, fast)))
        }
    })
}

/// Returns a part of a snapshot with one item of each kind. Only the first part has the progress.
fn snapshot_part(executed: Commit, is_first: bool) -> SnapshotPart {
    let prefixes = executed.attributes.deps;
    let progress = SnapshotProgress { truncated: prefixes, executed_by: vec![prefixes; REPLICAS] };
    let writes = StoredWrites {
        key: "x".into(),
        recent: vec![RecentWrite {
            client: "alice".into(),
            number: 9,
            digest: u64::MAX,
            result: None,
        }],
        older: vec![ClientNumbers { client: "bob".into(), ranges: vec![(1, 3), (5, 5)], since: 4 }],
        count: 4,
        floor: Some(2),
    };
    SnapshotPart {
        instance: executed.instance,
        number: 7,
        part: u32::from(!is_first),
        parts: 2,
        content: SnapshotContent {
            progress: is_first.then_some(progress),
            executed: vec![executed],
            values: vec![("x".into(), vec![0, 255].into())],
            writes: vec![writes],
        },
    }
}

fn envelope() -> impl Strategy<Value = Envelope> {
    (any::<u64>(), any::<u32>(), message()).prop_map(|(number, copy, message)| Envelope {
        id: MessageId { sender: WRITER.me, number, copy },
        to: READER.me,
        message,
        epoch: 0,
    })
}

proptest! {
    #[test]
    fn messages_survive_encoding_and_decoding(envelope in envelope()) {
        let bytes = encode(envelope.clone()).encode_to_vec();
        let read = decode(wire::Envelope::decode(&bytes[..]).unwrap());
        prop_assert_eq!(read, Ok(envelope));
    }

    #[test]
    fn operations_and_outcomes_survive_conversion(
        operation in operation(),
        value in vec(any::<u8>(), 0..9),
    ) {
        prop_assert_eq!(super::operation(read_operation(Some((&operation).into()))), Ok(operation));
        for outcome in [
            Outcome::Written,
            Outcome::NotFound,
            Outcome::Unknown,
            Outcome::Found(value.into()),
        ] {
            let wire = wire::propose_response::Outcome::from(outcome.clone());
            prop_assert_eq!(Outcome::from(wire), outcome);
        }
    }

    /// After random changes to its bytes, a message is rejected with an explanation, or decodes to
    /// a message that a replica could have sent.
    #[test]
    fn damaged_messages_are_rejected_or_valid(
        envelope in envelope(),
        damage in vec((any::<prop::sample::Index>(), any::<u8>()), 1..6),
    ) {
        let mut bytes = encode(envelope).encode_to_vec();
        for (place, byte) in damage {
            let place = place.index(bytes.len());
            bytes[place] = byte;
        }
        check(&bytes)?;
    }

    #[test]
    fn random_bytes_are_rejected_or_valid(bytes in vec(any::<u8>(), 0..200)) {
        check(&bytes)?;
    }
}

#[test]
fn attributes_are_valid_up_to_their_limits() {
    let instance = InstanceId::new(READER.me, 7);
    let other = |slot| InstanceId::new(WRITER.me, slot);
    for (seq, dependency, is_valid) in [
        (Attributes::SEQ_MAX, other(SLOT_LIMIT - 1), true),
        (Attributes::SEQ_MAX + 1, other(0), false),
        (1, other(SLOT_LIMIT), false),
        (1, instance, false),
    ] {
        let attributes = Attributes { seq, deps: [dependency].into_iter().collect() };
        let reply = PreAcceptReply { instance, ballot: Ballot::initial(READER.me), attributes };
        let id = MessageId { sender: WRITER.me, number: 0, copy: 0 };
        let wire = encode(Envelope {
            id,
            to: READER.me,
            message: Message::PreAcceptReply(reply),
            epoch: 0,
        });
        assert_eq!(decode(wire).is_ok(), is_valid, "{attributes}");
    }
}

fn check(bytes: &[u8]) -> Result<(), TestCaseError> {
    let Ok(wire) = wire::Envelope::decode(bytes) else { return Ok(()) };
    match decode(wire) {
        Ok(envelope) => {
            prop_assert!(envelope.to == READER.me && envelope.id.sender != READER.me);
            let size = if envelope.epoch == 0 { REPLICAS } else { REPLICAS_MAX };
            let is_valid = match envelope.message.change() {
                Some(change) => ClusterRange(REPLICAS_MAX).change(change),
                None => envelope.message.instance().replica.index() < size,
            };
            prop_assert!(is_valid);
            let again = decode(encode(envelope.clone()));
            prop_assert_eq!(again, Ok(envelope));
        }
        Err(error) => {
            let sentence = error.to_string();
            prop_assert!(!sentence.is_empty() && !sentence.contains('\n'));
        }
    }
    Ok(())
}

/// Returns a valid PreAccept.
fn valid_message() -> wire::Envelope {
    let instance = InstanceId::new(WRITER.me, 7);
    let ballot = Ballot::initial(WRITER.me);
    let request = RequestId::named("ann", 1);
    let payload = Payload::one(Command { request, operation: Operation::put("x", "1") });
    let attributes = Attributes::FIRST;
    let message = Message::PreAccept(PreAccept { instance, ballot, payload, attributes });
    let id = MessageId { sender: WRITER.me, number: 0, copy: 0 };
    encode(Envelope { id, to: READER.me, message, epoch: 0 })
}

/// Returns the error message for the valid message after a change.
fn error_after(change: impl FnOnce(&mut wire::Envelope)) -> String {
    let mut envelope = valid_message();
    change(&mut envelope);
    decode(envelope).expect_err("the change makes the message invalid").to_string()
}

/// The same for a change to the PreAccept in the envelope.
fn pre_accept_error(change: impl FnOnce(&mut wire::PreAccept)) -> String {
    error_after(|envelope| match &mut envelope.message {
        Some(wire::envelope::Message::PreAccept(message)) => change(message),
        _ => unreachable!("the valid message is a PreAccept"),
    })
}

fn command_error(change: impl FnOnce(&mut wire::Command)) -> String {
    batch_error(|commands| change(&mut commands[0]))
}

fn batch_error(change: impl FnOnce(&mut Vec<wire::Command>)) -> String {
    pre_accept_error(|message| match &mut message.payload.as_mut().unwrap().kind {
        Some(wire::payload::Kind::Batch(bytes)) => {
            let mut batch = wire::Batch::decode(&bytes[..]).unwrap();
            change(&mut batch.commands);
            *bytes = batch.encode_to_vec().into();
        }
        _ => unreachable!("the valid payload is a batch"),
    })
}

#[test]
fn errors_in_envelopes_are_explained() {
    decode(valid_message()).unwrap();
    let sentences = [
        error_after(|envelope| envelope.id = None),
        error_after(|envelope| envelope.id.as_mut().unwrap().sender = 5),
        error_after(|envelope| envelope.id.as_mut().unwrap().sender = 257),
        error_after(|envelope| envelope.id.as_mut().unwrap().sender = 3),
        error_after(|envelope| envelope.id.as_mut().unwrap().sender = 2),
        error_after(|envelope| envelope.to = 0),
        error_after(|envelope| envelope.message = None),
    ];
    let expected = [
        "the message id is missing",
        "the sender is replica 5, but the last replica is R4",
        "the sender is replica 257, but the last replica is R4",
        "the message claims to come from R3, which is this replica",
        "R2 sent a PreAccept for R1.7, but is not its command leader",
        "the message is addressed to replica 0, but this is R3",
        "the message is missing",
    ];
    assert_eq!(sentences, expected);
}

#[test]
fn errors_in_messages_are_explained() {
    let deps = |deps| pre_accept_error(|message| message.attributes.as_mut().unwrap().deps = deps);
    let sentences = [
        pre_accept_error(|message| message.instance = None),
        pre_accept_error(|message| message.instance.as_mut().unwrap().replica = 5),
        pre_accept_error(|message| message.instance.as_mut().unwrap().slot = 1 << 48),
        pre_accept_error(|message| message.ballot.as_mut().unwrap().replica = 300),
        pre_accept_error(|message| message.ballot.as_mut().unwrap().round = u32::MAX),
        pre_accept_error(|message| message.attributes.as_mut().unwrap().seq = u64::MAX),
        deps(vec![-1; 4]),
        deps(vec![-1; 6]),
        deps(vec![-1, -2, -1, -1, -1]),
        deps(vec![i64::MIN, -1, -1, -1, -1]),
        deps(vec![i64::MAX, -1, -1, -1, -1]),
        deps(vec![-1, 7, -1, -1, -1]),
        pre_accept_error(|message| message.ballot.as_mut().unwrap().replica = 4),
    ];
    let expected = [
        "the instance is missing",
        "the instance names replica 5, but the last replica is R4",
        "the slot 281474976710656 is too large",
        "the ballot names replica 300, but the last replica is R4",
        "the round 4294967295 is too large",
        "the seq 18446744073709551615 is too large",
        "the message has 4 dependencies, but the cluster has 5 replicas",
        "the message has 6 dependencies, but the cluster has 5 replicas",
        "the dependency -2 is neither a slot nor -1",
        "the dependency -9223372036854775808 is neither a slot nor -1",
        "the dependency 9223372036854775807 is too large",
        "R1.7 depends on itself",
        "the initial ballot of R1.7 names R4, which is not its command leader",
    ];
    assert_eq!(sentences, expected);
    assert_eq!(path(0).unwrap_err().to_string(), "the path 0 is unknown");
}

/// With any of these replies, a recovering replica would propose commands that no replica has, or
/// contradict itself.
#[test]
fn errors_in_recovery_replies_are_explained() {
    let error = |change: fn(&mut RecoverReply)| {
        let instance = InstanceId::new(ReplicaId(0), 3);
        let mut reply = RecoverReply {
            instance,
            ballot: Ballot { round: 2, replica: READER.me },
            phase: Phase::Accepted,
            accepted_ballot: Ballot { round: 1, replica: ReplicaId(2) },
            payload: Some(Payload::Noop),
            attributes: Attributes::NONE,
            initial: None,
        };
        change(&mut reply);
        let id = MessageId { sender: WRITER.me, number: 0, copy: 0 };
        let message = Message::RecoverReply(Box::new(reply));
        let read = decode(encode(Envelope { id, to: READER.me, message, epoch: 0 }));
        read.map_err(|error| error.to_string()).err()
    };
    assert_eq!(error(|_| {}), None);
    let sentences = [
        error(|reply| reply.payload = None),
        error(|reply| reply.phase = Phase::PreAccepted),
        error(|reply| reply.accepted_ballot.round = 3),
        error(|reply| {
            reply.phase = Phase::PreAccepted;
            reply.accepted_ballot = Ballot::initial(reply.instance.replica);
        }),
    ];
    let expected = [
        "the payload is missing",
        "a vote on R0.3 in b1.R2 contradicts the phase pre-accepted in b2.R3",
        "a vote on R0.3 in b3.R2 contradicts the phase accepted in b2.R3",
        "the proposal is missing",
    ];
    assert_eq!(sentences.map(Option::unwrap_or_default), expected);
}

#[test]
fn errors_in_payloads_are_explained() {
    let put = |key: usize, value: usize| {
        let put = Operation::Put("k".repeat(key).into(), vec![0; value].into());
        Some((&put).into())
    };
    let client = |client| command_error(|command| command.client = client);
    let name = |name: &str| client(Some(wire::command::Client::Identity(name.to_owned())));
    let many =
        |commands: &mut Vec<wire::Command>, count| *commands = vec![commands[0].clone(); count];
    let sentences = [
        pre_accept_error(|message| message.payload = Some(wire::Payload { kind: None })),
        pre_accept_error(|message| {
            let kind = Some(wire::payload::Kind::Noop(wire::Noop {}));
            message.payload = Some(wire::Payload { kind });
        }),
        pre_accept_error(|message| {
            let kind = Some(wire::payload::Kind::Earlier(0));
            message.payload = Some(wire::Payload { kind });
        }),
        batch_error(Vec::clear),
        batch_error(|commands| many(commands, 1025)),
        batch_error(|commands| {
            commands[0].operation = put(1, VALUE_MAX);
            many(commands, 9);
        }),
        command_error(|command| command.operation = None),
        command_error(|command| command.operation = put(0, 0)),
        command_error(|command| command.operation = put(KEY_MAX + 1, 0)),
        command_error(|command| command.operation = put(1, VALUE_MAX + 1)),
        client(None),
        client(Some(wire::command::Client::AnonymousAt(5))),
        name(""),
        name(&"n".repeat(257)),
    ];
    let expected = [
        "the payload is missing",
        "the command leader of R1.7 proposes a no-op, which only recovery may do",
        "the commands of R1.7 are not in the dictionary of this stream",
        "the batch is empty",
        "the batch has 1025 commands, more than 1024",
        "the batch has 9437193 bytes of keys and values, more than 8388608",
        "the operation is missing",
        "the key is empty",
        "the key has 4097 bytes, more than 4096",
        "the value has 1048577 bytes, more than 1048576",
        "the client is missing",
        "the client names replica 5, but the last replica is R4",
        "the client name is empty",
        "the client name has 257 bytes, more than 256",
    ];
    assert_eq!(sentences, expected);
    assert_eq!(BTreeSet::from(expected).len(), expected.len());
}

#[test]
fn only_a_name_and_a_number_together_identify_a_request() {
    let get = || Ok(Operation::get("x"));
    let request =
        |name: &str, number| ClientRequest::read(name.to_owned(), number, get()).unwrap().id;
    assert_eq!(request("", None), None);
    assert_eq!(request("", Some(3)), None);
    assert_eq!(request("ann", None), None);
    assert_eq!(request("ann", Some(0)), Some(RequestId::named("ann", 0)));
}
