//! Part A: the kinds and the receivers of messages, a majority before the Commit, and each answer to its
//! own client. No command interferes with another one.

use std::time::Duration;

use crate::suites::random::{Workload, rounds};
use crate::suites::trial::{Checked, Test, Trial};
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;

pub(crate) const TESTS: &[Test] = &[
    Test { claim: MAJORITY, replicas: 5, run: each_replica_leads },
    Test { claim: MAJORITY, replicas: 3, run: peer_starts_late },
    Test { claim: "each answer reaches its own client", replicas: 5, run: clients_wait_together },
    Test {
        claim: "concurrent requests are committed and answered while messages are late",
        replicas: 7,
        run: |trial| rounds(trial, 8, Workload::Unrelated),
    },
];

const MAJORITY: &str = "a leader waits for a majority, sends a Commit to all, and answers";

fn each_replica_leads(trial: &mut Trial) -> Checked {
    for at in [trial.replicas(), trial.replicas()].concat() {
        let put = trial.unrelated_put();
        trial.propose(at, vec![put])?;
        trial.settle(|_| true)?;
        trial.finish()?;
    }
    Ok(())
}

/// The first cluster shows when the replicas dial. In the second one, messages must wait for their receiver.
fn peer_starts_late(trial: &mut Trial) -> Checked {
    each_replica_leads(trial)?;
    trial.start_late(ReplicaId(2), |trial| {
        for at in trial.replicas() {
            let put = trial.unrelated_put();
            trial.propose(at, vec![put])?;
        }
        trial.deliver_until(|_| true, |_| false, DELAY).map(drop)
    })?;
    trial.finish()?;
    each_replica_leads(trial)
}

/// One request has its replies while later ones wait. Then many clients call at once.
fn clients_wait_together(trial: &mut Trial) -> Checked {
    for at in trial.replicas() {
        let put = trial.unrelated_put();
        trial.propose(at, vec![put])?;
        trial.settle(|envelope| envelope.message.kind() == MessageKind::PreAccept)?;
        for _ in 0..2 {
            let put = trial.unrelated_put();
            trial.propose(at, vec![put])?;
        }
        trial.settle(|envelope| envelope.to == at)?;
        trial.settle(|_| true)?;
        trial.finish()?;
    }
    for at in trial.replicas() {
        for _ in 0..CLIENTS {
            let put = trial.unrelated_put();
            trial.request(at, vec![put]);
        }
    }
    trial.finish().map(drop)
}

/// The number of clients that call one replica at once.
const CLIENTS: usize = 12;

/// How long the others work without the late replica.
const DELAY: Duration = Duration::from_millis(700);
