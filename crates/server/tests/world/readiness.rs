//! A replica that cannot serve says so, and closes what nobody uses.

use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::Limits;
use futures::FutureExt;
use futures::future::join_all;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use crate::clients::flood;
use crate::cluster::{Machine, Origin, default_options};
use crate::load::{Load, Tally};
use crate::log;
use crate::network::{Host, OUTSIDE, address};
use crate::operator::status;
use crate::scene::{Scene, millis, play, within};
use epaxos_testkit::faulty_disk::Image;

const ALONE: &str = "R0 reaches 0 other replicas, and needs 1";

async fn assert_unready(scene: &Scene, host: Host, why: &str) {
    let page = scene.page(host, "/readyz").await;
    assert!(page.contains(" 503 ") && page.contains(why), "{page}");
}

async fn assert_ready(scene: &Scene, host: Host) {
    let page = scene.page(host, "/readyz").await;
    assert!(page.contains("200 OK"), "{page}");
}

#[test]
fn a_replica_is_not_ready_while_a_majority_is_frozen() {
    play(default_options(3), async |scene| {
        (1..3).for_each(|host| scene.process(host).freeze());
        sleep(millis(1000)).await;
        assert_unready(scene, 0, ALONE).await;
        scene.revive(2);
        sleep(millis(500)).await;
        assert_ready(scene, 0).await;
    });
}

#[test]
fn a_replica_that_no_vote_reaches_is_not_ready_and_ends_its_watches() {
    play(default_options(3), async |scene| {
        let (_, watch) = scene.watch(0);
        sleep(millis(100)).await;
        (1..3).for_each(|host| scene.set_cut(host, 0, true));
        assert!(within(5000, watch).await.contains(ALONE));
        assert_unready(scene, 0, ALONE).await;
    });
}

#[test]
fn a_disk_that_hangs_shows_and_stops_no_other_replica() {
    play(default_options(3), async |scene| {
        // R1 has the proposal, and R0 cannot store the decision.
        let (proposal, _put) = (scene.next(MessageKind::PreAccept), scene.put(0, "key", "1"));
        proposal.await;
        scene.process(0).state().write_time = None;
        within(5000, scene.put(1, "key", "2")).await;
        sleep(millis(10_000)).await;
        assert_unready(scene, 0, "R0: disk stalled for").await;
        assert!(scene.metric(0, "epaxos_journal_wait_seconds").await >= 10.0);

        scene.revive(0);
        sleep(millis(1000)).await;
        assert_ready(scene, 0).await;
        assert!(scene.metric(0, "epaxos_journal_wait_seconds").await < 1.0);
    });
}

const BEHIND: &str = "R2 is more than 3 s behind";

#[test]
#[ignore = "long"]
fn long_a_replica_that_progresses_too_slowly_is_not_ready_and_ends_its_watches() {
    play(default_options(3), async |scene| {
        let (_, watch) = scene.watch(2);
        sleep(millis(100)).await;
        scene.limit_links(2, 200_000);
        for _ in 0..100 {
            scene.client.run(flood(0, 1, 50_000)).await;
        }
        scene.put(0, "key", "bob").await;
        sleep(millis(4000)).await;
        assert_unready(scene, 2, BEHIND).await;
        assert!(scene.metric(2, "epaxos_lag_instances").await > 50.0);
        assert!(within(2000, watch).await.contains(BEHIND));
        assert_ready(scene, 0).await;
        sleep(millis(25_000)).await;
        assert_ready(scene, 2).await;
    });
}

#[test]
#[ignore = "long"]
fn long_a_restarted_replica_is_not_ready_before_it_has_caught_up() {
    play(default_options(3), async |scene| {
        scene.kill(2).await;
        scene.client.run(flood(0, 40, 50_000)).await;
        sleep(millis(5000)).await;
        scene.limit_links(2, 200_000);
        scene.restart(2);
        for _ in 0..100 {
            sleep(millis(10)).await;
            assert_ne!(scene.trouble(2).await, "");
        }
        assert_unready(scene, 2, BEHIND).await;
        sleep(millis(12_000)).await;
        assert_ready(scene, 2).await;
    });
}

