//! The calls with which a link asks for the [heartbeat] of its peer.
//!
//! A probe waits behind the backlog of its stream, just when fresh pulses matter most. While it is late, further
//! ones use a second connection, the *bypass*.
//!
//! A proxy may keep a connection open and forward nothing, which TCP cannot detect. If the peer keeps answering on the
//! bypass, but sends no [heartbeat](crate::net::peers::bulk) on the stream, the stream has *stalled*. The receiver
//! sends such a heartbeat every 1.8 s, as long as any bytes arrive or it applies backpressure. After 5 s worth of
//! answers without one, the sender opens a new stream. The handshake of a stream has the same deadline.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, sleep, timeout};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::net::peers::handshake::insert;
use crate::net::peers::heartbeat;
use crate::net::peers::liveness::{Dialer, USER_TIMEOUT};
use crate::net::peers::reachability::{Contact, PROBE_INTERVAL};

/// Detects that a stream has stalled. It counts answers, and not time: a stopped process is no fault of the stream.
#[derive(Debug, Default)]
pub(super) struct StallDetector {
    /// The answers on the bypass since the last sign of life on the connection of the stream.
    answers: AtomicU32,
    stalled: Notify,
}

impl StallDetector {
    pub(crate) fn record_progress(&self) {
        self.answers.store(0, Ordering::Relaxed);
    }

    fn record_bypass(&self) {
        let answers = self.answers.fetch_add(1, Ordering::Relaxed).saturating_add(1);
        if PROBE_INTERVAL * answers >= USER_TIMEOUT {
            self.stalled.notify_one();
        }
    }

    /// Completes when the stream has stalled.
    pub(crate) async fn stalled(&self) {
        self.stalled.notified().await;
    }
}

/// Probes a peer whose stream took `opening` to open on `channel`. Never completes.
pub(super) async fn keep_probing(
    contact: &Contact,
    channel: &Channel,
    dialer: &Dialer,
    opening: Duration,
    detector: &StallDetector,
) {
    let prober = Prober::new(Some(contact), channel, dialer, detector);
    contact.pulse().clear();
    contact.keep_probing(opening, || prober.probe()).await;
}

/// Completes when the handshake on `channel` has stalled.
pub(super) async fn stalled_handshake(channel: &Channel, dialer: &Dialer) {
    let detector = StallDetector::default();
    let probing = async {
        // Most handshakes end before this, and need no probe.
        sleep(PROBE_INTERVAL).await;
        let prober = Prober::new(None, channel, dialer, &detector);
        loop {
            prober.probe().await;
            sleep(PROBE_INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        never = probing => never,
        () = detector.stalled() => {}
    }
}

/// The two connections on which a link probes its peer.
struct Prober<'a> {
    /// `None` until the peer has identified itself. The pulse of a stranger must not count.
    contact: Option<&'a Contact>,
    channel: &'a Channel,
    bypass: Mutex<Channel>,
    dialer: &'a Dialer,
    detector: &'a StallDetector,
}

impl<'a> Prober<'a> {
    fn new(
        contact: Option<&'a Contact>,
        channel: &'a Channel,
        dialer: &'a Dialer,
        detector: &'a StallDetector,
    ) -> Self {
        Self { contact, channel, bypass: Mutex::new(dialer.connect_lazy()), dialer, detector }
    }

    /// Completes when the peer has answered on the connection of the stream.
    async fn probe(&self) {
        let answer = tokio::select! {
            biased;
            answer = self.ask(self.channel) => answer,
            never = self.ask_meanwhile() => never,
        };
        // An error of the peer shows that it runs, too. One of the transport also ends the stream.
        if let Some(contact) = self.contact {
            contact.pulse().record(&answer.unwrap_or_default());
        }
        self.detector.record_progress();
    }

    /// Probes on the bypass, for ever.
    async fn ask_meanwhile(&self) -> Result<MetadataMap, Status> {
        let mut bypass = self.bypass.lock().await;
        loop {
            sleep(PROBE_INTERVAL).await;
            match timeout(USER_TIMEOUT, self.ask(&bypass)).await {
                Ok(Ok(answer)) => {
                    if let Some(contact) = self.contact {
                        contact.pulse().record(&answer);
                        contact.record_message();
                    }
                    self.detector.record_bypass();
                }
                Ok(Err(_)) => {}
                // The bypass may have stalled too.
                Err(_) => *bypass = self.dialer.connect_lazy(),
            }
        }
    }

    async fn ask(&self, channel: &Channel) -> Result<MetadataMap, Status> {
        let mut request = Request::new(HealthCheckRequest::default());
        insert(request.metadata_mut(), heartbeat::KEY, "?");
        let sent = Instant::now();
        let (metadata, ..) = HealthClient::new(channel.clone()).check(request).await?.into_parts();
        if let Some(contact) = self.contact {
            contact.pulse().claims().record_probe(sent.elapsed());
        }
        Ok(metadata)
    }
}
