//! Clients that also ask the next replica do not keep an overload alive.
//!
//! They offer 60 % of the capacity. After a stall of 4 s, the median latency must return to normal.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_protocol::terms::command::{Command, Operation, RequestId};
use epaxos_server::client::{NamedClient, propose_at_any};
use futures::future::RemoteHandle;
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep, sleep_until};

use crate::clients::connect;
use crate::cluster::default_options;
use crate::network::Host;
use crate::scene::{Scene, millis, play, within};
use epaxos_testkit::size::sample;

const CAPACITY: u32 = 500_000;

/// The latencies of the puts that have ended. Clones share them.
#[derive(Clone, Default)]
struct Latencies(Arc<Mutex<Vec<Duration>>>);

impl Latencies {
    async fn median_of_next(&self, time: Duration) -> Duration {
        self.0.lock().unwrap().clear();
        sleep(time).await;
        let mut all = self.0.lock().unwrap();
        all.sort();
        all[all.len() / 2]
    }
}

pub fn connect_all(config: &[String]) -> Vec<NamedClient> {
    let connect = |endpoint: &String| NamedClient::connect(endpoint, "", None).unwrap();
    config.iter().map(|endpoint| connect(endpoint).with_timeout(millis(30_000))).collect()
}

pub fn named_put(number: u32, value_bytes: u32) -> Command {
    let request = RequestId::named(&format!("client-{number}"), 1);
    let value = "v".repeat(value_bytes as usize);
    Command { request, operation: Operation::put(&format!("hedged-{}", number % 50), &value) }
}

/// Named puts at 60 % of the capacity, and one stall of four seconds.
#[derive(Clone, Copy, Debug)]
struct Stall {
    replicas: usize,
    /// The clients begin at so many replicas, in turn.
    leaders: u32,
    value_bytes: u32,
    /// Whether the capacity is that of all links to a replica together, and not of each.
    is_shared: bool,
    /// The replica that freezes. Without one, all connections stall.
    frozen: Option<Host>,
}

impl Stall {
    fn offer(self, scene: &Scene, latencies: Latencies) -> RemoteHandle<()> {
        let config = scene.config.clone();
        let capacity = if self.is_shared { CAPACITY } else { CAPACITY * self.leaders };
        let interval = Duration::from_secs(self.value_bytes.into()) / (capacity / 100 * 60);
        scene.client.run(async move {
            let clients = &connect_all(&config);
            let latencies = &latencies;
            let start = Instant::now();
            let due = stream::iter(0..).then(|number| async move {
                sleep_until(start + interval * number).await;
                number
            });
            let put = |number: u32| async move {
                let sent = Instant::now();
                let first = (number % self.leaders) as usize;
                propose_at_any(clients, first, &named_put(number, self.value_bytes)).await.unwrap();
                latencies.0.lock().unwrap().push(sent.elapsed());
            };
            due.for_each_concurrent(None, put).await;
        })
    }

    /// Checks the latency at this time after the stall.
    fn play(self, recovery: Duration) {
        play(default_options(self.replicas), async |scene| {
            for host in scene.hosts() {
                if self.is_shared {
                    scene.network.limit_interface(host, CAPACITY);
                } else {
                    scene.limit_links(host, CAPACITY);
                }
            }
            let latencies = Latencies::default();
            let _load = self.offer(scene, latencies.clone());
            let before = latencies.median_of_next(millis(3000)).await;
            match self.frozen {
                Some(host) => scene.process(host).freeze(),
                None => (0..self.replicas).for_each(|host| scene.network.stall(host, millis(4000))),
            }
            sleep(millis(4000)).await;
            self.frozen.into_iter().for_each(|host| scene.revive(host));
            sleep(recovery).await;
            let after = latencies.median_of_next(millis(4000)).await;
            assert!(after <= 2 * before, "{self:?}: {before:?}, and then {after:?}");
        });
    }
}

