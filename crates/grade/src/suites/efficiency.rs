//! Thriftiness, batching and the fast path. Each test counts one thing, and passes if half of the
//! instances are efficient: on a busy machine, a timer may repeat a message.

use crate::finding::Finding;
use crate::rules::Instance;
use crate::suites::trial::{Checked, Test, Trial};
use epaxos_protocol::terms::id::InstanceId;

pub(crate) const TESTS: &[Test] = &[
    Test {
        claim: "a leader asks only a quorum, and sends each Commit once",
        replicas: 5,
        run: thrifty,
    },
    Test { claim: "requests that wait together share an instance", replicas: 5, run: batches },
    Test { claim: "writes of different keys take the fast path", replicas: 5, run: fast_path },
];

fn thrifty(trial: &mut Trial) -> Checked {
    let peers = trial.replicas().len() - 1;
    for _ in 0..TIMES {
        for at in trial.replicas() {
            let put = trial.unrelated_put();
            trial.request(at, vec![put]);
            trial.finish()?;
        }
    }
    trial.settle(|_| true)?;
    check_most(trial, "a PreAccept to all other replicas", |instance| {
        instance.asked.len() == peers
    })?;
    check_most(trial, "more Commits than other replicas", |instance| instance.commits > peers)
}

/// A replica may form a batch only if it falls behind, so the clients keep trying.
fn batches(trial: &mut Trial) -> Checked {
    let leaders = trial.replicas();
    for at in &leaders {
        for _ in 0..CLIENTS {
            let put = trial.unrelated_put();
            trial.request(*at, vec![put]);
        }
        trial.finish()?;
        if trial.ledger().decisions().any(|(_, decision)| decision.payload.commands().len() > 1) {
            return Ok(());
        }
    }
    let sentence = format!(
        "{CLIENTS} clients called {} at once, and each other replica in turn, but every instance has \
         one command",
        leaders[0]
    );
    Err(Finding::from(sentence).by([leaders[0]]).into())
}

/// All replicas propose before any message moves.
fn fast_path(trial: &mut Trial) -> Checked {
    for _ in 0..TIMES {
        for at in trial.replicas() {
            let put = trial.unrelated_put();
            trial.propose(at, vec![put])?;
        }
        trial.finish()?;
    }
    check_most(trial, "an Accept, although no two interfere", |instance| {
        !instance.accepts.is_empty()
    })
}

/// Fails if more than half of the instances waste something.
fn check_most(trial: &Trial, waste: &str, wastes: impl Fn(&Instance) -> bool) -> Checked {
    let all = trial.ledger().instances().count();
    let wasteful = trial.ledger().instances().filter(|(_, instance)| wastes(instance));
    match wasteful.map(|(id, _)| id).collect::<Vec<InstanceId>>()[..] {
        ref many @ [first, ..] if 2 * many.len() > all => {
            let count = many.len();
            Err(Finding::from(format!("{count} of {all} instances had {waste}, such as {first}"))
                .involving([first])
                .into())
        }
        _ => Ok(()),
    }
}

/// How often each replica leads.
const TIMES: usize = 4;

const CLIENTS: usize = 150;
