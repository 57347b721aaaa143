//! Carries out the outputs of a step: checks them, lets them wait for the disk, and sends them.

use crate::check::fact::Fact;
use crate::observe::links::LinkId;
use crate::sim::pairs::Forgetting;
use crate::sim::plan::DiskModel;
use crate::sim::simulation::disks::StepOutputs;
use crate::sim::simulation::{Checked, DURABILITY, Finding, Simulation};
use epaxos_protocol::event::Event;
use epaxos_protocol::host::Host;
use epaxos_protocol::id::{MessageId, ReplicaId};
use epaxos_protocol::instance::Phase;
use epaxos_protocol::kv::Store;
use epaxos_protocol::message::Message;
use epaxos_protocol::replica::Output;
use epaxos_protocol::time::Time;

impl Simulation<'_> {
    /// Carries out the outputs of the current step.
    pub(super) fn carry_out(
        &mut self,
        replica: ReplicaId,
        input: Option<&'static Fact<'static>>,
    ) -> Checked {
        let (now, mut outputs) = (self.clocks[replica.index()], std::mem::take(&mut self.outputs));
        if self.disks.is_some() {
            let numbered = |output| Ok((self.inspect(replica, &output)?, output));
            let outputs = outputs.into_iter().map(numbered).collect::<Result<_, _>>()?;
            let stored = self.store(StepOutputs { replica, now, input, outputs })?;
            return stored.into_iter().try_for_each(|step| self.release(step));
        }
        self.check_fact(replica, input);
        // One pass: the processor mispredicts the kind of an output in each one.
        for output in &mut outputs {
            let number = self.inspect(replica, output)?;
            self.emit(replica, now, number, output);
        }
        outputs.clear();
        self.outputs = outputs;
        self.check()
    }

    /// Counts a new output. Checks that the replica has stored every promise and vote that it sends,
    /// because these must survive a crash. Returns the number of earlier messages of the replica.
    #[inline]
    fn inspect(&mut self, id: ReplicaId, output: &Output) -> Result<u64, Finding> {
        let number = self.sent[id.index()];
        self.sent[id.index()] += u64::from(matches!(output, Output::Send { .. }));
        match output {
            Output::Send { message: Message::Fetch(_), .. } => self.coverage.fetches += 1,
            Output::Send { message, .. } if !self.is_stored(id, message) => {
                let sentence = format!("{id} sends {message} without storing it");
                return Err(self.finding(DURABILITY, sentence));
            }
            Output::Observe(event) => self.count_event(id, event),
            Output::Send { .. } | Output::Reply(_) => {}
        }
        Ok(number)
    }

    #[inline]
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

    #[inline]
    fn is_stored(&self, id: ReplicaId, message: &Message) -> bool {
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

    /// Stores the changes of a step. Returns the steps whose outputs may leave now.
    fn store(&mut self, mut step: StepOutputs) -> Result<Vec<StepOutputs>, Finding> {
        let Some(disks) = &mut self.disks else { return Ok(vec![step]) };
        let id = step.replica;
        let steps = if let Some(Fact::Crashed) = step.input {
            disks.crash(id).map(|(mut steps, host)| {
                let last_led = |host: &Host<Store>| {
                    host.durable()
                        .instances
                        .row(id)
                        .rfind(|(_, it)| it.initial.is_some())
                        .map(|(slot, _)| slot)
                };
                if last_led(&host) < last_led(&self.hosts[id.index()]) {
                    self.pairs.record_forgetting(id, Forgetting::Reserved, self.sent);
                }
                self.hosts[id.index()] = host;
                steps.push(step);
                steps
            })
        } else {
            let entry = self.hosts[id.index()].take_journal_entry();
            if self.plan.disks == DiskModel::NotAwaited {
                disks.write(id, entry, None);
                disks.store(self.after_faults).map(|_| vec![step])
            } else {
                let early = disks.take_early(&mut step, self.hosts[id.index()].durable());
                disks.write(id, entry, Some(step));
                let stored = disks.store(self.after_faults);
                stored.map(|steps| early.into_iter().chain(steps).collect())
            }
        };
        steps.map_err(|error| self.finding(DURABILITY, error.to_string()))
    }

    /// Lets the outputs of a stored step leave its replica.
    pub(super) fn release(&mut self, step: StepOutputs) -> Checked {
        self.check_fact(step.replica, step.input);
        for (number, mut output) in step.outputs {
            self.emit(step.replica, step.now, number, &mut output);
        }
        self.check()
    }

    /// Lets an output leave its replica, and passes it to the checker. The caller must then discard it.
    #[inline]
    fn emit(&mut self, id: ReplicaId, now: Time, number: u64, output: &mut Output) {
        match output {
            Output::Send { to, message } => {
                self.check_fact(id, Fact::of_message(message).as_ref());
                let name = MessageId { sender: id, number, copy: 0 };
                if let Some(topology) = &self.plan.topology {
                    self.arrivals
                        .insert(name, now + topology.delay(LinkId { from: id, to: *to }).min);
                }
                self.flights.push(name, *to, message);
            }
            Output::Reply(reply) => {
                self.check_fact(id, Some(&Fact::of_reply(reply)));
                let request = &reply.command.request;
                self.open.retain(|(at, open)| (*at, open) != (id, request));
            }
            Output::Observe(event) => {
                self.check_fact(id, Fact::of_event(event).as_ref());
                if let Event::Lagging { .. } = **event {
                    // Its clients receive an error.
                    self.open.retain(|(at, _)| *at != id);
                }
            }
        }
    }

    #[inline]
    fn check_fact(&mut self, id: ReplicaId, fact: Option<&Fact<'_>>) {
        if let Some(fact) = fact {
            self.checker.record_fact(self.coverage.steps, id, fact);
        }
    }
}
