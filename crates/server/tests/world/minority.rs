//! Whatever slows a minority down delays the majority by only a few seconds.
//!
//! Unlike `search`, these runs time each call at the majority while the fault and the load last.
//!
//! The minority has slow links in one direction or both, has a slow disk, catches up, or freezes. Clients write,
//! read, swap, list, watch and hedge at every replica. Each replica of the majority must answer within 5 s, and
//! never be unready for 10 s. Seven replicas with nearest quorums get 12 s, since a fast quorum may need a straggler.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::node::NodeRules;
use epaxos_protocol::terms::command::{Listing, Operation};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::ClusterOptions;
use epaxos_server::client::propose_at_any;
use epaxos_server::net::client::CallError;
use fastrand::Rng;
use futures::FutureExt;
use futures::future::{RemoteHandle, join_all};
use tokio::time::{Instant, sleep};

use crate::clients::{WatchedCopy, Worker, anonymous, connect, flood, key};
use crate::cluster::default_options;
use crate::hedging::{connect_all, named_put};
use crate::load::{Load, Tally};
use crate::log::{self, tell};
use crate::network::Host;
use crate::plan::one_of;
use crate::scene::{Scene, millis, play, within};
use crate::search::seeds_of_environment;
use epaxos_testkit::size::sample;

/// What happens to one replica. Each number is a bandwidth in bytes per second.
#[derive(Clone, Copy, Debug)]
enum Handicap {
    Inbound(u32),
    Outbound(u32),
    BothWays(u32),
    /// Each link has another multiple of the bandwidth in each direction.
    Uneven(u32),
    Distance(Duration),
    DiskLatency(Duration),
    DiskBandwidth(u32),
    /// It is down for a while, and then catches up through slow links.
    CatchUp(u32),
    Frozen,
}

impl Handicap {
    fn random(rng: &mut Rng) -> Self {
        let bandwidth = one_of(rng, &[10_000, 30_000, 80_000, 200_000]);
        let delay = millis(one_of(rng, &[200, 600, 1200, 2500]));
        let all = [
            Self::Inbound(bandwidth),
            Self::Outbound(bandwidth),
            Self::BothWays(bandwidth),
            Self::Uneven(bandwidth),
            Self::Distance(delay),
            Self::DiskLatency(delay),
            Self::DiskBandwidth(bandwidth),
            Self::CatchUp(bandwidth),
            Self::Frozen,
        ];
        one_of(rng, &all)
    }

    async fn afflict(self, scene: &mut Scene, host: Host) {
        tell(&format!("h{host} suffers {self:?}"));
        let peers = scene.hosts().into_iter().filter(|peer| *peer != host);
        let network = scene.network.clone();
        let throttle = |peer, inbound, outbound| {
            network.throttle(peer, host, inbound);
            network.throttle(host, peer, outbound);
        };
        match self {
            Self::Inbound(speed) => peers.for_each(|peer| throttle(peer, Some(speed), None)),
            Self::Outbound(speed) => peers.for_each(|peer| throttle(peer, None, Some(speed))),
            Self::BothWays(speed) => {
                peers.for_each(|peer| throttle(peer, Some(speed), Some(speed)));
            }
            Self::Uneven(speed) => {
                let mut multiple = || Some(speed << scene.rng.u8(..4));
                peers.for_each(|peer| throttle(peer, multiple(), multiple()));
            }
            Self::Distance(delay) => peers.for_each(|peer| scene.set_delay(host, peer, delay)),
            Self::DiskLatency(time) => scene.process(host).state().write_time = Some(time),
            Self::DiskBandwidth(speed) => {
                scene.process(host).state().disk_bytes_per_second = Some(speed);
            }
            Self::CatchUp(speed) => {
                scene.kill(host).await;
                sleep(millis(15_000)).await;
                peers.for_each(|peer| throttle(peer, Some(speed), Some(speed)));
                scene.restart(host);
            }
            Self::Frozen => scene.process(host).freeze(),
        }
    }
}

impl Scene {
    /// Returns the limit for a call at a replica of the majority, in milliseconds.
    fn delay_max(&self) -> u64 {
        // Among seven, a fast quorum may need a slow replica. Adaptive timers wait up to 2 s for it, and the
        // patience grows with that latency.
        let waits_for_minority =
            self.founding.len() > 5 && self.options.quorum_order == QuorumOrder::Nearest;
        if waits_for_minority { 12_000 } else { 5000 }
    }

