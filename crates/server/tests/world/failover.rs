//! A majority serves while the other replicas are dead, frozen, late or cut off.

use std::time::Duration;

use epaxos_protocol::rules::Rules;
use epaxos_protocol::rules::node::NodeRules;
use epaxos_protocol::state::retention::Retention;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::{Message, MessageKind, Recover};
use epaxos_server::net::formats::limits::{BATCH_BYTES_MAX, BATCH_MAX};
use epaxos_server::{ClusterClient, ClusterOptions};
use tokio::time::{sleep, timeout};

use crate::clients::{Contents, connect, large_batch};
use crate::cluster::default_options;
use crate::log;
use crate::network::address;
use crate::scene::{millis, play, within};
use crate::verdict::backup;

/// Returns options with which a replica needs a snapshot after three commands.
fn truncating(replicas: usize) -> ClusterOptions {
    let retention = Retention { gossip_every: 1, retain: 0, max_lag: 2, ..Retention::default() };
    ClusterOptions { retention, ..default_options(replicas) }
}

#[test]
fn the_others_take_over_from_a_dead_or_frozen_leader() {
    for (is_dead, limit) in [(true, 100), (false, 1000)] {
        // The Commit of R0 never arrives, and the timer for a recovery takes twice as long.
        let options =
            ClusterOptions { commit_delay: Some(Duration::from_hours(1)), ..default_options(3) };
        play(options, async |scene| {
            scene.put(0, "x", "1").await;
            if is_dead {
                scene.kill(0).await;
            } else {
                scene.process(0).freeze();
            }
            assert_eq!(within(limit, scene.get(1, "x")).await.unwrap(), "1");
        });
    }
}

#[test]
fn a_replica_that_starts_late_catches_up_without_a_client() {
    for (options, snapshots) in [(default_options(3), 0), (truncating(3), 1)] {
        play(options, async |scene| {
            scene.kill(2).await;
            for key in ["a", "b", "c", "d", "e", "f"] {
                scene.put(0, key, "1").await;
            }
            // A link gives up its waiting messages with each failed dial, at least once a second.
            sleep(millis(1500)).await;
            scene.restart(2);
            sleep(millis(1000)).await;
            assert!(scene.page(2, "/metrics").await.contains("\nepaxos_store_keys 6\n"));
            assert_eq!(log::count(2, "R2 has installed a snapshot with 6 keys"), snapshots);
        });
    }
}

#[test]
fn a_client_waits_for_the_late_answer_that_has_what_its_transaction_has_read() {
    play(default_options(3), async |scene| {
        let job = "j".repeat(2000);
        scene.put(0, "job", &job).await;
        scene.network.change(0, scene.client.host, |route| route.delay = millis(1500));
        let operation = Operation::from_words(&["txn", "get", "job", "and", "del", "job"]).unwrap();
        let take = Command { request: RequestId::named("ann", 1), operation };
        let call = scene.client.run(async move {
            let endpoints = [0, 1, 2].map(address);
            let mut client = ClusterClient::connect(&endpoints, None, millis(10_000)).unwrap();
            client.propose(None, &take).await.unwrap()
        });
        let (replica, Outcome::Transacted(result)) = call.await else { panic!("no result") };
        assert_eq!(replica, ReplicaId(0));
        assert_eq!(result.reads[0].1, Outcome::Found(job.as_bytes().into()));
    });
}

#[test]
fn a_full_batch_is_recovered() {
    play(ClusterOptions { thrifty: false, ..default_options(3) }, async |scene| {
        // No vote reaches R0 in time.
        for host in [1, 2] {
            scene.network.change(host, 0, |route| route.delay = millis(150));
        }
        let proposal = scene.next(MessageKind::PreAccept);
        let batch = large_batch(BATCH_MAX, BATCH_BYTES_MAX);
        scene.client.start(async move { drop(connect(0).propose_batch(&batch).await) });
        proposal.await;
        sleep(millis(50)).await;
        scene.kill(0).await;
        assert!(within(1000, scene.get(1, "big0000")).await.unwrap().starts_with("vvv"));
        within(1000, scene.client.run(backup(2, ReplicaId(2)))).await.unwrap();
    });
}

#[test]
#[ignore = "long"]
fn long_a_leader_that_one_peer_cannot_reach_keeps_its_instances() {
    play(default_options(3), async |scene| {
        scene.cut(0, 1);
        scene.set_delay(0, 2, millis(40));
        let _writer = scene.keep_writing(1, "k");
        sleep(millis(3000)).await;
        for _ in 0..10 {
            within(1000, scene.put(0, "k", "far")).await;
        }
    });
}

#[test]
fn a_lost_commit_is_fetched() {
    for loses_power in [false, true] {
        play(default_options(3), async |scene| {
            let (copy, _watch) = scene.watch(2);
            scene.put(0, "key", "held").await;
            sleep(millis(100)).await;
            scene.set_cut(0, 2, true);
            scene.put(0, "key", "free").await;
            sleep(millis(10)).await;
            if loses_power {
                scene.cut_power(0).await;
            }
            sleep(millis(1000)).await;
            assert_eq!(copy.get(), Some(Contents::from([("key".into(), b"free"[..].into())])));
        });
    }
}

