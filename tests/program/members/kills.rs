//! Replicas are killed in each phase of a change, while clients write and read.

#![expect(clippy::disallowed_methods, reason = "a history has real times")]

use std::process::Command;
use std::sync::Arc;
use std::time::Instant;

use epaxos_analysis::check::linearization::{OrderVerdict, verdict};
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::network::filter::Filter;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::message::MessageKind;
use epaxos_server::live::remote::{AttachOptions, RemoteCluster};
use epaxos_server::net::client::members::MemberState;
use epaxos_server::replica::driver::UserOperation;
use tonic::transport::Endpoint;

use super::Changing;
use crate::durability::{History, KEYS, TestClient};
use crate::hosts::Load;
use crate::support::processes::Process;
use epaxos_testkit::waiting::wait_for;

/// A phase of a change. Held messages keep the replicas in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Sealed,
    Voted,
    Draining,
    Fetching,
    Started,
}

impl Phase {
    const ALL: [Self; 5] =
        [Self::Sealed, Self::Voted, Self::Draining, Self::Fetching, Self::Started];

    fn held(self) -> &'static [MessageKind] {
        match self {
            Self::Sealed => &[MessageKind::SealReply],
            Self::Voted => &[MessageKind::CloseReply],
            Self::Draining => {
                &[MessageKind::Commit, MessageKind::RecoverReply, MessageKind::FetchSnapshot]
            }
            Self::Fetching => &[MessageKind::FetchSnapshot],
            Self::Started => &[MessageKind::Started],
        }
    }

    /// Whether a replica is in this phase of the change to `epoch`.
    fn has(self, state: &MemberState, epoch: u64) -> bool {
        let seal = state.membership.seal.as_ref();
        match self {
            Self::Sealed => seal.is_some_and(|it| it.vote.is_none()),
            Self::Voted => seal.is_some_and(|it| it.vote.is_some() && it.decision.is_none()),
            Self::Draining => seal.is_some_and(|it| it.decision.is_some()),
            Self::Fetching => state.is_joining() && state.is_lagging,
            Self::Started => state.membership.number() == epoch,
        }
    }
}

impl Changing {
    /// Lets a monitor hold exactly these messages at the first `size` replicas, in the place of the last one.
    pub fn hold(&mut self, size: usize, kinds: &[MessageKind]) {
        if let Some(last) = self.monitor.take() {
            self.runtime.block_on(last.leave());
        }
        let endpoints = (0..size).map(|port| self.address(port)).collect();
        let options = AttachOptions {
            endpoints,
            credentials: None,
            read_only: false,
            name: "test".to_owned(),
        };
        let holds = kinds.iter().map(|kind| Filter { kind: Some(*kind), ..Filter::default() });
        let conditions =
            NetworkConditions { holds: holds.collect(), ..NetworkConditions::default() };
        let attempt = async || {
            let (reports, _events) = tokio::sync::mpsc::unbounded_channel();
            let monitor = RemoteCluster::attach(&options, reports.into()).await.ok()?;
            for id in ReplicaId::all(monitor.config().replicas()) {
                monitor
                    .control(id, UserOperation::SetConditions(conditions.clone().into()))
                    .await
                    .ok()?;
            }
            Some(monitor)
        };
        let monitor = wait_for("all replicas have the rules", || self.runtime.block_on(attempt()));
        self.monitor = Some(monitor);
    }

    pub fn in_background(&self, line: &str) -> Process {
        let mut command = Command::new(env!("CARGO_BIN_EXE_epaxos-tui"));
        Process::spawn(command.current_dir(self.hosts.folder.path()).args(line.split(' ')))
    }

