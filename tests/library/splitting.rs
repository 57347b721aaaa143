//! A conflict delays only the commands that have it, although nodes form batches. Time is virtual.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use epaxos_analysis::explain::explain;
use epaxos_analysis::explain::question::{About, Question};
use epaxos_core::script::topology::named;
use epaxos_observe::events::cluster_event::ClusterEvent;
use epaxos_observe::network::conditions::NetworkConditions;
use epaxos_observe::view::View;
use epaxos_protocol::event::Event;
use epaxos_protocol::host::Restartable;
use epaxos_protocol::node::{
    Action, BatchLimits, Grouping, Node, NodeOptions, NodeReport, OpenGate, Request, Requester,
};
use epaxos_protocol::replica::{HOLD_AFTER, Options};
use epaxos_protocol::round_trips::QuorumOrder;
use epaxos_protocol::terms::command::{Listing, Operation, Transaction};
use epaxos_protocol::terms::id::{InstanceId, ReplicaId};
use epaxos_protocol::terms::instance::Path;
use epaxos_protocol::terms::message::Envelope;
use epaxos_protocol::terms::time::Time;
use epaxos_server::ClusterOptions;
use fastrand::Rng;

const BATCHES: BatchLimits = BatchLimits { commands: 1024, bytes: 1 << 20 };

#[derive(Clone, Debug)]
struct Client;

impl Requester for Client {}

/// The nodes of five distant sites.
struct Sites {
    nodes: Vec<Node<Client>>,
    conditions: NetworkConditions,
    now: Time,
    flights: BTreeMap<(Time, u64), Envelope>,
    sent: u64,
    /// Stays empty unless the nodes are observed.
    view: View,
    /// The time to the execution of each answered command, and its path, by site.
    answers: [Vec<(Duration, Option<Path>)>; 5],
}

impl Sites {
    fn new(batch: BatchLimits, observed: bool) -> Self {
        let cluster = ClusterOptions {
            topology: Some(named("revisited-5").unwrap().into()),
            quorum_order: QuorumOrder::Nearest,
            hold_after: Some(HOLD_AFTER),
            batch: batch != BatchLimits::NONE,
            ..ClusterOptions::embedded(5)
        };
        let config = cluster.config(vec![String::new(); 5]).unwrap();
        let node = |id| {
            let host = Restartable::new(Options { observed, ..config.options.of_replica(id) });
            Node::new(
                host,
                OpenGate::default(),
                NodeOptions { batch, server_mode: false, ..NodeOptions::default() },
            )
        };
        Self {
            nodes: ReplicaId::all(5).map(node).collect(),
            conditions: cluster.network_conditions(),
            now: Time(0),
            flights: BTreeMap::new(),
            sent: 0,
            view: View::new(config.clone()),
            answers: Default::default(),
        }
    }

    /// Passes requests that arrive together. Returns the number of new instances.
    fn request(&mut self, site: usize, operations: &[Operation], grouping: Grouping) -> u64 {
        let before = self.nodes[site].host().durable().next_slot;
        let request = |it: &Operation| Request { id: None, operation: it.clone(), client: Client };
        self.nodes[site].request(operations.iter().map(request), grouping);
        self.advance(site);
        self.nodes[site].host().durable().next_slot - before
    }

    fn wait(&mut self, milliseconds: u64) {
        let end = self.now + Duration::from_millis(milliseconds);
        while let Some(first) = self.flights.first_entry().filter(|it| it.key().0 <= end) {
            self.now = first.key().0;
            let site = first.get().to.index();
            self.nodes[site].receive(first.remove());
            self.advance(site);
        }
        self.now = end;
    }

    fn advance(&mut self, site: usize) {
        let node = &mut self.nodes[site];
        node.tick(self.now);
        while node.advance(self.now) {}
        while let Some(action) = node.next_action() {
            match action {
                Action::Send(envelope) => {
                    self.sent += 1;
                    let arrival =
                        self.now + self.conditions.delay_of(&envelope).unwrap_or_default();
                    self.flights.insert((arrival, self.sent), envelope);
                }
                Action::Answer(_, reply) => {
                    self.answers[site].push((reply.execute_latency.unwrap(), reply.path));
                }
                Action::Report(NodeReport::Step(step)) => {
                    self.view.apply(ClusterEvent::Step(Arc::new(step)));
                }
                Action::Report(_) => {}
                Action::Refuse(..) | Action::Store(_) => panic!("{action:?}"),
            }
        }
    }

    /// Returns the commands of the instances that a site has proposed, from a slot on.
    fn instances(&self, site: u8, first: u64) -> Vec<String> {
        let events = self.view.log.iter().flat_map(|entry| entry.events());
        let listed = events.filter_map(|event| match event {
            Event::Proposed { instance, commands, .. }
                if instance.replica == ReplicaId(site) && instance.slot >= first =>
            {
                let commands: Vec<_> = commands.iter().map(|it| it.operation.to_string()).collect();
                Some(commands.join(", "))
            }
            _ => None,
        });
        listed.collect()
    }

