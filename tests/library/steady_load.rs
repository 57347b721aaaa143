//! Under a load that does not end, every command executes within a bounded time. Time is virtual.

use std::num::NonZeroU64;
use std::time::Duration;

use epaxos_core::script::topology::named;
use epaxos_core::sim::closed_loop::ClosedLoop;
use epaxos_core::sim::steady_load::{WAIT_MAX, check_steady_load};
use epaxos_protocol::replica::{HOLD_AFTER, Options};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::terms::command::{Listing, Operation};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;
use epaxos_server::ClusterOptions;

use epaxos_testkit::size::sample;

fn five_sites(hold_after: Option<NonZeroU64>) -> ClusterOptions {
    ClusterOptions {
        topology: Some(named("revisited-5").unwrap().into()),
        quorum_order: QuorumOrder::Nearest,
        hold_after,
        ..ClusterOptions::embedded(5)
    }
}

/// Returns a cluster with one client at each replica, who sends a command every `interval` on average.
fn loaded(options: &ClusterOptions, interval: Duration) -> ClosedLoop {
    let config = options.config(vec![String::new(); options.replicas]).unwrap();
    ClosedLoop::open(&config, options.network_conditions(), options.replicas, interval)
}

/// Continues until `end`. Returns the latencies of the answers, in order of length.
fn latencies(cluster: &mut ClosedLoop, end: Time, key: fn(usize) -> String) -> Vec<Duration> {
    let mut all = Vec::new();
    let mut put = |client| Operation::put(&key(client), "1");
    cluster.run_until(end, &mut put, &mut |_, reply| all.extend(reply.execute_latency));
    all.sort();
    all
}

fn hot(_: usize) -> String {
    "x".to_owned()
}

#[test]
#[ignore = "long"]
fn long_a_hot_key_executes_only_if_leaders_hold_commands_back() {
    let (interval, end) = (Duration::from_millis(10), Time(6_000_000));
    // At half this rate, a chance gap between the requests ends the chain in some runs.
    let unheld = latencies(&mut loaded(&five_sites(None), interval / 2), end, hot);
    assert!(unheld.len() < 100, "{} of about 6,000 commands are answered", unheld.len());
    for interval in sample([interval, interval / 20]) {
        let mut cluster = loaded(&five_sites(Some(HOLD_AFTER)), interval);
        let all = latencies(&mut cluster, end, hot);
        assert!(all[all.len() * 99 / 100] < Duration::from_millis(700), "{:?}", all.last());
        assert!(end.since(cluster.oldest_request().unwrap().1) < Duration::from_secs(1));
    }
}

/// No two puts conflict, but each list depends on later puts, and these on later lists.
#[test]
#[ignore = "long"]
fn long_lists_and_puts_execute_under_a_steady_load() {
    for every in sample([2, 10, 100]) {
        let mut cluster = loaded(&five_sites(Some(HOLD_AFTER)), Duration::from_millis(10));
        let (end, mut count, mut longest) = (Time(8_000_000), 0, Duration::ZERO);
        let mut next = |_| {
            count += 1;
            let key = format!("k{count}");
            if count % every == 0 { Listing::of(&key).into() } else { Operation::put(&key, "1") }
        };
        cluster.run_until(end, &mut next, &mut |_, reply| {
            longest = longest.max(reply.execute_latency.unwrap());
        });
        let waited = longest.max(end.since(cluster.oldest_request().unwrap().1));
        assert!(waited < WAIT_MAX, "{waited:?} with one list in {every} commands");
    }
}

#[test]
#[ignore = "long"]
fn long_without_conflicts_nothing_is_held() {
    let run = |limit| {
        let mut cluster = loaded(&five_sites(limit), Duration::from_millis(5));
        latencies(&mut cluster, Time(2_000_000), |client| format!("key of {client}"))
    };
    assert_eq!(run(NonZeroU64::new(1)), run(None));
}

#[test]
#[ignore = "long"]
fn long_random_loads_make_progress_and_show_the_livelock_without_holding() {
    let check = |hold_after, seed| {
        let replicas = [3, 5, 7][usize::try_from(seed).unwrap() % 3];
        check_steady_load(
            &Options { hold_after, ..Options::textbook(ReplicaId(0), replicas) },
            seed,
        )
    };
    for seed in 0..24 {
        assert_eq!(check(Some(HOLD_AFTER), seed), Ok(()), "seed {seed}");
    }
    let findings: String = (0..12).filter_map(|seed| check(None, seed).err()).collect();
    assert!(findings.contains("with 1 keys") && findings.contains("with 400 keys"), "{findings}");
}

/// Each request has two of three keys, so the batches that were held for one key keep the others busy.
#[test]
fn the_commands_of_one_key_do_not_starve_behind_those_of_others() {
    let (thrifty, hold_after) = (false, NonZeroU64::new(1));
    let options = Options { thrifty, hold_after, ..Options::textbook(ReplicaId(0), 9) };
    assert_eq!(check_steady_load(&options, 9_033), Ok(()));
}

#[test]
fn scaled_the_clients_of_the_others_hardly_notice_a_dead_replica() {
    for (replicas, seed) in sample([3, 5, 7].into_iter().cycle().zip(0..12)) {
        let options = ClusterOptions {
            hold_after: Some(HOLD_AFTER),
            seed,
            ..ClusterOptions::embedded(replicas)
        };
        let mut conditions = options.network_conditions();
        let delay = epaxos_observe::network::links::Delay::fixed(Duration::from_millis(1));
        conditions.link_delays.set(None, delay);
        let config = options.config(vec![String::new(); replicas]).unwrap();
        let mut cluster = ClosedLoop::open(&config, conditions, replicas, Duration::from_millis(3));
        latencies(&mut cluster, Time(300_000), hot);
        cluster.kill(ReplicaId(1), Time(300_000));
        let end = Time(1_000_000);
        let longest = *latencies(&mut cluster, end, hot).last().unwrap();
        let open = cluster.oldest_request().map(|(_, since)| end.since(since)).unwrap_or_default();
        assert!(
            longest.max(open) < Duration::from_millis(150),
            "{longest:?}, {open:?}, seed {seed}"
        );
    }
}
