//! A cluster recovers from a backlog by itself, and keeps its goodput under overload.
//!
//! Links, network interfaces, distance or disks are limited to 2.5 MB/s, and the load is open-loop.
//!
//! * At up to 70 % of the capacity, latency recovers from a pause within twice the backlog's transfer time.
//! * At twice the capacity, goodput with a 2 s deadline stays above 80 % of it. Without flow control it is zero.
//! * Traffic to each peer is at most 1.5 times the written bytes.

use std::time::Duration;

use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::node::NodeRules;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::ClusterOptions;
use fastrand::Rng;
use futures::future::RemoteHandle;
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep};

use crate::clients::{connect, flood, large_batch};
use crate::cluster::default_options;
use crate::load::{Load, Tally};
use crate::log::tell;
use crate::network::Host;
use crate::plan::one_of;
use crate::scene::{Scene, millis, play, within};
use crate::search::seeds_of_environment;
use epaxos_testkit::size::sample;

/// The bytes that each bottleneck passes in a second.
const CAPACITY: u32 = 2_500_000;

#[derive(Clone, Copy, Debug)]
enum Bottleneck {
    /// Each link between two replicas.
    Links,
    /// All links to one replica together.
    Interfaces,
    /// A link carries at most one window in each round trip.
    Distance,
    Disks,
}

use Bottleneck::{Disks, Distance, Interfaces, Links};

const BOTTLENECKS: [Bottleneck; 4] = [Links, Interfaces, Distance, Disks];

impl Bottleneck {
    fn play(self, mut options: ClusterOptions, story: impl AsyncFnOnce(&mut Scene)) {
        if matches!(self, Distance) {
            // HTTP/2 returns its credit in large steps, so only a part of the window is in use.
            options.limits.window_bytes = 1_000_000;
        }
        play(options, async |scene| {
            tell(&format!("the bottleneck is: {self:?}"));
            for host in scene.hosts() {
                match self {
                    Links => scene.limit_links(host, CAPACITY),
                    Interfaces => scene.network.limit_interface(host, CAPACITY),
                    Distance => (0..host).for_each(|peer| scene.set_delay(host, peer, millis(150))),
                    Disks => scene.process(host).state().disk_bytes_per_second = Some(CAPACITY),
                }
            }
            story(scene).await;
        });
    }
}

impl Scene {
    /// Lets R0 receive so many percent of the capacity, until the result is dropped.
    fn offer(
        &self,
        percent: u32,
        value_bytes: u32,
        deadline: Duration,
    ) -> (Tally, RemoteHandle<()>) {
        let bytes_per_second = CAPACITY / 100 * percent;
        let load = Load { host: 0, value_bytes, bytes_per_second, deadline };
        let tally = Tally::default();
        (tally.clone(), self.client.run(load.run(tally)))
    }

    /// Checks that the links have carried little more than one copy of these bytes for each peer.
    fn assert_traffic(&self, written: u32) {
        let need = u64::from(written) * (self.founding.len() as u64 - 1);
        let percent = 100 * self.network.traffic() / need;
        println!("traffic: {percent} % of the need");
        assert!(percent <= 150, "the traffic is {percent} % of the need");
    }

    /// Checks that each replica is ready, and soon reads a key of the load.
    async fn assert_all_serve(&self) {
        for host in self.hosts() {
            assert_eq!(self.trouble(host).await, "");
            within(2000, self.get(host, "load-0-0")).await;
        }
    }
}

/// One replica freezes under a load that the cluster can carry.
#[derive(Clone, Copy, Debug)]
struct Pause {
    bottleneck: Bottleneck,
    percent: u32,
    value_bytes: u32,
    host: Host,
    length: Duration,
}

impl Pause {
    const OF_LEADER: Self =
        Self { bottleneck: Links, percent: 40, value_bytes: 50_000, host: 0, length: millis(4000) };

