//! Messages of later epochs, and those that change the members.

use super::*;
use crate::net::formats::bytes::{StreamDecoder, StreamEncoder};
use crate::net::formats::stored::{decode_membership, encode_membership};
use epaxos_protocol::terms::epoch::{Epoch, Incarnation, Member, Membership, Seal, Standing};
use epaxos_protocol::terms::message::ChangeMessage;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, ReplicaSet};

const BALLOT: Ballot = Ballot { round: 2, replica: ReplicaId(6) };

/// Seven replicas have shrunk to five.
fn epoch() -> Arc<Epoch> {
    let mut members = vec![Member::default(); 5];
    members[2] = Member { endpoint: "c:7000".into(), incarnation: Incarnation(u128::MAX) };
    let cut = [InstanceId::new(ReplicaId(6), 4)].into_iter().collect();
    Membership::FOUNDER.successor(7, members, &cut).into()
}

fn changes() -> Vec<Envelope> {
    let (ballot, limit) = (BALLOT, epoch().cut());
    let messages = [
        ChangeMessage::Seal { ballot, wanted: epoch().members.clone() },
        ChangeMessage::SealReply { ballot, limit: Dependencies::NONE, vote: None },
        ChangeMessage::SealReply { ballot, limit, vote: Some((ballot, epoch())) },
        ChangeMessage::Close { ballot, next: epoch() },
        ChangeMessage::CloseReply { ballot },
        ChangeMessage::Closed { next: epoch() },
        ChangeMessage::Started { epoch: epoch(), started: ReplicaSet::all(5) },
        ChangeMessage::FetchEpoch,
    ];
    let id = MessageId { sender: BALLOT.replica, number: 1, copy: 0 };
    let envelope = |it| Envelope { id, to: READER.me, message: Message::Change(it), epoch: 0 };
    messages.map(Box::new).map(envelope).into()
}

fn pass(writer: MessageCodec, reader: MessageCodec, envelope: &Envelope) -> Option<Envelope> {
    StreamDecoder::new(reader).decode(&StreamEncoder::new(writer).encode(envelope)).ok()
}

#[test]
fn changes_pass_whatever_the_configured_size() {
    for envelope in changes() {
        assert_eq!(decode(encode(envelope.clone())), Ok(envelope));
    }
}

proptest! {
    #[test]
    fn later_epochs_pass_whatever_the_configured_size(first in envelope(), epoch in 1..COUNT_MAX) {
        let later = Envelope { epoch, ..first.clone() };
        for replicas in CLUSTER_SIZES {
            let [writer, reader] = [WRITER, READER].map(|it| MessageCodec { replicas, ..it });
            prop_assert_eq!(pass(writer, READER, &later), Some(later.clone()));
            prop_assert_eq!(pass(WRITER, reader, &later), Some(later.clone()));
        }
        let membership = Some(Membership::joining(Incarnation(1)).into());
        let joiner = MessageCodec::for_state(READER.me, &Durable { membership, ..Durable::new(7) });
        prop_assert_eq!(pass(WRITER, joiner, &first), Some(first));
    }

    #[test]
    fn damaged_changes_are_rejected_or_valid(
        envelope in prop::sample::select(changes()),
        place: prop::sample::Index,
        byte: u8,
    ) {
        let mut bytes = encode(envelope).encode_to_vec();
        *place.get_mut(&mut bytes) = byte;
        check(&bytes)?;
    }
}

#[test]
fn impossible_epochs_are_rejected_with_a_reason() {
    let reason = |damage: fn(&mut wire::Epoch, &mut Vec<u32>)| {
        let (mut epoch, mut started) = (wire::Epoch::from(&*epoch()), vec![0]);
        damage(&mut epoch, &mut started);
        let kind = Some(wire::change::Kind::Started(wire::Started { epoch: Some(epoch), started }));
        ChangeMessage::try_from(wire::Change { kind }).unwrap_err().to_string()
    };
    for (reason, expected) in [
        (reason(|it, _| it.number = 0), "epoch 0 is impossible"),
        (reason(|it, _| it.number = u64::MAX), "is impossible"),
        (reason(|it, _| it.previous_size = u32::MAX), "epoch 1 is impossible"),
        (reason(|it, _| it.earlier.truncate(6)), "epoch 1 is impossible"),
        (reason(|it, _| it.earlier.resize(10, 0)), "has 10 dependencies"),
        (reason(|it, _| it.earlier[0] = i64::MAX), "is too large"),
        (reason(|it, _| it.members.truncate(4)), "replicas, not 4"),
        (reason(|it, _| it.members[0].endpoint = "a".repeat(301)), "301 bytes, more than 300"),
        (reason(|it, _| it.members[0].incarnation.clear()), "not a hexadecimal number"),
        (reason(|it, _| it.members[2].incarnation.push('f')), "at most 32 digits"),
        (reason(|_, started| started.push(5)), "names replica 5, but the last replica is R4"),
    ] {
        assert!(reason.contains(expected), "{reason}");
    }
    let late = decode(wire::Envelope { epoch: COUNT_MAX, ..valid_message() });
    assert_eq!(late, Err(InvalidMessage::TooLarge { what: "epoch", found: COUNT_MAX }));
}

#[test]
fn a_name_may_return_on_a_stream_with_other_commands() {
    let (mut encoder, mut decoder) = (StreamEncoder::new(WRITER), StreamDecoder::new(READER));
    for epoch in [0, 1, 1, 0] {
        let mut envelope = Envelope { epoch, ..decode(valid_message()).unwrap() };
        let Message::PreAccept(proposal) = &mut envelope.message else { panic!("{envelope}") };
        let request = RequestId::named("ann", epoch);
        proposal.payload = Payload::one(Command { request, operation: Operation::get("x") });
        assert_eq!(decoder.decode(&encoder.encode(&envelope)), Ok(envelope));
    }
}

#[test]
fn each_standing_keeps_its_form() {
    let joining = Membership::joining(Incarnation(u128::MAX));
    let seal = Some(Box::new(Seal {
        limit: epoch().cut(),
        promised: BALLOT,
        wanted: epoch().members.clone(),
        vote: Some((BALLOT, epoch())),
        decision: Some(epoch()),
    }));
    let removed = Membership { standing: Standing::Removed(epoch()), seal, ..Membership::FOUNDER };
    for own in [Membership::FOUNDER, joining.starting(ReplicaId(2), epoch()), joining, removed] {
        assert_eq!(decode_membership(&encode_membership(&own)), Some(own));
    }
    assert_eq!(decode_membership(&[]), None, "no bytes must not make a founder");
}
