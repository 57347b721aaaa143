//! The calls with which a link asks for the [pulse] of its peer.
//!
//! A probe waits behind the backlog of its stream, just when fresh pulses matter most. While it is late, further
//! ones use a second connection, the *bypass*.

use std::time::Duration;

use tokio::time::sleep;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::net::handshake::insert;
use crate::net::pulse;
use crate::net::reachability::{Contact, PROBE_INTERVAL};

/// Probes a peer whose stream took `opening` to open on `channel`. Never completes.
pub(super) async fn keep_probing(
    contact: &Contact,
    channel: Channel,
    bypass: Channel,
    opening: Duration,
) {
    let ask_meanwhile = || async {
        loop {
            sleep(PROBE_INTERVAL).await;
            if let Ok(answer) = ask(bypass.clone()).await {
                contact.pulse().record(&answer);
                contact.record_message();
            }
        }
    };
    let probe = || async {
        let answer = tokio::select! {
            biased;
            answer = ask(channel.clone()) => answer,
            never = ask_meanwhile() => never,
        };
        // An error of the peer shows that it runs, too. One of the transport also ends the stream.
        contact.pulse().record(&answer.unwrap_or_default());
    };
    contact.pulse().clear();
    contact.keep_probing(opening, probe).await;
}

async fn ask(channel: Channel) -> Result<MetadataMap, Status> {
    let mut request = Request::new(HealthCheckRequest::default());
    insert(request.metadata_mut(), pulse::KEY, "?");
    let (metadata, ..) = HealthClient::new(channel).check(request).await?.into_parts();
    Ok(metadata)
}
