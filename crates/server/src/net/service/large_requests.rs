//! Claims: the large requests that a replica has received, and not answered yet. They travel with its
//! [pulse](crate::net::peers::heartbeat), and like it they only tell a peer when to wait.
//!
//! The text `9000000 1c291ca3:420 e8b7be43` has the sender's clock in microseconds, the hash of a request that has
//! waited for 420 ms, and the hash of one that is proposed.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;
use tonic::metadata::MetadataMap;

use crate::net::peers::handshake::insert;
use epaxos_protocol::terms::command::{Client, RequestId};

const KEY: &str = "epaxos-claims";

/// The hash of a request ID. A collision only delays a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RequestHash(u32);

impl RequestHash {
    pub(crate) fn of(request: &RequestId) -> Self {
        let mut hasher = crc32fast::Hasher::new();
        if let Client::Named(name) = &request.client {
            hasher.update(name.as_bytes());
        }
        hasher.update(&request.number.to_be_bytes());
        Self(hasher.finalize())
    }
}

/// How far a replica has come with a request. The lower claim takes precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Claim {
    Proposed,
    Arrived(Instant),
}

/// The claims of one replica, with all times on the clock of this process.
#[derive(Debug, Default)]
pub(crate) struct Claims {
    pub requests: BTreeMap<RequestHash, Claim>,
    /// A reading of that replica's clock, and when it was taken.
    reading: Option<(Duration, Instant)>,
    /// The time of the last probe of that replica.
    last_probe: Option<Duration>,
    /// The time of a probe that meets no queue.
    round_trip: Option<Duration>,
}

impl Claims {
    /// Returns when the answer to a probe at the time of these claims would have arrived, had it met no queue.
    /// `None` until the peer has sent claims.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.reading.map(|(_, taken)| taken + self.round_trip.unwrap_or_default())
    }

    /// Records how long a probe has taken. Queues only add to that, so the quickest one shows the distance.
    pub(crate) fn record_probe(&mut self, time: Duration) {
        self.last_probe = Some(time);
        self.round_trip = Some(self.round_trip.map_or(time, |shortest| shortest.min(time)));
    }

    /// Records that no queue is known. If probes have become slower, then the distance has grown.
    pub(crate) fn record_idle_links(&mut self) {
        self.round_trip = self.last_probe;
    }

    /// Writes the own claims.
    pub(crate) fn write(&mut self, metadata: &mut MetadataMap) {
        let (_, start) = *self.reading.get_or_insert((Duration::ZERO, Instant::now()));
        let clock = start.elapsed().as_micros().to_string();
        // If not all fit, the newest ones matter most: their clients are about to hedge.
        let mut requests: Vec<_> = self.requests.iter().collect();
        requests.sort_by_key(|(_, claim)| (**claim != Claim::Proposed, Reverse(**claim)));
        let requests = requests.into_iter().map(|(RequestHash(hash), claim)| match claim {
            Claim::Proposed => format!("{hash:x}"),
            Claim::Arrived(time) => format!("{hash:x}:{}", time.elapsed().as_millis()),
        });
        let words: Vec<_> = std::iter::once(clock).chain(requests.take(CLAIMS_MAX)).collect();
        insert(metadata, KEY, &words.join(" "));
    }

    /// Records the claims of a peer. Returns `false` if a later answer has overtaken this one.
    pub(crate) fn record(&mut self, metadata: &MetadataMap) -> bool {
        let text = metadata.get(KEY).and_then(|value| value.to_str().ok());
        let mut words = text.unwrap_or_default().split(' ');
        let Some(clock) = words.next().and_then(|word| word.parse().ok()) else { return true };
        let Some(written) = self.follow_clock(Duration::from_micros(clock)) else { return false };
        self.requests = words.take(CLAIMS_MAX).map_while(|word| parse(word, written)).collect();
        true
    }

    /// Returns when the peer has read its clock. The answer may have spent seconds in a queue, so the quickest of
    /// the earlier ones sets the offset. The result is never too early: two replicas do not both yield.
    fn follow_clock(&mut self, clock: Duration) -> Option<Instant> {
        let (earlier, then) = self.reading.unwrap_or((clock, Instant::now()));
        let passed = clock.checked_sub(earlier)?;
        let taken = then + then.elapsed().min(passed + passed / DRIFT_PART);
        self.reading = Some((clock, taken));
        Some(taken)
    }
}

fn parse(word: &str, written: Instant) -> Option<(RequestHash, Claim)> {
    let (hash, claim) = match word.split_once(':') {
        None => (word, Claim::Proposed),
        Some((hash, age)) => {
            let age = Duration::from_millis(age.parse().ok()?);
            (hash, Claim::Arrived(written.checked_sub(age)?))
        }
    };
    Some((RequestHash(u32::from_str_radix(hash, 16).ok()?), claim))
}

/// So many claims fit into 8 KiB of metadata.
const CLAIMS_MAX: usize = 400;

/// The rates of two clocks differ by at most this part.
const DRIFT_PART: u32 = 1000;

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn written(claims: &mut Claims) -> MetadataMap {
        let mut metadata = MetadataMap::new();
        claims.write(&mut metadata);
        metadata
    }

    #[tokio::test(start_paused = true)]
    async fn claims_keep_their_times_in_late_and_reordered_answers() {
        let mut own = Claims::default();
        let mut seen = Claims::default();
        let first = written(&mut own);
        seen.record(&first);
        let arrival = Instant::now();
        own.requests.insert(RequestHash(10), Claim::Arrived(arrival));
        own.requests.insert(RequestHash(11), Claim::Proposed);
        sleep(SECOND).await;
        let second = written(&mut own);
        assert_eq!(second.get(KEY).unwrap(), "1000000 b a:1000");

        sleep(3 * SECOND).await;
        assert!(seen.record(&second));
        assert!(!seen.record(&first));
        let expected = [Claim::Arrived(arrival + SECOND / DRIFT_PART), Claim::Proposed];
        assert!(seen.requests.into_values().eq(expected));
    }

    #[test]
    fn corrupt_claims_are_ignored() {
        let mut seen = Claims::default();
        for text in ["", "soon a", "1 z", "2 a:-1", "18446744073709551615 a:"] {
            let mut metadata = MetadataMap::new();
            insert(&mut metadata, KEY, text);
            seen.record(&metadata);
            assert!(seen.requests.is_empty(), "{text}");
        }
    }
}
