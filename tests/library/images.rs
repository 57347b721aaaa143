//! A replica that is rebuilt from its image takes the same steps as the original.

use std::collections::BTreeSet;
use std::sync::Arc;

use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_core::timeline::reader::Recorded;
use epaxos_core::timeline::recorder::Recorder;
use epaxos_core::timeline::tree::{BranchId, RunTree};
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::{Effect, ShownState};
use epaxos_observe::events::encoding::{decode, encode};
use epaxos_observe::events::replay_step::{ReplayInput, ReplayStep};
use epaxos_observe::network::conditions::HeldBy;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::image::{ReplicaImage, StageImage};
use epaxos_protocol::replica::Options;
use epaxos_protocol::store::kv::Store;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_server::net::peers::handshake::history::Footprint;
use epaxos_tui::tools::simulate::SimulationSearch;

pub fn random_run(seed: u64) -> RunTree {
    let recording = SimulationSearch::new(0..1, None).recording(seed).unwrap();
    Recorded::read(recording).unwrap().run_tree
}

fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("RUNS").map_or(40, |runs| runs.parse().unwrap())
}

/// Calls `visit` with the cluster after each step of a run.
fn after_each_step(run: &RunTree, mut visit: impl FnMut(u64, &SimulatedCluster)) {
    let mut cluster = run.start();
    for at in 0..run.main().len() {
        cluster.replay(run.step(BranchId::MAIN, at).unwrap()).unwrap();
        visit(at, &cluster);
    }
}

/// Records a run as a monitor does that attaches after `first` steps. From then on, a replica shows its
/// state before every `every`th step.
pub fn attached_recording(run: &RunTree, first: u64, every: u64) -> String {
    let (mut whole, mut seen, mut sent) = (run.start(), run.start(), [0; 9]);
    let (mut recorder, mut text) = Recorder::new(run.config());
    for at in 0..run.main().len() {
        let step = run.step(BranchId::MAIN, at).unwrap();
        let shows =
            |id: &ReplicaId| at == first || at > first && at % every == 0 && *id == step.replica;
        for id in whole.view().ids().filter(shows) {
            let flights = whole.view().in_flight.iter().map(|flight| &flight.envelope);
            let held = flights.filter(|it| it.to == id && it.id.number % 2 == 0);
            let held = held.map(|it| (it.clone(), HeldBy::Pause)).collect();
            let host = whole.host(id).clone();
            let snapshot = Arc::new(ShownState {
                skipped: 1,
                sent: sent[id.index()],
                held,
                ..ShownState::of(host)
            });
            let (now, input) = (whole.replicas().clock(id), ReplayInput::Show(snapshot));
            seen.replay(&ReplayStep { replica: id, now, input, unseen: None }).unwrap();
        }
        let flight = step.input.message().and_then(|id| whole.view().in_flight.get(id));
        let unseen = flight.map(|flight| Box::new(flight.envelope.clone()));
        // The monitor does not know the names of earlier duplicates.
        if at >= first && seen.replay(&ReplayStep { unseen, ..step.clone() }).is_err() {
            break;
        }
        whole.replay(step).unwrap();
        let effects = whole.view().log.get(at).unwrap().step.effects.iter();
        sent[step.replica.index()] +=
            effects.filter(|it| matches!(it, Effect::Send(_))).count() as u64;
        text.extend(recorder.lines(&seen.view().log).iter().map(|line| format!("\n{line}")));
    }
    format!("{text}\n{}\n", recorder.end())
}

#[test]
#[ignore = "long"]
fn long_recordings_with_states_replay_with_the_same_digests() {
    for seed in seeds() {
        let run = random_run(seed);
        // About forty states of each run.
        let text =
            attached_recording(&run, run.main().len() * (seed % 4) / 8, 1 + run.main().len() / 40);
        let mut recorded = Recorded::read(text).unwrap();
        assert_eq!((recorded.damage.clone(), recorded.verify()), (None, Ok(())), "seed {seed}");
    }
}

