//! The fields that search terms such as `kind:Commit` are compared with, for everything that the state
//! of a cluster contains.

use crate::events::cluster_event::Effect;
use crate::events::log::{Entry, EntryId};
use crate::events::trace::{TraceLine, TracePart};
use crate::metrics::series::Request;
use crate::network::fields::EventFields;
use crate::view::View;
use crate::view::in_flight::Flight;
use epaxos_protocol::terms::id::InstanceId;

impl<'a> EventFields<'a> {
    /// Returns the fields of a trace line. If the line contains no payload, the view provides it.
    pub fn of_line(line: &'a TraceLine, view: &'a View) -> Self {
        let mut fields = Self { entry: Some(line.entry.id), ..Self::default() };
        fields.replicas.push(line.replica());
        fields.events.push(line.event());
        match line.part() {
            TracePart::Input(input) => fields.add_input(input),
            TracePart::Effect(Effect::Send(envelope)) => fields.add_message(envelope, envelope.to),
            TracePart::Effect(Effect::Event(event)) => fields.add_event(event),
            TracePart::Effect(Effect::Reply(reply)) => fields.add_reply(reply),
        }
        fields.use_clock_of_user(line.entry.id, view);
        fields.add_payloads(|id| view.payload(id));
        fields
    }

    /// Returns the fields of an entry in the log of observed steps; see `View::entry_fields`.
    pub fn of_entry(entry: &'a Entry, view: &'a View) -> Self {
        view.entry_fields(entry)
    }

    /// Returns the fields of a message in flight.
    pub fn of_flight(flight: &'a Flight, view: &'a View) -> Self {
        let mut fields = Self { entry: Some(flight.entry), ..Self::default() };
        fields.replicas.push(flight.envelope.id.sender);
        fields.add_message(&flight.envelope, flight.envelope.to);
        fields.add_payloads(|id| view.payload(id));
        fields
    }

    /// Converts the waits that a replica has measured in a step to those that the screen shows.
    pub(super) fn use_clock_of_user(&mut self, step: EntryId, view: &View) {
        for wait in &mut self.waits {
            *wait = view.conditions_at(step).unwrap_or(&view.conditions).slow.in_real_time(*wait);
        }
    }

    /// Returns the fields of a client's request.
    pub fn of_request(request: &'a Request, view: &View) -> Self {
        Self {
            waits: Vec::from_iter(request.wait(view.series.present())),
            instances: request.instance.iter().map(|(id, _)| *id).collect(),
            paths: request.commit.iter().map(|(_, path)| *path).collect(),
            replicas: vec![request.at],
            entry: Some(request.first_step),
            commands: vec![&request.command],
            ..Self::default()
        }
    }

    /// Returns the fields of an instance at all replicas that know it.
    pub fn of_instance(id: InstanceId, view: &'a View) -> Self {
        let mut fields = Self { instances: vec![id], ..Self::default() };
        for (replica, known) in view.ids().zip(view.instance(id)) {
            let Some(known) = known else { continue };
            fields.replicas.push(replica);
            fields.phases.push(known.phase);
            fields.paths.extend(known.path);
            fields.seqs.push(known.attributes.seq);
            fields.payloads.push(&known.payload);
            fields.entry = fields.entry.max(Some(known.since));
            let members = known.component.as_ref().map(|component| component.len() as u64);
            fields.component = fields.component.max(members);
        }
        fields
    }
}
