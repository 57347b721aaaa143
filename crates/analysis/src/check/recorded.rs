//! Reading a trace of JSON lines (`docs/reference/trace.md`), and checking it.

mod changes;
mod error;
mod first_form;
pub mod line;
mod members;
mod messages;
mod notation;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::check::fact::{Fact, Record};
use crate::check::recorded::first_form::Operations;
use crate::check::recorded::line::Line;
use crate::check::recorded::members::Members;
use crate::check::recorded::messages::Messages;
use crate::check::recorded::notation::{compares_hidden_value, operations, outcome, request};
use crate::check::{Checker, Property};
use epaxos_observe::text::schema::FieldType;
use epaxos_protocol::event::CommandResult;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Payload, RequestId};
use epaxos_protocol::terms::epoch::Incarnation;
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::quorum::{CLUSTER_SIZES, Quorums, ReplicaSet};

pub use crate::check::recorded::error::NotATrace;

/// Reads a trace and checks it line by line.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the findings are independent")]
pub struct Recording {
    /// The checker; `None` until a line shows the number of replicas.
    checker: Option<Checker>,
    replicas: usize,
    /// Whether the members have begun to change. The checker then knows the size of each epoch.
    has_changes: bool,
    /// The lost disks before a line has shown the number of replicas.
    early_wipes: Vec<(ReplicaId, Incarnation)>,
    /// The initial commands of each instance, by epoch.
    proposed: BTreeMap<(u64, InstanceId), Payload>,
    /// The last payload that each replica recorded for each instance. A message about an instance
    /// carries this payload.
    recorded: BTreeMap<(ReplicaId, InstanceId), Payload>,
    messages: Messages,
    /// The component that a replica is executing.
    members: Option<Members>,
    /// The number of events so far, which is also the number of the next one.
    events: u64,
    /// The replica of the last event.
    last: Option<ReplicaId>,
    /// The first event after steps that the trace lacks, and why it does. Later events may depend on them.
    skipped: Option<(u64, &'static str)>,
    /// Whether the last line read was the end of the trace.
    ended: bool,
    /// Whether the trace contains values that are not text; of these it records only the length.
    hides_values: bool,
    /// Whether replicas answered writes before they executed them.
    answers_early: bool,
    /// Whether the first release has written the trace.
    is_first_form: bool,
    /// Whether a line has shown the present form.
    is_present_form: bool,
    /// The proposed operations, unless the trace has the present form.
    operations: Operations,
}

/// The result of checking a trace.
#[derive(Debug)]
pub struct Finished {
    /// The checker, which has processed the whole trace.
    pub checker: Checker,
    /// The parts that could not be checked, each with the reason, as one phrase.
    pub unchecked: Vec<String>,
    /// The properties that the run promises, but the trace cannot confirm.
    pub undecided: Vec<Property>,
}

impl Recording {
    /// Reads one line, without its line break.
    pub fn line(&mut self, text: &[u8]) -> Result<(), NotATrace> {
        let line = Line::read_after(text, &self.operations)?;
        self.is_first_form |= line.is_first_form;
        if line.event() == "execute" && !line.is_first_form {
            self.is_present_form = true;
            self.operations.clear();
        }
        if self.ended {
            return Err(line.wrong("more lines follow the end of the trace"));
        }
        match line.event() {
            "output" => return Ok(()),
            "end" => return self.end(&line),
            _ => {}
        }
        let n = line.number("n")?;
        if n != self.events {
            let sentence =
                format!("found event {n} instead of event {}: lines are missing", self.events);
            return Err(NotATrace::Wrong(sentence));
        }
        self.events += 1;
        self.has_changes |=
            matches!(line.event(), "wipe" | "change" | "seal") || self.skipped.is_some();
        for (_, slots) in line.of_type(FieldType::Slots) {
            self.size(slots.as_array().map_or(0, Vec::len), &line)?;
        }
        let replica: ReplicaId = line.named("replica")?;
        if self.has_fixed_size() && replica.index() >= self.replicas {
            let why = format!("a cluster of {} replicas has no {replica}", self.replicas);
            return Err(line.wrong(&why));
        }
        self.last = Some(replica);
        self.skipped = self.skipped.or(match line.event() {
            "show" => Some((n, "the monitor skipped steps before")),
            "load" => Some((n, "a replica loads the state of an earlier run in")),
            _ => None,
        });
        if self.skipped.is_some() {
            return Ok(());
        }
        Members::follow(&mut self.members, replica, &line)?;
        self.read_event(n, replica, &line)
    }