/// Returns the names of the optional parts that an image has.
fn parts(image: &ReplicaImage) -> Vec<&'static str> {
    let Some(it) = &image.running else { return vec!["down"] };
    let stages = it.attempts.iter().map(|attempt| match attempt.stage {
        StageImage::PreAccepting { .. } => "pre-accepting",
        StageImage::Accepting { .. } => "accepting",
        StageImage::Recovering(_) => "recovering",
        StageImage::Validating(_) => "validating",
        StageImage::Waiting(_) => "waiting",
    });
    let parts = [
        ("reads", image.store.iter().any(|store| !store.reads.is_empty())),
        ("free keys", !it.keys.free.is_empty()),
        ("waits", !it.waiting.is_empty()),
        ("requests", !it.requests.is_empty()),
        ("recoveries", !it.recoveries.is_empty()),
        ("silent", it.peers.iter().any(|peer| peer.silent.is_some())),
        ("truncation", it.pending_truncation.is_some()),
        ("fetches", !it.fetches.is_empty()),
        ("incoming", it.incoming.is_some()),
        ("outgoing", it.outgoing.is_some()),
    ];
    parts.into_iter().filter(|(_, has)| *has).map(|(name, _)| name).chain(stages).collect()
}

#[test]
#[ignore = "long"]
fn long_every_state_of_a_random_run_has_an_image() {
    let mut reached = BTreeSet::new();
    for seed in seeds() {
        let run = random_run(seed);
        after_each_step(&run, |at, cluster| {
            let host = cluster.host(run.step(BranchId::MAIN, at).unwrap().replica);
            let image = host.image();
            reached.extend(parts(&image));
            let rebuilt = Restartable::<Store>::from_image(host.options().clone(), image.clone());
            assert_eq!(rebuilt.map(|it| it.image()), Ok(image), "seed {seed}, step {at}");
        });
    }
    assert_eq!(reached.len(), 16, "{reached:?}");
}

/// Otherwise the handshake would take the true data of a replica for an old copy.
#[test]
#[ignore = "long"]
fn long_no_peer_knows_more_of_a_replica_than_it_does() {
    for seed in seeds() {
        let run = random_run(seed);
        let ids = ReplicaId::all(run.config().replicas());
        after_each_step(&run, |at, cluster| {
            let of = |id| Footprint::all_in(cluster.host(id).durable(), id);
            let all: Vec<_> = ids.clone().map(of).collect();
            for (own, peer) in ids.clone().flat_map(|own| ids.clone().map(move |it| (own, it))) {
                let lacks =
                    all[own.index()][own.index()].lacks(own, peer, &all[peer.index()][own.index()]);
                assert_eq!(lacks, None, "seed {seed}, step {at}, {own}");
            }
        });
    }
}

#[test]
fn an_impossible_image_is_refused_with_the_reason() {
    let (run, mut busy) = (random_run(1), None);
    after_each_step(&run, |_, cluster| {
        let image = cluster.host(ReplicaId(0)).image();
        let has_attempt = image.running.iter().any(|it| !it.attempts.is_empty());
        busy = busy.take().or(has_attempt.then_some(image));
    });
    let (busy, options) = (busy.unwrap(), Options::textbook(ReplicaId(0), run.config().replicas()));
    let refusal = |change: fn(&mut ReplicaImage)| {
        let mut image = busy.clone();
        change(&mut image);
        assert!(decode::<Restartable<Store>>(&encode(&(&options, &image))).is_none());
        Restartable::<Store>::from_image(options.clone(), image).unwrap_err().to_string()
    };
    assert!(decode::<Restartable<Store>>(&encode(&(&options, &busy))).is_some());
    assert!(refusal(|it| it.progress.next_slot = 1 << 40).starts_with("the next slot is far"));
    assert!(refusal(|it| it.store.as_mut().unwrap().contents.executed += 1).contains("the store"));
    let foreign = refusal(|it| it.instances[0].0 = InstanceId::new(ReplicaId(200), 0));
    assert_eq!(foreign, "the cluster has no instance R200.0");
    let sparse = refusal(|it| it.running.as_mut().unwrap().keys.free.push(1 << 31));
    assert_eq!(sparse, "the numbers of the keys have gaps");
    let twice = refusal(|it| it.running.as_mut().unwrap().attempts.extend_from_within(..1));
    assert_eq!(twice, "an attempt is impossible");
}
