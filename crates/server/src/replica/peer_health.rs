//! What a replica concludes from the heartbeats ([pulses](crate::net::peers::heartbeat)) of its peers.
//!
//! A link shows only whether one peer answers. The heartbeats also show whether that peer can answer a vote, whether a
//! silent one is only cut off from here, and whether a decision has been lost on its way.
//!
//! * **An unreachable peer serves through other links.** The replica treats it as reachable after five probe intervals.
//!   If only the link between R0 and R1 is cut, R1 would otherwise recover each instance of R0, often as a no-op. An
//!   older heartbeat may be from before the peer's death, so the first takeover is never delayed.
//! * **The peer's disk has stalled.** The replica counts it as unreachable.
//! * **The peer does not reach this replica, or does not vote.** It does not count for this replica's readiness.
//! * **The peer has further decisions, or knows more or less about the epoch.** If that lasts for two probe intervals,
//!   the replica catches up with it. It retries with exponential backoff up to 5 s.
//!
//! All of this counts rounds, and not time: if this process was stopped itself, its peers are not to blame.

use crate::net::peers::heartbeat::{Pulse, Role};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::id::{REPLICAS_MAX, ReplicaId};
use epaxos_protocol::terms::quorum::ReplicaSet;

/// What one replica knows about the others.
#[derive(Debug, Default)]
pub(super) struct Neighbours {
    /// The last pulse of each peer that a link reaches.
    pulses: [Option<Pulse>; REPLICAS_MAX],
    /// For how many rounds each peer has said that it cannot vote for this replica.
    useless: [u32; REPLICAS_MAX],
    /// For how many rounds no link has reached each peer.
    unlinked: [u32; REPLICAS_MAX],
    /// For how many rounds others have vouched for each peer that no link reaches.
    vouched: [u32; REPLICAS_MAX],
    /// For how many rounds a peer has known more or less about the epoch, and been ahead in each row that has
    /// stood still here.
    behind: (u32, [u32; REPLICAS_MAX]),
    /// For how many more rounds each peer counts as congested.
    congested: [u32; REPLICAS_MAX],
    /// The committed prefixes in the last round.
    committed: Dependencies,
}

/// Counts the rounds for which something has held.
pub(super) fn count(rounds: &mut u32, holds: bool) -> u32 {
    *rounds = if holds { rounds.saturating_add(1) } else { 0 };
    *rounds
}

fn all_with(has: impl Fn(usize) -> bool) -> ReplicaSet {
    ReplicaId::all(REPLICAS_MAX).filter(|id| has(id.index())).collect()
}

impl Neighbours {
    /// Begins a round of the replica `me`, whose links reach the `linked` peers.
    pub(crate) fn observe(
        &mut self,
        me: ReplicaId,
        linked: ReplicaSet,
        pulse: impl Fn(ReplicaId) -> Option<Pulse>,
    ) {
        for id in ReplicaId::all(REPLICAS_MAX) {
            let pulse = pulse(id).filter(|_| linked.contains(id));
            let is_useless =
                pulse.is_some_and(|it| it.role < Role::Votes || !it.reaches.contains(me));
            count(&mut self.useless[id.index()], is_useless);
            count(&mut self.unlinked[id.index()], !linked.contains(id));
            self.pulses[id.index()] = pulse;
        }
        let vouched =
            self.pulses.iter().flatten().fold(ReplicaSet::NONE, |all, it| all | it.vouches);
        for id in ReplicaId::all(REPLICAS_MAX) {
            count(&mut self.vouched[id.index()], vouched.without(linked).contains(id));
        }
    }

    fn in_role(&self, role: Role) -> ReplicaSet {
        all_with(|index| self.pulses[index].is_some_and(|it| it.role == role))
    }

    /// Returns those of the `linked` peers whose votes this replica can expect.
    pub(crate) fn voters(&self, linked: ReplicaSet) -> ReplicaSet {
        linked
            .without(all_with(|index| self.useless[index] >= PATIENCE) | self.in_role(Role::Hangs))
    }

