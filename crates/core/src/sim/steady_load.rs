//! Progress under a load that does not end. Other runs propose a few commands and then wait, so they
//! cannot show a livelock.
//!
//! One run in 500 checks `steady-load`: no command starves for two seconds under four seconds of conflicts, with round
//! trips up to 120 ms and possibly a crash.

use std::time::Duration;

use fastrand::Rng;

use crate::sim::closed_loop::ClosedLoop;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::links::{Delay, LinkId};
use epaxos_protocol::replica::Options;
use epaxos_protocol::terms::command::Operation;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::time::Time;

/// Runs a new cluster of replicas with these options under a random load, which depends only on `seed`.
/// The links have different delays, and one replica may die. Returns a sentence if a command waits longer
/// than [`WAIT_MAX`].
pub fn check_steady_load(options: &Options, seed: u64) -> Result<(), String> {
    let (mut rng, replicas) = (Rng::with_seed(seed), options.quorums.replicas());
    let Options { thrifty, hold_after, rules, .. } = *options;
    let mut config = ClusterConfig::new(replicas);
    config.options = Options { thrifty, hold_after, rules, seed, ..config.options };
    let mut conditions = NetworkConditions { seed, ..NetworkConditions::default() };
    for from in ReplicaId::all(replicas) {
        for to in from.successors(replicas) {
            let min = Duration::from_millis(rng.u64(20..=60));
            conditions.link_delays.set(Some(LinkId { from, to }), Delay::fixed(min));
        }
    }
    // With many keys, none is hot, but the batches form a chain.
    let (keys, batch) = [(1, 1), (2, 1), (3, 2), (400, 12)][rng.usize(..4)];
    let mut cluster = ClosedLoop::open(&config, conditions, replicas, Duration::from_millis(12));
    cluster.batch = batch;
    let victim = rng.bool().then(|| ReplicaId::from_index(rng.usize(..replicas)));
    let death = rng.u32(1..10);
    let mut operation = |_| Operation::put(&format!("k{}", rng.u32(..keys)), "1");
    for tick in 1..=40 {
        let now = Time::default() + Duration::from_millis(100) * tick;
        cluster.run_until(now, &mut operation, &mut |_, _| {});
        if let Some(victim) = victim.filter(|_| tick == death) {
            cluster.kill(victim, now);
        }
        if let Some((at, since)) = cluster.oldest_request().filter(|it| now.since(it.1) > WAIT_MAX)
        {
            let dead = victim.map_or_else(String::new, |id| format!(", after the death of {id}"));
            return Err(format!(
                "{at} has not executed a command after {} ms of steady load, with {keys} keys and \
                 {batch} commands in a request{dead}",
                now.since(since).as_millis()
            ));
        }
    }
    Ok(())
}

/// How long a command may wait, if round trips take up to 120 ms. The load lasts twice as long.
pub const WAIT_MAX: Duration = Duration::from_secs(2);