    fn why(&self, site: u8, slot: u64) -> String {
        let about = About::Instance(InstanceId::new(ReplicaId(site), slot));
        explain(&self.view, &Question::new(about)).paragraph()
    }
}

/// The result of a steady load.
#[derive(Debug)]
struct Measured {
    /// By site, in seconds.
    medians: [f64; 5],
    fast_percent: usize,
    longest: Duration,
    messages: u64,
}

/// Sends five commands to each site every 10 ms, for four seconds. The first of these does not count.
fn measure(batch: BatchLimits, operation: fn(&mut Rng, usize) -> Operation) -> Measured {
    let (mut sites, mut rng) = (Sites::new(batch, false), Rng::with_seed(1));
    for turn in 0..2000 {
        if turn == 500 {
            sites.answers = Default::default();
        }
        let site = turn % 5;
        let operations = [(); 5].map(|()| operation(&mut rng, site));
        sites.request(site, &operations, Grouping::Independent);
        sites.wait(2);
    }
    sites.answers.iter_mut().for_each(|answers| answers.sort_by_key(|it| it.0));
    let all = || sites.answers.iter().flatten();
    assert!(all().count() > 7000, "{} of about 7,500 commands are answered", all().count());
    Measured {
        medians: sites.answers.each_ref().map(|it| it[it.len() / 2].0.as_secs_f64()),
        fast_percent: 100 * all().filter(|it| it.1 == Some(Path::Fast)).count() / all().count(),
        longest: all().map(|it| it.0).max().unwrap(),
        messages: sites.sent,
    }
}

#[track_caller]
fn assert_medians_within(measured: &Measured, factor: f64, best: &Measured) {
    let mut pairs = measured.medians.iter().zip(best.medians);
    assert!(pairs.all(|(median, best)| *median <= factor * best), "{measured:?}, {best:?}");
}

fn put(key: &str) -> Operation {
    Operation::put(key, "1")
}

fn puts(keys: &str) -> Vec<Operation> {
    keys.split(' ').map(put).collect()
}

fn put_both(one: &str, other: &str) -> Operation {
    Transaction::new(Vec::new(), vec![put(one), put(other)], Vec::new()).unwrap().into()
}

fn own_key(rng: &mut Rng, site: usize) -> Operation {
    put(&format!("{site}/{}", rng.u32(..2000)))
}

#[test]
#[ignore = "long"]
fn long_a_hot_key_delays_no_other_commands() {
    let without = measure(BATCHES, own_key);
    let with = measure(
        BATCHES,
        |rng, site| if rng.u8(..100) < 4 { put("hot") } else { own_key(rng, site) },
    );
    assert_medians_within(&with, 1.15, &without);
    assert!(with.fast_percent >= 95, "{with:?}");
    assert!(with.messages < without.messages * 5 / 4, "{with:?}, {without:?}");
}

/// The transactions make their leaders hold back all commands with several keys.
#[test]
#[ignore = "long"]
fn long_transactions_on_a_hot_key_delay_no_other_commands() {
    let with = measure(BATCHES, |rng, site| {
        let own = own_key(rng, site);
        if rng.u8(..100) < 4 { put_both("hot", own.key()) } else { own }
    });
    assert_medians_within(&with, 1.15, &measure(BATCHES, own_key));
    assert!(with.fast_percent >= 90, "{with:?}");
}

#[test]
#[ignore = "long"]
fn long_with_skewed_keys_batches_are_as_fast_as_single_commands() {
    // The inverse of the Zipf distribution with the exponent 0.9, for a million keys.
    let skewed = |rng: &mut Rng, _| put(&format!("{:.0}", (1.0 + 2.98 * rng.f64()).powi(10)));
    let (batched, single) = (measure(BATCHES, skewed), measure(BatchLimits::NONE, skewed));
    assert_medians_within(&batched, 1.25, &single);
    assert!(batched.messages < single.messages / 2, "{batched:?}, {single:?}");
}

#[test]
#[ignore = "long"]
fn long_chains_end_if_all_keys_are_contended() {
    let measured = measure(BATCHES, |rng, _| put(&rng.u8(..100).to_string()));
    assert!(measured.longest < Duration::from_millis(1500), "{measured:?}");
}

/// Returns observed sites at which R0 has seen these operations of R1.
fn after(operations: &[Operation]) -> Sites {
    let mut sites = Sites::new(BATCHES, true);
    sites.request(1, operations, Grouping::Together);
    sites.wait(500);
    sites
}

#[test]
fn only_requests_that_interfere_with_another_leader_leave_the_batch() {
    let mut sites = after(&[put("x"), Operation::get("r"), Operation::get("w")]);
    let operations = [put("x"), put("a"), Operation::get("r"), put("w"), Operation::get("x")];
    sites.request(0, &operations, Grouping::Independent);
    assert_eq!(sites.instances(0, 0), ["put a 1, get r", "put x 1, get x", "put w 1"]);
}