    /// Returns the number of events.
    pub fn events(&self) -> u64 {
        self.events
    }

    fn end(&mut self, line: &Line) -> Result<(), NotATrace> {
        let events = line.number("events")?;
        if events != self.events {
            let why = format!("the trace has {} events, not {events}", self.events);
            return Err(line.wrong(&why));
        }
        self.ended = true;
        Ok(())
    }

    /// Checks what can only be judged at the end of a run, as far as the trace allows it, and lists what
    /// was not checked. `None` if the trace was cut off before a line
    /// showed the number of replicas.
    pub fn finish(mut self) -> Option<Finished> {
        let smallest = || Checker::new(Quorums::new(CLUSTER_SIZES[0]), ReplyOn::Execute);
        let mut checker = self.checker.take().or_else(|| self.ended.then(smallest))?;
        if let Some((at, _)) = self.skipped {
            checker.skip_from(at);
        } else if let Some(replica) = self.last.filter(|_| !self.ended) {
            checker.record_fact(self.events.saturating_sub(1), replica, &Fact::TraceCutOff);
        }
        checker.finish();
        let unchecked = self.unchecked(&checker);
        let is_undecided = |property: &Property| self.is_undecided(*property, &checker);
        let undecided = Property::ALL.into_iter().filter(is_undecided).collect();
        Some(Finished { checker, unchecked, undecided })
    }

    fn is_undecided(&self, property: Property, checker: &Checker) -> bool {
        // The first form marks no end.
        let lacks_steps = self.skipped.is_some() || !self.ended && !self.is_first_form;
        match property {
            Property::RealTime | Property::Linearizability if self.answers_early => false,
            _ if lacks_steps => true,
            Property::Answers | Property::Convergence => self.hides_values,
            Property::Linearizability => {
                self.hides_values
                    || checker.has_long_history()
                    || !checker.undecided().is_empty()
                    || !checker.guarantees(property)
            }
            _ => false,
        }
    }

    fn unchecked(&self, checker: &Checker) -> Vec<String> {
        let mut unchecked = Vec::new();
        if let Some((at, why)) = self.skipped {
            unchecked.push(format!(
                "events from {at} on, and the properties of a finished run: {why} event {at}"
            ));
        } else if let Some(replica) = self.last.filter(|_| !self.ended) {
            let reason = if self.is_first_form {
                "a trace of release a9f99f9 does not mark its end"
            } else {
                "the trace has no end, because its process was killed or still runs"
            };
            unchecked.push(format!("whether {replica} has finished its last step: {reason}"));
        }
        for history in checker.undecided() {
            unchecked.push(format!(
                "whether {history} have a linear order: the search exceeded its budget"
            ));
        }
        if checker.has_long_history() {
            let requests = checker.requests();
            unchecked.push(format!(
                "whether clients see a single store: {requests} requests are too many to search \
                 for their order"
            ));
        }
        let others = [
            (
                self.answers_early,
                "the order that clients see: replicas answered writes before they executed them",
            ),
            (
                self.messages.has_quotes,
                "the proposals that replicas quote in a recovery: the trace does not contain them",
            ),
            (self.hides_values, "values that are not text: the trace contains their length only"),
        ];
        let others = others.into_iter().filter(|(applies, _)| *applies);
        unchecked.extend(others.map(|(_, phrase)| phrase.to_owned()));
        unchecked
    }

    /// Records the number of replicas, which is the length of every array of slots.
    fn size(&mut self, replicas: usize, line: &Line) -> Result<(), NotATrace> {
        if !CLUSTER_SIZES.contains(&replicas)
            || (self.has_fixed_size() && self.replicas != replicas)
        {
            let why = format!("{replicas} slots do not match the number of replicas");
            return Err(line.wrong(&why));
        }
        self.replicas = replicas;
        self.checker.get_or_insert_with(|| Checker::new(Quorums::new(replicas), ReplyOn::Execute));
        for (replica, incarnation) in std::mem::take(&mut self.early_wipes) {
            self.fact(0, replica, &Fact::Wiped(incarnation));
        }
        Ok(())
    }

