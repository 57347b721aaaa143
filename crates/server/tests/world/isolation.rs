//! No client makes another one wait.

use std::time::Duration;

use epaxos_protocol::terms::command::{Listing, Operation, Outcome};
use epaxos_server::net::client::WatchConnection;
use epaxos_server::{ClusterOptions, Limits};
use futures::future::join_all;
use futures::{FutureExt, StreamExt, stream};
use tokio::time::{sleep, timeout};

use crate::clients::{anonymous, connect, flood, large_batch};
use crate::cluster::default_options;
use crate::log::tell;
use crate::network::{Host, address};
use crate::run::{Property, Run, Stop};
use crate::scene::{Scene, millis, play, within};

impl Run {
    /// Floods a replica with low limits from several connections. All calls must end, also those of others.
    pub async fn check_isolation(&mut self, host: Host) -> Result<(), Stop> {
        if self.cluster.options.limits == Limits::default() {
            return Ok(());
        }
        let (connections, bytes) = (self.rng.usize(1..=3), self.rng.usize(20_000..300_000));
        tell(&format!("{connections} clients flood h{host} with puts of {bytes} bytes"));
        let floods = join_all((0..connections).map(move |_| flood(host, 1_500_000 / bytes, bytes)));
        let put = self.history.clone().call(host, |_| Operation::put("modest", &"v".repeat(2000)));
        let all = self.observer.run(futures::future::join(floods, put));
        let late = |_| Property::ClientsAreIsolated.violated(format!("calls at h{host} hang"));
        timeout(Duration::from_mins(5), all).await.map(drop).map_err(late)
    }
}

/// Returns options whose budgets have a thirty-second of the default.
fn small_budgets() -> ClusterOptions {
    let limits = Limits {
        bytes_per_connection: 1 << 20,
        arriving_bytes: 2 << 20,
        request_bytes: 4 << 20,
        answer_bytes: 4 << 20,
        window_bytes: 256 << 10,
        ..Limits::default()
    };
    ClusterOptions { limits, ..default_options(3) }
}

impl Scene {
    /// Writes 1 MB to keys that begin with `big`.
    async fn fill(&self) {
        self.client
            .run(async { connect(0).propose_batch(&large_batch(4, 1_000_000)).await })
            .await
            .unwrap();
    }

    /// Checks that a new client writes, reads and lists at once.
    async fn assert_modest_client_is_served(&self) {
        let calls = self.client.run(async {
            let (connection, value) = (connect(0), "v".repeat(2000));
            let list = Listing::of("big").into();
            let mut sizes = Vec::new();
            for operation in [Operation::put("k", &value), Operation::get("k"), list] {
                sizes.push(connection.propose(&anonymous(operation)).await.unwrap().size());
            }
            sizes
        });
        assert_eq!(within(500, calls).await, [0, 2000, 1_000_000]);
    }
}

#[test]
fn large_puts_end_or_are_refused_beside_a_modest_client() {
    play(small_budgets(), async |scene| {
        scene.fill().await;
        let floods = scene.client.run(join_all((0..4).map(|_| flood(0, 20, 300_000))));
        sleep(millis(10)).await;
        scene.assert_modest_client_is_served().await;
        let written: usize = within(5000, floods).await.into_iter().sum();
        assert!(written >= 16, "only {written} puts succeed");
    });
}

#[test]
fn calls_that_wait_for_a_majority_keep_their_connections() {
    play(small_budgets(), async |scene| {
        (1..3).for_each(|host| scene.process(host).freeze());
        let floods = scene.client.run(join_all((0..2).map(|_| flood(0, 6, 300_000))));
        sleep(millis(70_000)).await;
        (1..3).for_each(|host| scene.revive(host));
        assert_eq!(within(60_000, floods).await, [6, 6]);
    });
}

#[test]
fn unread_watches_delay_neither_reads_nor_other_watches() {
    play(small_budgets(), async |scene| {
        scene.fill().await;
        let _unread = scene.client.run(join_all((0..5).map(|_| async {
            let connection = WatchConnection::new(&address(0), None).unwrap();
            let _watches = join_all((0..14).map(|_| connection.watch(""))).await;
            std::future::pending::<()>().await;
        })));
        sleep(millis(1000)).await;
        scene.assert_modest_client_is_served().await;
        let reading = scene.client.run(async {
            let updates = WatchConnection::new(&address(0), None).unwrap().watch("big").await;
            updates.unwrap().skip(1).next().await.unwrap().unwrap().size()
        });
        assert_eq!(within(500, reading).await, 1_000_000);
        assert_eq!(scene.metric(0, "epaxos_ready").await.to_string(), "1");
    });
}

#[test]
#[ignore = "long"]
fn long_unread_answers_delay_nobody_and_other_calls_do_not_hide_them() {
    play(small_budgets(), async |scene| {
        scene.fill().await;
        let stalling = scene.client.run(join_all((0..5).map(|_| async {
            let connection = connect(0);
            let lists = stream::iter(0..12).map(|number| (number, Listing::of("big").into()));
            let unread = connection.propose_stream(lists.chain(stream::pending())).await.unwrap();
            for _ in 0..70 {
                let put = anonymous(Operation::put("small", "1"));
                timeout(millis(1000), connection.propose(&put).then(|_| sleep(millis(1000))))
                    .await
                    .ok();
            }
            timeout(millis(1000), unread.any(|it| async move { it.is_err() })).await.is_ok()
        })));
        sleep(millis(2000)).await;
        scene.assert_modest_client_is_served().await;
        // They are closed until half of the budget is free.
        let closed = stalling.await.into_iter().filter(|is_closed| *is_closed).count();
        assert!(closed >= 3, "{closed} connections are closed");
    });
}

#[test]
#[ignore = "long"]
fn long_a_quiet_watch_lasts_until_its_replica_freezes() {
    play(default_options(3), async |scene| {
        let (copy, mut watch) = scene.watch(0);
        sleep(millis(20_000)).await;
        // The client does not blame the replica for its own pause.
        scene.client.freeze();
        sleep(millis(10_000)).await;
        scene.client.thaw();
        sleep(millis(5000)).await;
        assert!(copy.get().is_some() && (&mut watch).now_or_never().is_none());
        scene.process(0).freeze();
        assert_eq!(within(4000, watch).await, "the replica has been silent for 3 s");
        let put = scene.history.clone().call(1, |_| Operation::put("k", "1"));
        assert_eq!(within(2000, scene.client.run(put)).await, Some(Outcome::Written));
    });
}

#[test]
fn a_client_gives_up_a_watch_that_always_opens_too_late() {
    play(default_options(3), async |scene| {
        scene.set_delay(0, 1, millis(6000));
        scene.kill(2).await;
        let (copy, watch) = scene.watch(0);
        let why = within(60_000, watch).await;
        assert_eq!(why, "the watch took more than 10 s to open, 3 times; ask another replica");
        assert_eq!(copy.get(), None);
    });
}