#[test]
fn a_withheld_instance_is_decided_before_a_second_disk_is_lost() {
    lose_two_disks(&Rules::STANDARD);
}

#[test]
#[should_panic(expected = "takes more than 1000 ms")]
fn a_withheld_instance_that_nobody_points_out_blocks_its_key() {
    let node = NodeRules { points_out_withheld: false, ..NodeRules::STANDARD };
    lose_two_disks(Box::leak(Rules { name: "withhold-quietly", node, ..Rules::STANDARD }.into()));
}

#[test]
#[ignore = "long"]
fn long_a_leader_does_not_withhold_from_the_recovery_of_its_own_instance() {
    play(truncating(5), async |scene| {
        // Nobody gets the proposal of R0.
        (1..5).for_each(|host| scene.set_cut(0, host, true));
        let put = scene.put(0, "key", "1");
        sleep(millis(50)).await;
        drop(put);
        scene.kill(0).await;
        scene.kill(4).await;
        for key in ["a", "b", "c", "d", "e", "f"] {
            scene.put(1, key, "1").await;
        }
        sleep(millis(10_000)).await;
        scene.kill(3).await;
        // R0 learns that it lags before any of its messages arrives.
        scene.restart(0);
        sleep(millis(100)).await;
        scene.set_cut(0, 1, false);
        sleep(millis(5000)).await;
        assert_eq!(log::count(0, "R0 has installed a snapshot"), 1);
        scene.set_cut(0, 2, false);
        within(30_000, scene.put(0, "key", "2")).await;
    });
}

fn lose_two_disks(rules: &'static Rules) {
    play(ClusterOptions { rules, ..truncating(5) }, async |scene| {
        // Only R0 gets the proposal of R4.
        (1..4).for_each(|host| scene.set_cut(4, host, true));
        let (proposal, _put) = (scene.next(MessageKind::PreAccept), scene.put(4, "key", "1"));
        proposal.await;
        sleep(millis(5)).await;
        scene.kill(0).await;
        scene.kill(4).await;
        for key in ["a", "b", "c", "d", "e", "f"] {
            scene.put(1, key, "1").await;
        }
        sleep(millis(1500)).await;
        scene.restart(0);
        sleep(millis(5000)).await;
        assert_eq!(log::count(0, "R0 has installed a snapshot"), 1);

        scene.kill(3).await;
        within(1000, scene.put(0, "key", "2")).await;
        let host = scene.migrate(3).await;
        assert_eq!(scene.get(host, "key").await.unwrap(), "2");
    });
}

#[test]
fn a_replica_outlasts_a_peer_that_has_taken_it_for_a_copy() {
    play(default_options(3), async |scene| {
        scene.migrate(2).await;
        // R1 learns late that the first process of R0 has ended.
        scene.network.stall(1, millis(400));
        scene.kill(0).await;
        scene.restart(0);
        sleep(millis(50)).await;
        assert!(scene.trouble(0).await.contains("another process runs as R0"));
        scene.kill(1).await;
        within(15_000, scene.put(0, "key", "1")).await;
    });
}

#[test]
fn a_replica_without_a_majority_does_not_end_the_recoveries_of_others() {
    play(default_options(5), async |scene| {
        // R4 recovers R2.0 again and again. Only R0 hears of that, and tells the others in each Nack.
        (1..4).for_each(|host| scene.set_cut(4, host, true));
        scene.set_cut(0, 3, true);
        sleep(millis(1000)).await;
        scene.cut(0, 3);
        let puts = (0..4).map(|host| scene.put(host, "key", "1"));
        within(5000, futures::future::join_all(puts)).await;
    });
}

#[test]
#[ignore = "long"]
fn long_a_replica_that_hears_nobody_keeps_the_ballot_of_its_recovery() {
    play(default_options(3), async |scene| {
        // R1 has the proposal, and never learns the decision.
        let (proposal, _put) = (scene.next(MessageKind::PreAccept), scene.put(0, "key", "1"));
        proposal.await;
        for host in [0, 2] {
            scene.set_cut(host, 1, true);
        }
        let recover = |round| {
            let is_in_round = move |it: &Recover| it.ballot.round == round;
            scene.delivery(move |it| matches!(&it.message, Message::Recover(it) if is_in_round(it)))
        };
        within(10_000, recover(1)).await;
        assert!(timeout(millis(60_000), recover(2)).await.is_err());
    });
}

#[test]
#[ignore = "long"]
fn long_the_majority_takes_over_from_two_replicas_that_hear_only_each_other() {
    play(default_options(5), async |scene| {
        for (from, to) in (0..3).flat_map(|from| [(from, 3), (from, 4)]) {
            scene.set_cut(from, to, true);
        }
        let mut puts = Vec::new();
        for number in 0..300 {
            let key = format!("key-{number}");
            puts.extend([3, 4].map(|host| scene.put(host, &key, "1")));
            sleep(millis(100)).await;
        }
        within(1000, scene.put(0, "key-299", "2")).await;
    });
}
