//! The calls with which a link asks for the [pulse] of its peer.
//!
//! A probe waits behind the backlog of its stream, just when fresh pulses matter most. While it is late, further
//! ones use a second connection, the *bypass*.
//!
//! A proxy may keep a connection open and forward nothing, which TCP cannot detect. If the peer keeps answering on
//! the bypass, but sends no [heartbeat](crate::net::bulk) on the stream, the stream has *stalled*.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, sleep, timeout};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::net::handshake::insert;
use crate::net::liveness::{Dialer, USER_TIMEOUT};
use crate::net::pulse;
use crate::net::reachability::{Contact, PROBE_INTERVAL};

/// Detects that a stream has stalled. It counts answers, and not time: a stopped process is no fault of the stream.
#[derive(Debug, Default)]
pub(super) struct StallDetector {
    /// The answers on the bypass since the last sign of life on the connection of the stream.
    answers: AtomicU32,
    stalled: Notify,
}

impl StallDetector {
    pub fn record_progress(&self) {
        self.answers.store(0, Ordering::Relaxed);
    }

    fn record_bypass(&self) {
        let answers = self.answers.fetch_add(1, Ordering::Relaxed).saturating_add(1);
        if PROBE_INTERVAL * answers >= USER_TIMEOUT {
            self.stalled.notify_one();
        }
    }

    /// Completes when the stream has stalled.
    pub async fn stalled(&self) {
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
    let bypass = Mutex::new(dialer.connect_lazy());
    let ask_meanwhile = || async {
        let mut bypass = bypass.lock().await;
        loop {
            sleep(PROBE_INTERVAL).await;
            match timeout(USER_TIMEOUT, ask(contact, &bypass)).await {
                Ok(Ok(answer)) => {
                    contact.pulse().record(&answer);
                    contact.record_message();
                    detector.record_bypass();
                }
                Ok(Err(_)) => {}
                // The bypass may have stalled too.
                Err(_) => *bypass = dialer.connect_lazy(),
            }
        }
    };
    let probe = || async {
        let answer = tokio::select! {
            biased;
            answer = ask(contact, channel) => answer,
            never = ask_meanwhile() => never,
        };
        // An error of the peer shows that it runs, too. One of the transport also ends the stream.
        contact.pulse().record(&answer.unwrap_or_default());
        detector.record_progress();
    };
    contact.pulse().clear();
    contact.keep_probing(opening, probe).await;
}

async fn ask(contact: &Contact, channel: &Channel) -> Result<MetadataMap, Status> {
    let mut request = Request::new(HealthCheckRequest::default());
    insert(request.metadata_mut(), pulse::KEY, "?");
    let sent = Instant::now();
    let (metadata, ..) = HealthClient::new(channel.clone()).check(request).await?.into_parts();
    contact.pulse().claims().record_probe(sent.elapsed());
    Ok(metadata)
}
