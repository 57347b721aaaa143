//! Repeated requests have one effect and one answer.

use std::time::Duration;

use epaxos_protocol::event::{Event, Reply};
use epaxos_protocol::replica::{Input, Options, Output, REMEMBERED_WRITES, Replica, ReplyOn};
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::command::{
    Command, Key, Operation, Outcome, RequestId, StateMachine, Value,
};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_server::ClusterOptions;
use epaxos_server::client::NamedClient;
use tonic::Code;

use epaxos_testkit::live::start_embedded;
use epaxos_testkit::wire;
use epaxos_testkit::wire::kv_client::KvClient;

/// Three replicas whose messages arrive immediately or are held.
struct Trio {
    replicas: Vec<Replica<CountingStore>>,
    now: Time,
    connected: bool,
    /// A replica whose incoming messages are held.
    isolated: Option<ReplicaId>,
    queue: Vec<(ReplicaId, Input)>,
    replies: Vec<(ReplicaId, Reply)>,
    events: Vec<Event>,
}

/// A store that counts the applied operations.
#[derive(Debug, Default)]
struct CountingStore {
    store: Store,
    applied: usize,
}

impl StateMachine for CountingStore {
    fn apply(&mut self, operation: &Operation) -> Outcome {
        self.applied += 1;
        self.store.apply(operation)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.store.contents()
    }

    fn from_contents(contents: Vec<(Key, Value)>) -> Self {
        Self { store: Store::from_contents(contents), applied: 0 }
    }
}

impl Trio {
    fn new() -> Self {
        let replica = |id| Replica::new(Options::textbook(id, 3), CountingStore::default());
        Self {
            replicas: ReplicaId::all(3).map(replica).collect(),
            now: Time::default(),
            connected: true,
            isolated: None,
            queue: Vec::new(),
            replies: Vec::new(),
            events: Vec::new(),
        }
    }

    fn propose(&mut self, at: u8, request: &RequestId, operation: Operation) {
        let command = Command { request: request.clone(), operation };
        self.step(ReplicaId(at), Input::Propose(vec![command]));
    }

    fn step(&mut self, at: ReplicaId, input: Input) {
        self.process(at, input);
        self.deliver_all();
    }

    fn deliver_all(&mut self) {
        let next = |it: &Self| it.queue.iter().position(|(to, _)| Some(*to) != it.isolated);
        while self.connected
            && let Some(next) = next(self)
        {
            let (at, input) = self.queue.remove(next);
            self.process(at, input);
        }
    }

    fn process(&mut self, at: ReplicaId, input: Input) {
        self.now = self.now + Duration::from_micros(10);
        let mut out = Vec::new();
        self.replicas[at.index()].step(self.now, input, &mut out);
        for output in out {
            match output {
                Output::Send { to, message, .. } => {
                    self.queue.push((to, Input::Receive { from: at, message }));
                }
                Output::Reply(reply) => self.replies.push((at, reply)),
                Output::Observe(event) => self.events.push(*event),
                Output::Deviate(_) => {}
            }
        }
    }

    /// Returns the answers, each with the replica that gave it.
    fn answers(&self) -> Vec<(u8, Outcome)> {
        self.replies.iter().map(|(at, reply)| (at.0, reply.outcome.clone())).collect()
    }

    fn repeats(&self) -> usize {
        self.events.iter().filter(|event| matches!(event, Event::Repeated { .. })).count()
    }

    fn applied(&self) -> Vec<usize> {
        self.replicas.iter().map(|replica| replica.machine().applied).collect()
    }
}

fn found(value: &str) -> Outcome {
    Outcome::Found(value.as_bytes().into())
}

#[test]
fn a_request_repeated_after_its_answer_gets_the_same_answer() {
    let mut trio = Trio::new();
    let read = RequestId::named("alice", 2);
    trio.propose(0, &RequestId::named("alice", 1), Operation::put("x", "1"));
    trio.propose(0, &read, Operation::get("x"));
    trio.propose(1, &RequestId::named("bob", 1), Operation::put("x", "2"));
    trio.propose(0, &read, Operation::get("x"));
    let expected = [(0, Outcome::Written), (0, found("1")), (1, Outcome::Written), (0, found("1"))];
    assert_eq!(trio.answers(), expected);
    assert_eq!(trio.repeats(), 1);
    assert_eq!(trio.applied(), [3, 3, 3]);
}

