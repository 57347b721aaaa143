//! One number for each replica that identifies all its steps so far.

use serde::Serializer as _;
use serde_json::{Serializer, Value};

use crate::timeline::recording::CommandRecord;
use epaxos_observe::events::cluster_event::{Step, StepInput};
use epaxos_observe::events::trace::TracePart;
use epaxos_protocol::terms::id::REPLICAS_MAX;
use epaxos_protocol::util::fnv::{OFFSET, fnv};

/// The digests of a run. The digest of a replica covers all its inputs and effects, in order. Two
/// runs with equal digests after every step are the same run, except for hash collisions.
///
/// Recordings store digests, so a digest depends only on documented names and values, and not on
/// the types of this program. `docs/reference/formats.md` defines it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digests {
    replicas: usize,
    by_replica: [u64; REPLICAS_MAX],
    /// A reusable buffer for the text of a step. Empty between steps.
    text: Vec<u8>,
}

impl Digests {
    /// Returns the digests of a cluster of `replicas` before its first step.
    pub fn new(replicas: usize) -> Self {
        Self { replicas, by_replica: [OFFSET; REPLICAS_MAX], text: Vec::new() }
    }

    /// Adds a step, and returns the new digest of its replica.
    pub fn add(&mut self, step: &Step) -> u64 {
        let Self { replicas, by_replica, text } = self;
        for part in TracePart::of(step) {
            let fields = match part {
                // The trace shows only the length of a value that is not text.
                TracePart::Input(StepInput::Propose(commands)) => {
                    let commands = commands.iter().map(CommandRecord::of);
                    let commands = commands.map(|it| serde_json::to_value(it).expect("plain data"));
                    vec![("commands", commands.collect())]
                }
                // Another version of the program may search differently with the same result.
                TracePart::Effect(_) if part.is_omitted() => continue,
                part => part.fields(*replicas),
            };
            let common = [("t_us", Value::from(step.now.0)), ("event", Value::from(part.event()))];
            let object = common.into_iter().chain(fields);
            let written = Serializer::new(&mut *text).collect_map(object);
            written.expect("plain data always serializes");
            text.push(b'\n');
        }
        let digest = &mut by_replica[step.replica.index()];
        *digest = fnv(*digest, text);
        text.clear();
        *digest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use epaxos_observe::events::cluster_event::Effect;
    use epaxos_protocol::event::{Event, Timer, TimerKind};
    use epaxos_protocol::terms::command::{Command, Operation, RequestId};
    use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
    use epaxos_protocol::terms::time::Time;

    /// `docs/reference/formats.md` defines this text. Stored recordings depend on it.
    #[test]
    fn a_digest_covers_the_documented_text() {
        let replica = ReplicaId(1);
        let timer = Timer { instance: InstanceId::new(replica, 3), kind: TimerKind::FastPath };
        let operation = Operation::Put("x".into(), vec![0xff].into());
        let command = Command { request: RequestId::anonymous(replica, 7), operation };
        let step = |now, input, events: Vec<Event>| {
            let effects = events.into_iter().map(|event| Effect::Event(Box::new(event))).collect();
            Step { replica, now: Time(now), input, effects, timer: Some((Time(9), timer)) }
        };
        let fired = vec![Event::Searched { candidates: 1, edges: 2 }, Event::TimerFired(timer)];
        let mut digests = Digests::new(3);
        digests.add(&step(5, StepInput::Propose(vec![command]), Vec::new()));
        let digest = digests.add(&step(6, StepInput::Wake, fired));
        let text = r#"{"t_us":5,"event":"propose","commands":[{"via":"R1","number":7,"op":"put","key":"x","bytes":"/w=="}]}
{"t_us":6,"event":"timer"}
{"t_us":6,"event":"timer","timer":"fast-path","instance":"R1.3"}
"#;
        assert_eq!(digest, fnv(OFFSET, text.as_bytes()));
    }
}