    /// Sends five puts a second to a host, until the result is dropped.
    fn write_steadily(&self, host: Host, value_bytes: u32, tally: &Tally) -> RemoteHandle<()> {
        let bytes_per_second = 5 * value_bytes;
        let load = Load { host, value_bytes, bytes_per_second, deadline: millis(self.delay_max()) };
        self.client.run(load.run(tally.clone()))
    }

    /// Starts a watch, a client that keeps to the host, and two that hedge. One of those always begins at the host.
    fn start_clients(&self, host: Host, rng: &mut Rng) {
        self.client.start(WatchedCopy::default().keep(host));
        let config = self.config.clone();
        let limit = 2 * self.delay_max();
        self.client.start(async move {
            let clients = connect_all(&config);
            for number in (0..).skip(host).step_by(config.len()) {
                let put = named_put(number, 2000);
                within(limit, propose_at_any(&clients, host, &put)).await.unwrap();
                sleep(millis(1000)).await;
            }
        });
        for at in [Some(ReplicaId::from_index(host)), None] {
            let worker = Worker {
                name: format!("worker-{host}-{}", at.is_some()),
                at,
                keys: 2,
                pause: one_of(rng, &[400, 4000]),
                ties_keys: true,
                config: Arc::new(self.config.clone().into()),
                history: self.history.clone(),
            };
            self.client.start(worker.run(rng.fork()));
        }
    }

    /// Writes, reads and lists at a host for a time. Checks its readiness, and returns the longest call.
    async fn longest_delay(&self, host: Host, length: Duration) -> Duration {
        let end = Instant::now() + length;
        let mut longest = Duration::ZERO;
        let mut last_ready = Instant::now();
        let operations: [fn(&str) -> Operation; 3] = [
            |value| Operation::put(&key(0), value),
            |_| Operation::get(&key(1)),
            |_| Listing::of(&key(0)).into(),
        ];
        for operation in operations.into_iter().cycle().take_while(|_| Instant::now() < end) {
            let start = Instant::now();
            within(self.delay_max(), self.client.run(self.history.clone().call(host, operation)))
                .await;
            longest = longest.max(start.elapsed());
            match self.trouble(host).await.as_str() {
                "" => last_ready = Instant::now(),
                why => assert!(last_ready.elapsed() < millis(10_000), "{why}"),
            }
            sleep(millis(500)).await;
        }
        longest
    }
}

/// Handicaps a random minority, with clients of every kind at every replica.
fn play_seed(seed: u64) {
    let rng = &mut Rng::with_seed(seed);
    let options = ClusterOptions {
        seed,
        thrifty: rng.u8(..4) > 0,
        batch: rng.u8(..4) > 0,
        quorum_order: one_of(rng, &[QuorumOrder::Ring, QuorumOrder::Ring, QuorumOrder::Nearest]),
        ..default_options(one_of(rng, &[3, 3, 3, 3, 5, 5, 5, 7]))
    };
    play(options, async |scene| {
        scene.rng = rng.fork();
        let mut hosts = scene.hosts();
        rng.shuffle(&mut hosts);
        let (minority, majority) = hosts.split_at(rng.usize(1..=hosts.len() / 2));
        let served = Tally::default();
        let mut loads = Vec::new();
        for host in &hosts {
            let tally = if majority.contains(host) { &served } else { &Tally::default() };
            loads.push(scene.write_steadily(*host, one_of(rng, &[500, 20_000, 20_000]), tally));
            scene.start_clients(*host, rng);
        }
        sleep(millis(rng.u64(500..1500))).await;
        let handicaps: Vec<_> = minority.iter().map(|host| (host, Handicap::random(rng))).collect();
        println!(
            "seed {seed}: {handicaps:?} among {} {:?}",
            hosts.len(),
            scene.options.quorum_order
        );
        for (host, handicap) in handicaps {
            handicap.afflict(scene, *host).await;
        }
        let delays = majority.iter().map(|host| scene.longest_delay(*host, millis(40_000)));
        let delays = join_all(delays).await;
        let puts = served.take();
        assert_eq!(puts.failed, 0, "{puts:?}");
        let longest = delays.into_iter().fold(puts.slowest, Duration::max);
        println!("seed {seed}: the longest call takes {longest:?}");
        assert_eq!(scene.history.check(&scene.ranks.lock().unwrap()), Ok(true));
    });
}