#[test]
fn requests_beyond_the_limit_follow_all_parts() {
    let mut sites = Sites::new(BatchLimits { commands: 3, ..BATCHES }, true);
    sites.request(1, &puts("x"), Grouping::Together);
    sites.wait(500);
    sites.request(0, &puts("x a b c x"), Grouping::Independent);
    assert_eq!(sites.instances(0, 0), ["put a 1, put b 1", "put x 1", "put c 1", "put x 1"]);
}

#[test]
fn the_batch_of_a_client_stays_whole_and_so_does_one_with_a_list() {
    let mut sites = after(&[put("x")]);
    assert_eq!(sites.request(0, &puts("a x b"), Grouping::Together), 1);
    assert_eq!(sites.request(0, &puts("a x b"), Grouping::Alone), 1);
    let listed = [put("x"), put("c"), Listing::of("").into()];
    assert_eq!(sites.request(0, &listed, Grouping::Independent), 1);
}

#[test]
fn a_key_is_clean_again_after_some_rounds() {
    let mut sites = after(&[put("x")]);
    let counts = [(); 20].map(|()| {
        sites.wait(500);
        sites.request(0, &puts("a x"), Grouping::Independent)
    });
    assert_eq!((counts[0], counts[19]), (2, 1), "{counts:?}");
}

#[test]
fn a_busy_replica_on_a_fast_network_splits_nothing() {
    let mut sites = Sites::new(BATCHES, false);
    sites.conditions = NetworkConditions::default();
    let mut count_after = |milliseconds| {
        sites.request(1, &puts("x"), Grouping::Together);
        sites.wait(milliseconds);
        sites.request(0, &puts("a x"), Grouping::Independent)
    };
    assert_eq!([1; 20].map(&mut count_after)[10..], [1; 10]);
    assert_eq!([5; 20].map(&mut count_after)[10..], [2; 10]);
}

#[test]
fn a_clean_batch_does_not_depend_on_an_own_instance_in_a_conflict() {
    let mut sites = Sites::new(BATCHES, true);
    sites.request(4, &puts("x"), Grouping::Together);
    sites.wait(50);
    sites.request(0, &[put_both("x", "mine")], Grouping::Together);
    sites.wait(1);
    sites.request(0, &puts("a mine b"), Grouping::Independent);
    assert_eq!(sites.instances(0, 1), ["put a 1, put b 1", "put mine 1"]);
    sites.wait(500);
    let expected =
        "R0.0 (txn put x 1 and put mine 1) has several keys, and was waiting in a conflict.";
    assert!(sites.why(0, 2).contains(expected), "{}", sites.why(0, 2));
}

#[test]
fn why_explains_a_split() {
    // The clean part depends on R1.0, which is no longer recent.
    let mut sites = after(&[put("a")]);
    for _ in 0..12 {
        sites.request(0, &puts("c d"), Grouping::Independent);
        sites.wait(500);
    }
    sites.request(1, &puts("x"), Grouping::Together);
    sites.wait(500);
    sites.request(0, &puts("a x b"), Grouping::Independent);
    let entry = About::Entry(sites.view.log.len() - 1);
    sites.wait(1);
    sites.request(0, &puts("c d"), Grouping::Independent);
    sites.wait(500);
    let expected = "R0 received R0.12 (put a 1; put b 1) and R0.13 (put x 1) at one moment, and kept \
                    them apart. R0.13 interferes with R1.1 of another leader, which R0 had seen 468 \
                    ms earlier: both write x. In such a case a leader splits its batch, so that a \
                    conflict delays no other commands.";
    let of_entry = explain(&sites.view, &Question::new(entry)).paragraph();
    for answer in [sites.why(0, 12), sites.why(0, 13), of_entry] {
        assert!(answer.ends_with(expected), "{answer}");
    }
    assert!(!sites.why(0, 14).contains("split"), "{}", sites.why(0, 14));
}

/// Returns observed sites at which R0 has begun to hold back the commands for `x`.
fn holding_x() -> Sites {
    let mut sites = Sites::new(BATCHES, true);
    sites.request(4, &puts("x"), Grouping::Together);
    sites.wait(50);
    for _ in 0..HOLD_AFTER.get() {
        sites.request(0, &puts("x"), Grouping::Together);
        sites.wait(1);
    }
    sites
}

#[test]
fn held_batches_do_not_make_the_network_look_fast() {
    let mut sites = holding_x();
    // The instances of R0 are decided, and wait for that of R4.
    sites.wait(70);
    for _ in 0..20 {
        assert_eq!(sites.request(0, &puts("x"), Grouping::Independent), 0);
    }
    assert_eq!(sites.request(0, &puts("x a"), Grouping::Independent), 1);
}

#[test]
fn why_names_a_part_that_is_held_back() {
    let mut sites = holding_x();
    assert_eq!(sites.request(0, &puts("x a"), Grouping::Independent), 1);
    let answer = sites.why(0, HOLD_AFTER.get());
    assert!(answer.contains("R0 received R0.12 (put a 1) and put x 1 at one "), "{answer}");
    assert!(answer.contains("R0 defers put x 1, because R0.0, "), "{answer}");
}
