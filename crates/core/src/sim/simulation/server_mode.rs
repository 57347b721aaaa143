//! Which replicas of a run are in server mode, and the habits of their processes.
//!
//! | mode | share of the seeds | replicas in server mode |
//! |---|---|---|
//! | scripted | 1/2 | none, as in the monitor and in scripts |
//! | server | 1/4 | all, from their first step |
//! | switching | 1/8 | all that are not paused; pauses begin and end at random |
//! | mixed | 1/8 | some, and others after their restart, as in a rolling upgrade |
//!
//! Each replica does the slices of a sweep at its own random speed, so writes, retries, crashes and snapshots fall
//! between them. The simulator also declares peers congested, takes over from stragglers, and lets clients leave, all
//! at random.
//!
//! `sim` counts how often each rule of server mode has made a difference, and lists the rules that never did. Five
//! replicas reach them all. Three almost never reach rule D6, so the model checker starts in a state that needs it. The
//! send window, the tracking of large messages, a straggler's refusals and hedged requests need the server simulation.

use fastrand::Rng;

use crate::sim::modes::Mode;
use crate::sim::plan::Plan;
use crate::sim::plan::choice::{one_of, random_replica};
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// The mode of a run. All chances are percentages.
#[derive(Debug)]
pub(super) struct ServerMode {
    pub mode: Mode,
    /// Random numbers of its own, so that the mode changes a run only through the steps of the replicas.
    pub rng: Rng,
    /// The replicas that are in server mode from their first step.
    pub from_start: ReplicaSet,
    /// For each replica, the chance of one more slice before its next step.
    pub slices: [u8; REPLICAS_MAX],
    /// Actions after which their replica is paused or continues.
    pub pauses: u8,
    /// Actions after which their replica counts other peers as congested.
    pub congestion: u8,
    /// Actions after which their replica takes over from a straggler.
    pub takeovers: u8,
    /// Clients that do not wait for their answer.
    departures: u8,
}

impl ServerMode {
    pub(crate) fn of(plan: &Plan) -> Self {
        let mut rng = Rng::with_seed(plan.seed ^ SERVER_MODE);
        let is_in_server_mode = plan.server_mode;
        let mode = if is_in_server_mode {
            one_of(&mut rng, [Mode::Server, Mode::Server, Mode::Switching, Mode::Mixed])
        } else {
            Mode::Scripted
        };
        let from_start = match mode {
            Mode::Scripted => ReplicaSet::NONE,
            Mode::Server | Mode::Switching => ReplicaSet::all(REPLICAS_MAX),
            Mode::Mixed => random_mix(&mut rng, plan.config.replicas()),
        };
        let mut chance = |applies: bool, values| if applies { one_of(&mut rng, values) } else { 0 };
        Self {
            mode,
            from_start,
            slices: [(); REPLICAS_MAX].map(|()| chance(true, [0, 5, 30, 80])),
            pauses: chance(mode == Mode::Switching, [2, 5, 10, 30]),
            congestion: chance(is_in_server_mode, [0, 0, 5, 20]),
            takeovers: chance(is_in_server_mode, [0, 0, 2, 10]),
            departures: chance(is_in_server_mode, [0, 0, 0, 50]),
            rng,
        }
    }

    pub(crate) fn happens(&mut self, chance: u8) -> bool {
        chance > 0 && self.rng.u8(..100) < chance
    }

    /// Returns whether the client of a new request leaves at once.
    pub(crate) fn departs(&mut self) -> bool {
        self.happens(self.departures)
    }
}

/// Returns some of the replicas: at least one of the founders, and not all of them.
fn random_mix(rng: &mut Rng, founders: usize) -> ReplicaSet {
    let mut mix: ReplicaSet = ReplicaId::all(REPLICAS_MAX).filter(|_| rng.bool()).collect();
    let inside = random_replica(rng, founders);
    mix.insert(inside);
    mix.remove(inside.successors(founders).next().expect("a cluster has several replicas"));
    mix
}

/// Makes the random numbers of [`ServerMode`] differ from all others.
const SERVER_MODE: u64 = 0x6174_7465_6e64_6564;
