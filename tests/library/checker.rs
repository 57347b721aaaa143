//! The checker reports a violation of each property. The tests feed it single facts of runs that
//! correct replicas would never produce.

use std::sync::Arc;

use epaxos_analysis::check::fact::{Fact, Record};
use epaxos_analysis::check::{Checker, Property};
use epaxos_core::script::session::Session;
use epaxos_core::sim::cluster::SimulatedCluster;
use epaxos_observe::control::cluster::Cluster;
use epaxos_observe::events::cluster_event::ClusterConfig;
use epaxos_protocol::event::CommandResult;
use epaxos_protocol::replica::ReplyOn;
use epaxos_protocol::terms::attributes::Attributes;
use epaxos_protocol::terms::command::{Command, Operation, Outcome, Payload, RequestId};
use epaxos_protocol::terms::id::{Ballot, InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::{Path, Phase, Proposal};
use epaxos_protocol::terms::quorum::Quorums;

use epaxos_testkit::size::cases;

const R: [ReplicaId; 3] = [ReplicaId(0), ReplicaId(1), ReplicaId(2)];

fn instance(replica: usize, slot: u64) -> InstanceId {
    InstanceId::new(R[replica], slot)
}

fn attributes(seq: u64, deps: &[InstanceId]) -> Attributes {
    Attributes { seq, deps: deps.iter().copied().collect() }
}

/// Returns a command of `alice` with this request number.
fn command(number: u64, operation: Operation) -> Command {
    Command { request: RequestId::named("alice", number), operation }
}

/// A run of three replicas and its checker.
struct Run {
    checker: Checker,
    events: u64,
}

impl Run {
    fn new() -> Self {
        Self { checker: Checker::new(Quorums::new(3), ReplyOn::Execute), events: 0 }
    }

    fn report(&mut self, at: usize, fact: &Fact<'_>) {
        self.checker.record_fact(self.events, R[at], fact);
        self.events += 1;
    }

    fn lead(&mut self, id: InstanceId, command: &Command) -> Payload {
        let commands: Arc<[Command]> = [command.clone()].into();
        let at = id.replica.index();
        self.report(at, &Fact::Proposed { instance: id, commands: &commands, reproposed: false });
        Payload::Commands(commands)
    }

    fn record_instance(
        &mut self,
        at: usize,
        instance: InstanceId,
        phase: Phase,
        ballot: Ballot,
        payload: &Payload,
        attributes: Attributes,
    ) {
        let path = phase.is_committed().then_some(Path::Slow);
        let record = Record { instance, phase, ballot, payload, attributes: &attributes, path };
        self.report(at, &Fact::Recorded(record));
    }

    fn commit(&mut self, at: usize, id: InstanceId, payload: &Payload, attributes: Attributes) {
        let ballot = Ballot::initial(id.replica);
        self.record_instance(at, id, Phase::Committed, ballot, payload, attributes);
    }

    fn execute(&mut self, at: usize, instance: InstanceId, payload: &Payload, outcome: Outcome) {
        let results = &[CommandResult { outcome, repeated: false, latency: None }];
        self.report(at, &Fact::Executed { instance, payload, results, last_in_component: true });
    }

    /// Proposes a write of x at its leader and commits it there.
    fn put(&mut self, id: InstanceId, number: u64, deps: &[InstanceId]) -> Payload {
        let payload = self.lead(id, &command(number, Operation::put("x", &number.to_string())));
        self.commit(id.replica.index(), id, &payload, attributes(number, deps));
        payload
    }

    /// Ends the run and returns the violated properties.
    fn violated(mut self) -> Vec<Property> {
        self.checker.finish();
        self.checker.violations().iter().map(|violation| violation.property).collect()
    }
}

#[test]
fn a_correct_run_has_no_violations() {
    let mut run = Run::new();
    let first = run.put(instance(0, 0), 1, &[]);
    run.execute(0, instance(0, 0), &first, Outcome::Written);
    let request = command(1, Operation::put("x", "1"));
    run.report(0, &Fact::Replied { command: &request, outcome: &Outcome::Written });
    let second = run.put(instance(1, 0), 2, &[instance(0, 0)]);
    run.commit(1, instance(0, 0), &first, attributes(1, &[]));
    run.execute(1, instance(0, 0), &first, Outcome::Written);
    run.execute(1, instance(1, 0), &second, Outcome::Written);
    run.report(1, &Fact::Crashed);
    run.report(1, &Fact::Restarted);
    run.execute(1, instance(0, 0), &first, Outcome::Written);
    run.execute(1, instance(1, 0), &second, Outcome::Written);
    assert_eq!(run.checker.decided(), 2);
    assert_eq!(run.violated(), []);
}

#[test]
fn an_unrequested_command_violates_nontriviality() {
    let mut run = Run::new();
    run.lead(instance(0, 0), &command(1, Operation::put("x", "1")));
    let other = Payload::one(command(1, Operation::put("x", "2")));
    run.commit(1, instance(0, 0), &other, attributes(1, &[instance(1, 0)]));
    assert_eq!(run.violated(), [Property::Nontriviality]);
}

/// Returns the violations if R0 truncates an instance and reports both others as lagging. `executors`
/// have executed it.
fn truncation_without_two(after_snapshot: bool, executors: &[usize]) -> Vec<Property> {
    let (mut run, id) = (Run::new(), instance(0, 0));
    if after_snapshot {
        run.report(1, &Fact::SentSnapshot { number: 0 });
        run.report(0, &Fact::Installed { from: R[1], number: 0 });
    }
    let payload = run.put(id, 1, &[]);
    for at in executors {
        if *at != 0 {
            run.commit(*at, id, &payload, attributes(1, &[]));
        }
        run.execute(*at, id, &payload, Outcome::Written);
    }
    let (up_to, lagging) = (&[id].into_iter().collect(), [R[1], R[2]].into_iter().collect());
    run.report(0, &Fact::Truncated { up_to, lagging });
    run.violated()
}

/// Only a snapshot can give a replica more than a minority of lagging peers.
#[test]
fn a_truncation_without_a_majority_violates_truncation() {
    assert_eq!(truncation_without_two(false, &[0]), [Property::Truncation]);
    assert_eq!(truncation_without_two(false, &[0, 1]), [Property::Truncation]);
    assert_eq!(truncation_without_two(true, &[0]), [Property::Truncation]);
    assert_eq!(truncation_without_two(true, &[0, 1]), []);
}

/// R2 executes by itself all that the snapshot of R0 contains. It may still install the snapshot, even if
/// R1 has sent another one since.
#[test]
fn a_snapshot_without_a_new_instance_can_be_installed() {
    let (mut run, id) = (Run::new(), instance(0, 0));
    let payload = run.put(id, 1, &[]);
    run.execute(0, id, &payload, Outcome::Written);
    run.report(0, &Fact::SentSnapshot { number: 1 });
    for at in [1, 2] {
        run.commit(at, id, &payload, attributes(1, &[]));
        run.execute(at, id, &payload, Outcome::Written);
    }
    run.report(1, &Fact::SentSnapshot { number: 1 });
    run.report(2, &Fact::Installed { from: R[0], number: 1 });
    assert_eq!(run.violated(), []);
}

#[test]
fn two_decisions_violate_agreement() {
    let mut run = Run::new();
    let payload = run.put(instance(0, 0), 1, &[instance(1, 0)]);
    run.commit(1, instance(0, 0), &payload, attributes(2, &[instance(1, 0)]));
    assert_eq!(run.violated(), [Property::Agreement]);
}

#[test]
fn a_changed_decision_violates_stability() {
    let mut run = Run::new();
    let payload = run.put(instance(0, 0), 1, &[instance(1, 0)]);
    run.commit(0, instance(0, 0), &payload, attributes(1, &[instance(1, 0)]));
    assert_eq!(run.violated(), [Property::Stability]);
}

#[test]
fn conflicts_without_a_dependency_violate_visibility() {
    let mut run = Run::new();
    // Both depend on an instance that is never decided, so neither is executed.
    run.put(instance(0, 0), 1, &[instance(2, 0)]);
    run.put(instance(1, 0), 2, &[instance(2, 0)]);
    assert_eq!(run.violated(), [Property::Visibility]);
}

#[test]
fn a_dependency_on_itself_violates_visibility() {
    let mut run = Run::new();
    run.put(instance(0, 0), 1, &[instance(0, 0), instance(2, 0)]);
    assert_eq!(run.violated(), [Property::Visibility]);
}

#[test]
fn joining_a_lower_ballot_violates_ballots() {
    let mut run = Run::new();
    let id = instance(0, 0);
    let ballot = |round| Ballot { round, replica: R[1] };
    run.report(1, &Fact::Joined { instance: id, ballot: ballot(2) });
    run.report(1, &Fact::Joined { instance: id, ballot: ballot(1) });
    assert_eq!(run.violated(), [Property::Ballots]);
}

#[test]
fn a_vote_for_an_unproposed_value_violates_ballots() {
    let mut run = Run::new();
    let id = instance(0, 0);
    let payload = run.lead(id, &command(1, Operation::put("x", "1")));
    let ballot = Ballot::initial(R[0]);
    run.record_instance(0, id, Phase::Accepted, ballot, &payload, attributes(1, &[]));
    run.record_instance(1, id, Phase::Accepted, ballot, &payload, attributes(2, &[]));
    assert_eq!(run.violated(), [Property::Ballots]);
}

#[test]
fn two_proposals_in_one_ballot_violate_proposals() {
    let mut run = Run::new();
    let id = instance(0, 0);
    let payload = &run.lead(id, &command(1, Operation::put("x", "1")));
    let ballot = Ballot::initial(R[0]);
    for seq in [1, 2] {
        let attributes = &attributes(seq, &[]);
        run.report(0, &Fact::SentAccept { instance: id, ballot, payload, attributes });
    }
    assert_eq!(run.violated(), [Property::Proposals]);
    let mut run = Run::new();
    for seq in [1, 2] {
        let attributes = &attributes(seq, &[]);
        run.report(0, &Fact::SentPreAccept { instance: id, payload, attributes });
    }
    assert_eq!(run.violated(), [Property::Proposals]);
}

#[test]
fn contradictory_reports_of_a_proposal_violate_proposals() {
    let mut run = Run::new();
    let instance = instance(0, 0);
    let payload = &run.lead(instance, &command(1, Operation::put("x", "1")));
    run.report(0, &Fact::SentPreAccept { instance, payload, attributes: &attributes(1, &[]) });
    for seq in [1, 2] {
        let proposal = &Proposal { payload: payload.clone(), attributes: attributes(seq, &[]) };
        run.report(1, &Fact::ReportedProposal { instance, proposal });
    }
    assert_eq!(run.violated(), [Property::Proposals]);
}

#[test]
fn a_reused_slot_violates_proposals() {
    let mut run = Run::new();
    run.lead(instance(0, 0), &command(1, Operation::put("x", "1")));
    run.lead(instance(0, 0), &command(2, Operation::put("x", "2")));
    assert_eq!(run.violated(), [Property::Proposals]);
}

#[test]
fn an_acceptor_that_removes_a_dependency_violates_growth() {
    let mut run = Run::new();
    let id = instance(0, 0);
    let payload = run.lead(id, &command(1, Operation::put("x", "1")));
    let ballot = Ballot::initial(R[0]);
    let more = attributes(2, &[instance(2, 0)]);
    run.record_instance(0, id, Phase::PreAccepted, ballot, &payload, more);
    run.record_instance(1, id, Phase::PreAccepted, ballot, &payload, attributes(2, &[]));
    assert_eq!(run.violated(), [Property::Growth]);
}

#[test]
fn a_lost_choice_violates_choice() {
    let mut run = Run::new();
    let id = instance(0, 0);
    let payload = run.lead(id, &command(1, Operation::put("x", "1")));
    let ballot = Ballot::initial(R[0]);
    run.record_instance(0, id, Phase::Accepted, ballot, &payload, attributes(1, &[]));
    run.record_instance(1, id, Phase::Accepted, ballot, &payload, attributes(1, &[]));
    let ballot = Ballot { round: 1, replica: R[2] };
    let (payload, attributes) = (&Payload::Noop, &Attributes::NONE);
    run.report(2, &Fact::SentAccept { instance: id, ballot, payload, attributes });
    assert_eq!(run.violated(), [Property::Choice]);
}

#[test]
fn an_execution_before_a_dependency_violates_closure() {
    let mut run = Run::new();
    let payload = run.put(instance(1, 0), 1, &[instance(0, 0)]);
    run.execute(1, instance(1, 0), &payload, Outcome::Written);
    assert_eq!(run.violated(), [Property::Closure]);

    let mut run = Run::new();
    let first = run.put(instance(0, 0), 1, &[]);
    run.commit(1, instance(0, 0), &first, attributes(1, &[]));
    let second = run.put(instance(1, 0), 2, &[instance(0, 0)]);
    run.execute(1, instance(1, 0), &second, Outcome::Written);
    // The skipped instance is committed and has no missing dependency, so it also violates
    // progress.
    assert_eq!(run.violated(), [Property::Closure, Property::Progress, Property::Progress]);
}

/// A member of a component may be executed before its dependency, but only if that is a member too.
#[test]
fn an_incomplete_component_violates_closure() {
    let mut run = Run::new();
    let ids = [instance(0, 0), instance(1, 0), instance(2, 0)];
    let deps = |id| ids.into_iter().filter(|other| *other != id).collect::<Vec<_>>();
    let payloads = [0, 1, 2].map(|index| run.put(ids[index], index as u64 + 1, &deps(ids[index])));
    for index in [1, 2] {
        let attributes = attributes(index as u64 + 1, &deps(ids[index]));
        run.commit(0, ids[index], &payloads[index], attributes);
    }
    let results = &[CommandResult { outcome: Outcome::Written, repeated: false, latency: None }];
    for (index, completes) in [(0, false), (1, true)] {
        let (instance, payload) = (ids[index], &payloads[index]);
        run.report(0, &Fact::Executed { instance, payload, results, last_in_component: completes });
    }
    let violated = run.checker.violations().iter().map(|violation| &violation.sentence);
    let expected = "R0 executes R0.0 before its dependency R2.0";
    assert_eq!(violated.collect::<Vec<_>>(), [expected]);
}

#[test]
fn a_second_execution_violates_once() {
    let mut run = Run::new();
    let payload = run.put(instance(0, 0), 1, &[]);
    run.execute(0, instance(0, 0), &payload, Outcome::Written);
    run.execute(0, instance(0, 0), &payload, Outcome::Written);
    assert_eq!(run.violated(), [Property::Once]);
}

#[test]
fn a_second_effect_of_a_request_violates_once() {
    let mut run = Run::new();
    let first = run.put(instance(0, 0), 1, &[]);
    run.execute(0, instance(0, 0), &first, Outcome::Written);
    let again = run.lead(instance(0, 1), &command(1, Operation::put("x", "1")));
    run.commit(0, instance(0, 1), &again, attributes(2, &[instance(0, 0)]));
    run.execute(0, instance(0, 1), &again, Outcome::Written);
    assert_eq!(run.violated(), [Property::Once]);
}

#[test]
fn different_execution_orders_violate_order() {
    let mut run = Run::new();
    let ids = [instance(0, 0), instance(1, 0)];
    // Both are in one component, so either order respects the dependencies.
    let payloads = [run.put(ids[0], 1, &[ids[1]]), run.put(ids[1], 2, &[ids[0]])];
    run.commit(0, ids[1], &payloads[1], attributes(2, &[ids[0]]));
    run.commit(1, ids[0], &payloads[0], attributes(1, &[ids[1]]));
    let results = &[CommandResult { outcome: Outcome::Written, repeated: false, latency: None }];
    for (at, index, completes) in [(0, 0, false), (0, 1, true), (1, 1, false), (1, 0, true)] {
        let (instance, payload) = (ids[index], &payloads[index]);
        run.report(
            at,
            &Fact::Executed { instance, payload, results, last_in_component: completes },
        );
    }
    let violated = run.violated();
    assert_eq!(violated[..2], [Property::Order, Property::Order]);
    assert!(violated.contains(&Property::Convergence), "{violated:?}");
}

#[test]
fn an_order_against_real_time_is_a_violation() {
    let mut run = Run::new();
    let ids = [instance(0, 0), instance(1, 0)];
    let first = run.put(ids[0], 1, &[ids[1]]);
    run.commit(0, ids[1], &Payload::Noop, Attributes::NONE);
    run.execute(0, ids[0], &first, Outcome::Written);
    let request = command(1, Operation::put("x", "1"));
    run.report(0, &Fact::Replied { command: &request, outcome: &Outcome::Written });
    // This command is requested after that answer, and another replica executes it first.
    let id = instance(2, 0);
    let second = run.put(id, 2, &[]);
    run.execute(2, id, &second, Outcome::Written);
    run.commit(2, ids[1], &Payload::Noop, Attributes::NONE);
    run.commit(2, ids[0], &first, attributes(1, &[ids[1]]));
    run.execute(2, ids[0], &first, Outcome::Written);
    assert!(run.violated().contains(&Property::RealTime));
}

#[test]
fn a_wrong_result_violates_answers() {
    let mut run = Run::new();
    let get = command(1, Operation::get("x"));
    let payload = run.lead(instance(0, 0), &get);
    run.commit(0, instance(0, 0), &payload, attributes(1, &[]));
    let wrong = Outcome::Found(b"7".as_slice().into());
    run.execute(0, instance(0, 0), &payload, wrong.clone());
    assert_eq!(run.violated(), [Property::Answers]);
}

#[test]
fn an_answer_without_an_execution_violates_answers() {
    let mut run = Run::new();
    let put = command(1, Operation::put("x", "1"));
    run.lead(instance(0, 0), &put);
    run.report(0, &Fact::Replied { command: &put, outcome: &Outcome::Written });
    assert_eq!(run.violated(), [Property::Answers]);
}

#[test]
fn a_stale_read_violates_linearizability() {
    let mut run = Run::new();
    let put = command(1, Operation::put("x", "1"));
    let payload = run.lead(instance(0, 0), &put);
    run.commit(0, instance(0, 0), &payload, attributes(1, &[]));
    run.execute(0, instance(0, 0), &payload, Outcome::Written);
    run.report(0, &Fact::Replied { command: &put, outcome: &Outcome::Written });
    // Another replica does not know the write and answers a later read without it.
    let get = command(2, Operation::get("x"));
    let payload = run.lead(instance(1, 0), &get);
    run.commit(1, instance(1, 0), &payload, attributes(1, &[]));
    run.execute(1, instance(1, 0), &payload, Outcome::NotFound);
    run.report(1, &Fact::Replied { command: &get, outcome: &Outcome::NotFound });
    let violated = run.violated();
    assert!(violated.contains(&Property::Linearizability), "{violated:?}");
}

#[test]
fn an_unexecuted_decision_violates_progress() {
    let mut run = Run::new();
    run.put(instance(0, 0), 1, &[]);
    assert_eq!(run.violated(), [Property::Progress]);
}

/// Each property has a test above, a unique name and a unique summary.
#[test]
fn properties_have_unique_names_and_summaries() {
    let names: std::collections::BTreeSet<_> = Property::ALL.map(Property::name).into();
    let sentences: std::collections::BTreeSet<_> = Property::ALL.map(Property::summary).into();
    assert_eq!((names.len(), sentences.len()), (Property::ALL.len(), Property::ALL.len()));
}

/// Returns the trace of a run that contains every kind of event.
fn trace() -> Vec<String> {
    let mut cluster = SimulatedCluster::new(ClusterConfig::new(3));
    let mut session = Session::default();
    for line in [
        "put x 1 @R0",
        "put x 2 @R1",
        "batch 'put y 1' 'get x' @R2",
        "deliver R1-0",
        "settle",
        "put x 3 @R0",
        "deliver kind=PreAccept",
        "crash R0",
        "wake R1",
        "settle",
        "restart R0",
        "settle",
    ] {
        let command =
            epaxos_core::script::command::ScriptCommand::parse(line).expect(line).expect(line);
        session.perform(&mut cluster, &command).expect(line);
    }
    cluster.view().trace.iter().map(|line| line.to_json(3).to_string()).collect()
}

proptest::proptest! {
    #![proptest_config(proptest::prelude::ProptestConfig {
        failure_persistence: None,
        ..cases(256)
    })]

    /// The checker either rejects a damaged trace with an error message or checks it. It never
    /// panics.
    #[test]
    fn scaled_a_damaged_trace_is_checked_or_rejected(
        edits in proptest::collection::vec((0..200usize, 0..12usize, 0..14usize), 1..6),
    ) {
        let values = [
            "null", "0", "-1", "18446744073709551615", "\"\"", "\"R0.18446744073709551615\"",
            "\"R8.0\"", "\"b4294967295.R2\"", "[9223372036854775807,-1,-1]", "[0,0,0,0,0]",
            "\"no-op\"", "\"put \\\"\"", "\"committed\"", "[true]",
        ];
        let mut lines = trace();
        for (line, field, value) in edits {
            let index = line % lines.len();
            let mut object: serde_json::Map<String, serde_json::Value> =
                serde_json::from_str(&lines[index]).expect("each line is an object");
            let name = object.keys().nth(field % object.len()).expect("the object has fields").clone();
            let value = serde_json::from_str(values[value]).expect("the value is valid JSON");
            object.insert(name, value);
            lines[index] = serde_json::Value::Object(object).to_string();
        }
        if let Ok(checked) = epaxos_tui::tools::check::check(lines.join("\n").as_bytes()) {
            checked.to_text();
        }
    }
}
