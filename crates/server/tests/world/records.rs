//! The records of named writes: their memory, and the numbers that they permit.

use std::time::Duration;

use epaxos_protocol::terms::command::{Command, Operation, Outcome, RequestId, Transaction};
use epaxos_protocol::util::thresholds::Thresholds;
use epaxos_server::net::client::CallError;
use epaxos_server::{ClientError, ClusterClient, ClusterOptions};
use tokio::time::sleep;

use crate::clients::{anonymous, connect};
use crate::cluster::default_options;
use crate::log;
use crate::network::Host;
use crate::scene::{Scene, millis, play, within};

const QUOTA: u32 = 200_000;

fn named(client: &str, number: u64, operation: Operation) -> Command {
    Command { request: RequestId::named(client, number), operation }
}

fn with_quota() -> ClusterOptions {
    ClusterOptions { max_store_bytes: Some(QUOTA.into()), ..default_options(3) }
}

/// Returns options with which a record drops a client after two further writes.
fn with_short_records() -> ClusterOptions {
    let thresholds = Thresholds::from_named([("remembered-writes", 1), ("remembered-clients", 1)]);
    ClusterOptions { thresholds: thresholds.unwrap(), ..default_options(3) }
}

impl Scene {
    async fn send(&self, host: Host, command: Command) -> Result<Outcome, CallError> {
        self.client.run(async move { connect(host).propose(&command).await }).await
    }

    /// Sends a command with a client of the whole cluster. Returns its last number, too.
    async fn send_new(&self, mut command: Command) -> (Result<Outcome, ClientError>, u64) {
        let config = self.config.clone();
        let sending = self.client.run(async move {
            let mut client = ClusterClient::connect(&config, None, Duration::from_secs(3)).unwrap();
            (client.propose_new(None, &mut command).await.map(|it| it.1), command.request.number)
        });
        sending.await
    }

    /// Lets three clients write `x` under one number.
    async fn raise_floor(&self, number: u64) {
        for client in ["a", "b", "c"] {
            let put = named(client, number, Operation::put("x", client));
            assert_eq!(self.send(0, put).await, Ok(Outcome::Written));
        }
    }
}

/// Returns a transaction whose result takes 900 bytes, and that writes one of four keys.
fn read_and_write(number: u64, round: u64) -> Command {
    let write = Operation::put(&format!("{round}/{}", number % 4), "v");
    let transaction = Transaction::new(Vec::new(), vec![Operation::get("read"), write], Vec::new());
    named("ann", 1000 * round + number, transaction.unwrap().into())
}

#[test]
#[ignore = "long"]
fn long_records_count_towards_the_quota_until_they_are_compacted() {
    play(with_quota(), async |scene| {
        scene.send(0, anonymous(Operation::put("read", &"v".repeat(900)))).await.unwrap();
        for round in 0..2 {
            let mut number = 0;
            let refusal = loop {
                match scene.send(0, read_and_write(number, round)).await {
                    Ok(_) => number += 1,
                    Err(refusal) => break refusal.to_string(),
                }
                assert!(number < 400, "the store refuses nothing");
            };
            assert!((140..190).contains(&number), "{number} writes fit");
            assert!(refusal.contains("of them to recognize repeated writes"), "{refusal}");
            let bytes = scene.metric(0, "epaxos_store_bytes").await / f64::from(QUOTA);
            assert!((1.0..1.0625).contains(&bytes), "{bytes}");
            for key in 0..4 {
                let delete = Operation::delete(&format!("{round}/{key}"));
                scene.send(0, named("bob", 10 * round + key, delete)).await.unwrap();
            }
            sleep(millis(3000)).await;
            let retry = scene.send(1, read_and_write(number - 1, round)).await;
            assert!(matches!(retry, Ok(Outcome::Transacted(_))), "{retry:?}");
            sleep(millis(12_000)).await;
            for host in 0..3 {
                assert!(scene.metric(host, "epaxos_store_bytes").await < 2000.0);
            }
            assert_eq!(scene.send(1, read_and_write(0, round)).await, Ok(Outcome::Unknown));
        }
    });
}

