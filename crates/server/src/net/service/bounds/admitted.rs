//! An open call: what it counts towards the limits, and the charges that it holds.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};

use crate::net::formats::limits::FRAME_MAX;
use crate::net::service::access::{AUXILIARY, MONITOR};
use crate::net::service::bounds::budget::{Account, Charge};
use crate::net::service::bounds::{ConnectionHandle, ConnectionState};
use epaxos_observe::text::count::size;

/// The kind of a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CallKind {
    /// One request and one answer.
    Unary,
    /// A stream of client requests.
    Stream,
    /// A stream of messages from a replica.
    Dispatch,
    /// A call to the health or reflection service.
    Auxiliary,
    /// The session of a monitor.
    Monitor,
}

impl CallKind {
    pub(crate) fn of(path: &str) -> Self {
        match path {
            "/epaxos.v1.Replica/ProposeStream" => Self::Stream,
            "/epaxos.v1.Replica/Dispatch" => Self::Dispatch,
            path if path.starts_with(MONITOR) => Self::Monitor,
            path if path.starts_with(AUXILIARY) => Self::Auxiliary,
            _ => Self::Unary,
        }
    }

    /// Returns the bytes that such a call occupies apart from its metadata and its charged messages.
    /// `None` for the few calls that clients must not displace.
    pub(crate) fn weight(self) -> Option<usize> {
        match self {
            Self::Unary => Some(CALL_WEIGHT),
            Self::Stream | Self::Auxiliary => Some(CALL_WEIGHT + FRAME_MAX as usize),
            Self::Dispatch | Self::Monitor => None,
        }
    }
}

/// An admitted call. It counts as open until all code that serves it has dropped its clone.
#[derive(Clone, Debug)]
pub(crate) struct AdmittedCall(Arc<CallState>);

#[derive(Debug)]
struct CallState {
    kind: CallKind,
    client: ConnectionHandle,
    /// The bytes that the call counts towards the limit for open calls.
    weight: usize,
    /// The charges for the received message, until [`AdmittedCall::settle`].
    arrived: Mutex<Vec<Charge>>,
    /// The charge for the answer of a unary call.
    answer: Mutex<Option<Charge>>,
}

impl Drop for CallState {
    fn drop(&mut self) {
        let ConnectionState { bounds, calls, streams, dispatches, unused_since, .. } =
            &*self.client.0;
        bounds.calls.lower();
        bounds.call_bytes.subtract(self.weight);
        match self.kind {
            CallKind::Unary => {}
            CallKind::Stream => streams.lower(),
            CallKind::Dispatch => dispatches.lower(),
            CallKind::Auxiliary => bounds.auxiliary_calls.lower(),
            CallKind::Monitor => bounds.monitors.lower(),
        }
        unused_since.store(bounds.now(), Ordering::Relaxed);
        calls.fetch_sub(1, Ordering::AcqRel);
    }
}

impl AdmittedCall {
    /// Admits a call, unless too many are open. The error says which limit is reached.
    pub(super) fn open(
        client: &ConnectionHandle,
        kind: CallKind,
        weight: usize,
    ) -> Result<Self, String> {
        let ConnectionState { bounds, calls, streams, dispatches, .. } = &*client.0;
        let limits = &bounds.limits;
        if !bounds.calls.try_raise(limits.calls) {
            return Err(format!("{} calls are open", limits.calls));
        }
        if !bounds.call_bytes.try_add(weight, limits.call_bytes) {
            bounds.calls.lower();
            return Err(format!("the open calls occupy {}", size(limits.call_bytes as u64)));
        }
        let (admitted, why) = match kind {
            CallKind::Unary => (true, String::new()),
            CallKind::Stream => {
                let limit = limits.streams_per_connection;
                let why = format!("{limit} ProposeStream calls are open on this connection");
                (streams.try_raise(limit), why)
            }
            CallKind::Dispatch => {
                let limit = limits.dispatches_per_connection;
                let why = format!("{limit} Dispatch calls are open on this connection");
                (dispatches.try_raise(limit), why)
            }
            CallKind::Auxiliary => {
                let limit = limits.auxiliary_calls;
                let why = format!("{limit} health and reflection calls are open");
                (bounds.auxiliary_calls.try_raise(limit), why)
            }
            CallKind::Monitor => {
                let why = format!("{} monitors are attached", limits.monitors);
                (bounds.monitors.try_raise(limits.monitors), why)
            }
        };
        if !admitted {
            bounds.calls.lower();
            bounds.call_bytes.subtract(weight);
            return Err(why);
        }
        calls.fetch_add(1, Ordering::AcqRel);
        let (arrived, answer) = (Mutex::default(), Mutex::default());
        Ok(Self(Arc::new(CallState { kind, client: client.clone(), weight, arrived, answer })))
    }

    /// Returns the connection of the call.
    pub(crate) fn client(&self) -> &ConnectionHandle {
        &self.0.client
    }

    /// Releases the charge for the received message. The caller has charged another account for it.
    pub(crate) fn settle(&self) {
        self.keep_until_settled(Vec::new());
    }

    pub(super) fn keep_until_settled(&self, charges: Vec<Charge>) {
        drop(replace_charge(&self.0.arrived, charges));
    }

    /// Charges the answer of a unary call, before it is written and until the client has read it.
    pub(crate) async fn answer(&self, bytes: usize) {
        if bytes > UNCHARGED_MAX {
            let charge = self.client().answers().take(bytes).await;
            drop(replace_charge(&self.0.answer, Some(charge)));
        }
    }

    /// Releases the charge for the answer, so that a stream can charge its next one.
    pub(crate) fn release_answer(&self) {
        drop(replace_charge(&self.0.answer, None));
    }

    /// Returns whether the call holds a charge for its answer.
    pub(super) fn has_charged_answer(&self) -> bool {
        self.0.answer.lock().is_ok_and(|it| it.is_some())
    }

    pub(super) fn kind(&self) -> CallKind {
        self.0.kind
    }

    pub(super) fn arriving(&self) -> &Account {
        let ConnectionState { clients, peers, .. } = &*self.client().0;
        if self.0.kind == CallKind::Dispatch { &peers.arriving } else { &clients.arriving }
    }
}

/// Replaces a charge and returns the old one. The caller drops it after the lock is released.
fn replace_charge<T>(held: &Mutex<T>, charge: T) -> T {
    let mut held = held.lock().unwrap_or_else(PoisonError::into_inner);
    std::mem::replace(&mut held, charge)
}

/// Maximum size of a message that is not charged, in bytes. Every call has that much overhead
/// anyway.
pub(crate) const UNCHARGED_MAX: usize = 1 << 10;

/// The bytes that a call occupies: its task, its stream, its buffer, and a message that is not charged.
const CALL_WEIGHT: usize = 8 << 10;
