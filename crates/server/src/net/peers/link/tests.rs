//! Tests of links, with a real server where they need a peer.

use std::collections::VecDeque;
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Mutex;

use tokio::sync::{mpsc, watch};

use super::queue::{QUEUE, QUEUE_BYTES};
use super::*;
use crate::admission::{PeerAdmission, RejectionReporter};
use crate::net::peers::handshake::{Hello, LogIncarnation};
use crate::net::peers::heartbeat::LastPulse;
use crate::net::reserved_port::ReservedPort;
use crate::net::server::{Incoming, Service, serve};
use crate::net::service::bounds::{Bounds, Limits};
use crate::net::service::health::Health;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Operation, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::{AcceptReply, Commit, Message};

const FROM: MessageCodec = MessageCodec { me: ReplicaId(1), replicas: 3 };
const TO: MessageCodec = MessageCodec { me: ReplicaId(0), replicas: 3 };

fn envelope(number: u64) -> Envelope {
    let instance = InstanceId::new(TO.me, number);
    let reply = AcceptReply { instance, ballot: Ballot::initial(TO.me) };
    let id = MessageId { sender: FROM.me, number, copy: 0 };
    Envelope { id, to: TO.me, message: Message::AcceptReply(reply), epoch: 0 }
}

fn handshake(me: MessageCodec) -> Arc<dyn Handshake> {
    let endpoints = ["a:1", "b:2", "c:3"].map(str::to_owned).into();
    let me = Hello { replica: me.me, endpoints, incarnation: LogIncarnation(1) };
    Arc::new(PeerAdmission::new(me, RejectionReporter::default(), None))
}

fn connect(address: &str, losses: LossReporter) -> (PeerLink, LinkWriter) {
    PeerLink::new(FROM, TO.me, (address, Distance::Network), handshake(FROM), losses).unwrap()
}

/// Starts the services of a replica. Returns its address, its queue and the services.
async fn replica(
    cancel: &CancellationToken,
) -> (SocketAddr, mpsc::Receiver<Incoming<()>>, Service<()>) {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (queue, incoming) = mpsc::channel(1000);
    let cancel = cancel.clone();
    let (rejected, handshake) = (Arc::default(), handshake(TO));
    let bounds = Bounds::new(Limits::default());
    let (_, health) = watch::channel(Health::Ready);
    let monitors = None;
    let service = Service {
        codec: TO,
        queue,
        handshake,
        rejected,
        bounds,
        monitors,
        health,
        pulse: LastPulse::default(),
        cancel,
    };
    tokio::spawn(serve(listener.into(), service.clone(), None));
    (address, incoming, service)
}

/// Starts a proxy for `behind`. Returns its address and its open streams, which the test can
/// cut.
fn proxy(behind: SocketAddr) -> (SocketAddr, Arc<Mutex<Vec<TcpStream>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let streams = Arc::new(Mutex::new(Vec::new()));
    let open = streams.clone();
    std::thread::spawn(move || {
        for near in listener.incoming() {
            let (near, far) = (near.unwrap(), TcpStream::connect(behind).unwrap());
            for (mut from, mut to) in [
                (near.try_clone().unwrap(), far.try_clone().unwrap()),
                (far.try_clone().unwrap(), near.try_clone().unwrap()),
            ] {
                std::thread::spawn(move || std::io::copy(&mut from, &mut to).ok());
            }
            open.lock().unwrap().extend([near, far]);
        }
    });
    (address, streams)
}

/// The numbers of the messages that a replica receives.
struct Arrivals {
    incoming: mpsc::Receiver<Incoming<()>>,
    read: VecDeque<u64>,
}

