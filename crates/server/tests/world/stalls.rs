//! A link opens a new stream if the old one has stalled, and keeps one that is only slow.

use tokio::time::sleep;

use crate::clients::flood;
use crate::cluster::default_options;
use crate::log;
use crate::scene::{millis, play, within};

fn redials() -> usize {
    (0..3).map(|host| log::count(host, "the stream has stalled")).sum()
}

#[test]
fn a_stream_that_a_proxy_no_longer_forwards_is_opened_again() {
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