#[test]
fn repeating_an_open_request_creates_no_second_instance() {
    let mut trio = Trio::new();
    trio.connected = false;
    let request = RequestId::named("alice", 1);
    trio.propose(0, &request, Operation::put("x", "1"));
    trio.propose(0, &request, Operation::put("x", "1"));
    assert_eq!(trio.repeats(), 1);
    assert_eq!(trio.replicas[0].durable().next_slot, 1);

    // The replica answers once. Its host knows all clients that wait for the request.
    trio.connected = true;
    trio.deliver_all();
    assert_eq!(trio.answers(), [(0, Outcome::Written)]);
}

#[test]
fn a_request_repeated_at_another_replica_has_no_second_effect() {
    let mut trio = Trio::new();
    trio.connected = false;
    let request = RequestId::named("alice", 1);
    trio.propose(0, &request, Operation::put("x", "1"));
    trio.propose(2, &request, Operation::put("x", "1"));
    trio.connected = true;
    trio.deliver_all();
    assert_eq!(trio.answers().len(), 2, "both replicas answer their client");
    assert_eq!(trio.applied(), [1, 1, 1]);
}

#[test]
fn the_same_request_twice_in_one_batch_is_one_command() {
    let mut trio = Trio::new();
    let command =
        Command { request: RequestId::named("alice", 1), operation: Operation::put("x", "1") };
    trio.step(ReplicaId(0), Input::Propose(vec![command.clone(), command]));
    assert_eq!(trio.answers(), [(0, Outcome::Written)]);
    assert_eq!(trio.applied(), [1, 1, 1]);
}

/// A client that restarts its numbering uses a number twice. These are two requests. If the
/// replicas ignored one of them because of its name, different replicas could ignore different
/// ones.
#[test]
fn one_number_with_two_operations_means_two_requests() {
    let mut trio = Trio::new();
    trio.connected = false;
    let request = RequestId::named("alice", 1);
    trio.propose(0, &request, Operation::put("x", "1"));
    trio.propose(1, &request, Operation::put("y", "1"));
    trio.connected = true;
    trio.deliver_all();
    assert_eq!(trio.applied(), [2, 2, 2]);
    let all_stores: Vec<_> = trio.replicas.iter().map(|replica| &replica.machine().store).collect();
    assert!(all_stores[0] == all_stores[1] && all_stores[1] == all_stores[2], "{all_stores:?}");
    assert_eq!(trio.answers().len(), 2);
}

/// Returns the value of x at each replica.
fn values_of_x(trio: &Trio) -> Vec<Option<String>> {
    let value = |replica: &Replica<CountingStore>| {
        replica.machine().store.get("x").map(|value| String::from_utf8_lossy(value).into_owned())
    };
    trio.replicas.iter().map(value).collect()
}

/// Writes x with other clients, as often as necessary for the replicas to forget earlier requests.
fn exceed_remembered_writes(trio: &mut Trio, at: u8, from: u64) {
    for number in from..from + REMEMBERED_WRITES as u64 {
        trio.propose(at, &RequestId::named("bob", number), Operation::put("x", "later"));
    }
}

#[test]
fn a_write_repeated_too_late_has_no_effect_and_an_unknown_outcome() {
    let mut trio = Trio::new();
    let first = RequestId::named("alice", 1);
    trio.propose(0, &first, Operation::put("x", "first"));
    for number in 0..REMEMBERED_WRITES as u64 - 1 {
        trio.propose(1, &RequestId::named("bob", number), Operation::put("x", "later"));
    }
    trio.propose(2, &first, Operation::put("x", "first"));
    assert_eq!(
        trio.answers().last(),
        Some(&(2, Outcome::Written)),
        "the replica still remembers the request"
    );
    trio.propose(1, &RequestId::named("bob", 1000), Operation::put("x", "later"));
    let next_slot = trio.replicas[2].durable().next_slot;
    for at in [2, 0, 1, 2] {
        trio.propose(at, &first, Operation::put("x", "first"));
        assert_eq!(trio.answers().last(), Some(&(at, Outcome::Unknown)));
    }
    assert_eq!(
        trio.replicas[2].durable().next_slot,
        next_slot,
        "the repetition creates no instance"
    );
    assert_eq!(trio.applied(), [REMEMBERED_WRITES + 1; 3]);
    assert_eq!(values_of_x(&trio), vec![Some("later".to_owned()); 3]);
}