    fn has_fixed_size(&self) -> bool {
        self.replicas > 0 && !self.has_changes
    }

    /// Returns the epoch of the replica of the last line.
    fn epoch(&self) -> u64 {
        let place =
            self.checker.as_ref().zip(self.last).and_then(|(it, replica)| it.epochs.place(replica));
        place.map_or(0, |(epoch, _)| epoch)
    }

    fn read_event(&mut self, n: u64, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        match line.event() {
            "crash" | "panic" => self.fact(n, replica, &Fact::Crashed),
            "restart" => self.fact(n, replica, &Fact::Restarted),
            "propose" => {
                let instance = self.instance(line)?;
                let commands = self.commands(line)?;
                self.proposed.insert((self.epoch(), instance), Payload::Commands(commands.clone()));
                if !self.is_present_form {
                    let texts =
                        |it: &Command| (format!("{:#}", it.request), format!("{:#}", it.operation));
                    self.operations.extend(commands.iter().map(texts));
                }
                let reproposed = line.get("instead_of").is_some_and(|noop| !noop.is_null());
                let fact = Fact::Proposed { instance, commands: &commands, reproposed };
                self.fact(n, replica, &fact);
            }
            "join" | "recovering" => {
                let (instance, ballot) = (self.instance(line)?, line.named("ballot")?);
                self.fact(n, replica, &Fact::Joined { instance, ballot });
            }
            "status" => self.read_status(n, replica, line)?,
            "send" => {
                self.messages.follow(replica, line)?;
                if line.get("instance").is_some() {
                    self.read_send(n, replica, line)?;
                }
            }
            "deliver" | "drop" | "lose" | "duplicate" => self.messages.follow(replica, line)?,
            "truncate" => {
                let up_to = line.slots("truncated")?;
                let lagging = line.texts("without")?;
                let lagging: ReplicaSet =
                    lagging.iter().filter_map(|name| name.parse::<ReplicaId>().ok()).collect();
                self.fact(n, replica, &Fact::Truncated { up_to: &up_to, lagging });
            }
            "install" => {
                let (from, number) = (line.named("from")?, line.number("number")?);
                self.fact(n, replica, &Fact::Installed { from, number });
            }
            "execute" => self.read_execution(n, replica, line)?,
            "reply" => self.read_reply(n, replica, line)?,
            "wipe" => {
                let incarnation = changes::incarnation(line, line.text("incarnation")?)?;
                self.early_wipes.extend(self.checker.is_none().then_some((replica, incarnation)));
                self.fact(n, replica, &Fact::Wiped(incarnation));
            }
            _ => changes::event(line)?
                .iter()
                .for_each(|it| self.fact(n, replica, &Fact::Changed(it))),
        }
        Ok(())
    }

    fn read_status(&mut self, n: u64, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        let instance = self.instance(line)?;
        let path = line.get("path").map(|_| line.named::<Path>("path")).transpose()?;
        let payload = self.payload(instance, line)?;
        let record = Record {
            instance,
            phase: line.named("phase")?,
            ballot: line.named("ballot")?,
            payload: &payload,
            attributes: &attributes(line)?,
            path,
        };
        self.fact(n, replica, &Fact::Recorded(record));
        self.recorded.insert((replica, instance), payload);
        Ok(())
    }

    fn read_send(&mut self, n: u64, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        let instance = self.instance(line)?;
        let message = line.text("message")?;
        // In the first release, a report did not make the store survive a crash.
        if message == "Executed" && !line.is_first_form {
            self.fact(n, replica, &Fact::ReportedExecuted);
        }
        if message == "SnapshotPart" && line.number("part")? == 0 {
            let number = line.number("number")?;
            self.fact(n, replica, &Fact::SentSnapshot { number });
        }
        let Some(payload) = self.recorded.get(&(replica, instance)).cloned() else { return Ok(()) };
        let payload = &payload;
        match message {
            "PreAccept" => {
                let attributes = &attributes(line)?;
                self.fact(n, replica, &Fact::SentPreAccept { instance, payload, attributes });
            }
            "Accept" => {
                let (ballot, attributes) = (line.named("ballot")?, &attributes(line)?);
                let fact = Fact::SentAccept { instance, ballot, payload, attributes };
                self.fact(n, replica, &fact);
            }
            _ => {}
        }
        Ok(())
    }