#[test]
#[ignore = "long"]
fn long_replicas_that_are_all_behind_each_other_stay_ready() {
    play(default_options(3), async |scene| {
        // Each leader decides with the next replica, and its Commits to the third one are slow.
        let _loads = [0, 1, 2].map(|host| {
            scene.network.change(host, (host + 2) % 3, |route| route.bytes_per_second = 100_000);
            let deadline = millis(2000);
            let load = Load { host, value_bytes: 100_000, bytes_per_second: 300_000, deadline };
            scene.client.run(load.run(Tally::default()))
        });
        let mut were_all_behind = false;
        for _ in 0..100 {
            sleep(millis(100)).await;
            let troubles = join_all((0..3).map(|host| scene.trouble(host))).await;
            assert!(troubles.iter().any(String::is_empty), "{troubles:?}");
            let lags =
                join_all((0..3).map(|host| scene.metric(host, "epaxos_lag_instances"))).await;
            were_all_behind |= lags.iter().all(|lag| *lag > 0.0);
        }
        assert!(were_all_behind);
    });
}

#[test]
#[ignore = "long"]
fn long_a_change_that_cannot_end_shows() {
    play(default_options(3), async |scene| {
        scene.kill(2).await;
        let joiner = scene.add_joiner(2);
        let _writers = [0, 1].map(|host| scene.keep_writing(host, "key"));
        let (close, order) = (scene.next(MessageKind::Seal), scene.replace(2));
        close.await;
        scene.kill(1).await;
        sleep(millis(20_000)).await;
        assert_unready(scene, 0, "R0").await;
        assert!(scene.metric(0, "epaxos_sealed_seconds").await >= 19.0);
        let members = scene.client.run(status(scene.config.clone())).await;
        assert!(members.iter().all(|(_, trouble)| trouble.is_some()), "{members:?}");

        scene.restart(1);
        assert_eq!(scene.succeed(order).await, 1);
        within(1000, scene.put(joiner, "key", "1")).await;
        sleep(millis(500)).await;
        assert!(scene.metric(0, "epaxos_sealed_seconds").await < 0.1);
    });
}

#[test]
fn a_lasting_seal_shows_although_a_majority_answers() {
    play(default_options(3), async |scene| {
        scene.kill(2).await;
        scene.add_joiner(2);
        let (seal, order) = (scene.next(MessageKind::Seal), scene.replace(2));
        seal.await;
        // Each write ends before the disk counts as hanging.
        let set_disks = |scene: &Scene, time| {
            (0..2).for_each(|host| scene.process(host).state().write_time = Some(millis(time)));
        };
        set_disks(scene, 2500);
        sleep(millis(6000)).await;
        assert_unready(scene, 0, "R0 still waits for the end of a membership change").await;
        set_disks(scene, 1);
        assert_eq!(scene.succeed(order).await, 1);
    });
}

#[test]
fn the_counter_of_led_instances_begins_again_after_a_crash() {
    play(default_options(3), async |scene| {
        for _ in 0..2 {
            scene.put(0, "key", "1").await;
            assert!(scene.page(0, "/metrics").await.contains("\nepaxos_led_instances_total 1\n"));
            scene.kill(0).await;
            scene.restart(0);
            sleep(millis(3000)).await;
        }
    });
}

#[test]
fn status_names_the_replica_of_another_cluster_before_any_change() {
    play(default_options(3), async |scene| {
        let hosts = [(); 3].map(|()| scene.new_host());
        for (id, host) in ReplicaId::all(3).zip(hosts) {
            let config = hosts.map(address);
            scene.install(host, Machine::new(id, Origin::Founder, &config, Image::default()));
        }
        sleep(millis(1000)).await;
        let members = scene.client.run(status([0, 1, hosts[2]].map(address).into())).await;
        let troubles: Vec<_> = members.iter().map(|(_, trouble)| trouble.is_some()).collect();
        assert_eq!(troubles, [false, false, true], "{members:?}");
    });
}

#[test]
#[ignore = "long"]
fn long_idle_connections_are_closed_and_used_ones_stay_open() {
    play(default_options(3), async |scene| {
        // An open call keeps its connection open, even without messages.
        let (_, mut watch) = scene.watch(0);
        let Limits { handshake, idle, .. } = Limits::default();
        let preface = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
        for (bytes, limit) in [(&b""[..], handshake), (preface, idle)] {
            let mut socket = scene.network.clone().dial(OUTSIDE, address(0)).await.unwrap();
            socket.write_all(bytes).await.unwrap();
            let start = tokio::time::Instant::now();
            socket.read_to_end(&mut Vec::new()).await.ok();
            assert!((limit..=3 * limit).contains(&start.elapsed()), "{:?}", start.elapsed());
        }
        assert_eq!((&mut watch).now_or_never(), None);
        // The links between the replicas are idle most of the time.
        assert_eq!(log::count(1, "is down") + log::count(2, "is down"), 0);
    });
}
