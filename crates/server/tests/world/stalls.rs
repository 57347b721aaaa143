//! A link opens a new stream if the old one or its handshake has stalled, and keeps one that is only slow.

use tokio::time::sleep;

use crate::clients::flood;
use crate::cluster::default_options;
use crate::log;
use crate::network::{Host, Route};
use crate::scene::{Scene, millis, play, within};

fn redials() -> usize {
    (0..3).map(|host| log::count(host, "the stream has stalled")).sum()
}

#[test]
#[ignore = "long"]
fn long_a_stream_that_a_proxy_no_longer_forwards_is_opened_again() {
    for sides in [&[0, 1][..], &[0], &[1]] {
        play(default_options(3), async |scene| {
            scene.network.wedge(2, sides);
            // This fills the buffers of the connections.
            let _large = scene.client.run(flood(2, 3, 1 << 20));
            let put = scene.put(2, "key", "1");
            sleep(millis(7500)).await;
            assert_eq!((redials(), scene.network.wedged()), (4, 0), "{sides:?}");
            // The lost messages wait for their next retransmission.
            within(5000, put).await;
            assert_eq!(scene.trouble(2).await, "");
        });
    }
}

#[test]
fn a_stalled_bypass_is_opened_again_too() {
    play(default_options(3), async |scene| {
        // Late probes open the bypasses.
        scene.network.stall(2, millis(400));
        sleep(millis(1000)).await;
        scene.network.wedge(2, &[0, 1]);
        assert_eq!(scene.network.wedged(), 8);
        within(15_000, scene.put(2, "key", "1")).await;
    });
}

#[test]
#[ignore = "long"]
fn long_a_slow_stream_stays_although_one_frame_takes_half_a_minute() {
    play(default_options(3), async |scene| {
        (1..3).for_each(|peer| scene.network.throttle(0, peer, Some(4000)));
        assert_eq!(within(60_000, scene.client.run(flood(0, 1, 120_000))).await, 1);
        assert_eq!(redials(), 0);
    });
}

#[test]
fn a_stream_stays_while_its_receiver_is_stopped() {
    play(default_options(3), async |scene| {
        scene.process(2).freeze();
        sleep(millis(15_000)).await;
        scene.revive(2);
        sleep(millis(1000)).await;
        assert_eq!(redials(), 0);
    });
}

fn stalled_handshakes(host: Host) -> usize {
    log::count(host, "the handshake has stalled")
}

/// Applies a change to the routes between R2 and its peers.
fn change_routes(scene: &Scene, change: impl Fn(&mut Route) + Copy) {
    for peer in 0..2 {
        scene.network.change(peer, 2, change);
        scene.network.change(2, peer, change);
    }
}

#[test]
fn a_connection_that_stalls_in_its_handshake_is_dialled_again() {
    // If only the bytes of the dialler are lost, the receiver closes the connection itself.
    for wedges in [[true, true], [false, true]] {
        play(default_options(3), async |scene| {
            scene.kill(2).await;
            change_routes(scene, |route| route.wedges = wedges);
            scene.restart(2);
            sleep(millis(4000)).await;
            change_routes(scene, |route| route.wedges = [false; 2]);
            within(10_000, scene.put(2, "key", "1")).await;
            sleep(millis(1000)).await;
            assert_eq!([0, 1, 2].map(stalled_handshakes), [1, 1, 2], "{wedges:?}");
            assert_eq!(scene.network.wedged(), 0, "{wedges:?}");
            assert_eq!(scene.trouble(2).await, "");
        });
    }
}

#[test]
fn a_handshake_may_take_long_on_a_distant_or_slow_link() {
    let distant = |route: &mut Route| route.delay = millis(950);
    let slow = |route: &mut Route| route.bytes_per_second = 40;
    for change in [distant, slow] {
        play(default_options(3), async |scene| {
            scene.kill(2).await;
            change_routes(scene, change);
            scene.restart(2);
            while log::count(0, "the link from R0 to R2 is up again") == 0 {
                sleep(millis(500)).await;
            }
            assert_eq!([0, 1, 2].map(stalled_handshakes), [0; 3]);
        });
    }
}

#[test]
fn a_handshake_waits_while_its_receiver_is_stopped() {
    play(default_options(3), async |scene| {
        scene.process(2).freeze();
        scene.kill(0).await;
        scene.restart(0);
        sleep(millis(15_000)).await;
        scene.revive(2);
        sleep(millis(1000)).await;
        assert_eq!(stalled_handshakes(0), 0);
        assert_eq!(log::count(2, "the link from R2 to R0 is up again"), 1);
    });
}
