use futures::StreamExt;
use futures::channel::mpsc;
use futures::task::noop_waker_ref;
use proptest::collection::vec;
use proptest::prelude::*;
use tonic::Code;

use super::*;
use crate::net::formats::framing::tests::framed;
use crate::net::service::bounds::{Bounds, Limits};

struct Frames(mpsc::UnboundedReceiver<Bytes>);

impl HttpBody for Frames {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        self.0.poll_next_unpin(context).map(|it| it.map(Frame::data).map(Ok))
    }
}

/// A call, the frames that its client has not sent, and what its service has read.
struct Call {
    body: RequestBody,
    frames: mpsc::UnboundedSender<Bytes>,
    unsent: Bytes,
    read: Vec<u8>,
}

impl Call {
    fn open(client: &ConnectionHandle, kind: CallKind, lens: &[u32]) -> Self {
        let (frames, received) = mpsc::unbounded();
        let call = AdmittedCall::open(client, kind, 0).unwrap();
        let body = RequestBody::new(Body::new(Frames(received)), call);
        Self { body, frames, unsent: framed(lens).into(), read: Vec::new() }
    }

    /// Sends a frame of up to `size` bytes, and lets the service read.
    fn send(&mut self, size: usize) -> Result<(), Code> {
        self.frames.unbounded_send(self.unsent.split_to(size.min(self.unsent.len()))).unwrap();
        let context = &mut Context::from_waker(noop_waker_ref());
        while let Poll::Ready(Some(frame)) = Pin::new(&mut self.body).poll_frame(context) {
            self.read.extend(frame.map_err(|it| it.code())?.into_data().unwrap());
        }
        Ok(())
    }
}

/// Each budget has 20,000 bytes, and the window has room for one waiting message of 6,000.
fn client() -> ConnectionHandle {
    let limits = Limits { bytes_per_connection: 20_000, window_bytes: 8000, ..Limits::default() };
    Bounds::new(limits).client()
}

#[test]
fn a_message_is_charged_once_before_its_rest_arrives() {
    for kind in [CallKind::Stream, CallKind::Dispatch] {
        let mut call = Call::open(&client(), kind, &[5000, 100, 6000]);
        let taken = [(); 12].map(|()| call.send(1000).map(|()| call.body.call.arriving().taken()));
        assert_eq!(taken, [&[Ok(5000); 5][..], &[Ok(6000); 7]].concat()[..], "{kind:?}");
        call.body.call.settle();
        assert_eq!(call.body.call.arriving().taken(), 0);
    }
}

#[test]
fn a_complete_message_is_charged_only_in_a_unary_call() {
    for (kind, len, taken) in
        [(CallKind::Unary, 5000, 5000), (CallKind::Stream, 5000, 0), (CallKind::Unary, 100, 0)]
    {
        let mut call = Call::open(&client(), kind, &[len]);
        call.send(usize::MAX).unwrap();
        assert_eq!((call.body.call.arriving().taken(), call.read), (taken, framed(&[len])));
    }
}

#[test]
fn a_message_above_the_limit_waits_for_no_room() {
    let mut call = Call::open(&client(), CallKind::Unary, &[]);
    call.unsent = Bytes::from_static(&[0, 255, 255, 255, 255]);
    call.send(5).unwrap();
    assert_eq!((call.body.call.arriving().taken(), call.read.len()), (0, 5));
}

/// The service would keep the first message, without a charge.
#[test]
fn a_unary_call_has_no_second_message() {
    for size in [1000, 5005, 6000, usize::MAX] {
        let mut call = Call::open(&client(), CallKind::Unary, &[5000, 3000]);
        assert_eq!((0..9).try_for_each(|_| call.send(size)), Err(Code::Internal), "{size}");
    }
}

#[test]
fn a_message_without_room_waits_or_goes_on_or_is_refused() {
    let client = client();
    let mut calls = [(); 9].map(|()| Call::open(&client, CallKind::Unary, &[6000]));
    let sent = calls.each_mut().map(|call| call.send(4800));
    assert_eq!(sent[..8], [Ok(()); 8]);
    assert_eq!(sent[8], Err(Code::ResourceExhausted));
    assert_eq!(calls.each_ref().map(|it| it.read.len()), [4800, 4800, 4800, 0, 0, 0, 0, 0, 0]);
    let [first, _second, _third, mut waiting, mut spare, refused, ..] = calls;
    drop(refused);
    for call in [&mut waiting, &mut spare] {
        call.send(4800).unwrap();
    }
    assert_eq!((waiting.read.len(), spare.read), (0, framed(&[6000])));
    drop(first);
    waiting.send(0).unwrap();
    assert_eq!(waiting.read, framed(&[6000]));
}

#[test]
fn a_new_call_waits_while_a_whole_request_does() {
    let client = client();
    let all = client.requests().force(20_000);
    let next = client.requests().take_or_queue(100, || true).unwrap_err();
    let mut call = Call::open(&client, CallKind::Unary, &[2000]);
    call.send(usize::MAX).unwrap();
    assert_eq!(call.read.len(), 0);
    drop((all, next));
    call.send(0).unwrap();
    assert_eq!(call.read, framed(&[2000]));
}

/// Clients built on hyper may send one byte of every call while their window is full.
#[test]
fn a_call_is_new_until_its_length_has_arrived() {
    let client = client();
    let mut call = Call::open(&client, CallKind::Unary, &[2000]);
    call.send(1).unwrap();
    let all = client.requests().force(20_000);
    let next = client.requests().take_or_queue(100, || true).unwrap_err();
    call.send(usize::MAX).unwrap();
    assert_eq!((call.read.len(), call.body.call.arriving().taken()), (1, 0));
    drop((all, next));
    call.send(0).unwrap();
    assert_eq!(call.read, framed(&[2000]));
}

proptest! {
    /// The clients send their frames in any order, but no more than a window that the calls have not read.
    #[test]
    #[ignore = "long"]
    fn long_every_call_ends_or_is_refused(
        messages in vec((0..3_usize, any::<bool>(), 1..15_000_u32), 1..24),
        seed in any::<u64>(),
    ) {
        let limits = client().0.bounds.limits.clone();
        let bounds = Bounds::new(Limits { arriving_bytes: 25_000, ..limits });
        let clients = [(); 3].map(|()| bounds.client());
        let open = |(at, is_unary, len): (usize, bool, u32)| {
            let (kind, count) = if is_unary { (CallKind::Unary, 1) } else { (CallKind::Stream, 3) };
            let call = Call::open(&clients[at], kind, &vec![len; count]);
            (at, call.unsent.clone(), call)
        };
        let mut calls: Vec<_> = messages.into_iter().map(open).collect();
        let mut rng = fastrand::Rng::with_seed(seed);
        for _ in 0..5000 {
            let Some(index) = rng.choice(0..calls.len()) else { break };
            let of_connection = calls.iter().filter(|it| it.0 == calls[index].0);
            let unread: usize = of_connection.map(|(_, all, call)| call.unread(all.len())).sum();
            let (_, all, call) = &mut calls[index];
            let sent = call.send(rng.usize(1..4000).min(8000_usize.saturating_sub(unread)));
            if sent == Err(Code::ResourceExhausted) || call.read == *all {
                calls.swap_remove(index);
            }
        }
        prop_assert_eq!(calls.len(), 0);
        prop_assert_eq!(bounds.clients[0].taken() + bounds.spare.taken(), 0);
    }
}

impl Call {
    /// Returns how many of `all` bytes are sent, and still in the window.
    fn unread(&self, all: usize) -> usize {
        all - self.unsent.len() - self.body.received - self.body.rest.len()
    }
}