    fn play(self, options: ClusterOptions) {
        println!("{self:?}");
        self.bottleneck.play(options, async |scene| {
            let start = Instant::now();
            let (tally, _load) = scene.offer(self.percent, self.value_bytes, millis(60_000));
            sleep(millis(3000)).await;
            let before = tally.take();
            scene.process(self.host).freeze();
            sleep(self.length).await;
            scene.revive(self.host);

            let backlog_time = self.length * self.percent / (100 - self.percent);
            sleep(2 * backlog_time + before.slowest).await;
            tally.take();
            sleep(millis(2000)).await;
            let after = tally.take();
            println!("{before:?}, and then {after:?}");
            let is_normal = after.answered > 0 && after.slowest <= 2 * before.slowest;
            assert!(is_normal && after.failed == 0, "no recovery: {before:?}, and then {after:?}");
            scene.assert_all_serve().await;
            let written = start.elapsed() * (CAPACITY / 100 * self.percent);
            scene.assert_traffic(written.as_secs().try_into().unwrap());
        });
    }
}

#[test]
#[ignore = "long"]
fn long_latency_is_normal_again_soon_after_a_pause_of_the_leader() {
    for bottleneck in sample(BOTTLENECKS) {
        Pause { bottleneck, ..Pause::OF_LEADER }.play(default_options(3));
    }
}

/// One large message needs no flow control, so it shows what a link can carry.
#[test]
fn a_distant_link_has_the_same_capacity_as_the_other_bottlenecks() {
    Distance.play(default_options(3), async |scene| {
        let start = Instant::now();
        let batch = large_batch(8, 3 * CAPACITY as usize);
        scene.client.run(async move { connect(0).propose_batch(&batch).await }).await.unwrap();
        assert!((millis(2900)..millis(3500)).contains(&start.elapsed()), "{:?}", start.elapsed());
    });
}

#[test]
#[ignore = "long"]
fn long_a_follower_catches_up_although_its_links_share_one_interface() {
    let pause = Pause { bottleneck: Interfaces, percent: 70, host: 1, ..Pause::OF_LEADER };
    pause.play(default_options(3));
}

#[test]
#[ignore = "long"]
fn long_a_follower_with_one_slow_link_follows_through_the_others() {
    play(default_options(3), async |scene| {
        scene.network.change(0, 2, |route| route.bytes_per_second = CAPACITY / 10);
        let _load = scene.offer(70, 50_000, millis(2000));
        for _ in 0..12 {
            sleep(millis(1000)).await;
            assert_eq!(scene.trouble(2).await, "");
        }
    });
}

async fn offer_twice_the_capacity(scene: &mut Scene) {
    let (tally, _load) = scene.offer(200, 50_000, millis(2000));
    sleep(millis(5000)).await;
    tally.take();
    sleep(millis(10_000)).await;
    let percent = tally.take().answered * 50_000 / 10 / (CAPACITY / 100);
    println!("goodput: {percent} % of the capacity");
    assert!(percent >= 80, "the goodput is {percent} % of the capacity");
    scene.assert_traffic(15 * CAPACITY);
    for host in 1..3 {
        assert_eq!(scene.trouble(host).await, "");
        within(2000, scene.put(host, "key", "1")).await;
    }
}

#[test]
#[ignore = "long"]
fn long_goodput_stays_high_at_twice_the_capacity() {
    for bottleneck in sample(BOTTLENECKS) {
        bottleneck.play(default_options(3), offer_twice_the_capacity);
    }
}

#[test]
#[ignore = "long"]
fn long_replicas_that_are_all_overloaded_stay_ready_and_keep_their_goodput() {
    // Each link carries the commands of one leader, and each disk those of all three.
    for (bottleneck, share) in [(Links, CAPACITY), (Disks, CAPACITY / 3)] {
        bottleneck.play(default_options(3), async |scene| {
            let tally = Tally::default();
            let _loads = [0, 1, 2].map(|host| {
                let load = Load {
                    host,
                    value_bytes: 50_000,
                    bytes_per_second: 2 * share,
                    deadline: millis(2000),
                };
                scene.client.run(load.run(tally.clone()))
            });
            sleep(millis(4000)).await;
            tally.take();
            sleep(millis(5000)).await;
            let percent = tally.take().answered * 50_000 / 5 / (3 * share / 100);
            println!("goodput: {percent} % of the capacity");
            assert!(percent >= 80, "the goodput is {percent} % of the capacity");
            for host in 0..3 {
                assert_eq!(scene.trouble(host).await, "");
            }
        });
    }
}