impl Scene {
    /// Repeats a write while the store is full, for a limited time.
    async fn insist(&self, command: &Command) -> Outcome {
        let retrying = async {
            loop {
                match self.send(0, command.clone()).await {
                    Ok(outcome) => return outcome,
                    Err(_) => sleep(millis(500)).await,
                }
            }
        };
        within(15_000, retrying).await
    }
}

#[test]
#[ignore = "long"]
fn long_the_records_of_many_short_lived_clients_shrink() {
    let thresholds = Thresholds::from_named([("remembered-clients", 50)]).unwrap();
    play(ClusterOptions { thresholds, ..with_quota() }, async |scene| {
        let put = |number: u64| {
            let operation = Operation::put(&format!("key-{}", number / 160), &number.to_string());
            named(&format!("client-{number}"), number, operation)
        };
        for number in 0..1600 {
            assert_eq!(scene.insist(&put(number)).await, Outcome::Written);
        }
        sleep(millis(15_000)).await;
        for host in 0..3 {
            assert!(scene.metric(host, "epaxos_store_bytes").await < f64::from(QUOTA / 2));
            scene.kill(host).await;
            scene.restart(host);
        }
        for number in [0, 100, 158] {
            assert_eq!(scene.insist(&put(number)).await, Outcome::Unknown);
        }
        assert_eq!(scene.get(1, "key-0").await.as_deref(), Some("159"));
    });
}

#[test]
#[ignore = "long"]
fn long_one_client_does_not_fill_the_store_and_its_retries_get_their_first_answers() {
    play(ClusterOptions { max_store_bytes: Some(50_000), ..default_options(3) }, async |scene| {
        let put = |number| named("ann", number, Operation::put(&format!("k{}", number % 20), "v"));
        for number in 0..800 {
            assert_eq!(scene.send(0, put(number)).await, Ok(Outcome::Written));
            // This write is about four seconds old.
            assert_eq!(scene.send(0, put(number.saturating_sub(70))).await, Ok(Outcome::Written));
            sleep(millis(40)).await;
        }
    });
}

#[test]
#[ignore = "long"]
fn long_compaction_continues_without_a_dead_member_after_the_others_restart() {
    for is_replaced in [false, true] {
        let options = ClusterOptions { max_store_bytes: Some(50_000), ..default_options(3) };
        play(options, async |scene| {
            let dead = if is_replaced { scene.migrate(2).await } else { 2 };
            sleep(millis(100)).await;
            for host in [dead, 0, 1] {
                scene.kill(host).await;
            }
            (0..2).for_each(|host| scene.restart(host));
            sleep(millis(100)).await;
            for number in 0..600 {
                let put = named("ann", number, Operation::put(&format!("k{}", number % 20), "v"));
                assert_eq!(scene.send(0, put).await, Ok(Outcome::Written));
                sleep(millis(50)).await;
            }
            assert!(log::count(0, "R0 proposes a compaction") >= 2);
        });
    }
}

#[test]
#[ignore = "long"]
fn long_a_full_store_accepts_each_write_that_frees_space() {
    play(with_quota(), async |scene| {
        for key in ["read", "long", "old"] {
            scene.put(0, key, &"v".repeat(900)).await;
        }
        scene.put(0, "lock", "ann").await;
        let mut number = 0;
        while scene.send(0, read_and_write(number, 0)).await.is_ok() {
            number += 1;
        }
        while scene.send(0, named("ann", number, Operation::put("lock", "ann"))).await.is_ok() {
            number += 1;
        }
        let in_vain = Transaction::swap("lock".into(), Some(b"bob".into()), None);
        scene.send(0, named("bob", 1, in_vain.into())).await.unwrap_err();
        let exchange = vec![Operation::delete("old"), Operation::put("new", "v")];
        let writes = [
            Transaction::swap("lock".into(), Some(b"ann".into()), None).into(),
            Operation::put("long", "v"),
            Transaction::new(Vec::new(), exchange, Vec::new()).unwrap().into(),
        ];
        for (number, write) in (number..).zip(writes) {
            scene.send(0, named("ann", number, write)).await.unwrap();
        }
        assert_eq!(scene.get(1, "lock").await, None);
    });
}