    /// Returns the peers that finish their own instances.
    pub(crate) fn serving(&self) -> ReplicaSet {
        self.in_role(Role::Serves)
    }

    /// Returns the peers that no link has reached for a while. Their own messages may still arrive, but they get no
    /// reply, so their ballots only keep others from a recovery.
    pub(crate) fn deaf(&self) -> ReplicaSet {
        all_with(|index| self.unlinked[index] >= 2 * PATIENCE)
    }

    /// Returns the peers whose instances the replica should take over. A peer that serves through other links is
    /// none of them: each takeover would turn its command into a no-op, and likewise the next attempt.
    ///
    /// With more than `tolerated` unreachable peers, the replica takes nothing over anyway.
    pub(crate) fn failed(&self, unreachable: ReplicaSet, tolerated: usize) -> ReplicaSet {
        let alive =
            all_with(|index| self.vouched[index] >= PATIENCE && unreachable.len() <= tolerated);
        unreachable.without(alive) | self.in_role(Role::Hangs)
    }

    /// Returns the serving peers that have lately had a congested link to the replica `me`, or are among its
    /// congested `links`. Call this once in each round.
    pub(crate) fn congested(&mut self, me: ReplicaId, links: ReplicaSet) -> ReplicaSet {
        for id in ReplicaId::all(REPLICAS_MAX) {
            let flow = self.pulses[id.index()].map(|pulse| pulse.flow);
            let is_busy =
                links.contains(id) || flow.is_some_and(|flow| flow.congested.contains(me));
            let rounds = &mut self.congested[id.index()];
            *rounds = if is_busy { 2 * PATIENCE } else { rounds.saturating_sub(1) };
        }
        all_with(|index| self.congested[index] > 0) & self.serving()
    }

    /// Returns for how many rounds a missing decision may be among the large messages on their way to `me`.
    fn rounds_in_transit(&self, me: ReplicaId) -> u32 {
        let flows = || self.pulses.iter().flatten().map(|pulse| pulse.flow);
        if flows().any(|flow| flow.congested.contains(me)) {
            PAUSE_MAX
        } else if flows().any(|flow| flow.sends_to.contains(me)) {
            PAUSE_MAX / 2
        } else {
            0
        }
    }

    /// Returns a peer to ask for what this replica has missed, if it is time. Call this once in each round.
    pub(crate) fn peer_to_ask(
        &mut self,
        me: ReplicaId,
        epoch: u64,
        committed: &Dependencies,
    ) -> Option<ReplicaId> {
        let before = std::mem::replace(&mut self.committed, *committed);
        let patience = self.rounds_in_transit(me);
        let with = |is_ahead: &dyn Fn(Pulse) -> bool| {
            all_with(|index| self.pulses[index].is_some_and(is_ahead))
        };
        // The question also says that this replica has started its epoch.
        let differs = |it: Pulse| it.epoch > epoch || it.epoch == epoch && it.awaits.contains(me);
        let mut asked = take_turns(&mut self.behind.0, with(&differs));
        for (row, rounds) in ReplicaId::all(REPLICAS_MAX).zip(&mut self.behind.1) {
            if before.prefix(row) != committed.prefix(row) {
                *rounds = 0;
            }
            let ahead =
                with(&|it| it.epoch == epoch && it.decided.prefix(row) > committed.prefix(row));
            let peer = take_turns(rounds, ahead);
            if *rounds >= patience {
                asked = asked.or(peer);
            }
        }
        asked
    }
}

/// Counts a round in which some peers are `ahead`. Returns another one of them in the rounds 2, 4, 8 and so on.
/// What is only on its way arrives before that, and a slow link does not fill up with repetitions.
fn take_turns(rounds: &mut u32, ahead: ReplicaSet) -> Option<ReplicaId> {
    let rounds = count(rounds, !ahead.is_empty());
    let is_due = rounds >= 2 && (rounds.is_power_of_two() || rounds.is_multiple_of(PAUSE_MAX));
    let turn = is_due.then(|| rounds.min(PAUSE_MAX).ilog2() + (rounds - 1) / PAUSE_MAX)?;
    ahead.iter().nth(turn as usize % ahead.len())
}