#[test]
#[ignore = "long"]
fn long_latency_is_normal_again_soon_after_a_stall() {
    let spread =
        Stall { replicas: 3, leaders: 3, value_bytes: 100_000, is_shared: false, frozen: None };
    for stall in sample([spread, Stall { leaders: 1, is_shared: true, frozen: Some(0), ..spread }])
    {
        stall.play(millis(12_000));
    }
}

#[test]
#[ignore = "long"]
fn long_latency_is_normal_again_among_five_and_with_smaller_values() {
    for (replicas, value_bytes) in [(3, 10_000), (5, 100_000)] {
        for is_shared in [false, true] {
            Stall { replicas, leaders: 3, value_bytes, is_shared, frozen: None }
                .play(millis(30_000));
        }
    }
}

/// Starts a put that R0 claims, and takes seconds to store. Returns the replica that answers.
async fn start_claimed_put(scene: &Scene) -> RemoteHandle<usize> {
    scene.process(0).state().write_time = Some(millis(2500));
    let config = scene.config.clone();
    let put = scene.client.run(async move {
        propose_at_any(&connect_all(&config), 0, &named_put(0, 100_000)).await.unwrap().0
    });
    sleep(millis(600)).await;
    assert!(scene.metric(1, "epaxos_led_instances_total").await < 1.0, "R1 has not waited");
    put
}

#[test]
fn a_claim_ends_with_its_replica() {
    for (is_dead, limit) in [(true, 200), (false, 900)] {
        play(default_options(3), async |scene| {
            let put = start_claimed_put(scene).await;
            if is_dead {
                scene.kill(0).await;
            } else {
                scene.process(0).freeze();
            }
            assert_ne!(within(limit, put).await, 0);
        });
    }
}

#[test]
fn the_claim_of_a_slow_replica_expires() {
    play(default_options(3), async |scene| {
        let _put = start_claimed_put(scene).await;
        sleep(millis(1600)).await;
        assert!(scene.metric(1, "epaxos_led_instances_total").await >= 1.0);
        sleep(millis(600)).await;
        assert!(scene.metric(2, "epaxos_led_instances_total").await < 1.0, "R2 waits for R1");
    });
}

#[test]
fn a_large_put_fails_over_after_half_a_second() {
    play(default_options(3), async |scene| {
        scene.process(0).freeze();
        let config = scene.config.clone();
        let put = scene.client.run(async move {
            propose_at_any(&connect_all(&config), 0, &named_put(0, 100_000)).await
        });
        within(530, put).await.unwrap();
    });
}

#[test]
#[ignore = "long"]
fn long_an_earlier_outage_does_not_prolong_a_claim() {
    play(default_options(3), async |scene| {
        scene.process(1).state().write_time = None;
        let delayed = scene.put(1, "key", "1");
        sleep(millis(30_000)).await;
        scene.revive(1);
        delayed.await;
        sleep(millis(1000)).await;
        // R0 claims the put, and takes ten seconds to send it.
        (1..3).for_each(|peer| {
            scene.network.change(0, peer, |route| route.bytes_per_second = 10_000);
        });
        let config = scene.config.clone();
        let put = scene.client.run(async move {
            propose_at_any(&connect_all(&config[..2]), 0, &named_put(0, 100_000)).await.unwrap().0
        });
        assert_eq!(within(6000, put).await, 1);
    });
}

#[test]
fn distance_does_not_make_a_large_put_wait_for_claims() {
    play(default_options(3), async |scene| {
        for (one, other) in [(0, 1), (0, 2), (1, 2)] {
            scene.set_delay(one, other, millis(300));
        }
        sleep(millis(5000)).await;
        let mut totals = [Duration::ZERO; 2];
        for number in 0..20 {
            let size = number as usize % 2;
            let put = named_put(number, [900, 1100][size]);
            let start = Instant::now();
            scene.client.run(async move { connect(0).propose(&put).await.unwrap() }).await;
            totals[size] += start.elapsed();
            sleep(millis(37)).await;
        }
        let [small, large] = totals.map(|total| total / 10);
        assert!(large < small + millis(20), "{small:?} for 900 bytes, and {large:?} for 1,100");
    });
}
