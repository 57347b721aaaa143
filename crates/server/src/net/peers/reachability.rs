//! Which peers a replica can reach.
//!
//! An open connection proves little: the system of a frozen process keeps it alive. A link therefore
//! probes its peer with calls that the process itself must answer. A peer is *unreachable* while a dial
//! has failed or a probe is overdue, unless its own messages still arrive. A busy peer may answer a probe
//! late, and one behind a slow link too.
//!
//! A peer whose messages still arrive becomes unreachable only after this replica has had no stream to it for 1.5 s.
//! Two such peers would otherwise outbid each other's recoveries, and keep the majority waiting.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at};

use crate::net::peers::heartbeat::LastPulse;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::quorum::ReplicaSet;

/// What the event loop and the task of a link know about one peer.
#[derive(Clone, Debug)]
pub(crate) struct Contact(Arc<ContactState>);

#[derive(Debug)]
struct ContactState {
    peer: ReplicaId,
    /// All unreachable peers of the replica.
    unreachable: watch::Sender<ReplicaSet>,
    /// Whether a message of the peer has arrived since the last tick.
    is_heard: AtomicBool,
    /// Signals that the peer has opened a stream.
    connected: Notify,
    /// What the peer has answered to the last probe on the present stream.
    pulse: LastPulse,
    /// Whether it has answered a probe on that stream.
    is_probed: AtomicBool,
}

impl Contact {
    /// Returns the contact with a peer. It keeps the peer's entry in `unreachable` up to date.
    pub(crate) fn new(peer: ReplicaId, unreachable: watch::Sender<ReplicaSet>) -> Self {
        let (is_heard, connected, pulse, is_probed) = Default::default();
        Self(Arc::new(ContactState { peer, unreachable, is_heard, connected, pulse, is_probed }))
    }

    /// Records that a message of the peer has arrived.
    pub(crate) fn record_message(&self) {
        self.0.is_heard.store(true, Ordering::Relaxed);
    }

    /// Records that the peer has opened a stream. A link that waits to dial again does so at once.
    pub(crate) fn record_connection(&self) {
        self.0.connected.notify_one();
    }

    pub(crate) fn pulse(&self) -> &LastPulse {
        &self.0.pulse
    }

    pub(crate) fn is_probed(&self) -> bool {
        self.0.is_probed.load(Ordering::Relaxed)
    }

    pub(crate) async fn connected(&self) {
        self.0.connected.notified().await;
    }

    fn set_reachable(&self, is_reachable: bool) {
        let ContactState { peer, unreachable, .. } = &*self.0;
        unreachable.send_if_modified(|all| {
            if is_reachable { all.remove(*peer) } else { all.insert(*peer) }
        });
    }

    /// Returns whether a message of the peer has arrived since the last call.
    pub(crate) fn take_heard(&self) -> bool {
        self.0.is_heard.swap(false, Ordering::Relaxed)
    }

    /// Awaits an attempt to open a stream. The system of a frozen peer accepts the connection, so the
    /// attempt counts as a probe.
    pub(crate) async fn dial<T, E>(
        &self,
        attempt: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        self.0.is_probed.store(false, Ordering::Relaxed);
        let (mut attempt, mut ticks) = (std::pin::pin!(attempt), ticks());
        let mut patience = Patience { round_trip: Duration::ZERO, silence: Duration::ZERO };
        loop {
            tokio::select! {
                biased;
                result = &mut attempt => {
                    self.set_reachable(self.take_heard() || result.is_ok());
                    return result;
                }
                _ = ticks.tick() => {
                    if !patience.tick(self.take_heard()) {
                        self.set_reachable(false);
                    }
                }
            }
        }
    }

    /// Probes a peer whose stream took `opening` to open, for ever. `probe` completes with the answer.
    pub(crate) async fn keep_probing<F: Future<Output = ()>>(
        &self,
        opening: Duration,
        mut probe: impl FnMut() -> F,
    ) {
        let mut ticks = ticks();
        let mut patience = Patience { round_trip: opening, silence: Duration::ZERO };
        loop {
            let (sent, mut answer) = (Instant::now(), std::pin::pin!(probe()));
            loop {
                tokio::select! {
                    biased;
                    () = &mut answer => break,
                    _ = ticks.tick() => self.set_reachable(patience.tick(self.take_heard())),
                }
            }
            patience.answer(sent.elapsed());
            self.0.is_probed.store(true, Ordering::Relaxed);
            self.set_reachable(true);
            ticks.tick().await;
        }
    }
}

fn ticks() -> Interval {
    let mut ticks = interval_at(Instant::now() + PROBE_INTERVAL, PROBE_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    ticks
}

/// Decides when a probe is overdue. It counts ticks, and not time: if this process was stopped itself,
/// its peers are not to blame.
#[derive(Debug)]
struct Patience {
    round_trip: Duration,
    silence: Duration,
}

impl Patience {
    /// Counts a tick without an answer. Returns whether the peer is still reachable.
    fn tick(&mut self, is_heard: bool) -> bool {
        self.silence = if is_heard { Duration::ZERO } else { self.silence + PROBE_INTERVAL };
        self.silence < SILENCE_MAX + 2 * self.round_trip
    }

    /// Records an answer after this time. One late answer, as after a freeze, says little about the distance.
    fn answer(&mut self, time: Duration) {
        let round_trip = time.min(2 * self.round_trip + PROBE_INTERVAL / 10);
        *self = Self { round_trip, silence: Duration::ZERO };
    }
}

/// The time between two probes.
pub(crate) const PROBE_INTERVAL: Duration = Duration::from_millis(150);

/// How long a peer may be silent during a probe, in addition to two round trips.
const SILENCE_MAX: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns for how many milliseconds a silent peer counts as reachable after answers with these times.
    fn patience(answers: &[u64]) -> u128 {
        let mut patience =
            Patience { round_trip: Duration::from_millis(answers[0]), silence: Duration::ZERO };
        for time in answers {
            patience.answer(Duration::from_millis(*time));
        }
        assert!((0..1000).all(|_| patience.tick(true)), "its messages still arrive");
        while patience.tick(false) {}
        patience.silence.as_millis()
    }

    #[tokio::test]
    async fn a_peer_that_never_completes_the_handshake_is_unreachable() {
        let (sender, mut unreachable) = watch::channel(ReplicaSet::default());
        let contact = Contact::new(ReplicaId(1), sender);
        tokio::select! {
            _ = contact.dial(std::future::pending::<Result<(), ()>>()) => unreachable!(),
            _ = unreachable.changed() => assert!(unreachable.borrow().contains(ReplicaId(1))),
        }
        contact.dial(async { Ok::<_, ()>(()) }).await.unwrap();
        assert!(unreachable.borrow().is_empty());
    }

    #[test]
    fn a_distant_peer_gets_more_time_but_one_that_was_frozen_does_not() {
        assert_eq!(patience(&[1, 1]), 600);
        assert_eq!(patience(&[1_900, 1_900]), 4_350);
        assert_eq!(patience(&[1, 60_000]), 600);
        assert_eq!(patience(&[1, 300, 300, 300, 300]), 1_050);
    }
}
