//! Open-loop load: a client that sends at a fixed rate, whether or not its earlier calls have ended.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use epaxos_protocol::terms::command::{Operation, Value};
use futures::{StreamExt, stream};
use tokio::time::{Instant, sleep_until, timeout};

use crate::clients::{anonymous, connect};
use crate::network::Host;

/// Puts of one size at one replica. They are no part of the history.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    pub host: Host,
    pub value_bytes: u32,
    pub bytes_per_second: u32,
    /// When the client cancels a call.
    pub deadline: Duration,
}

/// The calls that have ended. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct Tally(Arc<Mutex<Ended>>);

#[derive(Clone, Copy, Debug, Default)]
pub struct Ended {
    pub answered: u32,
    pub failed: u32,
    /// The longest time that an answer has taken.
    pub slowest: Duration,
}

impl Tally {
    /// Returns the calls that have ended since the last look.
    pub fn take(&self) -> Ended {
        std::mem::take(&mut self.0.lock().unwrap())
    }
}

impl Load {
    /// Sends puts for ever, to keys that no other host's load has.
    pub async fn run(self, tally: Tally) {
        self.run_on(|number| format!("load-{}-{}", self.host, number % 4), tally).await;
    }

    /// Sends puts for ever. `key` receives the number of each.
    pub async fn run_on(self, key: impl Fn(u32) -> String, tally: Tally) {
        let key = &key;
        let connection = &connect(self.host);
        let value = &Value::from(vec![b'v'; self.value_bytes as usize]);
        let interval = Duration::from_secs(self.value_bytes.into()) / self.bytes_per_second;
        let start = Instant::now();
        let tally = &tally;
        let due = stream::iter(0..).then(|number| async move {
            sleep_until(start + interval * number).await;
            number
        });
        let put = |number: u32| async move {
            let command = anonymous(Operation::Put(key(number).into(), value.clone()));
            let sent = Instant::now();
            let answer = timeout(self.deadline, connection.propose(&command)).await;
            let mut ended = tally.0.lock().unwrap();
            if matches!(answer, Ok(Ok(_))) {
                ended.answered += 1;
                ended.slowest = ended.slowest.max(sent.elapsed());
            } else {
                ended.failed += 1;
            }
        };
        due.for_each_concurrent(None, put).await;
    }
}
