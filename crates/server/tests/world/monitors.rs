//! A fault lasts only while the monitor that has set it is really there.

use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_server::live::remote::{AttachOptions, RemoteCluster};
use epaxos_server::replica::driver::UserOperation;
use futures::future::join_all;
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep;

use crate::cluster::default_options;
use crate::process::Process;
use crate::scene::{Scene, millis, play, within};

/// A monitor in a process of its own.
struct Monitor {
    process: Process,
    /// Lets it pause all replicas, and say when it has.
    pauses: mpsc::UnboundedSender<oneshot::Sender<()>>,
}

impl Monitor {
    async fn attach(scene: &mut Scene, name: &str) -> Self {
        let process = scene.outsider();
        let endpoints = scene.config.clone();
        let name = name.to_owned();
        let options = AttachOptions { endpoints, credentials: None, read_only: false, name };
        let (pauses, mut orders) = mpsc::unbounded_channel::<oneshot::Sender<()>>();
        process.start(async move {
            let events = mpsc::unbounded_channel().0.into();
            let cluster = RemoteCluster::attach(&options, events).await.unwrap();
            while let Some(done) = orders.recv().await {
                let conditions = NetworkConditions { paused: true, ..NetworkConditions::default() };
                for id in ReplicaId::all(3) {
                    let pause = UserOperation::SetConditions(conditions.clone().into());
                    cluster.control(id, pause).await.unwrap();
                }
                done.send(()).unwrap();
            }
        });
        sleep(millis(500)).await;
        Self { process, pauses }
    }

    async fn pause(&self) {
        let (done, doing) = oneshot::channel();
        self.pauses.send(done).unwrap();
        doing.await.unwrap();
    }
}

async fn paused(scene: &Scene) -> Vec<bool> {
    let troubles = join_all((0..3).map(|host| scene.trouble(host))).await;
    troubles.iter().map(|trouble| trouble.contains("paused by monitor ann")).collect()
}

#[test]
fn a_pause_lasts_with_an_idle_monitor_and_ends_with_a_stopped_one() {
    play(default_options(3), async |scene| {
        let ann = Monitor::attach(scene, "ann").await;
        ann.pause().await;
        sleep(millis(35_000)).await;
        assert_eq!(paused(scene).await, [true; 3]);

        for _ in 0..2 {
            ann.process.freeze();
            sleep(millis(25_000)).await;
            assert_eq!(paused(scene).await, [true; 3]);
            within(7000, scene.put(0, "key", "1")).await;
            ann.process.thaw();
            sleep(millis(1000)).await;
            assert_eq!(paused(scene).await, [false; 3]);
            ann.pause().await;
        }
    });
}

#[test]
fn a_restarted_replica_gets_a_pause_only_from_the_monitor_that_has_set_it() {
    play(default_options(3), async |scene| {
        let ann = Monitor::attach(scene, "ann").await;
        let _idle = Monitor::attach(scene, "bob").await;
        ann.pause().await;
        scene.kill(1).await;
        scene.restart(1);
        sleep(millis(2000)).await;
        assert_eq!(paused(scene).await, [true; 3]);

        ann.process.kill();
        scene.kill(2).await;
        scene.restart(2);
        sleep(millis(33_000)).await;
        for host in 0..3 {
            assert_eq!(scene.trouble(host).await, "");
        }
    });
}