    /// Carries out a change among `size` processes. Kills one that is in the phase, and perhaps others.
    fn change_with_kills(
        &mut self,
        (change, epoch): (&str, u64),
        size: usize,
        phase: Phase,
        rng: &mut fastrand::Rng,
    ) {
        let config = if size == 3 { "config.json" } else { "five.json" };
        self.hold(size, phase.held());
        if phase == Phase::Draining {
            // The cut thus has an instance whose decision the others lack.
            let leader = (0..3).find(|id| self.state(*id, *id).is_some_and(|it| !it.is_joining()));
            self.hosts.propose(leader.unwrap(), &["--timeout", "2s", "put", "open", "1"]).ok();
        }
        let mut command = self.in_background(&format!("members {change}"));
        let mut ids: Vec<_> = (0..size).collect();
        rng.shuffle(&mut ids);
        let victim = wait_for(&format!("{phase:?} in {change}"), || {
            ids.iter()
                .copied()
                .find(|id| self.state(*id, *id).is_some_and(|it| phase.has(&it, epoch)))
        });
        ids.retain(|id| *id == victim || rng.bool());
        println!("{change}: R{victim} is {phase:?}, and {ids:?} are killed");
        for id in &ids {
            self.hosts.kill(*id);
        }
        for id in ids {
            self.launch(id, id, config, "");
        }
        self.hold(size, &[]);
        assert!(command.wait_for_end().success(), "{}", command.stderr());
    }
}

/// Each round pairs the changes with other phases. `ROUNDS=5` tries all pairs.
#[test]
#[ignore = "long"]
fn long_kills_in_each_phase_of_a_change_lose_nothing() {
    let rounds = std::env::var("ROUNDS").map_or(1, |it| it.parse().expect("a number"));
    (0..rounds).for_each(round);
}

fn round(seed: usize) {
    let mut cluster = Changing::start();
    let handle = cluster.runtime.handle().clone();
    let _runtime = handle.enter();
    let (start, next_value) = (Instant::now(), Arc::default());
    let addresses = cluster.hosts.ports.endpoints();
    let client = |number: u64| {
        let channel = |it| Endpoint::new(format!("http://{it}")).unwrap().connect_lazy();
        let (channels, rng) =
            (addresses[..5].iter().map(channel).collect(), fastrand::Rng::with_seed(number));
        TestClient { channels, rng, start, next_value: Arc::clone(&next_value) }
    };
    let (mut rng, mut history) = (fastrand::Rng::with_seed(seed as u64), History::new());
    let changes =
        ["replace R0", "replace R1", "replace R2", "apply five.json", "apply config.json"];
    let (load, mut reader) = (Load::start(client), client(0));
    for (step, change) in changes.into_iter().enumerate() {
        let mut phase = Phase::ALL[(step + seed) % Phase::ALL.len()];
        match step {
            0..3 => {
                cluster.lose_disk(step);
                cluster.launch(step, step, "config.json", "--join");
            }
            3 => (3..5).for_each(|id| cluster.launch(id, id, "five.json", "--join")),
            // A smaller cluster has no new member.
            _ if phase == Phase::Fetching => phase = Phase::Draining,
            _ => {}
        }
        let (epoch, size) = (step as u64 + 1, if step < 3 { 3 } else { 5 });
        cluster.change_with_kills((change, epoch), size, phase, &mut rng);
        for id in 0..if step == 3 { 5 } else { 3 } {
            cluster.check_store(id);
            assert_eq!(cluster.state(id, id).unwrap().membership.number(), epoch);
        }
    }
    cluster.run("backup copy").success();
    let answers = load.stop(&cluster.runtime, &mut history);
    println!("{answers} answers");
    assert!(answers > 0);

    cluster.hosts.kill_all();
    (0..5).for_each(|id| drop(cluster.run(&format!("data disk-{id}")).success()));
    (0..3).for_each(|id| cluster.launch(id, id, "config.json", ""));
    for key in 0..KEYS {
        let calls = history.entry(key).or_default();
        for id in 0..3 {
            let read = || {
                Some(handle.block_on(reader.call(key, id, false))).filter(|it| it.answer.is_some())
            };
            calls.push(wait_for("a read after the restart", read));
        }
        assert_eq!(verdict(calls), OrderVerdict::Holds, "the history of key-{key}, round {seed}");
    }
}