#[test]
fn a_full_replica_does_not_deny_the_effect_of_a_call_that_is_open_elsewhere() {
    play(with_quota(), async |scene| {
        // R0 learns nothing of this write, and R1 nothing of the swap.
        (1..3).for_each(|host| scene.cut(0, host));
        scene.send(1, anonymous(Operation::put("big", &"v".repeat(199_500)))).await.unwrap();
        let swap = Transaction::swap("lock".into(), None, Some(b"ann".into()));
        let swap = named("ann", 1, swap.into());
        let (error, _) = scene.send_new(swap.clone()).await;
        assert!(matches!(error, Err(ClientError::Unsure(_))), "{error:?}");
        let refusal = scene.send(1, swap).await.unwrap_err().to_string();
        assert!(refusal.ends_with("same identity and number may still take effect"), "{refusal}");
        for (from, to) in scene.network.cuts() {
            scene.set_cut(from, to, false);
        }
        sleep(millis(10_000)).await;
        assert_eq!(scene.get(1, "lock").await.as_deref(), Some("ann"));
    });
}

#[test]
fn no_number_of_another_client_locks_a_writer_out() {
    const HIGHEST: u64 = u64::MAX - (1 << 53) + 1_700_000_000_000_000;
    play(with_short_records(), async |scene| {
        let refusal = scene.send(0, named("eve", u64::MAX, Operation::put("x", "1"))).await;
        assert!(refusal.unwrap_err().to_string().ends_with("18446744073709551615 is too large"));
        for floor in [1000, HIGHEST] {
            scene.raise_floor(floor).await;
            let put = named("ann", 7, Operation::put("x", "ann"));
            assert_eq!(scene.send(1, put.clone()).await, Ok(Outcome::Unknown));
            assert_eq!(scene.send_new(put).await, (Ok(Outcome::Written), floor + 1));
            assert_eq!(scene.get(2, "x").await.as_deref(), Some("ann"));
        }
    });
}

/// For all that the client knows, the frozen replica has executed its first call.
#[test]
fn a_client_keeps_its_number_if_another_call_may_have_had_an_effect() {
    play(with_short_records(), async |scene| {
        scene.raise_floor(1000).await;
        sleep(millis(100)).await;
        scene.process(0).freeze();
        let put = named("ann", 7, Operation::put("x", "ann"));
        assert_eq!(scene.send_new(put).await, (Ok(Outcome::Unknown), 7));
    });
}

#[test]
#[ignore = "long"]
fn long_puts_are_answered_between_the_slices_of_a_compaction() {
    let thresholds = Thresholds::from_named([("swept-records", 10)]).unwrap();
    play(ClusterOptions { thresholds, ..with_quota() }, async |scene| {
        let put = |number| named("ann", number, Operation::put(&format!("k{}", number % 100), "v"));
        for first in (0..1200).step_by(40) {
            let batch: Vec<_> = (first..first + 40).map(put).collect();
            scene.client.run(async move { connect(0).propose_batch(&batch).await.unwrap() }).await;
        }
        let full = scene.metric(0, "epaxos_store_bytes").await;
        while log::count(0, "R0 proposes a compaction") < 2 {
            sleep(millis(20)).await;
        }
        let mut sizes = Vec::new();
        for number in 1200..1230 {
            let put = named("ann", number, Operation::put("other", "v"));
            assert_eq!(within(50, scene.send(0, put)).await, Ok(Outcome::Written));
            sizes.push(scene.metric(0, "epaxos_store_bytes").await / full);
        }
        assert!(sizes.iter().filter(|size| (0.3..0.9).contains(*size)).count() > 1, "{sizes:?}");
        assert!(sizes[29] < 0.3, "{sizes:?}");
        assert_eq!(scene.send(1, put(0)).await, Ok(Outcome::Unknown));
    });
}
