//! Drives the nodes, and carries out their actions. Checks that each node keeps the
//! [contract](epaxos_protocol::host) of a host.

use crate::sim::counter::Counter;
use crate::sim::plan::DiskModel;
use crate::sim::rule_pairs::Forgetting;
use crate::sim::simulation::disks::Disk;
use crate::sim::simulation::machine::{SimulatedNode, Ticket};
use crate::sim::simulation::{Checked, DURABILITY, Finding, NODE, Simulation, UNWATCHED};
use epaxos_analysis::check::fact::Fact;
use epaxos_observe::network::links::LinkId;
use epaxos_protocol::event::{ChangeEvent, Event, Reply};
use epaxos_protocol::host::step::{Effect, Step, StepInput};
use epaxos_protocol::node::{Action, NodeReport};
use epaxos_protocol::terms::command::Command;
use epaxos_protocol::terms::id::ReplicaId;
use epaxos_protocol::terms::instance::Phase;
use epaxos_protocol::terms::message::{Envelope, Message};

impl Simulation<'_> {
    /// Calls a method of a node that takes at most one step or proposes one batch, and carries out its actions.
    pub(super) fn call<T>(
        &mut self,
        id: ReplicaId,
        method: impl FnOnce(&mut SimulatedNode) -> T + Clone,
    ) -> Result<T, Finding> {
        let mut actions = std::mem::take(&mut self.node_actions);
        let was_sweeping = self.machines[id.index()].node.is_sweeping();
        let Some(result) = self.machines[id.index()].call(method, &mut actions) else {
            return Err(
                self.finding(UNWATCHED, format!("{id} has other outputs without its events"))
            );
        };
        if self.machines[id.index()].disk.is_some()
            && !actions.iter().any(|it| matches!(it, Action::Store(_)))
        {
            self.confirm_steps(id)?;
        }
        self.coverage[Counter::Splits] +=
            u64::from(actions.iter().filter(|it| is_proposal(it)).count() > 1);
        for action in actions.drain(..) {
            if was_sweeping {
                self.count_between_slices(&action);
            }
            match action {
                Action::Report(NodeReport::Step(step)) => self.on_step(step)?,
                Action::Report(NodeReport::Deviated(deviation)) => {
                    self.coverage.modes.deviations[deviation as usize] += 1;
                }
                Action::Report(_) => {}
                Action::Store(entry) => self.disk(id).write(*entry),
                Action::Send(envelope) => self.send(envelope)?,
                Action::Answer(ticket, reply) => self.answer(id, ticket, &reply)?,
                Action::Refuse(ticket, _) => self.close(id, ticket),
            }
        }
        self.node_actions = actions;
        self.machines[id.index()].answerable.clear();
        Ok(result)
    }

    /// Lets a node do all its work.
    pub(super) fn advance(&mut self, id: ReplicaId) -> Checked {
        let now = self.set_clock(id, self.now);
        while self.call(id, |node| node.advance(now))? {}
        self.continue_sweep(id)
    }

    pub(super) fn disk(&mut self, id: ReplicaId) -> &mut Disk {
        self.machines[id.index()].disk.as_mut().expect("the replica has a disk")
    }

    /// Lets a disk store its first `count` waiting entries, and tells the node.
    pub(super) fn store(&mut self, id: ReplicaId, count: usize) -> Checked {
        let lies = self.plan.disks == DiskModel::NotAwaited;
        let disk = self.disk(id);
        let stored = disk.store(count);
        if lies {
            disk.confirm(disk.unstored());
        }
        let confirmed = disk.confirmed;
        stored.map_err(|error| self.finding(DURABILITY, error.to_string()))?;
        self.call(id, |node| node.stored(confirmed))
    }

    /// Passes the steps whose changes are on the disk to the checker.
    fn confirm_steps(&mut self, id: ReplicaId) -> Checked {
        if self.machines[id.index()].node.store_due().is_none() {
            self.disk(id).cover_steps();
        }
        while let Some(step) = self.disk(id).take_confirmed() {
            self.confirm(&step)?;
        }
        Ok(())
    }

    pub(super) fn confirm(&mut self, step: &Step) -> Checked {
        for fact in Fact::of(step) {
            self.checker.record_fact(self.coverage[Counter::Steps], step.replica, &fact);
            if let Fact::Changed(event) = fact {
                self.check()?;
                self.follow_change(step.replica, event)?;
            }
            if let Fact::Replied { command, .. } = fact {
                self.machines[step.replica.index()].answerable.push(command.clone());
            }
        }
        self.check()
    }

    /// Counts and checks a step that a replica has just taken.
    fn on_step(&mut self, step: Step) -> Checked {
        let id = step.replica;
        self.coverage[Counter::Steps] += 1;
        self.check_input(id, &step.input)?;
        self.count_forgotten_keys(&step);
        step.effects.iter().try_for_each(|effect| self.inspect(id, effect))?;
        let has_changed = !matches!(step.input, StepInput::Drop(_) | StepInput::Duplicate(..));
        match &mut self.machines[id.index()].disk {
            Some(disk) => disk.add_step(step),
            None => self.confirm(&step)?,
        }
        // In the settling phase a violated invariant stays violated, and half of all steps occur
        // there, so fewer checks suffice.
        if has_changed && (!self.after_faults || self.coverage[Counter::Steps].is_multiple_of(8)) {
            self.check_invariants(id);
        }
        Ok(())
    }

    /// Checks that the gate and the batcher pass on what they have received, and that only once.
    fn check_input(&mut self, id: ReplicaId, input: &StepInput) -> Checked {
        self.coverage[Counter::Dropped] += u64::from(matches!(input, StepInput::Drop(_)));
        self.coverage[Counter::Duplicated] += u64::from(matches!(input, StepInput::Duplicate(..)));
        let at_gate = &mut self.machines[id.index()].at_gate;
        let sentence = match input {
            StepInput::Deliver(message) | StepInput::Drop(message) => {
                (!at_gate.remove(&message.id)).then(|| format!("{} is not at its gate", message.id))
            }
            StepInput::Duplicate(_, copy) => {
                (!at_gate.insert(*copy)).then(|| format!("two messages have the name {copy}"))
            }
            StepInput::Propose(commands) => self.check_batch(id, commands),
            _ => None,
        };
        sentence.map_or(Ok(()), |sentence| Err(self.finding(NODE, sentence)))
    }

    /// Returns what is wrong with the commands of a new instance.
    fn check_batch(&mut self, id: ReplicaId, commands: &[Command]) -> Option<String> {
        let open = &self.machines[id.index()].open;
        let is_own = |it: &Command| it.is_sweep() && open.iter().all(|it| it.is_proposed);
        let is_sweep = self.plan.sweeps && matches!(commands, [command] if is_own(command));
        if is_sweep || std::mem::take(&mut self.points_out) {
            // The node has used the number of a request.
            self.tickets += 1;
            return None;
        }
        let marked = self.machines[id.index()].mark_proposed(commands);
        marked.err().map(|wrong| format!("{id} proposes {wrong}"))
    }

    fn count_forgotten_keys(&mut self, step: &Step) {
        let machine = &mut self.machines[step.replica.index()];
        let keys = machine.count_keys();
        // The installation of a snapshot is a way to forget of its own.
        let installs = |it: &Effect| matches!(it.event(), Some(Event::SnapshotInstalled { .. }));
        if keys < std::mem::replace(&mut machine.known_keys, keys)
            && !matches!(step.input, StepInput::Crash)
            && !step.effects.iter().any(installs)
        {
            self.pairs.record_forgetting(step.replica, Forgetting::Keys, self.sent);
        }
    }

    /// Counts an effect. Checks that the durable state contains every promise and vote in a message,
    /// because these must survive a crash.
    fn inspect(&mut self, id: ReplicaId, effect: &Effect) -> Checked {
        match effect {
            Effect::Send(Envelope { message, .. }) => {
                self.sent[id.index()] += 1;
                self.coverage[Counter::Fetches] += u64::from(matches!(message, Message::Fetch(_)));
                if !self.is_durable(id, message) {
                    let sentence = format!("{id} sends {message} without storing it");
                    return Err(self.finding(DURABILITY, sentence));
                }
                if let Message::SnapshotPart(part) = message {
                    self.check_part(id, part)?;
                }
            }
            Effect::Event(event) => {
                self.count_event(id, event);
                if let Event::Change(ChangeEvent::Started(epoch)) = &**event {
                    self.copy_start(id, epoch.number);
                }
            }
            Effect::Reply(_) => {}
        }
        Ok(())
    }

    fn count_event(&mut self, id: ReplicaId, event: &Event) {
        self.coverage.count_event(event);
        let forgetting = match event {
            Event::RuleApplied { instance, rule } => {
                return self.pairs.record_rule(*instance, *rule);
            }
            Event::Truncated { lagging, .. } if lagging.is_empty() => Forgetting::Truncation,
            Event::Truncated { .. } => Forgetting::Lagging,
            Event::SnapshotInstalled { .. } => Forgetting::Snapshot,
            _ => return,
        };
        self.pairs.record_forgetting(id, forgetting, self.sent);
    }

    fn is_durable(&self, id: ReplicaId, message: &Message) -> bool {
        let stored = |instance| self.host(id).durable().instances.get(instance);
        match message {
            Message::PreAcceptReply(reply) => stored(reply.instance).is_some_and(|stored| {
                stored.phase == Phase::PreAccepted && stored.attributes == reply.attributes
            }),
            Message::AcceptReply(reply) => {
                stored(reply.instance).is_some_and(|stored| stored.accepted_ballot >= reply.ballot)
            }
            Message::RecoverReply(reply) => {
                stored(reply.instance).is_some_and(|stored| stored.ballot >= reply.ballot)
            }
            _ => true,
        }
    }

    /// Puts a message on its way. Only an early proposal may leave before its step is on the disk.
    fn send(&mut self, envelope: Envelope) -> Checked {
        let Envelope { id: name, to, message, .. } = &envelope;
        let id = name.sender;
        let disk = self.machines[id.index()].disk.as_mut();
        if let Some(effects) = disk.and_then(|disk| disk.take_message(*name)) {
            let early = self.disk(id).early;
            if !early.is_some_and(|early| early.permit(message, self.host(id).durable())) {
                let sentence = format!("{id} sends {message} before its disk has stored the step");
                return Err(self.finding(DURABILITY, sentence));
            }
            let stepper = self.machines[id.index()].node.stepper();
            self.confirm(&stepper.describe(self.now, StepInput::Wake, effects))?;
        }
        if let Some(topology) = &self.plan.topology {
            let delay = topology.delay(LinkId { from: id, to: *to }).min;
            self.arrivals.insert(*name, self.clocks[id.index()] + delay);
        }
        self.flights.push(envelope);
        Ok(())
    }

    fn answer(&mut self, id: ReplicaId, ticket: Ticket, Reply { command, .. }: &Reply) -> Checked {
        let machine = &self.machines[id.index()];
        if !machine.answerable.contains(command) {
            let sentence = format!("{id} answers {command} before its disk has stored the step");
            return Err(self.finding(DURABILITY, sentence));
        }
        if !machine.open.iter().any(|it| it.ticket == ticket && it.operation == command.operation) {
            return Err(self.finding(NODE, format!("{id} answers {command} to another client")));
        }
        self.close(id, ticket);
        Ok(())
    }

    fn close(&mut self, id: ReplicaId, ticket: Ticket) {
        self.machines[id.index()].open.retain(|open| open.ticket != ticket);
    }
}

fn is_proposal(action: &Action<Ticket>) -> bool {
    matches!(action, Action::Report(NodeReport::Step(Step { input: StepInput::Propose(_), .. })))
}