/// The rounds after which a pulse cannot be from before the last failure. A peer takes one to notice it, one to
/// answer, and this replica one to read that.
const PATIENCE: u32 = 5;

/// The most rounds between two questions.
const PAUSE_MAX: u32 = 32;

#[cfg(test)]
mod tests {
    use super::*;

    const ME: ReplicaId = ReplicaId(0);

    fn set(ids: &[u8]) -> ReplicaSet {
        ids.iter().copied().map(ReplicaId).collect()
    }

    fn serving(reaches: &[u8]) -> Pulse {
        Pulse {
            role: Role::Serves,
            reaches: set(reaches),
            vouches: set(reaches),
            ..Pulse::default()
        }
    }

    #[test]
    fn only_a_lasting_word_of_others_saves_an_unreachable_peer_from_a_takeover() {
        let mut neighbours = Neighbours::default();
        let mut failed_after = |rounds, linked: &[u8], pulse| {
            (0..rounds).for_each(|_| neighbours.observe(ME, set(linked), |_| Some(pulse)));
            [1, 0].map(|tolerated| neighbours.failed(set(&[1]), tolerated))
        };
        assert_eq!(
            failed_after(20, &[1, 2], serving(&[0, 1])),
            [set(&[1]); 2],
            "it was linked until now"
        );
        assert_eq!(failed_after(PATIENCE - 1, &[2], serving(&[0, 1])), [set(&[1]); 2]);
        assert_eq!(failed_after(1, &[2], serving(&[0, 1])), [set(&[]), set(&[1])]);
        assert_eq!(failed_after(1, &[2], serving(&[0])), [set(&[1]); 2]);
    }

    #[test]
    fn a_peer_counts_only_if_its_votes_can_arrive() {
        let mut neighbours = Neighbours::default();
        let role = |role| Some(Pulse { role, ..serving(&[0]) });
        let pulses = [
            None,
            role(Role::Votes),
            role(Role::Abstains),
            role(Role::Hangs),
            Some(serving(&[1])),
            None,
        ];
        let linked = set(&[1, 2, 3, 4, 5]);
        for round in 1..=PATIENCE {
            neighbours.observe(ME, linked, |id| pulses.get(id.index()).copied().flatten());
            assert_eq!(
                neighbours.voters(linked),
                set(if round < PATIENCE { &[1, 2, 4, 5] } else { &[1, 5] })
            );
        }
        assert_eq!(neighbours.failed(ReplicaSet::NONE, 2), set(&[3]));
    }

    #[test]
    fn a_replica_tells_a_peer_that_has_missed_its_start() {
        for (awaits, asked) in [([0], Some(ReplicaId(1))), ([2], None)] {
            let (mut neighbours, awaits) = (Neighbours::default(), set(&awaits));
            neighbours
                .observe(ME, set(&[1]), |_| Some(Pulse { epoch: 1, awaits, ..serving(&[0]) }));
            let rounds = [(); 2].map(|()| neighbours.peer_to_ask(ME, 1, &Dependencies::NONE));
            assert_eq!(rounds, [None, asked]);
        }
    }

    #[test]
    fn a_replica_asks_each_peer_in_turn_while_its_row_stands_still() {
        let prefixes = |slots| Dependencies::from_prefixes(|_| slots, 1);
        let mut neighbours = Neighbours::default();
        neighbours
            .observe(ME, set(&[1, 2]), |_| Some(Pulse { decided: prefixes(200), ..serving(&[0]) }));
        assert!((0..100).all(|slots| neighbours.peer_to_ask(ME, 0, &prefixes(slots)).is_none()));
        let asked = (1..=130)
            .filter_map(|round| Some((round, neighbours.peer_to_ask(ME, 0, &prefixes(100))?.0)));
        assert!(asked.eq([(2, 2), (4, 1), (8, 2), (16, 1), (32, 2), (64, 1), (96, 2), (128, 1)]));
        assert!((0..100).all(|_| neighbours.peer_to_ask(ME, 0, &prefixes(200)).is_none()));
    }
}