/// R2 receives no messages, so it proposes the repeated request again. Of the two instances, the
/// first one takes effect and answers the client that waits at R2.
#[test]
fn a_write_repeated_at_an_uninformed_replica_takes_effect_once() {
    for reply_on in [ReplyOn::Execute, ReplyOn::Commit] {
        let mut trio = Trio::new();
        for id in ReplicaId::all(3) {
            let options = Options { reply_on, ..Options::textbook(id, 3) };
            trio.replicas[id.index()] = Replica::new(options, CountingStore::default());
        }
        trio.isolated = Some(ReplicaId(2));
        let first = RequestId::named("alice", 1);
        trio.propose(0, &first, Operation::delete("x"));
        exceed_remembered_writes(&mut trio, 0, 0);
        trio.propose(2, &first, Operation::delete("x"));
        assert_eq!(trio.replicas[2].durable().next_slot, 1, "R2 proposes the request again");
        trio.isolated = None;
        trio.deliver_all();
        assert_eq!(trio.applied(), [REMEMBERED_WRITES + 1; 3]);
        assert_eq!(values_of_x(&trio), vec![Some("later".to_owned()); 3]);
        assert_eq!(trio.answers().last(), Some(&(2, Outcome::Written)));
        let no_effect = |event: &&Event| match event {
            Event::Executed { instance, results, .. } => {
                instance.replica == ReplicaId(2)
                    && results[0].repeated
                    && results[0].outcome == Outcome::Unknown
            }
            _ => false,
        };
        assert_eq!(trio.events.iter().filter(no_effect).count(), 3, "at each replica");
    }
}

#[test]
fn a_repeated_write_in_a_batch_does_not_affect_the_other_commands() {
    let mut trio = Trio::new();
    let first = RequestId::named("alice", 1);
    trio.propose(0, &first, Operation::put("x", "first"));
    exceed_remembered_writes(&mut trio, 1, 0);
    let command = |client: &str, number, operation| Command {
        request: RequestId::named(client, number),
        operation,
    };
    trio.step(
        ReplicaId(2),
        Input::Propose(vec![
            command("carol", 1, Operation::put("x", "new")),
            command("alice", 1, Operation::put("x", "first")),
            command("alice", 2, Operation::put("y", "new")),
            command("alice", 1, Operation::put("x", "first")),
        ]),
    );
    let last: Vec<_> = trio.answers()[1 + REMEMBERED_WRITES..].to_vec();
    let expected = [Outcome::Unknown, Outcome::Unknown, Outcome::Written, Outcome::Written];
    assert_eq!(last, expected.map(|outcome| (2, outcome)));
    assert_eq!(values_of_x(&trio), vec![Some("new".to_owned()); 3]);
    assert_eq!(trio.applied(), [REMEMBERED_WRITES + 3; 3]);
}

/// After a crash, a replica reconstructs the remembered requests from its log.
#[test]
fn a_write_repeated_after_a_crash_has_no_effect() {
    for later in [REMEMBERED_WRITES - 1, REMEMBERED_WRITES] {
        let mut trio = Trio::new();
        let first = RequestId::named("alice", 1);
        trio.propose(0, &first, Operation::put("x", "first"));
        for number in 0..later as u64 {
            trio.propose(1, &RequestId::named("bob", number), Operation::put("x", "later"));
        }
        let new_replica =
            Replica::new(Options::textbook(ReplicaId(0), 3), CountingStore::default());
        let durable = std::mem::replace(&mut trio.replicas[0], new_replica).crash();
        let (options, machine) = (Options::textbook(ReplicaId(0), 3), CountingStore::default());
        let mut out = Vec::new();
        trio.replicas[0] = Replica::restart(options, durable, machine, trio.now, &mut out);
        trio.propose(0, &first, Operation::put("x", "first"));
        let expected = if later < REMEMBERED_WRITES { Outcome::Written } else { Outcome::Unknown };
        assert_eq!(trio.answers().last(), Some(&(0, expected)));
        assert_eq!(trio.applied(), [later + 1; 3]);
        assert_eq!(values_of_x(&trio), vec![Some("later".to_owned()); 3]);
    }
}

