//! The logs of the replicas, calculated plainly from the events of a run and without the monitor's view.

use std::collections::{BTreeMap, BTreeSet};

use epaxos_observe::events::cluster_event::StepInput;
use epaxos_observe::view::View;
use epaxos_protocol::event::{ChangeEvent, Event};
use epaxos_protocol::terms::attributes::Dependencies;
use epaxos_protocol::terms::command::Payload;
use epaxos_protocol::terms::id::InstanceId;
use epaxos_protocol::terms::instance::Phase;

/// An instance at one replica.
#[derive(Clone)]
pub struct Traced {
    pub phase: Phase,
    pub payload: Payload,
    pub deps: Dependencies,
    /// The component in which the replica has executed it.
    pub component: Vec<InstanceId>,
}

/// The log of one replica in one epoch.
#[derive(Clone, Default)]
pub struct TracedLog {
    pub epoch: u64,
    pub base: Dependencies,
    pub truncated: Dependencies,
    pub instances: BTreeMap<InstanceId, Traced>,
    /// The executions that the trace shows, in order.
    pub executed: Vec<InstanceId>,
    /// The number of instances of this epoch whose effect came with a snapshot.
    pub installed: usize,
    pub previous: Option<Box<TracedLog>>,
}

impl TracedLog {
    /// Returns the log of each replica after all steps.
    pub fn all(view: &View) -> Vec<Self> {
        let mut logs = vec![Self::default(); view.replicas.len()];
        for entry in view.log.iter() {
            let log = &mut logs[entry.step.replica.index()];
            if matches!(entry.step.input, StepInput::Wipe(_)) {
                *log = Self::default();
            }
            entry.events().for_each(|event| log.apply(event));
        }
        logs
    }

    fn apply(&mut self, event: &Event) {
        let traced = |phase, payload, deps| Traced { phase, payload, deps, component: Vec::new() };
        match event {
            Event::Status(it) => {
                self.instances
                    .insert(it.instance, traced(it.to, it.payload.clone(), it.after.deps));
            }
            Event::Executed { instance, component, .. } => {
                // A replica that restarts without its store executes everything again.
                self.executed.retain(|id| id != instance);
                self.executed.push(*instance);
                let own = self.instances.get_mut(instance).expect("it is committed");
                (own.phase, own.component) = (Phase::Executed, component.members().to_vec());
            }
            Event::Truncated { up_to, .. } => {
                self.truncated.merge(up_to);
                self.instances.retain(|id, _| !up_to.contains(*id));
            }
            Event::SnapshotInstalled { state, .. } => {
                self.truncated.merge(&state.truncated);
                let known = state.instances.iter().filter_map(|(id, it)| {
                    Some((*id, traced(it.phase, it.payload.clone()?, it.attributes.deps)))
                });
                (self.instances, self.executed) = (known.collect(), Vec::new());
                let installed = state.executed - self.base.slots_beyond(&Dependencies::NONE);
                self.installed = usize::try_from(installed).unwrap();
            }
            Event::Change(ChangeEvent::Started(epoch) | ChangeEvent::Entered(epoch)) => {
                self.previous = Some(Box::new(std::mem::take(self)));
                (self.epoch, self.base, self.truncated) =
                    (epoch.number, epoch.base(), epoch.base());
            }
            _ => {}
        }
    }

    /// Whether the replica has executed an instance of its epoch, or has its effect.
    pub fn has_executed(&self, id: InstanceId) -> bool {
        self.truncated.contains(id)
            || self.instances.get(&id).is_some_and(|it| it.phase == Phase::Executed)
    }
}

/// Whether an edge leads from one instance to another. An unknown instance may interfere.
pub fn has_edge(known: &BTreeMap<InstanceId, &Traced>, from: InstanceId, to: InstanceId) -> bool {
    known.get(&from).is_some_and(|own| {
        let interferes = known.get(&to).is_none_or(|it| own.payload.interferes_with(&it.payload));
        from != to && own.deps.contains(to) && interferes
    })
}

/// Returns the instances that reach an instance, and that it reaches.
pub fn component(known: &BTreeMap<InstanceId, &Traced>, id: InstanceId) -> BTreeSet<InstanceId> {
    let reach = |is_edge: &dyn Fn(InstanceId, InstanceId) -> bool| {
        let (mut reached, mut front) = (BTreeSet::from([id]), vec![id]);
        while let Some(from) = front.pop() {
            let next = known.keys().filter(|to| !reached.contains(*to) && is_edge(from, **to));
            let next: Vec<InstanceId> = next.copied().collect();
            reached.extend(&next);
            front.extend(next);
        }
        reached
    };
    &reach(&|from, to| has_edge(known, from, to)) & &reach(&|from, to| has_edge(known, to, from))
}