fn search(seeds: Range<u64>) {
    let fails = |seed: &u64| catch_unwind(AssertUnwindSafe(|| play_seed(*seed))).is_err();
    let failed: Vec<_> = seeds.filter(fails).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

#[test]
#[ignore = "long"]
fn long_a_slow_minority_hardly_delays_the_majority_in_seeded_runs() {
    search(8..12);
}

/// Plays the first tenth of the seeds in `SEEDS`, and at least one.
#[test]
#[ignore = "plays the seeds in the environment"]
fn chosen_seeds() {
    let Range { start, end } = seeds_of_environment().unwrap_or_default();
    search(start..start + (end - start).div_ceil(10));
}

/// Returns the longest put at the others, if the last replica gets one list after a time with its handicap.
fn cost_of_one_list(options: ClusterOptions, handicap: Handicap, after: Duration) -> Duration {
    let tally = Tally::default();
    play(options, async |scene| {
        let slow = scene.founding.len() - 1;
        let _loads: Vec<_> =
            (0..slow).map(|host| scene.write_steadily(host, 20_000, &tally)).collect();
        handicap.afflict(scene, slow).await;
        sleep(after).await;
        let list = anonymous(Listing::of("").into());
        let _list = scene.client.run(async move { connect(slow).propose(&list).await });
        for _ in 0..25 {
            sleep(millis(1000)).await;
            for host in 0..slow {
                assert_eq!(scene.trouble(host).await, "");
            }
        }
    });
    let puts = tally.take();
    assert_eq!(puts.failed, 0, "{handicap:?}: {puts:?}");
    puts.slowest
}

#[test]
#[ignore = "long"]
fn long_a_list_at_a_slow_replica_costs_at_most_two_seconds_more_than_a_freeze() {
    let frozen = cost_of_one_list(default_options(3), Handicap::Frozen, millis(0));
    for (replicas, handicap, after) in sample([
        (3, Handicap::BothWays(30_000), 20_000),
        (5, Handicap::BothWays(30_000), 3000),
        (3, Handicap::CatchUp(200_000), 100),
        (3, Handicap::DiskLatency(millis(2500)), 3000),
    ]) {
        let cost = cost_of_one_list(default_options(replicas), handicap, millis(after));
        println!("{handicap:?} costs {cost:?}, and a freeze {frozen:?}");
        assert!(cost <= frozen + millis(2000));
    }
}

#[test]
#[ignore = "long"]
fn long_without_the_early_takeover_the_majority_waits_for_its_recovery_timer() {
    let node = NodeRules { is_in_server_mode: |_| false, ..NodeRules::STANDARD };
    let rules = Box::leak(Rules { name: "no-flow-control", node, ..Rules::STANDARD }.into());
    for (rules, delays) in [(&Rules::STANDARD, 1500..1700), (&*rules, 3000..6000)] {
        play(ClusterOptions { rules, ..default_options(3) }, async |scene| {
            // Only the replies to R2 are late.
            for host in [0, 1] {
                scene.network.throttle(host, 2, Some(30_000));
                for _ in 0..30 {
                    scene.client.run(flood(host, 1, 10_000)).await;
                }
            }
            let _writer = scene.write_steadily(2, 10, &Tally::default());
            sleep(millis(10)).await;
            let start = Instant::now();
            scene.put(0, "load-2-0", "1").await;
            assert!(delays.contains(&start.elapsed().as_millis()), "{:?}", start.elapsed());
        });
    }
}

#[test]
#[ignore = "long"]
fn long_a_straggler_refuses_requests_until_it_has_caught_up() {
    play(default_options(3), async |scene| {
        let loads = [0, 1].map(|host| scene.write_steadily(host, 20_000, &Tally::default()));
        Handicap::BothWays(30_000).afflict(scene, 2).await;
        sleep(millis(8000)).await;
        let get = async { connect(2).propose(&anonymous(Operation::get("key"))).await };
        let refusal = "R2 is more than 3 s behind R0; ask another replica".to_owned();
        assert_eq!(within(10, scene.client.run(get)).await, Err(CallError::Unreachable(refusal)));
        assert_eq!(log::count(2, "R2 refused a request: R2 is more than 3 s behind R0"), 1);
        assert!((scene.metric(2, "epaxos_refused_requests_total").await - 1.0).abs() < 0.5);
        drop(loads);
        within(60_000, scene.put(2, "key", "1")).await;
    });
}

#[test]
#[ignore = "long"]
fn long_a_slow_leader_proposes_a_lost_command_again_only_while_its_client_waits() {
    play(default_options(3), async |scene| {
        let _load = scene.write_steadily(0, 10, &Tally::default());
        Handicap::Distance(millis(1200)).afflict(scene, 2).await;
        let named = scene.put(2, "load-0-0", "1");
        let list = anonymous(Listing::of("").into());
        let unnamed = scene.client.run(async move { connect(2).propose(&list).await });
        let led_after = async |time| {
            sleep(millis(time)).await;
            scene.metric(2, "epaxos_led_instances_total").await
        };
        let led = led_after(20_000).await;
        assert!(led > 4.0, "R2 has led only {led} instances");
        drop((named, unnamed));
        assert!(led_after(20_000).await <= led);
    });
}

#[test]
#[ignore = "long"]
fn long_a_slow_member_is_replaced_while_the_majority_serves() {
    for handicap in sample([
        Handicap::BothWays(30_000),
        Handicap::Outbound(30_000),
        Handicap::DiskLatency(millis(2500)),
    ]) {
        play(default_options(3), async |scene| {
            let served = Tally::default();
            let _loads = [0, 1].map(|host| scene.write_steadily(host, 20_000, &served));
            let _slow_load = scene.write_steadily(2, 20_000, &Tally::default());
            handicap.afflict(scene, 2).await;
            sleep(millis(6000)).await;
            scene.migrate(2).await;
            sleep(millis(scene.delay_max())).await;
            let puts = served.take();
            assert!(puts.failed == 0 && puts.slowest < millis(2500), "{handicap:?}: {puts:?}");
        });
    }
}

/// Without a quick majority, a takeover would only turn commands into no-ops.
#[test]
#[ignore = "long"]
fn long_replicas_that_are_all_slow_leave_each_other_their_instances() {
    for handicap in sample([
        Handicap::BothWays(50_000),
        Handicap::Distance(millis(500)),
        Handicap::DiskLatency(millis(500)),
    ]) {
        play(default_options(3), async |scene| {
            for host in 0..3 {
                handicap.afflict(scene, host).await;
            }
            // The failure detector adapts to the distance.
            sleep(millis(15_000)).await;
            let recovery =
                scene.delivery(|envelope| envelope.message.kind() == MessageKind::Recover);
            for _ in 0..3 {
                let floods = (0..3).map(|host| scene.client.run(flood(host, 10, 20_000)));
                assert_eq!(within(15_000, join_all(floods)).await, [10; 3]);
            }
            assert_eq!(recovery.now_or_never(), None, "{handicap:?}");
        });
    }
}

#[test]
fn the_patience_grows_with_the_own_latency() {
    play(default_options(3), async |scene| {
        for host in 0..3 {
            Handicap::Distance(millis(1200)).afflict(scene, host).await;
        }
        sleep(millis(30_000)).await;
        let recovery = scene.delivery(|envelope| envelope.message.kind() == MessageKind::Recover);
        // The first put is committed two seconds before the Commit of the second one arrives.
        let first = scene.put(0, "key", "1");
        sleep(millis(1000)).await;
        within(10_000, join_all([first, scene.put(1, "key", "2")])).await;
        sleep(millis(3000)).await;
        assert_eq!(recovery.now_or_never(), None);
    });
}

#[test]
fn a_majority_stays_ready_behind_the_slow_commits_of_one_leader() {
    let options = ClusterOptions { commit_delay: Some(millis(60_000)), ..default_options(3) };
    play(options, async |scene| {
        let _load = scene.write_steadily(2, 10, &Tally::default());
        for _ in 0..15 {
            sleep(millis(1000)).await;
            assert_eq!(join_all([0, 1].map(|host| scene.trouble(host))).await, ["", ""]);
        }
        assert!(scene.metric(0, "epaxos_lag_instances").await > 0.0);
    });
}

#[test]
#[ignore = "long"]
fn long_a_leader_that_fills_its_links_warns_of_takeovers_and_the_named_option_ends_them() {
    for (recover_after, is_taken_over) in [(3000, true), (30_000, false)] {
        let options =
            ClusterOptions { recover_after: Some(millis(recover_after)), ..default_options(3) };
        play(options, async |scene| {
            Handicap::Outbound(50_000).afflict(scene, 0).await;
            let _large = scene.write_steadily(0, 20_000, &Tally::default());
            sleep(millis(4000)).await;
            let _light = [1, 2].map(|host| {
                let load = async move {
                    loop {
                        let put = anonymous(Operation::put("load-0-0", "1"));
                        connect(host).propose(&put).await.ok();
                        sleep(millis(100)).await;
                    }
                };
                scene.client.run(load)
            });
            sleep(millis(8000)).await;
            let warnings = log::count(0, "if R0 is only busy or distant, raise --recover-after");
            assert_eq!(warnings > 0, is_taken_over, "{warnings} warnings");
            assert_eq!(log::count(1, "taken over") + log::count(2, "taken over"), 0);
        });
    }
}