/// A client may use its numbers in any order on different keys, and may skip numbers.
#[test]
fn new_requests_with_lower_numbers_take_effect() {
    let mut trio = Trio::new();
    trio.propose(0, &RequestId::named("alice", 10), Operation::put("x", "first"));
    exceed_remembered_writes(&mut trio, 1, 0);
    trio.propose(2, &RequestId::named("alice", 9), Operation::put("x", "second"));
    trio.propose(0, &RequestId::named("alice", 10), Operation::put("y", "1"));
    assert_eq!(
        trio.answers()[1 + REMEMBERED_WRITES..],
        [(2, Outcome::Written), (0, Outcome::Written)]
    );
    assert_eq!(values_of_x(&trio), vec![Some("second".to_owned()); 3]);
}

#[test]
fn anonymous_requests_are_always_different_requests() {
    let mut trio = Trio::new();
    for replica in 0..3 {
        let request = RequestId::anonymous(ReplicaId(replica), 0);
        trio.propose(replica, &request, Operation::put("x", "1"));
    }
    assert_eq!(trio.answers().len(), 3);
    assert_eq!(trio.applied(), [3, 3, 3]);
}

#[test]
fn latencies_start_at_the_proposal() {
    let mut trio = Trio::new();
    trio.propose(0, &RequestId::named("alice", 1), Operation::put("x", "1"));
    let (_, reply) = &trio.replies[0];
    assert!(reply.commit_latency.is_some_and(|latency| !latency.is_zero()));
    assert_eq!(
        reply.commit_latency, reply.execute_latency,
        "the command is executed when it is committed"
    );
}

/// Over gRPC, a write that is repeated too late fails with a reason, for each way to send it.
#[tokio::test(flavor = "multi_thread")]
async fn a_write_repeated_too_late_fails_with_a_reason_over_grpc() {
    let options = ClusterOptions::embedded(3);
    let cluster = start_embedded(&options, None).expect("free ports");
    let kv =
        |replica: u8| KvClient::connect(format!("http://{}", cluster.endpoint(ReplicaId(replica))));
    let put = |identity: &str, number: u64, value: &str| wire::PutRequest {
        key: "x".into(),
        value: value.into(),
        identity: identity.into(),
        number: Some(number),
    };
    let mut client = kv(0).await.unwrap();
    client.put(put("alice", 7, "first")).await.unwrap();
    for number in 0..REMEMBERED_WRITES as u64 {
        client.put(put("bob", number, "later")).await.unwrap();
    }
    let delete = wire::DeleteRequest { key: "x".into(), identity: "alice".into(), number: Some(7) };
    for at in 0..3 {
        let mut client = kv(at).await.unwrap();
        let error = client.put(put("alice", 7, "first")).await.unwrap_err();
        assert_eq!(error.code(), Code::FailedPrecondition);
        assert!(error.message().contains("this call had no effect"), "{}", error.message());
        // If a client uses a number for two operations, the number is too low for both.
        let error = client.delete(delete.clone()).await.unwrap_err();
        assert_eq!(error.code(), Code::FailedPrecondition);
    }
    let request = RequestId::named("alice", 7);
    let repeated = Command { request, operation: Operation::put("x", "first") };
    let client = NamedClient::connect(cluster.endpoint(ReplicaId(1)), "other", None).unwrap();
    assert_eq!(client.propose_as(&repeated).await, Ok(Outcome::Unknown));
    let get = wire::GetRequest { key: "x".into(), ..Default::default() };
    assert_eq!(kv(2).await.unwrap().get(get).await.unwrap().into_inner().value, b"later");
    cluster.shutdown().await;
}