#[test]
#[should_panic(expected = "the goodput is 0 %")]
#[ignore = "long"]
fn long_without_flow_control_the_goodput_collapses() {
    let node = NodeRules { is_in_server_mode: |_| false, ..NodeRules::STANDARD };
    let rules = Box::leak(Rules { name: "no-flow-control", node, ..Rules::STANDARD }.into());
    Links.play(ClusterOptions { rules, ..default_options(3) }, offer_twice_the_capacity);
}

#[test]
#[ignore = "long"]
fn long_patient_clients_are_served_in_their_order_while_others_give_up() {
    Links.play(default_options(3), async |scene| {
        let _load = scene.offer(200, 50_000, millis(1000));
        sleep(millis(3000)).await;
        let streaming = scene.client.run(async {
            let puts = stream::iter(0..10).then(|number| async move {
                sleep(millis(30)).await;
                (number, Operation::put("key", &number.to_string()))
            });
            connect(0).propose_stream(puts).await.unwrap().count().await
        });
        assert_eq!(within(6000, streaming).await, 10);
        assert_eq!(within(6000, scene.client.run(flood(0, 10, 50_000))).await, 10);
        assert_eq!(scene.get(1, "key").await.as_deref(), Some("9"));
    });
}

#[test]
#[ignore = "long"]
fn long_a_burst_crosses_each_link_once() {
    Links.play(default_options(3), async |scene| {
        assert_eq!(within(9000, scene.client.run(flood(0, 200, 100_000))).await, 200);
        sleep(millis(2000)).await;
        scene.assert_traffic(200 * 100_000);
    });
}

/// Starts a batch at R0 that takes ten seconds on each link.
fn start_slow_batch(scene: &Scene) -> RemoteHandle<bool> {
    scene.hosts().into_iter().for_each(|host| scene.limit_links(host, 300_000));
    scene.client.run(async { connect(0).propose_batch(&large_batch(4, 3_000_000)).await.is_ok() })
}

#[test]
#[ignore = "long"]
fn long_a_message_that_outlasts_all_timers_is_sent_once() {
    play(default_options(3), async |scene| {
        let batch = start_slow_batch(scene);
        sleep(millis(8000)).await;
        assert_eq!(scene.trouble(0).await, "");
        assert!(within(3000, batch).await);
        sleep(millis(20_000)).await;
        scene.assert_traffic(3_000_000);
    });
}

#[test]
#[ignore = "long"]
fn long_a_recovery_whose_messages_outlast_all_timers_ends() {
    play(default_options(3), async |scene| {
        let proposal = scene.delivery(|envelope| envelope.message.kind() == MessageKind::PreAccept);
        let _batch = start_slow_batch(scene);
        proposal.await;
        scene.cut_power(0).await;
        assert!(within(45_000, scene.get(2, "big0000")).await.is_some());
    });
}

/// Plays a random pause for every 25th of the seeds in `SEEDS`.
#[test]
#[ignore = "plays the seeds in the environment"]
fn chosen_seeds() {
    let fails = |seed: &u64| {
        let rng = &mut Rng::with_seed(*seed);
        let replicas = one_of(rng, &[3, 3, 5]);
        let pause = Pause {
            bottleneck: one_of(rng, &BOTTLENECKS),
            percent: rng.u32(40..=70),
            value_bytes: one_of(rng, &[10_000, 50_000, 400_000]),
            host: rng.usize(..replicas),
            length: millis(rng.u64(2000..8000)),
        };
        let options =
            ClusterOptions { seed: *seed, thrifty: rng.bool(), ..default_options(replicas) };
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| pause.play(options))).is_err()
    };
    let seeds = seeds_of_environment().unwrap_or_default().filter(|seed| seed % 25 == 0);
    let failed: Vec<_> = seeds.filter(fails).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}
