//! Work that a replica has put off stays bounded, and drains when the cause has gone.
//!
//! A leader puts off the commands of hot keys, and those that it has lost to a recovery.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use epaxos_protocol::terms::command::Operation;
use epaxos_server::ClusterOptions;
use fastrand::Rng;
use futures::future::{RemoteHandle, join_all};
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep};

use crate::clients::{anonymous, connect};
use crate::cluster::default_options;
use crate::load::{Load, Tally};
use crate::plan::one_of;
use crate::scene::{Scene, millis, play, within};
use crate::search::seeds_of_environment;
use epaxos_testkit::size::sample;

/// The bytes that each link passes in a second.
const CAPACITY: u32 = 500_000;

/// All replicas receive more puts for the same few keys than their links carry, and then few.
#[derive(Clone, Copy, Debug)]
struct HotKeys {
    seed: u64,
    replicas: usize,
    keys: u32,
    value_bytes: u32,
    /// The load during the overload, in percent of the capacity.
    percent: u32,
}

impl HotKeys {
    fn random(seed: u64) -> Self {
        let rng = &mut Rng::with_seed(seed);
        Self {
            seed,
            replicas: one_of(rng, &[3, 3, 5]),
            keys: one_of(rng, &[1, 3, 10, 10, 50]),
            value_bytes: one_of(rng, &[10_000, 10_000, 50_000]),
            percent: rng.u32(110..=300),
        }
    }

    fn offer(self, scene: &Scene, percent: u32, tally: &Tally) -> Vec<RemoteHandle<()>> {
        let start = |host: usize| {
            let bytes_per_second = CAPACITY / 100 * percent;
            let deadline = millis(30_000);
            let load = Load { host, value_bytes: self.value_bytes, bytes_per_second, deadline };
            let first = u32::try_from(host).unwrap();
            let key = move |number: u32| format!("hot-{}", (first + 3 * number) % self.keys);
            scene.client.run(load.run_on(key, tally.clone()))
        };
        scene.hosts().into_iter().map(start).collect()
    }

    fn play(self) {
        println!("{self:?}");
        play(ClusterOptions { seed: self.seed, ..default_options(self.replicas) }, async |scene| {
            scene.hosts().into_iter().for_each(|host| scene.limit_links(host, CAPACITY));
            let tally = Tally::default();
            let overload = self.offer(scene, self.percent, &tally);
            sleep(millis(30_000)).await;
            println!("under overload: {:?}", tally.take());
            drop(overload);
            let _light = self.offer(scene, 13, &tally);
            sleep(DRAINED_AFTER).await;
            tally.take();
            sleep(millis(5000)).await;
            let after = tally.take();
            println!("afterwards: {after:?}");
            let is_normal = after.answered > 0 && after.slowest < millis(1500);
            assert!(is_normal && after.failed == 0, "the backlog has not drained: {after:?}");
        });
    }
}

/// A backlog is at most a few send windows, whatever the overload was.
const DRAINED_AFTER: Duration = millis(15_000);

#[test]
#[ignore = "long"]
fn long_hot_keys_are_quick_again_soon_after_an_overload() {
    // If deferred commands had no bound, these would get no answer in time.
    sample([125, 25, 150]).map(HotKeys::random).for_each(HotKeys::play);
}

/// Plays a random overload for every 25th of the seeds in `SEEDS`.
#[test]
#[ignore = "plays the seeds in the environment"]
fn chosen_seeds() {
    let fails =
        |seed: &u64| catch_unwind(AssertUnwindSafe(|| HotKeys::random(*seed).play())).is_err();
    let seeds = seeds_of_environment().unwrap_or_default().filter(|seed| seed % 25 == 0);
    let failed: Vec<_> = seeds.filter(fails).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

#[test]
#[ignore = "long"]
fn long_the_requests_for_a_blocked_key_keep_their_order_while_others_pass() {
    let options = ClusterOptions { recover_after: Some(millis(60_000)), ..default_options(3) };
    play(options, async |scene| {
        // The others receive the proposal of R2 at once, and its decision when its disk is done.
        scene.put(2, "warm-up", "1").await;
        scene.process(2).state().write_time = Some(millis(2500));
        let blocker = scene.keep_writing(2, "hot");
        sleep(millis(100)).await;
        let streaming = scene.client.run(async {
            let puts = stream::iter(0..200).then(|number| async move {
                sleep(millis(5)).await;
                (number, Operation::put("hot", &format!("{number:>10000}")))
            });
            connect(0).propose_stream(puts).await.unwrap().count().await
        });
        sleep(millis(2000)).await;
        within(100, scene.put(0, "cold", "1")).await;
        drop(blocker);
        scene.revive(2);
        assert_eq!(within(30_000, streaming).await, 200);
        assert_eq!(scene.get(1, "hot").await.unwrap().trim(), "199");
    });
}

impl Scene {
    async fn led_by_r0(&self) -> f64 {
        self.metric(0, "epaxos_led_instances_total").await
    }

    /// Cuts R0 of five off from all peers but R1, or heals these links.
    fn leave_r0_one_peer(&self, is_cut: bool) {
        for peer in 2..5 {
            self.set_cut(0, peer, is_cut);
            self.set_cut(peer, 0, is_cut);
        }
    }

    /// Starts a put at R0 whose client waits until the result is dropped.
    fn put_patiently(&self, key: &str) -> RemoteHandle<bool> {
        let put = anonymous(Operation::put(key, "R0"));
        self.client.run(async move { connect(0).propose(&put).await.is_ok() })
    }
}

#[test]
#[ignore = "long"]
fn long_a_leader_that_reaches_one_peer_waits_for_a_majority_and_then_serves_at_once() {
    play(default_options(5), async |scene| {
        scene.put(0, "x", "0").await;
        scene.leave_r0_one_peer(true);
        sleep(millis(3000)).await;
        let mut patient: Vec<_> = (0..5).map(|_| scene.put_patiently("x")).collect();
        let impatient = scene.put_patiently("given up");
        sleep(millis(10_000)).await;
        drop(impatient);

        let led = scene.led_by_r0().await;
        for _ in 0..30 {
            patient.push(scene.put_patiently("x"));
            let start = Instant::now();
            sleep(millis(100)).await;
            within(100, scene.put(1, "x", "R1")).await;
            tokio::time::sleep_until(start + millis(1000)).await;
        }
        assert!(scene.led_by_r0().await <= led, "R0 still proposes");

        scene.leave_r0_one_peer(false);
        assert_eq!(within(5000, join_all(patient)).await, [true; 35]);
        assert_eq!(scene.get(2, "x").await.as_deref(), Some("R0"));
        assert_eq!(scene.get(2, "given up").await, None);
    });
}
