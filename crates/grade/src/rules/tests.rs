use super::*;
use epaxos_protocol::terms::attributes::{Attributes, Dependencies};
use epaxos_protocol::terms::command::{Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, MessageId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{
    Accept, AcceptReply, Commit, Message, PreAccept, PreAcceptReply,
};

const R: [ReplicaId; 7] = [
    ReplicaId(0),
    ReplicaId(1),
    ReplicaId(2),
    ReplicaId(3),
    ReplicaId(4),
    ReplicaId(5),
    ReplicaId(6),
];

/// A run that a test writes message by message.
struct Run {
    rules: Rules,
    sent: u64,
    found: Vec<String>,
}

/// The first instance of a leader, with a put of `x`.
#[derive(Clone, Copy)]
struct Led(ReplicaId);

impl Led {
    fn id(self) -> InstanceId {
        InstanceId::new(self.0, 0)
    }

    fn command(self) -> Command {
        let name = self.0.to_string();
        Command { request: RequestId::named(&name, 1), operation: Operation::put("x", &name) }
    }
}

fn with(seq: u64, deps: &[Led]) -> Attributes {
    Attributes { seq, deps: deps.iter().map(|led| led.id()).collect::<Dependencies>() }
}

impl Run {
    fn new(scope: Scope, replicas: usize) -> Self {
        Self { rules: Rules::new(scope, Quorums::new(replicas)), sent: 0, found: Vec::new() }
    }

    fn send(&mut self, sender: ReplicaId, to: ReplicaId, message: Message) -> Envelope {
        self.sent += 1;
        let id = MessageId { sender, number: self.sent, copy: 0 };
        let envelope = Envelope { id, to, message, epoch: 0 };
        self.found.extend(self.rules.sent(&envelope).map(|finding| finding.sentence));
        envelope
    }

    fn pass(&mut self, sender: ReplicaId, to: ReplicaId, message: Message) {
        let envelope = self.send(sender, to, message);
        self.rules.delivered(&envelope);
    }

    /// The leader proposes. Each peer replies, and its reply is delivered.
    fn pre_accept(
        &mut self,
        led: Led,
        attributes: Attributes,
        replies: &[(ReplicaId, Attributes)],
    ) {
        self.rules.requested(led.0, &led.command());
        let instance = led.id();
        let ballot = Ballot::initial(led.0);
        for (peer, replied) in replies {
            let payload = Payload::one(led.command());
            self.pass(
                led.0,
                *peer,
                Message::PreAccept(PreAccept { instance, ballot, payload, attributes }),
            );
            let reply = PreAcceptReply { instance, ballot, attributes: *replied };
            self.pass(*peer, led.0, Message::PreAcceptReply(reply));
        }
    }

    fn accept(&mut self, led: Led, attributes: Attributes, voters: &[ReplicaId]) {
        let instance = led.id();
        let ballot = Ballot::initial(led.0);
        for voter in voters {
            let payload = Payload::one(led.command());
            self.pass(
                led.0,
                *voter,
                Message::Accept(Accept { instance, ballot, payload, attributes }),
            );
            self.pass(*voter, led.0, Message::AcceptReply(AcceptReply { instance, ballot }));
        }
    }

    fn commit(&mut self, led: Led, attributes: Attributes) {
        let payload = Payload::one(led.command());
        let commit = Commit { instance: led.id(), payload, attributes, path: Path::Fast };
        self.pass(led.0, R[2], Message::Commit(commit));
    }

    fn answer(&mut self, led: Led) {
        self.found
            .extend(self.rules.answered(led.0, &led.command()).map(|finding| finding.sentence));
    }
}

const FIRST: Attributes = Attributes::FIRST;
const A: Led = Led(R[0]);
const B: Led = Led(R[4]);

#[test]
fn a_commit_and_an_answer_need_their_quorum_in_every_size() {
    // Without content, a majority is enough.
    for (replicas, majority, fast) in [(3, 2, 2), (5, 3, 3), (7, 4, 5)] {
        for (scope, needed) in [(Scope::Messages, majority), (Scope::Log, fast)] {
            for votes in 2..=replicas {
                let mut run = Run::new(scope, replicas);
                let replies: Vec<_> = R[1..votes].iter().map(|peer| (*peer, FIRST)).collect();
                run.pre_accept(A, FIRST, &replies);
                run.answer(A);
                run.commit(A, FIRST);
                let expected = if votes < needed { 2 } else { 0 };
                assert_eq!(run.found.len(), expected, "{votes} of {replicas}: {:?}", run.found);
            }
        }
    }
}

#[test]
fn a_repeated_reply_counts_once() {
    let mut run = Run::new(Scope::Lesson, 5);
    run.pre_accept(A, FIRST, &[(R[1], FIRST), (R[1], FIRST)]);
    run.commit(A, FIRST);
    let expected = "quorum: R0 committed R0.0 with seq=1 deps={} when no Accept had these attributes, \
                    and only {R0 R1} had them; a fast quorum of 5 is 3";
    assert_eq!(run.found, [expected]);
}

#[test]
fn the_fast_path_needs_replies_that_equal_the_decision() {
    let more = with(2, &[B]);
    for (second, decided, is_right) in
        [(more, more, true), (FIRST, more, false), (FIRST, FIRST, false)]
    {
        let mut run = Run::new(Scope::Lesson, 5);
        run.pre_accept(A, FIRST, &[(R[1], more), (R[2], second)]);
        run.commit(A, decided);
        assert_eq!(run.found.is_empty(), is_right, "{:?}", run.found);
    }
}

#[test]
fn the_slow_path_needs_the_union_of_a_majority_and_then_its_votes() {
    let union = with(2, &[B]);
    for (accepted, voters, mistake) in [
        (union, &R[1..3], None),
        (union, &R[1..2], Some("when only {R0 R1} had accepted that; a majority of 5 is 3")),
        (with(1, &[B]), &R[1..3], Some("which is less than R1 replied: seq=2 deps={R4.0}")),
        (with(2, &[]), &R[1..3], Some("which is less than R1 replied: seq=2 deps={R4.0}")),
    ] {
        let mut run = Run::new(Scope::Lesson, 5);
        run.pre_accept(A, FIRST, &[(R[1], union), (R[2], FIRST)]);
        run.accept(A, accepted, voters);
        run.commit(A, accepted);
        assert_eq!(run.found.len(), usize::from(mistake.is_some()), "{:?}", run.found);
        assert!(mistake.is_none_or(|text| run.found[0].contains(text)), "{:?}", run.found);
    }
}

#[test]
fn a_reply_covers_what_its_sender_has_replied_to() {
    for (replied, mistake) in [
        (with(2, &[A]), None),
        (with(9, &[A, Led(R[3])]), None),
        (with(2, &[]), Some("deps: R1 gives R4.0 seq=2 deps={}, although it knows R0.0")),
        (with(1, &[A]), Some("seq: R1 gives R4.0 seq=1 deps={R0.0}, although it knows R0.0")),
    ] {
        let mut run = Run::new(Scope::Log, 5);
        run.pre_accept(A, FIRST, &[(R[1], FIRST)]);
        run.pre_accept(B, FIRST, &[(R[1], replied), (R[2], FIRST)]);
        assert_eq!(run.found.len(), usize::from(mistake.is_some()), "{:?}", run.found);
        assert!(mistake.is_none_or(|text| run.found[0].starts_with(text)), "{:?}", run.found);
    }
}

#[test]
fn seq_exceeds_what_a_replica_has_voted_for() {
    for (seq, expected) in [
        (8, vec![]),
        (
            7,
            vec![
                "seq: R1 gives R4.0 seq=7 deps={R0.0}, although it knows R0.0, which has at least seq=7",
            ],
        ),
    ] {
        let mut run = Run::new(Scope::Log, 5);
        run.pre_accept(A, FIRST, &[(R[1], FIRST), (R[2], with(7, &[]))]);
        run.accept(A, with(7, &[]), &R[1..3]);
        run.pre_accept(B, FIRST, &[(R[1], with(seq, &[A]))]);
        assert_eq!(run.found, expected);
    }
}

#[test]
fn replies_without_content_count_only_for_earlier_requests() {
    let mut run = Run::new(Scope::Messages, 3);
    run.pre_accept(A, FIRST, &[(R[1], FIRST)]);
    let later =
        Command { request: RequestId::named("later", 1), operation: Operation::put("y", "1") };
    run.rules.requested(R[0], &later);
    run.answer(A);
    assert_eq!(run.found, [""; 0]);
    let early = run.rules.answered(R[0], &later).unwrap().sentence;
    assert!(
        early.starts_with("quorum: R0 answered put y 1 with only the votes of {R0}"),
        "{early}"
    );
}

#[test]
fn every_other_replica_is_owed_a_commit() {
    for (scope, expected) in [
        (Scope::Messages, "R0 sent no Commit for its last request to {R1}"),
        (Scope::Log, "no Commit of R0.0 was sent to {R1}"),
    ] {
        let mut run = Run::new(scope, 3);
        run.pre_accept(A, FIRST, &[(R[1], FIRST)]);
        run.commit(A, FIRST);
        assert_eq!(run.rules.missing_commit().unwrap().sentence, expected);
    }
}
