//! The largest legal states fit into the messages that carry them.

use super::*;
use crate::net::formats::limits::{
    BATCH_BYTES_MAX, BATCH_MAX, CONFLICTS_MAX, IDENTITY_MAX, MESSAGE_MAX,
};
use epaxos_protocol::util::thresholds::Threshold;

const INSTANCE: InstanceId = InstanceId { replica: WRITER.me, slot: SLOT_LIMIT - 1 };
const BALLOT: Ballot = Ballot { round: ROUND_LIMIT - 1, replica: READER.me };

/// Returns a message as its receiver reads it.
fn transmit(message: Message) -> Message {
    let id = MessageId { sender: WRITER.me, number: u64::MAX, copy: u32::MAX };
    let written = encode(Envelope { id, to: READER.me, message, epoch: 0 });
    assert!(written.encoded_len() <= MESSAGE_MAX, "{} bytes", written.encoded_len());
    decode(written).unwrap().message
}

fn reply_with_batch(bytes: usize) -> RecoverReply {
    let client = Client::Named("c".repeat(IDENTITY_MAX).into());
    let operation = Operation::put("k", &"v".repeat(bytes / BATCH_MAX - 1));
    let command = |number| Command {
        request: RequestId { client: client.clone(), number: u64::MAX - number as u64 },
        operation: operation.clone(),
    };
    let payload = Payload::Commands((0..BATCH_MAX).map(command).collect::<Vec<_>>().into());
    let attributes = Attributes::default();
    RecoverReply {
        instance: INSTANCE,
        ballot: BALLOT,
        phase: Phase::PreAccepted,
        accepted_ballot: Ballot { round: 0, replica: INSTANCE.replica },
        payload: Some(payload.clone()),
        attributes,
        initial: Some(Proposal { payload, attributes }),
    }
}

#[test]
fn a_reply_to_recover_repeats_its_commands_only_while_they_fit() {
    for (bytes, copies) in [(BATCH_BYTES_MAX / 8 * 7, 2), (BATCH_BYTES_MAX, 1)] {
        let reply = reply_with_batch(bytes);
        assert_eq!(WRITER.write_recover_reply(&reply).encoded_len() / bytes, copies);
        let message = Message::RecoverReply(Box::new(reply));
        assert!(transmit(message.clone()) == message);
    }
}

#[test]
fn a_reply_to_validate_keeps_all_conflicts_or_a_committed_one() {
    let reply = |conflicts: Vec<_>| {
        let reply = ValidateReply { instance: INSTANCE, ballot: BALLOT, conflicts };
        Message::ValidateReply(reply)
    };
    let conflict = |number: usize, committed| Conflict {
        instance: InstanceId::new(ReplicaId(4), SLOT_LIMIT - 1 - number as u64),
        committed,
    };
    let with_one_committed = |count| (0..count).map(|it| conflict(it, it == 7)).collect();
    let short = reply(with_one_committed(100_000));
    assert!(transmit(short.clone()) == short);
    assert_eq!(transmit(reply(with_one_committed(102_000))), reply(vec![conflict(7, true)]));

    // An instance counts at least 768 bytes of the backlog.
    assert!(CONFLICTS_MAX as u64 * 768 > Threshold::BacklogBytes.default_value());
    let undecided = reply((0..CONFLICTS_MAX).map(|it| conflict(it, false)).collect());
    assert!(transmit(undecided.clone()) == undecided);
}
