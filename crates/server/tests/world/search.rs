//! Plays seeds.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::time::Duration;

use fastrand::Rng;
use tokio::time::sleep;

use crate::founding::Substitute;
use crate::log::{self, Log};
use crate::must_serve::Truth;
use crate::plan::one_of;
use crate::run::{Property, Run, Stop};
use epaxos_testkit::size::{sample, scaled};

/// The result of a seed.
#[derive(Debug, PartialEq, Eq)]
struct Played {
    seed: u64,
    end: Result<(), Stop>,
    answers: usize,
    epochs: u64,
    has_swept: bool,
    longest_wait: Duration,
}

fn play(seed: u64) -> (Played, Log) {
    let (mut played, log) = log::record(async {
        let mut run = Run::new(seed);
        let end = phases(&mut run, seed).await;
        let has_swept = run.cluster.evidence.lock().unwrap().has_swept;
        Played {
            seed,
            end: judge(&run, end),
            answers: run.history.answers(),
            epochs: Truth::of(&run.cluster).epoch,
            has_swept,
            longest_wait: run.longest_wait,
        }
    });
    if let Some(panic) = &log.panic {
        played.end = Err(Property::Safety.violated(panic));
    }
    (played, log)
}

/// Adds the properties of the whole run to the `end` of its phases.
fn judge(run: &Run, end: Result<(), Stop>) -> Result<(), Stop> {
    if let Some(why) = &run.early_violation {
        return Err(Property::Safety.violated(why));
    }
    let checked = run.history.check(&run.cluster.ranks.lock().unwrap());
    let wrong = checked.as_ref().err().map(|why| Property::Safety.violated(why));
    let stale = run.stale_watch.get().map(|why| Property::WatchIsCurrent.violated(why));
    let excuse = match (wrong.or(stale), run.proven_hazard()) {
        (Some(violation), None) => return Err(violation),
        (Some(_), hazard) => hazard,
        _ if checked == Ok(false) => Some("the history is too hard to check"),
        _ => run.delay,
    };
    end.and(excuse.map_or(Ok(()), |why| Err(Stop::Excused(why))))
}

async fn phases(run: &mut Run, seed: u64) -> Result<(), Stop> {
    let mut accidents = Rng::with_seed(!seed);
    if seed % 4 == 3 {
        run.disturb_founding(&mut accidents).await?;
    }
    // Until all founders have met, a cluster tolerates no lasting fault.
    sleep(Duration::from_millis(100)).await;
    run.start_workers();
    run.start_watches();
    run.disturb().await?;
    if seed % 4 == 2 {
        let substitutes = [Substitute::Empty, Substitute::OneRestored, Substitute::Restored];
        run.fail_mounts(one_of(&mut accidents, &substitutes), &mut accidents).await?;
    }
    run.judge_lasting_faults().await?;
    run.judge_repair().await
}

/// Plays seeds on all cores, prints a summary, and panics if one has a violation.
fn search(seeds: Range<u64>) {
    let (seeds, results) = (Mutex::new(seeds), Mutex::new(Vec::new()));
    let next = || seeds.lock().unwrap().next();
    let work = || {
        while let Some(seed) = next() {
            let (played, log) = play(seed);
            match &played.end {
                Ok(()) => {}
                Err(Stop::Excused(reason)) => println!("seed {seed} is excused: {reason}"),
                Err(Stop::Violated(property, why)) => {
                    println!(
                        "seed {seed} violates {property:?}: {why}\n{}\n",
                        log.story.join("\n")
                    );
                }
            }
            results.lock().unwrap().push(played);
        }
    };
    std::thread::scope(|scope| {
        (0..std::thread::available_parallelism().unwrap().get())
            .for_each(|_| drop(scope.spawn(work)));
    });
    let (results, mut ends) = (results.into_inner().unwrap(), BTreeMap::<_, usize>::new());
    for played in &results {
        let end = match &played.end {
            Ok(()) => "pass".to_owned(),
            Err(Stop::Excused(reason)) => format!("are excused: {reason}"),
            Err(Stop::Violated(property, _)) => format!("violate {property:?}"),
        };
        *ends.entry(end).or_default() += 1;
    }
    for (end, runs) in &ends {
        println!("{runs:7} runs {end}");
    }
    let (answers, epochs) =
        results.iter().fold((0, 0), |(a, e), it| (a + it.answers, e + it.epochs));
    let swept = results.iter().filter(|played| played.has_swept).count();
    println!("{answers} answers, {epochs} membership changes, {swept} runs with compactions");
    if let Some(Played { seed, longest_wait, .. }) = results.iter().max_by_key(|it| it.longest_wait)
    {
        println!("a majority has served within {longest_wait:?}; seed {seed} took longest");
    }
    assert!(!ends.keys().any(|it| it.starts_with("violate")), "SEED=N shows the log of a seed");
    // One in a hundred, and two more for the chance in a small batch.
    let excused = results.iter().filter(|played| played.end.is_err()).count();
    assert!(excused <= 2 + results.len() / 100, "too many runs are excused");
}

#[test]
#[ignore = "long"]
fn long_a_live_majority_serves_in_seeded_runs() {
    search(0..scaled(24));
}

/// A member has missed a move or a shrinking, and a replica with a foreign or empty folder rejects it.
#[test]
fn scaled_a_member_that_a_stranger_rejects_follows_a_change() {
    for seed in sample([8_001_564, 8_002_553, 8_002_640]) {
        assert_eq!(play(seed).0.end, Ok(()), "seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn long_a_watch_is_current_although_its_replica_froze_while_it_opened() {
    assert_eq!(play(8_000_717).0.end, Ok(()));
}

#[test]
#[ignore = "long"]
fn long_a_replacement_does_not_succeed_because_its_new_replica_has_vanished() {
    assert_eq!(play(9_100_092).0.end, Ok(()));
}

#[test]
#[ignore = "long"]
fn long_one_seed_gives_one_log() {
    for seed in 100..100 + scaled(4) {
        assert!(play(seed) == play(seed), "seed {seed}");
    }
}

/// `SEEDS=A..B` plays these seeds, and `TWICE=1` compares two runs of each. `SEED=N` prints the log of one,
/// and with `STEPS=1` also the steps of its replicas.
#[test]
#[ignore = "plays the seeds in the environment"]
fn chosen_seeds() {
    if let Ok(seed) = std::env::var("SEED") {
        let (played, log) = play(seed.parse().expect("SEED is a number"));
        return println!("{}\n{played:?}", log.lines.join("\n"));
    }
    let seeds = seeds_of_environment().expect("SEEDS or SEED is set");
    if std::env::var_os("TWICE").is_some() {
        return seeds.for_each(|seed| assert!(play(seed) == play(seed), "seed {seed}"));
    }
    search(seeds);
}

pub fn seeds_of_environment() -> Option<Range<u64>> {
    let seeds = std::env::var("SEEDS").ok()?;
    let (first, end) = seeds.split_once("..").expect("SEEDS has the form A..B");
    Some(first.parse().expect("a number")..end.parse().expect("a number"))
}
