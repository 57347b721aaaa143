//! Random runs with faults.

use epaxos_core::script::command::ScriptCommand;
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_protocol::terms::id::ReplicaId;
use proptest::prelude::*;

/// An action on a cluster. Impossible actions have no effect.
#[derive(Clone, Copy, Debug)]
pub enum Action {
    /// Put a key at a replica.
    Put(u8, u8),
    /// Get a key at a replica.
    Get(u8, u8),
    /// Propose two operations as one instance.
    Batch(u8, u8),
    /// Deliver, drop or duplicate the n-th message in flight.
    Deliver(u16),
    Drop(u16),
    Duplicate(u16),
    /// Drop the n-th message in flight, as if its sender had lost it.
    Lose(u16),
    /// Fire the next timer of a replica.
    Wake(u8),
    Crash(u8),
    Restart(u8),
    /// Lose, duplicate or delay a share of the following messages. 0 removes the fault.
    Loss(u8),
    Duplication(u8),
    Delay(u8),
    Cut(u8, u8),
    Heal,
    Hold,
    Release,
    Pause,
    Run,
    Sleep(u16),
    Settle,
}

/// Returns up to `max` random actions.
pub fn actions(max: usize) -> impl Strategy<Value = Vec<Action>> {
    let action = prop_oneof![
        6 => (0..5u8, 0..3u8).prop_map(|(at, key)| Action::Put(at, key)),
        2 => (0..5u8, 0..3u8).prop_map(|(at, key)| Action::Get(at, key)),
        1 => (0..5u8, 0..3u8).prop_map(|(at, key)| Action::Batch(at, key)),
        30 => any::<u16>().prop_map(Action::Deliver),
        4 => any::<u16>().prop_map(Action::Drop),
        3 => any::<u16>().prop_map(Action::Duplicate),
        2 => any::<u16>().prop_map(Action::Lose),
        4 => (0..5u8).prop_map(Action::Wake),
        1 => (0..5u8).prop_map(Action::Crash),
        2 => (0..5u8).prop_map(Action::Restart),
        1 => (0..60u8).prop_map(Action::Loss),
        1 => (0..60u8).prop_map(Action::Duplication),
        1 => (0..60u8).prop_map(Action::Delay),
        1 => (0..5u8, 0..5u8).prop_map(|(from, to)| Action::Cut(from, to)),
        1 => Just(Action::Heal),
        1 => Just(Action::Hold),
        1 => Just(Action::Release),
        1 => Just(Action::Pause),
        1 => Just(Action::Run),
        2 => (1..4_000u16).prop_map(Action::Sleep),
        1 => Just(Action::Settle),
    ];
    prop::collection::vec(action, 1..max)
}

/// Executes an action if it is possible.
pub fn perform(cluster: &mut SimulatedCluster, session: &mut Session, action: Action) {
    let replicas = cluster.view().config.replicas();
    let replica = |id: u8| ReplicaId(id % u8::try_from(replicas).expect("few"));
    let key = |key: u8| ["x", "y", "z"][usize::from(key)];
    let message = |nth: u16| {
        let flights = cluster.in_flight();
        let nth = usize::from(nth).checked_rem(flights.len())?;
        flights.iter().nth(nth).map(|flight| flight.envelope.id)
    };
    let line = match action {
        Action::Put(at, on) => format!("put {} {at} @{}", key(on), replica(at)),
        Action::Get(at, on) => format!("get {} @{}", key(on), replica(at)),
        Action::Batch(at, on) => format!("batch \"put {} b\" \"get z\" @{}", key(on), replica(at)),
        Action::Deliver(nth) => message(nth).map_or_else(String::new, |id| format!("deliver {id}")),
        Action::Drop(nth) => message(nth).map_or_else(String::new, |id| format!("drop {id}")),
        Action::Duplicate(nth) => message(nth).map_or_else(String::new, |id| format!("dup {id}")),
        Action::Lose(nth) => {
            if let Some(id) = message(nth) {
                cluster.lose(id);
            }
            String::new()
        }
        Action::Wake(at) => format!("wake {}", replica(at)),
        Action::Crash(at) => format!("crash {}", replica(at)),
        Action::Restart(at) => format!("restart {}", replica(at)),
        Action::Loss(percent) => format!("loss {percent}"),
        Action::Duplication(percent) => format!("dup {percent}"),
        Action::Delay(millis) => format!("delay 0ms..{millis}ms"),
        Action::Cut(from, to) => format!("cut {} {}", replica(from), replica(to)),
        Action::Heal => "heal".to_owned(),
        Action::Hold => "hold kind=Commit".to_owned(),
        Action::Release => "release".to_owned(),
        Action::Pause => "pause".to_owned(),
        Action::Run => "run".to_owned(),
        Action::Sleep(millis) => format!("sleep {millis}ms"),
        Action::Settle => "settle".to_owned(),
    };
    // Impossible actions have no effect. Only a cut from a replica to itself and an empty range of
    // delays are invalid commands.
    match ScriptCommand::parse(&line) {
        Ok(Some(command)) => {
            session.perform(cluster, &command).ok();
        }
        Ok(None) => {}
        Err(error) => {
            assert!(matches!(action, Action::Cut(..) | Action::Delay(0)), "{line}: {error}");
        }
    }
}