impl Arrivals {
    async fn number(&mut self) -> Option<u64> {
        while self.read.is_empty() {
            let next = tokio::time::timeout(Duration::from_secs(10), self.incoming.recv());
            if let Incoming::Peer(envelopes, _) = next.await.expect("a message arrives")? {
                self.read.extend(envelopes.iter().map(|envelope| envelope.id.number));
            }
        }
        self.read.pop_front()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_reconnects_after_a_cut() {
    let cancel = CancellationToken::new();
    let (behind, incoming, service) = replica(&cancel).await;
    let mut arrivals = Arrivals { incoming, read: VecDeque::new() };
    let (address, streams) = proxy(behind);
    let losses = LossReporter::new(|_| {});
    let (mut link, writer) = connect(&address.to_string(), losses);
    let writer = tokio::spawn(writer.run(cancel.clone()));
    let mut next = 0;
    for _cut in 0..3 {
        link.send(envelope(next));
        // The link may lose messages sent just before the cut, and until it notices the cut.
        let first = loop {
            let wait = tokio::time::timeout(Duration::from_millis(5), arrivals.number());
            if let Ok(number) = wait.await {
                break number.unwrap();
            }
            next += 1;
            link.send(envelope(next));
        };
        let mut last = first;
        while last < next {
            let number = arrivals.number().await.unwrap();
            assert_eq!(number, last + 1, "an intact stream keeps all messages in order");
            last = number;
        }
        next += 1;
        for stream in streams.lock().unwrap().drain(..) {
            stream.shutdown(Shutdown::Both).ok();
        }
    }
    assert_eq!(service.rejected.load(std::sync::atomic::Ordering::Relaxed), 0);
    cancel.cancel();
    writer.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_finished_link_is_open_until_the_peer_has_read_all_messages() {
    let (address, mut incoming, _service) = replica(&CancellationToken::new()).await;
    let (report, mut lost) = mpsc::unbounded_channel();
    let losses = LossReporter::new(move |id| report.send(id.number).unwrap());
    let (mut link, writer) = connect(&address.to_string(), losses);
    let writer = tokio::spawn(writer.run(CancellationToken::new()));
    while !link.is_open() {
        tokio::task::yield_now().await;
    }
    (0..500).for_each(|number| link.buffer(envelope(number)));
    link.finish();
    link.send(envelope(500));
    while link.is_open() {
        tokio::task::yield_now().await;
    }
    let arrived = std::iter::from_fn(|| incoming.try_recv().ok()).flat_map(|it| match it {
        Incoming::Peer(envelopes, _) => envelopes,
        _ => Vec::new(),
    });
    assert!(arrived.map(|it| it.id.number).eq(0..500));
    assert_eq!(lost.try_recv(), Ok(500));
    writer.await.unwrap();
}

#[test]
fn buffered_messages_keep_their_order_and_the_limit_of_the_queue() {
    let (report, mut lost) = mpsc::unbounded_channel();
    let losses = LossReporter::new(move |id| report.send(id.number).unwrap());
    let (mut link, writer) = connect("127.0.0.1:1", losses);
    let (limit, end) = (QUEUE as u64, QUEUE as u64 + 200);
    for number in 0..=end {
        link.buffer(envelope(number));
        assert_eq!(link.queue.0.bytes() == 0, number + 1 < CHUNK as u64);
        if number % 100 == 99 || number == end {
            link.flush();
        }
    }
    assert!(writer.queued.0.take_all().iter().map(|it| it.id.number).eq(0..limit));
    assert!(std::iter::from_fn(|| lost.try_recv().ok()).eq(limit..=end));
}

#[tokio::test]
async fn the_size_of_a_queue_is_limited_in_bytes() {
    let (report, mut lost) = mpsc::unbounded_channel();
    let losses = LossReporter::new(move |id| report.send(id.number).unwrap_or_default());
    let (mut link, writer) =
        PeerLink::new(FROM, TO.me, ("127.0.0.1:1", Distance::Network), handshake(FROM), losses)
            .unwrap();
    let large = |number| {
        let operation = Operation::Put("x".into(), vec![b'v'; 1 << 20].into());
        let payload = Payload::one(Command { request: RequestId::named("a", 1), operation });
        let instance = InstanceId::new(FROM.me, number);
        let (attributes, path) = (Attributes::FIRST, Path::Fast);
        let commit = Commit { instance, payload, attributes, path };
        Envelope { message: Message::Commit(commit), ..envelope(number) }
    };
    (0..100).for_each(|number| link.send(large(number)));
    assert!(link.queue.0.bytes() <= QUEUE_BYTES);
    // 31 messages fit, because each of them takes a little more than its value.
    assert_eq!(lost.try_recv(), Ok(31));
    assert_eq!(std::iter::from_fn(|| lost.try_recv().ok()).count(), 68);
    // A small message still fits, and messages that leave the queue make room.
    link.send(envelope(100));
    assert!(lost.try_recv().is_err());
    let context = Context::from_waker(std::task::Waker::noop());
    while writer.queued.0.poll_take(&context, &mut QueuedMessages::new()).is_ready() {}
    assert_eq!(link.queue.0.bytes(), 0);
    link.send(large(101));
    assert!(lost.try_recv().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_reports_each_message_that_it_loses() {
    let cancel = CancellationToken::new();
    // No other process listens there, so dialling fails.
    let unused = ReservedPort::new().unwrap();
    let address = unused.address().to_string();
    let (report, mut lost) = mpsc::unbounded_channel();
    let losses = LossReporter::new(move |id| report.send(id.number).unwrap_or_default());
    let (mut link, writer) = connect(&address, losses);
    let many = QUEUE as u64 + 10;
    (0..many).for_each(|number| link.send(envelope(number)));
    for number in many - 10..many {
        assert_eq!(lost.recv().await, Some(number), "the queue was full");
    }
    tokio::spawn(writer.run(cancel.clone()));
    for number in 0..many - 10 {
        assert_eq!(lost.recv().await, Some(number), "the peer is unreachable");
    }
    cancel.cancel();
}