    fn read_execution(&mut self, n: u64, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        let instance = self.instance(line)?;
        let payload = self.payload(instance, line)?;
        let (values, repeated) = (line.texts("values")?, line.booleans("repeated")?);
        let commands = payload.commands();
        if values.len() != commands.len() || repeated.len() != commands.len() {
            let why = format!("{instance} needs a value for each of {} commands", commands.len());
            return Err(line.wrong(&why));
        }
        let results: Result<Vec<_>, NotATrace> = commands
            .iter()
            .zip(values)
            .zip(repeated)
            .map(|((command, value), repeated)| {
                let outcome = outcome(&command.operation, value)?;
                Ok(CommandResult { outcome, repeated, latency: None })
            })
            .collect();
        let (results, payload, last_in_component) =
            (&results?[..], &payload, self.members.is_none());
        self.fact(n, replica, &Fact::Executed { instance, payload, results, last_in_component });
        Ok(())
    }

    fn read_reply(&mut self, n: u64, replica: ReplicaId, line: &Line) -> Result<(), NotATrace> {
        let request = requested(line.text("request")?)?;
        let mut asked = operations(line.text("command")?)?.all;
        let operation = asked.pop().filter(|_| asked.is_empty());
        let operation = operation.ok_or_else(|| line.wrong("a reply has exactly one operation"))?;
        let is_null = |name| line.get(name).is_some_and(serde_json::Value::is_null);
        if !is_null("commit_us") && is_null("execute_us") {
            self.answers_early = true;
            self.checker.iter_mut().for_each(Checker::expect_early_answers);
        }
        let outcome = outcome(&operation, line.text("value")?)?;
        let command = &Command { request, operation };
        self.fact(n, replica, &Fact::Replied { command, outcome: &outcome });
        Ok(())
    }

    fn fact(&mut self, n: u64, replica: ReplicaId, fact: &Fact<'_>) {
        if let Some(checker) = &mut self.checker {
            checker.record_fact(n, replica, fact);
        }
    }

    fn instance(&self, line: &Line) -> Result<InstanceId, NotATrace> {
        let instance: InstanceId = line.named("instance")?;
        if self.has_fixed_size() && instance.replica.index() >= self.replicas {
            let why = format!("a cluster of {} replicas has no {instance}", self.replicas);
            return Err(line.wrong(&why));
        }
        Ok(instance)
    }

    /// Returns the commands of a proposal, each with its request.
    fn commands(&mut self, line: &Line) -> Result<Arc<[Command]>, NotATrace> {
        let operations = operations(line.text("command")?)?;
        let requests = line.texts("requests")?;
        if requests.len() != operations.all.len() {
            return Err(line.wrong("the numbers of requests and operations differ"));
        }
        self.hides_values |= operations.hides_values;
        if operations.all.iter().any(compares_hidden_value) {
            self.checker.iter_mut().for_each(Checker::trust_branches);
        }
        let commands = requests.iter().zip(operations.all);
        let commands: Result<Vec<_>, NotATrace> = commands
            .map(|(text, operation)| Ok(Command { request: requested(text)?, operation }))
            .collect();
        Ok(commands?.into())
    }

    /// Returns the payload of an instance. If the text matches the initial proposal, the commands
    /// keep its requests.
    fn payload(&self, instance: InstanceId, line: &Line) -> Result<Payload, NotATrace> {
        let text = line.text("command")?;
        match self.proposed.get(&(self.epoch(), instance)) {
            _ if text == Payload::Noop.to_string() => Ok(Payload::Noop),
            Some(proposed) if proposed.to_string() == text => Ok(proposed.clone()),
            // A value that is not text is written differently after parsing.
            Some(proposed) if proposed.operations().eq(&operations(text)?.all) => {
                Ok(proposed.clone())
            }
            _ => {
                let request = RequestId::anonymous(instance.replica, u64::MAX);
                let command = |operation| Command { request: request.clone(), operation };
                Ok(Payload::Commands(operations(text)?.all.into_iter().map(command).collect()))
            }
        }
    }
}

fn requested(text: &str) -> Result<RequestId, NotATrace> {
    request(text).ok_or_else(|| NotATrace::Wrong(format!("\"{text}\" is not a request")))
}

fn attributes(line: &Line) -> Result<Attributes, NotATrace> {
    Ok(Attributes { seq: line.number("seq")?, deps: line.slots("deps")? })
}
